// The redis-cli prompt: its keys, its suggestions and its transcript.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IGNORED, TAKEN, all, attached, button, document, fire, isShown, isolateTests, load, measured, notify, placed, press, texts } from "./page.mjs";

isolateTests();

const { cliPrompt } = await load("cli-prompt.js");
const { completeLine } = await load("cli-completion.js");
const STATE = { nodes: [["a", "a:6379>"], ["b", "b:16379>"]], suggestions: [] };

/** @type {(node: string, line: string, more?: object) => any} */
const entry = (node, line, more = {}) => ({ node, prompt: `${node}>`, line, reply: "OK", failed: false, ...more });

function promptOf(state = {}) {
  /** @type {string[]} */
  const sent = [];
  const prompt = cliPrompt((/** @type {any} */ { type, node, line }) => sent.push(`${type} ${node}: ${line}`));
  const view = attached();
  view.className = "redislab-view";
  view.append(prompt.element);
  prompt.update({ ...STATE, ...state });
  const [input, select, form, log] = ["input", "select", "form", "[role=log]"].map((selector) => view.querySelector(selector));
  return {
    prompt, sent, view, input, select, form, log,
    show: (/** @type {any[]} */ ...transcript) => prompt.update({ ...STATE, transcript }),
    type(/** @type {string} */ line) {
      input.value = line;
      input.setSelectionRange(line.length, line.length);
    },
  };
}

test("Ctrl-C stops the newest command of the chosen node, and another node's only if it has none", () => {
  const waiting = { reply: null };
  const transcript = [entry("a", "BLPOP old 0", waiting), entry("a", "MONITOR", { streaming: true }), entry("b", "BLPOP q 0", waiting), entry("a", "PING")];
  const { prompt, sent, input, show } = promptOf({ transcript });
  for (const node of ["a", "b"]) {
    prompt.focus(node);
    assert.deepEqual(press(input, "c", { ctrlKey: true }), TAKEN);
  }
  show(entry("a", "WAIT 1 0", waiting), entry("a", "MONITOR", { streaming: true }), entry("b", "PING"));
  press(input, "C", { ctrlKey: true });
  assert.deepEqual(sent, ["cli a: ^C MONITOR", "cli b: ^C BLPOP q 0", "cli a: ^C MONITOR"]);
});

test("Ctrl-C is left to the browser while text is selected, with other modifiers, and if nothing runs", () => {
  const { sent, input, show, type } = promptOf({ transcript: [entry("a", "BLPOP q 0", { reply: null })] });
  for (const change of [{ ctrlKey: false }, { shiftKey: true }, { altKey: true }, { isComposing: true }, { key: "x" }]) {
    assert.deepEqual(press(input, "c", { ctrlKey: true, ...change }), IGNORED, JSON.stringify(change));
  }
  type("GET k");
  input.setSelectionRange(0, 3);
  assert.deepEqual(press(input, "c", { ctrlKey: true }), IGNORED);
  type("");
  show(entry("a", "PING"));
  assert.deepEqual([press(input, "c", { ctrlKey: true }), sent], [IGNORED, []]);
});

test("a line goes to the chosen node without its spaces, and an empty one goes nowhere", () => {
  const { sent, input, select, form, type } = promptOf({ suggestions: [["b", "ROLE"]] });
  assert.equal(select.value, "b"); // that of the first suggestion
  for (const line of ["  ", " GET k "]) {
    type(line);
    assert.ok(fire(form, "submit").isPrevented);
  }
  assert.deepEqual([sent, input.value], [["cli b: GET k"], ""]);
});

test("the chosen node stays when others join, and only a node with a log has the button", () => {
  const { prompt, sent, view, select } = promptOf({ without_log: ["a"] });
  assert.ok(!isShown(button(view, "Log")));
  prompt.focus("b");
  prompt.update({ nodes: [...STATE.nodes, ["c", "c>"]], suggestions: [["c", "PING"]] });
  assert.deepEqual([select.value, texts(select, "option").length, isShown(button(view, "Log"))], ["b", 3, true]);
  button(view, "Log").click();
  assert.deepEqual(sent, ["cli b: log"]);
  prompt.update(null);
  assert.ok(!isShown(select));
});

test("the history begins with the transcript's commands, and ends at the unfinished line", () => {
  const { input, show, type } = promptOf({ transcript: [entry("a", "one"), entry("a", "^C one"), entry("a", "two")] });
  show(entry("a", "three"));
  type("draft");
  const lines = ["Up", "Up", "Up", "Down", "Down", "Down"].map((key) => press(input, `Arrow${key}`).isPrevented && input.value);
  assert.deepEqual(lines, ["two", "one", "one", "two", "draft", "draft"]);
  assert.deepEqual(press(input, "x"), IGNORED);
});

test("keys belong to an input method while it composes a word", () => {
  const { input } = promptOf({ transcript: [entry("a", "PING")] });
  for (const composing of [{ isComposing: true }, { keyCode: 229 }]) {
    assert.deepEqual(["Enter", "ArrowUp"].map((key) => press(input, key, composing).isPrevented), [true, false]);
  }
  assert.deepEqual([press(input, "Enter"), input.value], [IGNORED, ""]);
});

test("Tab completes or lists the choices, and otherwise moves the focus", () => {
  const { view, input, type } = promptOf();
  const tab = (fields = {}) => [press(input, "Tab", fields).isPrevented, input.value, ...texts(view, ".rl-cli-choices")];
  type("dbs");
  for (const modifier of ["shiftKey", "ctrlKey", "altKey", "metaKey"]) assert.deepEqual(tab({ [modifier]: true }), [false, "dbs", ""]);
  input.setSelectionRange(1, 1);
  assert.deepEqual(tab(), [false, "dbs", ""]);
  type("dbs");
  assert.deepEqual(tab(), [true, "dbsize ", ""]);
  type("DECR");
  assert.deepEqual([tab(), tab()], [[true, "DECR", "DECR  DECRBY"], [false, "DECR", "DECR  DECRBY"]]);
});

test("completion knows help topics, the options of --cluster, and the words of another program", () => {
  const cases = [
    ["help @hy", "help @hyperloglog "], ["help config rew", "help config rewrite "], ["--cluster resh", "--cluster reshard "], ["--cluster check no", "--cluster check node-1 "],
    ["--cluster create --cluster-r", "--cluster create --cluster-replicas "], ["config get no", "config get no"], ["redis-cli -p 1 DBS", "redis-cli -p 1 DBSIZE "],
  ];
  assert.deepEqual(cases.map(([line]) => [line, completeLine(line, ["node-1"]).line]), cases);
  assert.deepEqual(["st", "status n", "status now n"].map((line) => completeLine(line, [], ["status", "now"]).line), ["status ", "status now ", "status now now "]);
  assert.deepEqual([completeLine("").choices, completeLine("slowlog ").choices], [[], ["GET", "HELP", "LEN", "RESET"]]);
});

test("the present offers its own suggestions and ticks them off, and the past has those of its moment", () => {
  const timeline = [[0, []], [5, [["a", "INFO"]]]];
  const { prompt, view, input, select } = promptOf({ suggestions: [["a", "PING"]], offered: [["a", "SET k 1", true], ["b", "GET k", false]], timeline });
  const at = (/** @type {number | null} */ time) => {
    prompt.showMoment(time);
    return [texts(view, ".rl-suggestions button"), texts(view, ".rl-done"), isShown(view.querySelector(".rl-suggestions"))];
  };
  assert.deepEqual([1, 4.9995, null].map(at), [[[], [], false], [["a> INFO"], [], true], [["a> SET k 1", "b> GET k"], ["a> SET k 1"], true]]);
  assert.deepEqual([texts(view, ".rl-cli-spacer"), all(view, ".rl-cli-spacers > *").length], [["a> INFO"], 1]);
  button(view, "b> GET k").click();
  assert.deepEqual([select.value, input.value, document.activeElement === input], ["b", "GET k", true]);
  prompt.update({ ...STATE, suggestions: [["a", "PING"]], offered: [] });
  assert.deepEqual(at(3)[0], ["a> PING"]);
});

test("only the errors of a report are drawn as errors", () => {
  const { log, show } = promptOf();
  const reply = "Could not connect\n\nMoving slot 1\n[ERR] No";
  show(entry("a", "--cluster reshard a", { reply, failed: true, error_lines: [0, 3] }));
  assert.deepEqual([texts(log, ".rl-cli-error").map((/** @type {string} */ text) => text.trim()), texts(log, ".rl-cli-reply")], [["Could not connect", "[ERR] No"], [reply]]);
});

test("the transcript draws errors, notes, prose, definitions and commands that wait", () => {
  const { view, sent, log, show } = promptOf();
  assert.ok(!isShown(log));
  show(
    entry("a", "GET", { reply: "ERR", failed: true, note: "Why." }), entry("a", "help", { reply: "Try `GET`.", layout: "prose" }),
    entry("a", "help @x", { reply: "Heading\nGET  reads", layout: "definitions" }), entry("b", "BLPOP q 0", { reply: null }),
  );
  assert.deepEqual([".rl-cli-error", ".rl-cli-note", "code", ".rl-cli-term", ".rl-cli-meaning"].map((part) => texts(log, part)), [["ERR"], ["Why."], ["GET"], ["GET  "], ["reads"]]);
  assert.match(log.lastChild.textContent, /^b> BLPOP q 0Waiting for a reply\. Ctrl-C or another/);
  button(view, "Ctrl-C").click();
  assert.deepEqual(sent, ["cli b: ^C BLPOP q 0"]);
});

test("unchanged entries keep their elements, so that a screen reader doesn't repeat them", () => {
  const { log, show } = promptOf();
  show(entry("a", "1"), entry("a", "2"), entry("a", "3", { reply: null }), entry("a", "4"));
  const before = [...log.children];
  show(entry("a", "2"), entry("a", "3"), entry("a", "4"), entry("a", "5"));
  assert.deepEqual([texts(log, "b"), [...log.children].map((child) => before.indexOf(child))], [["2", "3", "4", "5"], [1, -1, 3, -1]]);
  const [first] = log.children;
  show(entry("a", "2"));
  assert.deepEqual([...log.children].map((child) => child === first), [true]);
});

test("a stream has a pane that follows its end, unless the reader has scrolled up", () => {
  const { view, log, show } = promptOf();
  const stream = (/** @type {string} */ reply) => show(entry("a", "MONITOR", { streaming: true, reply }));
  stream("one");
  const pane = measured(view.querySelector(".rl-cli-stream .rl-transcript"), { scrollTop: 196, clientHeight: 100, scrollHeight: 300 });
  const start = pane.firstChild;
  stream("one two");
  assert.deepEqual([pane.textContent, pane.firstChild === start, pane.scrollTop, isShown(log)], ["one two", true, 300, false]);
  pane.scrollTop = 195;
  stream("two three");
  assert.deepEqual([pane.textContent, pane.scrollTop], ["two three", 195]);
});

test("a long reply is shown from its top and a log from its end", () => {
  const { log, show } = promptOf();
  measured(log, { clientHeight: 100, scrollTop: 0 });
  const scrolled = [[false, 300], [true, 300], [true, 20]].map(([tail, offsetHeight]) => {
    show(entry("a", `log ${offsetHeight}`, { tail }), entry("a", "PING"));
    show(entry("a", `log ${offsetHeight}`, { tail, reply: "changed last" }), entry("a", "PING"));
    measured(log.firstChild, { offsetTop: 50, offsetHeight });
    notify("size", log);
    return log.scrollTop;
  });
  assert.deepEqual(scrolled, [50, 254, 50]);
});

test("Expand is offered while the transcript overflows, and Collapse after it", () => {
  const { view, log, show } = promptOf();
  let count = 0;
  const offered = (/** @type {number} */ scrollHeight, /** @type {number} */ scrollWidth) => {
    measured(log, { clientHeight: 100, clientWidth: 100, scrollHeight, scrollWidth });
    show(entry("a", `ECHO ${count += 1}`));
    return texts(view, ".rl-cli-expand").join();
  };
  assert.deepEqual([offered(104, 104), offered(105, 100), offered(100, 105)], ["", "Expand", "Expand"]);
  button(view, "Expand").click();
  assert.equal(offered(100, 100), "Collapse");
  show();
  assert.deepEqual(texts(view, ".rl-cli-expand"), []);
});

test("the input scrolls into sight only for a reader who is at the prompt", () => {
  const { view, input, form, show } = promptOf();
  const terminal = view.querySelector(".rl-terminal");
  const scrolls = (/** @type {() => void} */ act) => {
    let hasScrolled = false;
    form.scrollIntoView = () => { hasScrolled = true; };
    act();
    return hasScrolled;
  };
  const growsAt = (/** @type {number} */ top) => scrolls(() => notify("size", placed(terminal, 0, top, 100, 100)));
  assert.equal(growsAt(0), false);
  input.focus();
  assert.deepEqual([-100, -99, 799, 800].map(growsAt), [false, true, true, false]);
  placed(view, 0, 0, 100, 100);
  const help = entry("a", "help", { layout: "definitions" });
  assert.deepEqual([[help], [help], [help, entry("a", "PING")]].map((entries) => scrolls(() => show(...entries))), [true, false, false]);
});
