// One named key at one holder, as a small tag: its name, its value, its time to live running out,
// and a mark if the copy is stale or missing. The frames come from views/core/followed_keys.py.
//
//   const tags = followedTags(frame, "redis-2", {source: "redis-1", now: player.now});   // -> KeyTag[]
//   picture.show({nodes: [{name: "redis-2", ..., keys: tags}]});   // under the node's label (network-nodes.js)
//   canvas.append(tagElement(tags[0], {x, y, anchor: "middle", room: 160}));   // in any other SVG
//   tagWidth(tag, room), TAG_HEIGHT, tagRows(tags, room)           // for layouts
//   describeTag(tag)                                               // its text for screen readers
//
// A KeyTag is plain data, so a kind can change or make one: `{...tag, value: "$" + tag.value}`.
// A frame without `followed`, as in an older recording or an attached lab, has no tags.

import { svg, useStyle } from "./dom.js";
import { MONO, fit, textWidth } from "./kit.js";
import { tr, trc } from "./translate.js";

useStyle("key-tag.css");

/**
 * @typedef {object} KeyTag
 * @property {string} name
 * @property {"held" | "stale" | "missing" | "unknown"} state
 * @property {string} [value] leave it out where only the key's place matters
 * @property {number} [ttl] the seconds left
 * @property {number} [fullTtl] the seconds at which its bar is full
 * @property {string} [note] replaces the word "stale" or "missing", or adds a word to another tag
 *
 * @typedef {{value: string | null, ttl?: number, full_ttl?: number} | null} Copy
 * @typedef {Record<string, Record<string, Copy>>} Followed the copies by key and holder
 */

export const TAG_HEIGHT = 20;
export const TAG_GAP = 3;
const PADDING = 5;
const WIDTH_MAX = 280;

/**
 * Return a tag for each followed key of a holder.
 *
 * @param {{time: number, state: {followed?: Followed}}} frame
 * @param {string} holder
 * @param {{source?: string, now?: number}} [options] A copy is stale if it differs from what `source` is known to have.
 *   With the lab time `now`, a time to live keeps running between two frames.
 * @returns {KeyTag[]}
 */
export function followedTags({ time, state: { followed = {} } }, holder, { source = holder, now = time } = {}) {
  return Object.entries(followed).filter(([, copies]) => Object.hasOwn(copies, holder)).map(([name, copies]) => {
    const [copy, original] = [copies[holder], copies[source]];
    if (!copy) return { name, state: "unknown" };
    if (copy.value === null) return { name, state: "missing" };
    const state = original && original.value !== copy.value ? "stale" : "held";
    if (copy.ttl === undefined) return { name, state, value: copy.value };
    return { name, state, value: copy.value, ttl: Math.ceil(Math.max(copy.ttl - Math.max(now - time, 0), 0) * 10) / 10, fullTtl: copy.full_ttl };
  });
}

const secondsText = (/** @type {number} */ seconds) => `${seconds < 10 ? seconds.toFixed(1) : Math.ceil(seconds)} s`;
/** @type {(tag: KeyTag) => string} */
const noteOf = ({ state, note }) => note ?? { stale: trc("key", "stale"), missing: trc("key", "missing"), unknown: "?", held: "" }[state];
const widthOf = (/** @type {string} */ text) => (text ? textWidth(text, MONO) + PADDING : 0);

/** @type {(tag: KeyTag) => string} */
export function describeTag(tag) {
  const { name, state, value, ttl } = tag;
  const notes = [
    state === "unknown" ? tag.note ?? trc("key", "not known") : noteOf(tag),
    ttl === undefined ? "" : tr("expires in {time}", { time: secondsText(ttl) }),
  ].filter(Boolean);
  return `${name}${value === undefined ? "" : ` = ${value}`}${notes.length ? ` (${notes.join(", ")})` : ""}`;
}

/**
 * Return the texts that fit a room. The seconds go first, because the bar shows them too, and then the name.
 *
 * @type {(tag: KeyTag, room: number) => {name: string, value: string, ttl: string, note: string}}
 */
function textsOf(tag, room) {
  const note = noteOf(tag);
  let left = Math.min(room, WIDTH_MAX) - PADDING - widthOf(note) - (note ? PADDING : 0);
  const fitted = (/** @type {string} */ text, /** @type {number} */ width) => fit(text, width - PADDING + 0.01, MONO);
  const value = tag.value === undefined ? "" : fitted(tag.value || '""', Math.max(left - widthOf(tag.name), left / 2));
  left -= widthOf(value);
  const seconds = tag.ttl === undefined ? "" : secondsText(tag.ttl);
  const ttl = widthOf(seconds) + widthOf(tag.name) <= left ? seconds : "";
  const hasRoom = left >= widthOf(fitted(tag.name, 0));
  return { name: hasRoom || !(value || note) ? fitted(tag.name, left) : "", value, ttl, note };
}

/** @type {(tag: KeyTag, room?: number) => number} */
export function tagWidth(tag, room = Infinity) {
  const texts = textsOf(tag, room);
  const hasBoth = texts.note && (texts.name || texts.value);
  return Object.values(texts).reduce((sum, text) => sum + widthOf(text), PADDING) + (hasBoth ? PADDING : 0);
}

/** @type {(tags: KeyTag[], room: number) => {tags: KeyTag[], width: number}[]} Break tags into rows that fit a room. */
export function tagRows(tags, room) {
  /** @type {ReturnType<typeof tagRows>} */
  const rows = [];
  for (const tag of tags) {
    const [row, width] = [rows.at(-1), tagWidth(tag, room)];
    if (row && row.width + TAG_GAP + width <= room) Object.assign(row, { tags: [...row.tags, tag], width: row.width + TAG_GAP + width });
    else rows.push({ tags: [tag], width });
  }
  return rows;
}

/**
 * @param {KeyTag} tag
 * @param {{x: number, y: number, anchor?: "start" | "middle" | "end", room?: number}} place `y` is its top
 */
export function tagElement(tag, { x, y, anchor = "start", room = Infinity }) {
  const [texts, width] = [textsOf(tag, room), tagWidth(tag, room)];
  const noteAt = width - widthOf(texts.note) - PADDING;
  const left = x - width * { start: 0, middle: 0.5, end: 1 }[anchor];
  let next = PADDING;
  const words = Object.entries(texts).filter(([, text]) => text).map(([part, text]) => {
    const at = part === "note" ? noteAt + PADDING : next;
    next += widthOf(text);
    return svg("text", { class: `rl-key-${part}`, x: at, y: 14 }, text);
  });
  const share = tag.ttl === undefined ? 0 : Math.min(tag.ttl / (tag.fullTtl || tag.ttl || 1), 1);
  return svg("g", { class: "rl-key", role: "img", "data-state": tag.state, transform: `translate(${left.toFixed(1)},${y.toFixed(1)})` },
    svg("title", {}, describeTag(tag)),
    svg("rect", { class: "rl-key-box", width, height: TAG_HEIGHT, rx: 4 }),
    tag.state === "stale" && texts.note ? svg("rect", { class: "rl-key-flag", x: noteAt, width: width - noteAt, height: TAG_HEIGHT, rx: 4 }) : null,
    tag.ttl === undefined ? null : svg("rect", { class: "rl-key-bar", x: 1, y: TAG_HEIGHT - 4, width: share * ((texts.note ? noteAt : width) - 2), height: 3.5, rx: 1.5 }),
    words);
}
