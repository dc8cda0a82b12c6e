// One server and its client, above charts of its keys, memory and throughput, all from INFO.
//
// meta.charts: false leaves the charts out, and "memory" draws only its keys against its memory.

import { drawingSize } from "./dom.js";
import { faultTone, isTableFault } from "./event-text.js";
import { format } from "./format.js";
import { followedTags } from "./key-tag.js";
import { legend } from "./kit.js";
import { memoryBars } from "./memory-bars.js";
import { networkPicture } from "./network.js";
import { clientCount, faultLabel, keyCount } from "./node-labels.js";
import { compactLayout, withDamage } from "./replication-model.js";
import { chartCanvas, runChart } from "./run-chart.js";
import { OUTCOMES } from "./signs.js";
import { joinSentences, tr, trc, trn } from "./translate.js";

/**
 * `ServerState` in views/topologies/server.py.
 *
 * @typedef {{up: boolean, paused: boolean, cut: boolean, clients: number, keys: number, used: number,
 *   rss: number, peak: number, limit: number, ops: number, evicted?: number, refused?: number, silent?: boolean,
 *   followed?: import("./key-tag.js").Followed}} State
 * @typedef {import("./run-chart.js").Recording} Recording
 * @typedef {import("./network.js").Model} Model
 */

const WIDE_WIDTH_MIN = 640;
const GAP = 16;
const FULL_SHARE = 0.97; // of maxmemory; evictions keep a full server just below it

/** @type {(state: State) => string} */
function statusOf({ up, paused, cut, silent }) {
  if (silent) return trc("process", "no answer");
  if (!up) return trc("process", "down");
  if (paused) return trc("process", "frozen");
  return cut ? trc("process", "cut off") : trc("process", "up");
}

/** @type {(name: string, state: State, keys: import("./key-tag.js").KeyTag[]) => Omit<Model, "caption">} */
function network(name, state, keys) {
  const isServing = state.up && !state.paused && !state.cut;
  const cuts = state.cut ? [["client", name], [name, "client"]] : [];
  /** @type {Model["nodes"]} */
  const nodes = [
    {
      name: "client", role: "client", state: "running", tone: isServing ? "muted" : OUTCOMES.failed.tone,
      status: isServing ? trn("{count} connection", "{count} connections", state.clients) : tr("gets no answer"),
    },
    {
      name, keys, role: "master", state: !state.up ? "down" : state.paused ? "paused" : "running",
      status: state.up && !state.paused ? keyCount(state.keys) : statusOf(state), tone: !state.up ? "red" : state.paused ? "amber" : "blue",
    },
  ];
  return {
    nodes, cuts, layout: compactLayout(nodes, cuts),
    links: [{ a: "client", b: name, kind: "data", tone: state.up ? "blue" : "muted", state: state.cut ? "cut" : state.up ? "up" : "down" }],
  };
}

/** @type {(name: string, past: State[]) => Pick<Model, "caption" | "verdict">} */
function narrate(name, past) {
  const state = past[past.length - 1];
  if (state.silent) return { caption: tr("{name} doesn't answer. It may be hung, stopped or out of reach.", { name }) };
  if (!state.up) return { caption: tr("{name} is down, so clients get no answer. A restart brings back only what it saved to disk.", { name }) };
  if (state.paused) return { caption: tr("{name} is frozen. Its connections stay open, but requests wait until it resumes.", { name }) };
  if (state.cut) return { caption: tr("The client is cut off. {name} is healthy, but no request reaches it.", { name }) };
  const running = past.filter(({ up }) => up);
  const [fewest, most] = [-1, 1].map((sign) => running.reduce((best, each) => (sign * (each.keys - best.keys) > 0 ? each : best)));
  const perKey = Math.round((most.used - fewest.used) / (most.keys - fewest.keys));
  // With few keys, or with values that changed in between, the difference is mostly noise.
  const isCostKnown = most.keys - fewest.keys >= 100 && perKey > 0;
  const holds = tr("{name} holds {keys} and uses {memory}.", { name, keys: keyCount(state.keys), memory: format.bytes(state.used) });
  const told = (/** @type {string} */ remark) => ({ caption: joinSentences([holds, remark]) });
  if (state.limit && state.used >= FULL_SHARE * state.limit) {
    const sinceEviction = past.find(({ evicted }) => evicted === state.evicted) ?? state;
    const isRefusing = state.refused && (!state.evicted || state.refused !== sinceEviction.refused);
    if (isRefusing) {
      const commands = trn("{count} command", "{count} commands", state.refused ?? 0);
      return told(tr("It has refused {commands} with OOM, because it reached maxmemory and its policy found nothing to evict.", { commands }));
    }
    if (state.evicted) return told(tr("It has evicted {keys} to stay within maxmemory.", { keys: keyCount(state.evicted) }));
  }
  if (!isCostKnown) return told(state.keys ? "" : tr("Even an empty server needs some memory."));
  const bytes = trn("{count} byte", "{count} bytes", perKey);
  if (state.keys === most.keys) return told(tr("So far, used_memory has grown by about {bytes} per key.", { bytes }));
  const fullest = { keys: keyCount(most.keys), memory: format.bytes(most.used), bytes };
  return { ...told(tr("With {keys} it used {memory}, which was about {bytes} per key.", fullest)), verdict: "good" };
}

/** @type {(recording: Recording, index: number, width: number) => {parts: SVGElement[], height: number}} */
function charts({ frames, events, meta }, index, width) {
  // The gaps in the lines already show kills and restarts.
  const marks = events.filter(({ time, kind }) => time >= frames[0].time && (kind === "repair" || isTableFault(kind, meta)))
    .map(({ time, kind }) => ({ time, label: faultLabel(kind, "", meta), tone: faultTone(kind) }));
  const { state } = frames[index];
  /** @type {(field: keyof State, name: string, tone: string, isDashed?: boolean) => import("./run-chart.js").Series} */
  const line = (field, name, tone, isDashed) => ({ name, tone, isDashed, valueOf: (each) => (each.up ? each[field] : null) });
  // A simulated server has no RSS, and most servers have no maxmemory.
  const memory = /** @type {const} */ ([["peak", trc("memory", "peak"), "amber"], ["rss", "RSS", "muted"], ["limit", "maxmemory", "red"], ["used", trc("memory", "used"), "blue"]])
    .filter(([field]) => frames.some((frame) => frame.state[field]))
    .map(([field, name, tone]) => line(field, `${name} ${format.bytes(state[field])}`, tone, field !== "used"));
  const isWide = width >= WIDE_WIDTH_MIN;
  const split = isWide ? Math.round(width * 0.6) : width;
  const [x, y] = isWide ? [split + GAP, 0] : [0, 150];
  const small = (/** @type {number} */ row) => ({ x, y: y + row * 92, width: width - x, height: 88 });
  const common = { frames, index, formatValue: format.count, isStepped: true };
  return {
    height: y + 180,
    parts: [
      { ...common, box: { x: 0, y: 0, width: split, height: isWide ? 180 : 144 }, title: tr("Memory"), series: memory, formatValue: format.bytes, base: 2, marks },
      { ...common, box: small(0), title: tr("Keys: {count}", { count: format.exact(state.keys) }), series: [line("keys", "", "teal")] },
      { ...common, box: small(1), title: tr("Commands per second: {count}", { count: format.exact(state.ops) }), series: [line("ops", "", "violet")], isRate: true },
    ].flatMap(runChart),
  };
}

export default {
  player: true,
  events: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context);
    const canvas = first.meta.charts === false ? null : chartCanvas(stage);
    const signs = first.meta.charts === "memory" && legend();
    if (signs) stage.append(signs.element);
    const name = first.meta.node ?? "redis";
    const size = drawingSize(picture);
    picture.update(first);

    /** @type {import("./player.js").Narrator} */
    const captionAt = ({ state }, index) =>
      withDamage(state, narrate(name, context.player.recording.frames.slice(0, index + 1).map((/** @type {{state: State}} */ frame) => frame.state)));

    return {
      captionAt,
      destroy: picture.destroy,
      update: picture.update,
      resize: size.resize,
      /** @type {(frame: {time: number, state: State}, index: number) => void} */
      show(frame, index) {
        const { width } = size;
        const { state } = frame;
        const { recording } = context.player;
        picture.show({ ...network(name, state, followedTags(frame, name, { now: context.player.now })), ...captionAt(frame, index, frame.time) });
        if (!canvas?.isOutdated(state, recording.frames.at(-1), width)) return;
        if (signs) {
          const bars = memoryBars(recording.frames, index, width);
          canvas.draw(width, bars.height, bars.description, bars.parts);
          signs.show(bars.signs);
          return;
        }
        const { parts, height } = charts(recording, index, width);
        const description = tr("{name} is {status}: {clients}, {keys}, {memory} used, {rate} commands per second", {
          name, status: statusOf(state), clients: clientCount(state.clients), keys: keyCount(state.keys),
          memory: format.bytes(state.used), rate: format.count(state.ops),
        });
        canvas.draw(width, height, description, parts);
      },
    };
  },
};
