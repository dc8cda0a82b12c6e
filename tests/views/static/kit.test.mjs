// The drawing kit, and that no view guesses the width of a text.

import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { load } from "./page.mjs";

const { fit, scale, textWidth } = await load("kit.js");
const FOLDER = new URL("../../../redislab/views/static/", import.meta.url);
const COUNT = String.raw`(\bcolumns\(([^()]|\([^()]*\))*\)|\b(text|label|name|title|words)\.length)`;
// A constant for a letter's width, a count of letters times a number, or a width given to `fit`.
const GUESS = new RegExp(
  [
    String.raw`\b(\w*(LETTER|CHAR)(_WIDTH\w*|_MIN)?|(letter|char)Width|letter) = \d`,
    String.raw`${COUNT}( \+ [\d.]+\))? \* [\dA-Z]`,
    String.raw`[\dA-Z] \* ${COUNT}`,
    String.raw`\bfit\([^(),]+, [^(),]+, \d`,
  ].join("|"),
);

test("no script outside the kit guesses the width of a letter", () => {
  const guesses = [
    "const OUTAGE_LETTER_WIDTH = 6.2;",
    "columns(nameOf(run)) * 7.4",
    "7 * label.length",
    "fit(name, room, 6.3)",
  ];
  for (const line of guesses) assert.match(line, GUESS);
  const found = readdirSync(FOLDER)
    .filter((name) => name.endsWith(".js") && name !== "kit.js")
    .flatMap((name) =>
      readFileSync(new URL(name, FOLDER), "utf-8")
        .split("\n")
        .filter((line) => GUESS.test(line))
        .map((line) => `${name}: ${line.trim()}`),
    );
  assert.deepEqual(found, [], "use textWidth or fit from kit.js");
});

test("a text is shortened to its room, where a Chinese character is twice as wide", () => {
  const fitted = ["abcdef", "abcdefg", "主节点们"].map((text) => fit(text, textWidth("abcdef")));
  assert.deepEqual(fitted, ["abcdef", "abcde…", "主节…"]);
});

test("a scale is linear, may run backward, and stops at its ends", () => {
  assert.deepEqual([5, 10, 15, 30, 99].map(scale(10, 30, 200, 100)), [200, 200, 175, 100, 100]);
  assert.equal(scale(3, 3, 10, 20)(3), 10);
});
