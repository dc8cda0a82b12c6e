// What a reader operates around a picture: menus, fields, links, scenarios, the status line and the player's bar.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IGNORED, TAKEN, all, attached, button, document, fire, isShown, isolateTests, load, measured, numbers, page, pass, placed, press, settled, texts } from "./page.mjs";

isolateTests();

const { html, svg, onActivate, captionLine, drawingSize } = await load("dom.js");
const { actionMenu, menuItems } = await load("action-menu.js");
const { captionOf, drawControl } = await load("controls.js");
const { copyLink } = await load("copy-link.js");
const { scenarioTools, copy } = await load("scenario-tools.js");
const { statusLine } = await load("status-line.js");
const { Player } = await load("player.js");
const { playerBar, eventList, keepKeys, onKey } = await load("player-bar.js");
const { axisTicks, timeSlider } = await load("time-axis.js");

function playerOf({ times = [10, 11, 12, 14], meta = {}, live = false, events = /** @type {any[]} */ ([]) } = {}) {
  const player = new Player({ frames: times.map((time) => ({ time, state: {} })), meta, events }, () => {}, live);
  player.seek(live ? player.last : 0);
  return player;
}

/** @param {boolean} isAllowed Returns the texts that are copied from now on. */
function clipboard(isAllowed) {
  /** @type {string[]} */
  const copied = [];
  page.navigator.clipboard.writeText = async (/** @type {string} */ text) => (isAllowed ? copied.push(text) : Promise.reject(new Error("denied")));
  document.execCommand = () => false;
  return copied;
}

function menuOf() {
  const view = placed(attached(), 100, 50, 600, 400);
  const [anchor, play] = ["rl-pick", "rl-play"].map((name) => view.appendChild(html("button", { class: name })));
  /** @type {string[]} */
  const chosen = [];
  const menu = actionMenu(view, (/** @type {string} */ target, /** @type {string} */ action) => chosen.push(`${action} ${target}`));
  /** @type {(target?: string, options?: object, offered?: string[]) => any} */
  function open(target = "a", options = { anchor, state: "running" }, offered = ["kill", "pause", "resume", "restart", "cut"]) {
    menu.open(target, options, { frameState: {}, offered });
    return view.querySelector(".rl-menu");
  }
  return { view, anchor, play, chosen, open };
}

test("a menu lists what applies to its target's state, or everything if that is unknown", () => {
  const offered = ["kill", "resume", "restart", "cut", "delay", "heal", "unheard of"];
  const actions = (/** @type {any[]} */ [target, state, frameState = {}]) => menuItems(target, state, { frameState, offered }).map((/** @type {any} */ { action }) => action).join(" ");
  const slow = { cuts: [], delays: [["a", "b", 1]] };
  assert.deepEqual(
    [["a"], ["a", "paused"], ["a", undefined, { nodes: [{ name: "a", state: "killed" }] }], ["a - b"], ["a - b", "up"], ["a - b", "up", slow], ["a - b", "cut", slow], ["a - c", "up", slow]].map(actions),
    ["kill resume restart", "kill resume", "restart", "cut delay heal", "cut delay", "cut heal", "heal", "cut delay"],
  );
});

test("arrow keys go round a menu, and closing it returns the focus", () => {
  const { view, anchor, play, chosen, open } = menuOf();
  open();
  const focusAfter = (/** @type {string} */ key) => press(document.activeElement, key).isPrevented && document.activeElement.dataset.action;
  assert.deepEqual(["ArrowUp", "ArrowDown", "ArrowDown", "End", "Home", "x"].map(focusAfter), ["restart", "kill", "pause", "restart", "kill", false]);
  for (const key of ["Escape", "Tab"]) {
    assert.deepEqual([press(open().lastChild, key), all(view, ".rl-menu").length, document.activeElement === anchor], [TAKEN, 0, true]);
  }
  const menu = open();
  anchor.remove();
  menu.lastChild.click();
  assert.deepEqual([chosen, menu.isConnected, document.activeElement === play], [["restart a"], false, true]);
});

test("a menu closes on a press outside of it, and doesn't open without items", () => {
  const { view, open } = menuOf();
  const menu = open();
  assert.deepEqual([menu.lastChild, view].map((target) => fire(target, "pointerdown") && menu.isConnected), [true, false]);
  assert.ok(!open("a", { state: "down" }, ["kill"]));
});

test("a menu stands below its node or where its link was clicked, and stays inside the view", (context) => {
  context.mock.getter(page.HTMLElement.prototype, "offsetWidth", () => 100);
  context.mock.getter(page.HTMLElement.prototype, "offsetHeight", () => 80);
  const { anchor, open } = menuOf();
  const corner = (/** @type {any} */ { style }) => [parseFloat(style.left), parseFloat(style.top)];
  const beside = (/** @type {number[]} */ [x, y]) => placed(anchor, x, y, 40, 40) && corner(open());
  assert.deepEqual([[300, 100], [100, 100], [660, 100], [300, 324], [300, 325]].map(beside), [[170, 96], [6, 96], [494, 96], [170, 320], [170, 189]]);
  placed(anchor, 200, 100, 200, 100);
  const afterClick = (/** @type {number[]} */ [clientX, clientY], target = "a - b", options = /** @type {object} */ ({ anchor })) => fire(anchor, "click", { clientX, clientY }) && corner(open(target, options));
  assert.deepEqual([[200, 100], [400, 200]].map((point) => afterClick(point)), [[50, 56], [250, 156]]);
  for (const outside of [[199, 150], [401, 150], [250, 99], [250, 201]]) assert.deepEqual(afterClick(outside), [150, 156]);
  assert.deepEqual(afterClick([210, 110], "a", {}), [150, 156]);
});

test("a row of controls is named after what is in it", async () => {
  const { headingOf } = await load("control-groups.js");
  const rows = { Time: ["run 1 s", "run 10 s"], "Actions and time": ["fill", "run 1 s"], Network: ["node", "link"], "Add and remove": ["add a shard"], Actions: ["size", "fill"], Settings: ["size"] };
  assert.deepEqual(Object.values(rows).map((row) => headingOf(row.map((name) => ({ name, kind: name === "size" ? "choice" : "button" })))), Object.keys(rows));
});

test("a label is capitalized unless it is a name or Chinese", () => {
  assert.deepEqual([{ label: "kill it" }, { label: "redis-1" }, { label: "kill 它" }, { label: "x", caption: "y" }].map(captionOf), ["Kill it", "redis-1", "kill 它", "y"]);
});

test("each kind of field shows its value and sends the new one", () => {
  const options = [["one", 1], ["two", 2], ["three", 3]];
  for (const [kind, value, selector, property, shown, entered, expected] of /** @type {any[][]} */ ([
    ["choice", 2, "select", "selectedIndex", 1, 2, 3], ["slider", 2, "input", "value", "1", "2", 3], ["toggle", 2, "input", "checked", false, true, 1],
    ["check", true, "input", "checked", true, false, false], ["text", "a", "input", "value", "a", "b", "b"], ["number", 4, "input", "value", "4", "7", 7],
  ])) {
    /** @type {any[]} */
    const sent = [];
    const { element } = drawControl({ name: "n", label: "n", kind, value, options }, (/** @type {any} */ command) => sent.push(command));
    const field = attached(element).querySelector(selector);
    assert.deepEqual([field[property], element.getAttribute("role")], [shown, kind === "toggle" ? "radiogroup" : null], kind);
    field[property] = entered;
    fire(field, "change");
    assert.deepEqual(sent, [{ type: "set", control: "n", value: expected }], kind);
    if (kind === "slider") assert.deepEqual([field.max, texts(element, "output")], ["2", ["two"]]);
  }
  const bar = drawControl({ name: "n", label: "n", kind: "progress", value: 3, most: 9 }).element.lastChild;
  assert.deepEqual([bar.value, bar.max], [3, 9]);
});

test("a finger moves a slider by a tap or a drag, but not by scrolling", async () => {
  const view = attached();
  (await load("touch-sliders.js")).ignoreScrollingTouches(view);
  const reported = (/** @type {string} */ pointerType, /** @type {string[]} */ steps, type = "range") => {
    const slider = view.appendChild(html("input", { type, value: "1" }));
    /** @type {string[]} */
    const values = [];
    view.oninput = () => values.push(slider.value);
    for (const step of ["pointerdown", ...steps]) fire(/\d/.test(step) ? Object.assign(slider, { value: step }) : slider, /\d/.test(step) ? "input" : step, { pointerType });
    return [values.join(), slider.value];
  };
  assert.deepEqual(reported("touch", ["5", "pointercancel", "pointerup"]), ["", "1"]);
  assert.deepEqual(reported("touch", ["5", "pointerup"]), ["5", "5"]);
  assert.deepEqual(reported("touch", ["5", "6", "7", "pointerup"]), ["6,7", "7"]);
  assert.deepEqual(reported("touch", ["pointerup"]), ["", "1"]);
  assert.deepEqual([reported("mouse", ["5"]), reported("touch", ["5"], "text")], [["5", "5"], ["5", "5"]]);
});

/** @type {(player: any, isLive: boolean, offer?: object) => any} */
function linkOf(player, isLive, offer = { fragment: "v1-0-abc" }) {
  const view = attached(html("div", { "data-link": JSON.stringify(offer) }));
  /** @type {any[][]} */
  const [sent, said] = [[], []];
  const link = copyLink(view, player, isLive ? (/** @type {any} */ { time }) => sent.push(time) : null, (/** @type {string} */ text) => said.push(text));
  view.append(link.button, link.fields);
  return { ...link, view, sent, said, click: () => { link.button.click(); return settled(); } };
}

test("a recording's link opens the frame that is shown, on the website that the reader names once", async () => {
  const [copied, player] = [clipboard(true), playerOf()];
  player.seekTime(1.5);
  const { click, said, fields } = linkOf(player, false);
  await click();
  assert.match(said[0], /Enter its address/);
  fields.querySelector("input").value = " https://example.org/x/book/a.html ";
  fire(fields.querySelector("form"), "submit");
  await linkOf(player, false).click();
  assert.deepEqual([copied, said.at(-1), player.clock], [Array(2).fill("https://example.org/x/book/run.html#v1-11-abc"), "Copied a link to this moment.", 1]);
});

test("on the website, a link that can't be copied is shown, and one that can't be made is explained", async (context) => {
  document.documentElement.dataset.content_root = "/site/";
  context.after(() => delete document.documentElement.dataset.content_root);
  clipboard(false);
  const [shown, refused] = [linkOf(playerOf(), false), linkOf(playerOf(), false, { problem: "Too long." })];
  await Promise.all([shown.click(), refused.click()]);
  assert.deepEqual([all(shown.fields, "input").map(({ value }) => value), refused.said], [["http://localhost/site/book/run.html#v1-10-abc"], ["Too long."]]);
});

test("a live lab is asked for a link to its present or its past, and answers each asker once", async () => {
  const player = playerOf({ live: true });
  const { click, sent, said, view, receive } = linkOf(player, true);
  await click();
  player.seek(1);
  await click();
  player.following = true;
  await click();
  /** @type {any[]} */
  const offers = [];
  fire(view, "redislab:link", { detail: (/** @type {any} */ offer) => offers.push(offer) });
  said.length = 0;
  for (const problem of ["No.", "For another drawing."]) receive({ problem });
  assert.deepEqual([sent, said, offers], [[null, 11, 11, null], ["No."], [{ problem: "No." }]]);
});

test("without a clipboard, text is copied from a selection", async () => {
  clipboard(false);
  document.execCommand = () => document.querySelector("textarea").value === "text";
  assert.deepEqual([await copy("text"), all(document, "textarea").length], [true, 0]);
});

test("a recording has its own code and scenario, and a live lab is asked for them", async () => {
  const copied = clipboard(true);
  /** @type {any[][]} */
  const [said, sent] = [[], []];
  const toolsOf = (/** @type {object} */ meta, /** @type {any} */ send) => {
    const tools = scenarioTools(playerOf({ meta }), send, (/** @type {string} */ text) => said.push(text));
    attached(tools.bar);
    tools.update();
    return tools;
  };
  button(toolsOf({ scenario: "{}", code: "a\nb\n" }, null).bar, "Copy as code").click();
  const live = toolsOf({ scenario: "{}" }, (/** @type {any} */ command) => sent.push(command));
  button(live.bar, "Copy as code").click();
  for (const message of [{ type: "other", scenario: "{}", code: "no" }, { type: "scenario", code: "no" }, { type: "scenario", scenario: "{}", code: "a\nb\nc\n" }]) live.receive(message);
  await settled();
  assert.deepEqual([copied, said], [["a\nb\n", "a\nb\nc\n"], ["Copied 2 lines of Python.", "Copied 3 lines of Python."]]);
  assert.deepEqual([false, true, true].map((allowed) => live.allowForks(allowed) ?? texts(live.bar, "button").length), [2, 4, 4]);
  button(live.bar, "Fork from here").click();
  for (const files of [[], [{ text: async () => "json" }]]) fire(measured(live.bar.querySelector("input"), { files }), "change");
  await settled();
  assert.deepEqual([sent, isShown(toolsOf({}, null).bar)], [[{ type: "scenario" }, { type: "fork", time: 10 }, { type: "load", text: "json" }], false]);
});

test("a failure comes before a complaint, and either before the hint", () => {
  const status = statusLine();
  attached(status.element);
  const after = (/** @type {object} */ changes) => status.set(changes) ?? texts(status.element, "span").join("|");
  assert.deepEqual([{ hint: "h" }, { message: "m" }, { complaint: "c", message: "" }, { failure: "f" }].map(after), ["||h", "|m|", "c||", "f||"]);
});

test("a message below the screen becomes a toast until it has been read, and again if it is repeated", () => {
  const status = statusLine();
  const toastAfter = (/** @type {object} */ changes, ms = 0) => status.set(changes) ?? pass(ms) ?? status.element.dataset.toast;
  placed(status.element, 0, 780, 100, 20);
  assert.equal(toastAfter({ message: "Visible." }), undefined);
  placed(status.element, 0, 781, 100, 20);
  assert.deepEqual([toastAfter({ message: "Saved." }, 2200), toastAfter({}, 100), toastAfter({ hint: "h" }), toastAfter({ message: "Saved." }), toastAfter({ message: "" })], ["Saved.", undefined, undefined, "Saved.", undefined]);
  assert.deepEqual([toastAfter({ complaint: "No." }, 2300), toastAfter({}), toastAfter({ complaint: "No." })], [undefined, undefined, "No."]);
});

test("the player's bar appears where there is something to play, and says where it is", () => {
  const simulation = { start() {}, stop() {} };
  const shown = (/** @type {any[]} */ [options, changes]) => {
    const bar = playerBar(Object.assign(playerOf(options), changes), attached());
    attached(bar.bar);
    bar.update();
    bar.show();
    return [...texts(bar.bar, ".rl-clock"), ...all(bar.bar, "button").filter((each) => isShown(each) && !each.disabled).map(({ title }) => title.replace(/ \(.*/, ""))].join(", ");
  };
  const cases = [
    [{ times: [0] }, {}, ""], [{ times: [0], live: true }, {}, ""], [{ times: [0], meta: { pace: "steps" } }, {}, ""],
    [{ times: [0], meta: { pace: "steps" }, live: true }, {}, "step 1 of 1, Play"], [{ times: [0], live: true }, { simulation }, "0.0 s · paused, Play"],
    [{ times: [0, 1] }, {}, "0.0 s / 1.0 s, Play, Step forward"], [{ times: [0, 0.25] }, {}, "0 s / 250 ms, Play, Step forward"],
    [{ meta: { origin: 11 } }, {}, "0.0 s / 3.0 s, Play, Step forward"], [{ live: true }, {}, "4.0 s / 4.0 s, Step back, Play"],
    [{ live: true }, { realTime: true, playing: true }, "4.0 s · live, Step back, Pause"],
  ];
  assert.deepEqual(cases.map(shown), cases.map((each) => each[2]));
});

test("the player's keys leave fields and buttons alone, and JupyterLab gets only its own shortcuts", () => {
  const player = playerOf();
  const view = attached();
  view.innerHTML = "<input type=text><button></button><p></p>";
  const [field, knob, other] = view.children;
  view.addEventListener("keydown", (/** @type {any} */ event) => onKey(event, player));
  for (const [target, key, fields] of [[field, "k"], [knob, " "], [knob, "Enter"], [other, "x"], [other, "k", { altKey: true }], [other, "k", { ctrlKey: true }], [other, "k", { metaKey: true }]]) {
    assert.deepEqual(press(target, key, fields), IGNORED);
  }
  assert.deepEqual(["End", "ArrowLeft", "Home", "ArrowRight"].map((key) => press(knob, key).isPrevented && player.index), [3, 2, 0, 1]);
  assert.deepEqual([" ", "k"].map((key) => press(other, key) && player.playing), [true, false]);
  view.addEventListener("keydown", keepKeys);
  const keys = [["a", {}], ["Enter", {}], ["A", { shiftKey: true }], ["Enter", { shiftKey: true }], ["a", { altKey: true }], ["a", { ctrlKey: true }], ["a", { metaKey: true }]];
  assert.deepEqual([...keys.map(([key, fields]) => press(field, String(key), Object(fields)).hasBubbled), press(other, "a").hasBubbled], [false, false, false, true, true, true, true, true]);
});

test("the list of events is hidden without any, and shortens node IDs", () => {
  const listed = (/** @type {any[]} */ ...events) => {
    const { box, show } = eventList(playerOf({ events }));
    show();
    return texts(attached(box), "li");
  };
  assert.deepEqual([listed(), listed({ time: 11 }), listed({ time: 10, kind: "meet", node: "a", detail: "f".repeat(40) })], [[], ["No events yet"], ["0 smeeta · ffffffff…"]]);
});

test("the story's list opens, marks the current step, follows new captions, and closes on Escape", async () => {
  const player = playerOf();
  player.narrator = (/** @type {any} */ _, /** @type {number} */ index) => ({ caption: "abcd"[index] });
  player.seek(2);
  const { element, show } = (await load("story-list.js")).storyList(player);
  const toggle = attached(element).firstChild;
  assert.deepEqual(press(toggle, "Escape"), IGNORED);
  toggle.click();
  assert.deepEqual([texts(element, "li"), all(element, "li").map(({ ariaCurrent }) => ariaCurrent)], [["a", "b", "c"], [null, null, "step"]]);
  player.narrator = (/** @type {any} */ _, /** @type {number} */ index) => ({ caption: "xbcd"[index] });
  player.retell();
  show();
  press(toggle, "x");
  assert.deepEqual(texts(element, "li"), ["x", "b", "c"]);
  assert.deepEqual([press(toggle, "Escape").hasBubbled, texts(element, "li"), toggle.getAttribute("aria-expanded")], [false, [], "false"]);
});

test("ticks count from the origin, and the outer ones keep their labels inside", () => {
  const labels = (/** @type {object} */ axis, /** @type {number} */ origin, isSteps = false) => axisTicks({ left: 4, right: 244, y: 10, start: 10, end: 14, ...axis }, origin, isSteps)
    .filter((/** @type {any} */ part) => part.matches("text") && numbers(part, "y")[0] > 10).map((/** @type {any} */ text) => `${text.textContent} ${Math.round(numbers(text, "x")[0])} ${text.getAttribute("text-anchor")}`);
  assert.deepEqual(labels({}, 10), ["0 s 4 start", "1 s 64 middle", "2 s 124 middle", "3 s 184 middle", "4 s 244 end"]);
  assert.deepEqual([labels({}, 12.5), labels({}, 7.5)[0]], [["0 s 154 middle", "1 s 214 middle"], "3 s 34 middle"]);
  assert.deepEqual([labels({ end: 10.5 }, 10)[1], labels({ end: 10 }, 10), labels({ left: 244, right: 724 }, 10).length], ["200 ms 100 middle", ["0 s 4 start"], 9]);
  assert.deepEqual(labels({ start: 0, end: 2 }, -1, true), ["1 4 middle", "2 124 middle", "3 244 middle"]);
});

test("the slider lies on its rail until a figure with an axis takes it", async () => {
  const [stage, player] = [attached(), playerOf()];
  const slider = timeSlider(stage, player);
  attached(slider.element);
  const state = () => [slider.element.isConnected, slider.track.matches(".rl-has-rail"), slider.track.style.left, slider.track.style.width, slider.track.style.top, slider.input.min, slider.input.max].join(" ");
  slider.drawRail(408);
  assert.match(state(), /^true true \dpx (39|40)\dpx -\d+px 0 4$/);
  assert.equal(texts(slider.element, "text").at(-1), "4 s");
  const axis = { left: 50, right: 250, y: 80, start: 11, end: 13 };
  const drawing = (await load("figure.js")).figure(stage, () => ({ parts: [], height: 100, words: "", caption: "", axis }));
  drawing.show();
  slider.drawRail(408);
  assert.deepEqual([state(), drawing.picture.nextElementSibling === slider.track], ["false false 50px 200px -20px 1 3", true]);
  fire(Object.assign(slider.input, { value: "2" }), "input");
  slider.show();
  assert.deepEqual([player.now, slider.track.style.getPropertyValue("--rl-played")], [12, "0.5"]);
});

test("a figure keeps the focus of its controls, and is an image without any", async () => {
  const stage = attached();
  const { picture, show, resize } = (await load("figure.js")).figure(stage, (/** @type {string[]} */ names) => ({
    parts: names.map((name) => svg("g", { tabindex: 0, "data-focus": name })), height: 50, words: "w", caption: names.join(), legend: names.length ? [["key"]] : undefined,
  }));
  resize(100);
  show(["a", "b"]);
  picture.lastChild.focus();
  show(["c", "b", "a"]);
  assert.deepEqual([document.activeElement.dataset.focus, picture.getAttribute("role"), texts(stage, "p"), numbers(picture, "width")], ["b", "group", ["c,b,a", "key"], [260]]);
  show([]);
  assert.deepEqual([picture.getAttribute("role"), texts(stage, "p")], ["img", []]);
});

test("elements skip absent attributes and children, and a drawing's part acts as a button", () => {
  assert.equal(html("p", { a: null, b: undefined, c: false, d: true, e: 0 }, null, ["x", undefined], "y").outerHTML, '<p d="" e="0">xy</p>');
  let count = 0;
  const part = attached(svg("g", onActivate(() => { count += 1; })));
  assert.deepEqual([press(part, "Enter"), press(part, " "), press(part, "x"), count], [TAKEN, TAKEN, IGNORED, 2]);
  const stage = attached();
  captionLine(stage);
  const size = drawingSize();
  assert.deepEqual([texts(stage, "p"), [100, 500].map((width) => size.resize(width) ?? size.width)], [[], [240, 500]]);
});

test("a scenario is exported as a file", async (context) => {
  /** @type {Blob[]} */
  const files = [];
  context.mock.method(URL, "createObjectURL", (/** @type {Blob} */ blob) => `#${files.push(blob)}`);
  const click = context.mock.method(page.HTMLAnchorElement.prototype, "click", () => {});
  button(scenarioTools(playerOf({ meta: { scenario: "{}" } }), null, () => {}).bar, "Export scenario").click();
  assert.deepEqual([await files[0].text(), /** @type {any} */ (click.mock.calls[0].this).download, all(document, "a").length], ["{}", "scenario.json", 0]);
});

test("the slider shows the tooltip of the drawing under it", () => {
  const { input } = timeSlider(attached(), playerOf());
  const drawing = attached(svg("svg", {}, svg("rect", {}, svg("title", {}, "3 lost")), svg("rect")));
  const titleOver = (/** @type {any} */ part) => {
    document.elementsFromPoint = () => [input, part];
    fire(input, "pointermove");
    return input.title;
  };
  assert.deepEqual([...drawing.children].map(titleOver), ["3 lost", ""]);
});

test("the frame's number and an event's moment count from the start of the recording", () => {
  const player = playerOf({ events: [{ time: 12, kind: "kill", node: "a", detail: "" }] });
  const [bar, events] = [playerBar(player, attached()), eventList(player)];
  player.seek(3);
  events.show();
  const first = events.box.querySelector("button");
  first.click();
  bar.show();
  events.show();
  assert.deepEqual([bar.slider.input.getAttribute("aria-valuetext"), events.box.contains(first)], ["2.0 s / 4.0 s, frame 3 of 4", true]);
  const iconOf = () => bar.show() ?? bar.play.firstChild;
  const paused = iconOf();
  player.play();
  const playing = iconOf();
  // Two bars for pausing, and one triangle for playing.
  assert.deepEqual([paused, playing].map((icon) => icon.firstChild.getAttribute("d").split("M").length - 1), [1, 2]);
  assert.ok(iconOf() === playing);
});
