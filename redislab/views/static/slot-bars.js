// The bar of all 16,384 slots, and under it the same bar as a client has cached it. Where the two
// differ, the client is about to get a MOVED redirect. Tags above the bars point to the slots of followed keys.
// On top, a gauge fills as a resharding proceeds, because the slots that it moves are only a sliver of the bar.

import { isOut, isUnasked } from "./cluster-model.js";
import { setSize, svg } from "./dom.js";
import { describeTag, TAG_GAP, TAG_HEIGHT, tagElement, tagWidth } from "./key-tag.js";
import { BOLD, scale, textWidth } from "./kit.js";
import { joinPhrases, outageLabel, slotCount } from "./node-labels.js";
import { tr } from "./translate.js";

/**
 * @typedef {import("./cluster-model.js").Range} Range
 * @typedef {import("./cluster-model.js").State} State
 */

const SLOTS = 16384;
const BAR_HEIGHT = 20;
const PITCH = 23;
const GAUGE_GAP = 12;
const NARROW_WIDTH = 560; // below this, a bar's heading goes above it
const HEADING_WIDTH = 124;
const TONES = ["blue", "pink", "violet", "cyan", "olive"]; // see cluster.css

/** @type {(ranges: Range[]) => number} */
export const slotsIn = (ranges) => ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);

/** @type {(state: State) => Range[]} The parts of the client's map that name a node that doesn't serve them. */
function staleRanges({ client, shares }) {
  const gaps = [...shares, [SLOTS]].map(([first], at) => /** @type {Range} */ ([at ? shares[at - 1][1] + 1 : 0, Number(first) - 1, ""]));
  return (client?.table ?? []).flatMap(([first, last, name]) => [...shares, ...gaps]
    .filter(([from, to, owner]) => owner !== name && Math.max(first, from) <= Math.min(last, to))
    .map(([from, to]) => /** @type {Range} */ ([Math.max(first, from), Math.min(last, to), name])));
}

/** @type {(frames: {state: State}[]) => Map<string, string>} A shard keeps its color through a failover. */
function shardTones(frames) {
  const tones = new Map();
  let count = 0;
  for (const { state } of frames) {
    for (const { name, slots } of state.nodes) {
      if (!slots || tones.has(name)) continue;
      tones.set(name, TONES[count % TONES.length]);
      count += 1;
    }
    for (const { name, master } of state.nodes) if (!tones.has(name) && tones.has(master)) tones.set(name, tones.get(master));
  }
  return tones;
}

/** @type {(state: State) => Range[]} A client drops masters that it may not connect to, which is no sign of trouble. */
function clientMap({ client, shares, nodes }) {
  const table = client?.table ?? [];
  const unasked = nodes.filter(isUnasked).map(({ name }) => name);
  return [...table, ...shares.filter(([first, last, name]) => unasked.includes(name) && !table.some(([from, to]) => from <= last && first <= to))];
}

/** @type {(state: State) => {slot: number, tag: import("./key-tag.js").KeyTag}[]} One for each slot, in order. Keys that share it go by their hash tag. */
export function slotTags({ key_slots: slots = {}, redirect }) {
  const keys = Object.entries(redirect && !Object.hasOwn(slots, redirect.key) ? { [redirect.key]: redirect.slot } : slots);
  return [...new Set(keys.map(([, slot]) => slot))].sort((a, b) => a - b).map((slot) => {
    const [first, second] = keys.filter((key) => key[1] === slot).map(([name]) => name);
    return { slot, tag: { name: (second && /\{[^}]+\}/.exec(first)?.[0]) || first, state: "held", note: tr("slot {slot}", { slot: String(slot) }) } };
  });
}

/** @type {(boxes: {center: number, width: number}[], width: number) => number[]} The left edges at which boxes in a row don't overlap. */
export function spread(boxes, width) {
  let free = 0;
  return boxes.map((box, index) => {
    const needed = boxes.slice(index).reduce((sum, each) => sum + each.width + TAG_GAP, 1 - TAG_GAP);
    const x = Math.max(free, Math.min(box.center - box.width / 2, width - needed));
    free = x + box.width + TAG_GAP;
    return x;
  });
}

export function slotBars() {
  const element = svg("svg", { class: "rl-slots", role: "img" });
  let tones = new Map();
  let hasClient = false; // in any frame, so that its bar has room from the start
  let hasKeys = false;
  let hasGauge = false;
  let drawn = "";
  const toneOf = (/** @type {string} */ name) => tones.get(name) ?? "muted";

  /** @type {(state: State, width: number) => void} */
  function show(state, width) {
    const { shares, client, moving = [], redirect, resharding } = state;
    // A master that is down owns its slots until it is replaced, so they fade instead of going blank.
    const outages = Object.fromEntries(state.nodes.filter(isOut).map((node) => [node.name, outageLabel(node.state)]));
    const key = JSON.stringify([shares, outages, client?.table, moving, redirect, width, tones.size, hasClient, hasKeys, state.key_slots, hasGauge, resharding]);
    if (key === drawn) return;
    drawn = key;
    const isNarrow = width < NARROW_WIDTH;
    const [left, headingHeight] = isNarrow ? [0, 17] : [HEADING_WIDTH, 0];
    const xOf = scale(0, SLOTS, left, width - 1);
    const extent = (/** @type {Range} */ [first, last]) => ({ x: xOf(first), width: Math.max(xOf(last + 1) - xOf(first), 2) });
    const tagsTop = headingHeight + (hasGauge ? headingHeight + BAR_HEIGHT + GAUGE_GAP : 0);
    const top = tagsTop + (hasKeys ? TAG_HEIGHT + TAG_GAP : 0) + 2;
    const second = top + headingHeight + PITCH;

    /** @type {(heading: string, y: number, above?: number) => SVGElement[]} An empty bar. A narrow one's heading is above its tags, clear of their pointers. */
    const track = (heading, y, above = y) => [
      svg("text", { y: isNarrow ? above - 5 : y + 14 }, heading),
      svg("rect", { class: "rl-slots-track", x: left + 0.5, y: y + 0.5, width: width - left - 2, height: BAR_HEIGHT - 1 }),
    ];
    /** @type {(ranges: Range[], y: number) => SVGElement[]} */
    const segments = (ranges, y) => ranges.map((range) => {
      const [first, last, name] = range;
      const box = extent(range);
      const label = [`${name} · ${outages[name] ?? `${first}–${last}`}`, name].find((text) => textWidth(text, BOLD) + 4 < box.width);
      return svg("g", { class: outages[name] ? "rl-slots-out" : "rl-slots-owned", "data-tone": toneOf(name) },
        svg("title", {}, tr("{name}: slots {first} to {last}", { name, first, last })),
        svg("rect", { ...box, y, height: BAR_HEIGHT }),
        svg("text", { x: box.x + box.width / 2, y: y + 14, "text-anchor": "middle" }, label));
    });
    /** @type {(job: import("./cluster-model.js").Resharding, y: number) => SVGElement} */
    function gauge({ target, moved, total }, y) {
      const end = scale(0, total, left, width - 1)(moved);
      const isInside = moved > total / 2;
      return svg("g", { "data-tone": toneOf(target) },
        track(tr("Moved slots"), y),
        svg("g", { class: isInside ? "rl-slots-owned" : "" },
          svg("rect", { x: left, y, width: end - left, height: BAR_HEIGHT }),
          svg("text", { x: end + (isInside ? -6 : 6), y: y + 14, "text-anchor": isInside ? "end" : "start" }, tr("{moved} of {total} to {node}", { moved, total, node: target }))));
    }
    const tags = hasKeys ? slotTags(state) : [];
    const room = width / tags.length - TAG_GAP;
    const lefts = spread(tags.map(({ slot, tag }) => ({ center: xOf(slot), width: tagWidth(tag, room) })), width);
    /** @type {(slot: number, title: string) => SVGElement} A slot is far thinner than a pixel. */
    const pointer = (slot, title) => svg("path", { d: `M${Math.min(Math.max(xOf(slot), 6), width - 6)},${top + 5}l-6,-8h12z` }, svg("title", {}, title));
    const stale = staleRanges(state);
    element.replaceChildren(
      ...(resharding ? [gauge(resharding, headingHeight + 2)] : []),
      ...track(tr("Slot owners"), top, tagsTop + 2), ...segments(shares, top),
      ...moving.map(([slot, source, target]) => pointer(slot, tr("Slot {slot} is migrating from {source} to {target}", { slot, source, target }))),
      ...(redirect && !hasKeys ? [pointer(redirect.slot, redirect.key)] : []),
      ...tags.flatMap(({ slot, tag }, index) => [tagElement(tag, { x: lefts[index], y: tagsTop + 1, room }), pointer(slot, tag.name)]),
      ...(client ? [...track(tr("Client's slot map"), second), ...segments(clientMap(state), second)] : []),
      ...stale.map((range) => svg("rect", { ...extent(range), class: "rl-stale", y: second - 1, height: BAR_HEIGHT + 2 })),
    );
    const description = joinPhrases([
      ...shares.map(([first, last, name]) => (outages[name]
        ? tr("{name} owns slots {first} to {last}, but doesn't answer", { name, first, last }) : tr("{name} serves slots {first} to {last}", { name, first, last }))),
      ...tags.map(({ tag }) => describeTag(tag)),
      unservedSlots(state) > 0 && tr("{slots} without an owner", { slots: slotCount(unservedSlots(state)) }),
      stale.length && tr("{slots} out of date in the client's map", { slots: slotCount(slotsIn(stale)) }),
    ]);
    setSize(element, width, (hasClient ? second : top) + PITCH, { "aria-label": description });
  }

  /** @param {{state: State}[]} frames */
  function update(frames) {
    tones = shardTones(frames);
    hasClient = frames.some(({ state }) => state.client);
    hasKeys = frames.some(({ state }) => state.key_slots);
    hasGauge = frames.some(({ state }) => state.resharding);
  }

  return { element, show, update, toneOf };
}

export const unservedSlots = (/** @type {State} */ { shares }) => SLOTS - slotsIn(shares);
export const staleSlots = (/** @type {State} */ state) => slotsIn(staleRanges(state));
