// The games that version 3.0 left in a tab. progress-file.cases.mjs tests which of two games is kept.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gameLink } from "../game-links.mjs";
import { fillStorage, fire, load, visit, window } from "./site.mjs";

const FILE = new URL("../../stored/files/progress-2.json", import.meta.url);
const PLAYED = JSON.parse(readFileSync(FILE, "utf8")).games.readonly;

/** @param {() => void} [prepare] */
async function open(prepare = () => {}) {
  visit("");
  window.sessionStorage.setItem("redislab-incident readonly", PLAYED);
  window.sessionStorage.setItem("redislab-incident oom", gameLink([]));
  prepare();
  await load("storage.js", "saved-games.js");
  await window.redislabGames.ready;
}
const links = () => [...window.redislabGames.all().values()].map(({ link }) => link);

test("any page saves the tab's played games, beside the browser's", async () => {
  await open();
  assert.deepEqual([links(), window.sessionStorage.length], [[PLAYED], 0]);
  const other = gameLink(["hint"], { name: "readonly" });
  window.sessionStorage.setItem("redislab-incident readonly", other);
  await load("saved-games.js");
  await window.redislabGames.ready;
  assert.deepEqual(links(), [PLAYED, other]);
});

test("the tab keeps its games until there is room for them", async () => {
  let makeRoom = () => {};
  await open(() => {
    makeRoom = fillStorage();
  });
  assert.deepEqual([links(), window.sessionStorage.length], [[PLAYED], 2]);
  makeRoom();
  fire(window, "storage");
  assert.deepEqual([window.localStorage.length, window.sessionStorage.length], [1, 0]);
});
