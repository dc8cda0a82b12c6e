// An event as the reader sees it. `core/event_texts.py` describes the translations in a recording's `meta`.
// A log name on the time axis gets plain words here, unless the lesson sets `meta.log_names`.

import { tr, trNoop } from "./translate.js";

/** @typedef {{time: number, node: string, kind: string, detail: string}} LabEvent */

/** @type {(event: LabEvent, meta: Record<string, any>) => LabEvent} */
export function shownEvent(event, { event_texts: texts }) {
  /** @param {"node" | "kind" | "detail"} field */
  const shown = (field) => (Object.hasOwn(texts?.[field] ?? {}, event[field]) ? texts[field][event[field]] : event[field]);
  return { time: event.time, node: shown("node"), kind: shown("kind"), detail: shown("detail") };
}

/** @type {(event: LabEvent, meta: Record<string, any>) => string} The tooltip of a timeline's mark. */
export function eventTitle(event, meta) {
  const { node, kind, detail } = shownEvent(event, meta);
  return [node, kind, detail].filter(Boolean).join(" · ");
}

/** @type {Record<string, string>} */
const PLAIN_WORDS = {
  "+sdown": trNoop("looks down"), "+odown": trNoop("declared down"), FAIL: trNoop("declared down"),
  "+switch-master": trNoop("new master"), "+convert-to-slave": trNoop("demoted"), "-failover-abort": trNoop("failover aborted"),
};

/** @param {string} [label] A mark's. A log name becomes plain words, or "" if it is a minor milestone. */
export function plainLabel(label = "") {
  const words = PLAIN_WORDS[label.replace(/(?<=-abort)-.*/, "")];
  return words ? tr(words) : label.replace(/^[+-][a-z].*/, "");
}

/** @type {(kind: string) => string} The color of a fault's mark, or of a recovery's. */
export const faultTone = (kind) => (/^(start|resume|heal|repair)\b/.test(kind) ? "teal" : "red");

/** @type {(kind: string, meta: Record<string, any>) => boolean} Whether a method of `lab.faults` records this kind. */
export const isTableFault = (kind, { fault_events: kinds = [] }) => kinds.includes(kind);
