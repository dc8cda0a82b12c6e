// The page of incidents: choosing a game, saving it, leaving it, and the reader's wins.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, asked, find, fire, goTo, opens, press, python, reader, refuseStorage, stage, texts, visit } from "../browser.mjs";
import { fresh, settle, web } from "../modules.mjs";

const PAGE = `<main data-state="idle"><ul class="incident-list">
  <a href="#oom" data-incident="oom"><b></b></a><a href="#lag" data-incident="lag"><b></b></a></ul>
  <div class="incident-game"><div class="incident-status"><p role="status"></p><progress></progress></div></div></main>
  <a id="away" href="other.html"></a><a id="here" href="#heading"></a><a id="tab" href="other.html" target="_blank"></a>`;
const COSTLY = "resolved at a cost";

async function start(hash = "", prepare = () => {}) {
  await visit(PAGE, hash);
  prepare();
  (await fresh("incidents.mjs")).start(find("main"));
  await settle();
}
async function play(prepare = () => {}) {
  await start("#oom", prepare);
  await opens();
}
const state = () => find("main").dataset.state;
const games = () => asked("open run").map(({ link, scenario }) => link ?? JSON.parse(scenario).made.name);
const choose = (name = "lag", keys = {}) => fire(find(`[data-incident=${name}]`), "click", keys);
const touch = () => fire(find(".incident-game"), "keydown");
const finish = (outcome = "", phase = "over") => fire(find(".incident-game"), "redislab:incident", { detail: { name: "oom", phase, outcome } });
const saves = () => python.send({ type: "link", view: asked("link").at(-1).view, fragment: "saved" });
const warnsOnClose = () => fire(web, "beforeunload");
const withSavedGame = () => web.sessionStorage.setItem("redislab-incident oom", "saved");

test("the list keeps the best outcome of each incident, also without storage", async () => {
  for (const prepare of [() => {}, refuseStorage]) {
    await play(prepare);
    for (const [outcome, mark] of [["", ""], [COSTLY, "✓ at a cost"], ["", "✓ at a cost"], ["resolved", "✓ resolved"], [COSTLY, "✓ resolved"]]) {
      await finish(outcome);
      assert.deepEqual(texts("a b"), [mark, ""], outcome);
    }
    assert.equal(await warnsOnClose(), prepare === refuseStorage);
  }
});

test("wins last until the next visit, and another tab's are kept", async () => {
  await play();
  await finish(COSTLY);
  const key = web.localStorage.key(0);
  web.localStorage.setItem(key, '{"oom": "resolved", "lag": "resolved at a cost"}');
  await finish(COSTLY);
  const stored = web.localStorage.getItem(key);
  await start("", () => web.localStorage.setItem(key, stored));
  assert.deepEqual(texts("a b"), ["✓ resolved", "✓ at a cost"]);
});

test("the address starts the incident that it names, and nothing else", async () => {
  await start("#heading");
  assert.deepEqual([state(), games()], ["idle", []]);
  await goTo("#lag");
  assert.deepEqual([state(), all("ul a").map(({ ariaCurrent }) => ariaCurrent)], ["loading", [null, "true"]]);
  const [{ view, scenario }] = asked("open run");
  const { seed } = JSON.parse(scenario).made;
  assert.ok(Number.isInteger(seed) && seed >= 0 && seed < 10_000);
  assert.equal(find("progress").getAttribute("value"), null);
  await python.send({ type: "replaying", view, seconds: 1, total: 4 });
  assert.deepEqual([texts("[role=status]"), find("progress").getAttribute("value")], [["Setting up the incident …"], "0.25"]);
  await opens();
  await goTo("#lag");
  assert.deepEqual([state(), games()], ["running", ["lag"]]);
});

test("a click with a modifier key is left to the browser", async () => {
  await start();
  for (const key of ["ctrlKey", "metaKey", "shiftKey"]) assert.equal(await choose("lag", { [key]: true }), false);
  assert.deepEqual([await choose(), games(), web.location.hash], [true, ["lag"], "#lag"]);
});

test("only the last choice counts", async () => {
  await start("#oom");
  await choose("oom");
  await choose("lag");
  await opens();
  assert.deepEqual([state(), games(), asked("close").length], ["loading", ["oom", "lag"], 1]);
  await choose("oom");
  await python.send({ type: "failed", view: asked("open run")[1].view, text: "Too late." });
  assert.deepEqual([state(), texts("[role=status]")], ["loading", ["Starting the lab …"]]);
  await python.send({ type: "failed", view: asked("open run")[2].view, text: "No such incident." });
  assert.deepEqual([state(), texts("[role=status]")], ["idle", ["No such incident."]]);
});

test("the reader is warned only about a game that they have touched and not finished", async () => {
  await start("#oom");
  await touch();
  await opens();
  assert.equal(await warnsOnClose(), false);
  await touch();
  await finish("", "playing");
  assert.equal(await warnsOnClose(), true);
  reader.agrees = false;
  await choose();
  await goTo("#lag");
  assert.deepEqual([reader.questions.length, games(), web.location.hash], [2, ["oom"], "#oom"]);
  await finish();
  assert.equal(await warnsOnClose(), false);
  await choose();
  assert.deepEqual([reader.questions.length, games()], [2, ["oom", "lag"]]);
});

test("a link to another page asks first, unless the game is saved", async () => {
  await play();
  await touch();
  await python.send({ type: "failed", view: asked("link")[0].view });
  reader.agrees = false;
  for (const selector of ["#here", "#tab", "main"]) assert.equal(await fire(find(selector), "click"), false, selector);
  for (const key of ["ctrlKey", "metaKey", "shiftKey"]) assert.equal(await fire(find("#away"), "click", { [key]: true }), false);
  assert.deepEqual([await fire(find("#away"), "click"), await warnsOnClose()], [true, true]);
  await saves();
  assert.deepEqual([await fire(find("#away"), "click"), await warnsOnClose(), reader.questions.length], [false, false, 1]);

  await play(refuseStorage);
  await touch();
  await saves();
  assert.deepEqual([await fire(find("#away"), "click"), await warnsOnClose(), reader.questions.length], [false, true, 0]);
});

test("a game is saved until the reader chooses another", async () => {
  await play();
  await saves();
  assert.equal(web.sessionStorage.getItem("redislab-incident oom"), "saved");
  await choose();
  assert.equal(web.sessionStorage.length, 0);
});

test("a saved game can be resumed or replaced", async () => {
  const debrief = '<div class="rl-incident-debrief"><p></p></div>';
  for (const [label, html, game, warns] of /** @type {const} */ ([
    ["Resume the game", "", "saved", true], ["Resume the game", debrief, "saved", false], ["Start a new game", "", "oom", false],
  ])) {
    await start("#oom", withSavedGame);
    stage.html = html;
    assert.deepEqual([state(), games()], ["offer", []]);
    await press(label);
    await opens();
    assert.deepEqual([games(), await warnsOnClose(), texts(".incident-offer button")], [[game], warns, []]);
  }
});

test("a game follows the reader to another language, once and only at its own address", async () => {
  await play();
  await touch();
  find(".redislab-view").addEventListener("redislab:link", (/** @type {any} */ { detail }) => detail({ fragment: "carried" }));
  await fire(web, "redislab:switch", { detail: { link: new URL("http://localhost/zh/page.html#oom"), waitFor: (/** @type {Function} */ job) => job() } });
  assert.equal(await warnsOnClose(), false);
  const key = web.sessionStorage.key(0);
  const stored = web.sessionStorage.getItem(key);
  for (const [hash, game] of [["#oom", "carried"], ["#lag", "lag"]]) {
    await start(hash, () => { withSavedGame(); web.sessionStorage.setItem(key, stored); });
    await opens();
    assert.deepEqual([games(), web.sessionStorage.getItem(key)], [[game], null]);
  }
});

test("Python loads while the reader chooses, unless they save data", async () => {
  for (const saveData of [false, true]) {
    await start("", () => { web.navigator.connection = { saveData }; });
    await fire(find("ul"), "pointerover");
    assert.equal(python.workers.length, saveData ? 0 : 1);
  }
});
