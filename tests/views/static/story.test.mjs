// The pace of a story, in a replay and in a live lab, and the ways to move through its captions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { attached, elementsIn, fire, load, textsIn, withClass } from "./page.mjs";

const { connect } = await load("redislab-view.js");
const { extendStory, pace, readingSeconds, wordingOf } = await load("story.js");

const TICK_MS = 20;
let clockMs = 0;
/** @type {(now: number) => void} */
let nextFrame = () => {};
Object.assign(globalThis, { requestAnimationFrame(/** @type {typeof nextFrame} */ callback) { nextFrame = callback; } });
performance.now = () => clockMs;

/** @type {(word: string) => string} Takes 4.8 seconds to read, except for the short "vote". */
const captionOf = (word) => Array(word === "vote" ? 2 : 20).fill(word).join(" ");
const wordAt = (/** @type {number} */ tenths) => ["calm", "calm", "calm", "doubt", "vote", "vote"][tenths] ?? "done";
const frameAt = (/** @type {number} */ tenths, word = wordAt(tenths), haste = 1) => ({ time: tenths / 10, state: { lanes: [], rows: [], haste, caption: captionOf(word) } });

/**
 * Connect a view to a lab that answers as views/core/timed.py does.
 * @param {import("node:test").TestContext} context
 * @param {"replay" | "simulation" | "real time"} mode
 */
async function open({ mock }, mode) {
  /** @type {(message: object) => void} */
  let receive = () => {};
  /** @type {object[]} */
  const replies = [];
  const lab = { tenths: 0, haste: 1, word: /** @type {string | undefined} */ (undefined) };
  const frames = Array.from({ length: mode === "replay" ? 10 : 1 }, (_, tenths) => frameAt(tenths));
  const recording = { kind: "sequence", frames, events: [], meta: { rows: 1, speed: 1 } };
  /** @param {{type: string, action?: string}} message */
  function send({ type, action }) {
    lab.word ??= action;
    if (type === "hello") replies.push({ type: "all", recording });
    if (type === "step" || type === "act") replies.push({ type: "grow", frames: [frameAt(lab.tenths += lab.haste, lab.word, lab.haste)] });
    if (mode === "simulation" && (type === "step" || type === "play")) replies.push({ type: "clock", turn: lab.tenths });
  }
  const el = attached();
  const get = (/** @type {string} */ name) => (name === "live" ? mode !== "replay" : JSON.stringify(recording));
  const { view } = await connect({ el, model: { get, send, on(/** @type {string} */ _, /** @type {any} */ listener) { receive = listener; } } });
  mock.timers.enable({ apis: ["setTimeout"] });
  if (mode === "simulation") view.player.simulation = { start: () => send({ type: "play" }), setSpeed() {} };
  view.player.realTime = mode === "real time";
  const word = () => withClass(el, "rl-caption rl-net-caption").textContent.split(" ")[0];

  /** @type {(seconds: number) => Record<string, number>} Returns each caption's time on screen. */
  function pass(seconds) {
    /** @type {Record<string, number>} */
    const shown = {};
    for (let ms = 0; ms < seconds * 1000; ms += TICK_MS) {
      replies.splice(0).forEach(receive);
      shown[word()] = (shown[word()] ?? 0) + TICK_MS / 1000;
      nextFrame(clockMs += TICK_MS);
      mock.timers.tick(TICK_MS);
    }
    return Object.fromEntries(Object.entries(shown).map(([name, time]) => [name, Math.round(time * 10) / 10]));
  }
  return { ...view, el, lab, word, pass, send };
}

test("reading takes a minute for 250 words, or for 300 Chinese characters", () => {
  const captions = ["redis-1 is down. ".repeat(250), "主节点".repeat(100), "主，redis-1、redis-2。".repeat(1500), ""];
  assert.deepEqual(captions.map(readingSeconds), [180, 60, 1020, 0]);
});

test("a number that ticks makes no new step, but another node does", () => {
  const pairs = [["1 key has 980 B.", "1,200 keys have 1.2 KiB."], ["after 900 ms", "after 1.1 s"], ["redis-11 won", "redis-12 won"], ["n4 won", "n5 won"]];
  assert.deepEqual(pairs.map(([a, b]) => wordingOf(a) === wordingOf(b)), [true, true, false, false]);
});

test("a caption slows the picture down, and never speeds it up", () => {
  assert.deepEqual([[1, 4], [20, 4], [1, 0]].map(([left, unread]) => pace({ elapsed: 1, rate: 2, left, unread })), [0.25, 2, 2]);
});

test("steps are found between frames, except those of an instant", () => {
  /** @type {any[]} */
  const steps = [];
  extendStory(steps, [0, 1], (/** @type {number} */ time) => "abcd"[[0, 0.3, 0.35, 0.351].findLastIndex((from) => from <= time)]);
  assert.deepEqual(steps.map(({ caption, from }) => `${caption} ${from.toFixed(3)}`), ["a 0.000", "b 0.300", "d 0.351"]);
});

for (const mode of /** @type {const} */ (["replay", "simulation"])) {
  for (const speed of [0.5, 1, 2]) {
    test(`a ${mode} at speed ${speed} gives each caption its reading time, and four seconds at least`, async (context) => {
      const { player, pass } = await open(context, mode);
      player.setSpeed(speed);
      player.play();
      const { calm, doubt, vote } = pass(15 / speed);
      assert.deepEqual([calm, doubt, vote], [4.8 / speed, 4.8 / speed, 4 / speed]);
    });
  }
}

test("a simulation waits at the next caption, and runs at full speed when all is read", async (context) => {
  const { player, lab, pass } = await open(context, "simulation");
  player.play();
  pass(2);
  assert.equal(lab.tenths, 3);
  pass(20);
  const before = player.now;
  pass(5);
  assert.ok(player.now - before > 4.8);
});

test("the player keeps up with a lab that hurries through a wait", async (context) => {
  const { player, lab, pass } = await open(context, "simulation");
  Object.assign(lab, { haste: 4, word: "calm" });
  player.play();
  pass(9.4);
  assert.ok(player.now > 12, `only ${player.now} s`);
});

test("a click doesn't wait for the caption", async (context) => {
  const { player, shell, pass } = await open(context, "simulation");
  player.play();
  pass(0.6);
  shell.perform({ type: "act", action: "kill" });
  assert.deepEqual(pass(1), { kill: 1 });
});

test("a lab in real time shows its present", async (context) => {
  const { send, pass, word } = await open(context, "real time");
  for (let tenths = 0; tenths < 15; tenths += 1) {
    send({ type: "step" });
    pass(0.1);
  }
  assert.equal(word(), "done");
});

test("the step buttons stop late in each caption, and then at either end", async (context) => {
  const { el, player } = await open(context, "replay");
  const [back, , forward] = elementsIn(withClass(el, "rl-buttons"), "button");
  const press = (/** @type {any} */ button) => {
    fire(button, "click");
    return player.index;
  };
  assert.deepEqual([forward, forward, forward, back, back, back, back].map(press), [3, 5, 9, 5, 3, 2, 0]);
  press(forward);
  assert.equal(player.clock.toFixed(2), "0.39");
});

test("stepping forward stops at the result of an action at the very start", async (context) => {
  const { player } = await open(context, "replay");
  player.update({ ...player.recording, frames: [frameAt(0), frameAt(0.01, "kill"), frameAt(9)] });
  player.stepCaption(1);
  assert.equal(player.index, 1);
});

test("a story is unfinished until its end", async (context) => {
  const { el, player } = await open(context, "replay");
  const storyAt = (/** @type {number} */ index) => {
    player.seek(index);
    return el.dataset.story;
  };
  assert.deepEqual([0, 9].map(storyAt), ["unfinished", ""]);
});

test("a refusal goes once the story has moved on, but not before it can be read", async (context) => {
  const { el, player, shell, pass } = await open(context, "replay");
  el.querySelector = () => withClass(el, "rl-caption rl-net-caption");
  const isShownAfter = (/** @type {number} */ seconds) => {
    pass(seconds);
    return shell.status.element.textContent.includes("too early");
  };
  shell.complain({ label: "kill", text: "too early" });
  assert.ok(isShownAfter(60));
  shell.complain({ label: "kill", text: "too early" });
  player.seek(9);
  assert.deepEqual([2, 1].map(isShownAfter), [true, false]);
});

test("the list has only the captions that were reached, and keeps them after a click", async (context) => {
  const { el, player, shell, pass, word } = await open(context, "replay");
  shell.setExplored(true);
  const [toggle, list] = withClass(el, "rl-story").children;
  player.seek(player.last);
  player.seek(0);
  player.play();
  pass(10);
  fire(toggle, "click");
  fire(elementsIn(list, "button")[1], "click");
  assert.deepEqual([word(), player.playing], ["doubt", false]);
  assert.deepEqual(textsIn(list, "button"), ["calm", "doubt", "vote"].map(captionOf));
  fire(elementsIn(list, "button")[2], "click");
  assert.equal(player.index, 5);
});
