// One table has the signs of all messages and outcomes.

import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { html, load } from "./page.mjs";

const { MESSAGES, OUTCOMES, showLegend } = await load("signs.js");
const FOLDER = new URL("../../../redislab/views/static/", import.meta.url);
const sources = readdirSync(FOLDER).filter((name) => name.endsWith(".js") && name !== "signs.js")
  .map((name) => [name, readFileSync(new URL(name, FOLDER), "utf-8")]);

test("no two messages have one shape, even at different sizes, and no two outcomes one pattern", () => {
  /** @type {(shape: string) => string} */
  function outline(shape) {
    const flagless = shape.replace(/ 0 [01] [01] /g, " ");
    const size = Math.max(...(flagless.match(/[\d.]+/g) ?? []).map(Number));
    return flagless.replace(/[\d.]+/g, (number) => (Number(number) / size).toFixed(1));
  }
  const shapes = Object.values(MESSAGES).map(({ shape }) => outline(shape));
  const patterns = Object.values(OUTCOMES).map(({ pattern }) => pattern);
  for (const signs of [shapes, patterns]) assert.deepEqual([...new Set(signs)], signs);
});

test("no drawing chooses a color or a shape for a message or an outcome", () => {
  const meaning = "request|hits?|miss(es)?|errors?|fail(ed|ure)|refused|lost|stale|served|acknowledged";
  const color = '"(blue|teal|amber|red|violet)"';
  const own = [
    `\\b(${meaning}): (\\{[^}]*)?${color}`, `\\["(${meaning})", ${color}\\]`, `field: "(${meaning})\\w*", tone: ${color}`,
    `\\bis(Stale|Failing|Lost)\\b[^?\\n]*\\? ${color}`, `\\b(${meaning}): \\{[^}]*shape:`, "svg\\(\"pattern\"",
  ].map((pattern) => new RegExp(pattern));
  assert.deepEqual(sources.flatMap(([name, text]) => own.flatMap((pattern) => text.match(pattern)?.slice(0, 1).map((found) => `${name}: ${found}`) ?? [])), []);
});

test("a legend lists each present category once, in a fixed order, and is left alone until that changes", () => {
  const legend = html("div");
  showLegend(legend, ["lost", "ok", "request", "ok"]);
  const [first] = legend.children;
  showLegend(legend, ["request", "lost", "ok"]);
  assert.deepEqual([...legend.children].map((/** @type {any} */ entry) => entry.textContent), ["request", "reply", "lost"]);
  assert.equal(legend.children[0], first);
});
