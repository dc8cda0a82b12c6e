// A whole view: how it is mounted, what its shell shows, and how it talks to a live lab.

import assert from "node:assert/strict";
import { test } from "node:test";
import { all, attached, browser, button, document, fire, isShown, isolateTests, load, measured, notify, page, pass, placed, press, settled, texts, until } from "./page.mjs";

isolateTests();

const { html } = await load("dom.js");
const { connect, mount, mountAll, render, style, use } = await load("redislab-view.js");
const { actionOf, playsByItself } = await load("opening.js");

// A kind of view that has a caption and a node, and takes everything else from the test.
const kind = /** @type {any} */ ({});
Object.assign(globalThis, { testKind: kind });
const KIND_URL = "data:text/javascript,export default globalThis.testKind";
use({ "kind-test.js": KIND_URL, "kind-stale.js": KIND_URL, "redislab-view.css": "a {}", "shell.css": "b {}" });

/** @type {(flags?: object, drawing?: object) => {shown: number[], widths: number[], context: any}} */
function defineKind(flags = {}, drawing = {}) {
  /** @type {ReturnType<typeof defineKind>} */
  const seen = { shown: [], widths: [], context: null };
  for (const key of Object.keys(kind)) delete kind[key];
  Object.assign(kind, { player: true, ...flags }, {
    mount(/** @type {any} */ stage, /** @type {any} */ _, /** @type {any} */ context) {
      const caption = html("p", { class: "rl-caption" });
      measured(stage, { clientWidth: 600 }).append(caption, html("div", { class: "rl-net" }, html("b", { class: "rl-pick" })));
      seen.context = context;
      return {
        show(/** @type {any} */ { state }, /** @type {number} */ index) {
          seen.shown.push(index);
          caption.textContent = state.caption;
        },
        captionAt: (/** @type {any} */ { state }) => state,
        resize: (/** @type {number} */ width) => seen.widths.push(width),
        ...drawing,
      };
    },
  });
  return seen;
}

const recordingOf = (meta = {}, states = [{}, {}, {}]) => ({
  kind: "test", title: "T", events: [], meta, frames: states.map((state, time) => ({ time, state: { caption: `Step ${"abc"[time]}.`, ...state } })),
});
const buttons = (/** @type {string[]} */ ...names) => names.map((name) => ({ name, label: name, kind: "button" }));
const CLI = { nodes: [["a", "a>"], ["b", "b>"]], suggestions: [], without_log: ["b"] };

/** @type {(options?: any) => Promise<any>} With a panel, the lab is live. `opening` puts it into a lesson's first cell. */
async function viewOf({ flags, drawing, meta, states, panel, context, opening, recording, element = html("div") } = {}) {
  const seen = defineKind(flags, drawing);
  /** @type {string[]} */
  const sent = [];
  if (opening) {
    document.body.innerHTML = `<div class="bd-article"><p>${opening}</p><div class="cell"></div></div>`;
    document.querySelector(".cell").append(element);
  } else attached(element);
  const send = (/** @type {object} */ command) => sent.push(Object.values(command).join(" "));
  const view = await mount(element, { ...recordingOf(meta, states), ...recording }, { ...(panel && { live: true, send }), ...context });
  if (panel) view.receive({ type: "controls", controls: { rows: [], ...panel } });
  return { ...view, ...seen, element, sent, stage: element.querySelector(".rl-stage"), status: () => texts(element, ".rl-status span").join("") };
}

test("a story opens on its first frame, and a result or a live lab on its last", async () => {
  for (const [options, index] of /** @type {[any, number][]} */ ([
    [{}, 0], [{ flags: { player: false } }, 2], [{ flags: { still: "last" } }, 2], [{ recording: { kind: "stale" } }, 2], [{ meta: { plays: true } }, 2],
    [{ meta: { open: 1 } }, 1], [{ meta: { open: 1 }, panel: {} }, 2], [{ meta: { open: 1 }, panel: {}, context: { opensRewound: true } }, 1],
  ])) assert.deepEqual((await viewOf(options)).shown, [index], JSON.stringify(options));
  await assert.rejects(viewOf({ recording: { kind: "../x" } }), /no such kind/);
});

test("each stylesheet is added once, and a packed view asks for no file", async () => {
  const { element } = await viewOf();
  const sheets = () => all(document.head, "*").map((sheet) => `${sheet.localName} ${sheet.dataset.redislabStyle}`);
  assert.deepEqual([sheets(), element.hasAttribute("lang")], [["style redislab-view.css", "style shell.css"], false]);
  document.head.replaceChildren(html("style", { "data-redislab-style": "there.css" }));
  await style("there.css");
  style("other.css");
  assert.deepEqual(sheets(), ["style there.css", "link other.css"]);
});

test("a drawing can act only on a lab that is live or can be resumed", async () => {
  for (const [options, canAct] of [[{}, false], [{ panel: {} }, true], [{ context: { resumable: true } }, true]]) {
    const { context } = await viewOf(options);
    assert.deepEqual([Boolean(context.pick), Boolean(context.perform)], [canAct, canAct]);
  }
});

test("a recording plays by itself if it asks to, unless the reader prefers no motion", async () => {
  for (const [options, reducesMotion, plays] of /** @type {[any, boolean, boolean][]} */ ([
    [{}, false, false], [{ meta: { plays: true } }, false, true], [{ meta: { introduction: true } }, false, true], [{ opening: "x" }, false, true],
    [{ meta: { plays: true } }, true, false], [{ meta: { plays: true }, panel: {} }, false, false], [{ opening: "x", meta: { opening: { plays: false } } }, false, false],
  ])) {
    browser.reducesMotion = reducesMotion;
    const { player, stage } = await viewOf(options);
    notify("sight", stage, { isIntersecting: true });
    assert.equal(player.playing, plays, JSON.stringify(options));
  }
  const player = { recording: { meta: {} }, hasStory: true, story: [1, 2] };
  const others = [{}, { story: [1] }, { hasStory: false }, { recording: { meta: { controls: { featured: ["reset", "step a"] } } } }];
  assert.deepEqual(others.map((changes) => playsByItself({ ...player, ...changes })), [true, false, false, false]);
});

test("it plays once and only in sight, until the reader takes over", async () => {
  browser.reducesMotion = false;
  const { player, stage, element } = await viewOf({ meta: { plays: true } });
  const playsIf = (/** @type {boolean} */ isIntersecting) => notify("sight", stage, { isIntersecting }) ?? player.playing;
  assert.deepEqual([false, true, true, false, true].map(playsIf), [false, true, true, false, true]);
  player.pause();
  assert.deepEqual([true, false, true].map(playsIf), [false, false, false]);
  player.play();
  fire(element, "click");
  assert.deepEqual([playsIf(false), stage.firstChild.getAttribute("aria-live")], [true, null]);
});

test("paper shows the last frame, or an opening lab's still one", async () => {
  for (const [options, printed] of [[{}, 2], [{ opening: "x" }, 0], [{ opening: "x", panel: {}, context: { opensRewound: true } }, 2], [{ flags: { player: false } }, 1]]) {
    const { player, destroy } = await viewOf(options);
    const after = (/** @type {string} */ type) => page.dispatchEvent(new page.Event(type)) && player.index;
    player.seek(1);
    assert.deepEqual([after("beforeprint"), after("afterprint"), destroy() ?? after("beforeprint")], [printed, 1, 1]);
  }
});

test("a playing picture holds still during a click on a node, and while it is out of the page", async () => {
  const { player, stage, element, shown } = await viewOf({ meta: { speed: 0.1 } });
  const redraws = (ms = 10) => {
    shown.length = 0;
    pass(ms);
    return shown.length > 0;
  };
  const node = stage.querySelector(".rl-pick");
  player.play();
  const events = [[node, "pointerdown", 2], [stage, "pointerdown", 0], [node, "pointerdown", 0], [node, "pointerup", 0], [node, "pointerdown", 0]];
  assert.deepEqual([...events.map(([target, type, pressed]) => fire(target, type, { button: pressed }) && redraws()), redraws(5000)], [true, true, false, true, false, true]);
  element.remove();
  assert.deepEqual([redraws(), element.dataset.story], [false, "unfinished"]);
  player.step(Infinity);
  assert.deepEqual([shown.at(-1), element.dataset.story], [2, ""]);
});

test("a picture keeps the room of its tallest step, and is laid out again only for a new width", async () => {
  const { element, stage, widths } = await viewOf({ drawing: { heightAt: (/** @type {any} */ { time }, /** @type {number} */ width) => (time === 1 ? width / 2 : 100) } });
  placed(stage, 0, 40, 600, 300);
  placed(stage.lastChild, 0, 60, 600, 200);
  const heights = [600, 400, 0].map((clientWidth) => notify("size", measured(stage, { clientWidth })) ?? element.style.getPropertyValue("--rl-picture-height"));
  assert.deepEqual([widths, heights, stage.style.getPropertyValue("--rl-picture-bottom")], [[600, 400, 0], ["300px", "200px", "200px"], "220px"]);
});

test("fragments are drawn once, and a saved copy only when it comes into sight", async () => {
  defineKind();
  const fragment = `<div class="redislab-view"><script type="application/json">${JSON.stringify(recordingOf())}</script></div>`;
  const root = Object.assign(attached(), { innerHTML: `${fragment}<div class="rl-saved">${fragment}</div>` });
  let drawn = 0;
  root.addEventListener("redislab:drawn", () => { drawn += 1; });
  await Promise.all([mountAll(root), mountAll(root)]);
  notify("sight", root.lastChild.firstChild, { isIntersecting: false });
  assert.deepEqual([drawn, [...browser.observed].filter((each) => each.kind === "sight").length], [1, 1]);
  notify("sight", root.lastChild.firstChild, { isIntersecting: true });
  await until(() => drawn === 2);
});

test("the shell shows only the parts that its view has a use for", async () => {
  const PARTS = { player: ".rl-player", controls: ".rl-controls", explore: ".rl-more-button", link: ".rl-copy-link", story: ".rl-story", tools: ".rl-tools", events: ".rl-events", cli: ".rl-cli" };
  const form = { player: false };
  const events = [{ time: 0, kind: "kill", node: "a", detail: "" }];
  for (const [options, expected] of /** @type {[any, string][]} */ ([
    [{}, "player controls explore"], [{ flags: { opensMore: true } }, "player controls explore story"], [{ states: [{}] }, ""],
    [{ flags: { opensMore: true }, drawing: { captionAt: undefined } }, "player controls explore"], [{ flags: { opensMore: true }, states: [{}], meta: { scenario: "{}" } }, "controls explore"],
    [{ states: [{}], opening: "x" }, "controls explore"], [{ flags: form }, ""], [{ flags: form, recording: { events } }, ""], [{ flags: { ...form, events: true } }, ""],
    [{ flags: { ...form, events: true, opensMore: true }, recording: { events } }, "controls explore events"],
    [{ flags: { ...form, scenario: true, opensMore: true }, meta: { scenario: "{}" }, panel: {} }, "controls explore link tools"],
    [{ flags: { ...form, opensMore: true }, element: html("div", { "data-link": "{}" }) }, "controls explore link"],
    [{ flags: { ...form, opensMore: true }, panel: { cli: CLI } }, "controls explore link cli"], [{ flags: form, panel: { rows: [buttons("go")] } }, "controls"],
    [{ flags: form, panel: { rows: [buttons("go", "other")], featured: ["go"] } }, "controls explore"],
  ])) {
    const { element } = await viewOf(options);
    assert.equal(Object.entries(PARTS).filter(([, selector]) => isShown(element.querySelector(selector))).map(([name]) => name).join(" "), expected, JSON.stringify(options));
  }
});

test("featured controls stand in front, the others wait for Explore, and the player replaces its own", async () => {
  const size = { name: "size", label: "size", kind: "number", value: 1 };
  const panel = () => ({ rows: [[{ ...size }, ...buttons("go", "stop")], buttons("other"), buttons("play time")], featured: ["size", "go", "stop", "absent"] });
  const { element, receive } = await viewOf({ panel: panel() });
  const shown = () => texts(element, "[data-control]");
  assert.deepEqual([shown(), texts(element, ".rl-primary"), all(element, ".rl-row").length], [["Size", "Go", "Stop"], ["Go"], 1]);
  button(element, "Explore").click();
  assert.deepEqual([shown(), button(element, "Explore").getAttribute("aria-expanded")], [["Size", "Go", "Stop", "Other"], "true"]);
  const field = element.querySelector("[data-control] input");
  size.value = 2;
  receive({ type: "controls", controls: panel() });
  assert.deepEqual([field.isConnected, field.value], [true, "2"]);
  receive({ type: "control", control: "size", value: 3 });
  assert.equal(field.value, "3");
  receive({ type: "controls", controls: { ...panel(), featured: [] } });
  assert.deepEqual([texts(element, ".rl-featured [data-control]"), shown().length], [["Size", "Go", "Stop", "Other"], 4]);
});

test("Explore shows each heading once, above all of its rows", async () => {
  const field = (/** @type {string} */ name, kind = "number") => [{ name, label: name, kind, value: 1 }];
  const rows = [field("test"), field("clients"), buttons("go", "other"), field("size"), field("progress", "progress")];
  const { element } = await viewOf({ panel: { rows, featured: ["go"] } });
  button(element, "Explore").click();
  const groups = all(element, ".rl-rows [aria-label]").map((/** @type {any} */ group) => [group.getAttribute("aria-label"), ...texts(group, ".rl-row")]);
  assert.deepEqual(groups, [["Settings", "Test", "Clients", "Size"], ["Actions", "Other"], ["Status", "Progress"]]);
});

test("the hint mentions only what can be clicked", async () => {
  for (const [panel, parts, hint] of /** @type {[any, string[], string][]} */ ([
    [{}, ["rl-pick"], ""], [{ actions: ["kill"] }, [], ""], [{ actions: ["kill"] }, ["rl-pick", "rl-net-link"], "Click a node to break it."], [{ actions: ["cut"] }, ["rl-pick"], "Click a node to break it."],
    [{ actions: ["cut"] }, ["rl-pick", "rl-net-link"], "Click a node or a link to break it."], [{ hint: "Use the prompt." }, [], "Use the prompt."],
  ])) {
    const { stage, shell, status } = await viewOf({ panel });
    stage.lastChild.replaceChildren(...parts.map((name) => html("b", { class: name })));
    shell.update();
    assert.equal(status(), hint);
  }
});

test("a node's menu has the lab's actions, and the prompt and the log if the node has them", async () => {
  const { element, context, sent } = await viewOf({ panel: { actions: ["kill"], cli: CLI } });
  const items = (/** @type {string} */ target) => context.pick(target, { state: "running" }) ?? all(element, "[role=menuitem]");
  assert.deepEqual(["a", "b", "c"].map((target) => items(target).map((/** @type {any} */ { dataset }) => dataset.action).join(" ")), ["kill cli log", "kill cli", "kill"]);
  items("a")[0].click();
  items("a")[2].click();
  items("b")[1].click();
  assert.deepEqual([sent, element.querySelector(".rl-cli select").value, document.activeElement.matches(".rl-cli input")], [["act a kill", "cli a log"], "b", true]);
  for (const [panel, commands, menus] of [[{}, ["pick a"], 0], [{ cli: CLI }, [], 1], [{ actions: ["kill"] }, [], 1]]) {
    const other = await viewOf({ panel });
    other.context.pick("a");
    assert.deepEqual([other.sent, all(other.element, ".rl-menu").length], [commands, menus]);
  }
});

test("a command for the prompt moves the cursor there, and no other command does", async () => {
  const { context, element } = await viewOf({ panel: { cli: CLI } });
  const focusAfter = (/** @type {object} */ command) => context.perform(command) ?? (document.activeElement.matches(".rl-cli input") && element.querySelector(".rl-cli select").value);
  assert.deepEqual([{ type: "press" }, { type: "cli", node: "b" }, { type: "cli", node: "a" }].map(focusAfter), [false, "b", "b"]);
});

test("a recording passes its reader's actions to the page that can start its lab", async () => {
  const controls = { rows: [buttons("go", "stop")], featured: ["go", "stop"], actions: ["kill"], real_time: true };
  const { shell, element, context, player } = await viewOf({ meta: { controls }, context: { resumable: true } });
  /** @type {any[]} */
  const commands = [];
  const host = { button: html("button", {}, "Start"), note: html("i", {}, "Note"), first: { element: html("button", {}, "First"), control: "go" } };
  shell.offer({ ...host, takeOver: (/** @type {any[]} */ given) => commands.push(...given) });
  assert.deepEqual([all(element, ".rl-featured > *").map(({ textContent }) => textContent), texts(element, ".rl-primary"), texts(element, ".rl-status i"), player.realTime], [["First", "Stop"], [], ["Note"], false]);
  button(element, "Stop").click();
  context.pick("a");
  element.querySelector("[role=menuitem]").click();
  assert.deepEqual([commands, host.button.parentNode.className], [[{ type: "press", control: "stop" }, { type: "act", target: "a", action: "kill" }], "rl-tray"]);
  const live = await viewOf({ flags: { player: false }, panel: {} });
  live.shell.offer({ button: host.button });
  assert.deepEqual(texts(live.element, ".rl-footer button"), ["Start"]);
});

test("the player runs a simulation through its controls, and only while the lab lasts", async () => {
  const rows = [[...buttons("play time", "go"), { name: "speed", kind: "number", label: "", value: 2 }, { name: "n", kind: "number", label: "", value: 1 }]];
  const { player, receive, sent, shell, element } = await viewOf({ panel: { rows } });
  assert.deepEqual([player.speed, ...["n", "speed", "absent"].map((control, at) => receive({ type: "control", control, value: 5 * at }) ?? player.speed)], [2, 2, 5, 5]);
  player.toggle();
  player.toggle();
  player.setSpeed(10);
  shell.perform({ type: "press", control: "play time" });
  assert.deepEqual([sent, shell.isPlayButton("play time"), shell.isPlayButton("go")], [["play", "hold", "set speed 10", "play"], true, false]);
  shell.disable();
  assert.deepEqual([player.simulation, ...["Go", "Copy link", "Explore"].map((text) => button(element, text).disabled)], [null, true, true, false]);
  const { player: real } = await viewOf({ panel: { real_time: true } });
  assert.deepEqual([real.realTime, real.simulation], [true, null]);
});

test("controls show the values, labels and options of the frame", async () => {
  const rows = () => [[{ name: "n", label: "node", kind: "choice", options: [["a", "a"], ["b", "b"]], value: "b" }]];
  const states = [{ control_options: { n: [["b", "b"], ["c", "c"], ["d", "d"]] }, control_values: { n: "c" } }, { control_options: { n: [["a", "a"], ["c", "c"]] } }, { control_options: { n: [["e", "e"]] }, control_labels: { n: "server" } }];
  const { shell, player, element } = await viewOf({ states, meta: { controls: { rows: rows() } } });
  shell.offer({ takeOver() {} });
  const shownAt = (/** @type {number} */ index) => player.seek(index) ?? [element.querySelector("[data-control]").textContent, element.querySelector("[data-control] select").selectedIndex];
  assert.deepEqual([0, 1, 2].map(shownAt), [["Nodebcd", 1], ["Nodeac", 1], ["Servere", 0]]);
  const live = await viewOf({ states, panel: { rows: rows() } });
  live.player.seek(0);
  assert.deepEqual(texts(live.element, "[data-control] option"), ["a", "b"]); // a live lab has its own options
  assert.deepEqual(["other", "n"].map((control) => live.shell.perform({ type: "set", control }) ?? live.player.following), [false, true]);
});

test("Python's messages reach the status line, unless the drawing shows them", async () => {
  const tell = { type: "tell", text: "Done." };
  for (const [options, message, expected] of /** @type {[any, any, string][]} */ ([
    [{}, tell, ""], [{ panel: { forks: true } }, tell, "Done."], [{ panel: { cli: CLI } }, tell, "Done."], [{ flags: { scenario: true } }, tell, "Done."],
    [{ panel: { forks: true }, drawing: { receive() {} } }, tell, ""], [{ panel: { forks: true } }, { type: "other", text: "x" }, ""],
    [{ flags: { player: false }, drawing: { receive() {} } }, { type: "failure", text: "Crashed." }, "Crashed."],
    [{}, { type: "complaint", label: "go", text: "No." }, "Go: No."], [{}, { type: "complaint", label: "play time", text: "No." }, "No."], [{}, { type: "complaint", label: "go", text: "" }, ""],
    [{ panel: { complaint: { label: "go", text: "No." } } }, {}, "Go: No."],
  ])) {
    const { receive, status } = await viewOf({ panel: {}, ...options });
    receive(message);
    assert.equal(status(), expected, JSON.stringify([options, message]));
  }
  const { receive, element } = await viewOf({ flags: { player: false }, panel: {} });
  for (const message of [tell, { type: "failure", text: "" }]) receive(message);
  assert.ok(!isShown(element.querySelector(".rl-controls")));
});

test("the prompt suggests the commands of the moment that is shown", async () => {
  const { element, player, receive } = await viewOf({ panel: { cli: CLI } });
  receive({ type: "cli", cli: { ...CLI, suggestions: [["a", "NOW"]], timeline: [[0, [["a", "THEN"]]]] } });
  assert.deepEqual([2, 0].map((index) => player.seek(index) ?? texts(element, ".rl-suggestions button").join()), ["a> NOW", "a> THEN"]);
  assert.ok(element.querySelector(".rl-controls").lastChild.matches(".rl-cli"));
});

test("a repair is offered only in the present of a lab that needs one", async () => {
  const { element, player, sent, receive } = await viewOf({ panel: { actions: ["kill"], next_step: "repair" } });
  assert.deepEqual([0, 2].map((index) => player.seek(index) ?? texts(element, ".rl-primary")), [[], ["Repair the lab"]]);
  button(element, "Repair the lab").click();
  receive({ type: "controls", controls: { rows: [], actions: ["kill"] } });
  assert.deepEqual([sent, texts(element, ".rl-featured button")], [["act  repair"], []]);
});

test("an opening lab begins with its action and the controls that the text names, and remembers Explore", async () => {
  const options = { opening: "<em>Named</em>", meta: { is_introduction: true }, panel: { rows: [buttons("go", "named", "extra")], featured: ["go", "named", "extra"], cli: CLI, hint: "Use the prompt." } };
  const { element, context, status } = await viewOf(options);
  const state = () => [isShown(element.querySelector(".rl-more")), element.querySelector(".rl-cli").matches(".rl-extra"), status(), context.opening.isIntroduction];
  assert.deepEqual([texts(element, "button.rl-extra"), state(), element.querySelector(".rl-cli").nextSibling.className], [["Extra"], [false, true, "", true], "rl-more"]);
  context.pick("a");
  element.querySelector("[data-action=cli]").click();
  assert.deepEqual(state(), [true, false, "Use the prompt.", false]);
  const next = await viewOf(options);
  assert.equal(next.context.opening.isSimple, false);
  button(next.element, "Explore").click();
  const last = await viewOf({ ...options, meta: { opening: { prompt: true } } });
  assert.deepEqual([last.context.opening.isSimple, last.context.opening.isIntroduction, last.status()], [true, false, "Use the prompt."]);
  const second = document.querySelector(".bd-article").appendChild(html("div", { class: "cell" }, html("div")));
  const seen = defineKind();
  await mount(second.firstChild, recordingOf());
  assert.equal(seen.context.opening, null);
});

test("a link to the opening lab reveals the controls that its passage names", async () => {
  const { element, context, destroy } = await viewOf({ opening: "x", panel: { rows: [buttons("go", "extra", "hidden")], featured: ["go", "extra"] } });
  const visit = (/** @type {string[]} */ ...names) => fire(attached(html("p", {}, names.map((name) => html("em", {}, name)), html("a", { href: "#opening-lab" }))).lastChild, "click");
  visit("Extra", "Explore");
  assert.deepEqual([texts(element, "button.rl-extra"), context.opening.isSimple], [[], true]);
  visit("Extra", "Hidden");
  assert.equal(context.opening.isSimple, false);
  destroy();
});

test("the focus leaves a button that becomes unavailable, also in an older recording", async () => {
  const { element, player } = await viewOf({ opening: "x", meta: { after_story: { go: true } }, panel: { rows: [buttons("go", "stay")], featured: ["go", "stay"] } });
  const after = (/** @type {string[]} */ [text, index]) => {
    button(element, text).focus();
    player.seek(Number(index));
    return [texts(element, ".rl-unavailable").join(), document.activeElement.matches(".rl-play")];
  };
  assert.deepEqual([["Go", "2"], ["Stay", "1"], ["Go", "1"]].map(after), [["", false], ["Go", false], ["Go", true]]);
});

test("an action is the first buttons with the fields before them", () => {
  const featured = [{ name: "node", kind: "choice" }, ...buttons("kill", "start"), { name: "size", kind: "choice" }];
  assert.deepEqual([actionOf(featured), actionOf(featured, { buttons: 2 }), actionOf([featured[0], featured[3]])], [["node", "kill"], ["node", "kill", "start"], ["node"]]);
});

/** @type {(kernel?: any, live?: boolean) => any} What anywidget passes to a view. */
function widgetOf(kernel, live = true) {
  defineKind({}, { captionAt: undefined });
  /** @type {Record<string, any>[]} */
  const [traits, listeners] = [{ recording: JSON.stringify(recordingOf()), live, no_kernel_notice: "No kernel." }, {}];
  /** @type {string[]} */
  const sent = [];
  const model = {
    get: (/** @type {string} */ name) => traits[name], send: (/** @type {object} */ message) => sent.push(Object.values(message).join(" ")), widget_manager: { kernel },
    on(/** @type {string} */ name, /** @type {Function} */ listener) { listeners[name] = listener; },
    off(/** @type {string} */ name) { delete listeners[name]; },
  };
  return { model, el: attached(), sent, listeners };
}

test("a running simulation is asked for ten steps a second, while the page is in sight and the player keeps up", async () => {
  const widget = widgetOf();
  const { view, disconnect } = await connect(widget);
  const clock = (/** @type {number | null} */ turn) => widget.listeners["msg:custom"]({ type: "clock", turn });
  const sentIn = (/** @type {number} */ ms) => pass(ms) ?? widget.sent.splice(0).join();
  assert.equal(sentIn(100), "hello");
  clock(1);
  assert.deepEqual([sentIn(1), sentIn(30), view.player.playing], ["step 1", "", true]);
  clock(2);
  clock(2);
  assert.deepEqual([sentIn(69), sentIn(1)], ["", "step 2"]);
  clock(3);
  measured(document, { hidden: true });
  assert.equal(sentIn(200), "");
  fire(measured(document, { hidden: false }), "visibilitychange");
  measured(view.player, { isBehind: true });
  assert.equal(sentIn(1), "");
  measured(view.player, { isBehind: false });
  assert.equal(sentIn(100), "step 3");
  clock(4);
  clock(null);
  assert.deepEqual([sentIn(200), view.player.playing], ["", false]);
  disconnect();
});

test("a widget becomes a replay at the same frame when its kernel ends", async () => {
  /** @type {Set<Function>} */
  const watchers = new Set();
  const widget = widgetOf({ hasComm: () => true, statusChanged: { connect: watchers.add.bind(watchers), disconnect: watchers.delete.bind(watchers) } });
  const remove = await render(widget);
  press(widget.el.querySelector(".rl-stage"), "ArrowLeft");
  const after = async (/** @type {string} */ status) => {
    for (const watcher of watchers) watcher(null, status);
    await settled();
    await until(() => widget.el.querySelector(".rl-caption"));
    return texts(widget.el, ".rl-notice, .rl-caption");
  };
  assert.deepEqual([await after("busy"), await after("dead")], [["Step b."], ["No kernel.", "Step b."]]);
  const replay = widget.el.lastChild;
  await after("restarting");
  remove();
  assert.deepEqual([replay.isConnected, widget.sent, watchers.size], [true, ["hello"], 0]);
});

test("a widget whose kernel is gone already is a replay from the start", async () => {
  for (const [kernel, live, notices, sent] of [[null, true, 1, []], [{ hasComm: () => false }, true, 1, []], [undefined, true, 0, ["hello"]], [undefined, false, 0, []]]) {
    const widget = widgetOf(kernel, Boolean(live));
    await render(widget);
    assert.deepEqual([all(widget.el, ".rl-notice").length, all(widget.el, ".rl-caption").length, widget.sent], [notices, 1, sent]);
  }
});

test("modules that arrive as text import each other, and equal ones are shared", async (context) => {
  // Node.js can't import a blob.
  context.mock.method(globalThis, "Blob", function Blob(/** @type {string[]} */ [text]) { return { text }; });
  context.mock.method(URL, "createObjectURL", (/** @type {any} */ { text }) => `data:text/javascript,${encodeURIComponent(text)}`);
  const { link } = await load("linker.js");
  const linked = (/** @type {string} */ word) => link({
    "redislab-view.js": 'import { word } from "./word.js";\nexport let files;\nexport const use = (given) => { files = given; };\nexport { word };', "word.js": `export const word = "${word}";`, "a.css": "a {}",
  });
  const [first, second, other] = [await linked("hello"), await linked("hello"), await linked("bye")];
  assert.deepEqual([first.word, other.word, first === second, first.files["a.css"]], ["hello", "bye", true, "a {}"]);
});

test("where storage is blocked, an opening lab begins simple and can still be explored", async (context) => {
  const deny = () => { throw new Error("blocked"); };
  const storage = page.localStorage;
  Object.assign(globalThis, { localStorage: { getItem: deny, setItem: deny } });
  context.after(() => Object.assign(globalThis, { localStorage: storage }));
  const { element, context: { opening } } = await viewOf({ opening: "x" });
  assert.equal(opening.isSimple, true);
  button(element, "Explore").click();
  assert.equal(opening.isSimple, false);
});

test("a fragment that can't be drawn keeps what Python drew", async (context) => {
  const logged = context.mock.method(console, "error", () => {});
  const root = Object.assign(attached(), { innerHTML: '<div class="redislab-view"><p>Plain</p><script type="application/json">{</script></div>' });
  await mountAll(root);
  assert.deepEqual([texts(root, "p"), logged.mock.callCount()], [["Plain"], 1]);
});

test("a destroyed view stops playing, and closes its menu", async () => {
  const { player, context, element, destroy } = await viewOf({ panel: { actions: ["kill"] } });
  player.play();
  context.pick("a");
  destroy();
  assert.deepEqual([player.playing, all(element, ".rl-menu").length, [...browser.observed].some(({ target }) => target.matches(".rl-stage"))], [false, 0, false]);
});

test("a reader who scrolls to a picture before the page has placed it doesn't start it yet", async () => {
  browser.reducesMotion = false;
  document.documentElement.dataset.drawing = "yes";
  const { player, stage } = await viewOf({ meta: { plays: true } });
  delete document.documentElement.dataset.drawing;
  const playsInSight = () => notify("sight", stage, { isIntersecting: true }) ?? player.playing;
  assert.deepEqual([playsInSight(), fire(document, "redislab:placed") && playsInSight()], [false, true]);
});

test("a button that throws a running game away asks first", async () => {
  const rows = [buttons("give up", "hint")];
  const { element, sent, receive } = await viewOf({ panel: { rows, ends_game: ["give up"] } });
  const question = element.querySelector(".rl-confirm");
  const giveUp = () => element.querySelector("[data-control='give up']").click();
  button(element, "Hint").click();
  for (const refuse of [() => document.activeElement.click(), () => press(document.activeElement, "Escape")]) {
    giveUp();
    assert.deepEqual(texts(question, "*"), ["This ends your current game.", "Give up", "Keep playing"]);
    refuse();
    assert.deepEqual([isShown(question), sent], [false, ["press hint"]]);
  }
  giveUp();
  button(question, "Give up").click();
  assert.deepEqual([sent.at(-1), element.hasAttribute("data-game-on")], ["press give up", true]);
  giveUp();
  receive({ type: "controls", controls: { rows } }); // the game has ended
  giveUp();
  assert.deepEqual([isShown(question), sent.length, element.hasAttribute("data-game-on")], [false, 3, false]);
});
