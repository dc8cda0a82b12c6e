// The editor of a cell: CodeMirror with Python's colors, which follow the theme of the page.
import { autocompletion, closeBrackets, closeBracketsKeymap, completionKeymap, completionStatus, startCompletion }
  from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap, indentLess, indentMore } from "@codemirror/commands";
import { python } from "@codemirror/lang-python";
import { bracketMatching, indentOnInput, indentUnit, syntaxHighlighting, syntaxTree } from "@codemirror/language";
import { EditorState, Transaction } from "@codemirror/state";
import { drawSelection, EditorView, keymap } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";

const { tr } = window.redislabI18n;

// Tab completes a name, or indents where there is none to complete. Escape and then Tab leaves the editor.
const tab = {
  key: "Tab",
  run(view) {
    const { from, empty } = view.state.selection.main;
    if (!empty || !/[\w.]$/.test(view.state.sliceDoc(0, from))) return indentMore(view);
    return completionStatus(view.state) === "active" || startCompletion(view);
  },
  shift: indentLess,
};

// Enter and Tab choose among an input method's candidates. Safari ends the composition first, and then has only this code.
function leaveKeysToInputMethod(event) {
  if ((event.isComposing || event.keyCode === 229) && ["Enter", "Tab"].includes(event.key)) event.stopPropagation();
}

const FULL_WIDTH_NUMBER = /[０-９]|(?<=[\d０-９])[．。](?=[\d０-９])/g;

// An input method may type "１２．５", which Python rejects. Strings, comments and commands for Redis stay as typed.
function narrowNumbers(view) {
  const { state } = view;
  const code = state.doc.toString();
  if (view.compositionStarted || code.startsWith("%%")) return;
  const isCode = (at) =>
    !/String|Comment/.test(syntaxTree(state).resolveInner(at, 1).name) && !state.doc.lineAt(at).text.startsWith("%");
  const changes = [...code.matchAll(FULL_WIDTH_NUMBER)].filter(({ index }) => isCode(index))
    .map(({ 0: sign, index }) => ({ from: index, to: index + 1, insert: sign.replace("。", ".").normalize("NFKC") }));
  if (changes.length) view.dispatch({ changes, userEvent: "input.type" });
}

// The first `...` outside a comment, or else the inside of `name = ""`.
function firstBlank(text) {
  const [anchor, head] = (/^[^#\n]*?(\.{3})/dm.exec(text) ?? /^\w+ = "()"/dm.exec(text))?.indices[1] ?? [0, 0];
  return { anchor, head };
}

/**
 * The smallest single change from one text to another, so that the cursor keeps its place.
 * @type {(before: string, after: string) => {from: number, to: number, insert: string}}
 */
function difference(before, after) {
  const shorter = Math.min(before.length, after.length);
  let [from, kept] = [0, 0];
  while (from < shorter && before[from] === after[from]) from += 1;
  while (from + kept < shorter && before.at(-1 - kept) === after.at(-1 - kept)) kept += 1;
  return { from, to: before.length - kept, insert: after.slice(from, after.length - kept) };
}

/**
 * Put an editor into an element.
 *
 * text: the code. label: for readers who cannot see it. changed(text): is told of each change. run: what
 * Ctrl+Enter does. names(before): a promise of what could follow, {start, names: [{label, info, type}]}.
 * isStarter: whether to select the first blank, so that typing fills it. Returns {focus(), follow(text)},
 * where `follow` shows code that was changed elsewhere, without calling `changed`.
 */
export function edit(element, { text, isStarter, label, changed, run, names }) {
  const complete = async (context) => {
    if (!context.explicit && !context.matchBefore(/\w\.\w*$/)) return null;
    const found = await names(context.state.sliceDoc(0, context.pos));
    return found.names.length ? { from: found.start, options: found.names, validFor: /^\w*$/ } : null;
  };
  const view = new EditorView({
    parent: element,
    state: EditorState.create({
      doc: text,
      selection: isStarter ? firstBlank(text) : undefined,
      extensions: [
        history(), drawSelection(), indentOnInput(), bracketMatching(), closeBrackets(),
        indentUnit.of("    "), python(), syntaxHighlighting(classHighlighter),
        autocompletion({ override: [complete] }),
        keymap.of([
          { key: "Ctrl-Enter", mac: "Cmd-Enter", run: () => { run(); return true; } },
          { key: "Shift-Enter", run: () => { run(); return true; } },
          ...completionKeymap, tab, ...closeBracketsKeymap, ...historyKeymap, ...defaultKeymap,
        ]),
        EditorView.contentAttributes.of({ "aria-label": label }),
        EditorState.phrases.of({ Completions: tr("Completions"), "Selection deleted": tr("Selection deleted") }),
        EditorView.updateListener.of((update) => {
          if (!update.docChanged || update.transactions.every((each) => each.annotation(Transaction.remote))) return;
          changed(update.state.doc.toString());
          if (update.transactions.some((each) => each.isUserEvent("input"))) narrowNumbers(update.view);
        }),
      ],
    }),
  });
  view.dom.addEventListener("keydown", leaveKeysToInputMethod, { capture: true });
  view.dom.addEventListener("compositionend", () => setTimeout(narrowNumbers, 0, view)); // when the editor has the text
  const follow = (code) => view.dispatch({
    changes: difference(view.state.doc.toString(), code),
    annotations: [Transaction.remote.of(true), Transaction.addToHistory.of(false)],
  });
  return { focus: () => view.focus(), follow };
}
