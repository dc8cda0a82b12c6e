// Links: to another edition, to a lab and back, to a section, and to a dropped page. Also the repairs of the theme.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, blockStorage, cases, define, fire, ids, load, notify, one, press, requested, setInSight, settle, SITE, texts, visit, window } from "./site.mjs";

const POSITION = "redislab-switched";
const CHINESE = `${SITE}zh/page.html`;
const PAGE = `<a hreflang="zh" href="${CHINESE}">中文</a><div class="incident-list"><i id="incident"></i></div><article><section>
  <section id="one"><p id="first"></p><details id="closed"><p id="folded"></p></details><details id="open" open></details></section>
  <section id="two"><p id="second"></p><dt id="term-0"></dt><dt id="term-hidden"></dt></section><section id="three"><p id="third"></p></section></section></article>`;
const TOPS = { one: 200, first: 200, folded: 400, two: 400, second: 400, "term-0": 400, three: 600, third: 600 };

/** Opens a page whose passages are 200 px high. The reading line is 120 px below the window's top. @param {any} options */
async function open({ path = "page.html", scrollY = 0, position, globals } = {}) {
  visit(PAGE, { path, globals: { scrollY, ...globals } });
  for (const element of all("article [id]")) {
    const top = /** @type {any} */ (TOPS)[element.id];
    const box = () => (top ? new window.DOMRect(0, top - window.scrollY, 500, 200) : new window.DOMRect());
    define(element, { getBoundingClientRect: box, getClientRects: () => (top ? [box()] : []) });
  }
  one("#open").toggleAttribute("open", !position);
  if (position) window.sessionStorage.setItem(POSITION, JSON.stringify(position));
  await load("language.js");
}

cases("a link to another edition keeps", {
  "nothing at the top": [{}, ""],
  "the section that is being read": [{ scrollY: 280, path: "page.html#one" }, "#two"],
  "the one before, until its heading has passed": [{ scrollY: 279 }, "#one"],
  "a shared run": [{ scrollY: 280, path: "page.html#v1-run" }, "#v1-run"],
  "an incident": [{ path: "page.html#incident" }, "#incident"],
  "its parameters": [{ path: "page.html?a=1" }, "?a=1"],
  "a search, in English": [{ path: "page.html?q=zhu", globals: { redislabQueryInEnglish: () => "master" } }, "?q=master"],
}, async (options, expected) => {
  await open(options);
  fire(one("a"), "pointerdown");
  assert.deepEqual([one("a").href, window.sessionStorage.getItem(POSITION)], [CHINESE + expected, null]);
});

cases("no position is stored", {
  "at the top": [0, {}], "below the last passage": [680, {}],
  ...Object.fromEntries(["ctrlKey", "metaKey", "shiftKey", "altKey"].map((key) => [`with ${key}`, [330, { [key]: true }]])),
}, async (scrollY, keys) => {
  await open({ scrollY });
  assert.deepEqual([fire(one("a"), "click", keys).defaultPrevented, window.sessionStorage.getItem(POSITION)], [false, null]);
});

/** Switches editions at this offset, and returns what the new page gets. */
async function positionAt(scrollY = 330) {
  await open({ scrollY });
  fire(one("a"), "click");
  return { path: one("a").href.slice(SITE.length), position: JSON.parse(window.sessionStorage.getItem(POSITION)) };
}
const scrolls = () => requested("scrollBy").map(({ top }) => top);

cases("the other edition opens at the same place, with the same folds", { "in the first passage": [130], "in a later one": [330] }, async (scrollY) => {
  await open(await positionAt(scrollY));
  fire(window, "load");
  assert.deepEqual([scrolls(), ids("[open]"), window.sessionStorage.getItem(POSITION)], [[scrollY], ["open"], null]);
});

cases("a position is ignored", { "on another page": [{ href: "other" }], "if the passages differ": [{ count: 9 }] }, async (change) => {
  const { path, position } = await positionAt();
  await open({ path, position: { ...position, ...change } });
  fire(window, "load");
  assert.deepEqual(scrolls(), []);
});

cases("the place is held", {
  "despite a rounding error": ["scroll", 1, 0, true], "while the page grows": ["scroll", 50, 50, true],
  "until the reader scrolls": ["scroll", 2, 0, false], "until the reader presses a key": ["keydown", 0, 0, false],
}, async (type, scrollY, offsetHeight, isHeld) => {
  await open(await positionAt());
  fire(window, "load");
  window.scrollY = scrollY;
  define(one("body"), { offsetHeight });
  fire(window, type);
  notify("resize", null);
  assert.equal(scrolls().length, isHeld ? 2 : 1);
});

cases("a switch from a kept book", {
  "goes ahead if the edition loads": [true, true, [`${CHINESE}#two`], 0], "says if it doesn't": [false, true, [], 1], "can be stopped by another script": [true, false, [], 0],
}, async (loads, agrees, visited, notices) => {
  await open({ scrollY: 330, globals: { navigator: { serviceWorker: { controller: {} } } } });
  blockStorage("sessionStorage");
  if (loads) window.fetch = async () => ({});
  window.addEventListener("redislab:switch", (/** @type {any} */ { detail }) => detail.waitFor(async () => agrees));
  assert.ok(fire(one("a"), "click").defaultPrevented);
  await settle();
  assert.deepEqual([requested("assign"), all("[role=alert]").length], [visited, notices]);
  fire(one("body"), "pointerdown");
  assert.equal(all("[role=alert]").length, 0);
});

async function followLabLink(keys = {}, target = "a b") {
  visit('<div id="opening-lab"></div><p><a href="#opening-lab"><b>the lab</b></a></p>', { path: "page.html#passage" });
  await load("lab-links.js");
  for (let count = 2; count; count--) fire(one(target), "click", keys);
  return texts("#opening-lab ~ button");
}

test("a link to the lab offers one way back, unless it opens another tab", async () => {
  for (const key of ["ctrlKey", "metaKey", "shiftKey"]) assert.deepEqual(await followLabLink({ [key]: true }), [], key);
  assert.deepEqual(await followLabLink({}, "p"), []);
  assert.deepEqual(await followLabLink(), ["Back to the text"]);
  window.history.replaceState(null, "", "#opening-lab");
  await press("Back to the text");
  assert.deepEqual([texts("button"), window.location.hash, window.document.activeElement.localName], [[], "#passage", "a"]);
});

test("the way back disappears once the reader has left and returned", async () => {
  await followLabLink();
  setInSight(one("a"), true, true, false, false);
  assert.equal(texts("button").length, 1);
  setInSight(one("a"), true);
  assert.deepEqual(texts("button"), []);
});

cases("a fragment is trimmed", {
  "of a sentence's end": ["#readonly%E3%80%82", ["#readonly"]], "not if it is exact": ["#readonly", []], "not if it is another id": ["#readonly-%E4%B8%80", []],
  "not if it names nothing": ["#other.", []], "not if there is none": ["", []],
}, async (hash, expected) => {
  visit('<p id="readonly"></p><p id="readonly-一"></p>', { path: `page.html${hash}` });
  await load("fragments.js");
  assert.deepEqual(requested("replace"), expected);
});

cases("links that scripts add become text", { "for a dropped page": [["book/run"], ["kept"]], "not in the whole book": [[], ["alone", "inside", "kept"]] }, async (dropped, links) => {
  visit("<main></main>", { globals: { redislabEdition: { dropped } } });
  await load("dropped-links.js");
  one("main").innerHTML = `<a href="${SITE}book/run.html#x">alone</a> <p><a href="${SITE}book/run.html">inside</a> <a href="${SITE}index.html">kept</a></p>`;
  await settle();
  assert.deepEqual([texts("a"), texts("main"), one("html").classList.contains("lab-without-run-page")], [links, ["alone inside kept"], dropped.length > 0]);
});

test("the theme's markup is repaired for screen readers", async () => {
  visit(`<button id="pst-back-to-top"></button><main class="bd-article"><div class="sig"><dl><dd>a</dd><dd>b</dd></dl></div>
    <table><thead><tr><th> </th><th>Type</th></tr></thead></table></main>`);
  await load("theme-fixes.js");
  assert.deepEqual([ids("main > button"), texts(".lab-parameters > div"), texts("th"), all("td").length], [["pst-back-to-top"], ["a", "b"], ["Type"], 1]);
});

test("a drawer closes before a link to a section is followed", async () => {
  visit('<dialog open><p></p><a href="#section">Section</a></dialog>');
  await load("theme-fixes.js");
  const click = (/** @type {string} */ selector) => [fire(one(selector), "click").defaultPrevented, one("dialog").open];
  let followed = 0;
  one("a").click = () => { followed += 1; };
  assert.deepEqual([click("p"), click("a"), click("a"), followed], [[false, true], [true, false], [false, false], 1]);
});

test("scrolling up recalls the header, but a trembling finger doesn't", async () => {
  visit('<div class="bd-header-article"></div>');
  await load("theme-fixes.js");
  const recalled = [500, 477, 476, 490, 600, 300, 0].filter((scrollY) => {
    fire(Object.assign(window, { scrollY }), "scroll");
    return one(".lab-recalled");
  });
  assert.deepEqual(recalled, [476, 490, 300]);
});
