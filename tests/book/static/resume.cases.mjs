// The buttons that turn a recording into a running lab, while that lab loads. Stand-ins play the view and the lab.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, cases, deferred, define, fire, LESSON, load, one, pass, press, requested, setInSight, settle, SITE, texts, visit, window } from "./site.mjs";

const PARTS = ["loader", "script", "wasm", "library", "redislab"];
const INDEX = {
  page: "page.mjs", worker: "worker.mjs", files: Object.fromEntries(PARTS.map((name) => [name, name])),
  sizes: Object.fromEntries([...PARTS, "zh"].map((name) => [name, 2e6])), languages: { zh: { catalog: { file: "zh" } } },
};
const USED = `redislab-lab-used ${SITE}`;
const KILL = { type: "press", control: "kill" };
const KILL_BY_MENU = { type: "act", action: "kill", target: "redis-1" };
const PING = { type: "cli", line: "PING" };
const FIRST = { label: "Kill the master", commands: [KILL, KILL_BY_MENU], frame: 2, repeatable_from: 4, refusal: "It is down." };
const note = () => one(".lab-alive-note").textContent;
const pending = () => one(".lab-alive-pending").textContent;

/** Plays a recording with a frame for each second from 10 to 15. */
class Player {
  zero = 10;
  last = 5;
  index = 1;
  playing = false;
  get now() { return this.zero + this.index; }
  play() { this.playing = true; }
  pause() { this.playing = false; }
  seek(/** @type {number} */ index) { this.index = index; }
  seekTime(/** @type {number} */ seconds) { this.index = seconds; }
}

/** @param {any} options */
async function open({ meta = { scenario: {} }, answers = [{ status: 200, ok: true }], index = INDEX, importing, globals, ...options } = {}) {
  /** @type {any} */
  const lab = { player: new Player(), imports: [], starts: [], asked: [], stops: 0, prepared: 0, stored: [] };
  const module = {
    begin() {}, prepare() { lab.prepared += 1; }, stop() { lab.stops += 1; },
    ask: (/** @type {any[]} */ ...values) => lab.asked.push(values),
    takeOver(/** @type {object} */ request) {
      lab.starts.push({ ...request, ...deferred() });
      return lab.starts.at(-1).promise;
    },
  };
  visit('<div data-act><div id="view"><p id="status"></p><label class="rl-field"><input></label><div class="rl-cli"><input></div></div></div>', {
    ...options, modules: async (address) => {
      lab.imports.push(address);
      if (lab.imports.length === 1) await importing;
      return module;
    },
    globals: {
      fetch: async () => ({ ...answers.shift(), json: async () => index }), CSS: { supports: () => false },
      redislabOffline: { store: (/** @type {string[]} */ addresses) => lab.stored.push(...addresses) }, ...globals,
    },
  });
  const shell = {
    offer(/** @type {any} */ { takeOver, note: line, button, first }) {
      lab.ask = async (/** @type {object[]} */ ...commands) => { takeOver(commands); await settle(); };
      one("#view").append(line, button, first?.element ?? "");
    },
    status: { element: one("#status") }, isPlayButton: (/** @type {string} */ name) => name === "play", labelOf: () => "Kill",
    controls: new Map([["kill", { control: { label: "Kill it" } }], ["fsync", { control: { label: "fsync", caption: "Sync", options: [["never", 0], ["always", 1]] } }]]),
  };
  await load("alive.js");
  const recording = { kind: "sentinel", meta, frames: [{ time: 10 }, { time: 15 }] };
  fire(one("#view"), "redislab:drawn", { detail: { view: { player: lab.player, shell }, recording } });
  await settle();
  return lab;
}

cases("a recording offers its lab", {
  "with the size of the download": [{}, ["Runs in your browser (loads 10 MB, once)."]],
  "which includes an edition's catalog": [{ globals: { redislabEdition: { language: "zh", root: "./" } } }, ["Runs in your browser (loads 12 MB, once)."]],
  "not without a scenario": [{ meta: {} }, []],
  "not without an index": [{ answers: [{ status: 404, ok: false }] }, []],
  "not if the labs weren't built": [{ index: {} }, []],
}, async (options, expected) => {
  const lab = await open(options);
  assert.deepEqual([texts(".lab-alive-note"), lab.imports], [expected, []]);
});

test("the offer waits for a build that is still running", async () => {
  await open({ answers: [{ status: 202, ok: true }, { status: 200, ok: true }] });
  assert.deepEqual(texts("button"), []);
  await pass(500);
  assert.deepEqual(texts("button"), ["Take over"]);
});

test("a lab starts at the moment shown, and its files are then stored for offline use", async () => {
  const resource = [{ name: `${SITE}a.css` }, { name: `${SITE}bad.css`, responseStatus: 400 }, { name: `${SITE}building.js` }, { name: "https://other.test/" }];
  const lab = await open({ timings: { resource } });
  lab.player.play();
  one(".lab-alive button").focus();
  await press("Take over");
  const [{ time, resolve }] = lab.starts;
  assert.deepEqual([time(), note(), texts("[disabled]"), window.document.activeElement.className], [11, "Starting the lab …", ["Take over"], "lab-alive-note"]);
  lab.player.play();
  assert.equal(time(), 15);
  resolve();
  await settle();
  const files = ["page.mjs", "worker.mjs", ...PARTS].map((name) => `alive/${name}`);
  assert.deepEqual(lab.stored, [`${LESSON}.html`, "", "a.css", ...files].map((name) => SITE + name));
  assert.deepEqual([window.localStorage.getItem(USED), texts("[disabled]"), lab.imports], ["yes", [], [`${SITE}alive/page.mjs`]]);
});

test("commands queue up at the moment of the first, in the words of their controls", async () => {
  const lab = await open();
  const commands = [PING, KILL, { type: "press", control: "play" }, KILL_BY_MENU, { type: "act", action: "follow", target: "redis-2" },
    { type: "set", control: "fsync", value: 1 }, { type: "set", control: "delay", value: 5 }];
  for (const command of commands) {
    await lab.ask(command);
    assert.equal(lab.player.now, 11);
    lab.player.seek(3);
  }
  assert.equal(pending(), "Up next: PING · Kill it · kill redis-1 · follow redis-2 · Sync: always · delay: 5");
  assert.deepEqual([lab.starts.length, lab.starts[0].commands, lab.starts[0].time()], [1, commands, 11]);
});

cases("the recorded first action", {
  "is played for its button": [[KILL], 0, true], "also at the end": [[KILL], 5, true], "is played for the menu": [[KILL_BY_MENU], 3, true],
  "but not once the picture has moved on": [[KILL_BY_MENU], 4, false], "nor for another node": [[{ ...KILL_BY_MENU, target: "redis-2" }], 0, false],
  "nor among other commands": [[KILL, PING], 0, false],
}, async (commands, index, isPlayed) => {
  const lab = await open({ meta: { scenario: {}, first_action: FIRST } });
  lab.player.seek(index);
  await lab.ask(...commands);
  assert.deepEqual([lab.player.index, lab.player.playing, lab.starts[0].commands], isPlayed ? [2, true, []] : [index, false, commands]);
});

test("a repeated first action is refused until the lab would accept it", async () => {
  const lab = await open({ meta: { scenario: {}, first_action: FIRST } });
  await press(FIRST.label);
  await press(FIRST.label);
  assert.deepEqual([pending(), lab.starts[0].commands], [FIRST.refusal, []]);
  lab.player.seek(4);
  await press(FIRST.label);
  lab.player.seek(0);
  await press(FIRST.label);
  assert.equal(pending(), "Up next: Kill it · Kill it");
});

test("a failed load says what wasn't done, and is tried again under a new address", async () => {
  const importing = deferred();
  const lab = await open({ importing: importing.promise });
  await lab.ask(PING);
  importing.reject(new Error("no network"));
  await settle();
  await pass(20_000);
  assert.deepEqual([note(), pending()], ["The lab does not run here: no network. The recording stays.", "Not done: PING"]);
  await press("Try again");
  assert.deepEqual([pending(), lab.starts[0].commands, new Set(lab.imports).size, lab.stops, texts("button")], ["Up next: PING", [PING], 2, 0, ["Take over"]]);
});

cases("a stalled start can be tried again", { "during the import": [true], "after it": [false] }, async (hangs) => {
  const importing = deferred();
  const lab = await open({ importing: hangs && importing.promise });
  await press("Take over");
  await pass(19_999);
  assert.deepEqual(texts(".lab-alive-retry"), []);
  await pass(1);
  assert.match(note(), /no progress for 20 seconds/);
  await press("Try again");
  if (hangs) importing.resolve();
  else lab.starts[0].reject(new Error("stopped"));
  await settle();
  assert.deepEqual([note(), lab.starts.length, lab.stops], ["Starting the lab …", hangs ? 1 : 2, hangs ? 0 : 1]);
});

cases("no stall is reported", { "for a step that may take long": ["Replaying", true], "without a message": ["", false] }, async (text, mayTakeLong) => {
  const lab = await open();
  await press("Take over");
  lab.starts[0].say(text, { mayTakeLong });
  await pass(60_000);
  assert.equal(note(), text);
});

cases("a failure is scrolled into sight", { "at the lab": [100, 1], "not above it": [800, 0], "not below it": [0, 0] }, async (top, count) => {
  const lab = await open({ globals: { innerHeight: 800 } });
  for (const box of all("#view, #status")) define(box, { getBoundingClientRect: () => ({ top }) });
  await press("Take over");
  lab.starts[0].reject(new Error("no memory"));
  await settle();
  assert.equal(requested("scrollIntoView").length, count);
  lab.starts[0].say("");
  lab.starts[0].say("The lab has ended.");
  assert.equal(requested("scrollIntoView").length, 2 * count);
});

const insert = (/** @type {string} */ name) => one("#view").insertAdjacentHTML("beforeend", `<div class="${name}"></div>`);
cases("the lab waits to replace the recording", {
  "not for an idle reader": [() => {}, false],
  "for an open menu": [() => insert("rl-menu"), true],
  "for an open card": [() => insert("rl-net-card"), true],
  "unless a command is waiting": [(/** @type {any} */ lab) => lab.ask(PING).then(() => insert("rl-net-card")), false],
  "while its act is hidden": [() => { one("[data-act]").hidden = true; }, true],
  "for a field that is being edited": [() => fire(one(".rl-field input"), "input"), true],
  "not after the edit": [() => ["input", "change"].map((type) => fire(one(".rl-field input"), type)), false],
  "not for the prompt": [() => fire(one(".rl-cli input"), "input"), false],
  "for an input method at the prompt": [() => fire(one(".rl-cli input"), "input", { isComposing: true }), true],
}, async (act, expected) => {
  const lab = await open();
  await press("Take over");
  await act(lab);
  assert.equal(lab.starts[0].isBusy(), expected);
});

cases("a pointer prepares the lab", {
  "if it rests on the button": [".lab-alive button", "pointermove", 1], "not if it leaves": [".lab-alive button", "pointerleave", 0], "not elsewhere": ["#status", "pointermove", 0],
}, async (target, then, count) => {
  const lab = await open();
  fire(one(target), "pointerover");
  fire(one("#view"), then);
  await pass(150);
  assert.equal(lab.prepared, count);
});

cases("Python starts unasked", {
  "from the cache, for a reader who has used a lab": [{}, true], "not for a new reader": [{ stored: {} }, false], "not if the reader saves data": [{ saveData: true }, false],
  "not without the worker": [{ controller: null }, false], "not if a file is missing": [{ missing: "wasm" }, false],
}, async ({ stored = { [USED]: "yes" }, saveData = false, controller = {}, missing = "nothing" }, starts) => {
  const caches = { match: async (/** @type {string} */ address) => !address.endsWith(missing) };
  const lab = await open({ stored, globals: { caches, navigator: { connection: { saveData }, serviceWorker: { controller } } } });
  const { dataset } = one("#view");
  setInSight(one("#view"), true, false);
  await settle();
  assert.equal(dataset.warm, undefined);
  setInSight(one("#view"), true);
  await settle();
  assert.deepEqual([dataset.warm, lab.asked.length], starts ? ["starting", 1] : ["no", 0]);
  lab.asked[0]?.[1]({ type: "warm" });
  assert.equal(dataset.warm, starts ? "yes" : "no");
});

cases("the warm-up replays", { "the run that a first action will ask for": [FIRST], "nothing without a first action": [undefined] }, async (first) => {
  const globals = { caches: { match: async () => true }, navigator: { serviceWorker: { controller: {} } } };
  const lab = await open({ meta: { scenario: {}, first_action: first }, stored: { [USED]: "yes" }, globals });
  setInSight(one("#view"), true);
  await settle();
  await lab.ask(KILL);
  const [[warmUp]] = lab.asked;
  const [{ recording, time }] = lab.starts;
  assert.deepEqual([warmUp.recording, warmUp.time], first ? [JSON.stringify(recording), time()] : [undefined, undefined]);
});
