// The diagrams: messages over time, state machines, the hash ring, gossip and logins.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { assertLegible, assertNear, assertRising, boxOf, colorOf, each, event, fire, lines, mount, numbersIn, page, press, within } from "./stage.mjs";

/** @typedef {import("./stage.mjs").Helper} Helper */

/** @type {Helper} */
const message = (sent, delivered, rest) => ({ kind: "message", source: "client", target: "redis-1", text: "GET", tone: "request", size: 0, lost: 0, sent, delivered, ...rest });
/** @type {Helper} */
const happening = (sent, source, text) => ({ kind: "event", source, target: "", text, sent, delivered: null });
const HOSTS = { hosts: ["client", "redis-1"] };
const BACK = { source: "redis-1", target: "client", text: "+OK", tone: "reply" };
const EXCHANGE = [message(5, 5.01), message(5.01, 5.02, BACK), happening(7, "redis-1", "pause"), message(7.01, null, { text: "PING" }), happening(8, "redis-1", "kill"), happening(9, "", "+sdown"), happening(10, "redis-1", "start")];

test("a message's caption has its time of travel, not its time of arrival", () => each([
  [message(5, 5.02), "At 5.000 s, client → redis-1: GET (arrived after 20 ms)"],
  [message(5, 7, { size: 9, lost: 2 }), "At 5.000 s, client → redis-1: GET (9 bytes, arrived after 2 s, retransmitted 2 times)"],
  [message(5, null, { size: 9, tone: "data" }), "At 5.000 s, client → redis-1: GET (never arrived)"],
  [happening(1, "client", "kill"), "At 1.000 s: client: kill"], [happening(1, "", "heal"), "At 1.000 s: heal"],
], async (state, caption) => equal((await mount("spacetime", [state], { meta: HOSTS })).caption, caption)));

test("arrows run down from sender to receiver, and a lost one ends on the way", async () => {
  const view = await mount("spacetime", EXCHANGE, { meta: HOSTS });
  const [client, server] = view.all(".rl-hosts b").map((head) => parseFloat(head.style.left));
  const arrows = view.titled("→").map((group) => group.children[1]);
  const [request, reply, lost] = arrows.map((arrow) => numbersIn(arrow));
  deepEqual([request[0], request[2], reply[0], reply[2]], [client, server, server, client]);
  assertRising(request[1], request[3], reply[1], reply[3], lost[1], lost[3]);
  assertNear(request[3] - request[1], reply[3] - reply[1]);
  assertRising(client, boxOf(view.find("GET")).left, lost[2], boxOf(view.find("+OK")).left, boxOf(view.find("+OK")).right, server);
  deepEqual(arrows.map((arrow) => [colorOf(arrow, "stroke"), arrow.hasAttribute("stroke-dasharray")]), [["blue", false], ["teal", false], ["blue", true]]);
  deepEqual(["pause", "+sdown", "start"].map((text) => colorOf(view.find(text))), ["red", "violet", "teal"]);
  assertRising(boxOf(view.find("+sdown")).x, client, boxOf(view.find("pause")).right, server);
  deepEqual([view.texts(".rl-net-legend span"), view.titled(/^At \S+ s: /).map((sign) => sign.firstChild.localName)], [["request", "reply", "lost"], ["circle", "circle", "path", "circle"]]);
  const life = view.all("svg > path").filter((path) => numbersIn(path)[0] === server);
  deepEqual(life.map((path) => [colorOf(path, "stroke"), path.hasAttribute("stroke-dasharray")]), [["line", false], ["amber", true], ["line", false]]);
  deepEqual([numbersIn(life[1])[2], numbersIn(life[2])[1]], view.all("g > circle").slice(1).map((dot) => boxOf(dot).y));
  fire(view.find("+OK"), "click");
  deepEqual(view.calls, ["pause", "seek 1"]);
});

test("a silence is shortened and restarts the clock, and only the past is drawn", async () => {
  const view = await mount("spacetime", EXCHANGE, { index: 3, meta: { ...HOSTS, roles: { "redis-1": "master" }, story: [[1, "Early."], [3, "Now."], [4, "Late."]] } });
  deepEqual(view.texts(), ["⋮ 1.98 s", "5.000 s", "+10 ms", "7.000 s", "+10 ms", "GET", "+OK", "pause", "PING"]);
  deepEqual([view.caption, view.texts("text[style*='600']"), view.texts("text[data-tone=ink]")], ["Now.", ["PING"], ["5.000 s", "7.000 s"]]);
  match(view.description, /^2 hosts: client, redis-1 \(master\)\. Step 4 of 7\./);
  deepEqual(view.texts(".rl-net-legend span"), ["request", "reply", "lost"]);
  deepEqual(view.seek(0).texts(".rl-net-legend span"), ["request"]);
});

test("a phone gives a long label its own row, and shortens the hosts' names", () => each([[300, "1"], [900, "redis-1"]], async (width, name) => {
  const text = "PSYNC 0123456789abcdef 10000";
  const view = await mount("spacetime", [message(0, 0.01, { ...BACK, text }), message(0, 0.01), happening(0.01, "client", "kill")], { width, meta: { hosts: ["client", "redis-1", "redis-2"] } });
  deepEqual([view.texts(".rl-hosts b")[1], view.find(text)?.getAttribute("text-anchor")], [name, width === 300 ? "start" : "end"]);
  assertLegible(view.one("svg"));
}));

test("a tall diagram opens at the last step in sight, and then scrolls to the current one", () => each([[false, ["seek 0"]], [true, []]], async (whole, calls) => {
  const view = await mount("spacetime", EXCHANGE, { meta: { ...HOSTS, whole } });
  const scroll = Object.defineProperty(view.one(".rl-timeline"), "clientHeight", { value: 70 });
  deepEqual([view.seek(6).calls, scroll.matches(".rl-whole")], [calls, whole]);
  view.seek(6);
  const y = boxOf(view.all("g > circle").at(-1)).y;
  assertRising(scroll.scrollTop, y, scroll.scrollTop + 70);
  scroll.scrollTop = y - 5;
  view.seek(6);
  equal(scroll.scrollTop, y - 5);
  view.seek(0);
  assertRising(scroll.scrollTop, boxOf(view.find("GET")).y);
}));

const MACHINE = {
  states: ["idle", "asking", "voting", "done"], names: { done: "finished" }, answers: { go: "a timer fires" }, says: { asking: "Asks each of the other nodes for its opinion, and then waits for all of the replies" }, origin: 1,
  edges: [["idle", "go", "asking"], ["asking", "yes", "voting"], ["asking", "sure", "voting"], ["voting", "won", "done"], ["asking", "no", "idle"], ["voting", "nobody has a majority before the timeout is over", "idle"], ["idle", "forced", "done"], ["done", "again", "asking"]],
};
const STEPS = [{ state: "idle", before: "", answer: "", time: 0 }, { state: "asking", before: "idle", answer: "go", detail: "5 s", time: 1 }, { state: "idle", before: "asking", answer: "no", time: 3 }];

test("a state machine marks the current state, the visited ones and the transitions taken", async () => {
  const view = await mount("states", STEPS, { meta: MACHINE });
  await each([
    [0, "Before the run: start → idle.", "blue line line line", []],
    [1, "At 0.0000 s: idle → asking. Trigger: a timer fires (5 s).", "teal blue line line", ["a timer fires"]],
    [2, "At 2.0000 s: asking → idle. Trigger: no.", "blue teal line line", ["a timer fires", "no"]],
  ], (index, caption, borders, taken) => {
    equal(view.seek(index).caption, caption);
    equal(view.all("rect").map((box) => colorOf(box, "stroke")).join(" "), borders);
    deepEqual(view.all("rect").map((box) => colorOf(box) === "blue"), borders.split(" ").map((/** @type {string} */ color) => color === "blue"));
    deepEqual(view.texts("text[style*=blue]"), taken);
    equal(view.all("path[style*='2.25']").length, view.all("path[style*='stroke: var(--rl-blue)']").length);
    equal(view.one(".rl-timeline").scrollTop, boxOf(view.one("rect[style*=blue]")).y);
    match(view.description, new RegExp(`^4 states: idle, asking, voting, finished\\. Step ${index + 1} of 3`));
  });
  const still = await mount("states", [{ state: "" }], { meta: MACHINE });
  deepEqual([still.caption, still.one(".rl-timeline")], ["", undefined]);
  match(still.description, /From idle to asking: a timer fires\./);
});

test("transitions go back on the left and skip ahead on the right, with all of their words", () => each([[340], [900]], async (width) => {
  const view = await mount("states", STEPS, { meta: MACHINE, width });
  const [idle, asking, voting, done] = view.all("rect").map(boxOf);
  const at = (/** @type {string | RegExp} */ text) => boxOf(view.find(text));
  assertRising(idle.bottom, at(/^a timer/).y, asking.top, at("asking").y, at(/^Asks/).y, at(/replies$/).y, asking.bottom, at(/^yes, or/).y, voting.top, at("won").y, done.top);
  for (const text of ["no", "again", /^nobody/, /over$/]) assertRising(at(text).right, idle.left);
  assertRising(idle.right, at("forced").left);
  for (const text of view.all("text[data-tone]").filter(({ textContent }) => textContent)) assertRising(asking.left, boxOf(text).left, boxOf(text).right, asking.right);
  for (const words of [MACHINE.says.asking, MACHINE.edges[5][1]]) ok(view.texts().join(" ").includes(words), words);
  const rowOf = (/** @type {number} */ y) => [idle, asking, voting, done].findIndex(({ top, bottom }) => y >= top - 2 && y <= bottom);
  const sideOf = (/** @type {number} */ x) => (x < idle.left ? "left" : x > idle.right ? "right" : "top");
  deepEqual(view.all("path[transform]").map((head) => numbersIn(head, "transform")).map(([x, y, turn]) => `${rowOf(y)} ${sideOf(x)} ${turn}`), ["1 top 90", "2 top 90", "3 top 90", "0 left 0", "1 left 0", "3 right 180"]);
  const rails = view.all("path[d*=V][d*=H]").map((rail) => numbersIn(rail));
  deepEqual(rails.map(([x, from, to, end]) => `${sideOf(x)} ${rowOf(from)} ${rowOf(to)} ${sideOf(end)}`), ["left 2 0 left", "left 3 1 left", "right 0 3 right"]);
  assertRising(idle.left, numbersIn(view.one("path[transform]"), "transform")[0], idle.right);
  for (const [x] of rails) assertRising(0, x, width);
  for (const text of ["no", "again", "forced"]) {
    const { x, bottom, height } = at(text);
    ok(view.all("path").some((line) => /^M[^A-Z]+H[^A-Z]+$/.test(line.getAttribute("d")) && Math.abs(numbersIn(line)[1] - bottom - height / 2) <= height / 2 && (x - numbersIn(line)[0]) * (x - numbersIn(line)[2]) < 0), `"${text}" is on its line`);
  }
  assertLegible(view.one("svg"));
}));

test("a sequence diagram shows what each lane holds, the latest step in bold, and the next one dashed", () => each([
  [900, ["reader 1", "database", "v1", "cache replica", "other writer", "lab"]], [260, ["r1", "db", "v1", "replica", "other", "lab"]],
], async (width, heads) => {
  const state = { lanes: ["reader 1", "database", "cache replica", "other writer", "lab"], holds: { database: ["v1", "teal"] }, caption: "", rows: [["reader 1", "database", "GET"], ["database", "", "waits"], ["other writer", "database", "SET"]], next: [["reader 1", "database", "DEL"]] };
  const view = await mount("sequence", [state], { width, meta: { rows: 4 } });
  deepEqual(view.texts(), [...heads, "GET", "waits", "SET", "next: DEL"]);
  deepEqual(view.all("text").map((text) => colorOf(text)), ["blue", "ink", "teal", "ink", "violet", "ink", "blue", "ink", "blue", "muted"]);
  deepEqual([view.texts("text[style*='700']"), view.all("[stroke-dasharray]").length, view.all("path[style*='2.5']").length], [["SET"], 1, 1]);
  const x = (/** @type {string} */ text) => boxOf(view.find(text)).x;
  assertRising(x(heads[0]), x("GET"), x("waits"), x("SET"), x(heads[4]));
  assertRising(boxOf(view.find("waits")).left, x("v1"), boxOf(view.find("waits")).right);
  assertLegible(view.one("svg"));
}));

test("a lane ends at its crash, and a trail stresses where a job is now", () => each([[900], [280]], async (width) => {
  const rows = [["worker 1", "Redis", "LPOP"], ["worker 1", "", "crashes", "crash"], ["worker 2", "Redis", "PING"]];
  const trails = [["Ann", [["queued", "ink"], ["taken", "ink"], ["lost", "red"]]], ["Bob", [["waiting", "ink"]]]];
  const view = await mount("sequence", [{ lanes: ["Redis", "worker 1", "worker 2"], rows, trails, caption: "" }], { width, meta: { rows: 3 } });
  const box = (/** @type {string} */ text) => boxOf(view.find(text));
  const [server, crashed, other] = view.all("path[style*=rl-line]").map((line) => numbersIn(line));
  deepEqual(numbersIn(view.one(".rl-net-shape"), "transform").slice(0, 2), [crashed[0], crashed[2]]);
  assertRising(box("LPOP").y, crashed[2], box("PING").y, server[2], box("lost").y, box("waiting").y);
  equal(other[2], server[2]);
  assertRising(box("queued").x, box("taken").x, box("lost").x);
  deepEqual(["crashes", "taken", "lost", "waiting"].map((text) => colorOf(view.find(text))), ["red", "muted", "red", "ink"]);
  match(view.description, /Ann: queued, taken, lost\. Bob: waiting$/);
  assertLegible(view.one("svg"));
}));

const EIGHTH = 2 ** 29;
/** @type {Helper} */
const ringMeta = () => ({ names: [..."ABC"], sample: 1000, points: { A: [EIGHTH], B: [3 * EIGHTH], C: [5 * EIGHTH], many: Array.from({ length: 17 }, (_, at) => at * 2 ** 27) }, keys: [["k0", 0], ["k2", 2 * EIGHTH + 1], ["k4", 4 * EIGHTH]] });
/** @type {Helper} */
const ringNode = (name, keys, points = name) => ({ name, points, keys, modulo: 500, weight: 1, fair: 0.5 });
const RING = { nodes: [ringNode("A", 750), ringNode("B", 250)], before: [], owners: ["A", "B", "A"], modulo: ["A", "B", "A"], ring_moved: [], modulo_moved: [], moved: null, looked: null };
const MOVED = { ring: 250, modulo: 600, from: ["C"], to: ["A"] };
/** @type {Helper} */
const ring = (state, options) => mount("ring", [{ ...RING, ...state }], { meta: ringMeta(), ...options });
/** @type {Helper} The eighths of the circle that a path's arcs pass through, clockwise. */
function eighthsOf(view, path) {
  const center = Number(view.one("circle").getAttribute("cx"));
  const steps = path.getAttribute("d").match(/[MLA][^MLA]*/g);
  ok(steps.every((/** @type {string} */ step) => step[0] !== "A" || step.includes(" 0 0 1 ")), "arcs run clockwise");
  return steps.map((/** @type {string} */ step) => step.slice(1).split(/[ ,]/).slice(-2).map(Number))
    .map((/** @type {number[]} */ [x, y]) => (Math.round((4 * Math.atan2(x - center, center - y)) / Math.PI) + 8) % 8).join("-");
}
/** @type {Helper} */
const arcsOf = (view, title) => view.titled(title).map((/** @type {any} */ path) => eighthsOf(view, path));
/** @type {Helper} Each bar's name, its length in percent of its track, and its label. */
const barsOf = (view) => view.all(".rl-lane").map((/** @type {any} */ lane) => {
  const [track, bar] = within(lane, "rect").map(boxOf);
  return `${lane.dataset.name} ${Math.round((100 * bar.width) / track.width)} ${within(lane, "text")[1].textContent}`;
});

test("the ring's caption says what changed, and where the keys went", () => each([
  [{}, /^A and B share the keys\. On the ring/], [{ nodes: [ringNode("A", 1000)] }, /^A has all the keys/],
  [{ nodes: Array(9).fill(ringNode("A", 1)) }, /^9 nodes share/],
  [{ looked: { key: "k", hash: 1000, point: EIGHTH, node: "A", modulo: "B" } }, /^k hashes to 1,000, .* belongs to A\. Modulo puts it on B\.$/],
  [{ step: "remove C", moved: MOVED }, /^C leaves\. The ring moves 25\.0% of the keys, all from C to A\. Modulo moves 60\.0%\.$/],
  [{ step: "add B", moved: { ...MOVED, from: ["A", "C"] } }, /^B joins\..* keys, all to A\./],
  [{ step: "weight of A: 2", moved: { ...MOVED, to: ["A", "B"] } }, /^A now has a weight of 2\..* keys, all from C\./],
  [{ step: "5 points for each node", moved: { ...MOVED, from: [], to: [], modulo: null } }, /^Each node now has 5 points\..* keys\. The busiest node, A, has 75\.0%/],
  [{ step: "1 point for each unit of weight", moved: MOVED }, /^Each unit of weight now has 1 point\./],
], async (state, caption) => match((await ring(state)).caption, caption)));

test("a node owns the arc before its point, and a removed node's arc and keys are marked", () => each([[320], [900]], async (width) => {
  const view = await ring({ step: "remove C", moved: MOVED, before: [..."ABC"].map((name) => [name, name]), ring_moved: [2], modulo_moved: [1] }, { width });
  deepEqual([arcsOf(view, "the keys of"), arcsOf(view, "changed owner")], [["3-6-1", "1-2-3"], ["3-4-5"]]);
  deepEqual(view.texts("circle[style*='stroke: var(--rl-red)'] title"), ["C is gone", "k4: hash 2,147,483,648, on A, moved", "k2: on B, moved"]);
  const outline = view.one("circle[style*='fill: transparent; stroke: var(--rl-red)']");
  const [dot, around] = [...outline.parentNode.children].map((one) => Number(one.getAttribute("r")));
  const thickness = Number(outline.getAttribute("style").match(/stroke-width: ([\d.]+)/)[1]);
  ok(around - thickness / 2 - dot >= 1.5, "a gap keeps the outline visible on a dot of any color");
  deepEqual([view.one(".rl-big").textContent, colorOf(view.one(".rl-big")), view.titled("fair share").length], ["25.0%", "red", 2]);
  deepEqual(barsOf(view), ["A 75 75.0%", "B 25 25.0%", "hash ring 25 25.0%", "modulo 60 60.0%"]);
  const [circle, track] = [boxOf(view.one("circle")), boxOf(view.one("rect"))];
  assertNear(numbersIn(view.titled("fair share")[0])[0], Number(view.one("rect").getAttribute("x")) + track.width / 2);
  ok(width === 900 ? track.left > circle.right : track.top > circle.bottom);
  assertRising(boxOf(view.find("C")).right, boxOf(view.titled("C is gone")[0]).left, circle.x, boxOf(view.one(".rl-drag")).x, boxOf(view.find("A")).left);
  if (width === 900) assertRising(circle.x, boxOf(view.find("k2")).right, boxOf(view.titled("k2: hash")[0]).left);
  assertLegible(view.one("svg"));
}));

test("a simple opening shows only which keys moved, and who keeps theirs", () => each([[320], [900]], async (width) => {
  const before = [..."ABC"].map((name) => [name, name]);
  const options = { width, opening: { isSimple: true } };
  const view = await ring({ step: "remove C", moved: MOVED, before, ring_moved: [2] }, options);
  deepEqual(barsOf(view), ["hash ring 25 25.0%", "modulo 60 60.0%"]);
  deepEqual(view.texts().filter((/** @type {string} */ text) => /k\d|keep|gone|mod /.test(text)), ["C is gone. Which keys move?", "A and B keep all of theirs"]);
  deepEqual(view.texts(".rl-net-legend span"), ["one of 3 example keys", "moved"]);
  assertLegible(view.one("svg"));
  view.press("Add a node");
  equal(view.find(/keep/), undefined);
  const calm = await ring({}, options);
  deepEqual([calm.texts(), calm.texts(".rl-net-legend span")], [["A", "B"], ["one of 3 example keys"]]);
}));

test("a ring that hasn't changed counts its points, which can be dragged only if they are few", async () => {
  const view = await ring({ nodes: [ringNode("A", 1000, "many")] }, { pick() {} });
  deepEqual([view.all(".rl-drag").length, view.one(".rl-tools").hidden, view.texts("button"), numbersIn(view.one("path[style*=surface]")).length], [0, true, ["Reset"], 17 * 4]);
  deepEqual([Boolean(view.find("17 points")), barsOf(view), arcsOf(view, "the keys of A")], [true, ["A 100 100.0%"], ["4-0-4"]]);
});

test("a reader can add, move and remove nodes, and undo it all", async () => {
  const view = await ring();
  const points = () => view.values(".rl-drag", "aria-valuetext").map(parseFloat);
  deepEqual([view.find("Reset", "button").hidden, view.one(".rl-tools").hidden], [true, false]);
  view.press("Add a node");
  deepEqual([points(), view.find("Reset", "button").hidden], [[12.5, 37.5, 75], false]);
  match(view.caption, /^You changed the ring\. The ring moves 37\.5% of the keys\. Modulo moves/);
  match(view.description, /A: 1 point, 37\.5% .* B: 1 point, 25\.0% .* C: 1 point, 37\.5% of the keys on the ring and 66\.7% by modulo/);
  deepEqual(view.texts("title").filter((/** @type {string} */ text) => /hash.*moved/.test(text)), ["k4: hash 2,147,483,648, on C, moved"]);
  match(view.texts(".rl-net-legend").join(), /shares of the circle/);
  deepEqual(["ArrowLeft", "ArrowDown", "ArrowRight", "a"].map((key) => press(view.all(".rl-drag")[1], key).isPrevented), [true, true, true, false]);
  deepEqual([points(), page.document.activeElement.getAttribute("aria-label")], [[12.5, 36.5, 75], "Point of B"]);
  press(view.one(".rl-drag"), "Delete");
  view.seek(0);
  deepEqual(points(), [36.5, 75]);
  view.press("Remove a node");
  view.press("Remove a node"); // the last one stays
  deepEqual(points(), [36.5]);
  view.press("Reset");
  view.one(".rl-drag").dispatchEvent(new page.Event("pointerdown"));
  const { x, y } = boxOf(view.one("circle"));
  for (const [type, clientX] of [["pointermove", x + 50], ["pointerup", 0], ["pointermove", 0]]) page.dispatchEvent(new page.MouseEvent(type, { clientX, clientY: y }));
  deepEqual(points(), [25, 37.5]);
});

test("a dragged point stays where it is when the lab starts and a node joins", async () => {
  const before = [..."AB"].map((name) => [name, name]);
  const joined = { ...RING, step: "add C", before, nodes: [...RING.nodes, ringNode("C", 250)], moved: { ...MOVED, from: ["A"], to: ["C"] } };
  const draw = (/** @type {any[]} */ states) => mount("ring", states, { meta: ringMeta(), pick() {} });
  const recorded = await draw([RING]);
  for (let step = 0; step < 30; step++) press(recorded.all(".rl-drag")[1], "ArrowRight"); // B passes the place of C
  const view = await draw([RING, joined]);
  const points = () => view.values(".rl-drag", "aria-valuetext").map(parseFloat);
  deepEqual([points(), view.caption], [[12.5, 62.5, 67.5], "C joins. The ring moves 50.0% of the keys, all from B to C. Modulo moves 60.0%."]);
  view.press("Reset");
  deepEqual(points(), [12.5, 37.5, 62.5]);
});

const GOSSIP = { names: ["n1", "n2", "n3"], founders: 2, timeout: 4, most: 3 };
const CALM = { how: ["-pg", "p-p", "pp-"], ages: [[0, 5, 12], [21, 0, 22], [-1, 3, 0]], silent: [], sent: [], rate: 1.5, trusts: true, spread: 0 };
/** @type {Helper} */
const gossip = (state, options) => mount("gossip", [{ ...CALM, rate: null }, { ...CALM, ...state }], { meta: GOSSIP, times: [0, 10], ...options });

test("gossip says who is frozen, suspected, failed or still unknown", () => each([
  [{}, /^All 3 nodes know each other.* for 2 s\.$/, "blue blue blue", "direct gossip overdue"],
  [{ silent: [0], how: ["-xs", "p-p", "pp-"] }, /^n1 is frozen\. A node becomes a suspect .* for 4 s\.$/, "amber red blue", "direct overdue PFAIL ×FAIL"],
  [{ silent: [0, 1], how: ["-pp", "p-p", "sp-"] }, /^n1 and n2 are frozen\. Nodes .* suspect n1 \(PFAIL\)\. No running node suspects n2 yet\.$/, "amber amber blue", "direct overdue PFAIL"],
  [{ how: ["-px", "p-p", "pp-"] }, /^A majority agreed about n3.* 1 of 2 nodes has marked n3 as FAIL\.$/, "blue blue red", "direct overdue ×FAIL"],
  [{ how: ["-p.", "p-p", ".p-"], ages: Array(3).fill([0, 0, 21]) }, /^1 of 2 nodes knows about n3 so far\.$/, "violet blue violet", "direct unknown"],
  [{ spread: 2 }, /^It took 2 s for every running node to hear about n3\.$/, "blue blue blue", "direct gossip overdue"],
], async (state, caption, borders, legend) => {
  const view = await gossip(state);
  match(view.caption, caption);
  equal(view.all("g > circle").map((/** @type {any} */ node) => colorOf(node, "stroke")).join(" "), borders);
  equal(view.texts(".rl-net-legend span").join(" ").replace("?", ""), legend);
}));

test("a cluster that has doubled counts its nodes and connections, until one freezes", () => each([
  [{}, /^All 3 nodes know each other, which takes 6 connections\.$/], [{ how: ["-p.", "p-p", ".p-"] }, /^The cluster has grown to 3 nodes/],
  [{ silent: [0] }, /^n1 is frozen/], [{ how: ["-ps", "p-p", "pp-"] }, /suspect n3/],
], async (state, caption) => match((await gossip(state, { meta: { ...GOSSIP, founders: 1 } })).caption, caption)));

test("a cell of the matrix has the age and the source of a node's news", () => each([
  [{}, "n1's view of n2: latest PONG 0.5 s ago, received directly", "0", "blue"], [{}, "n1's view of n3: .*gossip", "1", "violet"], [{}, "n2's view of n1", "2", "blue"], [{}, "n2's view of n3", "2", "amber"],
  [{}, "n3's view of n1: no PONG yet", "", undefined], [{}, "n1 itself", "", "line"], [{ silent: [0] }, "n1's view of n2", "", "panel"],
  [{ how: ["-s.", "x-p", "pp-"] }, "n1's view of n2: .*PFAIL", "?", "amber"], [{ how: ["-s.", "x-p", "pp-"] }, "n2's view of n1: .*as FAIL", "×", "red"], [{ how: ["-s.", "x-p", "pp-"] }, "n1 does not know n3", "", undefined],
], async (state, title, text, fill) => {
  const [, box, label] = (await gossip(state)).titled(title)[0].children;
  deepEqual([label?.textContent ?? "", colorOf(box), /dasharray/.test(box.getAttribute("style"))], [text, fill, title.includes("not know")]);
}));

test("a view about a newcomer shows only who knows it, until a node freezes", () => each([
  [{ how: ["-p", "p-"] }, [0, 2, 0]], [{ how: ["-pp", "p-.", "p.-"] }, [1, 1, 0]], [{}, [2, 0, 0]], [{ silent: [0] }, [0, 0, 3]],
], async (state, counts) => {
  const view = await gossip(state, { meta: { ...GOSSIP, newcomer: true } });
  deepEqual(["n. knows n3", "n. does not know n3", "n. itself"].map((title) => view.titled(title).length), counts);
}));

test("gossip draws unanswered pings dashed, marks past events, and opens a node's menu", () => each([[340], [900]], async (width) => {
  /** @type {string[]} */
  const picks = [];
  /** @type {Helper} */
  const pick = (name, { state }) => picks.push(`${name} ${state}`);
  const events = [event(1, "n3", "joins"), event(1.1, "n1", "falls silent"), event(8, "n2", "n1: fail"), event(9, "n2", "pings"), event(11, "n1", "resumes")];
  const view = await gossip({ silent: [0], sent: [[1, 2, "r", true], [1, 0, "d", false], [2, 1, "f", false]] }, { events, pick, width });
  deepEqual(view.titled(/^n\d to /).map((/** @type {any} */ it) => [it.textContent, /dasharray/.test(it.innerHTML)]), [
    ["n2 to n3: PING, answered (to a random node)", false], ["n2 to n1: PING, unanswered (no PONG for half a timeout)", true], ["n3 to n2: FAIL (broadcast)", false],
  ]);
  deepEqual([view.texts("svg > path > title"), view.texts("svg > text:is([data-tone=teal], [data-tone=red])")], [["n3 joins", "n1 freezes", "n1: FAIL"], ["n3 joins", "n1: FAIL"]]);
  deepEqual(view.texts(".rl-net-legend span").slice(0, 3), ["random PING", "overdue PING", "broadcast"]);
  match(view.description, /gossip is trusted.* 1 of the 6 latest PONGs .* sends 1\.5 messages per second\.$/);
  for (const each of view.all(".rl-pick")) fire(each, "click");
  deepEqual(picks, ["n1 paused", "n2 running", "n3 running"]);
  const [node, cell] = [boxOf(view.all("g > circle")[1]), boxOf(view.titled("n1 itself")[0].children[1])];
  ok(width === 900 ? cell.left > node.right : cell.top > node.bottom);
  deepEqual([barsOf(view), view.one("svg > path").getAttribute("d").split("M").length], [[], 4]);
  const [heading, key] = [boxOf(view.find(/^Messages per/)), boxOf(view.find(/^average before/))];
  equal(key.y === heading.y, width === 900);
  assertRising(key.bottom, boxOf(view.find("n3 joins")).top);
  const flags = view.titled(/^n\d:? (joins|freezes|FAIL)$/).filter((/** @type {any} */ it) => it.localName === "path").map((/** @type {any} */ flag) => numbersIn(flag));
  const [end, rate] = numbersIn(view.all("svg > path[style*=violet]").at(-1));
  const [zero, most] = numbersIn(view.one("svg > path[stroke-dasharray]"));
  flags.forEach((/** @type {number[]} */ [x], /** @type {number} */ at) => assertNear((10 * (x - zero)) / (end - zero), events[at].time, 0.05));
  assertNear((flags[0][2] - rate) / (flags[0][2] - most), CALM.rate / GOSSIP.most, 0.02);
  assertLegible(view.one("svg"));
  deepEqual([view.seek(0).texts(".rl-net-legend span"), /messages per second/.test(view.description)], [["direct", "gossip", "overdue"], false]);
}));

test("a simple opening has only the mesh, and its connections beside those of larger clusters", () => each([[300], [900]], async (width) => {
  const opening = { isSimple: true };
  const view = await gossip({ how: ["-p.", "s-g", ".p-"], sent: [[0, 1, "r", true]] }, { width, opening });
  const bars = barsOf(view).map((/** @type {string} */ bar) => bar.split(" "));
  deepEqual(bars.map((/** @type {string[]} */ [nodes, , , links]) => `${nodes}: ${links}`), ["3: 4", "100: 9,900", "200: 39,800", "400: 159,600"]);
  [0, 6, 25, 100].forEach((percent, at) => assertNear(Number(bars[at][2]), percent, 1));
  deepEqual([view.titled(/PING|itself/), view.find(/^Messages per/), view.one(".rl-net-legend").hidden], [[], undefined, true]);
  assertLegible(view.one("svg"));
  opening.isSimple = false;
  view.seek(1);
  deepEqual([view.titled(/PING|itself/).length, barsOf(view).length, view.one(".rl-net-legend").hidden], [4, 4, false]);
  assertLegible(view.one("svg"));
}));

test("a wrong password shows only once the replica has to log in again", () => each([[340, 3, 0], [900, 5, 1]], async (width, labelCount, replicaAt) => {
  const [up, down] = [[true, true, true, true, true], [true, false, true, true, true]];
  const states = [{ up, typo: false, refused: 0 }, { up, typo: true, refused: 0 }, { up: down, typo: true, refused: 1 }, { up: down, typo: true, refused: 2 }, { up: [false, false, true, false, true], typo: true, refused: 2 }];
  const view = await mount("logins", states, { width });
  await each([
    [0, /^Five kinds/, "", "no errors|no errors|||no errors", [], []], [1, /Nobody notices/, "", "no errors|no errors|||no errors", ["wrong password"], [1]],
    [2, /Only now/, "bad", "no errors|no errors|||link down red", ["wrong password"], [1, 2]],
    [3, /keeps trying/, "bad", "no errors|no errors|||link down red", ["wrong password"], [1, 2]],
    [4, /keeps trying/, "bad", "sees errors red|sees errors red|||link down red", ["wrong password"], [1, 2]],
  ], (index, caption, verdict, statuses, warning, flags) => {
    match(view.seek(index).caption, caption);
    deepEqual([view.verdict, lines(view.picture.nodes, "status", "tone").join("|"), view.texts(".rl-logins-link text[data-tone]")], [verdict, statuses, warning]);
    const timeOf = (/** @type {number} */ x) => Math.round((4 * x) / width);
    deepEqual(view.all(".rl-logins-flag").map((flag) => timeOf(numbersIn(flag)[0])), flags);
    const labels = view.texts(".rl-logins-link text:not([data-tone])");
    deepEqual([labels.length, labels[replicaAt]], [labelCount, ["logged in", "still logged in"][index] ?? "refused"]);
    for (const tones of [view.values(".rl-logins-link", "data-tone"), view.values(".rl-logins-link g", "data-tone"), lines(view.picture.links, "tone")]) deepEqual(tones.map((tone) => tone !== "red"), states[index].up);
    deepEqual(view.picture.links.map(({ state }) => state === "up"), states[index].up);
  });
  const places = [...view.picture.layout(width).places.values()];
  ok(places.every(({ x, room }) => x >= room / 2 && x + room / 2 <= width && room > width / 8));
}));

test("a looked-up key leads clockwise to the next point, past zero if it has to", () => each([[EIGHTH, 3 * EIGHTH, "1-1-2-3-3"], [3 * EIGHTH, EIGHTH, "3-3-6-1-1"], [EIGHTH, EIGHTH, "1-1-1-1-1"]], async (hash, point, route) => {
  const view = await ring({ looked: { key: "k", hash, point, node: "A", modulo: "B" } });
  equal(eighthsOf(view, view.one("path[d*=A][style*=ink]")), route);
  ok(view.find("k → A"));
}));

test("of many keys, only a few that moved are named", () => each([[10, [], true], [11, [], false], [11, [0], true], [11, [1], false], [11, [...Array(11).keys()], false]], async (count, moved, isNamed) => {
  const keys = Array.from({ length: count }, (_, at) => [`k${at}`, at * 2 ** 28]);
  const state = { step: "add B", moved: { ...MOVED, ring: moved.length }, owners: Array(count).fill("A"), ring_moved: moved };
  const view = await ring(state, { meta: { ...ringMeta(), keys } });
  deepEqual([Boolean(view.find("k0")), colorOf(view.one(".rl-big"))], [isNamed, moved.length ? "red" : "muted"]);
}));

test("a new node gets a color of its own, and the widest arc wherever that is", async () => {
  const view = await ring({}, { meta: { ...ringMeta(), names: ["A", "B"], points: { A: [EIGHTH], B: [7 * EIGHTH] } } });
  view.press("Add a node");
  deepEqual(view.all(".rl-drag").map((/** @type {any} */ point) => `${point.getAttribute("aria-valuenow")} ${colorOf(point, "stroke")}`), ["13 blue", "50 teal", "88 amber"]);
});

test("a machine without side arrows uses the whole width of a phone, and breaks a long name", () => each([[260, "wait_for_the_promotion_of_a_replica_of_the_master", 2], [900, "wait_for_it", 1]], async (width, name, rows) => {
  const states = ["start", name];
  const view = await mount("states", [{ state: "start", time: 0 }], { width, meta: { states, says: {}, edges: [[states[0], "the timer fires after a while", states[1]]], story: { start: "A story." } } });
  const title = view.texts("text[style*='600']").slice(1);
  deepEqual([title.join(""), title.length, view.caption], [name, rows, "A story."]);
  equal(boxOf(view.one("rect")).width > 0.8 * width, width === 260);
  assertLegible(view.one("svg"));
}));

test("a small picture of a large cluster numbers its columns", async () => {
  const names = Array.from({ length: 10 }, (_, at) => `n${at}`);
  const state = { ...CALM, how: names.map((_, at) => `${"p".repeat(at)}-`.padEnd(10, "p")), ages: Array(10).fill(Array(10).fill(0)), trusts: false };
  const view = await mount("gossip", [state], { width: 280, meta: { ...GOSSIP, names } });
  deepEqual([Boolean(view.find("9")), view.one(".rl-pick")], [true, undefined]);
  assertNear(boxOf(view.one("g > circle")).x, 280 / 2);
  match(view.description, /gossip is not trusted/);
  assertLegible(view.one("svg"));
});

test("a row is red if it is marked stale, or is a remark that ends with that word", async () => {
  const rows = [["reader", "", "is stale"], ["reader", "cache", "GET stale"], ["reader", "", "is fresh"], ["reader", "cache", "GET k", "stale"]];
  const view = await mount("sequence", [{ lanes: ["reader", "cache"], rows, caption: "" }], { meta: { rows: 4 } });
  deepEqual(rows.map(([, , text]) => colorOf(view.find(text))), ["red", "blue", "ink", "red"]);
});
