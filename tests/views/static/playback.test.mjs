// The player's finer decisions: what a step, a pause or a new frame does in each kind of lab.

import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./page.mjs";

const { Player } = await load("player.js");

let clockMs = 0;
/** @type {(now: number) => void} */
let nextFrame = () => {};
Object.assign(globalThis, { requestAnimationFrame(/** @type {typeof nextFrame} */ callback) { nextFrame = callback; } });
performance.now = () => clockMs;
function pass(/** @type {number} */ seconds) {
  for (let ms = 0; ms < seconds * 1000; ms += 10) nextFrame(clockMs += 10);
}

const recordingOf = (/** @type {number[]} */ times, meta = {}) => ({ frames: times.map((time) => ({ time, state: {} })), meta, events: [] });

/** @type {(options?: any) => any} `captions` has one for each frame. */
function playerOf({ times = [10, 11, 12, 14], meta = {}, mode = "replay", captions } = {}) {
  const player = new Player(recordingOf(times, meta), () => {}, mode !== "replay");
  if (captions) player.narrator = (/** @type {any} */ _, /** @type {number} */ index) => ({ caption: captions[index] });
  if (mode === "simulation") player.simulation = { start() {}, stop() {}, setSpeed() {} };
  player.realTime = mode === "real time";
  player.seek(player.live ? player.last : 0);
  return player;
}

test("the slider's keys skip frames of the same time, and playing shows the last of them", () => {
  const player = playerOf({ times: [0, 1, 1, 1, 2] });
  assert.deepEqual([1, 1, 1, -1, -1].map((direction) => player.stepTime(direction) ?? player.index), [1, 4, 4, 3, 0]);
  player.seek(1);
  player.play();
  assert.equal(player.index, 3);
});

test("Play starts the lab of a still picture, and replays anything else", () => {
  const outcome = (/** @type {any} */ options) => {
    const player = playerOf(options);
    let hasStarted = false;
    if (!options.isStatic) player.startLab = () => { hasStarted = true; };
    player.toggle();
    return hasStarted ? "starts" : player.playing && "plays";
  };
  const cases = [{ times: [0, 0.05] }, { times: [0, 0.1] }, { times: [0, 0.04, 0.08], captions: "abb" }, { times: [0, 0.05], isStatic: true }, { times: [0], isStatic: true }, { times: [0], isStatic: true, mode: "simulation" }];
  assert.deepEqual(cases.map(outcome), ["starts", "plays", "plays", "plays", false, "plays"]);
});

test("only the very end of a live lab is its present, and a shorter run pulls the player back", () => {
  const follows = (/** @type {any[]} */ [mode, seconds]) => {
    const player = playerOf({ mode });
    player.seekTime(seconds);
    return player.following;
  };
  assert.deepEqual([["live", 4], ["live", 3.99], ["replay", 4]].map(follows), [true, false, false]);
  const player = playerOf();
  player.seekTime(2.5);
  const shownAfter = (/** @type {number[]} */ times) => player.update(recordingOf(times)) ?? [player.index, player.now];
  assert.deepEqual([[10, 11, 12, 15], [10, 12, 14], [10, 11]].map(shownAfter), [[2, 12.5], [1, 12.5], [1, 11]]);
});

test("a lab in real time plays when frames come, unless the reader has paused it, until the next action", () => {
  const player = playerOf({ mode: "real time" });
  const times = [10, 11, 12, 14];
  const grow = () => {
    times.push(times[times.length - 1] + 0.25);
    player.update(recordingOf(times));
    return [player.playing, player.now];
  };
  assert.deepEqual(grow(), [true, 14]);
  player.pause();
  assert.deepEqual(grow(), [false, 14]);
  player.follow();
  assert.deepEqual([grow(), grow(), grow()], [[true, 14.75], [true, 15], [true, 15]]); // the answer is shown at once
  player.seek(0);
  player.play();
  player.follow();
  assert.equal(player.playing, false);
});

test("a replay that reaches the end keeps playing only in a lab that goes on", () => {
  const playsOn = (/** @type {string} */ mode) => {
    const player = playerOf({ mode });
    player.seekTime(3.9);
    player.play();
    pass(0.5);
    return [player.playing, player.following];
  };
  assert.deepEqual(["replay", "live", "real time", "simulation"].map(playsOn), [[false, false], [false, true], [true, true], [true, true]]);
});

test("a follower jumps if it is more than two seconds behind at its speed, and always in a lab of steps", () => {
  const jumps = (/** @type {any[]} */ [mode, speed, lead, meta = {}]) => {
    const player = playerOf({ mode, times: [0, 1], meta });
    player.setSpeed(speed);
    player.play();
    player.update(recordingOf([0, 1, 1 + lead], meta));
    pass(0.01);
    return player.index === 2;
  };
  const cases = [["simulation", 1, 2], ["simulation", 1, 2.1], ["simulation", 5, 9], ["simulation", 0.1, 1], ["real time", 5, 3], ["simulation", 1, 0.1, { pace: "steps" }]];
  assert.deepEqual(cases.map(jumps), [false, true, false, false, true, true]);
});

test("a simulation that starts elsewhere brings the player to the present, and keeps it playing without frames", () => {
  const player = playerOf({ mode: "simulation" });
  player.seek(0);
  player.play();
  player.setRunning(true);
  pass(2);
  assert.deepEqual([player.index, player.following, player.playing, player.isBehind], [3, true, true, false]);
});

test("a simulation waits for a player that is a caption or half a second behind", () => {
  const isBehind = (/** @type {any[]} */ [lead, captions, isPlaying = true]) => {
    const player = playerOf({ mode: "simulation", times: [0, 1], captions });
    player.play();
    player.update(recordingOf([0, 1, 1 + lead]));
    if (!isPlaying) player.pause();
    return player.isBehind;
  };
  assert.deepEqual([[0.5, "aaa"], [0.6, "aaa"], [0.1, "aab"], [0.6, undefined], [0.6, "aaa", false]].map(isBehind), [false, true, true, false, false]);
});

test("a caption gets its time after a jump into it, unless its step is almost over", () => {
  const indexAfter = (/** @type {number} */ seconds) => {
    const player = playerOf({ times: [0, 1, 2], captions: "abb", meta: { speed: 1 } });
    player.seekTime(seconds);
    player.play();
    pass(0.6);
    return [player.index, player.isSlowed];
  };
  assert.deepEqual([0.5, 0.9].map(indexAfter), [[0, true], [1, false]]);
});

test("in a recording of steps, each number is a caption, which stays only as long as it takes to read", () => {
  const player = playerOf({ times: [5, 50, 51, 99], meta: { pace: "steps" }, captions: ["1 key", "2 keys", "2 keys", "3 keys"] });
  assert.deepEqual(player.keyFrames.map((/** @type {any} */ { time }) => time), [5, 5, 50, 51, 99, 99]);
  player.showStep(1);
  assert.deepEqual([player.clock, player.now], [2, 51]);
  player.seek(0);
  player.play();
  pass(1.1);
  assert.equal(player.index, 1);
});
