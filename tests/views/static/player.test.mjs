// The player's clock, its bar and its list of events.

import assert from "node:assert/strict";
import { test } from "node:test";
import { elementsIn, event, fire, html, load, textsIn } from "./stage.mjs";

const { Player } = await load("player.js");
const { playerBar, eventList, onKey } = await load("player-bar.js");

let clockMs = 0;
/** @type {(now: number) => void} */
let nextFrame = () => {};
Object.assign(globalThis, { requestAnimationFrame(/** @type {typeof nextFrame} */ callback) { nextFrame = callback; }, cancelAnimationFrame() {} });
performance.now = () => clockMs;
const pass = (/** @type {number} */ seconds) => nextFrame(clockMs += seconds * 1000);

const recordingOf = (/** @type {number[]} */ times, meta = {}) => ({ frames: times.map((time) => ({ time })), meta, events: [event(11, "a", "kill"), event(13, "b", "start")] });

function playerOf({ times = [10, 11, 12, 14], meta = {}, live = false } = {}) {
  const player = new Player(recordingOf(times, meta), () => {}, live);
  player.seek(live ? player.last : 0);
  return player;
}

function simulated() {
  const player = playerOf({ live: true });
  /** @type {string[]} */
  const calls = [];
  player.simulation = { start: () => calls.push("start"), stop: () => calls.push("stop") };
  return { player, calls };
}

test("a replay takes about twelve seconds, and a live lab runs in real time", () => {
  const cases = [{ times: [0, 24] }, { times: [0, 25] }, { times: [0, 9999] }, { meta: { speed: 10 } }, { times: [0, 99], live: true }, { meta: { pace: "steps" } }];
  assert.deepEqual(cases.map((options) => playerOf(options).rate), [2, 5, 60, 10, 1, 1]);
});

test("seeking shows the last frame that isn't in the future", () => {
  const player = playerOf();
  const shownAt = (/** @type {number} */ seconds) => {
    player.seekTime(seconds);
    return [player.index, player.now];
  };
  assert.deepEqual([-1, 0.5, 1, 3.5, 9].map(shownAt), [[0, 10], [0, 10.5], [1, 11], [2, 13.5], [3, 14]]);
});

test("a replay advances at its speed, stops at the end and starts over", () => {
  const player = playerOf({ meta: { speed: 2 } });
  player.play();
  pass(0.5);
  pass(0.25);
  assert.deepEqual([player.clock, player.index, player.playing], [1.5, 1, true]);
  pass(2);
  assert.deepEqual([player.clock, player.playing], [4, false]);
  player.toggle();
  assert.deepEqual([player.clock, player.playing], [0, true]);
});

test("a live view follows new frames only while it shows the present", () => {
  const player = playerOf({ live: true });
  player.update(recordingOf([10, 11, 12, 14, 15]));
  assert.equal(player.now, 15);
  player.step(-2);
  player.update(recordingOf([10, 11, 12, 14, 15, 16]));
  assert.deepEqual([player.now, player.following], [12, false]);
  player.update(recordingOf([10, 12, 15, 16]));
  assert.equal(player.index, 1, "thinning keeps the moment");
  player.seekTime(6);
  assert.ok(player.following);
});

for (const meta of [{}, { pace: "steps" }]) {
  test(`a rewound player keeps its frame when the timeline begins later: ${JSON.stringify(meta)}`, () => {
    const player = playerOf({ times: [10, 11, 12, 14, 15], meta, live: true });
    player.seek(2);
    player.recording.frames = player.recording.frames.slice(1);
    player.update(player.recording);
    assert.deepEqual([player.now, player.index], [12, 1]);
  });
}

test("a reader can't stop at a moment that is far from every frame", () => {
  const player = playerOf({ times: [10, 11, 20, 21] });
  assert.deepEqual([0.5, 6, 10.5].map((seconds) => (player.pickTime(seconds), player.now)), [10.5, 11, 20.5]);
  player.seekTime(5);
  player.play();
  player.toggle();
  assert.deepEqual([player.now, player.playing], [11, false]);
});

test("a step that was on its way doesn't resume a paused simulation", () => {
  const { player, calls } = simulated();
  player.play();
  player.pause();
  player.setRunning(true);
  player.update(recordingOf([10, 11, 12, 14, 15]));
  assert.deepEqual([calls, player.playing, player.now], [["start", "stop"], false, 14]);
  player.setRunning(false);
  player.setRunning(true);
  assert.ok(player.playing);
});

test("a replay that reaches the present starts the simulation", () => {
  const { player, calls } = simulated();
  player.seek(2);
  player.play();
  pass(1);
  assert.deepEqual(calls, []);
  pass(1);
  assert.deepEqual([calls, player.following], [["start"], true]);
});

test("a live player trails new frames smoothly, but jumps over a long gap", () => {
  const { player } = simulated();
  player.play();
  player.update(recordingOf([10, 14, 15]));
  pass(0.17);
  assert.equal(player.now.toFixed(2), "14.85");
  player.update(recordingOf([10, 14, 15, 18]));
  pass(0.01);
  assert.equal(player.now, 18);
});

test("the clock and the axis count from the first frame", () => {
  const player = playerOf();
  const { bar, slider, update, show } = playerBar(player, html("div"));
  html("div", {}, slider.element);
  player.seek(1);
  update();
  slider.drawRail(300);
  show();
  assert.equal(slider.input.getAttribute("aria-valuetext"), "1.0 s / 4.0 s, frame 2 of 4");
  assert.deepEqual([slider.input.min, slider.input.max, textsIn(slider.element, "text").join()], ["0", "4", "0 s,1 s,2 s,3 s,4 s"]);
  player.seek(3);
  show();
  assert.deepEqual(elementsIn(bar, "button").map(({ disabled }) => Boolean(disabled)), [false, false, true]);
});

test("the event list has the past, newest first, and each entry seeks to its moment", () => {
  const player = playerOf();
  const { box, show } = eventList(player);
  const kindsAt = (/** @type {number} */ seconds) => {
    player.seekTime(seconds);
    show();
    return textsIn(box, "b");
  };
  assert.deepEqual([0.9, 1, 4].map(kindsAt), [[], ["kill"], ["start", "kill"]]);
  fire(elementsIn(box, "button")[0], "click");
  assert.equal(player.now, 13);
});

test("keys step through the frames, unless they are shortcuts of the browser", () => {
  const player = playerOf();
  const press = (/** @type {string} */ key) => {
    onKey({ key, altKey: key === "Home", target: { matches: () => false }, preventDefault() {}, stopPropagation() {} }, player);
    return player.index;
  };
  assert.deepEqual(["ArrowRight", "End", "ArrowLeft", "Home"].map(press), [1, 3, 2, 2]);
});

test("a lab in real time plays while frames come, and stops when they don't", () => {
  const player = playerOf({ live: true });
  player.realTime = true;
  player.update(recordingOf([10, 11, 12, 14]));
  pass(1.4);
  assert.ok(player.playing);
  pass(0.2);
  assert.ok(!player.playing);
});

test("only a view that follows the simulation stops with it", () => {
  const [present, past] = [simulated().player, simulated().player];
  past.seek(0);
  for (const player of [present, past]) {
    player.play();
    player.setRunning(false);
  }
  assert.deepEqual([present.playing, past.playing], [false, true]);
});

test("stepping pauses a replay", () => {
  const player = playerOf();
  player.play();
  player.step(1);
  assert.deepEqual([player.playing, player.index], [false, 1]);
});
