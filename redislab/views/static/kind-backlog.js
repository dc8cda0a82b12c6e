// A master and its replicas, above the master's replication backlog, drawn as a ring buffer. Each
// byte of the stream lies at its offset modulo the size. An arrow marks where the master writes
// next, a dot the next byte that a replica needs, and an arc what that replica is missing.
// Beside the ring, the backlog is unrolled for each replica, with the writes that it missed at the end.
// With `meta.opening.ring` false, each replica's missed writes pile up over time against the backlog's size, and the master's answer follows.

import { drawingSize, html, setText, svg } from "./dom.js";
import { format } from "./format.js";
import { note, scale, textWidth } from "./kit.js";
import { networkPicture } from "./network.js";
import { joinPhrases } from "./node-labels.js";
import { narrate, outagesOf, replicationNetwork, replicationTraffic, rowsOf, stuckCaption, withDamage } from "./replication-model.js";
import { chartCanvas } from "./run-chart.js";
import { axisTicks, sliderOf } from "./time-axis.js";
import { joinSentences, tr, trc, trn } from "./translate.js";

/**
 * `BacklogState` and `BacklogPosition` in views/topologies/replication.py, all in bytes. A frame also
 * has the keys of replication-model.js, which a stored recording may lack.
 *
 * @typedef {{name: string, offset: number, connected: boolean, cut: boolean, room: number}} Position
 * @typedef {{master: string, active: boolean, size: number, first: number, length: number, offset: number,
 *   replicas: Position[]}} Backlog
 * @typedef {{name: string, time: number, isFull: boolean}} Resync the answer to a PSYNC
 * @typedef {import("./replication-model.js").State} State
 * @typedef {import("./run-chart.js").Recording} Recording
 */

const TURN = 2 * Math.PI;
const RADIUS = 76;
const THICKNESS = 20;
const RING_BOX = 2 * RADIUS + THICKNESS + 20;
const BAR_HEIGHT = 20;
const ROW_HEIGHT = 104;
const PILE_HEIGHT = 72;
const PILE_MAX = 1.5; // times the backlog's size
const AXIS_HEIGHT = 24;
const RATES = [1e3, 1e4, 3e4, 1e5, 3e5, 1e6, 3e6, 1e7, 3e7, 1e8]; // bytes per second
const OUTAGE_SECONDS_MAX = 300;
const RESYNC_SHOWN_SECONDS = 15;

/**
 * Return the backlog after an outage of the first replica, during which so many bytes were written.
 *
 * @type {(state: Backlog, bytes: number) => Backlog}
 */
export function afterOutage(state, bytes) {
  const offset = state.offset + bytes;
  const length = Math.min(state.size, state.length + bytes);
  return {
    ...state, offset, length, first: offset - length + 1,
    replicas: state.replicas.map((position, index) => (index
      ? { ...position, offset, room: state.size, cut: false, connected: true }
      : { ...position, room: position.room - bytes, cut: true, connected: false })),
  };
}

/** @type {(state: Backlog & Partial<State>) => State} Derives the servers if the frame has only the backlog. */
function topologyOf(state) {
  const { master, offset, replicas } = state;
  if (state.nodes) return /** @type {State} */ (state);
  const common = { state: "running", lag: null };
  return {
    master, delays: [], cuts: replicas.filter(({ cut }) => cut).map(({ name }) => [master, name]),
    nodes: [
      ...(master ? [{ ...common, name: master, role: "master", offset, follows: "", link: "", behind: null }] : []),
      ...replicas.map((each) => ({
        ...common, name: each.name, role: "replica", offset: each.offset, follows: master, link: each.connected ? "up" : "down", behind: offset - each.offset,
      })),
    ],
  };
}

const { exact } = format;

/** @type {(meta: Record<string, any>) => Resync[]} */
const resyncsOf = (meta) => rowsOf(meta).filter((row) => /^(CONTINUE|FULLRESYNC)$/.test(row[5]) && !row[6])
  .map(([time, , name, , , answer]) => ({ name, time, isFull: answer === "FULLRESYNC" }));

/** @type {(resync: Resync) => {text: string, tone: string}} */
const outcomeOf = ({ isFull }) => (isFull ? { text: tr("It had to copy all the data again"), tone: "red" } : { text: tr("It got only what it missed"), tone: "teal" });

/** @type {(position: Position) => {text: string, tone: string}} */
function statusOf({ room, connected, cut }) {
  // While the connection lasts, overwritten bytes still wait in its output buffer.
  if (room < 0) return connected ? { text: tr("served from its output buffer"), tone: "amber" } : { text: tr("needs a full resync"), tone: "red" };
  return cut || !connected ? { text: tr("partial resync possible"), tone: "amber" } : { text: trc("replica", "connected"), tone: "teal" };
}

/** @type {(state: Backlog) => string} */
function describe({ master, first, length, size, replicas }) {
  const held = tr("The backlog of {master} holds bytes {first} to {last}, {length} of {size}",
    { master, first: exact(first), last: exact(first + length - 1), length: format.bytes(length), size: format.bytes(size) });
  return joinPhrases([held, ...replicas.map((each) =>
    tr("{replica} needs byte {offset}: {status}", { replica: each.name, offset: exact(each.offset + 1), status: statusOf(each).text }))]);
}

/** @type {(state: Backlog, cx: number, cy: number) => (SVGElement | null)[]} */
function ring({ size, first, length, offset, replicas }, cx, cy) {
  const degrees = (/** @type {number} */ byte) => ((byte % size) / size) * 360;
  /** @type {(byte: number, part: SVGElement) => SVGElement} Turns a part from the top of the ring to a byte. */
  const at = (byte, part) => svg("g", { transform: `translate(${cx},${cy}) rotate(${degrees(byte)})` }, part);
  /** @type {(from: number, bytes: number, r: number, attributes: object) => SVGElement} */
  const arc = (from, bytes, r, attributes) => at(from, svg("circle", {
    r, class: "rl-chart-band", transform: "rotate(-90)", "stroke-dasharray": `${Math.min(bytes / size, 1) * TURN * r} ${TURN * r}`, ...attributes,
  }));
  const [slowest] = replicas.toSorted((a, b) => a.room - b.room);
  const missing = slowest ? Math.max(offset - slowest.offset, 0) : 0;
  const laps = Math.floor(offset / size);
  return [
    arc(0, size, RADIUS, { "data-tone": "muted", "stroke-width": THICKNESS, opacity: 0.14 }),
    arc(first, length, RADIUS, { "data-tone": "teal", "stroke-width": THICKNESS, opacity: 0.4 }),
    missing ? arc(slowest.offset + 1, missing, RADIUS - THICKNESS / 2 - 4, { "data-tone": statusOf(slowest).tone, "stroke-width": 4 }) : null,
    at(offset + 1, svg("path", { "data-tone": "blue", d: `M-1.5,${-RADIUS + THICKNESS / 2 + 3}v${-THICKNESS - 14}l12,5l-9,4v${THICKNESS + 5}z` })),
    ...replicas.map((each) => at(each.offset + 1, svg("circle", {
      cy: -RADIUS, r: 6, "data-tone": statusOf(each).tone, style: "stroke: var(--rl-surface); stroke-width: 2",
    }, svg("title", {}, each.name)))),
    svg("text", { x: cx, y: cy - 2, "text-anchor": "middle", class: "rl-big" }, format.bytes(size)),
    note(cx, cy + 16, laps ? trn("wrapped once", "wrapped {count} times", laps) : tr("not full yet"), "muted", "middle"),
  ];
}

/**
 * Draw the newest `span` bytes of the stream: the backlog, and over it what a replica has missed.
 * What has been overwritten sticks out on the left.
 *
 * @type {(state: Backlog, missed: number, box: {x: number, y: number, width: number, span: number}) => (SVGElement | null)[]}
 */
function unrolled({ size, length }, missed, { x, y, width, span }) {
  const xOf = scale(0, span, x + width, x);
  /** @type {(from: number, to: number, attributes: object, color?: string, ...labels: string[]) => (SVGElement | null)[]} From and to so many bytes ago, with the first label that fits. */
  function bar(from, to, attributes, color, ...labels) {
    const room = xOf(to) - xOf(from);
    const label = labels.find((words) => textWidth(words) < room);
    return from > to ? [
      svg("rect", { x: xOf(from), y, width: room, height: BAR_HEIGHT, ...attributes }),
      label ? svg("text", { x: xOf(from) + room / 2, y: y + 14, "text-anchor": "middle", style: `fill: var(--rl-${color})` }, label) : null,
    ] : [];
  }
  const kept = Math.min(missed, length);
  return [
    ...bar(size, 0, { class: "rl-chart-track" }),
    ...bar(missed, kept, { class: "rl-chart-mark", "data-tone": "red", "stroke-width": 2 }, "red", trc("writes", "overwritten"), "✕"),
    ...bar(length, kept, { "data-tone": "teal", opacity: 0.4 }, "ink", tr("already received")),
    ...bar(kept, 0, { "data-tone": "amber" }, "surface", tr("missed, still in the backlog"), trc("writes", "missed")),
  ];
}

/** @type {(x: number, y: number, text: string, tone?: string) => SVGElement} */
const title = (x, y, text, tone) => svg("text", { x, y, class: "rl-chart-title", "data-tone": tone }, text);

/**
 * Draw how much a replica has been missing over time, against the size of the backlog. What rises above that is overwritten.
 *
 * @type {(past: {time: number, state: Backlog}[], name: string, axis: import("./time-axis.js").Axis) => (SVGElement | null)[]}
 */
function pile(past, name, { left, right, y: floor, start, end }) {
  const samples = past.map(({ time, state: { size, offset, replicas } }) => {
    const away = replicas.find((each) => each.name === name && (each.cut || !each.connected));
    const missed = away ? Math.max(offset - away.offset, 0) : 0;
    return { time, size, missed, kept: Math.max(missed + Math.min(away?.room ?? 0, 0), 0) };
  });
  const latest = samples[samples.length - 1];
  const xOf = scale(start, end, left, right);
  const yOf = scale(0, PILE_MAX * Math.max(...samples.map(({ size }) => size)), floor, floor - PILE_HEIGHT);
  /** @type {(points: typeof samples, key: "size" | "missed" | "kept", tone: string, opacity?: number) => SVGElement} */
  function area(points, key, tone, opacity) {
    // Bytes pile up gradually, but a resync or a new size takes effect at once.
    const outline = points.map((each, at) => {
      const [x, y] = [xOf(each.time).toFixed(1), yOf(each[key]).toFixed(1)];
      return key !== "size" && at && each[key] > points[at - 1][key] ? `L${x},${y}` : `H${x}V${y}`;
    });
    return svg("path", { d: `M${left},${floor}${outline.join("")}V${floor}z`, "data-tone": tone, opacity });
  }
  /** @type {(words: string, isInside: (sample: typeof latest) => boolean, y: number, color: string) => SVGElement | null} At the end of the latest such stretch, if it fits. */
  function label(words, isInside, y, color) {
    const last = samples.findLastIndex(isInside);
    const first = samples.findLastIndex((each, at) => at < last && !isInside(each)) + 1;
    const x = last < 0 ? 0 : xOf(samples[last].time) - 5;
    return last >= 0 && x - textWidth(words) > xOf(samples[first].time) ? svg("text", { x, y, "text-anchor": "end", style: `fill: var(--rl-${color})` }, words) : null;
  }
  const overflow = samples.findLastIndex(({ missed, kept }) => missed > kept);
  const overflowX = xOf(samples[samples.findLastIndex(({ missed, kept }, at) => at < overflow && missed === kept) + 1].time);
  const overwritten = trc("writes", "overwritten");
  return [
    area([...samples, { ...latest, time: end }], "size", "teal", 0.2), area(samples, "missed", "red"), area(samples, "kept", "amber"),
    note(left + 5, yOf(latest.size) + 14, tr("backlog: {size}", { size: format.bytes(latest.size) }), "teal"),
    label(tr("missed writes"), ({ kept }) => yOf(kept) < floor - 12, floor - 4, "surface"),
    overflow < 0 ? null : note(Math.max(overflowX, left + textWidth(overwritten)), yOf(samples[overflow].size) - 7, overwritten, "red", "end"),
  ];
}

/** @type {(past: {time: number, state: Backlog}[], axis: import("./time-axis.js").Axis, resyncs: Resync[]) => (SVGElement | null)[]} A row for each replica: what it has missed, and what follows from that. */
function comparison(past, axis, resyncs) {
  return past[past.length - 1].state.replicas.flatMap((position, row) => {
    const { name } = position;
    const y = ROW_HEIGHT * (row + 1);
    const resync = resyncs.find((each) => each.name === name);
    const { text, tone } = resync ? outcomeOf(resync) : statusOf(position);
    const titleY = y - PILE_HEIGHT - 6;
    return [
      ...pile(past, name, { ...axis, y }),
      title(axis.left, titleY, name), svg("text", { x: axis.right, y: titleY, class: "rl-chart-title", "data-tone": tone, "text-anchor": "end" }, text),
    ];
  });
}

/** @type {(state: Backlog, x: number, top: number, width: number) => {parts: (SVGElement | null)[], bottom: number}} */
function facts(state, x, top, width) {
  const { offset, replicas } = state;
  /** @type {(y: number, name: string, value: string, tone: string) => SVGElement[]} */
  const row = (y, name, value, tone) => [note(x, y, name, tone), note(x + width, y, value, tone, "end")];
  const span = Math.min(Math.max(state.size, ...replicas.map((each) => offset - each.offset)), 2 * state.size); // one scale for all
  /** @type {(SVGElement | null)[]} */
  const parts = [
    title(x, top, tr("Backlog of {master}", { master: state.master })), note(x + width, top, format.bytes(state.size), "ink", "end"),
    ...row(top + 20, tr("Oldest byte"), exact(state.first), "teal"),
    ...row(top + 38, tr("Next byte to write"), exact(offset + 1), "blue"),
  ];
  let y = top + 62;
  for (const position of replicas) {
    const { text, tone } = statusOf(position);
    const size = format.bytes(Math.abs(position.room));
    const room = position.room < 0 ? tr("{size} too late", { size }) : tr("{size} to spare", { size });
    parts.push(title(x, y, position.name), note(x + width, y, text, tone, "end"),
      ...row(y + 17, tr("Needs byte {offset}", { offset: exact(position.offset + 1) }), room, "muted"),
      ...unrolled(state, Math.max(offset - position.offset, 0), { x, y: y + 23, width, span }));
    y += 60;
  }
  return { parts, bottom: y - 16 };
}

/** @type {(state: Backlog) => string} What the backlog means for a disconnected replica; "" if there is none. */
function backlogCaption({ replicas, offset, size }) {
  const away = replicas.find(({ cut, connected }) => cut && !connected);
  if (!away) return "";
  const missed = tr("{replica} is disconnected, and has missed {size}.", { replica: away.name, size: format.bytes(offset - away.offset) });
  return joinSentences([missed, away.room < 0 ? tr("The next byte that it needs has been overwritten, so it will need a full resync.")
    : tr("That still fits in the {size} backlog, so a partial resync is possible.", { size: format.bytes(size) })]);
}

/** @param {() => void} onChange */
function outageForm(onChange) {
  const [seconds, rate] = [[OUTAGE_SECONDS_MAX, 60], [RATES.length - 1, 3]]
    .map(([max, value]) => /** @type {HTMLInputElement} */ (html("input", { type: "range", min: 0, max, value, oninput: onChange })));
  const answer = html("p", { role: "status" });
  const element = /** @type {HTMLDetailsElement} */ (html("details", { class: "rl-try", ontoggle: onChange },
    html("summary", {}, tr("Try an outage")),
    html("label", {}, html("span", {}, tr("A replica is cut off for")), seconds),
    html("label", {}, html("span", {}, tr("Clients write")), rate), answer));
  return {
    element,
    changes: () => (element.open ? { seconds: seconds.valueAsNumber, rate: RATES[rate.valueAsNumber] } : null),
    /** @param {{seconds?: any, rate?: any}} outage */
    restore(outage) {
      if (!RATES.includes(outage.rate) || !Number.isInteger(outage.seconds)) return;
      [seconds.value, rate.value, element.open] = [String(outage.seconds), String(RATES.indexOf(outage.rate)), true];
      onChange();
    },
    /** @type {(state: Backlog) => Backlog} Returns the backlog to draw: the real one while the form is closed. */
    apply(state) {
      element.hidden = !state.active || !state.replicas.length;
      if (element.hidden || !element.open) return state;
      const speed = RATES[rate.valueAsNumber];
      const speedText = speed < 1e6 ? `${speed / 1e3} kB` : `${speed / 1e6} MB`; // decimal, like the lab's write rate
      const missed = seconds.valueAsNumber * speed;
      const after = afterOutage(state, missed);
      seconds.setAttribute("aria-valuetext", tr("{seconds} seconds", { seconds: seconds.value }));
      rate.setAttribute("aria-valuetext", tr("{size} per second", { size: speedText }));
      const outcome = after.replicas[0].room < 0 ? tr("That's more than the backlog holds, so it needs a full resync.") : tr("That fits in the backlog, so a partial resync is enough.");
      const cost = tr("In {seconds} s at {speed} per second, {replica} misses {size}.",
        { seconds: seconds.value, speed: speedText, replica: after.replicas[0].name, size: format.bytes(missed) });
      setText(answer, joinSentences([cost, outcome]));
      return after;
    },
  };
}

export default {
  player: true,
  events: true,
  scenario: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const hasRing = first.meta.opening?.ring !== false;
    const picture = networkPicture(stage, context, { isExact: !hasRing });
    const canvas = chartCanvas(stage);
    const form = outageForm(drawRing);
    if (hasRing) stage.append(form.element);
    let outages = outagesOf([], {});
    const size = drawingSize(picture);
    /** @type {Backlog | null} */
    let shown = null;
    let now = 0;
    let recorded = first.frames;
    let resyncs = resyncsOf({});

    function drawRing() {
      if (!shown) return;
      const { width } = size;
      const state = form.apply(shown);
      if (!state.active || !state.size) {
        const reason = state.master ? tr("A master has a backlog only once it has a replica.") : tr("Without a master, there is no backlog.");
        canvas.draw(width, RING_BOX, reason, [note(width / 2, RING_BOX / 2, reason, "muted", "middle")]);
        return;
      }
      if (!hasRing) {
        const recent = state.replicas.filter(({ connected, cut }) => connected && !cut).flatMap((each) => {
          const outage = outages.findLast(({ name, since }) => name === each.name && since <= now);
          const from = Math.max(now - RESYNC_SHOWN_SECONDS, outage?.since ?? 0); // a resync says nothing about a later outage
          return resyncs.findLast(({ name, time }) => name === each.name && time >= from && time <= now) ?? [];
        });
        const description = joinPhrases([describe(state), ...recent.flatMap((each) => [each.name, outcomeOf(each).text])]);
        const axis = { left: 4, right: width - 4, y: ROW_HEIGHT * state.replicas.length, start: recorded[0].time, end: recorded[recorded.length - 1].time };
        const past = [...recorded.filter(({ time }) => time < now), { time: now, state }];
        canvas.draw(width, axis.y + AXIS_HEIGHT, description, [...comparison(past, axis, recent), ...axisTicks(axis, context.player.origin)]);
        sliderOf(stage)?.moveTo(/** @type {Element} */ (stage.querySelector(".rl-chart")), axis);
        return;
      }
      const isWide = width >= 520;
      const left = isWide ? Math.max((width - RING_BOX - 420) / 2, 0) : (width - RING_BOX) / 2;
      const x = isWide ? left + RING_BOX + 30 : 0;
      const { parts, bottom } = facts(state, x, isWide ? 70 - 28 * Math.min(state.replicas.length, 2) : RING_BOX + 14, isWide ? Math.min(width - x, 390) : width);
      canvas.draw(width, Math.max(bottom, RING_BOX), describe(state), [...ring(state, left + RING_BOX / 2, RING_BOX / 2), ...parts]);
    }

    /** @param {Recording} grown */
    function update({ frames, meta }) {
      outages = outagesOf(frames.map(({ time, state }) => ({ time, state: topologyOf(state) })), meta);
      resyncs = resyncsOf(meta);
      recorded = frames;
      picture.update(replicationTraffic(meta));
    }

    /** @param {{time: number, state: Backlog}} frame */
    function captionAt({ time, state }) {
      const topology = topologyOf(state);
      const caption = topology.shortage ? "" : stuckCaption(topology) || backlogCaption(state);
      return withDamage(topology, caption ? { caption } : narrate(topology, outages, time));
    }

    update(first);
    return {
      captionAt,
      update,
      changes: form.changes,
      restore: form.restore,
      destroy: picture.destroy,
      resize: size.resize,
      /** @param {{time: number, state: Backlog}} frame */
      show({ time, state }) {
        picture.show({ ...replicationNetwork(topologyOf(state), topologyOf(context.player.recording.frames[0].state)), ...captionAt({ time, state }) });
        [shown, now] = [state, time];
        if (canvas.isOutdated(state, size.width, recorded.at(-1)?.time)) drawRing();
      },
    };
  },
};
