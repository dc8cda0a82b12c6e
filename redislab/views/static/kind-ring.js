// A hash ring beside modulo hashing, one frame for each change. The circle is all hashes, from 0 at the
// top clockwise to 2^32; a node has points on it, and an arc has the color of the node at its end,
// which owns the keys on it. Keys are dots inside. What changed hands in this step is red: arcs on an
// outer circle, keys by a ring around them. Beside it how many of all keys moved, how many each node
// has, and where the drawn keys are if the node is the hash modulo the number of nodes. An opening
// lab begins with only the circle and the keys that moved.
//
// meta: {names: [every node that there ever was], points: {"A 4": [hash]}, keys: [[key, hash]], sample:
// how many keys are counted, hash}. state: {step, nodes: [{name, weight, points: "A 4", share, keys,
// modulo, fair}], before: [[name, "A 4"]], owners: [name of each drawn key's node], modulo: [likewise], ring_moved:
// [place of a drawn key], modulo_moved: [likewise], moved: {change: {kind, node, count}, ring, modulo: null where only points changed,
// from: [name], to: [name]} or null, looked: {key, hash, point, node, modulo} or null, control_values: {points}, which shell.js shows on the slider}.

import { html, svg } from "./dom.js";
import { figure, stroke } from "./figure.js";
import { format } from "./format.js";
import { BOLD, fit, lane, note, scale, textWidth } from "./kit.js";
import { joinPhrases } from "./node-labels.js";
import { joinList, joinSentences, tr, trc, trn } from "./translate.js";

const { exact } = format;

const WHOLE = 2 ** 32;
const COLORS = [
  "var(--rl-blue)", "var(--rl-amber)", "var(--rl-teal)", "var(--rl-violet)", "light-dark(#b0307f, #ff8ccf)",
  "light-dark(#5c7310, #b7d354)", "light-dark(#7a4a2b, #d9a37c)", "light-dark(#48606f, #a9c0cf)",
];
const NAMED_POINTS = 16; // up to so many points have their node's name beside them
const NAMED_KEYS = 10; // and so many keys, or keys that moved, theirs
const BAND = 13; // px
const MARGIN = 44; // px around the circle, for names
const POINT_LEAST = 2.5; // px of the circle for each point: with less, what parts the arcs would cover them
const DRAGS = new Map(); // by ring, because a page draws a ring anew when its lab starts

// Older recordings have no `change`, only the step's description, which is always in English.
function upgradedChange(step) {
  const added = /^(?<kind>add|remove) (?<node>.*)/s.exec(step);
  const weighed = /^weight of (.*): (\d+)$/s.exec(step);
  const points = /^(\d+) points? for each (node|unit of weight)$/.exec(step);
  if (weighed) return { kind: "weight", node: weighed[1], count: Number(weighed[2]) };
  if (points) return { kind: points[2] === "node" ? "points_per_node" : "points_per_weight", count: Number(points[1]) };
  return added?.groups ?? {};
}

const percent = (share) => `${(100 * share).toFixed(1)}%`;
const pointCount = (count) => trn("{count} point", "{count} points", count);

// The points of nodes as [hash, name], around the circle. Where two are the same, the first one's counts.
function around(nodes, points) {
  return nodes.flatMap(([name, list]) => (points[list] ?? []).map((at) => [at, name])).sort((a, b) => a[0] - b[0]);
}

// Arcs [from, to, owner], those of one owner that follow each other joined; `to` may be beyond 2^32.
function arcs(circle) {
  if (!circle.length) return [];
  const found = [];
  let from = circle.at(-1)[0] - WHOLE;
  for (const [at, name] of circle) {
    if (found.length && found.at(-1)[2] === name) found.at(-1)[1] = at;
    else if (at > from) found.push([from, at, name]);
    from = at;
  }
  return found;
}

function ownerOf(circle, hash) {
  let [low, high] = [0, circle.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (circle[middle][0] < hash) low = middle + 1;
    else high = middle;
  }
  return circle[low % circle.length]?.[1];
}

// The arcs that have another owner than before.
function changed(before, now) {
  const ends = [...before, ...now].map(([at]) => at).sort((a, b) => a - b);
  return arcs(ends.map((at) => [at, ownerOf(before, at) !== ownerOf(now, at)])).filter(([, , hasChanged]) => hasChanged && before.length);
}

/** @type {(entries: unknown) => [string, number[]][]} The lists of points in a link's changes, without any malformed one. */
function pointLists(entries) {
  const isHash = (hash) => Number.isInteger(hash) && hash >= 0 && hash < WHOLE;
  const isList = (entry) => Array.isArray(entry) && typeof entry[0] === "string" && Array.isArray(entry[1]) && entry[1].length > 0 && entry[1].every(isHash);
  return Array.isArray(entries) ? entries.filter(isList) : [];
}

const anchor = (x, cx) => (Math.abs(x - cx) < 14 ? "middle" : x > cx ? "start" : "end");

/** @type {(state: {before: string[][], nodes: {name: string}[]}) => string[][]} The [name, points] of the nodes that this step removed. */
const goneNodes = ({ before, nodes }) => before.filter(([name]) => !nodes.some((node) => node.name === name));

/** @type {(x: number, y: number) => SVGElement} */
const cross = (x, y) => stroke(`M${x - 5},${y - 5}l10,10m0,-10l-10,10`, "red", 3);

/** @type {(cx: number, cy: number, color: string, hasMoved: boolean, title?: string) => SVGElement} */
function keyDot(cx, cy, color, hasMoved, title) {
  const tooltip = title && svg("title", {}, title);
  if (!hasMoved) return svg("circle", { cx, cy, r: 4.5, style: `fill: ${color}` }, tooltip);
  // A gap separates the outline from the dot, because red hardly shows beside magenta or brown.
  return svg(
    "g",
    {},
    svg("circle", { cx, cy, r: 3.25, style: `fill: ${color}` }),
    svg("circle", { cx, cy, r: 5.9, style: "fill: transparent; stroke: var(--rl-red); stroke-width: 1.8" }, tooltip),
  );
}

function words(state, meta) {
  const nodes = state.nodes.map((node) => tr("{node}: {points}, {ring} of the keys on the ring and {modulo} by modulo", {
    node: node.name, points: pointCount(meta.points[node.points]?.length ?? 0), ring: percent(node.keys / meta.sample), modulo: percent(node.modulo / meta.sample),
  }));
  return joinSentences([sentence(state, meta), joinPhrases([...nodes, looked(state).replace(/\.$/, "")])]);
}

function looked({ looked: found }) {
  if (!found) return "";
  return tr("{key} hashes to {hash}, and the next point clockwise belongs to {node}. Modulo puts it on {modulo}.", { ...found, hash: exact(found.hash) });
}

function describeStep({ step, moved }) {
  const { kind, node, count } = moved.change ?? upgradedChange(step);
  switch (kind) {
    case "add": return tr("{node} joins.", { node });
    case "remove": return tr("{node} leaves.", { node });
    case "weight": return tr("{node} now has a weight of {weight}.", { node, weight: count });
    case "points_per_node": return trn("Each node now has {count} point.", "Each node now has {count} points.", count, { count });
    case "points_per_weight": return trn("Each unit of weight now has {count} point.", "Each unit of weight now has {count} points.", count, { count });
    case "own": return tr("You changed the ring.");
    default: return `${step}.`;
  }
}

function describeMovement({ from, to, ring }, sample) {
  const values = { share: percent(ring / sample), source: from[0], target: to[0] };
  if (from.length === 1 && to.length === 1) return tr("The ring moves {share} of the keys, all from {source} to {target}.", values);
  if (from.length === 1) return tr("The ring moves {share} of the keys, all from {source}.", values);
  return to.length === 1 ? tr("The ring moves {share} of the keys, all to {target}.", values) : tr("The ring moves {share} of the keys.", values);
}

function describeOwners(names) {
  if (names.length === 1) return tr("{node} has all the keys.", { node: names[0] });
  return names.length > 8 ? tr("{count} nodes share the keys.", { count: names.length }) : tr("{nodes} share the keys.", { nodes: joinList(names) });
}

function sentence(state, meta) {
  if (state.looked && !state.moved) return "";
  if (!state.moved) return joinSentences([describeOwners(state.nodes.map((node) => node.name)), tr("On the ring, each key belongs to the next point clockwise.")]);
  const { modulo } = state.moved;
  const largest = state.nodes.reduce((one, other) => (other.keys > one.keys ? other : one));
  const contrast = modulo === null
    ? tr("The busiest node, {node}, has {share}.", { node: largest.name, share: percent(largest.keys / meta.sample) })
    : tr("Modulo moves {share}.", { share: percent(modulo / meta.sample) });
  return joinSentences([describeStep(state), describeMovement(state.moved, meta.sample), contrast]);
}

export default {
  player: true,
  events: false,
  mount(stage, recording, { pick, opening }) {
    let { meta } = recording;

    const tone = (name) => COLORS[meta.names.indexOf(name) % COLORS.length];

    function circle(state, size) {
      const [cx, cy, r] = [size / 2, size / 2, size / 2 - MARGIN];
      const now = around(state.nodes.map((node) => [node.name, node.points]), meta.points);
      const before = around(state.before, meta.points);
      const at = (hash, radius) => [cx + radius * Math.sin((2 * Math.PI * hash) / WHOLE), cy - radius * Math.cos((2 * Math.PI * hash) / WHOLE)];
      // In two halves, because a whole circle has no two ends.
      const arcPath = (radius, from, to) => `M${at(from, radius)}${[(from + to) / 2, to].map((hash) => `A${radius},${radius} 0 0 1 ${at(hash, radius)}`).join("")}`;
      const parts = [svg("circle", { cx, cy, r, style: `fill: none; stroke: var(--rl-line); stroke-width: ${BAND}` })];

      // Arcs by owner: one path for each node.
      const mine = new Map();
      for (const [from, to, name] of arcs(now)) mine.set(name, (mine.get(name) ?? "") + arcPath(r, from, to));
      for (const [name, d] of mine) parts.push(svg("path", { d, style: `fill: none; stroke: ${tone(name)}; stroke-width: ${BAND}` }, svg("title", {}, tr("the keys of {node}", { node: name }))));

      if (state.moved) {
        const d = changed(before, now).map(([from, to]) => arcPath(r + BAND / 2 + 6, from, to)).join("");
        if (d) parts.push(stroke(d, "red", 4, false, svg("title", {}, tr("these hashes changed owner"))));
      }

      // Zero, where the circle closes.
      if (!opening?.isSimple) parts.push(stroke(`M${cx},${cy - r + BAND / 2}v-${BAND}`, "ink"), note(cx, 11, "0 = 2³²", "muted", "middle"));

      // A label that would cover an earlier one is left out. Its name is in its tooltip.
      const taken = state.moved || state.looked ? [[cx - 56, cy - 20, cx + 56, cy + 38]] : [];
      function addLabel(text, x, y, side, look) {
        const room = textWidth(text, BOLD);
        const left = { start: x, end: x - room, middle: x - room / 2 }[side];
        const [top, right, bottom] = [y - 6, left + room, y + 6];
        if (taken.some((one) => left < one[2] && right > one[0] && top < one[3] && bottom > one[1])) return;
        taken.push([left, top, right, bottom]);
        parts.push(svg("text", { x, y: y + 4, "text-anchor": side, ...look }, text));
      }

      function addName(name, hash, color) {
        const [x, y] = at(hash, r + BAND / 2 + 18);
        addLabel(fit(name, MARGIN + 8, BOLD), x, y, anchor(x, cx), { class: "rl-halo", style: `font-weight: 600; fill: ${color}` });
      }

      // A node that has just left stays in sight, crossed out, at the end of the arc that it had.
      for (const [hash, name] of before.length <= NAMED_POINTS ? around(goneNodes(state), meta.points) : []) {
        const [x, y] = at(hash, r);
        parts.push(svg("circle", { cx: x, cy: y, r: 12, style: "fill: var(--rl-surface); stroke: var(--rl-red); stroke-width: 2" }, svg("title", {}, tr("{node} is gone", { node: name }))), cross(x, y));
        addName(name, hash, "var(--rl-red)");
      }

      // Points: with names while there are few, and then a reader may move them.
      if (now.length <= NAMED_POINTS) {
        for (const [hash, name] of now) {
          const [x, y] = at(hash, r);
          parts.push(
            svg("circle", {
              cx: x, cy: y, r: 8, class: "rl-drag", tabindex: 0, role: "slider", "aria-label": tr("Point of {node}", { node: name }),
              "aria-valuenow": Math.round((100 * hash) / WHOLE), "aria-valuetext": tr("{share} of the circle", { share: percent(hash / WHOLE) }),
              style: `fill: var(--rl-surface); stroke: ${tone(name)}; stroke-width: 3.5`,
              onpointerdown: (event) => own.drag(event, name, hash), onkeydown: (event) => own.key(event, name, hash),
            }, svg("title", {}, tr("{node} at {hash}. Drag it, or use the arrow keys.", { node: name, hash: exact(hash) }))),
          );
          addName(name, hash, tone(name));
        }
      } else if (now.length <= (2 * Math.PI * r) / POINT_LEAST) {
        const d = now.map(([hash]) => `M${at(hash, r - BAND / 2)}L${at(hash, r + BAND / 2)}`).join("");
        parts.push(stroke(d, "surface", now.length > 200 ? 0.5 : 1));
      }

      // Keys: which have a name beside them, follows from how many there are.
      const moved = new Set(state.moved ? state.ring_moved : []);
      const isNamed = (place) => meta.keys.length <= NAMED_KEYS || (moved.size <= NAMED_KEYS && moved.has(place));
      const inner = r - BAND / 2 - 13;
      meta.keys.forEach(([key, hash], place) => {
        const values = { key, hash: exact(hash), node: state.owners[place] };
        const title = moved.has(place) ? tr("{key}: hash {hash}, on {node}, moved", values) : tr("{key}: hash {hash}, on {node}", values);
        parts.push(keyDot(...at(hash, inner), tone(values.node), moved.has(place), title));
        if (opening?.isSimple || !isNamed(place)) return;
        const [tx, ty] = at(hash, inner - 12);
        const inward = { start: "end", end: "start", middle: "middle" }[anchor(tx, cx)];
        addLabel(fit(key, inner * 0.7), tx, ty, inward, { class: "rl-small" });
      });

      // A key that was asked for: from its hash clockwise to the point that owns it.
      if (state.looked) {
        const { hash, point, key } = state.looked;
        const reach = point >= hash ? point : point + WHOLE;
        const [qx, qy] = at(point, r - BAND / 2);
        parts.push(
          stroke(`M${at(hash, 0.28 * r)}${arcPath(inner - 8, hash, reach).replace("M", "L")}L${qx},${qy}`, "ink", 2),
          svg("circle", { cx: qx, cy: qy, r: 3.5, style: "fill: var(--rl-ink)" }),
          svg("text", { x: cx, y: cy + 34, "text-anchor": "middle", class: "rl-halo" }, fit(`${key} → ${state.looked.node}`, 1.3 * inner)),
        );
      }
      if (state.moved) {
        parts.push(
          svg("text", { x: cx, y: cy + 2, "text-anchor": "middle", class: "rl-big rl-halo", style: `fill: var(--rl-${state.moved.ring ? "red" : "muted"})` }, percent(state.moved.ring / meta.sample)),
          note(cx, cy + 18, tr("of the keys moved"), "muted", "middle"),
        );
      } else if (!opening?.isSimple) {
        parts.push(note(cx, cy + 4, pointCount(now.length), "muted", "middle"));
      }
      return parts;
    }

    // ---- a ring of the reader's own: the run's, with points moved, nodes added and removed ----

    // No lab is needed for it: who owns a key follows from the points, so the picture answers at once.
    let last = null; // the frame on show
    const id = JSON.stringify([recording.title, meta.keys, recording.frames[0]?.state.nodes]);
    const dragged = DRAGS.get(id) ?? new Map(); // a key of meta.points -> [hash]; unlike `own.points`, it outlasts the frame
    if (pick) DRAGS.set(id, dragged);
    const own = {
      points: null, // name -> [hash], once the reader has changed something
      change(next) {
        own.points = next;
        reset.hidden = false;
        drawing.show(last);
      },
      now: () => own.points ?? new Map(last.state.nodes.map(({ name, points }) => [name, dragged.get(points) ?? meta.points[points]])),
      move(name, from, to) {
        const hash = Math.floor(((to % WHOLE) + WHOLE) % WHOLE);
        const next = new Map(own.now());
        next.set(name, next.get(name).map((one) => (one === from ? hash : one)));
        for (const node of last.state.nodes) if (node.name === name) dragged.set(node.points, next.get(name));
        own.change(next);
        return hash;
      },
      drag(event, name, hash) {
        event.preventDefault();
        const box = drawing.picture.getBoundingClientRect();
        let at = hash;
        const move = ({ clientX, clientY }) => {
          const turn = Math.atan2(clientY - box.top - middle.y, clientX - box.left - middle.x) + Math.PI / 2;
          at = own.move(name, at, (turn / (2 * Math.PI)) * WHOLE);
        };
        addEventListener("pointermove", move);
        for (const end of ["pointerup", "pointercancel"]) addEventListener(end, () => removeEventListener("pointermove", move), { once: true });
      },
      key(event, name, hash) {
        const by = { ArrowRight: 1, ArrowUp: 1, ArrowLeft: -1, ArrowDown: -1 }[event.key];
        if (!by && event.key !== "Delete") return;
        event.preventDefault(); // the player has arrows of its own
        event.stopPropagation();
        if (event.key === "Delete") own.remove(name);
        else {
          const at = own.move(name, hash, hash + (by * WHOLE) / 100);
          const order = around([...own.points].map(([one]) => [one, one]), Object.fromEntries(own.points));
          stage.querySelectorAll(".rl-drag")[order.findIndex(([one, whose]) => one === at && whose === name)]?.focus();
        }
      },
      add() {
        const next = new Map(own.now());
        const name = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"].find((one) => !next.has(one));
        // In the middle of the widest arc.
        const hashes = [...next.values()].flat().sort((a, b) => a - b);
        const gaps = hashes.map((hash, at) => [hash - (at ? hashes[at - 1] : hashes.at(-1) - WHOLE), hash]);
        const [gap, end] = gaps.reduce((one, two) => (two[0] > one[0] ? two : one));
        own.change(next.set(name, [Math.floor((end - gap / 2 + WHOLE) % WHOLE)]));
      },
      remove(name) {
        const next = new Map(own.now());
        if (next.size > 1 && next.delete(name)) own.change(next);
      },
    };

    // Who owns what on a ring whose points the reader has set, and what has moved since `before`.
    function measured(before, nodes) {
      const [then, now] = [before, nodes.map(({ name, points }) => [name, points])].map((lists) => around(lists, meta.points));
      const keysOn = (found) => (found.reduce((sum, [from, to]) => sum + to - from, 0) / WHOLE) * meta.sample;
      const hasMoved = (hash) => ownerOf(then, hash) !== ownerOf(now, hash);
      const ends = [...then, ...now].map(([hash]) => hash).filter(hasMoved);
      const [from, to] = [then, now].map((points) => [...new Set(ends.map((hash) => ownerOf(points, hash)))]);
      return {
        before, now,
        owners: meta.keys.map(([, hash]) => ownerOf(now, hash)),
        ring_moved: meta.keys.flatMap(([, hash], place) => (hasMoved(hash) ? [place] : [])),
        nodes: nodes.map((node) => ({ ...node, keys: keysOn(arcs(now).filter((arc) => arc[2] === node.name)) })),
        moved: { ring: keysOn(changed(then, now)), from, to },
      };
    }

    // The state that such a ring has, beside the one of the run.
    function imagined(state) {
      const names = [...own.points.keys()];
      for (const [name, points] of own.points) {
        meta.points[`own ${name}`] = points;
        if (!meta.names.includes(name)) meta.names.push(name);
      }
      const modulo = meta.keys.map(([, hash]) => names[hash % names.length]);
      const byModulo = modulo.flatMap((name, place) => (name === state.modulo[place] ? [] : [place]));
      const ring = measured(state.nodes.map(({ name, points }) => [name, points]), names.map((name) => ({
        name, weight: 1, points: `own ${name}`, fair: 1 / names.length, modulo: (modulo.filter((one) => one === name).length / modulo.length) * meta.sample,
      })));
      return {
        ...ring, modulo, modulo_moved: byModulo, looked: null,
        moved: { change: { kind: "own" }, ring: ring.moved.ring, from: [], to: [], modulo: byModulo.length ? (byModulo.length / modulo.length) * meta.sample : null },
      };
    }

    // A step of the run, as it goes with the points that the reader has dragged in another step.
    function withDrags(state) {
      if (![...state.before.map(([, list]) => list), ...state.nodes.map(({ points }) => points)].some((list) => dragged.has(list))) return state;
      for (const [list, points] of dragged) meta.points[`dragged ${list}`] = points;
      const listOf = (list) => (dragged.has(list) ? `dragged ${list}` : list);
      const ring = measured(state.before.map(([name, list]) => [name, listOf(list)]), state.nodes.map((node) => ({ ...node, points: listOf(node.points) })));
      const [point, node] = ring.now.find(([hash]) => hash >= state.looked?.hash) ?? ring.now[0];
      return { ...state, ...ring, moved: state.moved && { ...state.moved, ...ring.moved }, looked: state.looked && { ...state.looked, point, node } };
    }

    // The figures beside the circle, or under it.
    function panel(state, room) {
      const isSimple = opening?.isSimple;
      const parts = [];
      const area = { left: 86, right: room - 50 };
      const xOf = scale(0, 1, area.left, area.right);
      const height = isSimple ? 20 : 12;
      let y = 0;
      function addHeading(text) {
        parts.push(svg("text", { y: y + 16, style: "font-weight: 600" }, text));
        y += 26;
      }
      function addBar(name, count, color, ...marks) {
        const share = count / meta.sample;
        parts.push(lane({ name, tone: "ink", y, height }, area,
          svg("rect", { class: "rl-ease", x: area.left, y, width: xOf(share) - area.left, height, style: `fill: ${color}` }),
          note(room, y + height / 2 + 4, percent(share), "ink", "end"), ...marks));
        y += height + 6;
      }

      if (!isSimple) {
        parts.push(note(room, 16, `| ${tr("fair share")}`, "muted", "end"));
        addHeading(tr("Shares on the ring"));
        for (const { name, keys, fair } of state.nodes) {
          addBar(name, keys, tone(name), stroke(`M${xOf(fair)},${y - 2}v16`, "ink", 1.5, false, svg("title", {}, tr("fair share: {share}", { share: percent(fair) }))));
        }
        const total = state.nodes.reduce((sum, node) => sum + node.weight, 0);
        addHeading(tr("The {count} example keys by hash mod {divisor}", { count: meta.keys.length, divisor: total }));
        const across = Math.max(1, Math.floor((room - area.left) / 14));
        for (const { name } of state.nodes) {
          parts.push(note(0, y + 10, fit(name, area.left), "ink"));
          const here = meta.keys.map(([key], place) => [key, place]).filter(([, place]) => state.modulo[place] === name);
          here.forEach(([key, place], at) => {
            const hasMoved = state.modulo_moved.includes(place);
            const title = hasMoved ? tr("{key}: on {node}, moved", { key, node: name }) : tr("{key}: on {node}", { key, node: name });
            parts.push(keyDot(area.left + 6 + (at % across) * 14, y + 6 + Math.floor(at / across) * 14, tone(name), hasMoved, title));
          });
          y += 5 + 14 * Math.max(1, Math.ceil(here.length / across));
        }
      }
      if (state.moved) {
        const { ring, modulo, from } = state.moved;
        const gone = goneNodes(state).map(([name]) => name);
        const spared = state.before.map(([name]) => name).filter((name) => !from.includes(name));
        addHeading(gone.length ? tr("{node} is gone. Which keys move?", { node: fit(joinList(gone), room / 3) }) : tr("Keys that moved in this step"));
        addBar(tr("hash ring"), ring, "var(--rl-red)");
        if (isSimple && from.length && spared.length > 1) {
          parts.push(note(area.left, y + 10, fit(tr("{nodes} keep all of theirs", { nodes: joinList(spared) }), room - area.left), "teal"));
          y += 26;
        }
        if (modulo !== null) addBar(trc("hash ring", "modulo"), modulo, "var(--rl-red)");
      }
      return { parts, end: y };
    }

    function arrange(state, width) {
      const wide = width >= 560;
      const size = Math.min(wide ? width * 0.5 : width, 300);
      const left = wide ? Math.max(0, (width - size - 400) / 2) : (width - size) / 2;
      const { parts, end } = panel(state, wide ? width - 2 * left - size - 24 : width);
      const top = wide ? Math.max(size - end, 0) / 2 : size;
      const beside = svg("g", { transform: `translate(${wide ? left + size + 24 : 0},${top})` }, parts);
      return { size, left, beside, height: Math.max(size, top + end) };
    }

    let middle = { x: 0, y: 0 }; // of the circle, in the picture
    function draw({ state: recorded }, _, width) {
      const state = own.points ? imagined(recorded) : withDrags(recorded);
      const { size, left, beside, height } = arrange(state, width);
      middle = { x: left + size / 2, y: size / 2 };
      return {
        parts: [svg("g", { transform: `translate(${left},0)` }, ...circle(state, size)), beside],
        height,
        words: words(state, meta),
        caption: sentence(state, meta) || looked(state),
        legend: [
          [tr("one of {count} example keys", { count: meta.keys.length }), keyDot(0, 0, "var(--rl-muted)", false)],
          state.moved && [trc("hash ring", "moved"), keyDot(0, 0, "none", true)],
          !opening?.isSimple && [state !== recorded ? tr("Ring percentages are shares of the circle.") : tr("Percentages are measured on {count} keys.", { count: exact(meta.sample) })],
        ].filter(Boolean),
      };
    }

    const drawing = figure(stage, draw);
    const back = () => {
      own.points = null;
      dragged.clear();
      reset.hidden = true;
      drawing.show(last);
    };
    const button = (label, title, onclick) => html("button", { type: "button", title, onclick }, label);
    const reset = button(tr("Reset"), tr("Undo your changes"), back);
    // Where Python can run, the view's own controls add and remove nodes.
    const editors = pick ? [] : [
      button(tr("Add a node"), tr("Put a new node in the widest arc"), own.add),
      button(tr("Remove a node"), tr("Remove the newest node"), () => own.remove([...own.now().keys()].at(-1))),
    ];
    const tools = html("div", { class: "rl-tools" }, html("span", { class: "rl-quiet" }, tr("Drag a point along the ring.")), editors, reset);
    stage.append(tools);
    return {
      captionAt: ({ state }) => ({ caption: sentence(state, meta) || looked(state) }),
      heightAt: ({ state }, width) => arrange(state, width).height,
      show(frame, index) {
        // Each node adds rows to the picture, which would push "Add a node" from under the pointer.
        const pressed = frame === last ? null : stage.parentElement?.querySelector("button[data-control]:is(:hover, :focus)");
        const top = pressed?.getBoundingClientRect().top;
        if (frame.time !== last?.time) own.points = null; // a live lab may send the same step again
        last = frame;
        reset.hidden = !own.points && !dragged.size;
        tools.hidden = frame.state.nodes.reduce((sum, node) => sum + (meta.points[node.points]?.length ?? 0), 0) > NAMED_POINTS;
        drawing.show(frame, index);
        if (pressed && top > 0 && top < innerHeight) scrollBy({ top: pressed.getBoundingClientRect().top - top, behavior: "instant" });
      },
      changes: () => (own.points || dragged.size ? { dragged: [...dragged], own: [...own.points ?? []] } : null),
      restore(changes) {
        dragged.clear();
        for (const [list, points] of pointLists(changes.dragged)) dragged.set(list, points);
        const nodes = pointLists(changes.own);
        own.points = nodes.length ? new Map(nodes) : null;
        reset.hidden = !own.points && !dragged.size;
        drawing.show(last);
      },
      resize: drawing.resize,
      update(grown) { ({ meta } = grown); },
    };
  },
};
