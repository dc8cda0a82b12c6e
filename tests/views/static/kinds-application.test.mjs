// The views of an application and its cache: requests, the games, locks, and local copies.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { assertLegible, assertNear, assertRising, boxOf, browser, changed, each, event, lines, load, mount, numbersIn, page, within } from "./stage.mjs";

/** @typedef {import("./stage.mjs").Helper} Helper */
const { applicationLayout } = await load("application-layout.js");
const { marksOf, placeMarks } = await load("application-charts.js");
const { textWidth } = await load("kit.js");
const { holdSpans, lockCaption, lockLayout, lockNetwork, lossMark, overwriterAt, withNewestKey, writeTags } = await load("locks-model.js");

const CACHE = { name: "m", role: "master", state: "running", keys: 3, hits: 0, misses: 0, follows: "" };
const REPLICA = { ...CACHE, name: "r", role: "replica", follows: "m" };
const TOTALS = { arrived: 0, served: 0, failed: 0, stale: 0, queries: 0, rows: 0, refused: 0 };
const DATABASE = { workers: 4, busy: 0, queued: 0, abandoned: 0, limit: null, capacity: 100 };
/** @type {Helper} */
const site = ({ totals, database, ...rest } = {}) => ({
  caption: "Words.", verdict: "", status: "", rate: 50, nodes: [CACHE], cuts: [], delays: [], hit_rate: 0.5, queries: 10, p99: 0.01, failure_rate: 0,
  totals: { ...TOTALS, ...totals }, database: { ...DATABASE, ...database }, ...rest,
});
/** @type {Helper} */
const show = (state, options) => mount("application", [site({ nodes: state.nodes?.map((/** @type {any} */ node) => ({ ...node, hits: 0, misses: 0 })) ?? [CACHE] }), site(state)], options);

test("the application links to its proxies, or else to the servers that it reads", () => each([
  [{}, "running cache · 3 keys blue", "client m up"], [{ nodes: [{ ...CACHE, keys: null }, { ...CACHE, name: "n", state: "paused" }], cuts: [["client", "n"]] }, "running cache · attached blue|paused frozen amber", "client m up|client n cut"],
  [{ nodes: [{ ...CACHE, name: "s", role: "sentinel" }, CACHE, REPLICA] }, "running master · 3 keys blue|running replica · 3 keys muted|running watching muted", "client m up|m r up"],
  [{ nodes: [{ ...CACHE, state: "down" }, { ...REPLICA, misses: 1 }], delays: [["client", "r", 0.2]] }, "down down red|running replica · 3 keys muted", "client m down|client r up +200 ms|m r down"],
  [{ nodes: [{ ...CACHE, state: "silent" }, { ...CACHE, name: "p", role: "proxy" }] }, "running routing muted|running not answering amber", "client p up|p m up"],
], async (state, nodes, links) => {
  const { picture } = await show(state);
  deepEqual([lines(picture.nodes.slice(2), "state", "status", "tone").join("|"), lines(picture.links, "a", "b", "state", "note").join("|")], [nodes, links]);
}));

test("dots travel only where requests do, and the legend names only those", () => each([
  [{}, [], []], [{ totals: { arrived: 1, failed: 1 } }, ["request", "failure"], ["blue", "amber"]], [{ nodes: [{ ...CACHE, hits: 1 }, { ...CACHE, name: "n" }] }, ["request", "hit or answer"], ["blue", "teal"]],
  [{ nodes: [{ ...CACHE, hits: 1 }], cuts: [["client", "m"]] }, [], []], [{ nodes: [{ ...CACHE, hits: 1 }], line: { command: "KEYS *", waiting: 1 }, totals: { arrived: 1 } }, ["request"], ["blue", "blue"]],
  [{ nodes: [{ ...CACHE, misses: 1 }, ...["p", "q"].map((name) => ({ ...CACHE, name, role: "proxy" }))] }, ["request", "miss"], ["blue", "muted"]],
], async (state, legend, dots) => {
  const view = await show(state, { now: 1.45 });
  deepEqual([view.texts(".rl-net-changing span"), view.values(".rl-app-dots path", "data-tone")], [legend, dots]);
  deepEqual(view.values(".rl-app-dots path", "opacity"), dots.map(() => "1.00"));
  equal(view.seek(1, 3).all(".rl-app-dots path").length, 0);
}));

test("a dot stands for more requests on a phone and at speed, and none moves under reduced motion", async () => {
  await each([[900, 1, 8], [340, 1, 4], [900, 4, 2], [900, 0.5, 8]], async (width, rate, count) => {
    const view = await show({ totals: { arrived: 40 } }, { width, meta: { requests_per_dot: 5 } });
    view.player.rate = rate;
    deepEqual([view.seek(1).all(".rl-app-dots path").length, view.node("users").status], [count, width === 900 ? "50 requests/s" : "50/s"]);
  });
  await each([[false, true, 1], [true, true, 0], [true, false, 1]], async (reducesMotion, playing, count) => {
    browser.reducesMotion = reducesMotion;
    const view = await show({ totals: { arrived: 1 } });
    view.player.playing = playing;
    equal(view.seek(1).all(".rl-app-dots path").length, count);
  });
  browser.reducesMotion = false;
});

test("a test's strip fails from the frame that finds a violation, and replaces the charts", () => each([[900], [340]], async (width) => {
  const states = [[0, 0], [0, 0], [3, 0], [2, 1], [0, 1]].map(([failures, stale]) => site({ tests: { failures, stale_reads: stale } }));
  const view = await mount("application", states, { width, events: [event(1.5, "m", "kill")], meta: { marks: [1.5] } });
  const track = boxOf(view.one(".rl-chart-track"));
  const stretches = () => view.all(".rl-app-test").map((stretch) => {
    const { left, right } = boxOf(stretch.firstChild);
    return [...[left, right].map((x) => Math.round(4 * (x - track.left) / track.width)), stretch.dataset.tone, stretch.textContent.replace(/: .* stale.*/, "")].join(" ");
  });
  deepEqual(stretches(), ["0 2 teal ✓ passes", `2 4 amber ✗ fails${width > 400 ? ": up to 3 errors/s" : ""}`, "4 4 teal ", "0 3 teal ✓ passes", "3 4 red ✗ fails"]);
  equal(view.description, "test_no_request_fails: ✓ passes, test_no_stale_read: ✗ fails: up to 1 stale reads/s");
  deepEqual([view.all(".rl-app-card").length, Boolean(view.find("crash"))], [0, true]);
  assertLegible(view.one("svg.rl-chart"));
  view.seek(1);
  deepEqual([stretches(), view.find("crash")], [["0 1 teal ✓ passes", "0 1 teal ✓ passes"], undefined]);
}));

test("a simple opening with tests shows only the application and the servers of the failover", () => each([[900], [340]], async (width) => {
  const nodes = [CACHE, { ...REPLICA, name: "idle" }, REPLICA, { ...CACHE, name: "s", role: "sentinel" }];
  const after = changed(nodes, { m: { state: "down" }, r: { role: "master", follows: "", replaces: "m" } });
  const states = [nodes, after].map((servers, arrived) => site({ nodes: servers, totals: { arrived }, tests: { failures: 0, stale_reads: 0 } }));
  const opening = { isSimple: true };
  const view = await mount("application", states, { width, opening });
  const shown = () => [lines(view.picture.nodes, "name", "status"), view.all(".rl-app-dots path").length, view.one(".rl-app-road").parentNode.style.display];
  deepEqual(shown(), [["client", "m down", "r master · 3 keys"], 0, "none"]);
  const { places } = view.picture.layout(width);
  assertRising(0, ...["m", "client", "r"].map((name) => places.get(name).x), width);
  view.seek(0);
  deepEqual(shown()[0], ["client", "m master · 3 keys", "r replica · 3 keys"]);
  opening.isSimple = false;
  view.seek(0);
  deepEqual([view.picture.nodes.length, shown()[2]], [6, ""]);
}));

test("an introduction calls the cache Redis, and shows when it isn't used", () => each([["no cache", "running", "not in use", 0], ["no cache", "down", "down", 0], ["aside", "running", "cache · 3 keys", 1]], async (strategy, state, status, links) => {
  const view = await show({ status: "busy", nodes: [{ ...CACHE, state }], control_values: { strategy } }, { opening: { isIntroduction: true } });
  deepEqual([lines(view.picture.nodes.slice(1), "title", "status"), view.picture.links.length], [["application", `Redis ${status}`], links]);
}));

test("the database counts its queue, and marks the queries of users who left", () => each([
  [900, { limit: 8 }, "queue, limit 8|empty muted|database|0 of 4 busy muted", 0, 0], [340, { limit: 8, busy: 4, queued: 6, abandoned: 2 }, "limit 8|6 waiting amber|database|4/4 busy amber", 4, 2],
  [900, { busy: 3, queued: 51, abandoned: 2 }, "queue|51 waiting, 2 for users who left red|database|3 of 4 busy muted", 49, 2], [900, { limit: 900, queued: 50 }, "queue, limit 900|50 waiting amber|database|0 of 4 busy muted", 50, 0],
], async (width, database, labels, live, abandoned) => {
  const view = await show({ database }, { width });
  const layer = view.one(".rl-app-road").parentNode;
  equal(within(layer, "text").map((text) => `${text.textContent} ${text.dataset.tone ?? ""}`.trim()).join("|"), labels);
  deepEqual(["[data-tone=blue]", ".rl-net-shape[data-tone=amber]", ".rl-app-limit", ".rl-app-busy", "[data-full]"].map((selector) => within(layer, selector).length), [live, abandoned, Number(database.limit === 8), database.busy ?? 0, 0]);
  equal(numbersIn(view.one(".rl-app-road")).at(-1), boxOf(view.one(".rl-chart-track")).left);
}));

test("the database's workers fit inside it, however many there are", () => each([[3, 3, 1], [4, 4, 2], [40, 12, 3]], async (workers, shown, rows) => {
  const view = await show({ database: { workers } });
  const { database } = view.picture.layout(900);
  /** @type {any[]} */
  const dots = view.all(".rl-app-worker").map(boxOf);
  deepEqual([dots.length, new Set(dots.map(({ y }) => y)).size], [shown, rows]);
  for (const { left, right, top, bottom } of dots) ok(left > database.x && right < database.x + database.width && top > database.y && bottom < database.y + database.height);
}));

test("the followed row is drawn at each holder, with the command that failed or blocks", () => each([[340, 1, "DEL failed", "KEYS"], [900, 1, "DEL k failed", "KEYS *"], [900, 2, "DEL k failed", "KEYS *"]], async (width, count, failure, command) => {
  const nodes = [CACHE, { ...CACHE, name: "n", state: "down" }].slice(0, count);
  const view = await show({ nodes, failed_delete: "k", followed: { k: { m: { value: "1", ttl: 5 }, database: { value: "2" } } } }, { width });
  deepEqual([view.texts(".rl-app-row title"), view.texts(".rl-app-code")], [["k = 1 (stale, expires in 5.0 s)", width === 900 ? "k = 2" : " = 2"], [failure]]);
  deepEqual(view.values(".rl-app-row [role=group]", "aria-label"), ["m", width === 900 ? "database" : "database k"]);
  const { places, database, line } = view.picture.layout(width);
  const [copy, original] = view.all(".rl-key-box").map(boxOf);
  ok(width === 900 && count === 1 ? copy.left > places.get("m").x : copy.bottom < places.get("m").y && copy.top >= 0);
  assertNear(original.x, database.x + database.width / 2, 1);
  assertNear(boxOf(view.one(".rl-app-command")).y, (places.get("client").y + places.get("m").y) / 2);
  const ends = ["client", nodes.at(-1)?.name].map((name) => places.get(name).x);
  const [box, middle] = [boxOf(view.one(".rl-app-command")), (ends[0] + ends[1]) / 2];
  if (width === 900) assertRising(middle - box.width / 2, box.right, middle);
  assertRising(0, line.x, line.x + line.width, places.get("m").x);
  const blocked = await show({ line: { command: "KEYS *", waiting: 900 } }, { width });
  deepEqual([blocked.texts(".rl-app-code"), blocked.picture.links, blocked.all("[data-full]").length], [[command], [], 1]);
  equal(boxOf(blocked.find("900 waiting")).y < boxOf(blocked.one(".rl-chart-track")).y, width === 340);
}));

test("every node of an application has its own room, above the road to the database", () => each([340, 560, 900].flatMap((width) => [1, 2, 5, 9].map((count) => [width, count])), (width, count) => {
  const names = [..."abcdefghi"].slice(0, count);
  const { places, height, queue, database, isNarrow, chartHeight } = applicationLayout(names, width, count > 2 ? 3 : 0);
  const [users, client, ...nodes] = ["users", "client", ...names].map((name) => places.get(name));
  assertRising(0, users.x, client.x, queue.x, queue.x + queue.width, database.x, database.x + database.width, width);
  for (const node of nodes) {
    assertRising(20, node.y, client.y - 60, client.y + 40, height);
    ok(count === 1 ? node.label === "right" && node.x + node.room < width : node.x > node.room / 2 && node.x + node.room / 2 < width && node.room > 70);
    ok(nodes.every((other) => other === node || other.y !== node.y || Math.abs(other.x - node.x) >= node.room));
  }
  assertRising(users.x, client.x - client.room / 2, client.x + client.room / 2, queue.x);
  ok(width - database.x - database.width < width / 15 && database.width > Math.min(width / 10, 70));
  if (count > 2) ok(places.get(names[0]).y >= places.get(names[count - 1]).y, "servers are nearer to the application than Sentinels");
  deepEqual([isNarrow, Boolean(chartHeight)], [width < 560, width < 560 && count > 4]);
}));

test("a chart's line has a gap where there is no data, and the capacity shows once it is near", () => each([[340, 50, false], [900, 51, true]], async (width, queries, isNear) => {
  const states = [1, null, 0.004, 0].map((share) => site({ hit_rate: share, queries, failure_rate: 0.5 }));
  const view = await mount("application", states, { width, meta: { marks: [0, 3] }, events: [event(0, "m", "kill"), event(3, "m", "late")] });
  const dots = () => view.all(".rl-chart circle").map(boxOf);
  deepEqual([0, 1, 2].map((at) => [view.seek(at).texts(".rl-app-value")[0], dots().length]), [["100%", 4], ["–", 3], ["<1%", 4]]);
  deepEqual([view.one(".rl-chart-line").getAttribute("d").replace(/[^ML]/g, ""), view.texts(".rl-chart text:not(.rl-app-value)").slice(0, 6)],
    ["MM", ["Hit rate", "crash", "Queries", "crash", ...(isNear ? ["capacity 100/s", "Latency p99"] : ["p99", "crash"])]]);
  const cards = view.all(".rl-app-card").map(boxOf);
  equal(new Set(cards.map(({ y }) => y)).size, isNear ? 1 : 2);
  assertLegible(view.one(".rl-chart"));
  // The axis spans five seconds, and half of all requests fail.
  const [late, early] = [dots(), view.seek(0) && dots()];
  late.forEach(({ x, y }, at) => {
    assertRising(cards[at].top, y, cards[at].bottom);
    assertNear((x - early[at].x) / (2 * (cards[at].x - early[at].x)), 2 / 5, 0.01);
  });
  assertRising(early[0].y, late[0].y);
  assertNear(late[3].y - cards[3].top, (early[0].y + late[0].y) / 2 - cards[0].top);
}));

test("the chart of failures waits for the first one, and moves no other", async () => {
  const view = await mount("application", [0, 0.1, 0].map((share) => site({ failure_rate: share })));
  const [before, during, after] = [0, 1, 2].map((at) => view.seek(at).all(".rl-app-card").map(boxOf));
  deepEqual([during.length, before, after], [4, during.slice(0, 3), during]);
});

test("the capacity's label moves away from the line of queries", () => each([[[60, 60], "above right"], [[60, 60, 60, 60, 115, 115], "above left"], [[115, 115, 115, 115, 115, 115], "below right"]], async (rates, expected) => {
  const view = await mount("application", rates.map((/** @type {number} */ queries) => site({ queries })));
  const [label, [left, y, right]] = [boxOf(view.find(/^capacity/)), numbersIn(view.one(".rl-chart-mark"))];
  equal(`${label.y < y ? "above" : "below"} ${label.x < (left + right) / 2 ? "left" : "right"}`, expected);
}));

test("marks are named after commands and deployments, and a crowded label is left out", () => {
  const events = [event(1, "m", "command", "FLUSHALL ASYNC"), event(1, "s", "+sdown"), event(2, "", "deploy", "v2"), event(3, "s", "+promoted-slave"), event(4, "s", "voted")];
  deepEqual(lines(marksOf({ events, meta: { marks: [1, 1, 2, 3, 4] } }), "time", "label"), ["1 FLUSHALL", "2 v2", "3 new master"]);
  const label = "0123456789";
  const size = textWidth(label);
  const placed = (/** @type {number[]} */ ...xs) => placeMarks(xs.map((x) => ({ x: x * size, label })), 0, 3 * size).map((/** @type {any} */ { from }) => from / size);
  deepEqual([placed(1.5), placed(0), placed(3), placed(0.1, 0.3).length], [[1], [0], [2], 1]);
  const [later, earlier] = placed(1.2, 1.5);
  assertRising(0, earlier + 1, later, 1.5);
});

test("a failed delete says so if no retry is queued", () => each([[340], [900]], async (width) => {
  const view = await show({ failed_delete: "k", no_retry: true, followed: { k: { m: { value: "1" }, database: { value: "2" } } } }, { width });
  const [box, text] = [view.one(".rl-app-command"), view.find(width === 900 ? "no retry queued" : "no retry")].map(boxOf);
  ok(text.right < box.right && text.y < box.bottom);
}));

const STEP = { time: 5, clock: 4, command: "flush", effect: "up", note: "", is_cure: false };
const ENDING = { outcome: "recovered", headline: "Done", cause: "Cause.", steps: [], parallel: "", incidents: [{ source: "slack", text: "A." }, { source: "other", text: "B." }] };

test("the on-call banner turns red with the alert, and its clock near the end", () => each([[true, 31, "red", "ink"], [false, 30, "teal", "red"]], async (isFiring, left, banner, clock) => {
  const view = await mount("on-call", [site({ alert: "Down.", left, is_firing: isFiring, database: { queued: 9, abandoned: 9 } })]);
  deepEqual([view.values(".rl-call-banner, .rl-call-clock", "data-tone"), view.one(".rl-call-banner").hidden, view.all(".rl-call-monitoring").length], [[banner, clock], false, 1]);
  deepEqual([view.caption, view.mounted.captionAt(view.recording.frames[0]).caption, view.find(/who left/)], ["", "", undefined]);
}));

test("until Explore, the game's only chart is the share that its alert judges", () => each([[340], [900]], async (width) => {
  const states = [1, 1, 0.3, 0.37].map((served) => site({ served, goal: 0.95, failure_rate: 1 - served, alert: "Down.", left: 180 }));
  const options = { width, times: [0, 4, 6, 10], index: 3, events: [event(4, "m", "kill"), event(6, "m", "start")], meta: { marks: [4, 6] } };
  const view = await mount("on-call", states, { ...options, opening: { isSimple: true } });
  deepEqual(view.texts(".rl-chart text").toSorted(), ["37%", "Redis crashes", "Redis is back", "Users served", "goal 95%"]);
  equal(boxOf(view.one(".rl-app-card")).width, width);
  assertLegible(view.one(".rl-chart"));
  const stored = states.map((state) => ({ ...state, served: undefined }));
  await each([[states, false], [stored, true]], async (frames, isSimple) => {
    equal((await mount("on-call", frames, { ...options, opening: { isSimple } })).all(".rl-app-card").length, 4);
  });
}));

test("the on-call debrief credits the cures, and replays from just before a step", () => each([
  [{}, "teal", /at the ops prompt\.It has/], [{ outcome: "failed" }, "red", /doesn't end by itself/],
  [{ steps: [STEP, { ...STEP, is_cure: true }] }, "teal", /up\. 0:04 flushServed: up\. This refilled/], [{ steps: Array(2).fill({ ...STEP, is_cure: true }) }, "teal", /helped refill/],
], async (ending, tone, text) => {
  const view = await mount("on-call", [site()], { meta: { debrief: { ...ENDING, ...ending } } });
  match(view.one(".rl-call-debrief").textContent, text);
  deepEqual([view.one(".rl-call-headline").dataset.tone, view.one(".rl-call-banner").hidden, view.caption, view.texts("a")], [tone, true, "Words.", ["Read the report on slack.engineering"]]);
  view.all(".rl-call-debrief button").at(-1).click();
  deepEqual(view.calls, ["pause", `seekTime ${ending.steps ? 4 : 0}`, "play"]);
}));

const HOSTS = [{ name: "m", role: "master", keys: 1500, memory: 2048, clients: 2, replicas: null }, { name: "r", role: "replica", is_link_down: true }, { name: "x", role: "" }];
const PAGED = { phase: "on call", alert: "Down.", is_firing: true, has_symptoms: true, left: 61, served: 0.5, failed: 0, hit_rate: 0.5, latency: 0.001, nodes: HOSTS, services: [{ name: "web" }, { name: "job", is_running: false }] };
const GAME = { name: "game", seed: 7, briefing: "Brief.", origin: 0 };
const DEBRIEF = {
  is_won: true, outcome: "won", headline: "Won", summary: "", cause: "", costs: [], fixes: [], shortcuts: [], reports: [], evidence: [], results: [],
  timeline: [{ time: 0, kind: "command", text: "`a`" }, { time: 5, kind: "alert", text: "`b`" }],
};
/** @type {Helper} */
const debriefed = (debrief, options) => mount("incident", [{ ...PAGED, phase: "over" }], { meta: { ...GAME, debrief: { ...DEBRIEF, ...debrief } }, ...options });

test("an incident's banner follows the alert and the check", () => each([
  [{}, "Down.", "red ink"], [{ has_symptoms: false, left: 60 }, "Down.", "amber red"], [{ is_firing: false, has_symptoms: false }, "Down. Will your repair last? Check tests that, and ends the game.", "teal ink"],
  [{ phase: "checking", drill: "A kill." }, "Checking your repair. Drill: A kill. Down.", "blue ink"], [{ phase: "checking", is_firing: false }, "Checking your repair.", "blue ink"], [{ phase: "earlier", is_firing: false }, "Down.", "muted ink"],
], async (state, text, tones) => {
  const view = await mount("incident", [{ ...PAGED, ...state }], { meta: GAME });
  deepEqual([view.caption, view.values(".rl-call-banner, .rl-call-clock", "data-tone").join(" "), view.texts(".rl-incident-briefing")], [text, tones, ["Brief. Seed 7."]]);
}));

test("an incident lists its hosts, opens their files, and announces an alert only once", async () => {
  const view = await mount("incident", [PAGED, { ...PAGED }], { meta: GAME, index: 0 });
  deepEqual(view.texts("[role=cell]").filter((/** @type {string} */ text) => text !== "logconf"), ["master", "1,500", "2 KiB", "2", "replica, link down", "no answer", "application", "stopped"]);
  deepEqual([view.texts(".rl-incident-bad"), view.texts(".rl-app-value").slice(0, 2), view.texts("[role=columnheader]").at(-1)], [["replica, link down", "no answer", "stopped"], ["<1/s", "0/s"], "Files"]);
  view.press("conf");
  deepEqual([view.sent, view.one(".rl-caption").ariaLive, view.seek(1).one(".rl-caption").ariaLive], [[{ type: "cli", node: "ops", line: "conf m" }], "polite", "off"]);
  await each([[true, {}, false, "left, paused"], [false, {}, false, "left"], [true, null, false, "left"], [true, {}, true, "left"]], (following, simulation, playing, note) => {
    Object.assign(view.player, { following, simulation, playing });
    equal(view.seek(1).one("small").textContent, note);
  });
});

test("an incident reports each new phase once, and holds the lab when it is over", () => each([[true, "won"], [false, ""]], async (isWon, outcome) => {
  const view = await mount("incident", [PAGED], { meta: GAME });
  /** @type {any[]} */
  const reports = [];
  view.stage.addEventListener("redislab:incident", (/** @type {any} */ { detail }) => reports.push(detail));
  for (const phase of ["on call", "checking", "checking", "over"]) {
    equal(view.sent.length, 0);
    view.mounted.update({ frames: [{ time: 0, state: { ...PAGED, phase } }], meta: { ...GAME, debrief: phase === "over" ? { ...DEBRIEF, is_won: isWon } : undefined } });
  }
  deepEqual([lines(reports, "phase", "outcome"), view.sent, page.document.activeElement.className], [["checking", `over ${outcome}`.trim()], [{ type: "hold" }], "rl-call-headline"]);
}));

test("a debrief has only the sections that it has something for", () => each([
  [{}, "teal", [], ["The cause"]], [{ costs: ["Slow."], changes: ["x"] }, "amber", ["amber Cost"], ["The check", "What you changed", "The cause"]],
  [{ is_won: false, results: [true, false].map((passed) => ({ title: "T.", passed })), fixes: ["F"] }, "red", ["teal Passed", "red Failed"], ["The check", "The cause", "Ways out"]],
  [{ evidence: [null, 65].map((at) => ({ command: "", lines: [], meaning: "", seen_at: at })) }, "teal", ["teal You looked here at 1:05."], ["The cause", "The evidence when you were paged"]],
], async (debrief, tone, words, headings) => {
  const view = await debriefed(debrief);
  deepEqual([view.one(".rl-call-headline").dataset.tone, view.texts(".rl-incident-heading").slice(0, -1), Boolean(view.find(/every harm/, "p"))], [tone, headings, Boolean(debrief.changes)]);
  deepEqual(view.all("li b[data-tone]").map((/** @type {any} */ word) => `${word.dataset.tone} ${word.textContent}`), words);
}));

test("a debrief's moments replay the run, and the latest one is marked", async () => {
  const view = await debriefed({}, { live: true });
  deepEqual([0, 4, 5, -1].map((now) => view.seek(0, now).texts("[aria-current]")), [["0:00`a`"], ["0:00`a`"], ["0:05b"], []]);
  for (const text of ["0:00`a`", "0:05b", "New game"]) view.press(text);
  deepEqual([view.calls.filter((/** @type {string} */ call) => /seek/.test(call)), view.sent], [["seekTime 0", "seekTime 4"], [{ type: "press", control: "new game" }]]);
});

test("a debrief links only to the book's own pages, and to HTTPS reports of a live game", () => each([
  ["../", "a/b", true, ["../a/b.html", "https://example.org/"]], ["../", "//elsewhere", false, []], [undefined, "a/b", false, []],
], async (root, lesson, live, links) => {
  const { dataset } = page.document.documentElement;
  if (root) dataset.content_root = root;
  const view = await debriefed({ lesson, reports: ["https://example.org/", "http://example.org/", "no address"].map((url) => ({ title: "T", url })) }, { live });
  delete dataset.content_root;
  deepEqual([view.values("a", "href"), Boolean(view.find("New game", "button")), Boolean(view.find(`${lesson}.ipynb`, "code"))], [links, live, !links.length]);
}));

const WORKERS = ["w1", "w2", "w3"].map((name) => ({ name, state: "running", holds: false, since: 0, token: 7 }));
const SERVERS = [{ name: "m", is_master: true, state: "running" }, { name: "r", is_master: false, state: "running" }];
/** @type {Helper} */
const lock = (changes, rest) => ({ workers: changed(WORKERS, changes), servers: changed(SERVERS, changes), master: "m", value: 5, acknowledged: 5, refused: 0, token: null, cuts: [], delays: [], ...rest });
const [HOLDS, FROZEN, OWNED] = [{ holds: true }, { holds: true, state: "paused" }, { owner: "w1", expires: 12 }];

test("a lock's caption names the worst trouble, or else the latest news", () => each([
  [{}, [], /^The workers take turns/], [{ m: OWNED }, [], /take turns/], [{ m: { owner: "w1" } }, [], /^Nobody is working/], [{ m: OWNED, w1: { state: "killed" } }, [], /^Nobody is working/],
  [{ m: OWNED, w1: FROZEN }, [], /TTL keeps draining/], [{ w1: FROZEN }, [event(0, "w2", "acquire"), event(1, "w1", "acquire"), event(11, "w2", "acquire")], /^The key is gone/], [{ w1: FROZEN }, [event(10, "w2", "acquire")], /^Another worker/],
  [{ m: OWNED, w1: HOLDS, w2: HOLDS }, [], /^Two holders.* tells w2/], [{ w1: HOLDS, w2: HOLDS, w3: HOLDS }, [], /^Three holders/], [{ m: { state: "killed" }, w1: FROZEN }, [], /^m doesn't answer/],
  [{ w1: { state: "killed" }, w2: { state: "killed" }, w3: { state: "paused" } }, [], /^No worker is running/], [{ w1: { state: "killed" } }, [], /take turns/],
  [{}, [event(1, "w1", "refused", "tried")], /^w1 tried\. There were two/], [{ m: OWNED, w1: FROZEN }, [event(8, "w1", "refused")], /TTL keeps/], [{ m: OWNED, w1: FROZEN }, [event(9, "w1", "refused")], /turned the old one/],
  [{}, [event(9, "w2", "write"), event(9, "w1", "overwrite", "wrote")], /^w1 wrote\. The lock didn't/], [{}, [event(9, "w1", "overwrite"), event(9.5, "w2", "write")], /carry on/], [{}, [event(9.2, "w1", "overwrite"), event(9.5, "w2", "write")], /didn't protect/],
  [{}, [event(9, "w1", "refused"), event(9.5, "database", "fencing", "off")], /take turns/],
  [{}, [event(9, "w1", "overwrite"), event(9.5, "w2", "freeze")], /take turns/], [{}, [event(10, "r", "failover")], /taking over/], [{}, [event(9, "r", "failover")], /take turns/], [{}, [event(9, "m", "failover")], /^m is the new master\.$/], [{}, [event(8, "m", "failover")], /take turns/],
], (changes, events, caption) => match(lockCaption(lock(changes), events, 10, [{ time: 9 }, { time: 10 }]).caption, caption)));

test("a lock's nodes show who holds it, for how long, and the counter", () => each([
  [{ m: OWNED, w1: { ...HOLDS, read: 0 }, w2: { state: "killed" }, w3: { state: "paused" }, r: { owner: "worker-1:55" } }, {}, "", "holder · read 0 teal|crashed muted|frozen muted|w1, no TTL|worker-1, no TTL|counter 5 teal", ["w1 teal"]],
  [{ m: { ...OWNED, state: "killed" }, w1: HOLDS }, { token: 8, value: 4 }, "", "holder · token 7 red|waiting muted|waiting muted|down|no lock|counter 4 · token 8 red", ["w1 red"]],
  [{}, { value: 4 }, "w2", "waiting muted|outdated write red|waiting muted|no lock|no lock|counter 4, not 5 red", ["w2 red overwrites"]],
  [{ w2: { ...HOLDS, since: 10 } }, {}, "w2", "waiting muted|holder teal|waiting muted|no lock|no lock|counter 5 teal", ["w2 teal"]],
], (changes, rest, overwriter, expected, writers) => {
  const { nodes, links } = lockNetwork(lock(changes, rest), 3, 10, overwriter);
  equal(lines(nodes, "status", "tone").join("|"), expected);
  deepEqual(lines(links.filter((/** @type {any} */ { b }) => b === "database"), "a", "tone", "note"), writers);
  deepEqual([lines(nodes.slice(3, 5), "role", "detail"), nodes[3].timer, nodes[4].timer], [["master master", "replica replica"], changes.m === OWNED ? { since: 9, seconds: 3, label: "w1," } : undefined, undefined]);
}));

test("the database shows its latest write, and strikes out the one that it overwrote", () => each([
  [undefined, true, []], [[["w1", 0]], true, ["w1 0→1 held"]], [[["w1", 0], ["w2", 1]], true, ["w2 1→2 held"]],
  [[["w1", 0], ["w2", 0]], true, ["w1 0→1 missing overwritten", "w2 0→1 stale outdated"]], [[["w1", 4], ["w2", 2]], false, ["w1 4→5 missing", "w2 2→3 stale"]],
], (writes, hasRoom, tags) => deepEqual(lines(writeTags(lock({}, { writes }), hasRoom), "name", "state", "note").map((line) => line.trim()), tags)));

test("losses, overwrites and new keys belong to their own moment", () => {
  deepEqual([1, 2, 3, 4].map((time) => lossMark([[1, 2], [2, -1], [3, 0]], time)?.label), ["2 lost", "1 restored", undefined, undefined]);
  deepEqual([0.9, 1, 1.9, 2].map((now) => overwriterAt([event(1, "w1", "overwrite"), event(1, "w2", "write")], now)), ["", "w1", "w1", ""]);
  const owners = (/** @type {number} */ time, /** @type {any[]} */ delays) => lines(withNewestKey({ time, state: lock({ w2: HOLDS }, { delays }) }, 3).servers, "owner", "expires");
  deepEqual([owners(0, []), owners(1, []), owners(0, [["w2", "m", 1]])], [["w2 3", ""], ["", ""], ["", ""]]);
  deepEqual(holdSpans([["a", 0, 1, true], ["b", 1, 2, true]]).length, 2);
  for (const width of [340, 1000]) {
    const { places, height } = lockLayout(lock(), width);
    assertRising(0, ...["m", "w1", "database"].map((name) => places.get(name).x), width);
    for (const column of [["w1", "w2", "w3"], ["m", "database", "r"]]) assertRising(0, ...column.map((name) => places.get(name).y), height);
  }
});

test("a lock's lanes grow until now, from just before the first job", async () => {
  const meta = { ttl: 3, holds: [["w1", 3, 6, true], ["w2", 5, null, true]], losses: [[6, 2]], expiries: [[1, "w2"], [5, "w1"]] };
  const events = [event(1, "w1", "kill"), event(2, "w1", "freeze", "freezes"), event(4, "w1", "write"), event(6, "w1", "overwrite"), event(6, "w1", "resume", "wakes up")];
  const view = await mount("locks", [lock(), lock()], { times: [0, 12], meta, events, now: 8 });
  deepEqual([view.run.start, lines(view.run.marks, "label", "brief")], [2, ["w1 freezes freeze", "w1's lock expires", "2 lost", "w1 wakes up wake up"]]);
  const [second, bars] = [boxOf(view.one(".rl-lane rect")).width / 10, view.all(".rl-strip > rect[data-tone]")];
  deepEqual(bars.map((bar) => `${bar.dataset.tone} ${Math.round(boxOf(bar).width / second)}`), ["teal 3", "teal 3", "red 1", "red 1"]);
  deepEqual(bars.map((bar) => boxOf(bar).y), [0, 1, 0, 1].map((at) => boxOf(view.all(".rl-lane rect")[at]).y));
  deepEqual([4, 5].map((now) => view.seek(1, now).find("two holders", "span").style.visibility), ["hidden", ""]);
});

test("a lock's counts wait until they have something to say", () => each([
  [{ acknowledged: 0, value: 0 }, ""], [{}, "5 increments acknowledged"], [{ refused: 1 }, "5 increments acknowledged, 1 refused"], [{ value: 3 }, "5 increments acknowledged, 2 lost"],
], async (counts, text) => equal((await mount("locks", [lock({}, counts)], { meta: { ttl: 3 } })).one(".rl-tally div").textContent, text)));

test("a simple opening shows the lock on its master, and leaves the replica for later", async () => {
  await each([[true, "m", ["m lock in Redis"]], [true, "r", ["r lock in Redis"]], [false, "m", ["m", "r"]]], async (isSimple, master, servers) => {
    const view = await mount("locks", [lock({}, { master })], { meta: { ttl: 3 }, opening: { isSimple } });
    deepEqual(lines(view.picture.nodes.slice(3, -1), "name", "title"), servers);
  });
});

test("a local copy is stale once its invalidation is overdue", () => each([
  [{}, [], "held", "m up"], [{ copy: null, stale_since: 0 }, [], "missing", "m up"], [{ stale_since: 0.9, awaits_invalidation: true }, [], "held", "m up"], [{ stale_since: 0, server: "r" }, [], "stale", "r up"],
  [{ stale_since: 0, awaits_invalidation: true }, [], "stale", "m up missed invalidation"], [{ stale_since: 0, awaits_invalidation: true }, [["p", "m", 1]], "stale", "m up +1 s"], [{ server: null }, [], "held", "m down"],
], async (process, delays, tag, link) => {
  const nodes = [{ name: "m", state: "running", price: "2" }, { name: "r", state: "paused", price: null }, { name: "sentinel-1", state: tag === "held" ? "running" : "killed" }];
  const view = await mount("two-level", [{ master: "m", caption: "", cuts: [], delays, nodes, processes: [{ name: "p", server: "m", copy: "1", stale_since: null, ...process }] }], { times: [1], width: 340 });
  deepEqual([view.node("p").keys[0].state, view.node("p").bodyTone, lines(view.picture.links, "b", "state", "note")[0]], [tag, tag === "stale" ? "red" : undefined, link]);
  deepEqual(view.picture.nodes.slice(1, 4).map(({ role, state, status, keys = [] }) => [role, state, status, ...lines(keys, "state")].filter(Boolean).join(" ")), ["master running held", "replica paused missing", tag === "held" ? "sentinel running" : "sentinel down down"]);
  const { places, height } = view.picture.layout(340);
  assertRising(0, ...["p", "m", "r"].map((name) => places.get(name).x), 340);
  assertRising(0, ...["p", "m", "sentinel-1"].map((name) => places.get(name).y), height);
}));

test("a link bends within a row of servers, and on a long way past the others", async () => {
  const bends = async (/** @type {any[]} */ nodes, width = 900) => (await show({ nodes }, { width })).picture.links.map((/** @type {any} */ { bend }) => bend > 0);
  deepEqual([await bends([CACHE], 1200), await bends([CACHE, REPLICA])], [[false], [false, true]]);
  deepEqual(await bends([..."abc"].map((name) => ({ ...CACHE, name }))), [false, false, true]);
});
