// Who holds which writes: a lane for each server, in which a write stands at the time when it was sent.
// timeline.js draws the lanes above its strips, from a frame's `holdings` (views/core/holdings.py).

import { redraw, svg, useStyle } from "./dom.js";
import { format } from "./format.js";
import { lane, textWidth } from "./kit.js";
import { joinPhrases } from "./node-labels.js";
import { tr, trc, trn } from "./translate.js";

useStyle("holdings.css");

/**
 * @typedef {[since: number, until: number, held: number, kind: "held" | "missing" | "at risk" | "mixed", client: number]} Stretch
 * @typedef {{master: string, lanes: Record<string, Stretch[] | null>, is_shard?: boolean}} Holdings a server that doesn't answer has null
 * @typedef {{left: number, right: number, top: number, xOf: (time: number) => number}} Area
 * @typedef {{time: number, state: {holdings?: Holdings}}} Frame
 * @typedef {{kind: string, held: number, x: number, y: number, width: number, height: number}} Box
 */

export const LANE_PITCH = 16;
const LANE_HEIGHT = 14;
const BASELINE = 11;
const PADDING = 4;
const WIDTH_MIN = 2;
const GAP_SECONDS = 0.5; // a stretch reaches to the next one if that begins so soon

const sizeOf = (/** @type {string} */ words) => textWidth(words) + 2 * PADDING;

/** @type {(boxes: Box[], left: number) => number} */
const endOf = (boxes, left) => Math.max(left, ...boxes.map(({ x, width }) => x + width));

/** @type {(frames: Frame[]) => {names: string[], count: number}} All names, and the most lanes of one frame. */
export function laneNames(frames) {
  const lists = frames.map(({ state }) => Object.keys(state.holdings?.lanes ?? {}));
  return { names: [...new Set(lists.flat())], count: Math.max(0, ...lists.map(({ length }) => length)) };
}

/** @type {(stretches: Stretch[], kind?: string) => number} */
const heldIn = (stretches, kind) => stretches.reduce((sum, each) => sum + (kind && each[3] !== kind ? 0 : each[2]), 0);

/** @type {(name: string, stretches: Stretch[] | null, master: string) => string} A lane as a sentence. */
export function describeLane(name, stretches, master) {
  if (!stretches) return tr("{server} doesn't answer, so what it holds is not known", { server: name });
  const atRisk = heldIn(stretches, "at risk");
  return joinPhrases([
    trn("{server} holds {count} acknowledged write", "{server} holds {count} acknowledged writes", heldIn(stretches), { server: name }),
    atRisk && tr("The master, {master}, lacks {count} of them", { master, count: atRisk }),
  ]);
}

/** @type {(stretches: Stretch[], y: number, area: Area, clients: number[]) => Box[]} Each client has a part of the lane's height. */
export function boxesOf(stretches, y, { xOf }, clients) {
  const height = LANE_HEIGHT / clients.length;
  return stretches.map(([since, until, held, kind, client], at) => {
    const next = stretches[at + 1];
    const end = next?.[4] === client && next[0] - until < GAP_SECONDS ? next[0] : until;
    return { kind, held, x: xOf(since), y: y + clients.indexOf(client) * height, width: Math.max(xOf(end) - xOf(since), WIDTH_MIN), height };
  });
}

/**
 * Return the words in a lane. Where they have the room, a gap is named, and the widest stretch counts all that the
 * server holds. Writes at risk are always named, and then nothing else: in their stretch, after the lane's end, or with an
 * arrow in a stretch before them. No words run from one stretch into the next, so in a crowded lane only their number is left.
 *
 * @type {(boxes: Box[], holdings: Omit<Holdings, "lanes">, area: Area) => {words: string, kind: string, x: number}[]}
 */
export function notesOf(boxes, { master, is_shard: isShard }, { left, right }) {
  const atRisk = boxes.filter(({ kind }) => kind === "at risk").toSorted((a, b) => b.width - a.width);
  if (atRisk.length) {
    const count = atRisk.reduce((sum, { held }) => sum + held, 0);
    const words = trn("{count} that {master} lacks", "{count} that {master} lacks", count, { master });
    const [{ x, width }, end, pointing] = [atRisk[0], endOf(boxes, left), `${words} →`];
    const before = boxes.findLast((box) => box.kind === "held" && box.x < x && box.width >= sizeOf(pointing));
    if (width >= sizeOf(words)) return [{ words, kind: "at risk", x }];
    if (end + sizeOf(words) <= right) return [{ words, kind: "at risk", x: end }];
    if (before) return [{ words: pointing, kind: before.height === LANE_HEIGHT ? "held" : "at risk", x: before.x + before.width - sizeOf(pointing) }];
    return [{ words: String(count), kind: "at risk", x: Math.min(x, right - sizeOf(String(count))) }];
  }
  const total = boxes.reduce((sum, { held }) => sum + held, 0);
  const count = isShard ? tr("{count} of this shard's writes", { count: format.exact(total) }) : trn("holds {count} write", "holds {count} writes", total);
  const plain = boxes.filter(({ kind, height }) => kind !== "mixed" && height === LANE_HEIGHT);
  const [widest] = plain.filter(({ held }) => held).toSorted((a, b) => b.width - a.width);
  return plain.filter((box) => !box.held || box === widest).flatMap(({ kind, held, x, width }) => {
    const words = held ? count : trc("a server's writes", "missing");
    return sizeOf(words) <= width ? [{ words, kind, x }] : [];
  });
}

/** @type {(frames: Frame[], now: number, name: string) => Stretch[]} What a server held when it last answered. */
export function lastSeen(frames, now, name) {
  const frame = frames.findLast(({ time, state }) => time <= now && state.holdings?.lanes[name]);
  return frame?.state.holdings?.lanes[name]?.filter(([, , held]) => held) ?? [];
}

/** @type {(boxes: Box[], area: Area) => ReturnType<typeof notesOf>} The words after what a silent server last held. */
function silentNote(boxes, { left, right }) {
  const words = trc("process", "no answer");
  return [{ words, kind: "unknown", x: Math.min(endOf(boxes, left), right - sizeOf(words)) }];
}

/** @type {(name: string, holdings: Holdings, last: Stretch[], y: number, area: Area, clients: number[]) => SVGElement} */
function drawLane(name, holdings, last, y, area, clients) {
  const { master, lanes } = holdings;
  const stretches = lanes[name];
  const boxes = boxesOf(stretches ?? last, y, area, clients).map((box) => (stretches ? box : { ...box, kind: "last seen" }));
  const notes = stretches ? notesOf(boxes, holdings, area) : silentNote(boxes, area);
  // Words that may lie on held writes get a halo.
  return lane({ name, tone: name === master && stretches ? "blue" : "muted", y, height: LANE_HEIGHT }, area,
    svg("title", {}, describeLane(name, stretches, master)),
    boxes.map(({ kind, x, y: top, width, height }) => svg("rect", { "data-kind": kind, x, y: top, width, height })),
    notes.map(({ words, kind, x }) => svg("text", { class: kind === "at risk" && (clients.length > 1 || /^\d+$/.test(words)) && "rl-lane-halo", "data-kind": kind, x: x + PADDING, y: y + BASELINE }, words)));
}

export function holdingLanes() {
  const element = svg("g", {});
  /** @type {Area} */
  let area = { left: 0, right: 0, top: 0, xOf: () => 0 };
  /** @type {Holdings | undefined | null} null until the lanes are drawn in this area */
  let drawn = null;
  let description = "";
  return {
    element,
    /** @param {Area} next */
    place(next) {
      area = next;
      drawn = null;
    },
    /** @type {(holdings: Holdings | undefined, frames: Frame[], now: number) => string} Returns the lanes as text. */
    show(holdings, frames, now) {
      if (holdings === drawn) return description;
      drawn = holdings;
      const shown = holdings ?? { master: "", lanes: {} };
      const { master, lanes } = shown;
      const names = Object.keys(lanes).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
      const known = names.map((name) => lanes[name] ?? lastSeen(frames, now, name));
      const clients = [...new Set(known.flat().map((each) => each[4]))].sort();
      // A lane waits in its place for its first write. A silent server may hold any that the others do.
      redraw(element, names.flatMap((name, row) => ((lanes[name] ?? clients).length ? drawLane(name, shown, known[row], area.top + row * LANE_PITCH, area, clients) : [])));
      description = joinPhrases([shown.is_shard && tr("The lanes show only one shard's writes"), ...names.map((name) => describeLane(name, lanes[name], master))]);
      return description;
    },
  };
}
