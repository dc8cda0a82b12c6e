// The bar of all 16,384 slots, and under it the same bar as a client has cached it. Where the two
// differ, the client is about to get a MOVED redirect. Tags above the bars point to the slots of followed keys.
// On top, a gauge fills as a resharding proceeds, because the slots that it moves are only a sliver of the bar.
// Another one counts the nodes that have restarted, if the frames keep track of that.

import { hasRestarted, isOut, isUnasked } from "./cluster-model.js";
import { setSize, svg } from "./dom.js";
import { describeTag, TAG_GAP, TAG_HEIGHT, tagElement, tagWidth } from "./key-tag.js";
import { joinPhrases, outageLabel, slotCount } from "./node-labels.js";
import { OUTCOMES } from "./signs.js";
import { columns, tr } from "./translate.js";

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
  const element = svg("svg", { class: "rl-slots", role: "img", style: "display: block; margin: 4px 0 1px" });
  let tones = new Map();
  let hasClient = false; // in any frame, so that its bar has room from the start
  let hasKeys = false;
  let hasGauge = false;
  let drawn = "";

  /** @type {(state: State, width: number) => void} */
  function show(state, width) {
    const { shares, client, moving = [], redirect, resharding } = state;
    // A master that is down owns its slots until it is replaced, so they fade instead of going blank.
    const outages = Object.fromEntries(state.nodes.filter(isOut).map((node) => [node.name, outageLabel(node.state)]));
    const restarts = state.nodes.map(({ name }) => hasRestarted(state, name)).filter((isDone) => isDone !== null);
    const key = JSON.stringify([restarts, shares, outages, client?.table, moving, redirect, width, tones.size, hasClient, hasKeys, state.key_slots, hasGauge, resharding]);
    if (key === drawn) return;
    drawn = key;
    const isNarrow = width < NARROW_WIDTH;
    const [left, headingHeight] = isNarrow ? [0, 17] : [HEADING_WIDTH, 0];
    const xOf = (/** @type {number} */ slot) => left + (slot / SLOTS) * (width - left - 1);
    const extent = (/** @type {Range} */ [first, last]) => ({ x: xOf(first), width: Math.max(xOf(last + 1) - xOf(first), 2) });

    /** @type {(heading: string, ranges: Range[], y: number) => SVGElement[]} */
    const bar = (heading, ranges, y) => [
      svg("text", { y: isNarrow ? y - 5 : y + 14, style: "font-size: 12px; font-weight: 600" }, heading),
      svg("rect", { x: left + 0.5, y: y + 0.5, width: width - left - 2, height: BAR_HEIGHT - 1, style: "fill: none; stroke: var(--rl-red); stroke-dasharray: 4 3" }),
      ...ranges.map((range) => {
        const [first, last, name] = range;
        const box = extent(range);
        const outage = outages[name];
        const label = [`${name} · ${outage ?? `${first}–${last}`}`, name].find((text) => columns(text) * 7.4 < box.width) ?? "";
        return svg("g", {},
          svg("title", {}, tr("{name}: slots {first} to {last}", { name, first, last })),
          svg("rect", { ...box, y, height: BAR_HEIGHT, style: `fill: var(--rl-${tones.get(name) ?? "muted"}); stroke: var(--rl-surface)` }),
          ...(outage ? [svg("rect", { ...box, y, height: BAR_HEIGHT, style: "fill: var(--rl-surface); opacity: 0.65" })] : []),
          svg("text", { x: box.x + box.width / 2, y: y + 14, "text-anchor": "middle", style: `fill: var(--rl-${outage ? "ink" : "surface"}); font-size: 12px; font-weight: 600` }, label));
      }),
    ];
    const full = width - left - 2;
    /** @type {(heading: string, words: string, filled: number, color: string, y: number) => SVGElement[]} */
    const gauge = (heading, words, filled, color, y) => {
      const isInside = filled > full / 2;
      return [
        svg("text", { y: isNarrow ? y - 5 : y + 14, style: "font-size: 12px; font-weight: 600" }, heading),
        svg("rect", { x: left + 0.5, y: y + 0.5, width: full, height: BAR_HEIGHT - 1, style: `fill: none; stroke: ${color}` }),
        svg("rect", { x: left + 0.5, y, width: filled, height: BAR_HEIGHT, style: `fill: ${color}` }),
        svg("text", {
          x: left + filled + (isInside ? -6 : 6), y: y + 14, "text-anchor": isInside ? "end" : "start", style: `fill: var(--rl-${isInside ? "surface" : "ink"}); font-size: 12px; font-weight: 600`,
        }, words),
      ];
    };
    /** @type {(job: import("./cluster-model.js").Resharding, y: number) => SVGElement[]} */
    const reshardingGauge = ({ target, moved, total }, y) => {
      const [filled, color] = [(full * moved) / (total || 1), `var(--rl-${tones.get(target) ?? "muted"})`];
      // A funnel leads to the target's slots, if they are all that it has.
      const own = shares.filter(([, , name]) => name === target);
      const sliver = own.length === 1 && slotsIn(own) <= total && !hasKeys && !isNarrow ? extent(own[0]) : null;
      return [
        ...gauge(tr("Moved slots"), tr("{moved} of {total} to {node}", { moved, total, node: target }), filled, color, y),
        ...(sliver ? [svg("path", { d: `M${left},${y + BAR_HEIGHT}h${filled}L${sliver.x + sliver.width},${top}H${sliver.x}z`, style: `fill: ${color}; opacity: 0.3` })] : []),
      ];
    };
    const done = restarts.filter(Boolean).length;
    const progress = restarts.length ? tr("{done} of {total} nodes restarted", { done, total: restarts.length }) : "";
    const gaugeTop = progress ? headingHeight + PITCH + 4 : 0;
    const tagsTop = gaugeTop + (hasGauge ? headingHeight + BAR_HEIGHT + GAUGE_GAP : 0);
    const top = tagsTop + (hasKeys ? TAG_HEIGHT + TAG_GAP : 0) + headingHeight + 2;
    const second = top + headingHeight + PITCH;
    const tags = hasKeys ? slotTags(state) : [];
    const room = width / tags.length - TAG_GAP;
    const lefts = spread(tags.map(({ slot, tag }) => ({ center: xOf(slot), width: tagWidth(tag, room) })), width);
    /** @type {(slot: number, title: string) => SVGElement} A slot is far thinner than a pixel. */
    const pointer = (slot, title) => svg("path", {
      d: `M${Math.min(Math.max(xOf(slot), 6), width - 6)},${top + 7}l-6,-9h12z`, style: "fill: var(--rl-ink); stroke: var(--rl-surface); stroke-width: 1.5",
    }, svg("title", {}, title));
    const stale = staleRanges(state);
    element.replaceChildren(
      ...(progress ? gauge(tr("Rolling restart"), progress, (full * done) / restarts.length, "var(--rl-teal)", headingHeight + 2) : []),
      ...(hasGauge && resharding ? reshardingGauge(resharding, gaugeTop + headingHeight + 2) : []),
      ...tags.map(({ slot }) => svg("path", { d: `M${xOf(slot)},${tagsTop + TAG_HEIGHT}V${top}`, style: "stroke: var(--rl-muted)" })),
      ...bar(tr("Slot owners"), shares, top),
      ...moving.map(([slot, source, target]) => pointer(slot, tr("Slot {slot} is migrating from {source} to {target}", { slot, source, target }))),
      ...(redirect && !hasKeys ? [pointer(redirect.slot, redirect.key)] : []),
      ...tags.flatMap(({ slot, tag }, index) => [tagElement(tag, { x: lefts[index], y: tagsTop + 1, room }), pointer(slot, tag.name)]),
      ...(client ? bar(tr("Client's slot map"), clientMap(state), second) : []),
      ...stale.map((range) => svg("rect", {
        ...extent(range), class: "rl-stale", y: second - 1, height: BAR_HEIGHT + 2, style: `fill: none; stroke: var(--rl-${OUTCOMES.stale.tone}); stroke-width: 3`,
      })),
    );
    const height = (hasClient ? second : top) + BAR_HEIGHT + 3;
    const description = joinPhrases([
      progress,
      ...shares.map(([first, last, name]) => (outages[name]
        ? tr("{name} owns slots {first} to {last}, but doesn't answer", { name, first, last }) : tr("{name} serves slots {first} to {last}", { name, first, last }))),
      ...tags.map(({ tag }) => describeTag(tag)),
      slotsIn(shares) < SLOTS && tr("{slots} without an owner", { slots: slotCount(SLOTS - slotsIn(shares)) }),
      stale.length && tr("{slots} out of date in the client's map", { slots: slotCount(slotsIn(stale)) }),
    ]);
    setSize(element, width, height, { "aria-label": description });
  }

  /** @param {{state: State}[]} frames */
  function update(frames) {
    tones = shardTones(frames);
    hasClient = frames.some(({ state }) => state.client);
    hasKeys = frames.some(({ state }) => state.key_slots);
    hasGauge = frames.some(({ state }) => state.resharding);
  }

  return { element, show, update, toneOf: (/** @type {string} */ name) => tones.get(name) ?? "muted" };
}

export const unservedSlots = (/** @type {State} */ { shares }) => SLOTS - slotsIn(shares);
export const staleSlots = (/** @type {State} */ state) => slotsIn(staleRanges(state));
