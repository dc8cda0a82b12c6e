// The space-time diagram: each host is a line, time runs downward, a message is an arrow from where and
// when it was sent to where and when it arrived. An arrow that ends in a cross never arrived. Where
// nothing happens for long the lines are cut short, and the gap says how long it was.
//
// meta: {hosts, whole, roles: {host: word}}.
// state, one message or event: {kind, source, target, sent, delivered, text, tone, size,
// lost, category, event}. The player steps from one to the next; what is still to come is not drawn. A diagram that
// is too long for its frame opens at the last step that is in sight. With `whole`, the frame grows to fit; on a phone, it scrolls.

import { captionLine, html, setSize, svg } from "./dom.js";
import { faultTone } from "./event-text.js";
import { arrowHead, stroke } from "./figure.js";
import { format } from "./format.js";
import { BOLD, fit, legend, note, textWidth } from "./kit.js";
import { MESSAGES, messageSign, showLegend } from "./signs.js";
import { joinList, joinSentences, tr, trc, trn } from "./translate.js";

const TOP = 22; // px above the first arrow
const ROW = 21; // px between two arrows that leave at the same time
const NARROW = 480; // px: below this width, a label may need a whole row
const STEP = 24; // px for the usual time of travel
const GAP = 40; // px for any silence
const WORDS = 19; // px between a message that arrives and the next word at that host
const CONDENSED = 0.75; // of its width: a label in a row of its own is condensed this far before it is cut off
// The message category of each tone, for recordings that have no categories.
const CATEGORY_BY_TONE = { request: "request", reply: "ok", data: "replication", error: "error", quiet: "ping" };

// The kind of an event, such as "kill". In older recordings, it is only the first word of the text.
const eventOf = (state) => state.event || state.text.split(" ")[0];

const categoryOf = (state) => state.category || CATEGORY_BY_TONE[state.tone];
// As on a lab's timeline: log lines are violet, recoveries teal and faults red.
const eventTone = (event) => (/^[+-]/.test(event) ? "violet" : faultTone(event));
const toneOf = (state) => (state.kind === "event" ? eventTone(eventOf(state)) : MESSAGES[categoryOf(state)]?.tone ?? "muted");
const short = (name) => name.replace(/^redis-/, "");
const clock = (time) => `${time.toFixed(3)} s`;

// A message's size, its fate, and its retransmissions.
function details({ size, tone, sent, delivered, lost }) {
  return [
    size && tone !== "data" && trn("{count} byte", "{count} bytes", size),
    delivered === null ? tr("never arrived") : tr("arrived after {duration}", { duration: format.seconds(delivered - sent) }),
    lost && trn("retransmitted once", "retransmitted {times} times", lost, { times: lost }),
  ].filter(Boolean).reduce((first, second) => trc("clauses", "{first}, {second}", { first, second }));
}

function sentence({ state }) {
  const { source, target, text } = state;
  const time = clock(state.sent);
  if (state.kind !== "event") {
    return tr("At {time}, {source} → {target}: {message} ({details})", { time, source, target, message: text, details: details(state) });
  }
  return source ? tr("At {time}: {host}: {event}", { time, host: source, event: text }) : tr("At {time}: {event}", { time, event: text });
}

// Where every moment stands. Moments are those of sending and of arriving, in order of time; the room
// between two of them grows with the time between them, up to a limit.
function timeline(frames, width) {
  const headroom = width < NARROW ? 15 : 0;
  const moments = frames.flatMap(({ state }, at) => [
    { time: state.sent, at, what: "sent" },
    ...(state.kind === "message" && state.delivered !== null ? [{ time: state.delivered, at, what: "arrived" }] : []),
  ]).sort((a, b) => a.time - b.time || a.at - b.at);
  const travels = frames.filter(({ state }) => state.target && state.delivered !== null)
    .map(({ state }) => state.delivered - state.sent).sort((a, b) => a - b);
  const unit = travels[Math.floor(travels.length / 2)] || 0.001;
  const sent = new Map();
  const arrived = new Map();
  const reached = new Map(); // host -> where the last message came in
  const gaps = [];
  let y = TOP;
  let before = moments[0].time;
  let lastSent = -Infinity;
  for (const { time, at, what } of moments) {
    const passed = time - before;
    const long = passed > unit * 3;
    const from = y;
    if (passed > 0) y += long ? GAP : Math.max((passed / unit) * STEP, 2);
    if (long) gaps.push({ y: (from + y) / 2, passed, time });
    if (what === "sent") {
      y = Math.max(y, lastSent + ROW + headroom, (reached.get(frames[at].state.source) ?? -WORDS) + WORDS + headroom);
      lastSent = y;
      sent.set(at, y);
    } else {
      // Messages that left together stand apart, and stay so: arrows of one journey are parallel.
      y = Math.max(y, sent.get(at) + Math.min((time - frames[at].state.sent) / unit, 2) * STEP * 0.8);
      arrived.set(at, y);
      reached.set(frames[at].state.target, y);
    }
    before = time;
  }
  return { sent, arrived, gaps, height: y + 26 };
}

export default {
  player: true,
  events: false,
  mount(stage, recording, context) {
    const { player } = context;
    let { frames, meta } = recording;
    let width = 640;
    let line = timeline(frames, width);
    let opened = false;
    const heads = html("div", { class: "rl-hosts", "aria-hidden": "true" });
    const picture = svg("svg", { role: "img" });
    const scroll = html("div", { class: "rl-timeline", tabindex: "0", role: "group", "aria-label": tr("Scrollable diagram") }, heads, picture);
    if (meta.whole) scroll.classList.add("rl-whole");
    const setCaption = captionLine(stage);
    const key = legend();
    key.element.classList.add("rl-net-changing");
    stage.classList.add("rl-figure");
    stage.append(scroll, key.element);

    const left = () => (width >= NARROW ? 86 : 74);
    const xOf = (host) => {
      const at = Math.max(meta.hosts.indexOf(host), 0);
      const room = width - left() - (width >= NARROW ? 16 : 0);
      return left() + (room * (at + 0.5)) / meta.hosts.length;
    };

    // A host's line: solid while it runs, dotted in amber while it stands still, gone while it is down.
    function life(host, upto) {
      const parts = [];
      const x = xOf(host);
      let from = 0;
      let how = "runs";
      const draw = (to) => {
        if (how !== "down") parts.push(stroke(`M${x},${from}V${to}`, how === "paused" ? "amber" : "line", 2, how === "paused"));
        from = to;
      };
      frames.slice(0, upto + 1).forEach(({ state }, at) => {
        if (state.kind !== "event" || state.source !== host) return;
        const next = { kill: "down", crash: "down", stop: "down", start: "runs", pause: "paused", resume: "runs" }[eventOf(state)];
        if (!next) return;
        draw(line.sent.get(at));
        how = next;
      });
      draw(line.height);
      return parts;
    }

    // Words on a ground of their own: arrows and lines pass behind them.
    // On a narrow screen, a label that doesn't fit beside its mark goes above it.
    function words(beside, whole, room, markY) {
      const ground = (x, y, long) => svg("rect", { x: x - 2, y: y - 11, width: long + 4, height: 14, style: "fill: var(--rl-surface)" });
      if (width >= NARROW || textWidth(whole, BOLD) <= room) {
        const text = fit(whole, room, BOLD);
        const long = textWidth(text, BOLD);
        return [ground(beside["text-anchor"] === "end" ? beside.x - long : beside.x, beside.y, long), svg("text", beside, text)];
      }
      const row = width - left() - 8;
      const y = markY - 10;
      const text = fit(whole, row / CONDENSED, BOLD);
      const long = Math.min(textWidth(text, BOLD), row);
      const x = Math.max(left() + 4, Math.min(beside.x - long / 2, width - 4 - long));
      return [ground(x, y, long), svg("text", { ...beside, x, y, "text-anchor": "start", textLength: long < row ? null : row }, text)];
    }

    // A drawing and its words, which are laid over all drawings: a later arrow crosses out no earlier word.
    function arrow({ state }, at, current) {
      const y1 = line.sent.get(at);
      const tone = toneOf(state);
      const go = { onclick: () => { player.pause(); player.seek(at); }, class: "rl-pick" };
      const look = { ...go, class: "rl-halo rl-pick", style: `fill: var(--rl-${tone}); ${current ? "font-weight: 600" : ""}` };
      if (state.kind === "event") {
        const x = state.source ? xOf(state.source) : left();
        const right = !state.source || x - left() < width - x;
        const room = right ? width - x - 20 : x - left() - 20;
        const sign = svg(
          "g", go,
          state.source ? svg("circle", { cx: x, cy: y1, r: 4, style: `fill: var(--rl-${tone})` })
            : stroke(`M${left()},${y1}H${width - 8}`, tone, 1, true),
          svg("title", {}, sentence({ state })),
        );
        return [
          sign,
          ...words({
            ...look, x: state.source ? x + (right ? 10 : -10) : left() + 2, y: state.source ? y1 + 4 : y1 - 4,
            "text-anchor": right ? "start" : "end",
          }, state.text, room, y1),
        ];
      }
      const [x1, whole] = [xOf(state.source), xOf(state.target)];
      const there = state.delivered !== null;
      const x2 = there ? whole : x1 + (whole - x1) * 0.6;
      const y2 = there ? line.arrived.get(at) : y1 + STEP * 0.6;
      const drawing = svg(
        "g", go,
        svg("path", { d: `M${x1},${y1}L${x2},${y2}`, style: "stroke: transparent; stroke-width: 14" }),
        stroke(`M${x1},${y1}L${x2},${y2}`, tone, current ? 2.5 : 1.25, !there),
        there ? arrowHead(x2, y2, (180 * Math.atan2(y2 - y1, x2 - x1)) / Math.PI, tone) : messageSign("lost", x2, y2),
        categoryOf(state) in MESSAGES ? messageSign(categoryOf(state), x1, y1) : null, // TCP's own have no sign
        svg("title", {}, sentence({ state })),
      );
      // The words begin where the message does: no two messages leave at the same height.
      return [
        drawing,
        ...words({
          ...look, x: x1 + (x2 > x1 ? 11 : -11), y: y1 - 3, "text-anchor": x2 > x1 ? "start" : "end",
        }, state.text, x2 > x1 ? width - x1 - 14 : x1 - left() - 14, y1),
      ];
    }

    function draw(frame, index) {
      const before = width;
      width = Math.max(scroll.clientWidth, 260); // less its scroll bar
      if (width !== before) line = timeline(frames, width);
      const last = Math.max(line.sent.get(index), line.arrived.get(index) ?? 0);
      const shown = frames.slice(0, index + 1);
      const present = shown.flatMap(({ state }) => (state.kind === "message" ? [categoryOf(state), state.delivered === null && "lost"] : []));
      showLegend(key.element, present);
      const arrows = shown.map((one, at) => arrow(one, at, at === index));
      // The clock where something begins, and how much later what follows is.
      const times = [];
      let above = -Infinity;
      let begun = null;
      shown.forEach(({ state }, at) => {
        const y = line.sent.get(at);
        const fresh = begun === null || line.gaps.some(({ time }) => time > begun && time <= state.sent);
        if (!fresh && (y - above < 20 || state.sent === begun)) return;
        if (fresh) begun = state.sent;
        above = y;
        const text = fresh ? clock(state.sent) : `+${format.seconds(state.sent - begun)}`;
        times.push(note(left() - 10, y + 4, text, fresh ? "ink" : "muted", "end"),
          svg("path", { class: "rl-strip-axis", d: `M${left() - 6},${y}h5` }));
      });
      heads.replaceChildren(...meta.hosts.map((host) => {
        const name = html("b", {}, (width - left()) / meta.hosts.length >= 80 ? host : short(host), meta.roles?.[host] ? html("small", {}, meta.roles[host]) : null);
        name.style.left = `${xOf(host)}px`;
        return name;
      }));
      setSize(picture, width, line.height);
      picture.setAttribute("aria-label", joinSentences([
        tr("{count} hosts: {hosts}.", { count: meta.hosts.length, hosts: joinList(meta.hosts.map((host) => (meta.roles?.[host] ? `${host} (${meta.roles[host]})` : host)), { conjunction: false }) }),
        tr("Step {step} of {steps}.", { step: index + 1, steps: frames.length }),
        sentence(frame),
      ]));
      picture.replaceChildren(
        svg("path", { class: "rl-strip-axis", d: `M${left() - 1},0V${line.height}` }),
        ...meta.hosts.flatMap((host) => life(host, index)),
        ...line.gaps.filter(({ y }) => y < last).flatMap(({ y, passed }) => [
          svg("rect", { x: left(), y: y - 7, width: width - left() - 8, height: 14, style: "fill: var(--rl-surface)" }),
          note(left() - 10, y + 4, `⋮ ${format.seconds(passed)}`, "muted", "end"),
        ]),
        ...times,
        ...arrows.map(([drawing]) => drawing),
        ...arrows.flatMap(([, ...words]) => words),
      );
      setCaption(captionAt(frame, index).caption);
      const y = line.sent.get(index);
      const room = scroll.clientHeight - heads.clientHeight;
      if (room <= 0) return; // covered: it opens when it is seen
      if (!opened && !meta.whole) {
        opened = true;
        const inSight = frames.findLastIndex((_, at) => Math.max(line.sent.get(at), line.arrived.get(at) ?? 0) < room);
        if (inSight >= 0 && inSight < index) player.seek(inSight);
      } else if (y < scroll.scrollTop || last > scroll.scrollTop + room) {
        scroll.scrollTop = y - scroll.clientHeight / 2;
      }
    }

    // `meta.story` has a caption for each group of messages, after the index of its first one.
    const captionAt = (frame, index) => ({ caption: meta.story?.findLast(([from]) => from <= index)?.[1] ?? sentence(frame) });

    return {
      captionAt,
      show: draw,
      update(grown) {
        ({ frames, meta } = grown);
        line = timeline(frames, width);
      },
    };
  },
};
