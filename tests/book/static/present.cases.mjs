// A lesson as slides, and on paper.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, cases, deferred, define, fire, ids, load, one, press, requested, settle, texts, visit, window } from "./site.mjs";

/** @type {(id: string, output: string, tags?: string, code?: string) => string} */
const cell = (id, output, tags = "", code = "") =>
  `<div class="cell ${tags}" id="${id}">${code && `<div class="cell_input"><pre>${code}</pre></div>`}<div class="cell_output">${output}</div></div>`;
const LAB = '<div class="redislab-view"><script type="application/json">{"kind":"cluster"}</script><input></div>';
const ask = (question = "Who?") => `<div class="redislab-view rl-kind-predict"><p class="rl-question">${question}</p></div>`;
const check = (question = "Who?") => `<div class="redislab-view rl-kind-check"><p class="rl-verdict" data-question="${question}"></p></div>`;
const lesson = (cells = cell("a", LAB) + cell("b", LAB), end = "") =>
  `<article><section><h1 id="title">Keys</h1><section><h2>Slots<a>#</a></h2>${cells}</section>${end}</section></article>`;
const position = () => texts(".lab-slide-counter")[0];
/** @type {(key: string, fields?: object, selector?: string) => any} */
const type = (key, fields = {}, selector = "article") => fire(one(selector), "keydown", { key, ...fields });

async function present(body = lesson()) {
  visit(body);
  await load("present.js");
  await press("Present");
}

test("only a page with cells offers slides", async () => {
  visit("<article><h1>About</h1></article>");
  await load("present.js");
  assert.deepEqual(texts("button"), []);
});

const WAITS = cell("result", "<pre>1</pre>", "tag_waits");
const UNDRAWN = '<div class="redislab-view"><script type="application/json">{}</script><script type="application/json">{"kind":"predict"}</script></div>';
cases("the slides after the title", {
  "labs and charts, but no plain output": [cell("a", LAB) + cell("b", "<pre>1</pre>") + cell("c", '<div class="lab-chart"></div>'), ["lab Slots: a", "lab Slots: c"]],
  "a question comes with its setup": [`<p id="setup"></p>${cell("q", ask())}`, ["prediction Slots: setup,q"]],
  "a question that isn't drawn yet": [cell("q", UNDRAWN), ["prediction Slots: q"]],
  "an answer without a result joins its question": [cell("q", ask()) + cell("v", check()), ["prediction Slots: q,v"]],
  "an answer to another question doesn't": [cell("q", ask()) + cell("v", check("Why?")), ["prediction Slots: q", "result Why?: v"]],
  "an answer after a lab doesn't": [cell("q", ask()) + cell("a", LAB) + cell("v", check()), ["prediction Slots: q", "lab Slots: a", "result Who?: v"]],
  "a result goes with its own answer only": [
    cell("q", ask()) + WAITS + cell("v", check()) + cell("w", check("Why?")), ["prediction Slots: q", "result Who?: result,v", "result Why?: w"]],
}, async (cells, expected) => {
  await present(lesson(cells, '<section id="summary"></section>'));
  const slides = [];
  for (let count = expected.length + 2; count; count--) {
    slides.push(`${one("html").dataset.slide} ${texts(".lab-slide-heading")}: ${ids(".lab-on-slide")}`);
    await press("Next →");
  }
  assert.deepEqual(slides, ["title : title", ...expected, "summary : summary"]);
});

test("only short code is shown beside a result, and none beside a lab", async () => {
  await present(lesson(cell("a", LAB, "", "x") + cell("six", "<p></p>", "tag_waits", "x\n".repeat(6)) + cell("seven", "<p></p>", "tag_waits", "x\n".repeat(7)) + cell("v", check())));
  await press("Next →");
  assert.deepEqual(ids(".lab-short-code"), []);
  assert.deepEqual(all(".lab-around-slide").map(({ localName }) => localName), ["body", "article", "section", "section"]);
  await press("Next →");
  assert.deepEqual(ids(".lab-short-code"), ["six"]);
});

test("the buttons stop at both ends", async () => {
  await present();
  const state = () => [position(), ...texts("button[disabled]")];
  assert.equal(window.document.activeElement.localName, "article");
  type("ArrowLeft");
  assert.deepEqual(state(), ["1 / 3", "← Previous"]);
  for (let count = 3; count; count--) type("ArrowRight");
  assert.deepEqual(state(), ["3 / 3", "Next →"]);
  await press("← Previous");
  assert.deepEqual(state(), ["2 / 3"]);
});

cases("a key on the second slide", {
  "the right arrow": ["ArrowRight", {}, "article", "3 / 3"],
  "the left arrow": ["ArrowLeft", {}, "article", "1 / 3"],
  "a letter": ["a", {}, "article", "2 / 3"],
  "the right arrow in a field": ["ArrowRight", {}, "input", "2 / 3"],
  "the left arrow in a field": ["ArrowLeft", {}, "input", "2 / 3"],
  "Page Down in a field": ["PageDown", {}, "input", "3 / 3"],
  "Page Up": ["PageUp", {}, "article", "1 / 3"],
  "an arrow with Alt": ["ArrowRight", { altKey: true }, "article", "2 / 3"],
  "Escape in a field": ["Escape", {}, "input", undefined],
  ...Object.fromEntries(["ArrowRight", "PageDown"].flatMap((key) => [{ ctrlKey: true }, { metaKey: true }, { isComposing: true }, { keyCode: 229 }]
    .map((fields) => [`${key} with ${Object.keys(fields)}`, [key, fields, "article", "2 / 3"]]))),
}, async (key, fields, target, expected) => {
  await present();
  await press("Next →");
  const { defaultPrevented } = type(key, fields, target);
  assert.deepEqual([position(), defaultPrevented], [expected, expected !== "2 / 3"]);
});

test("an arrow that a lab has used doesn't turn the slide", async () => {
  await present();
  one("#a").addEventListener("keydown", (/** @type {any} */ event) => event.preventDefault());
  type("ArrowRight", {}, "#a");
  assert.equal(position(), "1 / 3");
});

cases("the page is back as it was after", {
  "Exit": [() => press("Exit")],
  "leaving full screen": [() => fire(window.document, "fullscreenchange")],
  "printing": [() => fire(window, "beforeprint")],
}, async (leave) => {
  visit(lesson(), { globals: { scrollY: 700 } });
  await load("present.js");
  await press("Present");
  await leave();
  assert.equal(type("PageDown").defaultPrevented, false);
  assert.equal(all(".lab-on-slide, .lab-around-slide, nav, [data-slide], [tabindex]").length, 0);
  assert.deepEqual([requested("scrollTo")[0].top, window.document.activeElement.textContent], [700, "Present"]);
});

cases("full screen ends with the slides", { "after it has begun": [false], "before it has begun": [true] }, async (isLate) => {
  visit(lesson());
  const [{ document }, granted] = [window, deferred()];
  one("html").requestFullscreen = () => granted.promise;
  document.exitFullscreen = async () => define(document, { fullscreenElement: null });
  await load("present.js");
  await press("Present");
  if (isLate) await press("Exit");
  define(document, { fullscreenElement: one("html") });
  fire(document, "fullscreenchange");
  granted.resolve();
  await settle();
  if (!isLate) {
    assert.ok(document.fullscreenElement);
    await press("Exit");
  }
  assert.ok(!document.fullscreenElement);
});

cases("paper gets open folds and the light theme, until it is printed", { dark: ["dark"], light: ["light"] }, async (theme) => {
  visit('<article class="bd-article"><details id="closed"></details><details id="open" open></details><details class="lab-orphans"></details></article>');
  one("html").dataset.theme = theme;
  await load("print.js");
  fire(window, "beforeprint");
  assert.deepEqual([ids("[open]"), one("html").dataset.theme], [["closed", "open"], "light"]);
  fire(window, "afterprint");
  assert.deepEqual([ids("[open]"), one("html").dataset.theme], [["open"], theme]);
});
