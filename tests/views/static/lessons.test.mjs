// The numbers and verdicts of the views that belong to one lesson.

import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, draw, elementsIn, event, fire, framesOf, linksOf, load, numbersIn, statuses, svg, textsIn, withClass } from "./stage.mjs";

const { textWidth } = await load("kit.js");

test("durability says what each kind of failure would lose", async () => {
  const show = (/** @type {object} */ state) => draw("durability", { frames: framesOf({ acknowledged: 100, cached: 90, stored: 60, ...state }), meta: { fault: "kill -9" } });
  const running = await show({});
  assert.match(running.caption, /could lose the writes that aren't on disk yet, and even kill -9 would lose some\./);
  assert.deepEqual(running.texts.slice(1, 6), ["In Redis's memory: 100", "In the page cache: 90", "10 not here yet", "On disk: 60", "40 not here yet"]);
  assert.match((await show({ cached: 100, stored: 101 })).caption, /All writes are on disk\.$/);
  const { caption, verdict } = await show({ over: true, lost: 8 });
  assert.match(caption, /back with 100 of its 108 writes\. 8 acknowledged writes/);
  assert.deepEqual([verdict, (await show({ over: true, lost: 0 })).verdict], ["bad", "good"]);
});

test("stale reads are shown beside the prediction", async () => {
  const state = { lag: 0.05, rate: 2, stale: 19, reads: 200, total: 0.095, expected: 0.1, age: 0.02, share: 0, recent: "01" };
  const { caption, texts } = await draw("stale", { frames: framesOf(state), meta: { replica: "r" } });
  assert.match(caption, /^With 50 ms of lag and 2 writes .* 19 of 200 reads from the replica were stale: 9\.5%, where the formula predicts 10%\. .* 20 ms out/);
  assert.deepEqual(texts.slice(1, 3), ["9.5% stale", "10% predicted"]);
});

test("a scan is judged by the hit rate's lowest point, unless it overlaps an earlier action", async () => {
  const cache = { up: true, keys: "cm.", useful: 1, other: 0, evicted: 4, scan_left: 0, hit_rate: 80, control_values: { policy: "allkeys-lru", room: 3 } };
  const after = (/** @type {number} */ lowest, overlaps = false) => draw("eviction", { frames: framesOf({ ...cache, scan_result: { before: 80, lowest, overlaps } }) });
  assert.match((await after(65)).caption, /fell from 80% to 65%/);
  assert.deepEqual([(await after(65)).verdict, (await after(66)).verdict], ["bad", "good"]);
  assert.match((await after(79, true)).caption, /still recovering from an earlier action/);
  assert.ok(!(await after(79, true)).verdict);
  const old = await draw("eviction", { frames: framesOf(cache, { ...cache, scan_left: 9 }, cache) });
  assert.match(old.caption, /^Once memory is full/);
  const events = [event(0, "m", "config", "noeviction"), event(0, "job", "scan")];
  const full = await draw("eviction", { frames: framesOf({ ...cache, scan_left: 9, rejected: 1, control_values: { policy: "noeviction", room: 3 } }), events, meta: { scan_keys: 800 } });
  assert.match(full.caption, /^A batch job reads 800 .* OOM/);
  assert.deepEqual(["noeviction", "scan"].map((label) => textsIn(full.stage, "text").includes(label)), [false, true]);
});

test("a benchmark run is compared with the end of the first", async () => {
  const report = (/** @type {number} */ run, /** @type {number} */ rps) => {
    const total = { rps, p50: 0.5, p95: 2, p99: 4, max: 1500 };
    return { ...total, run, total, elapsed: 1, errors: 3, histogram: [[30, 7]] };
  };
  const meta = { runs: [{ label: "plain" }, { label: "pipelined" }], buckets_a_decade: 10 };
  const { caption, stage } = await draw("benchmark", { frames: framesOf(report(0, 1), report(0, 8000), report(1, 20_000)), meta });
  assert.equal(caption, "Run 2 (pipelined) handles 20 k requests per second overall, 2.5 times as many as run 1. Requests that failed: 3. Median latency is 500 µs.");
  assert.deepEqual(textsIn(stage, "td").slice(8), ["2", "pipelined", "20,000", "500 µs", "2 ms", "4 ms", "1.5 s", "3"]);
  assert.deepEqual(textsIn(stage, "title"), ["7 requests from 1 ms"]);
});

test("a rate keeps a promise that it reaches, and the reader can lower the promise", async () => {
  const run = (/** @type {string} */ label, /** @type {number} */ rate) => ({ label, rate, clients: 1, payload: 3, network_ms: 0 });
  const { caption, stage } = await draw("rates", { frames: framesOf(run("plain", 8000), run("far", 2000)) });
  assert.equal(caption, "far: the same server handles 2,000 requests per second, 25% of what the benchmark printed.");
  assert.ok(withClass(stage, "rl-rates-shortfall"));
  const [input] = elementsIn(stage, "input");
  fire(Object.assign(input, { value: 25 }), "input");
  assert.equal(withClass(stage, "rl-rates-shortfall"), undefined);
});

test("a space-time diagram names the roles of its columns", async () => {
  const message = { kind: "message", source: "a", target: "b", sent: 0, delivered: 0.001, text: "PING", tone: "request", category: "request" };
  const { stage } = await draw("spacetime", { frames: framesOf(message), meta: { hosts: ["a", "b"], roles: { b: "master" } } });
  assert.deepEqual([...withClass(stage, "rl-hosts").children].map((/** @type {any} */ { textContent }) => textContent), ["a", "bmaster"]);
});

test("the table of cache sizes shows miss ratios as percentages", async () => {
  const { stage } = await draw("cache-size", { frames: framesOf({ points: [[1, 1], [1000, 0.125]], rows: [[1000, 0.125]] }) });
  assert.deepEqual(textsIn(stage, "td"), ["1,000", "12.5%"]);
});

test("a prediction is right within its tolerance, on both sides", async () => {
  const said = async (/** @type {unknown} */ guess, meta = {}) =>
    (await draw("check", { frames: framesOf({}), meta: { choices: [], answer: 100, shown: "100", tolerance: 0.25, guess, ...meta } })).texts[0];
  assert.deepEqual(await Promise.all([74, 75, 125, 126].map((guess) => said(guess))), ["not quite", "right", "right", "not quite"]);
  assert.deepEqual([await said(0, { answer: 0 }), await said("a", { choices: ["a", "b"], answer: "b" })], ["right", "not quite"]);
});

test("two sliders select one outcome of their grid", async () => {
  const sliders = [{ label: "x", texts: ["0", "1"], start: 1 }, { label: "y", texts: ["0", "1", "2"], start: 1 }];
  const outcomes = ["00", "01", "02", "10", "11", "12"].map((sentence) => ({ sentence, marks: [] }));
  const { stage } = await draw("slider", { frames: framesOf({}), meta: { sliders, outcomes } });
  assert.deepEqual([textsIn(stage, "p"), textsIn(stage, "dd")], [["11"], ["01"]]);
});

test("a slider's bars share one scale, which has round ticks", async () => {
  const { markPicture } = await load("slider-marks.js");
  const bar = (/** @type {number} */ value) => [{ kind: "bar", label: "", text: "", start: 40, value }];
  const picture = markPicture([bar(50), bar(151)], { unit: "ms" });
  picture.show(bar(50));
  assert.deepEqual([elementsIn(picture.element, "i")[0].getAttribute("style"), textsIn(picture.element)], [`left:${(40 / 191) * 100}%;width:${(50 / 191) * 100}%`, ["0", "50", "100", "150 ms"]]);
});

test("an incident's alert is red for symptoms, and amber for a warning", async () => {
  const { alertTone } = await load("kind-incident.js");
  const states = [{ phase: "earlier" }, { phase: "checking", has_symptoms: true }, { has_symptoms: true, is_firing: true }, { is_firing: true }, {}];
  assert.deepEqual(states.map(alertTone), ["muted", "blue", "red", "amber", "teal"]);
});

test("the database shows its busy workers and its queue", async () => {
  const { databaseParts } = await load("application-database.js");
  const { applicationLayout } = await load("application-layout.js");
  const picture = svg("g", {}, databaseParts({ workers: 24, busy: 6, queued: 30, abandoned: 4, limit: 50, capacity: 100 }, applicationLayout(["r"], 900), true));
  assert.deepEqual(textsIn(picture), ["queue, limit 50", "30 waiting, 4 for users who left", "database", "6 of 24 busy"]);
  assert.equal(elementsIn(picture, "circle[class*=busy]").length, 3);
});

const { holdSpans, lockNetwork, lockCaption, withNewestKey } = await load("locks-model.js");
/** @type {(changes?: any) => any} */
const lockOf = (changes) => ({
  master: "m", value: 7, acknowledged: 9, token: null, cuts: [], delays: [],
  workers: changed([{ name: "worker-1", state: "running", holds: true, since: 0, read: 7 }, { name: "worker-2", state: "running", holds: false }], changes),
  servers: [{ name: "m", is_master: true, state: "running", owner: "worker-1:42", expires: 5 }, { name: "r", state: "running" }],
});

test("a lock's holder is stale from the moment its key expires", () => {
  const frozen = lockOf({ "worker-1": { state: "paused" } });
  assert.match(lockCaption(lockOf(), [], 1).caption, /^The workers take turns/);
  assert.match(lockCaption(frozen, [], 4.9).caption, /TTL keeps draining/);
  assert.match(lockCaption(frozen, [], 5).caption, /^The key is gone/);
  assert.match(lockCaption(frozen, [event(5.1, "worker-2", "acquire")], 5.1).caption, /became a second holder/);
  assert.match(lockCaption(lockOf({ "worker-2": { holds: true } }), [], 1).caption, /^Two holders.* Nobody tells worker-2/);
  assert.match(lockCaption(lockOf({ "worker-1": { holds: false, state: "killed" } }), [], 1).caption, /the key says "worker-1"/);
  const network = lockNetwork(frozen, 3, 4);
  assert.deepEqual(statuses(network), { "worker-1": "frozen · read 7", "worker-2": "waiting", m: "worker-1,", r: "no lock", database: "counter 7" });
  assert.deepEqual([network.nodes[2].timer.since, network.nodes[4].tone], [2, "red"]);
});

test("the master shows a new holder's key before the next poll", () => {
  const state = lockOf({ "worker-1": { holds: false }, "worker-2": { holds: true, since: 6 } });
  assert.deepEqual([6.03, 6.1].map((time) => statuses(lockNetwork(withNewestKey({ time, state }, 2), 2, time)).m), ["worker-2,", "no lock"]);
});

test("a failover's caption names the new master, and says what became of the lock", () => {
  /** @type {(failover?: object) => string} */
  function captionWith(failover) {
    const state = { ...lockOf(), master: "r", failover };
    Object.assign(state.servers[1], { is_master: true, owner: "worker-1:42", expires: 5 });
    return lockCaption(state, [event(1, "r", "failover")], 2, [{ time: 1, state }]).caption;
  }
  assert.match(captionWith({ holder: "worker-1", has_copy: true }), /^r is the new master.* worker-1's key, so the lock survived/);
  assert.match(captionWith({ holder: "worker-1", has_copy: false }), /that lock was lost/);
  assert.match(captionWith({ holder: "", has_copy: false }), /No worker held the lock/);
  assert.equal(captionWith(), "r is the new master.");
});

test("a failover has a caption before the next poll shows it", () => {
  assert.equal(lockCaption({ ...lockOf(), master: "r" }, [event(1, "r", "failover")], 1).caption, "The replica is taking over.");
});

test("an overwrite stays in the caption until the next freeze", () => {
  const events = [event(1, "worker-1", "overwrite", "wrote 7"), event(4, "worker-1", "refused")];
  assert.deepEqual([0.9, 1, 2.9, 3, 4].map((now) => lockCaption(lockOf(), events, now).verdict), [undefined, "bad", "bad", "bad", "good"]);
  assert.match(lockCaption(lockOf({ "worker-1": { state: "paused" } }), [events[0], event(2, "worker-1", "freeze")], 2).caption, /^worker-1 is frozen/);
  const [before, after] = [1, 2].map((now) => lockCaption(lockOf(), [events[0], event(2, "worker-2", "write")], now, [{ time: 1 }]).caption);
  assert.match(before, /^worker-1 wrote 7/);
  assert.match(after, /^The workers carry on.* the counter stays too low by 2,/);
  assert.deepEqual(lockCaption({ ...lockOf(), acknowledged: 10, value: 8 }, events, 2), lockCaption(lockOf(), events, 1));
});

test("the lock view counts the increments that the counter lacks as lost", async () => {
  const { totals } = await draw("locks", { frames: framesOf({ ...lockOf(), refused: 1 }), meta: { ttl: 3 } });
  assert.equal(totals.at(-1), "9 increments acknowledged, 1 refused, 2 lost");
});

test("a server's caption has the cost of a key, and says how it copes with maxmemory", async () => {
  const empty = { up: true, keys: 0, used: 1000, clients: 1, ops: 0, evicted: 0, refused: 0 };
  const after = async (/** @type {object[]} */ ...changes) => (await draw("server", { frames: framesOf(empty, ...changes.map((each) => ({ ...empty, ...each }))) })).caption;
  const full = { keys: 100, used: 9700, limit: 10_000 };
  assert.match(await after({ keys: 100, used: 8000 }), /grown by about 70 bytes per key/);
  assert.match(await after({ keys: 99, used: 8192 }), /holds 99 keys and uses 8 KiB\.$/);
  assert.match(await after({ keys: 200, used: 9000 }, {}), /With 200 keys .* 40 bytes per key/);
  assert.match(await after({ ...full, used: 9699, refused: 3 }), /grown by about/);
  assert.match(await after({ ...full, refused: 3 }), /refused 3 commands/);
  assert.match(await after({ ...full, refused: 3 }, { ...full, refused: 3, evicted: 5 }), /evicted 5 keys/);
  assert.match(await after({ ...full, evicted: 5 }, { ...full, refused: 3, evicted: 5 }), /refused 3 commands/);
});

test("the dashboard reads each gauge from the frame on show", async () => {
  const { dashboard } = await load("application-charts.js");
  const state = { database: { capacity: 500 }, hit_rate: 0.876, queries: 1234, p99: 0.012_34, failure_rate: 0.004 };
  const frames = framesOf(state, { ...state, hit_rate: null, failure_rate: 0 });
  assert.deepEqual([0, 1].map((index) => dashboard(frames, index, [], 900).description), [
    "Hit rate: 88%, Queries: 1,234/s, Latency p99: 12 ms, Failures: <1%",
    "Hit rate: no data, Queries: 1,234/s, Latency p99: 12 ms, Failures: 0%",
  ]);
});

test("a chart's marks are named after their events, and none is drawn without its label", async () => {
  const { marksOf, placeMarks } = await load("application-charts.js");
  const events = [event(1.0004, "m", "kill"), event(2, "s", "voted"), event(3, "s", "+promoted-slave"), event(4, "", "drop"), event(4, "", "heal")];
  assert.deepEqual(marksOf({ events, meta: { marks: [1, 2, 3, 4, 4] } }), [{ time: 1, label: "crash" }, { time: 3, label: "new master" }, { time: 4, label: "heal" }]);
  const placed = placeMarks([20, 100, 101, 102, 199].map((x) => ({ x, label: "flush" })), 0, 200);
  assert.deepEqual(placed.map((/** @type {{x: number}} */ { x }) => x), [199, 102, 20]);
  for (const { x, from } of placed) assert.ok(from >= 0 && from <= x && from + textWidth("flush") <= 200);
});

test("the database's queue is drawn only around a backlog, or with a limit", async () => {
  const { hasQueue } = await load("application-database.js");
  const frames = framesOf(...[0, 2, 0, 0, 9, 0, 0, 0].map((queued) => ({ database: { workers: 2, queued, limit: null } })));
  assert.deepEqual(frames.map((_, index) => Number(hasQueue(frames, index))), [0, 0, 1, 1, 1, 1, 1, 0]);
  assert.ok(hasQueue(framesOf({ database: { workers: 2, queued: 0, limit: 5 } }), 0));
});

test("requests line up behind a named command", async () => {
  const { lineParts } = await load("application-database.js");
  const { applicationLayout } = await load("application-layout.js");
  const picture = svg("g", {}, lineParts({ command: "KEYS *", waiting: 30 }, applicationLayout(["r"], 900)));
  assert.deepEqual([textsIn(picture), elementsIn(picture, "path").length], [["KEYS *", "30 waiting"], 30]);
});

test("a failed delete is drawn with the database's value and the stale copy", async () => {
  const { rowParts } = await load("application-row.js");
  const { applicationLayout } = await load("application-layout.js");
  const nodes = [{ name: "r", role: "master", state: "running" }];
  const textsOf = (/** @type {object} */ state) => textsIn(svg("g", {}, rowParts({ time: 0, state: { nodes, ...state } }, applicationLayout(["r"], 900), 900, true)), "text");
  const followed = { tea: { r: { value: "$10" }, database: { value: "$11" } } };
  assert.deepEqual(textsOf({ followed, failed_delete: "tea" }), ["tea", "$10", "stale", "tea", "$11", "DEL tea failed"]);
  assert.deepEqual(textsOf({}), []);
});

test("the on-call game shows the queue, but keeps its explanation for the debrief", async () => {
  const state = {
    nodes: [{ name: "r", role: "master", state: "running", keys: 3, hits: 0, misses: 0 }], cuts: [], delays: [], status: "", rate: 50,
    database: { workers: 2, busy: 2, queued: 30, abandoned: 20, limit: 100, capacity: 10 },
    totals: { arrived: 0, served: 0, failed: 0, queries: 0, rows: 0, refused: 0, stale: 0 },
    hit_rate: 0, queries: 9, p99: 1, failure_rate: 1, caption: "The cause.", verdict: "bad", alert: "Requests fail.", left: 9,
  };
  const debrief = { outcome: "gave up", headline: "", cause: "", steps: [], parallel: "", incidents: [] };
  const shown = async (/** @type {object} */ meta) => {
    const { caption, texts } = await draw("on-call", { frames: framesOf(state), meta });
    return [caption, texts.find((/** @type {string} */ text) => text.startsWith("30 waiting"))];
  };
  assert.deepEqual([await shown({}), await shown({ debrief })], [["", "30 waiting"], ["The cause.", "30 waiting, 20 for users who left"]]);
});

test("a worker that has overwritten another's work stands out for a moment", async () => {
  const { overwriterAt } = await load("locks-model.js");
  assert.deepEqual([2.9, 3, 4].map((now) => overwriterAt([event(3, "worker-2", "overwrite")], now)), ["", "worker-2", ""]);
  const shown = statuses(lockNetwork(lockOf(), 3, 4, "worker-2"));
  assert.deepEqual([shown["worker-2"], shown.database], ["outdated write", "counter 7, not 9"]);
});

test("an application shows the requests that wait for anything but the database", async () => {
  const { applicationStatus } = await load("kind-application.js");
  const statusOf = (/** @type {number} */ arrived, queued = 0, stale = 0) => applicationStatus({
    status: "cache-aside", rate: 200, database: { busy: 2, queued }, totals: { arrived, served: 90, failed: 10, stale },
  }).status;
  assert.deepEqual([statusOf(108), statusOf(142), statusOf(142, 40)], ["cache-aside", "cache-aside · 40 waiting", "cache-aside"]);
  assert.deepEqual([statusOf(142, 0, 3), statusOf(108, 0, 3)], ["cache-aside · 40 waiting", "cache-aside · 3 stale so far"]);
});

test("a dot starts whenever its counter passes a multiple of the unit", async () => {
  const { dotsInFlight } = await load("application-flows.js");
  assert.deepEqual(dotsInFlight(framesOf(0, 40, 40), 0, Number, { now: 0.75, unit: 10, seconds: 1 }), [0.5, 0.25, 0]);
});

test("gossip counts only the opinions of other nodes that run", async () => {
  const show = (/** @type {string[]} */ how, /** @type {number[]} */ silent) => draw("gossip", {
    frames: framesOf({ how, silent, sent: [], rate: 1, ages: how.map(() => [25, 25, 25, 25]) }), meta: { names: ["a", "b", "c", "d"], founders: 3, timeout: 4, most: 2 },
  });
  assert.equal((await show(["-sss", "s-pp", "sp-p", "xpp-"], [0])).caption, "a is frozen. A majority agreed about a, so FAIL was broadcast. Nodes that get no PONG suspect a (PFAIL). 1 of 3 nodes has marked a as FAIL.");
  assert.equal((await show(["-ppp", "p-p.", "pp-.", "ppp-"], [])).caption, "1 of 3 nodes knows about d so far.");
  assert.match((await show(["-ppp", "p-pp", "xp-p", "xpp-"], [0, 1])).caption, /^a and b are frozen\. A majority agreed about a, .* No running node suspects b yet/);
  const calm = await show(["-gpp", "p-pp", "pp-p", "ppp-"], []);
  assert.match(calm.caption, /^All 4 nodes .* for 2 s\.$/);
  assert.ok(calm.texts.includes("a's view of b: latest PONG 2.5 s ago, learned through gossip"));
});

test("a sequence diagram keeps the latest rows, and room for the next steps", async () => {
  const rows = ["GET k -> nil", "SET k", "DEL k"].map((text) => ["reader", "cache", text]);
  const { texts } = await draw("sequence", { frames: framesOf({ lanes: ["reader", "cache"], rows, next: [rows[0]], caption: "a -> b" }), meta: { rows: 3 } });
  assert.deepEqual(texts, ["a → b", "reader", "cache", "SET k", "DEL k", "next: GET k → nil"]);
});

test("a sequence diagram's text alternative says who called what, and what it returned", async () => {
  const rows = [["reader", "cache", "GET k -> nil"], ["writer", "cache", "DEL k"]];
  const state = { lanes: ["reader", "writer", "cache"], rows, next: [["reader", "cache", "SET k"]], holds: { cache: ["empty", "muted"] }, caption: "" };
  const { stage } = await draw("sequence", { frames: framesOf(state), meta: { rows: 3 } });
  assert.equal(elementsIn(stage, "svg")[0].getAttribute("aria-label"), "cache: empty. reader: GET k returns nil. writer: DEL k. next for reader: SET k");
});

test("a sequence diagram's arrows point at the called lane, and a stale row is red", async () => {
  const rows = [["reader", "cache", "GET k"], ["writer", "cache", "SET k", "stale"]];
  const { stage } = await draw("sequence", { frames: framesOf({ lanes: ["reader", "cache", "writer"], rows, caption: "" }), meta: { rows: 2 } });
  const heads = elementsIn(stage, "path").filter((path) => path.getAttribute("d").endsWith("z"));
  const [first, second] = heads.map((head) => numbersIn(head, "transform"));
  assert.deepEqual([first[0], first[2], second[2], first[1] < second[1]], [second[0], 0, 180, true]);
  assert.deepEqual(heads.map((head) => head.getAttribute("style")), ["fill: var(--rl-blue)", "fill: var(--rl-red)"]);
});

test("a call that is too long for a sequence diagram keeps its reply", async () => {
  const { shorten } = await load("kind-sequence.js");
  const cases = [["SET product:1 lease:3ba449c10218 NX EX 10 → OK", "SET product:1 lease:3ba449c10… NX EX 10 → OK"], ["DEL a b c d e f g h i j → 10", "DEL a b c d e … → 10"]];
  for (const [whole, short] of cases) assert.equal(shorten(whole, textWidth(short) + 1), short);
});

test("an application's Sentinels share a row with its servers only if all of them fit", async () => {
  const { applicationLayout } = await load("application-layout.js");
  const names = ["r1", "r2", "s1", "s2", "s3"];
  const topRow = (/** @type {number} */ width) => {
    const { places } = applicationLayout(names, width, 3);
    return names.filter((name) => places.get(name).y === places.get("s3").y);
  };
  assert.deepEqual([topRow(334), topRow(900)], [["s1", "s2", "s3"], names]);
  assert.ok(applicationLayout(names, 334, 3).places.get("r2").room > textWidth("replica · 1,000 keys"));
});

test("a typed command is encoded with its lengths in bytes", async () => {
  const { stage } = await draw("wire", { frames: framesOf({ side: "request", size: 0, segments: [] }) });
  Object.assign(elementsIn(stage, "input")[0], { value: 'SET "é b" \'\'', select() {} });
  fire(elementsIn(stage, "form")[0], "submit");
  const typed = withClass(stage, "rl-talk").children[1];
  assert.equal(textsIn(typed, "button").join("").replaceAll("\\r\\n", "|"), "*3|$3|SET|$4|é b|$0||");
  assert.equal(textsIn(typed, "span")[1], "29 bytes");
});

test("a lock's links show cuts and crashes, but a frozen worker stays connected", () => {
  const state = { ...lockOf({ "worker-1": { state: "paused" }, "worker-2": { state: "killed" } }), cuts: [["r", "m"]] };
  assert.deepEqual(linksOf(lockNetwork(state, 3, 4)), ["worker-1 m up", "worker-2 m down", "m r cut", "worker-1 database up"]);
});

test("a job is shared only while another worker holds the lock too", () => {
  const spans = holdSpans([["c", 0, 1, false], ["a", 1, null, true], ["b", 3, 4, true], ["c", 5, 6, true]]);
  assert.deepEqual(spans.map((/** @type {object} */ span) => Object.values(span).join(" ")), [
    "c 0 1 false", "a 1 Infinity false", "b 3 4 false", "c 5 6 false", "a 3 4 true", "a 5 6 true", "b 3 4 true", "c 5 6 true",
  ]);
});
