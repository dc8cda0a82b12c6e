// The page of incidents: choosing a game, saving it, leaving it, and the reader's wins.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gameLink } from "../../game-links.mjs";
import { all, asked, find, fire, goTo, opensGame, press, python, reader, refuseStorage, savedLinks, saveElsewhere, sendsLink, texts, visit } from "../browser.mjs";
import { fresh, settle, until, web } from "../modules.mjs";

const PAGE = `<main data-state="idle"><ul class="incident-list">
  <a href="#oom" data-incident="oom"><b></b></a><a href="#lag" data-incident="lag"><b></b></a></ul>
  <div class="incident-game"><div class="incident-status"><p role="status"></p><progress></progress></div></div></main>
  <a id="away" href="other.html"></a><a id="here" href="#heading"></a><a id="tab" href="other.html" target="_blank"></a>`;
const [UNTOUCHED, SAVED, CONTINUED] = [[], ["status"], ["status", "hint"]].map((lines) => gameLink(lines));
const [OTHER_UNTOUCHED, OTHER] = [[], ["check"]].map((lines) => gameLink(lines, { seed: 2 }));
const COSTLY = "resolved at a cost";

async function start(hash = "", prepare = () => {}) {
  await visit(PAGE, hash);
  await prepare();
  (await fresh("incidents.mjs")).start(find("main"));
  await settle();
}
async function play(prepare = () => {}) {
  await start("#oom", prepare);
  await opensGame();
}
const state = () => find("main").dataset.state;
const games = () => asked("open run").map(({ link, scenario }) => link ?? JSON.parse(scenario).made.name);
const choose = (name = "lag", keys = {}) => fire(find(`[data-incident=${name}]`), "click", keys);
const finish = (outcome = "", phase = "over") => fire(find(".incident-game"), "redislab:incident", { detail: { name: "oom", phase, outcome } });
const warnsOnClose = () => fire(web, "beforeunload");
const withSavedGame = () => saveElsewhere(SAVED);
const offers = () => texts(".incident-status :is(p, button)");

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
  await opensGame();
  for (const hash of ["#lag", "#heading"]) await goTo(hash);
  assert.deepEqual([state(), games(), web.location.hash], ["running", ["lag"], "#lag"]);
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
  await opensGame();
  assert.deepEqual([state(), games(), asked("close").length], ["loading", ["oom", "lag"], 1]);
  await choose("oom");
  await python.send({ type: "failed", view: asked("open run")[1].view, text: "Too late." });
  assert.deepEqual([state(), texts("[role=status]")], ["loading", ["Starting the lab …"]]);
  await python.send({ type: "failed", view: asked("open run")[2].view, text: "No such incident." });
  assert.deepEqual([state(), texts("[role=status]")], ["idle", ["No such incident."]]);
});

test("the reader is warned only about an unfinished game that has no link", async () => {
  await play();
  await sendsLink(SAVED);
  assert.deepEqual([await fire(find("#away"), "click"), await warnsOnClose()], [false, false]);
  await sendsLink();
  reader.agrees = false;
  for (const selector of ["#here", "#tab", "main"]) assert.equal(await fire(find(selector), "click"), false, selector);
  for (const key of ["ctrlKey", "metaKey", "shiftKey"]) assert.equal(await fire(find("#away"), "click", { [key]: true }), false);
  assert.deepEqual([await fire(find("#away"), "click"), await warnsOnClose()], [true, true]);
  await choose();
  await goTo("#lag");
  assert.deepEqual([reader.questions.length, games(), web.location.hash], [3, ["oom"], "#oom"]);
  reader.agrees = true;
  assert.deepEqual([await fire(find("#away"), "click"), await warnsOnClose(), await warnsOnClose()], [false, false, true]);
  await finish();
  assert.deepEqual([await warnsOnClose(), savedLinks()], [false, [SAVED]]);
});

test("a game is saved from its first command on, and stays when the reader chooses another, also without storage", async () => {
  for (const prepare of [() => {}, refuseStorage]) {
    await play(prepare);
    for (const [link, expected] of [[UNTOUCHED, []], [SAVED, [SAVED]], [CONTINUED, [CONTINUED]]]) {
      await sendsLink(String(link));
      assert.deepEqual(savedLinks(), expected);
    }
    await choose();
    assert.deepEqual([savedLinks(), texts("a b"), reader.questions], [[CONTINUED], ["◐ begun", ""], []]);
    assert.equal(await warnsOnClose(), prepare === refuseStorage);
  }
});

test("a saved game can be resumed, and a new one leaves it alone", async () => {
  for (const [label, game, link, expected] of /** @type {const} */ ([
    ["Resume the game", SAVED, CONTINUED, [CONTINUED]], ["Start a new game", "oom", OTHER, [SAVED, OTHER]],
  ])) {
    await start("#oom", withSavedGame);
    assert.deepEqual([state(), games(), offers()], ["offer", [], [
      "You have 1 saved game of this incident.", "Seed 1, with 1 command: “status”", "Resume the game", "Discard", "Start a new game",
    ]]);
    await press(label);
    await opensGame();
    await sendsLink(link);
    assert.deepEqual([games(), texts(".incident-offer button")], [[game], []]);
    await until(() => savedLinks().includes(link));
    assert.deepEqual(savedLinks(), expected);
  }
});

test("the view's own new game replaces the last one, but only once it is played", async () => {
  await play();
  for (const link of [SAVED, OTHER_UNTOUCHED]) await sendsLink(link);
  assert.deepEqual(savedLinks(), [SAVED]);
  await sendsLink(OTHER);
  assert.deepEqual(savedLinks(), [OTHER]);
});

test("two tabs with the same game keep both versions", async () => {
  const mine = gameLink(["status", "check"]);
  await play();
  await sendsLink(SAVED);
  await saveElsewhere(CONTINUED);
  await sendsLink(gameLink(["status"], { time: 99 }));
  assert.deepEqual(savedLinks(), [CONTINUED]);
  await sendsLink(mine);
  assert.deepEqual(savedLinks(), [CONTINUED, mine]);
});

test("Discard asks, and removes one game", async () => {
  await start("#oom", () => withSavedGame().then(() => saveElsewhere(OTHER)));
  for (const agrees of [false, true]) {
    reader.agrees = agrees;
    await press("Discard");
  }
  assert.deepEqual([savedLinks(), offers()[1]], [[OTHER], "Seed 2, with 1 command: “check”"]);
});

test("an open game goes when any tab starts the book over, and doesn't come back", async () => {
  await play();
  await sendsLink(SAVED);
  web.localStorage.clear();
  await fire(web, "storage");
  await sendsLink(CONTINUED);
  assert.deepEqual([savedLinks(), asked("close").length, offers()], [[], 1, ["You have no saved game of this incident.", "Start a new game"]]);
});

test("a loaded file's game is offered in place of the open one, if it is of that incident", async () => {
  await play();
  await sendsLink(UNTOUCHED);
  for (const [name, expected] of [["lag", "running"], ["oom", "offer"]]) {
    await saveElsewhere(gameLink(["hint"], { name }));
    await fire(web.document, "redislab:loaded", { detail: [web.redislabGames.PREFIX + name] });
    assert.equal(state(), expected);
  }
});

test("a game follows the reader to another language, once and only at its own address", async () => {
  await play();
  find(".redislab-view").addEventListener("redislab:link", (/** @type {any} */ { detail }) => detail({ fragment: CONTINUED }));
  await fire(web, "redislab:switch", { detail: { link: new URL("http://localhost/zh/page.html#oom"), waitFor: (/** @type {Function} */ job) => job() } });
  const key = web.sessionStorage.key(0);
  const stored = web.sessionStorage.getItem(key);
  for (const [hash, game, saved] of [["#oom", CONTINUED, CONTINUED], ["#lag", "lag", SAVED]]) {
    await start(hash, () => withSavedGame().then(() => web.sessionStorage.setItem(key, stored)));
    await opensGame();
    await until(() => savedLinks().join() === saved);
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
