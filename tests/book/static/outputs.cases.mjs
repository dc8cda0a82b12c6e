// A page's charts, the covers over a prediction's results, wide tables, and the order in which views appear.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, argumentsOf, cases, deferred, define, fire, ids, LESSON, load, notify, one, pass, press, requested, run, setInSight, settle, SITE, texts, visit, window } from "./site.mjs";

const json = (/** @type {object} */ data) => `<script type="application/json">${JSON.stringify(data)}</script>`;
/** @type {(data?: object[], layout?: object) => string} */
const chart = (data = [{}], layout = {}) => `<div class="lab-chart" style="height: 300px" aria-label="Latency">${json({ data, layout })}</div>`;

/** @param {string} body @param {object} [globals] */
async function openCharts(body, globals = {}) {
  /** @type {any} */
  const plotly = { scripts: [], plots: [], changes: [] };
  const Plotly = {
    newPlot: (/** @type {any[]} */ ...[plot, , layout, config]) => plotly.plots.push(Object.assign(plot, { layout, config })),
    relayout: (/** @type {any[]} */ ...[, changes]) => plotly.changes.push(changes),
  };
  visit(body, { globals: {
    Plotly, innerWidth: 600, redislabLabs: { address: `${SITE}alive/`, whatThereIs: async () => ({ plotly: "basic.js" }) },
    getComputedStyle: () => ({ getPropertyValue: (/** @type {string} */ name) => `${one("html").dataset.theme ?? "light"}${name}` }), ...globals,
  } });
  window.document.head.append = (/** @type {unknown} */ script) => plotly.scripts.push(script);
  plotly.arrive = async (outcome = "onload") => {
    await settle();
    plotly.scripts.at(-1)[outcome]();
    await settle();
  };
  await load("book.js");
  return plotly;
}

/** @type {(body: string, globals?: object) => Promise<any>} */
async function drawn(body, globals) {
  const plotly = await openCharts(body, globals);
  setInSight(one(".lab-chart"), true);
  await plotly.arrive();
  return { ...plotly, ...plotly.plots[0] };
}

test("charts are described until one comes near, and then drawn once", async () => {
  const plotly = await openCharts(chart() + chart());
  setInSight(one(".lab-chart"), false);
  await settle();
  assert.deepEqual([texts(".lab-chart-note"), plotly.scripts.length], [["Latency", "Latency"], 0]);
  setInSight(one(".lab-chart"), false, true);
  await settle();
  assert.equal(plotly.scripts.length, 1);
  fire(window, "beforeprint");
  await plotly.arrive();
  assert.deepEqual([texts(".lab-chart-note"), plotly.scripts.length, plotly.plots.length, all("[role=figure]").length], [[], 1, 2, 2]);
});

cases("the build of plotly.js is", {
  "the small one for basic traces": [[{}, { type: "bar" }], {}, "alive/basic.js"],
  "the full one for any other": [[{}, { type: "heatmap" }], {}, "assets/plotly.min.js"],
  "the full one without labs": [[{}], { redislabLabs: { whatThereIs: async () => null } }, "assets/plotly.min.js"],
}, async (data, globals, expected) => {
  assert.equal((await drawn(chart(data), globals)).scripts[0].src, SITE + expected);
});

test("a chart follows the theme on all its axes", async () => {
  const { layout, config, changes } = await drawn(chart([{}], { yaxis2: { side: "right" } }));
  assert.deepEqual([layout.yaxis2.side, layout.yaxis2.gridcolor, layout.xaxis.gridcolor], ["right", "light--lab-grid", "light--lab-grid"]);
  assert.deepEqual([layout.margin, config.displayModeBar, config.locale], [undefined, true, undefined]);
  one("html").dataset.theme = "dark";
  await settle();
  assert.equal(changes[0]["yaxis2.gridcolor"], "dark--lab-grid");
});

test("a translated edition translates a chart's buttons", async () => {
  const { config } = await drawn(chart(), { redislabEdition: { language: "zh", root: "./" }, redislabMessages: { messages: { "Reset axes": ["translated"] } } });
  assert.equal(config.locales[config.locale].dictionary["Reset axes"], "translated");
});

/** @type {(data?: object[], layout?: object) => Promise<any>} */
const onPhone = (data, layout) => drawn(chart(data, layout), { innerWidth: 599 });

cases("a title on a phone", {
  "has 34 columns in a line": [`${"a".repeat(30)} bcd`, [`${"a".repeat(30)} bcd`]],
  "breaks between words": [`${"a".repeat(30)} bcde f`, ["a".repeat(30), "bcde f"]],
  "keeps a long word whole": ["a".repeat(40), ["a".repeat(40)]],
  "keeps Chinese punctuation with its character": [`${"一".repeat(15)}二，三`, ["一".repeat(15), "二，三"]],
}, async (text, lines) => {
  const { layout, config } = await onPhone([{}], { title: { text } });
  assert.deepEqual([layout.title.text.split("<br>"), config.displayModeBar], [lines, false]);
});

cases("a chart on a phone grows for its legend", {
  "with two curves": [[{ name: "a" }, { name: "b" }], true], "not with one in the legend": [[{ name: "a" }, { name: "b", showlegend: false }, {}], false],
}, async (data, grows) => {
  await onPhone(data);
  assert.equal(parseInt(one(".lab-chart").style.height, 10) > 300, grows);
});

test("margins on a phone make room for the longest line of a label, and for a second axis", async () => {
  /** @type {(data: object[], layout?: object) => Promise<any>} */
  const margin = async (data, layout) => (await onPhone(data, layout)).layout.margin;
  const long = "a long name for one bar";
  const [numbers, words] = [await margin([{ y: [1] }]), await margin([{ y: ["a", long] }, { y: [1] }])];
  assert.ok(words.l > numbers.l);
  assert.equal((await margin([{ y: [123456] }])).l, numbers.l);
  assert.equal((await margin([{ y: [1] }], { yaxis: { automargin: true, ticktext: [`${long}<br>${long}`] } })).l, words.l);
  assert.ok((await margin([{}], { yaxis2: {} })).r > numbers.r);
});

cases("printing waits for the charts", {
  "with Ctrl-P": [{ key: "p", ctrlKey: true }, true], "with Command-P": [{ key: "p", metaKey: true }, true],
  "not with P alone": [{ key: "p" }, false], "not with Ctrl-F": [{ key: "f", ctrlKey: true }, false],
}, async (keys, waits) => {
  const plotly = await openCharts(chart());
  assert.deepEqual([fire(window, "keydown", keys).defaultPrevented, requested("print").length], [waits, 0]);
  if (!waits) return;
  await plotly.arrive();
  assert.deepEqual([plotly.plots.length, requested("print").length, fire(window, "keydown", keys).defaultPrevented], [1, 1, false]);
});

const PREDICTIONS = `<div class="cell tag_asks">${json({ kind: "other" })}${json({ kind: "predict", meta: { question: "Who?" } })}</div>
  <div class="cell tag_waits"><div class="cell_output" id="a"></div></div><div class="cell tag_waits tag_figure"><div class="cell_output" id="b"></div></div>
  <div class="cell tag_asks"><p class="rl-question">Why?</p></div><div class="cell tag_waits"><div class="cell_output" id="c"></div></div>`;

cases("results are covered", {
  "at first": [{}, () => {}, "abc"],
  "until their question is answered": [{}, () => fire(window.document, "redislab:answer", { detail: "Who?" }), "c"],
  "until its answer is shown": [{}, () => fire(window.document, "redislab:shown", { detail: "Why?" }), "ab"],
  "until they are uncovered": [{}, () => press("Uncover"), "c"],
  "not after an earlier visit's answer": [{ redislabAnswers: new Map([["Who?", 1]]) }, () => {}, "c"],
}, async (globals, act, expected) => {
  await openCharts(PREDICTIONS, globals);
  await act();
  assert.deepEqual([ids(".lab-waits").join(""), all(".lab-cover").length], [expected, expected.length]);
});

cases("uncovering is reported, and moves the focus", { "for a keyboard": [0, "b"], "not for a mouse": [1, ""] }, async (detail, focused) => {
  await openCharts(PREDICTIONS);
  assert.deepEqual(texts(".lab-cover p").slice(0, 2), ["This result appears after your prediction.", "A figure appears here after your prediction."]);
  let reported;
  window.document.addEventListener("redislab:uncovered", (/** @type {any} */ event) => { reported = event.detail; });
  fire(one("#b button"), "click", { detail });
  assert.deepEqual([reported, window.document.activeElement.id], ["Who?", focused]);
});

cases("a table is stacked", { "if it overflows a phone": [599, 302, true], "not if it fits": [599, 301, false], "not in a wide window": [600, 302, false] }, async (innerWidth, scrollWidth, isStacked) => {
  visit('<article class="bd-article"><table class="table"><thead><tr><th>Key</th><th>Type</th></tr></thead><tbody><tr><td>a</td><td>set</td></tr></tbody></table></article>', { globals: { innerWidth } });
  define(one("table"), { clientWidth: 300, scrollWidth });
  await load("book.js");
  const cells = all(".lab-stacked th, .lab-stacked td").map((cell) => `${cell.getAttribute("role")} ${cell.dataset.column ?? ""}`.trim());
  assert.deepEqual(cells, isStacked ? ["columnheader", "columnheader", "cell", "cell Type:"] : []);
});

cases("the first paint has its theme", {
  "chosen dark": ["dark", false, "dark"], "chosen light": ["light", true, "light"], "the system's dark": ["", true, "dark"], "the system's light": ["auto", false, "light"],
}, async (mode, matches, theme) => {
  visit("", { globals: { matchMedia: () => ({ matches }) } });
  const { dataset } = one("html");
  window.localStorage.setItem("mode", mode);
  await load("first-paint.js");
  await pass(8000);
  assert.deepEqual([dataset.theme, dataset.drawing], [theme, undefined]);
});

/** @param {{hash?: string, type?: string}} visited */
async function openViews({ hash = "", type = "navigate" } = {}) {
  /** @type {ReturnType<typeof deferred>[]} */
  const mounts = [];
  const section = (/** @type {string} */ id) => `<section id="around-${id}"><div class="redislab-view" id="${id}"></div></section>`;
  visit(section("a") + section("b"), {
    path: `${LESSON}.html${hash}`, timings: { navigation: [{ type }] }, globals: { requestAnimationFrame: queueMicrotask },
    modules: () => ({ mountFragments: () => mounts[mounts.push(deferred()) - 1].promise }),
  });
  window.sessionStorage.setItem(`redislab-offset ${window.location.pathname}`, "900");
  run("first-paint.js");
  await load();
  return mounts;
}

test("views appear from the top, and a slow one stops hiding the text", async () => {
  const mounts = await openViews();
  const state = () => [mounts.length, ids("[data-placed]").join(""), ids("section[data-holds-next-view]").join(""), one("html").dataset.drawing];
  assert.deepEqual(state(), [1, "", "around-a", "on time"]);
  mounts[0].resolve();
  await pass(8000);
  assert.deepEqual(state(), [2, "a", "around-b", "late"]);
  mounts[1].resolve();
  await settle();
  assert.deepEqual(state(), [2, "ab", "", undefined]);
});

cases("while views are drawn, the page holds", {
  "the section in its address": [{ hash: "#b" }, ["b"], []], "the earlier place after a reload": [{ hash: "#b", type: "reload" }, [], [[0, 900]]], "nothing without a section": [{ type: "reload" }, [], []],
}, async (visited, sections, offsets) => {
  await openViews(visited);
  notify("resize", null);
  fire(window, "wheel");
  notify("resize", null);
  assert.deepEqual([requested("scrollIntoView").map(({ id }) => id), argumentsOf("scrollTo")], [sections, offsets]);
});
