// What the controls, the prompt and the frame around a view send to Python.

import assert from "node:assert/strict";
import { test } from "node:test";
import { attached, elementsIn, fire, framesOf, html, load } from "./stage.mjs";

const { connect } = await load("redislab-view.js");
const { Shell } = await load("shell.js");

/** Returns a live view's shell, and the list of everything that it sends or starts. */
function shellOf({ following = true, forks = true } = {}) {
  /** @type {any[]} */
  const sent = [];
  const player = { following, now: 7, index: 0, recording: { frames: framesOf({}), events: [], meta: {} }, follow() { player.following = true; } };
  const shell = new Shell(html("div"), {}, player, (/** @type {any} */ message) => sent.push(message));
  const rows = [["play time", "run 5 s", "kill"].map((name) => ({ name, label: name, kind: "button" }))];
  Object.assign(shell, { panel: { rows, forks }, controls: new Map(rows[0].map((control) => [control.name, { control }])) });
  shell.connectPlayer();
  return { shell, types: () => sent.map(({ type }) => type).join(" "), sent };
}

test("an action in the past forks the lab once, and then lets its time pass", () => {
  const { shell, types, sent } = shellOf({ following: false });
  for (const control of ["kill", "kill"]) shell.perform({ type: "press", control });
  assert.deepEqual([types(), sent[0].time], ["fork press play press play", 7]);
});

test("only a lab that can't fork says that an action has left the past", () => {
  for (const forks of [false, true]) {
    const { shell } = shellOf({ following: false, forks });
    const notices = ["kill", "kill"].map((control) => {
      shell.perform({ type: "press", control });
      return shell.status.element.textContent.includes("jumped to the present");
    });
    assert.deepEqual(notices, [!forks, false]);
  }
});

test("a setting neither forks nor starts the lab, and skipping ahead leaves it paused", () => {
  const { shell, types } = shellOf({ following: false, forks: false });
  shell.perform({ type: "set", control: "rate", value: 1 });
  shell.perform({ type: "press", control: "run 5 s" });
  assert.equal(types(), "set press");
});

test("the simple view hides a button while it is unavailable, and shows one that the hint names", () => {
  const { shell } = shellOf();
  const featured = ["kill", "heal", "freeze"];
  for (const name of featured) {
    shell.controls.set(name, { control: { name, label: name, kind: "button" }, element: html("button") });
  }
  const classesWith = (/** @type {object} */ state, meta = {}, hint = "") => {
    Object.assign(shell.player, { last: 1, recording: { frames: framesOf(state), meta } });
    shell.panel = { featured, hint };
    shell.showSimpleControls();
    return featured.flatMap((name) => [...shell.controls.get(name).element.classList].map((flag) => `${name} ${flag}`)).sort().join();
  };
  assert.equal(classesWith({ unavailable: ["kill"] }), "freeze rl-extra,heal rl-extra,kill rl-unavailable");
  assert.equal(classesWith({}, { opening: { buttons: 2 } }), "freeze rl-extra");
  assert.equal(classesWith({}, { after_story: { kill: "" } }, "Press “Freeze”."), "heal rl-extra,kill rl-unavailable");
});

test("a slider sends its option's value, not its position", async () => {
  const { drawControl } = await load("controls.js");
  /** @type {any[]} */
  const sent = [];
  const control = { name: "rate", label: "write rate", kind: "slider", value: 50, options: [["slow", 5], ["fast", 50]] };
  const { element } = drawControl(control, (/** @type {any} */ message) => sent.push(message));
  const [input] = elementsIn(element, "input");
  assert.deepEqual([input.value, input.max, element.textContent], ["1", "1", "Write ratefast"]);
  input.value = 0;
  fire(input, "change");
  assert.deepEqual(sent, [{ type: "set", control: "rate", value: 5 }]);
});

test("labeled buttons follow new options, and are not redrawn for equal ones", async () => {
  const control = { name: "mode", label: "mode", kind: "toggle", value: "a", options: [["A", "a"]] };
  const { element, refresh } = (await load("controls.js")).drawControl(control, () => {});
  const inputsAfter = (/** @type {object} */ changes) => {
    Object.assign(control, changes);
    refresh();
    return elementsIn(element, "input");
  };
  assert.equal(inputsAfter({})[0], inputsAfter({ options: [["A", "a"]] })[0]);
  assert.deepEqual(inputsAfter({ options: [["A", "a"], ["B", "b"]], value: "b" }).map(({ checked }) => checked), [false, true]);
});

test("the menu knows the state of a node or a link from the frame", async () => {
  const { stateIn } = await load("action-menu.js");
  const state = { cuts: [["a", "b"]], delays: [["a", "b", 1], ["a", "c", 1]], nodes: [{ name: "a", state: "silent" }, { name: "b", state: "crashed" }, { name: "c", state: "paused" }] };
  assert.deepEqual(["b - a", "a - c", "b - c", "a", "b", "c"].map((target) => stateIn(target, state)), ["cut", "slow", "up", "running", "down", "paused"]);
});

test("the prompt's history skips repeats and keeps the unfinished line", async () => {
  const prompt = (await load("cli-prompt.js")).cliPrompt(() => {});
  const [input] = elementsIn(prompt.element, "input");
  for (const line of ["GET a", "GET b", "GET b "]) {
    input.value = line;
    fire(elementsIn(prompt.element, "form")[0], "submit");
  }
  input.value = "SE";
  const press = (/** @type {string} */ direction) => {
    fire(input, "keydown", { key: `Arrow${direction}` });
    return input.value;
  };
  assert.deepEqual(["Up", "Up", "Up", "Down", "Down", "Down"].map(press), ["GET b", "GET a", "GET a", "GET b", "SE", "SE"]);
});

test("clearing the transcript keeps the commands that still wait", async () => {
  const { listed } = await load("cli-transcript.js");
  const entries = [["GET a", "1"], ["BLPOP q 0", null], ["CLEAR", ""], ["^C MONITOR", ""], ["GET b", "2"]].map(([line, reply]) => ({ line, reply }));
  assert.deepEqual(listed(entries).map((/** @type {any} */ { line }) => line), ["BLPOP q 0", "GET b"]);
});

test("any page's address leads to the root of the website", async () => {
  const { siteRoot } = await load("copy-link.js");
  const pages = ["", "/", "/index.html#x", "/book/run.html", "/notebooks/1/a.html"].map((page) => siteRoot(`https://example.org/redis${page}`));
  assert.deepEqual([new Set(pages), siteRoot("example.org")], [new Set(["https://example.org/redis/"]), ""]);
});

test("a complaint replaces the hint until it is withdrawn", () => {
  const { status } = shellOf().shell;
  const shown = [{ hint: "hint" }, { complaint: "no" }, { failure: "broken" }, { failure: "", complaint: "" }].map((changes) => {
    status.set(changes);
    return status.element.textContent;
  });
  assert.deepEqual(shown, ["hint", "no", "broken", "hint"]);
});

test("the prompt suggests the commands of the moment on show", async () => {
  const prompt = (await load("cli-prompt.js")).cliPrompt(() => {});
  prompt.update({ nodes: [], suggestions: [["a", "NOW"]], timeline: [[1, [["a", "FIRST"]]], [2, [["a", "SECOND"]]]] });
  const shown = [1.5, 2, null].map((time) => {
    prompt.showMoment(time);
    return elementsIn(prompt.element.children[1], "button")[0].textContent;
  });
  assert.deepEqual(shown, ["a> FIRST", "a> SECOND", "a> NOW"]);
});

test("a widget adds frames only on top of a whole recording, and asks again after missing some", async () => {
  /** @type {string[]} */
  const sent = [];
  /** @type {(message: object) => void} */
  let receive = () => {};
  const el = attached();
  const recording = { kind: "sequence", frames: [], events: [], meta: { rows: 1 } };
  const model = {
    get: (/** @type {"recording" | "live"} */ name) => ({ recording: JSON.stringify(recording), live: true })[name],
    on(/** @type {string} */ _, /** @type {typeof receive} */ listener) { receive = listener; },
    send: (/** @type {{type: string}} */ { type }) => sent.push(type),
  };
  const { view } = await connect({ model, el });
  const frames = framesOf({ lanes: [], rows: [], caption: "" });
  const countAfter = (/** @type {string} */ type, isConnected = true) => {
    if (isConnected) attached(el);
    else el.remove();
    receive({ type, frames, recording: { frames: [...frames] } });
    return view.player.recording.frames.length;
  };
  assert.deepEqual([countAfter("grow"), countAfter("all"), countAfter("grow"), countAfter("grow", false), countAfter("grow"), countAfter("all")], [0, 1, 2, 2, 2, 1]);
  assert.deepEqual(sent, ["hello", "hello"]);
});

test("a server's menu has either a fault or its end, and an older recording keeps its items", async () => {
  const { menuItems } = await load("action-menu.js");
  const described = [false, true].map((ends) => ({ action: `${ends}`, label: ends ? "End" : "Begin", states: "running", fault: "f", ends }));
  const situation = { frameState: { faults: [{ name: "f", node: "b" }] }, servers: ["a", "b"], offered: ["kill", "false", "true", "cut"], described };
  const labels = (/** @type {string} */ target, more = {}) => menuItems(target, undefined, { ...situation, ...more }).map((/** @type {any} */ { label }) => label).join();
  assert.deepEqual(["a", "b", "proxy", "a - b"].map((target) => labels(target)), ["Kill,Begin", "Kill,End", "Kill", "Cut"]);
  assert.equal(labels("a", { described: undefined, servers: undefined }), "Kill");
});

test("the next step takes the place of an unavailable main button, but only in the present", () => {
  const { shell, sent } = shellOf();
  const extra = new Set();
  const featured = ["kill", "heal"];
  for (const name of featured) {
    const toggle = (/** @type {string} */ flag, /** @type {boolean} */ isOn) => flag === "rl-extra" && extra[isOn ? "add" : "delete"](name);
    shell.controls.set(name, { control: { name, label: name, kind: "button" }, element: { classList: { toggle }, contains: () => false } });
  }
  Object.assign(shell, { opening: { isSimple: true }, view: { querySelector: () => null } });
  Object.assign(shell.player, { last: 5, recording: { frames: framesOf({ unavailable: ["kill"] }), events: [], meta: {} } });
  const shown = (/** @type {string} */ step) => {
    shell.panel = { rows: [], featured, next_step: step };
    shell.show();
    return [...featured.filter((name) => !extra.has(name)), ...(shell.repairButton.hidden ? [] : ["repair"])];
  };
  assert.deepEqual([shown("heal"), shown("repair")], [["heal"], ["repair"]]);
  fire(shell.repairButton, "click");
  assert.deepEqual(sent[0], { type: "act", target: "", action: "repair" });
  shell.player.following = false;
  assert.deepEqual(shown("repair"), ["kill"]);
});
