// Labs that start without a recording: the page of a link, and the playground.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { gameLink } from "../../game-links.mjs";
import { all, asked, find, fire, goTo, opens, opensGame, press, python, reader, savedLinks, saveElsewhere, sendsLink, stage, texts, visit } from "../browser.mjs";
import { fresh, settle, web } from "../modules.mjs";

const state = () => find("main").dataset.state;
const status = () => [texts("main p").at(-1), find("progress").getAttribute("value")];
const replies = (/** @type {object} */ news) => python.send({ view: asked("open run").at(-1).view, ...news });
const links = () => asked("open run").map(({ link }) => link);
const wait = (seconds = 1) => { mock.timers.tick(seconds * 1000); return settle(); };

async function follow(hash = "#one") {
  await visit('<h1 id="heading"></h1><main></main>', hash);
  (await fresh("run.mjs")).start(find("main"));
  await settle();
}

test("an address without a run opens nothing", async () => {
  for (const hash of ["", "#heading"]) {
    await follow(hash);
    assert.deepEqual([state(), links()], ["empty", []]);
  }
});

test("a link shows how far the download and the replay are", async () => {
  await follow();
  await python.send({ type: "loading", loaded: 1.5e6, total: 7.5e6 });
  assert.deepEqual(status(), ["Loading the lab: 1 of 8 MB", "0.2"]);
  await python.send({ type: "loading", loaded: 7.5e6, total: 7.5e6 });
  assert.deepEqual(status(), ["Starting the lab …", null]);
  for (const [seconds, total, ...shown] of [[1, 8, ": 12%", "0.125"], [8, 8, ": 100%", "1"], [0, 0, ": 0%", "0"], [9, 8, " …", null]]) {
    await replies({ type: "replaying", seconds, total });
    assert.deepEqual(status(), [`Replaying the run${shown[0]}`, shown[1]]);
  }
  await replies({ type: "view", message: { type: "frames" } });
  assert.equal(state(), "loading");
  await opens();
  await wait(100);
  assert.deepEqual([state(), find(".run-status").hidden, python.workers[0].isEnded, asked("link")], ["open", true, false, []]);
});

test("a link that can't be opened says why", async () => {
  for (const [cause, reason] of /** @type {[() => unknown, string][]} */ ([
    [() => replies({ type: "failed", text: "It is cut off." }), "It is cut off."],
    [() => python.send({ type: "failed", text: "no memory." }), "The lab does not run here: no memory."],
    [() => press("Stop"), "You stopped it. Reload the page to try again."],
  ])) {
    await follow();
    await cause();
    assert.deepEqual([state(), status()[0]], ["failed", `This link can't be opened. ${reason}`]);
  }
});

test("a replay is stopped only after 90 seconds without progress", async () => {
  await follow();
  for (const seconds of [1, 2]) {
    await replies({ type: "replaying", seconds, total: 9 });
    await wait(89);
  }
  assert.equal(state(), "loading");
  await wait(1);
  assert.deepEqual([state(), python.workers[0].isEnded], ["failed", true]);
});

test("a new link replaces the old one, and interrupts it only while it loads", async () => {
  await follow();
  for (const hash of ["#heading", "#one"]) await goTo(hash);
  assert.equal(python.workers[0].isEnded, false);
  await goTo("#two");
  await opens();
  for (const hash of ["#heading", "#two", "#three"]) await goTo(hash);
  assert.deepEqual([links(), asked("close").length, python.workers.map(({ isEnded }) => isEnded)], [["one", "two", "three"], 1, [true, false]]);
});

test("a click on a heading leaves the run in the address", async () => {
  await follow();
  await opens();
  await goTo("#heading");
  assert.deepEqual([web.location.hash, links()], ["#one", ["one"]]);
});

test("somebody's incident is saved beside the reader's own game, once they add a command", async () => {
  const [own, theirs, played] = [["status"], ["hint"], ["hint", "check"]].map((lines) => gameLink(lines));
  await follow();
  await saveElsewhere(own);
  await opensGame();
  find(".redislab-view").setAttribute("data-game-on", "");
  await fire(find(".redislab-view"), "keydown");
  for (const link of [theirs, gameLink(["hint"], { time: 99 })]) await sendsLink(link);
  assert.deepEqual([savedLinks(), texts(".lab-note")], [[own], []]);
  await sendsLink(played);
  assert.deepEqual([savedLinks(), texts(".lab-note a"), await fire(web, "beforeunload")], [[own, played], ["Incidents"], false]);
  await sendsLink();
  assert.deepEqual([texts(".lab-note"), await fire(web, "beforeunload")], [[], true]);
  web.localStorage.clear();
  await fire(web, "storage");
  assert.deepEqual([links(), savedLinks(), reader.questions], [["one", "one"], [], []]);
});

test("a game that isn't saved, and that the reader has touched, is neither replaced nor left without a question", async () => {
  await follow();
  await opens();
  find(".redislab-view").setAttribute("data-game-on", "");
  assert.equal(await fire(web, "beforeunload"), false);
  await fire(find(".redislab-view"), "keydown");
  reader.agrees = false;
  await goTo("#two");
  assert.deepEqual([links(), web.location.hash, reader.questions.length, await fire(web, "beforeunload")], [["one"], "#one", 1, true]);
  reader.agrees = true;
  await goTo("#two");
  assert.deepEqual(links(), ["one", "two"]);
});

test("the language switch takes the run along, or asks", async () => {
  /** @type {(fragment?: string) => Promise<unknown[]>} */
  async function switchLanguage(fragment) {
    const link = new URL("http://localhost/zh/");
    let goesOn;
    find(".redislab-view")?.addEventListener("redislab:link", (/** @type {any} */ { detail }) => detail({ fragment }), { once: true });
    await fire(web, "redislab:switch", { detail: { link, waitFor: (/** @type {Function} */ job) => { goesOn = job(); } } });
    return [await goesOn, link.hash, reader.questions.length];
  }
  await follow();
  assert.deepEqual(await switchLanguage(), [undefined, "", 0]);
  await opens();
  assert.deepEqual(await switchLanguage("later"), [true, "#later", 0]);
  assert.deepEqual(await switchLanguage(), [true, "", 1]);
  reader.agrees = false;
  assert.deepEqual(await switchLanguage(), [false, "", 2]);
});

test("a game is saved every second until it is closed or has no link", async () => {
  await visit("<p></p>");
  const { openRun } = await fresh("run.mjs");
  await assert.rejects(openRun(find("p"), {}, { signal: AbortSignal.abort() }), /You stopped it/);
  const save = mock.fn();
  const opening = openRun(find("p"), {}, { save });
  await settle();
  await opensGame();
  const { view } = asked("link")[0];
  for (const reply of [{ type: "link", fragment: "a" }, { type: "failed" }]) {
    await python.send({ view, ...reply });
    await wait();
    assert.equal(asked("link").length, 2);
  }
  (await opening)();
  await python.send({ view, type: "link", fragment: "late" });
  assert.deepEqual([save.mock.calls.map((call) => call.arguments[0]), asked("close").length], [["a", undefined], 1]);
});

test("a game is also saved right after each command", async () => {
  await follow();
  await opensGame();
  python.requests.length = 0;
  for (const type of ["step", "cli"]) stage.views[0].model.send({ type });
  await settle();
  assert.deepEqual(python.requests.map((request) => request.do), ["tell", "tell", "link"]);
});

const IN_VIEW = [{ control: "Speed", path: ["made", "speed"], values: [1, 2], initial: 1 }];
const topology = (/** @type {string} */ kind) => JSON.stringify({ kind, run: {}, featured: [kind], inView: IN_VIEW });
const PLAYGROUND = `<main><div class="playground-topologies"><button>Pair</button><button>Ring</button></div><span class="playground-summary"></span>
  <form><details><div data-topology='${topology("pair")}'><select data-path="made/options/size"><option>2</option><option>3</option></select></div>
  <div data-topology='${topology("ring")}' data-summary="A ring." hidden></div></details><button type="submit" disabled></button></form>
  <div class="playground-lab"><div class="playground-status"><p></p><progress></progress></div></div></main>`;

async function playground({ saveData = false, isStill = false } = {}) {
  await visit(PLAYGROUND);
  stage.html = '<button class="rl-more-button"></button><button class="rl-play"></button><p data-control="Speed"><select><option>1</option><option>2</option></select></p>';
  web.navigator.connection = { saveData };
  web.matchMedia = () => ({ matches: isStill });
  /** @type {string[]} */
  const clicked = [];
  find(".playground-lab").addEventListener("click", (/** @type {any} */ { target }) => clicked.push(target.className));
  (await fresh("playground.mjs")).start(find("main"));
  await settle();
  return clicked;
}
const runs = () => asked("open run").map(({ kind, scenario }) => [kind, JSON.parse(scenario).made]);
const submit = () => fire(find("form"), "submit");
const submitButton = () => [...texts("[type=submit]"), find("[type=submit]").className];

test("the playground opens its first lab, and plays it unless motion is unwanted", async () => {
  for (const isStill of [false, true]) {
    const clicked = await playground({ isStill });
    assert.deepEqual([state(), runs(), status()], ["loading", [["pair", { options: { size: 2 }, speed: 1 }]], ["Starting the lab …", null]]);
    await replies({ type: "replaying", seconds: 1, total: 2 });
    assert.equal(status()[1], "0.5");
    await opens();
    assert.deepEqual([state(), clicked, find("details").hasAttribute("open")], ["running", isStill ? ["rl-more-button"] : ["rl-more-button", "rl-play"], false]);
  }
});

test("a visitor who saves data starts the playground themselves", async () => {
  await playground({ saveData: true });
  await press("Ring");
  assert.deepEqual([state(), runs(), submitButton(), find("details").hasAttribute("open")], ["idle", [], ["Start", "lab-button-primary"], true]);
  assert.equal(find("[type=submit]").disabled, false);
  await submit();
  assert.deepEqual(runs(), [["ring", { speed: 1 }]]);
});

test("starting over takes the form's values and the lab's settings, which another topology doesn't get", async () => {
  await playground();
  await opens();
  assert.deepEqual(submitButton(), ["Start over", ""]);
  for (const select of all("select")) select.selectedIndex = 1;
  await fire(find("form"), "change");
  assert.deepEqual(submitButton(), ["Start over", "lab-button-primary"]);
  await submit();
  await opens();
  find(".playground-lab select").selectedIndex = 1;
  await press("Pair");
  await press("Ring");
  assert.deepEqual(runs().slice(1), [["pair", { options: { size: 3 }, speed: 2 }], ["ring", { speed: 1 }]]);
  assert.deepEqual([all("[aria-pressed]").map((each) => each.getAttribute("aria-pressed")), texts(".playground-summary")], [["false", "true"], ["A ring."]]);
});

test("the playground asks before it discards a run that was touched", async () => {
  await playground();
  reader.agrees = false;
  await fire(find(".playground-lab"), "pointerdown");
  await opens();
  await submit();
  await opens();
  await fire(find(".playground-lab"), "pointerdown");
  await submit();
  await press("Ring");
  assert.deepEqual([runs().length, reader.questions.length], [2, 2]);
  reader.agrees = true;
  await submit();
  await submit();
  assert.equal(reader.questions.length, 3);
});

test("only the playground's last request counts", async () => {
  await playground();
  await submit();
  await press("Ring");
  await opens();
  assert.deepEqual([state(), runs().map(([kind]) => kind), asked("close").length], ["loading", ["pair", "ring"], 1]);
  await submit();
  await replies({ type: "failed", text: "Old." });
  assert.equal(state(), "loading");
  await replies({ type: "failed", text: "New." });
  assert.deepEqual([state(), status()[0], submitButton()[0]], ["idle", "New.", "Start"]);
});
