// The views that a reader fills in: predictions, the planner, sliders, and the typed key, command and trace.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { assertLegible, assertNear, assertRising, boxOf, each, enter, fire, lines, load, mount, numbersIn, page, press, within } from "./stage.mjs";

/** @typedef {import("./stage.mjs").Helper} Helper */

/** @type {Helper} A page on which the reader has given these answers. */
const answered = (...answers) => Object.assign(globalThis, { redislabAnswers: new Map(answers), redislabShown: new Set(), redislabUncovered: new Set(), redislabDrafts: new Map() });
const QUESTION = { question: "q", choices: [], unit: "keys", guess: null, answer: 4, shown: "4 keys", tolerance: 0.25 };
/** @type {Helper} */
const ask = (kind, meta, options) => mount(kind, [{}], { meta: { ...QUESTION, ...meta }, ...options });

test("a prediction is locked in only once it is a choice or a number", () => each([
  [[], "1,500", true, 1500], [[], "0,5", false, 0.5], [["a", "b"], "b", true, "b"], [[], "5 keys", true, /^Enter a number/], [["a", "b"], "", true, /^Pick an answer/],
], async (choices, typed, live, expected) => {
  const { redislabAnswers: answers } = answered();
  const view = await ask("predict", { choices }, { live });
  equal(view.one(".rl-skip").hidden, live);
  if (!choices.length) enter(view.one("input"), typed);
  else view.one(`input[value="${typed}"]`)?.click();
  fire(view.one("form"), "submit");
  const isRefused = expected instanceof RegExp;
  match(view.one("[role=status]").textContent, isRefused ? expected : /^Locked in/);
  deepEqual([view.one("fieldset").disabled, answers.get("q")], isRefused ? [false, undefined] : [true, expected]);
  deepEqual(view.sent, live && !isRefused ? [{ type: "commit", guess: expected }] : []);
  for (const type of ["tell", "other"]) view.mounted.receive({ type, text: type });
  equal(view.one("[role=status]").textContent, "tell");
}));

test("an earlier answer comes back without a kernel, if it still fits the question", () => each([
  [{}, 3, false, "3", 3], [{}, "a", false, null, undefined], [{}, 3, true, null, 3], [{ guess: 7 }, 3, true, "7", 7],
  [{ choices: ["a", "b"] }, "b", false, "b", "b"], [{ choices: ["a"] }, "b", false, null, undefined],
], async (meta, kept, live, shown, stored) => {
  const { redislabAnswers: answers } = answered(["q", kept]);
  const view = await ask("predict", meta, { live });
  equal(view.one(".rl-locked") ? view.one("input:checked, input[type=text]").value : null, shown);
  equal(answers.get("q"), stored);
}));

test("a prediction that isn't locked in is still chosen when its form is drawn again", () => each([[[], "12"], [["a", "b"], "b"]], async (choices, chosen) => {
  answered();
  const first = await ask("predict", { choices });
  if (choices.length) first.one(`input[value="${chosen}"]`).click();
  else enter(first.one("input"), chosen);
  const second = await ask("predict", { choices });
  deepEqual([second.one("input:checked, input[type=text]").value, second.one("fieldset").disabled], [chosen, false]);
}));

test("a prediction and its check follow another tab, which leaves a draft alone", async () => {
  const { redislabAnswers: answers } = answered();
  const [form, check] = [await ask("predict", {}), await ask("check", {})];
  enter(form.one("input"), "7");
  await each([[undefined, "7"], [5, "5"], [6, "6"], [undefined, ""]], (guess, shown) => {
    answers.set("q", guess);
    fire(page.document, "redislab:stored");
    const isLocked = guess !== undefined;
    deepEqual([form.one("input").value, form.one("fieldset").disabled, form.one(".rl-commit").hidden], [shown, isLocked, isLocked]);
    match(check.stage.textContent, isLocked ? new RegExp(`You said ${guess} keys`) : /haven't made/);
  });
});

test("a saved notebook can't take a prediction, but shows one that was made", () => each([[null, ""], [2, "2"]], async (guess, shown) => {
  answered();
  page.document.body.innerHTML = '<div class="rl-saved"></div>';
  const view = await ask("predict", { guess }, { stage: page.document.body.firstChild });
  deepEqual([view.one("fieldset").disabled, view.one("input").value], [true, shown]);
}));

test("a check keeps its answer until the reader gives up that question, or prints", async () => {
  answered();
  const view = await ask("check", {});
  const status = () => [/The answer: 4 keys/.test(view.stage.textContent), Boolean(view.one(".rl-unasked"))];
  await each([
    [page.document, "redislab:uncovered", "another", [false, true]], [page, "beforeprint", "", [true, true]], [page, "afterprint", "", [false, true]],
    [page.document, "redislab:uncovered", "q", [false, false]],
  ], (target, type, detail, expected) => {
    target.dispatchEvent(new page.CustomEvent(type, { detail }));
    deepEqual(status(), expected, type);
  });
  view.press("Show the answer");
  deepEqual(status(), [true, false]);
});

test("a check repeats the guess, and says whether this run agrees", () => each([
  [{ guess: 5 }, "You said 5 keys: right.|The answer: 4 keys ", "rl-right"],
  [{ guess: 1, why: "Why." }, "You said 1 key: not quite.|The answer: 4 keys |Why.", "rl-wrong"],
  [{ guess: 3, unit: "%", run: "Ran.", agrees: true }, "You said 3 %: right.|The answer: 4 keys ✓", "rl-right"],
  [{ guess: 4, unit: "", run: "Ran.", agrees: true, approximate: true }, "You said 4: right.|The answer: 4 keys |Ran.", "rl-right"],
  [{ guess: "a", unit: "", choices: ["a", "b"], answer: "b", run: "Ran." }, "You said a: not quite.|The answer: 4 keys |Ran.", "rl-wrong"],
  [{ guess: 4, unit: "", shown: "4 `keys`", code: [["4 ", "keys", ""]] }, "You said 4: right.|The answer: 4 keys ", "rl-right"],
  [{ guess: "b", unit: "", choices: ["a", "b"], answer: "b", code: [["no"], ["4 ", "keys"]] }, "You said b: right.|The answer: 4 keys ", "rl-right"],
], async (meta, text, verdict) => {
  answered();
  const view = await ask("check", meta);
  deepEqual([view.texts("p").join("|"), view.one("p b").className, view.one(".rl-unasked")], [text, verdict, undefined]);
  deepEqual(view.texts("code"), meta.code ? ["keys"] : []);
}));

test("a typed key has the slot that CLUSTER KEYSLOT gives it", async () => {
  const view = await mount("keyslot", [{}], { meta: { ranges: [[0, 5061, "a"], [5062, 16383, "b"]], examples: ["foo", "bar"] } });
  equal(view.one("input").value, "foo");
  await each([
    ["foo", 12182, "b", /no opening/], ["bar", 5061, "a", /no opening/], ["{bar}x", 5061, "a", /^Only the tag/], ["foo{bar}{zap}", 5061, "a", /^Only the tag/],
    ["foo{}{bar}", 8363, "b", /are empty/], ["", 0, "a", /empty string/], ["{bar", 4015, "a", /never closed/],
  ], (key, slot, owner, reason) => {
    enter(view.one("input"), key);
    deepEqual([...view.texts("dd b"), ...view.texts(".rl-key-owner b")], [String(slot), owner, owner]);
    match(view.one("p").textContent, reason);
    equal(view.texts("dd")[0], key.includes("{bar}") && slot === 5061 ? "bar" : "no tag");
  });
});

const SEGMENTS = [{ text: "+", hex: "2b", size: 1, start: 0, role: "type", about: "a type" }, { text: "OK", hex: "4f 4b", size: 5, start: 1, role: "value", about: "a value" }];
const TALK = [{ side: "request", label: "PING", size: 6, segments: SEGMENTS }, { side: "reply", size: 6, segments: SEGMENTS }, { side: "memory", size: 3, parts: [["key", 3, "blue"]] }];

test("a conversation highlights its current message, and explains the bytes that have the focus", async () => {
  const view = await mount("wire", TALK);
  deepEqual(view.texts(".rl-message-head"), ["client → serverPING6 bytes", "server → client6 bytes", "in the server's memory3 bytes"]);
  await each([[0, /sends “PING”/], [1, /^The server replies/], [2, /takes 3 bytes/]], (index, caption) => {
    match(view.seek(index).caption, caption);
    deepEqual(view.all(".rl-message").map((it) => !it.matches(".rl-past")), [0, 1, 2].map((at) => at === index));
  });
  const chips = within(view.one(".rl-bytes"), "button");
  deepEqual(chips.map((chip) => [chip.textContent, chip.tabIndex]), [["+", 0], ["OK …", -1]]);
  await each([[0, "ArrowRight", 1, /bytes 1 to 5/], [1, "ArrowRight", 1, /bytes 1 to 5/], [1, "ArrowLeft", 0, /byte 0 · hex 2b/], [0, "ArrowLeft", 0, /byte 0/]], (from, key, to, text) => {
    ok(press(chips[from], key).isPrevented);
    equal(chips.findIndex((chip) => chip.tabIndex === 0), to);
    match(view.one(".rl-explain").textContent, text);
  });
  ok(!press(chips[0], "a").isPrevented);
  view.press("Hex");
  equal(view.one(".rl-bytes").textContent, "+2bOK …4f 4b");
});

test("a typed command goes to the kernel, or else is encoded on the page", () => each([[true, "Send"], [false, "Show the bytes"]], async (live, label) => {
  const view = await mount("wire", live ? [] : TALK, { live });
  equal(view.texts("[type=submit]")[0], label);
  fire(view.one("form"), "submit");
  match(view.one("form + p").textContent, /^Type a command first/);
  enter(view.one("input"), 'GET ""');
  fire(view.one("form"), "submit");
  deepEqual(view.sent, live ? [{ type: "command", command: 'GET ""' }] : []);
  const current = view.all(".rl-message:not(.rl-past) button");
  equal(current.map((chip) => chip.textContent).join(""), live ? "" : String.raw`*2\r\n$3\r\nGET\r\n$0\r\n\r\n`);
  equal(view.texts(".rl-talk > p").join(), live ? "No commands yet." : "");
  if (!live) match(current.map((chip) => chip.getAttribute("aria-label")).join(), /2 elements follow.*3 bytes follow.*GET: the command's name: 3 bytes.*argument 1 of 1/);
  for (const type of ["tell", "other"]) view.mounted.receive({ type, text: type });
  equal(view.one("form + p").textContent, "tell");
}));

test("a trace is uploaded in parts to a kernel, and not at all if it is too large", () => each([
  [true, 2 ** 21 + 1, [0, 2 ** 21]], [false, 2 ** 21 + 1, [0]], [true, 0, [0]], [true, 3e6 + 1, []],
], async (live, size, offsets) => {
  const view = await mount("cache-size", [], { meta: { bytes_max: 3e6 }, live });
  enter(view.one("textarea"), "k".repeat(size));
  view.press("Use this text");
  for (let part = 0; part <= offsets.length; part += 1) await page.happyDOM.waitUntilComplete();
  deepEqual(view.sent.map((/** @type {any} */ { offset }) => offset), offsets);
  match(view.one(".rl-trace-status").textContent, offsets.length ? /^$/ : /limit is 3 MB/);
  for (const type of ["progress", "other"]) view.mounted.receive({ type, text: type });
  equal(view.one(".rl-trace-status").textContent, "progress");
}));

test("miss ratios fall along a logarithmic axis that spans the picture", async () => {
  const view = await mount("cache-size", [{ name: "T", description: "D", points: [[1, 1], [100, 0.5]], rows: [[10, 0.75]] }], { perform: null });
  const [first, middle, last] = ["1", "10", "100"].map((text) => boxOf(view.find(text)).x);
  const [, , width] = numbersIn(view.one("svg"), "viewBox");
  assertRising(first, 0.2 * width, 0.8 * width, last);
  for (const x of [middle, boxOf(view.one("circle")).x]) assertNear(x, (first + last) / 2);
  const line = numbersIn(view.one(".rl-chart-line"));
  equal(line.length, 4);
  [first, boxOf(view.find("100%")).y, last, boxOf(view.find("50%")).y].forEach((place, at) => assertNear(line[at], place, 4));
  assertRising(line[1], boxOf(view.one("circle")).y, line[3]);
  deepEqual([view.caption, view.one("textarea")], ["T. D", undefined]);
  assertLegible(view.one("svg"));
});

/** @type {Helper} */
const mode = (name, figures, rest) => ({
  mode: name, name, units: { servers: "servers", memory_gb: "GB", down_s: "s" }, why: {}, settings: [], minute: "A minute.", layout: "A layout.", config: [],
  steps: Object.entries({ servers: 2, memory_gb: "data_gb", down_s: 5, lost: 0, other: 0, store: 1, ...figures }), ...rest,
});
const NEEDS = { data_gb: 4, data_year_gb: 8, budget: 5000, lost_writes: 50, outage_s: 60, people: 1, cache: 0 };
const RULES = {
  needs: [
    { name: "data_gb", unit: "GB", from: 1, hint: "Today." }, { name: "data_year_gb", unit: "GB", from: 1, zero: true }, { name: "budget", unit: "money", from: 0 },
    { name: "lost_writes", unit: "writes" }, { name: "outage_s", unit: "s" }, { name: "people", unit: "people", whole: true, group: "More" }, { name: "cache", unit: "yes/no", group: "More", hint: "Sure?" },
  ].map((need) => ({ asks: need.name, group: "", ...need })),
  limits: [["cost", "budget", "1.1"], ["lost", "lost_writes", "9.9"], ["down_s", "outage_s", ""]].map(([figure, most, lesson]) => ({ figure, most, lesson, says: `${figure} {figure} > {most}` })),
  failures: [{ name: "A crash", down: "down_s", lost: "lost" }, { name: "A cut", down: "down_s", lost: "other" }],
  lessons: { 1.1: "first" },
  modes: [
    mode("Large", { cost: 1000, lost: 20 }),
    mode("Small", { cost: 200, lost: 2.5 }, { notes: [[1, "A note."], [0, "No note."]], config: [["a.conf", "port", 1, ["", 6379]], ["a.conf", "HOST=", 1, ["a"]], ["a.conf", "save", 0, [""]]] }),
  ],
};
/** @type {Helper} */
const planner = (needs, rules) => mount("choosing", [{}], { meta: { rules: { ...RULES, ...rules }, needs: { ...NEEDS, ...needs } } });

test("the planner recommends the cheapest fit, or the smallest change that makes one", () => each([
  [{}, {}, /^Recommended: Small\|The cheapest fit, with 2 servers\. .* 5 seconds and loses up to 3 /],
  [{ budget: 10 }, {}, /^No mode .*\|Small would fit if “Budget” were 200\.$/], // as text, 1000 comes before 200
  [{ lost_writes: 0 }, {}, /Small would fit if “Lost_writes” were 3\. Only one failure exceeds your limit: a crash\.$/],
  [{ lost_writes: 0 }, { modes: [mode("M", { cost: 1, lost: 2, other: 1 })] }, /were 2\.$/],
  [{ outage_s: 1 }, {}, /Small would fit if “Outage_s” were 5 s\.$/],
  [{ outage_s: 1, budget: 10 }, {}, /\|Each mode below names/],
  [{}, { modes: [mode("Proxy", { cost: 1 }, { last_resort: true }), mode("M", { cost: 2, store: 0 })] }, /: M\|The cheapest fit without twemproxy.* up to 5 seconds\.$/],
  [{}, { modes: [mode("Lossy", { cost: 1, lost: 99 }), mode("M", { cost: 2 })] }, /: M\|The cheapest fit, with/],
], async (needs, rules, verdict) => match((await planner(needs, rules)).texts(".rl-planner-verdict > b, .rl-planner-verdict > span").join("|"), verdict)));

test("the planner shows the best mode's files, and links a ruled-out one to its lesson", async () => {
  const view = await planner();
  const modes = () => view.all(".rl-planner-mode").map((/** @type {any} */ it) => `${it.dataset.status} ${it.firstChild.checked} ${it.lastChild.textContent}`);
  deepEqual(modes(), ["fits false 2 servers 1,000 a month limit: 5,000", "best true 2 servers 200 a month limit: 5,000"]);
  deepEqual([view.texts("pre"), view.texts("li"), view.all("ul").length], [["port 6379\nHOST=a"], ["A note."], 1]);
  deepEqual(view.texts("[data-mode=Small] tbody tr"), ["A crash5 seconds3", "A cut5 seconds0"]);
  page.document.documentElement.dataset.content_root = "../";
  enter(view.one("[data-need=budget]"), "100");
  deepEqual([modes(), view.texts("pre")], [["out false cost 1,000 > 100 limit: 100", "out true cost 200 > 100 limit: 100"], []]);
  deepEqual(view.values("a", "href"), ["../notebooks/first.html"]);
  await each([[{ lost_writes: 0 }, /See lesson 9\.9\.$/], [{ outage_s: 1 }, /down_s 5 seconds > 1 second$/]], async (needs, ending) => {
    const other = await planner(needs, { failures: [] });
    match(other.texts(".rl-planner-plan p")[1], ending);
    equal(other.texts(".rl-planner-plan p")[2], "A minute.");
    deepEqual([other.one("a"), other.texts("tbody th")[0]], [undefined, "Worst case"]);
  });
  delete page.document.documentElement.dataset.content_root;
});

test("the planner names the folded inputs that its costs depend on", async () => {
  const view = await planner();
  match(view.texts(".rl-planner-assumptions")[0], /your own currency.* data_year_gb \(8 GB\)\.$/);
  enter(view.one("[data-need=data_gb]"), "30");
  match(view.texts(".rl-planner-assumptions")[0], /\(30 GB\)\.$/);
});

test("a field says how it was read, and a bad value isn't sent", () => each([
  ["data_gb", "500 MB", /^= 500 MB$/, 0.5], ["data_gb", "0", /more than zero/], ["data_year_gb", "0", /^= 0/, 0], ["budget", "0", /^= 0/, 0],
  ["people", "1.5", /whole number/], ["people", "2", /^= 2 people/, 2], ["data_year_gb", "3x", /^= 12 GB/, 12], ["data_gb", "3x", /isn't a unit/], ["cache", "1", /^Sure\?$/, 1],
], async (name, typed, note, value) => {
  const view = await planner();
  const input = view.one(`[data-need=${name}]`);
  enter(input, typed);
  enter(input, typed, "change");
  match(input.parentNode.nextSibling.textContent, note);
  const [isBad, isFit] = [value === undefined, value !== undefined && name !== "budget"];
  deepEqual([input.getAttribute("aria-invalid"), /^Check/.test(view.texts(".rl-planner-verdict b")[0])], [String(isBad), isBad]);
  equal(view.one(".rl-planner-verdict").dataset.fits, String(isFit));
  deepEqual(view.sent, [{ type: "needs", needs: isBad ? NEEDS : { ...NEEDS, [name]: value } }]);
}));

test("typed growth follows today's size, and an update spares the field that has the focus", async () => {
  const view = await planner();
  const [today, later, budget] = ["data_gb", "data_year_gb", "budget"].map((name) => view.one(`[data-need=${name}]`));
  enter(later, "2x");
  enter(today, "10");
  equal(later.parentNode.nextSibling.textContent, "= 20 GB");
  budget.focus();
  view.mounted.update({ meta: { rules: RULES, needs: { ...NEEDS, data_year_gb: 20, budget: 1, outage_s: 9 } } });
  deepEqual(view.all("input[type=text]").map((/** @type {any} */ it) => it.value), ["4 GB", "50", "9 s", "2x", "5,000", "1"]);
});

test("next year's size follows today's if the two begin equal", () => each([[4, "1x", 1], [8, "8 GB", 8]], async (size, text, planned) => {
  const view = await planner({ data_year_gb: size });
  for (const type of ["input", "change"]) enter(view.one("[data-need=data_gb]"), "1", type);
  deepEqual([view.one("[data-need=data_year_gb]").value, view.sent[0].needs.data_year_gb], [text, planned]);
}));

test("the planner begins with its main inputs, and a click on a mode unfolds the plan", async () => {
  const view = await planner();
  const inputs = (/** @type {string} */ parent) => view.values(`.rl-planner-form > ${parent} [data-need]`, "data-need");
  deepEqual([inputs("div"), inputs("details > div"), inputs("details > details")], [["data_gb", "lost_writes", "outage_s"], ["data_year_gb", "budget"], ["people", "cache"]]);
  deepEqual(view.texts("details[open] > summary"), []);
  view.one("[data-mode=Small] input").click();
  deepEqual([view.texts("details[open] > summary"), view.values("details[open] > div", "data-mode")], [["Plan and settings"], ["Small"]]);
});

test("the reader's choice of a mode stays until another one is recommended", async () => {
  const view = await planner({}, { modes: [...RULES.modes, mode("Safe", { cost: 2000 })] });
  const shown = () => view.one(".rl-planner-plan").dataset.mode;
  view.one("[data-mode=Large] input").click();
  equal(shown(), "Large");
  enter(view.one("[data-need=budget]"), "4000");
  equal(shown(), "Large");
  enter(view.one("[data-need=lost_writes]"), "0");
  deepEqual([shown(), view.sent], ["Safe", []]);
});

test("a mode's bar compares what it needs with the limit that decides it", () => each([
  [{}, {}, "2 servers 1,000 a month limit: 5,000", ["width: 20%", "left: 100%"]], [{ budget: 1e12 }, {}, "2 servers 1,000 a month", []],
  [{ budget: 250 }, { name: "price" }, "price 1,000/s limit: 250/s", ["width: 25%", "left: 25%", "left: 25%"]],
  [{ budget: 0 }, { name: "price" }, "price 1,000/s limit: 0/s", ["width: 0%", "left: 0%", "left: 0%"]],
  [{ budget: 0 }, { name: "never", says: "Never." }, "never", []], [{ budget: 0 }, { says: "Never." }, "Never.", []],
], async (needs, limit, text, bar) => {
  const units = { servers: "servers", cost: "name" in limit ? "/s" : "money" };
  const view = await planner(needs, { modes: [mode("M", { cost: 1000 }, { units })], limits: [{ ...RULES.limits[0], ...limit }] });
  deepEqual([view.texts(".rl-planner-reason"), view.values(".rl-planner-bar > *", "style")], [[text], bar]);
}));

test("a plan's diagram draws and links its nodes, and counts those that don't fit", () => each([
  [{}, "cm|1 master", 2, 1], [{ replicas: 4 }, "cmrrrr|4 replicas", 3, 5], [{ replicas: 5, sentinels: 3 }, "cmrr|+3sss|3 Sentinels", 4, 3],
  [{ shards: 4, replicas: 1 }, "cmmmmrrrr|4 shards", 3, 8], [{ masters: 3, nodes: 6 }, "cmmmrrr|3 shards", 3, 6],
  [{ shards: 5, replicas: 3, sentinels: 3, proxies: 2 }, "cppmm|+3rrrrsss|5 shards", 6, 10], [{ shards: 1002 }, "cmm|…|1,002 shards", 2, 2],
], async (figures, symbols, rows, links) => {
  const diagram = (await planner({}, { modes: [mode("M", { cost: 1, ...figures })] })).one("svg");
  equal(within(diagram, "[data-role], text").map((part) => part.dataset.role?.[0] ?? `|${part.textContent}`).join(""), symbols);
  const [places, [, , width, height]] = [within(diagram, "[data-role]").map((part) => numbersIn(part, "transform")), numbersIn(diagram, "viewBox")];
  deepEqual([new Set(places.map(String)).size, new Set(places.map(([, y]) => y)).size], [places.length, rows]);
  deepEqual([numbersIn(diagram.querySelector(".rl-planner-links")).length / 4, within(diagram, ".rl-planner-watched").length], [links, figures.sentinels ? 1 : 0]);
  ok(places.every(([x, y]) => x > 0 && x < width && y < height));
  assertLegible(diagram);
  equal(diagram.firstChild.textContent, "A layout.");
}));

/** @type {Helper} */
const slide = (marks, meta, width = 500) => mount("slider", [{}], {
  width, meta: { sliders: [{ label: "n", texts: ["1", "2"], start: 0 }], outcomes: [0, 1].map(() => ({ marks, sentence: "", verdict: "" })), ...meta },
});

test("a choice and a range select an outcome, and print shows the first slider's others", async () => {
  const sliders = [{ label: "n", texts: [..."1234567"], start: 0 }, { label: "c", texts: ["x", "y"], start: 0, is_choice: true }];
  const outcomes = [..."1234567"].flatMap((n) => [..."xy"].map((c) => ({ marks: [], sentence: n + c, verdict: "" })));
  const view = await slide([], { sliders, outcomes, source: "Measured." });
  enter(view.one("input[type=range]"), "3");
  view.find("y", "label").querySelector("input").click();
  deepEqual(view.texts(".rl-sentence, dd, .rl-source"), ["4y", "1y", "3y", "6y", "7y", "Measured."]);
});

const NETWORK = { kind: "network", label: "Net.", nodes: [["a", "master", 0.1, 0, "cut off", "red"], ["b", "replica", 0.6, 0], ["c", "client", 0.6, 1]], links: [[0, 1, "red", "broken"], [2, 1, "blue", "arrow"], [0, 2, "teal", ""]], cut: 0.25, box: "" };

test("a partition runs between the nodes that it separates, with a panel on each side", async () => {
  const view = await slide([NETWORK]);
  const [a, b] = view.all("g circle").map(boxOf);
  const [left, right] = view.all("rect").map(boxOf);
  const crack = numbersIn(view.one("svg > path")).filter((_, at) => at % 2 === 0);
  assertRising(left.left, a.x, left.right, Math.min(...crack), NETWORK.cut * right.right, Math.max(...crack), right.left, b.x, right.right);
  deepEqual([left.left, right.right], [0, 500]);
});

test("a network labels its top row above and the rest below, and marks broken and directed links", async () => {
  const view = await slide([{ ...NETWORK, cut: null, box: "one host" }], {}, 900);
  const [a, , c] = view.all("g circle").map(boxOf);
  assertRising(boxOf(view.find("a")).y, boxOf(view.find("cut off")).y, a.top, boxOf(view.one("rect")).top, c.top, c.bottom, boxOf(view.find("c")).y, boxOf(view.find("one host")).top);
  deepEqual([view.description, view.values("g", "data-color")[0]], ["Net. a: cut off", "red"]);
  assertRising(a.x, c.x, Number(view.values("svg", "width")[0]), 900);
  deepEqual(view.values("svg > path", "d").map((/** @type {string} */ d) => d.replace(/[^a-z]/gi, "")), ["MHMHMlml", "MHmll", "MH"]);
  assertLegible(view.one("svg"));
  const plain = await slide([{ ...NETWORK, nodes: [NETWORK.nodes[1]], links: [], cut: null }]);
  assertRising(boxOf(plain.one("circle")).y, a.y);
  assertNear(boxOf(plain.one("circle")).bottom, Number(plain.values("svg", "height")[0]), boxOf(plain.one("circle")).height);
});

test("a circle has one outline for each color, and runs clockwise from the top", async () => {
  const view = await slide([{ kind: "circle", label: "Ring", arcs: [[0, 0.25, "blue"], [0.25, 0.25, "teal"], [0.5, 0.5, "blue"]], dots: [[0.25, "red"]], legend: [["a", "blue"]] }]);
  deepEqual(view.all("path").map((/** @type {any} */ it) => [it.dataset.color, it.getAttribute("d").split("M").length - 1]), [["blue", 2], ["teal", 1]]);
  const [dot, track] = [boxOf(view.one("circle[data-color=red]")), boxOf(view.one(".rl-circle-track"))];
  assertNear(dot.x, track.right);
  assertNear(dot.y, track.y);
  deepEqual([view.texts(".rl-net-legend span"), view.values(".rl-net-legend circle", "data-color")], [["a"], ["blue"]]);
});

test("a skip list highlights the search's path, and its end", async () => {
  const view = await slide([{ kind: "skiplist", label: "", members: [[3, 1], [5, 2], [8, 1], [9, 2]], visited: [[0, 2], [2, 2], [2, 1], [3, 1]] }], {}, 900);
  deepEqual([view.texts(), view.texts("g.rl-taken"), view.texts(".rl-found")], [["L1", "L2", "3", "5", "5", "8", "9", "9"], ["L2", "5", "5", "8"], ["8"]]);
  deepEqual([view.all("path").length, view.values("path.rl-taken", "d").map((/** @type {string} */ d) => d.replace(/[^a-z]/gi, "")).sort()], [9, ["MHmll", "MHmll", "Mvmll"]]);
  const [three, five, eight] = ["3", "5", "8"].map((score) => boxOf(view.find(score).previousSibling));
  assertRising(three.right, numbersIn(view.one("path.rl-taken"))[2], five.left, five.right, eight.left, Number(view.values("svg", "width")[0]), 900);
  assertRising(boxOf(view.find("L2")).y, boxOf(view.find("L1")).y);
  deepEqual(view.values("rect", "rx").slice(1, 3).map((/** @type {string} */ radius) => Number(radius) > 0), [false, true]);
  assertLegible(view.one("svg"));
});

const BAR = { kind: "bar", label: "bar", text: "", start: 1, value: 2, color: "blue" };
const LIMIT = { kind: "limit", label: "limit", value: 8, color: "red" };

test("bars, ticks and limits share a scale, which follows the last of them", () => each([["s", "8 s", "8 s"], ["%", "8%", "8%"], ["keys", "8", "8 keys"]], async (unit, last, end) => {
  const ticks = { kind: "ticks", label: "ticks", text: "", ticks: [[4, "teal"]], legend: [["tick", "teal"]] };
  const view = await slide([BAR, ticks, { kind: "boxes", label: "boxes", text: "", boxes: [["x", "red"]] }, LIMIT], { unit });
  deepEqual(view.values(".rl-mark i, .rl-mark u", "style"), ["left:12.5%;width:25%", "left:100%", "left:50%", "left:100%"]);
  deepEqual(view.values(".rl-picture > *", "class"), ["rl-mark", "rl-mark", "rl-mark rl-scale", "rl-mark", "rl-net-legend"]);
  deepEqual([view.texts(".rl-scale div > span").slice(-2), view.values(".rl-scale", "aria-label")], [["7", last], [`Scale from 0 to ${end}`]]);
  deepEqual([view.texts(".rl-scale > span"), view.texts(".rl-net-legend span"), view.texts(".rl-mark-boxes")], [unit === "keys" ? [unit] : [], ["limit", "tick"], ["x"]]);
}));

test("a chart includes its dot and its limit, and leaves the bars their own scale", async () => {
  const view = await slide([{ kind: "curve", label: "curve", color: "blue", points: [[-2, 0], [1, 2]], dot: [4, 4] }, LIMIT, { ...BAR, start: 0 }], { x: "X", y: "Y" });
  assertRising(...["8", "6", "0"].map((text) => boxOf(view.find(text)).y));
  const end = view.all("text").findLast((/** @type {any} */ it) => it.textContent === "4");
  assertNear(boxOf(view.one("circle")).x, boxOf(end).x);
  assertNear(numbersIn(view.one(".rl-curve"))[0], boxOf(view.find("−2")).x);
  assertRising(boxOf(view.find("Y")).y, boxOf(view.find("X")).y);
  deepEqual([view.texts(".rl-net-legend span"), view.values(".rl-net-legend path", "class")], [["curve", "limit"], ["rl-curve", "rl-threshold"]]);
  const [[, floor], [, top], dot] = [numbersIn(view.one(".rl-curve")), numbersIn(view.one(".rl-threshold")), boxOf(view.one("circle"))];
  assertNear(dot.y, (floor + top) / 2);
  deepEqual([view.values(".rl-mark i, .rl-mark u", "style"), view.description], [["left:0%;width:100%"], "Chart of Y by X: curve"]);
  assertLegible(view.one("svg"));
});

const { plans } = await load("choosing-plans.js");

test("a rule's formula is evaluated as in Python", () => each([
  [["+", 2, 3], 5], [["-", 2, 3], -1], [["*", 2, "data_gb"], 8], [["/", 6, 3], 2], [["/", 0, 0], 0], [["/", 0, 2], 0], [["/", 2, 0], Infinity], [["sqrt", 9], 3], [["sqrt", -9], 0],
  [[">", 3, 2], 1], [[">", 2, 2], 0], [["<", 2, 3], 1], [["<", 2, 2], 0], [["min", 2, 3], 2], [["max", 2, 3], 3], [["if", 1, 4, 5], 4], [["if", 0, 4, 5], 5],
], (formula, value) => equal(plans({ ...RULES, modes: [mode("M", { cost: formula })] }, NEEDS)[0].figures.cost, value)));

test("a mode may reach a limit, and one without files lists its settings in Redis's units", () => {
  const settings = [["down_s", "down-after-milliseconds"], ["down_s", "min-replicas-max-lag"]];
  const [plan] = plans({ ...RULES, modes: [mode("M", { cost: 0 }, { config: undefined, settings })] }, { ...NEEDS, budget: 0 });
  deepEqual([plan.ruled_out, plan.config], ["", { Settings: { "down-after-milliseconds": "5000", "min-replicas-max-lag": "5" } }]);
});

test("giving up a prediction shows the answer, and isn't offered again", async () => {
  const { redislabShown: shown } = answered();
  const view = await ask("predict", {});
  view.press("Show the answer");
  deepEqual([[...shown], view.one(".rl-skip").hidden, (await ask("predict", {})).one(".rl-skip").hidden], [["q"], true, true]);
});

test("a chosen file is uploaded under its name", () => each([[[], []], [[new page.File(["key"], "trace.txt")], ["trace.txt a2V5"]]], async (files, uploads) => {
  const view = await mount("cache-size", [], { meta: { bytes_max: 3 } });
  Object.defineProperty(view.one("input"), "files", { value: files }).dispatchEvent(new page.Event("change"));
  await page.happyDOM.waitUntilComplete();
  deepEqual(lines(view.sent, "name", "data"), uploads);
}));
