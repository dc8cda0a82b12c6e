// Gossip in a cluster. On a circle are the nodes, with what they have sent since the frame before:
// a line for each PING and its PONG, or for a verdict. Beside it is a matrix, a row for each node:
// how long ago it last knew of a PONG of each other one. A cell fades as its PONG gets older, and
// is amber when it is older than half of the timeout. Under both, how many messages a node sends
// in a second, over the whole run, and when nodes joined or fell silent. An opening lab begins with
// only the circle, and bars that compare its connections with those of larger clusters.
// A view about a newcomer shows only who knows it instead of the matrix, unless a node is frozen.
//
// meta: {names: [every node that there ever was], founders: how many there were at first, timeout (s), most: messages a second of each node
// if nobody believed anybody, growth: whether to draw those bars outside an opening, too,
// newcomer: whether the view is about the newest node}.
// state: {ages: [[tenths of a second, -1: none]], how: [a letter for
// each: - itself, . not known, p had a PONG, g learned through gossip, s fail?, x fail], sent: [[from,
// to, r (at random) d (due) f (verdict), whether it was answered]], silent: [number], trusts, rate:
// messages a second of each node, or null, spread: the seconds until all knew the newest node, if they do}.

import { onActivate, svg } from "./dom.js";
import { arrowHead, figure, stroke } from "./figure.js";
import { format, path, ticks } from "./format.js";
import { lane, note, scale, textWidth, valueAxis } from "./kit.js";
import { MESSAGES, messageSign } from "./signs.js";
import { axisTicks } from "./time-axis.js";
import { joinList, joinSentences, tr, trNoop, trc, trn } from "./translate.js";

// The message category for each reason to send one.
const CATEGORIES = { r: "gossip", d: "ping", f: "fail" };
const SIDE_BY_SIDE = 620; // px: from this width on, the first panel is beside the circle
const CHART_HEIGHT = 44; // px
const LEGEND_SECONDS = 2;
const LARGER_CLUSTERS = [100, 200, 400]; // nodes
// Event kinds of older recordings, and their current names.
const OLD_KINDS = { "falls silent": "freezes", "talks again": "resumes", "believe others": "trust gossip", "believe nobody": "ignore gossip" };

// The kinds of event that the chart marks, as [label, color]. The kind of a verdict is "n4: fail".
const MARKS = {
  joins: [trNoop("{node} joins"), "teal"], freezes: [trNoop("{node} freezes"), "red"], resumes: [trNoop("{node} resumes"), "teal"],
  "trust gossip": [trNoop("{node} trust gossip"), "teal"], "ignore gossip": [trNoop("{node} ignore gossip"), "teal"],
};

const color = (name) => `var(--rl-${name})`;
const mixed = (name, share) => `color-mix(in srgb, ${color(name)} ${Math.round(100 * share)}%, var(--rl-panel))`;

const heading = (y, text) => svg("text", { y, style: "font-weight: 600" }, text);
const cellStyle = (fill, isUnknown) => `fill: ${fill}${isUnknown ? "; stroke: var(--rl-violet); stroke-dasharray: 2 2" : ""}`;
// How many pairs of a node and another one have one of these letters.
const countOf = (state, letters) => [...state.how.join("")].filter((letter) => letters.includes(letter)).length;

// A node's tooltip and its color.
function standing(state, number, node) {
  if (state.silent.includes(number)) return [tr("{node}: frozen", { node }), "amber"];
  if (state.how.some((row) => row[number] === "x")) return [`${node}: FAIL`, "red"];
  if (state.how[number].includes(".")) return [tr("{node}: doesn't know every node yet", { node }), "violet"];
  return [node, "blue"];
}

// An event's label and color on the chart, or null if it isn't marked there.
function markOf({ node, kind }) {
  const [about, verdict] = kind.split(": ");
  if (verdict === "fail") return [`${about}: FAIL`, "red"];
  const mark = MARKS[OLD_KINDS[kind] ?? kind];
  return mark ? [tr(mark[0], { node }), mark[1]] : null;
}

function messageTitle([from, to, why, answered], names) {
  const route = { sender: names[from], receiver: names[to] };
  if (why === "f") return tr("{sender} to {receiver}: FAIL (broadcast)", route);
  const reason = why === "r" ? tr("to a random node") : tr("no PONG for half a timeout");
  return answered
    ? tr("{sender} to {receiver}: PING, answered ({reason})", { ...route, reason })
    : tr("{sender} to {receiver}: PING, unanswered ({reason})", { ...route, reason });
}

// Who is new, suspected or given up, and for how many: what a reader looks for.
function talkedOf(state, { names, founders }) {
  const others = state.how.map((_, number) => number).filter((number) => !state.silent.includes(number));
  return names.slice(0, state.how.length).flatMap((name, about) => {
    const letters = others.filter((number) => number !== about).map((number) => state.how[number][about]);
    const count = (letter) => letters.filter((one) => one === letter).length;
    const values = { total: letters.length, node: name };
    return [
      about >= founders && count(".") && trn("{count} of {total} nodes knows about {node} so far.", "{count} of {total} nodes know about {node} so far.", letters.length - count("."), values),
      count("s") && tr("Nodes that get no PONG suspect {node} (PFAIL).", values),
      count("x") && trn("{count} of {total} nodes has marked {node} as FAIL.", "{count} of {total} nodes have marked {node} as FAIL.", count("x"), values),
    ].filter(Boolean);
  });
}

function sentence(state, meta) {
  const { names } = meta;
  const count = state.how.length;
  // Once a cluster has doubled, its size matters more than the news of each newcomer.
  if (count >= 2 * meta.founders && !state.silent.length && !countOf(state, "sx")) {
    return countOf(state, ".") ? tr("The cluster has grown to {count} nodes, and they are connecting to each other.", { count })
      : tr("All {count} nodes know each other, which takes {links} connections.", { count, links: countOf(state, "pg") });
  }
  const opinions = state.how.filter((_, number) => !state.silent.includes(number));
  const isFlagged = (about, flags) => opinions.some((letters) => flags.includes(letters[about]));
  const failed = names.filter((_, about) => isFlagged(about, ["x"]));
  const unnoticed = state.silent.filter((about) => !isFlagged(about, ["s", "x"])).map((about) => names[about]);
  const news = talkedOf(state, meta);
  const frozen = state.silent.map((number) => names[number]);
  const parts = [
    frozen.length && trn("{nodes} is frozen.", "{nodes} are frozen.", frozen.length, { nodes: joinList(frozen) }),
    failed.length && tr("A majority agreed about {nodes}, so FAIL was broadcast.", { nodes: joinList(failed) }),
    ...news.slice(-2),
    unnoticed.length && unnoticed.length < frozen.length && tr("No running node suspects {nodes} yet.", { nodes: joinList(unnoticed) }),
    frozen.length && !news.length && tr("A node becomes a suspect once a PING has gone unanswered for {timeout}.", { timeout: format.seconds(meta.timeout) }),
    state.spread && tr("It took {time} for every running node to hear about {node}.", { time: format.seconds(state.spread), node: names[count - 1] }),
  ].filter(Boolean);
  if (parts.length) return joinSentences(parts);
  return tr("All {count} nodes know each other. Each pings a random node once a second, plus any node it hasn't heard about for {time}.", {
    count, time: format.seconds(meta.timeout / 2),
  });
}

function words(state, meta) {
  const settings = { count: state.how.length, timeout: format.seconds(meta.timeout) };
  return joinSentences([
    state.trusts ? tr("{count} nodes, timeout {timeout}, gossip is trusted.", settings) : tr("{count} nodes, timeout {timeout}, gossip is not trusted.", settings),
    sentence(state, meta),
    tr("{gossiped} of the {known} latest PONGs were learned through gossip.", { gossiped: countOf(state, "g"), known: countOf(state, "pg") }),
    state.rate !== null && tr("Each node sends {rate} messages per second.", { rate: state.rate.toFixed(1) }),
  ]);
}

// A node connects to each node that it knows, as in `analysis.links`.
function growth(state, width) {
  const clusters = [[state.how.length, countOf(state, "pgsx")], ...LARGER_CLUSTERS.map((nodes) => [nodes, nodes * (nodes - 1)])];
  const area = { left: 76, right: width - 60 };
  const lengthOf = scale(0, clusters.at(-1)[1], 1, area.right - area.left);
  const bars = clusters.map(([nodes, links], row) => {
    const [y, tone] = [28 + 32 * row, row ? "ink" : "blue"];
    return lane({ name: trn("{count} node", "{count} nodes", nodes), tone, y, height: 20 }, area,
      svg("rect", { x: area.left, y, width: lengthOf(links), height: 20, style: `fill: ${color("blue")}` }),
      note(width, y + 14, format.exact(links), tone, "end"));
  });
  return { parts: [heading(12, tr("Connections, two for each pair")), ...bars, note(0, 168, tr("Twice the nodes, four times the connections"), "ink")], height: 174 };
}

// The matrix's column for the newest node, as a box for each older one.
function whoKnows(state, width, names) {
  const newest = names.length - 1;
  const [perRow, rowHeight] = [4, 34];
  const cell = Math.min(72, width / perRow);
  const boxes = state.how.slice(0, newest).map((letters, number) => {
    const knows = (letters[newest] ?? ".") !== ".";
    const [x, y] = [cell * (number % perRow), 24 + rowHeight * Math.floor(number / perRow)];
    const pair = { node: names[number], other: names[newest] };
    return svg("g", {},
      svg("title", {}, knows ? tr("{node} knows {other}", pair) : tr("{node} does not know {other}", pair)),
      svg("rect", { x: x + 1, y, width: cell - 6, height: rowHeight - 6, rx: 3, style: cellStyle(knows ? mixed("blue", 0.4) : "none", !knows) }),
      note(x + cell / 2 - 2, y + 18, knows ? `${pair.node} ✓` : pair.node, "ink", "middle"));
  });
  return { parts: [heading(12, tr("Who has heard of {node}", { node: names[newest] })), ...boxes], height: 24 + rowHeight * Math.ceil(newest / perRow) };
}

export default {
  player: true,
  events: true,
  mount(stage, recording, { pick, player, opening }) {
    let { meta, frames, events } = recording;

    function circle(state, x, size, isSimple) {
      const count = state.how.length;
      const [cx, cy] = [x + size / 2, size / 2];
      const r = Math.min(17, (Math.PI * size) / count / 3);
      const around = size / 2 - r - 4;
      const at = (number) => {
        const angle = (2 * Math.PI * number) / count - Math.PI / 2;
        return [cx + around * Math.cos(angle), cy + around * Math.sin(angle)];
      };
      const lines = (isSimple ? [] : state.sent).map((message) => {
        const [from, to, why, answered] = message;
        const [[x1, y1], [x2, y2]] = [at(from), at(to)];
        const turn = Math.atan2(y2 - y1, x2 - x1);
        const tip = [x2 - Math.cos(turn) * (r + 2), y2 - Math.sin(turn) * (r + 2)];
        const { tone } = MESSAGES[CATEGORIES[why]];
        return svg("g", {}, svg("title", {}, messageTitle(message, meta.names)),
          stroke(`M${x1},${y1}L${tip}`, tone, why === "f" ? 2 : 1.25, why !== "f" && !answered),
          arrowHead(...tip, (180 * turn) / Math.PI, tone),
          messageSign(CATEGORIES[why], (x1 + x2) / 2, (y1 + y2) / 2));
      });
      const nodes = state.how.map((letters, number) => {
        const [nx, ny] = at(number);
        const name = meta.names[number];
        const [tooltip, tone] = standing(state, number, name);
        const isFrozen = state.silent.includes(number);
        const open = () => pick(name, { anchor: group, state: isFrozen ? "paused" : "running" });
        const asButton = { class: "rl-pick", role: "button", tabindex: 0, "aria-haspopup": "menu", "data-focus": name, ...onActivate(open) };
        const group = svg("g", pick ? asButton : {},
          svg("title", {}, tooltip),
          svg("circle", { cx: nx, cy: ny, r, style: `fill: ${isFrozen ? "var(--rl-line)" : mixed(tone, 0.14)}; stroke: ${color(tone)}; stroke-width: ${tone === "blue" ? 1.5 : 2.5}` }),
          svg("text", { x: nx, y: ny + 4, "text-anchor": "middle", style: "font-weight: 600" }, name));
        return group;
      });
      const mesh = state.how.flatMap((letters, from) => [...letters.slice(0, from)].map((letter, to) => (letter === "." ? "" : `M${at(from)}L${at(to)}`)));
      return [stroke(mesh.join(""), isSimple ? "blue" : "line", 0.75), ...lines, ...nodes];
    }

    function cellOf(age, letter) {
      const half = meta.timeout * 5; // in tenths of a second
      if (letter === "-") return ["var(--rl-line)", ""];
      if (letter === "x") return [mixed("red", 0.42), "×"];
      if (letter === "s") return [mixed("amber", 0.42), "?"];
      if (letter === "." || age < 0) return ["none", ""];
      const text = String(Math.floor(age / 10));
      if (age > half + 1) return [mixed("amber", 0.2), text];
      return [mixed(letter === "g" ? "violet" : "blue", scale(0, half, 0.4, 0.1)(age)), text];
    }

    function title(age, letter, node, other) {
      if (letter === "-") return tr("{node} itself", { node });
      if (letter === ".") return tr("{node} does not know {other}", { node, other });
      const pong = age < 0 ? tr("no PONG yet") : tr("latest PONG {seconds} s ago", { seconds: (age / 10).toFixed(1) });
      const source = { p: trNoop("received directly"), g: trNoop("learned through gossip"), s: trNoop("suspected (PFAIL)"), x: trNoop("marked as FAIL") }[letter];
      return tr("{node}'s view of {other}: {pong}, {source}", { node, other, pong, source: tr(source) });
    }

    function matrix(state, room) {
      const count = state.how.length;
      const label = 30;
      const cell = Math.min(34, (room - label) / count);
      const row = Math.max(14, Math.min(cell, 168 / count));
      const begin = 34;
      const parts = [heading(12, tr("Age of each node's latest news, in seconds"))];
      for (let number = 0; number < count; number += 1) {
        const name = meta.names[number];
        const isFrozen = state.silent.includes(number);
        const tone = isFrozen ? "amber" : "ink";
        const y = begin + number * row;
        parts.push(
          note(label + (number + 0.5) * cell, begin - 5, cell < 30 ? name.replace(/^\D+/, "") : name, tone, "middle"),
          note(label - 4, y + row / 2 + 4, name, tone, "end"),
        );
        for (let about = 0; about < count; about += 1) {
          const [age, letter] = [state.ages[number][about], state.how[number][about]];
          const [fill, text] = isFrozen ? ["var(--rl-panel)", ""] : cellOf(age, letter);
          const left = label + about * cell;
          parts.push(svg("g", {},
            svg("title", {}, title(age, letter, name, meta.names[about])),
            svg("rect", { x: left + 0.75, y: y + 0.75, width: cell - 1.5, height: row - 1.5, rx: 2, style: cellStyle(fill, letter === ".") }),
            text && note(left + cell / 2, y + row / 2 + 4, text, "ink", "middle")));
        }
      }
      return { parts, height: begin + count * row };
    }

    const isAboutNewcomer = (state) => meta.newcomer && meta.names.length > meta.founders && !state.silent.length;

    // The signs of the frames around this one count too, or the legend would flicker.
    function legend(index) {
      const near = frames.filter(({ time }) => Math.abs(time - frames[index].time) <= LEGEND_SECONDS).map(({ state }) => state);
      const mark = (text, why) => near.some(({ sent }) => sent.some((message) => message[2] === why)) && [text, messageSign(CATEGORIES[why])];
      const has = (letter) => near.some((state) => countOf(state, letter));
      const isOverdue = near.some(({ ages }) => ages.flat().some((age) => age > meta.timeout * 5 + 1));
      const box = (text, fill, sign = "") => [text,
        svg("rect", { x: -7, y: -7, width: 14, height: 14, rx: 2, style: cellStyle(fill, fill === "none") }),
        note(0, 4, sign, "ink", "middle")];
      const messages = [mark(tr("random PING"), "r"), mark(tr("overdue PING"), "d"), mark(tr("broadcast"), "f")];
      if (isAboutNewcomer(frames[index].state)) return messages.filter(Boolean);
      return [
        ...messages,
        has("p") && box(trc("PONG", "direct"), mixed("blue", 0.4)), has("g") && box(trc("PONG", "gossip"), mixed("violet", 0.4)),
        isOverdue && box(trc("PONG", "overdue"), mixed("amber", 0.2)), has(".") && box(trc("PONG", "unknown"), "none"),
        has("s") && box("PFAIL", mixed("amber", 0.42), "?"), has("x") && box("FAIL", mixed("red", 0.42), "×"),
      ].filter(Boolean);
    }

    // The message rate over the whole run. Events are labeled above the chart, where no line crosses them.
    function chart(index, top, axis, width) {
      const { left, right, y: floor } = axis;
      const begin = floor - CHART_HEIGHT;
      const high = Math.max(meta.most, ...frames.map(({ state }) => state.rate ?? 0)) * 1.08;
      const px = scale(axis.start, axis.end, left, right);
      const py = scale(0, high, floor, begin);
      const [keyX, keyY] = width < SIDE_BY_SIDE ? [0, top + 16] : [width - 215, top];
      const parts = [
        heading(top, tr("Messages per node per second")),
        stroke(`M${left},${py(meta.most)}H${right}M${keyX},${keyY - 4}h18`, "muted", 1.5, true),
        note(keyX + 24, keyY, tr("average before Redis 4.0")),
        ...valueAxis(ticks(high, 2), py, axis, String),
      ];
      let free = 0;
      for (const { time, ...event } of events) {
        const mark = time <= frames[index].time + 1e-6 && markOf(event);
        if (!mark) continue;
        const [text, tone] = mark;
        const from = Math.max(0, Math.min(px(time) - 3, width - textWidth(text)));
        parts.push(stroke(`M${px(time)},${begin}V${floor}`, tone, 1, false, svg("title", {}, text)));
        if (from < free) continue;
        free = from + textWidth(text) + 8;
        parts.push(note(from, begin - 4, text, tone));
      }
      const line = (list) => path(list.filter(({ state }) => state.rate !== null).map(({ time, state }) => [px(time), py(state.rate)]));
      return [...parts, stroke(line(frames), "line", 1.75), stroke(line(frames.slice(0, index + 1)), "violet", 1.75)];
    }

    function draw({ state }, index, width) {
      const isSimple = opening?.isSimple;
      const wide = width >= SIDE_BY_SIDE;
      const size = wide ? 250 : 210;
      const margin = Math.max(width - 740, 0) / 2;
      const parts = circle(state, wide ? margin : (width - size) / 2, size, isSimple);
      let end = size;
      const knowledge = isAboutNewcomer(state) ? (shown, room) => whoKnows(shown, room, meta.names) : matrix;
      const panels = [(opening || meta.growth) && growth, !isSimple && knowledge].filter(Boolean);
      panels.forEach((panel, at) => {
        const isBeside = wide && !at;
        const left = isBeside ? margin + size + 32 : margin;
        const drawn = panel(state, width - margin - left);
        const top = isBeside ? Math.max(size - drawn.height, 0) / 2 : end + 12;
        parts.push(svg("g", { transform: `translate(${left},${top})` }, drawn.parts));
        end = Math.max(end, top + drawn.height);
      });
      const start = frames[0].time;
      const axis = { left: 30, right: width - 14, y: end + (isSimple ? 20 : CHART_HEIGHT + (wide ? 40 : 56)), start, end: Math.max(frames.at(-1).time, start + 1) };
      parts.push(...axisTicks(axis, player.origin), ...(isSimple ? [stroke(`M${axis.left},${axis.y}H${axis.right}`, "line")] : chart(index, end + 20, axis, width)));
      return { parts, height: axis.y + 22, words: words(state, meta), caption: sentence(state, meta), legend: isSimple ? undefined : legend(index), axis };
    }

    return {
      captionAt: ({ state }) => ({ caption: sentence(state, meta) }),
      ...figure(stage, draw),
      update(grown) { ({ meta, frames, events } = grown); },
    };
  },
};
