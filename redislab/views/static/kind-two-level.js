// Three application processes with a local copy of a price, above the writer and Redis.

import { drawingSize } from "./dom.js";
import { scale } from "./kit.js";
import { linkSet } from "./network-links.js";
import { networkPicture } from "./network.js";
import { OUTCOMES } from "./signs.js";
import { tr, trc } from "./translate.js";

/**
 * The frames of views/caching/two_level.py. A process's `server` is null while it is disconnected.
 *
 * @typedef {{name: string, server: string | null, copy: string | null, stale_since: number | null, awaits_invalidation?: boolean}} Process
 * @typedef {{name: string, state: string, price: string | null}} Server
 * @typedef {{processes: Process[], nodes: Server[], master: string, caption: string, verdict: "good" | "bad" | "",
 *   cuts: string[][], delays: any[][]}} State
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 * @typedef {import("./network-nodes.js").NetworkLink} NetworkLink
 */

const WRITER = "client";
const SENTINEL = "sentinel-1";
const PEN_GLYPH = "M-9,9l2,-7l11,-11l5,5l-11,11zM1,-6l5,5";
const STALE_AFTER_SECONDS = 0.2; // until then, its invalidation may be in flight

/** @type {(state: State, width: number) => import("./network-layout.js").Layout} Processes, servers, and below them the rest. */
function layoutOf({ processes, nodes }, width) {
  const span = Math.min(width, 640);
  const xOf = scale(0, 1, (width - span) / 2, (width + span) / 2);
  /** @type {Map<string, import("./network-layout.js").Place>} */
  const places = new Map();
  processes.forEach(({ name }, column) => places.set(name, { x: xOf((2 * column + 1) / 6), y: 68, label: "above", room: span / 3 - 4 }));
  [nodes[0].name, nodes[1].name, WRITER, SENTINEL].forEach((name, at) =>
    places.set(name, { x: xOf(at % 2 ? 0.64 : 0.36), y: at < 2 ? 172 : 266, label: at % 2 ? "right" : "left", room: span * 0.36 - 34 }));
  return { places, panels: [], height: 300 };
}

/** @type {(value: string | null, isStale?: boolean) => import("./key-tag.js").KeyTag} */
function priceTag(value, isStale) {
  const name = trc("heading", "price");
  return value === null ? { name, state: "missing" } : { name, value, state: isStale ? "stale" : "held" };
}

/** @type {(process: Process, time: number) => boolean} */
const hasStaleCopy = ({ copy, stale_since: since }, time) => copy !== null && since !== null && time - since > STALE_AFTER_SECONDS;

/** @type {(process: Process, time: number) => NetworkNode} */
function processNode(process, time) {
  const { name, copy } = process;
  const isStale = hasStaleCopy(process, time);
  return { name, role: "client", state: "running", status: "", keys: [priceTag(copy, isStale)], bodyTone: isStale ? OUTCOMES.stale.tone : undefined };
}

/** @type {(server: Server, master: string) => NetworkNode} */
function serverNode({ name, state: given, price }, master) {
  const state = given === "running" || given === "paused" ? given : "down";
  const role = name === SENTINEL ? "sentinel" : name === master ? "master" : "replica";
  if (state === "down") return { name, role, state, status: trc("cache node", "down") };
  return { name, role, state, status: "", keys: role === "sentinel" ? [] : [priceTag(price)] };
}

/** @type {(state: State, drawn: NetworkNode[], time: number) => NetworkLink[]} */
function linksOf(state, drawn, time) {
  const { processes, nodes: [first, second], master } = state;
  const { connect, links } = linkSet(drawn, state);
  for (const process of processes) {
    const { name, server } = process;
    // On a slow link the invalidation may still come, and the link's note gives the delay.
    const hasMissed = process.awaits_invalidation && hasStaleCopy(process, time) && !state.delays.some((delay) => delay.includes(name));
    connect(name, server ?? master, "data", { isDown: server === null, ...(hasMissed && { note: tr("missed invalidation") }) });
  }
  connect(WRITER, master, "data");
  connect(first.name, second.name, "data", { tone: "teal" });
  connect(SENTINEL, master, "watch");
  return links;
}

export default {
  player: true,
  /** @type {(stage: HTMLElement, first: any, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context);
    picture.update(first);
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ state: { caption, verdict } }) => ({ caption, verdict }),
      update: picture.update,
      destroy: picture.destroy,
      resize: drawingSize(picture).resize,
      /** @param {{time: number, state: State}} frame */
      show({ time, state }) {
        const { processes, nodes, master, caption, verdict, cuts } = state;
        /** @type {NetworkNode} */
        const writer = { name: WRITER, title: trc("shop", "writer"), role: "client", glyph: PEN_GLYPH, state: "running", status: "" };
        const drawn = [...processes.map((each) => processNode(each, time)), ...nodes.map((each) => serverNode(each, master)), writer];
        picture.show({ caption, verdict, cuts, nodes: drawn, links: linksOf(state, drawn, time), layout: (width) => layoutOf(state, width) });
      },
    };
  },
};
