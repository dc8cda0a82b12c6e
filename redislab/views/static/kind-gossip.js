// Gossip in a cluster. On a circle are the nodes, with what they have sent since the frame before:
// a line for each PING and its PONG, or for a verdict. Beside it is a matrix, a row for each node:
// how long ago it last knew of a PONG of each other one. A cell fades as its PONG gets older, and
// is amber when it is older than half of the timeout. Under both, how many messages a node sends
// in a second, over the whole run, and when nodes joined or fell silent.
//
// meta: {names: [every node that there ever was], founders: how many there were at first, timeout (s), most: messages a second of each node
// if nobody believed anybody}. state: {ages: [[tenths of a second, -1: none]], how: [a letter for
// each: - itself, . not known, p had a PONG, g learned through gossip, s fail?, x fail], sent: [[from,
// to, r (at random) d (due) f (verdict), whether it was answered]], silent: [number], trusts, rate:
// messages a second of each node, or null, spread: the seconds until all knew the newest node, if they do}.

import { onActivate, svg } from "./dom.js";
import { figure } from "./figure.js";
import { format, path, ticks } from "./format.js";
import { MESSAGES, legendEntry, messageSign } from "./signs.js";
import { axisTicks } from "./time-axis.js";
import { columns, joinList, joinSentences, tr, trNoop, trc, trn } from "./translate.js";

// The message category for each reason to send one.
const CATEGORIES = { r: "gossip", d: "ping", f: "fail" };
const SIDE_BY_SIDE = 620; // px: from this width on, the matrix is beside the circle
const CHART_HEIGHT = 44; // px
const LETTER = 6.7; // px
const LEGEND_SECONDS = 2;
const LARGER_CLUSTERS = [500, 250]; // nodes
const GROWTH_WIDTH = 150; // px, for the matrices of those
// Event kinds of older recordings, and their current names.
const OLD_KINDS = { "falls silent": "freezes", "talks again": "resumes", "believe others": "trust gossip", "believe nobody": "ignore gossip" };

// The kinds of event that the chart marks, as [label, color]. The kind of a verdict is "n4: fail".
const MARKS = {
  joins: [trNoop("{node} joins"), "teal"], freezes: [trNoop("{node} freezes"), "red"], resumes: [trNoop("{node} resumes"), "teal"],
  "trust gossip": [trNoop("{node} trust gossip"), "teal"], "ignore gossip": [trNoop("{node} ignore gossip"), "teal"],
};

const color = (name) => `var(--rl-${name})`;
const mixed = (name, share) => `color-mix(in srgb, ${color(name)} ${Math.round(100 * share)}%, var(--rl-panel))`;

// A node's tooltip and its color.
function standing(state, number, node) {
  const letters = state.how[number];
  if (state.silent.includes(number)) return [tr("{node}: frozen", { node }), "amber"];
  if (state.how.some((row) => row[number] === "x")) return [`${node}: FAIL`, "red"];
  if (letters.includes(".")) return [tr("{node}: doesn't know every node yet", { node }), "violet"];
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
    state.spread && tr("It took {time} for every running node to hear about {node}.", { time: format.seconds(state.spread), node: names[state.how.length - 1] }),
  ].filter(Boolean);
  if (parts.length) return joinSentences(parts);
  return tr("All {count} nodes know each other. Each pings a random node once a second, plus any node it hasn't heard about for {time}.", {
    count: state.how.length, time: format.seconds(meta.timeout / 2),
  });
}

function words(state, meta) {
  const gossiped = state.how.join("").split("").filter((letter) => letter === "g").length;
  const known = state.how.join("").split("").filter((letter) => "pg".includes(letter)).length;
  const settings = { count: state.how.length, timeout: format.seconds(meta.timeout) };
  return joinSentences([
    state.trusts ? tr("{count} nodes, timeout {timeout}, gossip is trusted.", settings) : tr("{count} nodes, timeout {timeout}, gossip is not trusted.", settings),
    sentence(state, meta),
    tr("{gossiped} of the {known} latest PONGs were learned through gossip.", { gossiped, known }),
    state.rate !== null && tr("Each node sends {rate} messages per second.", { rate: state.rate.toFixed(1) }),
  ]);
}

export default {
  player: true,
  events: true,
  mount(stage, recording, { pick, player }) {
    let { meta, frames, events } = recording;

    function circle(state, x, size) {
      const count = state.how.length;
      const [cx, cy] = [x + size / 2, size / 2];
      const r = Math.min(17, (Math.PI * size) / count / 3);
      const around = size / 2 - r - 4;
      const at = (number) => {
        const angle = (2 * Math.PI * number) / count - Math.PI / 2;
        return [cx + around * Math.cos(angle), cy + around * Math.sin(angle)];
      };
      const lines = state.sent.map((message) => {
        const [from, to, why, answered] = message;
        const [[x1, y1], [x2, y2]] = [at(from), at(to)];
        const far = Math.hypot(x2 - x1, y2 - y1) || 1;
        const [ux, uy] = [(x2 - x1) / far, (y2 - y1) / far];
        const [bx, by, ex, ey] = [x1 + ux * r, y1 + uy * r, x2 - ux * (r + 2), y2 - uy * (r + 2)];
        const tone = color(MESSAGES[CATEGORIES[why]].tone);
        const lost = why !== "f" && !answered;
        const title = svg("title", {}, messageTitle(message, meta.names));
        const head = `M${ex},${ey}L${ex - ux * 8 - uy * 4},${ey - uy * 8 + ux * 4}L${ex - ux * 8 + uy * 4},${ey - uy * 8 - ux * 4}Z`;
        return svg("g", {}, title,
          svg("path", { d: `M${bx},${by}L${ex},${ey}`, style: `stroke: ${tone}; stroke-width: ${why === "f" ? 2 : 1.25}; fill: none${lost ? "; stroke-dasharray: 4 4" : ""}` }),
          svg("path", { d: head, style: `fill: ${tone}` }),
          messageSign(CATEGORIES[why], (bx + ex) / 2, (by + ey) / 2));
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
      return [svg("path", { d: mesh.join(""), style: "stroke: var(--rl-line); fill: none" }), ...lines, ...nodes];
    }

    // The matrix of larger clusters, to scale. Each cell is a bus connection, as in `analysis.links`.
    function growth(count, x, top) {
      const floor = top + 26 + GROWTH_WIDTH;
      const squares = [...LARGER_CLUSTERS, count].map((nodes) => {
        const size = (GROWTH_WIDTH * nodes) / LARGER_CLUSTERS[0];
        const isShown = nodes === count;
        const label = (y, text, style) => svg("text", { x: isShown ? x : x + 4, y, style }, text);
        const links = format.exact(nodes * (nodes - 1));
        const name = trn("{count} node", "{count} nodes", nodes);
        return svg("g", {},
          svg("rect", { x, y: floor - size, width: size, height: size, style: `fill: ${isShown ? color("blue") : mixed("blue", nodes === LARGER_CLUSTERS[0] ? 0.14 : 0.3)}; stroke: ${color("blue")}` }),
          isShown ? label(floor + 16, `↑ ${tr("{label}: {text}", { label: name, text: links })}`)
            : [label(floor - size + 15, name), label(floor - size + 30, links, "font-weight: 600")]);
      });
      return [svg("text", { x, y: top + 12, style: "font-weight: 600" }, tr("Connections, to scale")), ...squares];
    }

    function cellOf(age, letter) {
      const half = meta.timeout * 5; // in tenths of a second
      if (letter === "-") return ["var(--rl-line)", ""];
      if (letter === ".") return ["none", ""];
      if (letter === "x") return [mixed("red", 0.42), "×"];
      if (letter === "s") return [mixed("amber", 0.42), "?"];
      if (age < 0) return ["none", ""];
      const text = String(Math.floor(age / 10));
      if (age > half + 1) return [mixed("amber", 0.2), text];
      return [mixed(letter === "g" ? "violet" : "blue", 0.1 + 0.3 * (1 - Math.min(1, age / half))), text];
    }

    function title(age, letter, node, other) {
      if (letter === "-") return tr("{node} itself", { node });
      if (letter === ".") return tr("{node} does not know {other}", { node, other });
      const pong = age < 0 ? tr("no PONG yet") : tr("latest PONG {seconds} s ago", { seconds: (age / 10).toFixed(1) });
      const source = { p: trNoop("received directly"), g: trNoop("learned through gossip"), s: trNoop("suspected (PFAIL)"), x: trNoop("marked as FAIL") }[letter];
      return tr("{node}'s view of {other}: {pong}, {source}", { node, other, pong, source: tr(source) });
    }

    function matrix(state, x, top, room) {
      const count = state.how.length;
      const label = 30;
      const cell = Math.min(34, (room - label) / count);
      const row = Math.max(14, Math.min(cell, 168 / count));
      const begin = top + 34;
      const parts = [svg("text", { x, y: top + 12, style: "font-weight: 600" }, tr("Age of each node's latest news, in seconds"))];
      for (let number = 0; number < count; number += 1) {
        const name = meta.names[number];
        const isFrozen = state.silent.includes(number);
        const style = isFrozen ? "fill: var(--rl-amber); font-weight: 600" : null;
        const y = begin + number * row;
        parts.push(
          svg("text", { x: x + label + (number + 0.5) * cell, y: begin - 5, "text-anchor": "middle", style }, cell < 30 ? name.replace(/^\D+/, "") : name),
          svg("text", { x: x + label - 4, y: y + row / 2 + 4, "text-anchor": "end", style }, name),
        );
        for (let about = 0; about < count; about += 1) {
          const [age, letter] = [state.ages[number][about], state.how[number][about]];
          const [fill, text] = isFrozen ? ["var(--rl-panel)", ""] : cellOf(age, letter);
          const left = x + label + about * cell;
          parts.push(svg("g", {},
            svg("title", {}, title(age, letter, name, meta.names[about])),
            svg("rect", { x: left + 0.75, y: y + 0.75, width: cell - 1.5, height: row - 1.5, rx: 2, style: cellStyle(fill, letter === ".") }),
            text && svg("text", { x: left + cell / 2, y: y + row / 2 + 4, "text-anchor": "middle", style: "×?".includes(text) ? "font-weight: 700" : null }, text)));
        }
      }
      return { parts, end: begin + count * row };
    }

    const cellStyle = (fill, isUnknown) => `fill: ${fill}${isUnknown ? "; stroke: var(--rl-violet); stroke-dasharray: 2 2" : ""}`;

    // The signs of the frames around this one count too, or the legend would flicker.
    function legend(index) {
      const near = frames.filter(({ time }) => Math.abs(time - frames[index].time) <= LEGEND_SECONDS).map(({ state }) => state);
      const mark = (text, why) => near.some(({ sent }) => sent.some((message) => message[2] === why)) && legendEntry(text, messageSign(CATEGORIES[why]));
      const has = (letter) => near.some(({ how }) => how.join("").includes(letter));
      const isOverdue = near.some(({ ages }) => ages.flat().some((age) => age > meta.timeout * 5 + 1));
      const box = (text, fill, sign = "") => legendEntry(text,
        svg("rect", { x: -7, y: -7, width: 14, height: 14, rx: 2, style: cellStyle(fill, fill === "none") }),
        svg("text", { y: 4, "text-anchor": "middle", style: "font-weight: 700" }, sign));
      return [
        mark(tr("random PING"), "r"), mark(tr("overdue PING"), "d"), mark(tr("broadcast"), "f"),
        has("p") && box(trc("PONG", "direct"), mixed("blue", 0.4)), has("g") && box(trc("PONG", "gossip"), mixed("violet", 0.4)),
        isOverdue && box(trc("PONG", "overdue"), mixed("amber", 0.2)), has(".") && box(trc("PONG", "unknown"), "none"),
        has("s") && box("PFAIL", mixed("amber", 0.42), "?"), has("x") && box("FAIL", mixed("red", 0.42), "×"),
      ].filter(Boolean);
    }

    // The message rate over the whole run. Events are labeled above the chart, where no line crosses them.
    function chart(index, top, width) {
      const [left, right] = [30, width - 14];
      const isNarrow = width < SIDE_BY_SIDE;
      const begin = top + (isNarrow ? 40 : 24);
      const floor = begin + CHART_HEIGHT;
      const zero = frames[0].time;
      const span = Math.max(frames.at(-1).time - zero, 1);
      const high = Math.max(meta.most, ...frames.map(({ state }) => state.rate ?? 0)) * 1.08;
      const px = (time) => left + ((time - zero) / span) * (right - left);
      const py = (rate) => floor - (rate / high) * CHART_HEIGHT;
      const dashed = (d) => svg("path", { d, style: "stroke: var(--rl-muted); stroke-width: 1.5; stroke-dasharray: 3 4" });
      const [keyX, keyY] = isNarrow ? [0, top + 20] : [width - 215, top + 4];
      const parts = [
        svg("text", { x: 0, y: top + 4, style: "font-weight: 600" }, tr("Messages per node per second")),
        dashed(`M${left},${py(meta.most)}H${right}`), dashed(`M${keyX},${keyY - 4}h18`),
        svg("text", { x: keyX + 24, y: keyY, class: "rl-small" }, tr("average before Redis 4.0")),
      ];
      for (const value of ticks(high, 2)) {
        parts.push(svg("path", { class: "rl-axis", d: `M${left},${py(value)}H${right}` }),
          svg("text", { x: left - 5, y: py(value) + 4, "text-anchor": "end", class: "rl-small" }, String(value)));
      }
      const axis = { left, right, y: floor, start: zero, end: zero + span };
      parts.push(...axisTicks(axis, player.origin));
      let free = 0;
      for (const { time, ...event } of events) {
        const mark = time <= frames[index].time + 1e-6 && markOf(event);
        if (!mark) continue;
        const [text, tone] = [mark[0], color(mark[1])];
        const from = Math.max(0, Math.min(px(time) - 3, width - columns(text) * LETTER));
        parts.push(svg("path", { d: `M${px(time)},${begin}V${floor}`, style: `stroke: ${tone}` }, svg("title", {}, text)));
        if (from < free) continue;
        free = from + columns(text) * LETTER + 8;
        parts.push(svg("text", { x: from, y: begin - 4, style: `fill: ${tone}` }, text));
      }
      const line = (list) => path(list.filter(({ state }) => state.rate !== null).map(({ time, state }) => [px(time), py(state.rate)]));
      parts.push(svg("path", { class: "rl-curve", d: line(frames), style: "stroke: var(--rl-line)" }),
        svg("path", { class: "rl-curve", d: line(frames.slice(0, index + 1)), style: "stroke: var(--rl-violet)" }));
      return { parts, axis, end: floor + 22 };
    }

    function draw({ state }, index, width) {
      const wide = width >= SIDE_BY_SIDE;
      const growthX = width - GROWTH_WIDTH - 2;
      const size = wide ? Math.min(228, width - 470) : Math.max(Math.min(196, growthX - 6), 170);
      const hasGrowth = size < growthX;
      const left = wide ? 0 : ((hasGrowth ? growthX : width) - size) / 2;
      const table = wide ? matrix(state, size + 12, 0, growthX - size - 28) : matrix(state, 0, 208, width);
      const below = chart(index, Math.max(size, table.end) + 16, width);
      const parts = [...circle(state, left, size), ...table.parts, ...(hasGrowth ? growth(state.how.length, growthX, 0) : []), ...below.parts];
      return { parts, height: below.end, words: words(state, meta), caption: sentence(state, meta), legend: legend(index), axis: below.axis };
    }

    return {
      captionAt: ({ state }) => ({ caption: sentence(state, meta) }),
      ...figure(stage, draw),
      update(grown) { ({ meta, frames, events } = grown); },
    };
  },
};
