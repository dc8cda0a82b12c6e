// The network picture as it is drawn: nodes, labels, links, sides, messages and their card.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertNear, assertRising } from "./geometry.mjs";
import { IGNORED, TAKEN, all, attached, browser, document, fire, isShown, isolateTests, load, measured, numbers, numbersIn, pass, placed, press, texts } from "./page.mjs";

isolateTests();

const { networkPicture } = await load("network.js");
const { keysHeight, linkElement, nodeElement, routeBetween } = await load("network-nodes.js");
const { clearBaseline, describeMessage, failureOf, messageLayer, readTraffic } = await load("network-messages.js");
const { clearBend, contains } = await load("network-routes.js");
const { textWidth } = await load("kit.js");
const { tagWidth } = await load("key-tag.js");

const nodeOf = (/** @type {string} */ name, changes = {}) => ({ name, role: name === "c" ? "client" : "master", state: "running", status: "", ...changes });
const linkOf = (/** @type {string} */ [a, b], changes = {}) => ({ a, b, kind: "data", state: "up", ...changes });
const spot = (/** @type {any} */ element) => numbersIn(element, "transform").map(Math.round);
/** @type {(element: any) => number[][]} */
const pointsOf = (element) => numbersIn(element, "d").flatMap((x, at, list) => (at % 2 ? [] : [[Math.round(x) + 0, Math.round(list[at + 1]) + 0]]));
const ends = (/** @type {any} */ element) => [pointsOf(element)[0], ...pointsOf(element).slice(-1)];
/** @type {(places: Record<string, any[]>, panels?: object[]) => () => any} */
const layoutOf = (places, panels = []) => () => ({
  height: 400, panels, places: new Map(Object.entries(places).map(([name, [x, y, label = "below"]]) => [name, { x, y, label, room: 150 }])),
});
const PLACES = { a: [100, 100], b: [500, 100], c: [300, 300] };
const SIDES = [{ x: 0, y: 0, width: 280, height: 400 }, { x: 320, y: 0, width: 280, height: 400 }];

/** @type {(options?: any) => any} Messages take one second. */
function pictureOf({ traffic = [], canPick = true, opening, options } = {}) {
  const stage = attached();
  /** @type {string[]} */
  const picked = [];
  const player = { now: 0, rate: 1, playing: false, isSlowed: false, pause() { this.playing = false; } };
  const pick = canPick ? (/** @type {string} */ name, /** @type {any} */ { state }) => picked.push(`${name} ${state}`) : null;
  const picture = networkPicture(stage, { pick, player, opening }, options);
  picture.update({ meta: { flight_seconds: 1, traffic0: traffic } });
  picture.resize(700);
  return {
    stage, picked, player, picture,
    part: (/** @type {string} */ name, selector = "") => stage.querySelector(`[data-name="${name}"] ${selector}`.trim()),
    show(model = {}, moment = {}) {
      Object.assign(player, moment);
      picture.show({ caption: "", nodes: ["a", "b", "c"].map((name) => nodeOf(name)), links: [linkOf("ab")], cuts: [], layout: layoutOf(PLACES), ...model });
    },
  };
}
const sent = (/** @type {string} */ [source, target], category = "request", label = "", fate = "") => [0, source, target, category, "TEXT", label, fate, 0];

/** @type {(changes?: object, label?: string, room?: number, now?: number, panels?: object[]) => any} A node at (200, 100). */
function drawnNode(changes, label = "below", room = 200, now = 0, panels = []) {
  const node = nodeElement("redis", null);
  node.update(nodeOf("redis", { status: "0123456789", ...changes }), { x: 200, y: 100, label, room }, now, panels);
  return { ...node, part: (/** @type {string} */ name) => node.element.querySelector(`.rl-net-${name}`), boxes: node.labelsAt({ x: 200, y: 100 }) };
}

test("a route runs from edge to edge, through its bend, and each direction keeps to its right", () => {
  const at = (/** @type {any} */ route) => [0, 0.5, 1].map((share) => Object.values(route(share)).map((value) => Math.round(Number(value)) + 0));
  const [from, to] = [{ x: 100, y: 100 }, { x: 400, y: 500 }];
  /** @type {(start: any, end: any, bend?: any) => number[]} */
  function middleOf(start, end, bend) {
    const route = routeBetween(start, end, bend);
    for (const [share, { x, y }] of [[0, start], [1, end]]) assertRising(20, Math.hypot(route(share).x - x, route(share).y - y), 35);
    return at(route)[1];
  }
  assert.deepEqual(middleOf(from, to), [250, 300]);
  assert.deepEqual([at(routeBetween(from, to, 0, 5))[1], at(routeBetween(to, from, 0, 5))[1]], [[246, 303], [254, 297]]);
  const [x, y] = middleOf(from, { x: 260, y: 100 }, 30);
  assert.deepEqual([x, y >= 130 && y < 145], [180, true]);
  assert.deepEqual(middleOf(from, { x: 100, y: 260 }, { x: 30, y: 0 }), [y, x]);
  assert.deepEqual(at(routeBetween(from, from))[1], [100, 100]);
});

test("a route takes a small detour around a node, a label or the picture's edge, in any direction", () => {
  const box = { x: 10, y: 20, width: 30, height: 40 };
  assert.deepEqual([[6, 16], [44, 64], [5, 30], [45, 30], [20, 15], [20, 65]].map(([x, y]) => contains(box, { x, y }, 5)), [true, true, false, false, false, false]);
  for (const [from, to] of [[{ x: 100, y: 250 }, { x: 400, y: 250 }], [{ x: 250, y: 100 }, { x: 250, y: 400 }], [{ x: 100, y: 100 }, { x: 400, y: 400 }]]) {
    const scene = { labels: [], nodes: [from, to], width: 500, height: 500 };
    const nearest = (/** @type {object} */ changes) => {
      const route = routeBetween(from, to, clearBend(from, to, 0, { ...scene, ...changes }));
      return Math.min(...Array.from({ length: 101 }, (_, step) => Math.hypot(route(step / 100).x - 250, route(step / 100).y - 250)));
    };
    assert.ok(nearest({}) < 1);
    const [pastNode, pastLabel] = [nearest({ nodes: [from, to, { x: 250, y: 250 }] }), nearest({ labels: [{ x: 240, y: 240, width: 20, height: 20 }] })];
    assert.ok(pastNode > 25 && pastNode < 36 && pastLabel > 17 && pastLabel < 36, `${pastNode} ${pastLabel}`);
  }
  assert.ok(clearBend({ x: 50, y: 20 }, { x: 350, y: 20 }, -30, { labels: [], nodes: [], width: 400, height: 200 }).y >= -8);
});

test("a node's badge, ring and colors show its condition", () => {
  const look = (/** @type {object} */ changes) => {
    const { element, part } = drawnNode(changes);
    return [element.dataset.tone, element.dataset.pickState, part("badge").style.display || part("badge").dataset.tone, part("ring").style.display || "ring", part("status").dataset.tone].join(" ");
  };
  const cases = [
    [{}, "blue running none none muted"], [{ state: "down", tone: "red", isLeader: true }, "blue down red none red"], [{ state: "unknown", bodyTone: "pink" }, "pink running none none muted"],
    [{ isLeader: true, role: "sentinel" }, "violet running violet none muted"], [{ timer: { since: 0, seconds: 1, label: "" } }, "blue running none ring amber"],
  ];
  assert.deepEqual(cases.map(([changes]) => look(Object(changes))), cases.map((each) => each[1]));
  const drained = (/** @type {number} */ now) => numbersIn(drawnNode({ timer: { since: 10, seconds: 4, label: "" } }, "below", 200, now).part("ring").lastChild, "stroke-dasharray")[0];
  assert.deepEqual([9, 11, 15].map(drained), [1, 0.75, 0]);
});

test("a label stands on the side that its place names, with the status below the name", () => {
  /** @type {Record<string, [string, (box: any) => boolean]>} */
  const sides = {
    above: ["middle", ({ x, y, width, height }) => x + width / 2 === 200 && y + height < 79], below: ["middle", ({ x, y, width }) => x + width / 2 === 200 && y > 121],
    right: ["start", ({ x, y }) => x > 221 && Math.abs(y - 100) < 21], left: ["end", ({ x, y, width }) => x + width < 179 && Math.abs(y - 100) < 21], "below-right": ["start", ({ x, y }) => x > 179 && y > 121],
  };
  for (const [label, [anchor, isThere]] of Object.entries(sides)) {
    const { part, boxes } = drawnNode({}, label);
    assert.deepEqual([part("name").getAttribute("text-anchor"), boxes.map(isThere), boxes[1].y - boxes[0].y], [anchor, [true, true], boxes[0].height], label);
    ["name", "status"].forEach((name, line) => {
      const baseline = 100 + numbers(part(name), "y")[0];
      assert.ok(baseline > boxes[line].y && baseline < boxes[line].y + boxes[line].height, label);
    });
  }
});

test("a label drops whole clauses first, and stays inside its side of a partition", () => {
  assert.deepEqual([200, 60].map((room) => drawnNode({ status: "master · 3 keys" }, "below", room).part("status").textContent), ["master · 3 keys", "3 keys"]);
  const [leftOfIt, aboveIt] = [{ x: 0, y: 0, width: 100, height: 200 }, { x: 0, y: 0, width: 400, height: 50 }];
  for (const [label, x, width] of /** @type {any[][]} */ ([["below", 177, 200], ["below", 110, 113], ["right", 150, 124], ["left", 126, 200]])) {
    const [, box] = drawnNode({}, String(label), 200, 0, [leftOfIt, aboveIt, { x, y: 60, width, height: 100 }]).boxes;
    assertRising(x, box.x, box.x + 25, box.x + box.width, x + width);
  }
});

test("a label is condensed only if it is wider than its room", () => {
  const width = textWidth("0123456789");
  const statuses = [width - 1, width].map((room) => drawnNode({}, "below", room).part("status"));
  assert.deepEqual(statuses.map((status) => [status.textContent, status.getAttribute("textLength")]), [["0123456789", String(width - 1)], ["0123456789", null]]);
});

test("keys stand in rows under the status, and make a label grow away from its node", () => {
  const keys = ["k1", "k2", "k3"].map((name) => ({ name, state: "held" }));
  const room = 2.9 * tagWidth(keys[0]);
  const rises = ["above", "right", "below"].map((label) => drawnNode({}, label, room).boxes[0].y - drawnNode({ keys }, label, room).boxes[0].y);
  const { boxes, element } = drawnNode({ keys, detail: "More" }, "right", room);
  const [added, line] = [rises[0], boxes[1].height];
  assert.deepEqual(rises, [added, added / 2, 0]);
  assert.deepEqual([{ keys, status: "x" }, { keys, timer: {} }, { keys }, { status: "x" }].map((node) => keysHeight(node, room)), [added, added, added - line, 0]);
  assertRising(boxes[1].y + line, boxes[2].y, boxes[2].y + boxes[2].height, boxes[3].y);
  assertNear(boxes[3].y + boxes[3].height, boxes[1].y + line + added, 4);
  const tags = all(element, ".rl-key").map(spot);
  assertRising(tags[0][0] + tagWidth(keys[0]), tags[1][0]);
  assertNear(200 + tags[2][0], boxes[3].x, 1);
  assertNear(100 + tags[2][1], boxes[3].y, 1);
  assert.equal(drawnNode({ keys, status: "" }, "below", room).boxes[2].y, drawnNode({ keys }, "below", room).boxes[2].y - line);
  assert.equal(element.firstChild.textContent, "redis: 0123456789 · k1 · k2 · k3. More");
});

test("a cut link is red, and a broken one can still be cut", () => {
  const link = linkElement("a - b", null);
  const looks = [{ state: "up", tone: "teal", note: "+1 s" }, { state: "down" }, { state: "cut", tone: "teal" }].map((changes) =>
    link.update(linkOf("ab", changes)) ?? [link.element.dataset.tone, link.element.dataset.pickState, link.element.getAttribute("aria-label")]);
  assert.deepEqual(looks, [["teal", "up", "Link a - b: up +1 s"], ["muted", "up", "Link a - b: down"], ["red", "cut", "Link a - b: cut"]]);
});

test("servers and links are one tab stop with arrow keys, and a client or a fixed link is no button", () => {
  const { stage, show, part, picked } = pictureOf();
  show({ links: [linkOf("ab"), linkOf("ca", { isFixed: true })] });
  const stops = () => all(stage, "[tabindex='0']").map(({ dataset }) => dataset.name).join();
  const names = ["Right", "Down", "Right", "Left", "Up"].map((key) => press(part(stops()), `Arrow${key}`).isPrevented && stops());
  assert.deepEqual([names, document.activeElement.dataset.name], [["b", "a - b", "a", "a - b", "b"], "b"]);
  for (const fields of [{ key: "x" }, { altKey: true }, { ctrlKey: true }, { metaKey: true }]) assert.deepEqual(press(part("b"), "ArrowUp", fields), IGNORED);
  assert.deepEqual(press(part("b"), "Enter"), TAKEN);
  for (const name of ["c", "c - a", "a - b"]) fire(part(name), "click");
  assert.deepEqual([picked, /Arrow keys/.test(stage.querySelector("svg").getAttribute("aria-label"))], [["b running", "a - b up"], true]);
  const kept = part("a");
  show({ nodes: [nodeOf("a")], links: [] });
  assert.deepEqual(all(stage, "[data-name]").map((each) => each === kept), [true]);
});

test("a node glides to a new place, but not after a jump in time or for a reader who prefers no motion", () => {
  const moved = (/** @type {boolean} */ reducesMotion, /** @type {object} */ moment) => {
    browser.reducesMotion = reducesMotion;
    const { show, part } = pictureOf();
    show({}, { now: 100 });
    pass(1000);
    show({ layout: layoutOf({ ...PLACES, a: [200, 200] }) }, moment);
    return part("a");
  };
  assert.deepEqual([moved(true, {}), moved(false, { now: 97 }), moved(false, { now: 103, rate: 0.1 })].map(spot), Array(3).fill([200, 200]));
  for (const moment of [{ now: 102 }, { now: 110, rate: 10 }]) {
    const node = moved(false, moment);
    const [x, y] = spot(node);
    pass(10);
    assert.ok(x > 100 && x < 150 && y === x && spot(node)[0] > x && spot(node)[0] < x + 10, `${x} ${spot(node)}`);
    for (let frame = 0; frame < 20; frame += 1) pass(50);
    assert.deepEqual([spot(node), browser.frames.size], [[200, 200], 0]);
  }
});

test("a partition has a crack between its sides, at which a cut link and a lost message end", () => {
  const stacked = [{ x: 0, y: 0, width: 600, height: 180 }, { x: 0, y: 220, width: 600, height: 180 }];
  for (const [places, panels, axis, middle, length] of /** @type {any[][]} */ ([[{ a: [100, 100], b: [500, 100] }, SIDES, 0, 300, 400], [{ a: [100, 80, "above"], b: [100, 320] }, stacked, 1, 200, 600]])) {
    const { stage, show, part } = pictureOf({ traffic: [sent("ab", "request", "", "lost")] });
    const model = { nodes: [nodeOf("a"), nodeOf("b")], layout: layoutOf(places, panels) };
    show({ ...model, links: [linkOf("ba", { state: "cut" })], cuts: [["a", "b"]] }, { now: 0.9 });
    const [crack, [start, end]] = [pointsOf(stage.querySelector(".rl-net-crack")), ends(part("b - a", ".rl-net-line"))];
    assert.deepEqual([[...new Set(crack.map((point) => Math.sign(point[axis] - middle)))], crack[0][1 - axis], crack.at(-1)?.[1 - axis]], [[-1, 1], 0, length]);
    assertRising(20, start[axis] - places.a[axis], 35);
    assert.deepEqual([part("b - a").matches(".rl-net-across"), all(stage, ".rl-net-side").length], [true, 2]);
    for (const point of [end, spot(stage.querySelector(".rl-net-message"))]) assertRising(middle - 20, point[axis], middle);
    show({ ...model, links: [linkOf("ab")] });
    assert.deepEqual([ends(part("a - b", ".rl-net-line"))[1][axis], part("a - b").matches(".rl-net-across")], [places.b[axis] - (start[axis] - places.a[axis]), false]);
  }
});

test("a link bends around a label that grows into its way, and not back for one that shrinks", () => {
  const { show, part } = pictureOf();
  const strays = (/** @type {any[]} */ [title, x = 300, y = 200]) => {
    show({ nodes: [nodeOf("a"), nodeOf("b"), nodeOf("c", { title })], layout: layoutOf({ a: [400, 30, "right"], b: [400, 370, "right"], c: [x, y, "right"] }) });
    return pointsOf(part("a - b", ".rl-net-line")).some(([each]) => each !== 400);
  };
  assert.deepEqual([["c"], ["a long name here"], ["c"], ["c", 290], ["a long name here", 290], ["a long name here", 100]].map(strays), [false, true, true, false, true, false]);
});

test("a picture is stretched only in a simple view that leaves it the room", () => {
  const heightOf = (/** @type {object} */ options) => pictureOf(options).picture.heightOf({ nodes: [], cuts: [], layout: () => ({ places: new Map(), panels: [], height: 200 }) });
  assert.deepEqual([{}, { opening: { isSimple: true } }, { opening: { isSimple: true }, options: { isExact: true } }].map((options) => heightOf(options) > 200), [false, true, false]);
});

test("the caption is marked as slow motion only while a slowed picture plays", () => {
  const { stage, show } = pictureOf({ traffic: [sent("ab", "vote", "vote?")] });
  const moments = [[false, true, 1], [true, true, 1], [true, false, 1], [true, false, 0.01]];
  assert.deepEqual(moments.map(([playing, isSlowed, now]) => show({}, { playing, isSlowed, now }) ?? stage.firstChild.matches(".rl-net-slow")), [false, true, false, true]);
});

test("routine pings and gossip are drawn only along links, and other messages between any nodes", () => {
  const hiding = { links: [linkOf("ab", { hidesPings: true })] };
  for (const [row, model, count] of /** @type {[any, object, number][]} */ ([
    [sent("ab", "ping"), {}, 1], [sent("ba", "ping"), {}, 1], [sent("ac", "ping"), {}, 0], [sent("cb", "gossip"), {}, 0], [sent("bc", "ping"), {}, 0], [sent("ca", "ping"), {}, 0], [sent("ac", "ping", "PING"), {}, 1],
    [sent("ac"), {}, 1], [sent("ax"), {}, 0], [sent("xa"), {}, 0], [sent("ab", "ping"), hiding, 0], [sent("ab", "gossip"), hiding, 1], [sent("ab"), { cuts: [["b", "a"], ["a", "c"], ["c", "b"]] }, 1],
  ])) {
    const { stage, show } = pictureOf({ traffic: [row] });
    show(model, { now: 0.5 });
    assert.equal(all(stage, ".rl-net-message").length, count, JSON.stringify([row, model]));
  }
});

test("a simple opening leaves out routine messages and the legend, until it is explored", () => {
  const { stage, show } = pictureOf({ traffic: [...["ping", "gossip", "replication", "ack", "request"].map((category) => sent("ab", category)), sent("ba", "gossip", "MEET")] });
  const shown = ["simple", "explored"].map((state) => {
    stage.dataset.opening = state;
    show({}, { now: 0.5, recording: { meta: { opening: { omit: ["routine", "legend"] } } } });
    return [all(stage, ".rl-net-message").length, isShown(stage.querySelector(".rl-net-legend"))];
  });
  assert.deepEqual(shown, [[2, false], [6, true]]);
});

test("while the picture plays, the legend keeps a message that has just landed", () => {
  const { stage, show } = pictureOf({ traffic: [sent("ab", "request", "", "refused")] });
  const moments = [[0, true], [0.5, false], [2, false], [2, true], [2.5, true]];
  assert.deepEqual(moments.map(([now, playing]) => show({}, { now, playing }) ?? texts(stage, ".rl-net-legend span").join()), ["", "failure", "", "request,failure", ""]);
});

test("a message's card pauses the picture, leads to the links under the message, and closes again", () => {
  const { stage, show, player, part, picked } = pictureOf({ traffic: [sent("ab")] });
  const model = { links: [linkOf("ab"), linkOf("ac")] };
  show(model, { now: 0.5, playing: true });
  const [card, mark] = [stage.querySelector(".rl-net-card"), placed(stage.querySelector(".rl-net-message"), 100, 200, 20, 20)];
  const crossing = (/** @type {number[]} */ [x, y]) => {
    measured(part("a - c", ".rl-net-line"), { getTotalLength: () => 1, getScreenCTM: () => null, getPointAtLength: () => ({ matrixTransform: () => ({ x, y }) }) });
    fire(mark, "pointerdown");
    return texts(card, "button").length;
  };
  assert.deepEqual([[99, 210], [121, 210], [110, 199], [110, 221], [100, 200], [120, 220]].map(crossing), [1, 1, 1, 1, 2, 2]);
  assert.deepEqual([player.playing, texts(card, "b, code, button")], [false, ["a → b · request", "TEXT", "Link a ↔ b…", "Link a ↔ c…"]]);
  const actions = [() => show(model), () => press(mark, "x"), () => press(mark, "Escape"), () => fire(part("a"), "pointerdown"), () => all(card, "button")[1].click(), () => show(model, { playing: true }), () => show(model, { now: 5 })];
  const staysOpen = (/** @type {() => unknown} */ act) => {
    fire(mark, "click");
    act();
    return isShown(card);
  };
  assert.deepEqual([actions.map(staysOpen), picked], [[true, true, false, false, false, false, false], ["a - c up"]]);
});

test("a card stands above its message if it fits, inside the picture, and below a narrow picture", () => {
  const { stage, show } = pictureOf({ traffic: [sent("ab")], canPick: false });
  show({}, { now: 0.5 });
  const [card, mark] = [measured(stage.querySelector(".rl-net-card"), { offsetWidth: 200, offsetHeight: 60 }), stage.querySelector(".rl-net-message")];
  const corner = (/** @type {number[]} */ [x, y, width = 560]) => {
    placed(card.parentNode, 40, 100, width, 400);
    fire(placed(mark, x, y, 20, 20), "click");
    return `${parseFloat(card.style.left)} ${card.style.top}`;
  };
  assert.deepEqual([[330, 300], [50, 160], [580, 161], [330, 300, 559]].map(corner), ["200 138px", "0 82px", "360 -1px", "0 100%"]);
});

/** @type {(flights: any[], options?: object, route?: any) => any[]} Draws on a route from (0, 100) to (100, 100). */
function marksOf(flights, options = {}, route = (/** @type {number} */ share) => ({ x: 100 * share, y: 100 })) {
  const layer = messageLayer(() => {});
  const canvas = attached(document.createElementNS("http://www.w3.org/2000/svg", "svg"));
  canvas.append(layer.behind, layer.element);
  const given = flights.map(({ progress = 0.5, ...message }, key) => ({ progress, message: { key, category: "request", label: "", fate: "", ...message } }));
  layer.draw(given, () => route, { isPaused: false, isStill: false, width: 100, height: 300, nodeLabels: [], ...options });
  return all(canvas, ".rl-net-message").map((group, at) => ({ group, label: group.lastChild, arrow: all(canvas, ".rl-net-arrow")[at], isOnTop: group.parentNode === layer.element }));
}

test("a lost message dies at the cut, a refused one bounces, and a still one shows its end", () => {
  const cases = [
    [{ progress: 1 }, false, "100 blue"], [{ fate: "lost", progress: 0.45 }, false, "45 blue"], [{ fate: "lost", progress: 0.9 }, false, "45 red"], [{ fate: "refused", progress: 1 }, false, "100 blue"],
    [{ fate: "refused", progress: 1.4 }, false, "80 amber"], [{ progress: 0.1 }, true, "62 blue"], [{ fate: "lost", progress: 0.1 }, true, "45 red"], [{ fate: "refused", progress: 0.1 }, true, "62 amber"],
  ];
  assert.deepEqual(cases.map(([flight, isStill]) => marksOf([flight], { isStill })[0].group).map((group) => `${spot(group)[0]} ${group.dataset.tone}`), cases.map((each) => each[2]));
  const messages = ["", "lost", "refused"].map((fate) => ({ category: "ok", fate }));
  assert.deepEqual(messages.map((message) => [failureOf(message), describeMessage(message).note.slice(0, 14)]), [["ok", ""], ["lost", "Dropped at the"], ["error", "The connection"]]);
});

test("a message recedes unless the caption is about it, and can be focused while paused", () => {
  const failed = { fate: "refused", progress: 1.2 };
  const cases = [[{}, undefined], [{}, ["request"]], [{}, ["error"]], [failed, ["error"]], [failed, ["vote"]]];
  assert.deepEqual(cases.map(([flight, about]) => marksOf([flight], { about })[0].group.matches(".rl-net-receded")), [false, false, true, false, true]);
  const looks = [["", false], ["", true], ["SET", false]].map(([label, isPaused]) => marksOf([{ label }], { isPaused })[0]);
  assert.deepEqual(looks.map(({ group, isOnTop }) => [group.getAttribute("tabindex"), group.matches(".rl-net-passing"), isOnTop]), [["-1", true, false], ["0", false, false], ["-1", false, true]]);
});

test("a labeled message shows its whole way, and another one its direction while it stands still", () => {
  const isPaused = { isPaused: true };
  const span = (/** @type {any[]} */ [flight, options]) => {
    const points = pointsOf(marksOf([flight], options)[0].arrow);
    return points.length ? `${points[0][0]} to ${points.at(-2)?.[0]}` : "";
  };
  const cases = [
    [{ label: "x" }, {}, "0 to 100"], [{ label: "x", fate: "lost" }, {}, "0 to 45"], [{}, {}, ""], [{}, isPaused, "31 to 69"], [{}, { isStill: true }, "43 to 81"], [{ progress: 0.1 }, isPaused, "0 to 29"],
    [{ progress: 0.85 }, isPaused, "66 to 104"], [{ progress: 0.9 }, isPaused, ""], [{ category: "ping" }, isPaused, ""], [{ category: "gossip" }, isPaused, ""], [{ fate: "refused", progress: 1.6 }, isPaused, ""],
  ];
  assert.deepEqual(cases.map(span), cases.map((each) => each[2]));
  const [{ arrow }] = marksOf([{}], isPaused, (/** @type {number} */ share) => ({ x: 50 + 60 * share, y: 50 + 80 * share }));
  const [first, tip, second] = pointsOf(arrow).slice(-3);
  assert.deepEqual([tip, first[0] < tip[0], first[1] < tip[1], second[0] < first[0], second[1] > first[1], second[1] < tip[1]], [[91, 105], true, true, true, true, true]);
});

test("a message's label stays in the picture and off other labels, where the newest has the first claim", () => {
  const offset = (/** @type {object} */ flight, /** @type {object} */ options = {}, /** @type {any} */ route = undefined) => numbers(marksOf([{ label: "12345", ...flight }], options, route)[0].label, "x", "y");
  const sagging = (/** @type {number} */ sag) => (/** @type {number} */ share) => ({ x: 100 * share, y: share === 0.5 ? 110 + sag : 100 + 10 * share });
  const [half, [, above]] = [textWidth("12345") / 2, offset({})];
  assert.deepEqual([offset({})[0], above < 0, offset({ progress: 0 })[0] >= half, offset({ progress: 1 })[0] <= -half], [0, true, true, true]);
  assert.deepEqual([1, 30].map((sag) => Math.sign(offset({}, {}, sagging(sag))[1])), [-1, 1]);
  assertRising(100 + offset({}, { nodeLabels: [{ x: 40, y: 85, width: 20, height: 15 }] })[1], 85);
  const hidden = (/** @type {number[]} */ [dx, dy]) => marksOf([{ label: "older", progress: 0 }, { label: "newer", progress: 1 }], { width: 900 }, (/** @type {number} */ share) => ({ x: 300 + dx * share, y: 100 + dy * share }))
    .filter(({ label }) => label.style.display).map(({ label }) => label.textContent).join();
  assert.deepEqual([[2 * half - 1, 8], [2 * half + 15, 0], [0, 20]].map(hidden), ["older", "", ""]);
  const boxes = [{ x: 110, y: 5, width: 20, height: 15 }, { x: 70, y: 5, width: 20, height: 15 }, { x: 100, y: 5, width: 0, height: 15 }, { x: 100, y: 5, width: 5, height: 15 }];
  assert.deepEqual(boxes.map((box) => clearBaseline({ x: 100, y: 8, half: 10 }, [box], 100) > 20), [false, false, false, true]);
});

test("only a labeled vote, failure or command at its first hop slows time down", () => {
  const rows = [[5, "vote", "x", 0], [1, "fail", "x", 0], [2, "vote", "", 0], [3, "vote", "x", 1], [4, "request", "x", 0]];
  const traffic = readTraffic({ traffic0: rows.map(([time, category, label, hop]) => [time, "a", "b", category, "", label, "", hop]) });
  assert.deepEqual([1, 2, 3, 4, 5].map((time) => traffic.rateAt(time) < 1), [true, false, false, false, true]);
  for (const [from, to] of [[0.5, 1.03], [1.03, 4], [2, 5.03], [0.5, 9]]) assert.ok(Math.abs(traffic.advance(from, traffic.between(from, to)) - to) < 1e-9);
  assert.equal(traffic.between(2, 4).toFixed(3), "2.000");
});
