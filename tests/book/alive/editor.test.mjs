// What the editor of a cell adds to CodeMirror: blanks, Tab, completions and input methods.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { find, fire, visit } from "./browser.mjs";
import { findPackages, fresh, PACKAGES, settle, until } from "./modules.mjs";

await visit("<main></main>");
findPackages();
const { edit } = await fresh("editor.mjs");
const { EditorView } = await import(new URL("@codemirror/view/dist/index.js", PACKAGES).href);

/** @type {any} */
let view;
function open(text = "", options = {}) {
  view?.destroy();
  const editor = edit(find("main"), { text, changed() {}, names: async () => ({ names: [] }), ...options });
  view = EditorView.findFromDOM(find(".cm-editor"));
  return editor;
}
const code = () => view.state.doc.toString();
const type = (insert = "", userEvent = "input.type") =>
  view.dispatch({ changes: { from: code().length, insert }, selection: { anchor: code().length + insert.length }, userEvent });
const key = (/** @type {string} */ name, properties = {}) => fire(view.contentDOM, "keydown", { key: name, ...properties });

test("a starter's first blank is selected", () => {
  for (const [text, isStarter, selected] of [['# ...\na = ""\nb = ...', true, [17, 20]], ['a = ""', true, [5, 5]], ["a = 1", true, [0, 0]], ["a = ...", false, [0, 0]]]) {
    open(String(text), { isStarter });
    assert.deepEqual([view.state.selection.main.from, view.state.selection.main.to], selected);
  }
});

test("full-width numbers are narrowed when they are typed into code", () => {
  for (const [typed, expected = typed] of [["a = １２。５", "a = 12.5"], ['"１" # ２'], ["%redis GET １\n２", "%redis GET １\n2"], ["%%redis\n１"]]) {
    const changed = mock.fn();
    open("", { changed });
    type(typed);
    view.dispatch({ selection: { anchor: 0 } });
    assert.deepEqual([code(), changed.mock.calls.map((call) => call.arguments[0])], [expected, [...new Set([typed, expected])]]);
  }
  open();
  type("１", "undo");
  assert.equal(code(), "１");
});

test("code from elsewhere keeps the cursor's place, and is not reported as an edit", () => {
  const changed = mock.fn();
  const { follow } = open("a = 1\nb = 2", { changed });
  view.dispatch({ selection: { anchor: 7 } });
  follow("a = 111\nb = 2");
  assert.deepEqual([code(), view.state.selection.main.head], ["a = 111\nb = 2", 9]);
  for (const text of ["aa", "a", "aba", ""]) {
    follow(text);
    assert.equal(code(), text);
  }
  assert.deepEqual([changed.mock.callCount(), view.hasFocus], [0, false]);
});

test("Shift+Enter runs the cell, unless an input method has the key", async () => {
  const run = mock.fn();
  open("", { run });
  for (const properties of [{ isComposing: true }, { keyCode: 229 }, {}]) await key("Enter", { shiftKey: true, ...properties });
  assert.deepEqual([run.mock.callCount(), code()], [1, ""]);
});

test("Tab indents a selection or an empty place, and completes a name, as a dot does", async () => {
  for (const [text, anchor, expected] of /** @type {const} */ ([["a = ", 4, "    a = "], ["ab", 1, "    ab"]])) {
    open(text);
    view.dispatch({ selection: { anchor, head: text.length } });
    await key("Tab");
    assert.equal(code(), expected);
  }
  const names = mock.fn(async (/** @type {string} */ before) => ({ start: before.length, names: before === "lab." ? [{ label: "kill" }] : [] }));
  const pause = async () => { for (let step = 0; step < 3; step += 1) await settle().then(() => mock.timers.tick(200)); };
  open("", { names });
  for (const step of [() => type("lab"), () => key("Tab"), () => type(".")]) {
    await step();
    await pause();
  }
  await until(() => find(".cm-completionLabel"));
  assert.deepEqual([names.mock.calls.map((call) => call.arguments[0]), code(), find(".cm-completionLabel").textContent], [["lab", "lab."], "lab.", "kill"]);
  view.destroy();
});
