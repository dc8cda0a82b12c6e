// Plays recordings in the real player, on a fake clock, and prints what a reader would see.
//
// The input is {messages, recordings}: a language's catalog, and the recordings by name. The output
// has {skipped, ticks} for each name: the captions that a first Play leaves out, and a [caption, clock]
// for every tick of 0.2 s.

import { json } from "node:stream/consumers";
import { mock } from "node:test";

import { attached, browser, elementsIn, load, pass } from "./static/page.mjs";

const TICK_MS = 200;
const TICKS_MAX = 600;

const { messages, recordings } = /** @type {any} */ (await json(process.stdin));
Object.assign(globalThis, { redislabMessages: messages });
mock.timers.enable({ apis: ["setTimeout"] });
const { mount } = await load("redislab-view.js");
const { playsByItself } = await load("opening.js");

/** @param {any} recording */
async function play(recording) {
  const element = attached();
  const { player } = await mount(element, recording);
  const line = elementsIn(element, ".rl-caption")[0];
  const seen = () => [line?.textContent ?? "", player.clock];
  if (playsByItself(player)) player.seek(0);
  player.play();
  const skipped = player.story.slice(0, player.stepIndex).map((/** @type {any} */ { caption }) => caption);
  const ticks = [seen()];
  while (player.index < player.last && ticks.length < TICKS_MAX) {
    if (!player.playing) player.play(); // the welcome page waits for the reader before the kill
    pass(TICK_MS);
    ticks.push(seen());
  }
  element.remove();
  browser.frames.clear();
  return { skipped, ticks };
}

/** @type {Record<string, unknown>} */
const played = {};
for (const [name, recording] of Object.entries(recordings)) played[name] = await play(recording);
console.log(JSON.stringify(played));
