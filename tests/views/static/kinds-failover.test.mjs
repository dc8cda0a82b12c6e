// The views of a failover: its introduction, by hand, across a partition, and in Sentinel labs.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { assertRising, browser, changed, each, enter, event, fire, lines, load, mount, page } from "./stage.mjs";

/** @typedef {import("./stage.mjs").Helper} Helper */
const { tiers } = await load("network-layout.js");
const { expectedAnswers } = await load("kind-partition.js");
const { cutCaption, partitionNetwork, partitionVerdict, twoSides } = await load("partition-model.js");

const REPLICA = { state: "running", role: "replica", follows: "m", link: "up" };
const SERVERS = [{ ...REPLICA, name: "m", role: "master", follows: "" }, { ...REPLICA, name: "r1" }, { ...REPLICA, name: "r2" }];
const SENTINELS = ["s1", "s2", "s3"].map((name) => ({ name, state: "running", master: "m", quorum: 2, others: 2, failover: "", config_epoch: 0 }));
const [KILLED, PROMOTED] = [{ state: "killed" }, { role: "master", follows: "" }];
/** @type {Helper} */
const watched = (changes, rest) => ({
  master: "m", cuts: [], delays: [], clients: { "write-1": "client" }, writes: { acknowledged: 0, failed: 0, lost: 0 }, words: "Words.",
  nodes: changed(SERVERS, changes), sentinels: changed(SENTINELS, changes), ...rest,
});
/** @type {Helper} */
const span = (since, outcome, rest) => ({ writer: "write-1", since, until: since + 0.1, outcome, count: 1, node: "", detail: "", found: null, ...rest });

test("a failover of the first release is drawn from its own fields", () => each([[0, "writing"], [3, "writes fail"]], async (failed, client) => {
  const nodes = [{ name: "m", up: false, follows: "" }, { name: "r", up: true, follows: "m" }];
  const sentinels = ["watches", "suspects", "leads"].map((does, at) => ({ name: `s${at}`, does }));
  const view = await mount("failover", [{ master: "m", acknowledged: 5, failed, writes: false, words: "", nodes, sentinels }]);
  deepEqual(lines(view.picture.nodes, "role", "status"), [`client ${client}`, "master killed", "replica replica", "sentinel watching", "sentinel master down?", "sentinel leader"]);
}));

test("a live failover offers the cut only after a run without losses", () => each([["", 0, "", true], ["done", 0, "good", false], ["done", 2, "bad", true]], async (ending, lost, verdict, isHidden) => {
  const state = watched({}, { verdict: ending, checked: 1, writes: { acknowledged: 5, failed: 1, lost } });
  const view = await mount("failover", [state], { live: true, meta: { introduction: [] } });
  deepEqual([view.verdict, view.one(".rl-next-act").hidden, view.one(".rl-next-step"), view.node("client").status], [verdict, isHidden, undefined, "writing"]);
  view.press("Cut the network instead");
  deepEqual([view.calls, view.sent], [["follow"], [{ type: "press", control: "cut the network instead" }]]);
}));

test("a recorded failover hands over to the other act, which starts to play", async () => {
  const state = watched({}, { verdict: "done", checked: 1, writes: { acknowledged: 5, failed: 0, lost: 2 } });
  equal((await mount("failover", [state])).one(".rl-next-act"), undefined);
  page.document.body.innerHTML = '<div data-act="crash"><div></div></div><div data-act="cut" hidden><div></div></div>';
  const acts = [...page.document.body.children];
  const [crash, cut] = await Promise.all(acts.map((act) => mount("failover", [state], { meta: { open: 3 }, stage: Object.assign(act.firstChild, { checkVisibility: () => !act.hidden }) })));
  deepEqual([crash.one(".rl-next-act").hidden, cut.texts(".rl-next-act")], [false, ["Watch the crash again"]]);
  crash.press("Cut the network instead");
  deepEqual([acts.map(({ hidden }) => hidden), crash.calls, cut.calls], [[true, false], ["pause"], ["seek 3", "play"]]);
});

const INTRODUCTION = { open: 3, introduction: [["client", "master"], ["replica"], ["sentinel"]].map((roles, at) => ({ roles, name: `${roles[0]}s`, since: at + 0.5, words: `Step ${at}.` })) };

test("the introduction adds one kind of node at a time, each in its final place", async () => {
  const view = await mount("failover", Array(5).fill(watched()), { meta: INTRODUCTION, index: 0 });
  const [button, home] = [view.one(".rl-next-step"), view.picture.layout(900).places.get("m")];
  button.focus();
  await each([[0, 2, 1, "Step 0.", "Add replicas", "partial"], [2, 4, 3, "Step 1.", "Add sentinels", "partial"], [3, 7, 9, "Step 2.", "", "complete"], [4, 7, 9, "Words.", "", "over"]], (index, nodes, links, caption, next, phase) => {
    view.seek(index);
    deepEqual([view.picture.nodes.length, view.picture.links.length, view.caption, button.hidden ? "" : button.textContent, view.stage.dataset.introduction], [nodes, links, caption, next, phase]);
    equal(view.mounted.captionAt(view.recording.frames[index], index, index).caption, caption);
    ok(page.document.activeElement === (next ? button : view.stage));
    if (next) deepEqual([view.picture.layout(900).places.size, view.picture.layout(900).places.get("m")], [nodes, home]);
  });
  for (const playing of [false, true]) {
    view.seek(0).player.playing = playing;
    button.click();
  }
  deepEqual(view.calls, ["seekTime 3", "seekTime 1.5"]);
});

test("playback waits at the end of the introduction, unless it began there", () => each([
  [[[2, true], [3, true]], ["pause", "seek 3"]], [[[1, true], [2, true]], []], [[[3, true], [4, true]], []], [[[2, false], [3, true]], []], [[[2, true], [4, false]], []],
], async (moments, calls) => {
  const view = await mount("failover", Array(5).fill(watched()), { meta: INTRODUCTION, index: 0 });
  for (const [index, playing] of moments) {
    view.player.playing = playing;
    view.seek(index);
  }
  deepEqual(view.calls, calls);
}));

/** @type {Helper} */
const byHand = (changes, rest) => ({ nodes: changed(SERVERS, changes), client: "m", fault: null, silent: null, over: false, acknowledged: 5, failed: 0, lost: 0, downtime: 2, cuts: [], ...rest });
const OUTAGE = { fault: 1, silent: 1, failed: 3 };
const SEEN = { seen: { at: 2, offset: 1500, keys: 4, link: "down" } };

test("a failover by hand says what stands between the client and a master", () => each([
  [{}, { client: "" }, /^A master and its replicas/], [{}, {}, /^The client writes to m/], [{}, { fault: 1, cuts: [["m", "r1"]] }, /^One replica is cut off/], [{ m: KILLED }, {}, /^m is down/],
  [{ m: KILLED, r1: SEEN }, OUTAGE, /^m is down/], [{ m: KILLED, r1: SEEN, r2: SEEN }, OUTAGE, /^INFO replication/], [{ m: KILLED, r1: SEEN, r2: SEEN }, { ...OUTAGE, fault: 2 }, /^m is down/],
  [{ m: KILLED, r1: KILLED, r2: KILLED }, OUTAGE, /^No server is running/], [{ m: KILLED, r1: PROMOTED }, OUTAGE, /^r1 is a master now/],
  [{}, { ...OUTAGE, error: "connection refused" }, /^m is a master now/], [{}, { ...OUTAGE, error: "OOM" }, /gets no OK from it\. Its last write failed with “OOM”/],
  [{ m: KILLED }, { ...OUTAGE, client: "r1", error: "timeout" }, /last write timed out/], [{ m: KILLED }, { ...OUTAGE, client: "r1" }, /with READONLY/], [{ m: KILLED }, { ...OUTAGE, error: "timeout" }, /^m is down/],
  [{ m: KILLED, r1: PROMOTED, r2: { follows: "r1" } }, { fault: 1, failed: 3, client: "r1" }, /after 2\.0 s\. Replicas that follow r1: 1 of 1\.$/], [{ r1: PROMOTED }, { fault: 1, failed: 3, client: "r1" }, /^m is a master too/],
], async (changes, rest, caption) => match((await mount("byhand", [byHand(changes, rest)])).caption, caption)));

test("a failover by hand shows who is down, and the offsets that the reader has looked up", () => each([
  [{}, {}, 3, "writing muted|master blue|replica muted|replica muted", "Follows m"],
  [{ m: KILLED, r1: SEEN, r2: { state: "paused" } }, OUTAGE, 3, "failing 2.0 s amber|killed red|replica · offset 1,500 muted|frozen amber", "Follows m. INFO at 2.0 s: offset 1,500, 4 keys, link down"],
  [{ m: { ...KILLED, role: "" }, r1: { ...PROMOTED, seen: { ...SEEN.seen, link: "" } }, r2: KILLED }, { fault: 1, client: "r1" }, 6, "writing muted|killed red|master blue|killed red", "INFO at 2.0 s: offset 1,500, 4 keys"],
  [{ m: KILLED }, { fault: 1, over: true }, 3, "idle muted|killed red|replica muted|replica muted", "Follows m"],
], async (changes, rest, now, statuses, detail) => {
  const events = [event(0.5, "r2", "kill"), event(1, "r1", "cut"), event(1, "r2", "cut"), event(1, "m", "kill"), event(1.5, "m", "other"), event(2, "r1", "look"), event(3, "r2", "look")];
  const view = await mount("byhand", [byHand(), byHand(changes, rest)], { times: [0, now], events });
  equal(view.picture.nodes.map(({ timer, status, tone }) => `${timer?.label ?? status} ${tone}`).join("|"), statuses);
  deepEqual([view.node("r1").detail, view.node("m").role, view.node("r2").role, lines(view.picture.nodes, "tier")], [detail, "master", "replica", ["", "master", "replica", "replica"]]);
  deepEqual(lines(view.run.marks, "label"), ["kill", "cut", "kill", "investigate", "investigate"]);
}));

test("the scoreboard appears once a second run has ended", async () => {
  const runs = [1, 2].map((number) => ({ number, at: number, heir: "r1", downtime: number, failed: 3, lost: 0 }));
  const view = await mount("byhand", Array(3).fill(byHand()), { meta: { runs } });
  deepEqual([view.texts("tbody tr"), view.seek(1).texts("tr")], [["1r11.0 s30", "2r12.0 s30"], []]);
});

const KINDS = { client: "client", m: "master", r1: "replica", r2: "replica", s1: "Sentinel", s2: "Sentinel", s3: "Sentinel" };
const HOSTS = Object.entries(KINDS).map(([name, kind]) => ({ name, kind }));
/** @type {Helper} */
const sidesWith = (onB) => Object.fromEntries(HOSTS.map(({ name }) => [name, onB.split(" ").includes(name) ? "B" : "A"]));

test("a side fails over with a quorum, a majority and a replica, and writes with a client too", () => each([
  ["s3", {}, "side A,side A,neither,side A"], ["r1 s2 s3", {}, "side B,side B,side B,side A"], ["s2 s3", {}, "side B,side B,neither,side A"], ["r1 s3", { quorum: 1 }, "both,side A,neither,side A"],
  ["r1 s2 s3", { quorum: 3 }, "neither,side B,neither,side A"], ["r1 s2 s3", { voters: 4 }, "side B,neither,neither,side A"], ["client r1 s2 s3", {}, "side B,side B,side B,side B"], ["client", {}, "side A,side A,neither,neither"],
  ["client r1 s2 s3", { min_replicas: 1 }, "side B,side B,side B,neither"], ["client r1 r2 s2 s3", { min_replicas: 1 }, "side B,side B,side B,side B"],
], (onB, rules, expected) => equal(Object.values(expectedAnswers(HOSTS, sidesWith(onB), "m", { voters: 3, quorum: 2, min_replicas: 0, ...rules })).join(), expected)));

const ROUND = { sides: sidesWith("r1 s2 s3"), master: "m", outcome: null, answers: null, said: { A: "NOQUORUM" }, lost: null };
const SUSPECTS = { s2: { s_down: true } };
const AWAY = { count: 2, voters: 3, quorum: 2 };

test("a cut's caption says what the far side can do", () => each([
  [{}, {}, /Sentinels on side B get no reply/], [SUSPECTS, {}, /^The network is cut between sides/], [{ s3: { tilt: true } }, { obstacle: "Tilt." }, /^Tilt/], [{ s2: { o_down: true } }, { away: AWAY }, /which promotes a replica/],
  [{ s2: { failover: "wait_start" } }, { away: { ...AWAY, lacks: "replica" } }, /no replica to promote/], [SUSPECTS, { away: { ...AWAY, lacks: "quorum" } }, /short of the quorum/], [SUSPECTS, { away: { ...AWAY, lacks: "majority" } }, /not the majority/],
  [{ s2: KILLED, s3: KILLED }, {}, /^No Sentinel is running on side B/], [{ m: KILLED }, {}, /either side\.$/], [{ m: KILLED }, { master: "r1" }, /report r1 as the master\.$/], [{ r1: PROMOTED }, {}, /no Sentinel reports it/],
  [{ r1: PROMOTED, s2: { master: "r1" } }, {}, /split brain/], [{ r1: PROMOTED, s2: { failover: "select_slave" } }, { spans: [span(0, "failed")] }, /doesn't know\.$/],
], (changes, rest, caption) => {
  const state = watched(changes, rest);
  match(cutCaption(state, partitionNetwork(state, ROUND, rest.spans ?? [], 1).nodes, ROUND), caption);
}));

test("a partition of the first release is drawn from its hosts' words", () => {
  const words = ["writes", "no answer", "master", "replica of m", "m is up", "m is up", "m is down"];
  const state = { master: "m", hosts: HOSTS.map((host, at) => ({ ...host, word: words[at] })) };
  const { nodes } = partitionNetwork(state, ROUND, [], 0);
  deepEqual(lines(nodes.slice(0, 5), "role", "tier", "state", "status"), ["client client running writes", "master master down no answer", "master replica running master", "replica replica running replica", "sentinel sentinel running master up"]);
  const running = changed(nodes, { m: { state: "running" }, r1: { role: "replica" } });
  deepEqual(["s2", "s2 s3"].map((onB) => /get no reply/.test(cutCaption(state, running, { ...ROUND, sides: sidesWith(onB) }))), [true, false]);
});

test("each side has its own panel, and only data and cut links cross between them", () => each([[340], [900]], (width) => {
  const { nodes, links } = partitionNetwork(watched({ r2: { follows: "r1" } }, { cuts: [["m", "s3"]] }), { ...ROUND, sides: sidesWith("r1 r2 s2 s3") }, [], 0);
  deepEqual(links.map((/** @type {any} */ { a, b, bend }) => `${a} ${b}${bend ? " bent" : bend === 0 ? " straight" : ""}`).sort(), ["client m", "m r1 bent", "r1 r2 straight", "s1 m", "s2 s3 straight", "s3 m"]);
  const { places, panels, height } = twoSides(nodes, ROUND, width);
  for (const [name, { x, y }] of places) {
    const panel = panels[Number(ROUND.sides[name] === "B")];
    assertRising(panel.x, x, panel.x + panel.width);
    assertRising(panel.y, y, panel.y + panel.height, height + 1);
  }
  const plain = tiers(nodes, ["A", "B"].map((side) => Object.keys(ROUND.sides).filter((name) => ROUND.sides[name] === side)), width);
  assertRising(plain.places.get("s2").y - plain.panels[1].y, places.get("s2").y - panels[1].y); // room for the side's name
  ok(panels[0].x === panels[1].x ? panels[1].y >= panels[0].y + panels[0].height : panels[1].y === panels[0].y);
}));

test("a partition's verdict names the master and the losses", () => {
  deepEqual(partitionVerdict({ total: 0, master: "m" }, "m"), { caption: "The network is healed. m is still the master, and no acknowledged write was lost.", verdict: "good" });
  deepEqual(partitionVerdict({ total: 2, master: "m" }, "r1"), { caption: "The network is healed. r1 has replaced m, and 2 acknowledged writes were lost.", verdict: "bad" });
});

const PLAYED = { ...ROUND, outcome: { quorum: "side B", writes: "side A" }, lost: ["k1"], total: 3 };
let games = 0;
/** @type {Helper} Each round has two frames before its cut, two during it, and two after it. */
function partition(rounds, options = {}, meta = {}) {
  const states = rounds.flatMap((/** @type {any} */ _, /** @type {number} */ at) => [0, 1, 2, 3, 4, 5].map((step) => watched(step === 4 ? { r1: PROMOTED } : {}, { hosts: HOSTS, round: at + 1, cut: step === 2 || step === 3 })));
  games += 1; // the page remembers answers by the sides, so each game has sides of its own
  const own = rounds.map((/** @type {any} */ round) => ({ ...round, sides: { ...round.sides, [`game ${games}`]: "" } }));
  const questions = [["quorum", "Quorum?"], ["writes", "Writes?"]];
  return mount("partition", states, { index: 0, ...options, meta: { voters: 3, quorum: 2, min_replicas: 0, questions, choices: ["side A", "side B"], rounds: own, writes: [span(0, "failed")], ...meta } });
}
/** @type {Helper} */
function answerSideB(view) {
  for (const select of view.all("select")) enter(select, "side B");
  fire(view.one("form"), "submit");
}

test("a recorded partition stays hidden until it is predicted, and then grades the answers", () => each([[false, ["seek 1", "play"]], [true, ["seek 5"]]], async (reducesMotion, calls) => {
  const view = await partition([PLAYED], { index: 3 });
  match(view.caption, /^3 Sentinels, quorum 2\. The network is about to be cut/);
  deepEqual([view.stage.dataset.cut, view.one(".rl-tabs").hidden, view.one(".rl-evidence").hidden, view.traffic, view.node("client").status], ["false", true, true, { meta: {} }, "writing"]);
  browser.reducesMotion = reducesMotion;
  answerSideB(view);
  browser.reducesMotion = false;
  deepEqual([view.calls, view.sent], [calls, []]);
  const [open, graded] = [["You said side B", "You said side B"], ["✓ side B", "✗ side A, not side B"]];
  await each([[1, /about to be cut/, open], [2, /get no reply/, open], [3, /get no reply/, graded], [4, /m stays a master until/, graded], [5, /3 acknowledged writes were lost/, graded]], (index, caption, results) => {
    match(view.seek(index).caption, caption);
    deepEqual([view.texts("form b"), view.one(".rl-evidence").hidden, view.node("client").status], [results, results === open, index < 2 ? "writing" : "writes fail"]);
    deepEqual(view.values("form b", "class"), results === open ? [null, null] : ["rl-right", "rl-wrong"]);
  });
  ok(view.traffic === view.recording);
  deepEqual([view.texts(".rl-evidence p").slice(0, 2).map((/** @type {string} */ text) => text.split(": ")[1]), view.texts(".rl-evidence li")], [["NOQUORUM", "no Sentinel to ask"], ["k1", "and 2 more", "Quorum? side B", "Writes? side A"]]);
  view.press("s2: B");
  view.press("m (master): A");
  deepEqual(view.texts(".rl-evidence li b"), ["side A", "side A"]);
}));

test("a recorded partition's answers are stored like predictions, and count on the next visit", async () => {
  const shared = /** @type {any} */ (globalThis);
  const stored = new Map();
  shared.document.addEventListener("redislab:answer", (/** @type {any} */ { detail }) => stored.set(detail, shared.redislabAnswers.get(detail)));
  answerSideB(await partition([PLAYED]));
  const cases = [[[...stored], ["✓ side B", "✗ side A, not side B"]], [[...stored.keys()].map((key) => [key, "damaged"]), []]];
  await each(cases, async (answers, results) => {
    shared.redislabAnswers = new Map(answers);
    games -= 1;
    deepEqual((await partition([PLAYED], { index: 5 })).texts("form b"), results);
  });
});

test("a partition's caption asks for a prediction only while the questions are open", async () => {
  const asks = (/** @type {any} */ view) => [/First predict/.test(view.seek(1).caption), view.all("select").length > 0];
  const view = await partition([PLAYED]);
  deepEqual(asks(view), [true, true]);
  answerSideB(view);
  deepEqual(asks(view), [false, false]);
  games -= 1; // the same game, after a reload
  deepEqual(asks(await partition([PLAYED])), [false, false]);
  await each([[null, true], [{ quorum: "side B" }, false]], async (answers, isOpen) => {
    deepEqual(asks(await partition([{ ...ROUND, answers }], { live: true })), [isOpen, isOpen]);
  });
});

test("a live partition sends the answers, and closes its questions at the cut", async () => {
  const view = await partition([ROUND], { live: true }, { min_replicas: 1 });
  match(view.caption, /min-replicas-to-write 1\./);
  answerSideB(view);
  deepEqual([view.sent, view.calls, view.all(".rl-tally").length], [[{ type: "commit", answers: { quorum: "side B", writes: "side B" } }], [], 1]);
  deepEqual([view.seek(2).texts("form b"), view.seek(5).caption], [["…", "…"], "The network is healed, and the nodes are reconnecting."]);
  for (const type of ["tell", "other"]) view.mounted.receive({ type, text: type });
  equal(view.stage.lastChild.textContent, "tell");
  for (const meta of [{ quorum: 3 }, { voters: 5 }]) match((await partition([ROUND], {}, meta)).caption, /^The network is about/);
});

test("playback stops after each partition, and before one that isn't predicted yet", async () => {
  const view = await partition([{ ...PLAYED, total: 1, answers: { quorum: "side B" } }, PLAYED], { index: 5 });
  deepEqual([view.texts("form b"), view.find(/more/, "li"), view.values(".rl-tabs > [aria-pressed]", "aria-pressed")], [["✓ side B", "side A"], undefined, ["true", "false"]]);
  const play = (/** @type {number} */ index) => {
    view.player.playing = true;
    return [view.seek(index).calls.splice(0), view.player.playing];
  };
  deepEqual([play(4), play(6), play(7)], [[[], true], [["seek 5"], false], [["seek 6"], false]]);
  view.seek(6);
  deepEqual([play(7), view.stage.lastChild.textContent], [[["seek 6"], false], "Answer the questions first, and then watch what happens."]);
  view.player.following = true;
  deepEqual([play(8), view.stage.dataset.cut, view.all("select").length], [[[], true], "true", 0]);
  view.press("Partition 1");
  deepEqual(view.calls, ["pause", "seek 0"]);
});

test("Sentinel's timeline tones faults and milestones, and labels a repeat only after a while", async () => {
  const events = [
    event(-1, "m", "kill"), event(0, "m", "pause"), event(1, "r1", "pause"), event(2, "s1", "+sdown", "slave r1"), event(3, "s1", "+sdown", "master m"), event(3.5, "r1", "pause"),
    event(7, "s2", "+sdown", "master m"), event(8, "s1", "voted"), event(12, "m", "resume"), event(13, "m", "kill"),
  ];
  const { run } = await mount("sentinel", [watched(), watched()], { times: [0, 12], events });
  deepEqual(lines(run.marks, "tone", "label"), ["red freeze m", "red", "muted", "violet +sdown", "red freeze r1", "violet", "muted", "teal resume m"]);
});

test("Sentinel's caption covers masters that it can't use or ask", () => each([
  [{ m: { role: "replica" } }, {}, /doesn't act as one/], [{}, { refusal: "It refuses." }, /^m is the master\. It refuses\.$/], [{}, { discovery: "Looking." }, /2 replicas\. Looking\.$/], [{}, { master: "", obstacle: "Stuck." }, /^Stuck/],
  [{ r1: { state: "not reached", link: "" }, r2: { follows: "r1" }, s1: { state: "not followed" }, s2: { master: "r1" } }, {}, /with 1 replica\. Only 2 of the 3/], [{}, { result: { lost: null, is_open: true } }, /Once the lab has settled/],
  [{ s1: { failover: "wait_start", o_down: true } }, {}, /^s1 has started/], [{ s1: { failover: "wait_start" } }, { votes_needed: { s1: 2 } }, /^s1 has started/], [{ s1: { failover: "wait_start", o_down: true } }, { votes_needed: { s1: 2 } }, /needs 2 of 3/],
  [{}, { result: { lost: 1, text: "Lost.", tone: "bad" } }, /^Lost\.$/], [{}, { result: { lost: 0, text: "Kept.", tone: "good" } }, /replicas\. Kept\.$/],
], async (changes, rest, caption) => match((await mount("sentinel", [watched(changes, rest)])).caption, caption)));
