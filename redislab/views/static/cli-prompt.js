// The redis-cli prompt under a lab. Python keeps the connections and the transcript (`views/core/prompt.py`).

import { completeLine } from "./cli-completion.js";
import { cliTranscript } from "./cli-transcript.js";
import { html } from "./dom.js";
import { columns, tr, trc } from "./translate.js";

/**
 * @typedef {import("./cli-transcript.js").Entry} Entry
 * @typedef {{nodes: [string, string][], suggestions: [string, string][], transcript?: Entry[], offered?: [string, string, boolean][],
 *   timeline?: [number, [string, string][]][], without_log?: string[], words?: Record<string, string[]>}} PromptState
 *   A live lab's `offered` are the suggestions that can work now, each with whether it has done what it was for.
 */

const TIME_ROUNDING = 0.001; // seconds by which a frame's time may have been rounded
const IME_KEY_CODE = 229; // Safari ends a composition before it reports the key that did so

/** @param {(command: import("./shell.js").Message) => void} send */
export function cliPrompt(send) {
  /** @type {string[]} */
  let history = [];
  let position = 0; // in the history; its length stands for the line being typed
  let draft = "";
  /** @type {PromptState | null | undefined} */
  let current = null;
  /** @type {number | null} */
  let shownTime = null;
  /** @type {Record<string, string>} What is drawn, as JSON, to redraw only what has changed. */
  const drawn = {};

  const node = html("select", { "aria-label": tr("Node for redis-cli"), onchange: fitSelector });
  const input = html("input", {
    type: "text", "aria-label": tr("redis-cli command"), placeholder: tr("Command"),
    autocomplete: "off", autocapitalize: "off", autocorrect: "off", spellcheck: "false", enterkeyhint: "send",
    "data-lm-suppress-shortcuts": true, onkeydown: onKey, oninput: () => choices.replaceChildren(),
  });
  const transcript = cliTranscript(enter);
  const choices = html("div", { class: "rl-cli-choices rl-quiet", role: "status" });
  const logButton = html("button", { type: "button", "aria-label": tr("Log of this node"), onclick: () => showLog(node.value) }, tr("Log"));
  const suggestions = html("div", { class: "rl-suggestions", role: "group", "aria-label": tr("Commands to try"), hidden: true });
  const spacers = html("div", { class: "rl-cli-spacers" });
  const form = html("form", { onsubmit: submit }, node, input, html("button", { type: "submit", "aria-label": tr("Send the command") }, "↵"), logButton);
  const terminal = html("div", { class: "rl-terminal", onkeydown: interruptOnCtrlC }, transcript.element, form, choices);
  const element = html("div", { class: "rl-cli", hidden: true }, terminal, html("div", { class: "rl-cli-stack" }, suggestions, spacers));

  // Replies push the line that is being typed down the page.
  if (typeof ResizeObserver !== "undefined") {
    new ResizeObserver(() => {
      if (form.contains(document.activeElement)) revealInput(terminal);
    }).observe(terminal);
  }

  /** @param {Element | null} surroundings A reader who has scrolled away from these is left alone. */
  function revealInput(surroundings) {
    const box = surroundings?.getBoundingClientRect();
    if (box && box.bottom > 0 && box.top < innerHeight) form.scrollIntoView({ block: "nearest", behavior: "instant" });
  }

  function fitSelector() {
    node.style.setProperty("--rl-letters", String(columns(node.selectedOptions[0]?.text ?? "")));
    logButton.hidden = !hasLog(node.value);
  }

  /** @param {string} name */
  function hasLog(name) {
    return !current?.without_log?.includes(name);
  }

  /** @param {string} name */
  function showLog(name) {
    node.value = name;
    fitSelector();
    enter(name, "log");
  }

  /**
   * @param {string} name
   * @param {string} line
   */
  function enter(name, line) {
    send({ type: "cli", node: name, line });
  }

  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    const line = input.value.trim();
    if (!line) return;
    if (history.at(-1) !== line) history.push(line);
    position = history.length;
    input.value = draft = "";
    choices.replaceChildren();
    enter(node.value, line);
  }

  /** @param {KeyboardEvent} event */
  function onKey(event) {
    if (event.isComposing || event.keyCode === IME_KEY_CODE) {
      if (event.key === "Enter") event.preventDefault(); // it accepts a word, and must not send the line
    } else if (event.key === "Tab") complete(event);
    else browseHistory(event);
  }

  /**
   * Complete the line, or list the choices. If there is nothing new, Tab moves the focus as usual.
   * @param {KeyboardEvent} event
   */
  function complete(event) {
    if (event.shiftKey || event.ctrlKey || event.altKey || event.metaKey || (input.selectionStart ?? 0) < input.value.length) return;
    const completed = completeLine(input.value, current?.nodes.map(([name]) => name), current?.words?.[node.value]);
    const list = completed.choices.join("  ");
    if (completed.line === input.value && list === choices.textContent) return;
    event.preventDefault();
    input.value = completed.line;
    choices.textContent = list;
  }

  /** @param {KeyboardEvent} event */
  function interruptOnCtrlC(event) {
    if (event.isComposing || !event.ctrlKey || event.shiftKey || event.altKey || event.key.toLowerCase() !== "c") return;
    const isCopying = input.selectionStart !== input.selectionEnd || Boolean(String(getSelection()));
    if (isCopying || !transcript.interrupt(node.value)) return;
    event.preventDefault();
    event.stopPropagation();
  }

  /** @param {KeyboardEvent} event */
  function browseHistory(event) {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    if (position === history.length) draft = input.value;
    position = Math.min(Math.max(position + step, 0), history.length);
    input.value = history[position] ?? draft;
    choices.replaceChildren();
  }

  /**
   * Choose a node, and put the cursor in the prompt.
   * @param {string} name
   * @param {string} [line]
   */
  function focus(name, line = input.value) {
    node.value = name;
    input.value = line;
    fitSelector();
    input.focus();
  }

  /**
   * @param {string} part
   * @param {unknown} value
   */
  function hasChanged(part, value) {
    const before = drawn[part];
    drawn[part] = JSON.stringify(value);
    return drawn[part] !== before;
  }

  /** @param {Entry[]} entries */
  function showTranscript(entries) {
    transcript.show(entries);
    if (!history.length) {
      history = entries.map((entry) => entry.line).filter((line) => !line.startsWith("^C"));
      position = history.length;
    }
  }

  function showSuggestions() {
    if (!current) return;
    const moment = shownTime;
    const earlier = moment === null ? null : current.timeline?.findLast(([time]) => time <= moment + TIME_ROUNDING);
    const offered = moment === null ? current.offered : undefined;
    const commands = offered?.map(([name, line]) => [name, line]) ?? earlier?.[1] ?? current.suggestions;
    if (hasChanged("suggestions", commands)) {
      suggestions.hidden = !commands.length;
      suggestions.replaceChildren(html("span", { class: "rl-quiet" }, trc("before suggested commands", "Try")), ...commands.map(([name, line]) =>
        html("button", { type: "button", onclick: () => focus(name, line) }, html("span", { class: "rl-quiet" }, `${name}> `), line)));
    }
    commands.forEach((_, index) => suggestions.children[index + 1].classList.toggle("rl-done", Boolean(offered?.[index][2])));
  }

  /**
   * Put an invisible copy of each moment's suggestions behind the current ones, so that the tallest sets the height.
   * @param {PromptState["timeline"]} timeline
   */
  function reserveSuggestions(timeline = []) {
    spacers.replaceChildren(...timeline.filter(([, commands]) => commands.length).map(([, commands]) => html(
      "div", { class: "rl-suggestions" }, html("span", {}, trc("before suggested commands", "Try")),
      commands.map(([name, line]) => html("span", { class: "rl-cli-spacer" }, `${name}> ${line}`)),
    )));
  }

  /** @param {number | null} time the lab time that the picture shows; null for the present */
  function showMoment(time) {
    if (time === shownTime) return;
    shownTime = time;
    if (current?.timeline || current?.offered) showSuggestions();
  }

  /** @param {PromptState | null | undefined} state */
  function update(state) {
    current = state;
    element.hidden = !state;
    if (!state) return;
    if (hasChanged("nodes", state.nodes)) {
      const chosen = node.value || state.suggestions[0]?.[0];
      node.replaceChildren(...state.nodes.map(([name, prompt]) => new Option(prompt, name, false, name === chosen)));
      fitSelector();
    }
    const entries = state.transcript ?? [];
    showSuggestions();
    if (hasChanged("timeline", state.timeline)) reserveSuggestions(state.timeline);
    const isFirst = !drawn.transcript;
    if (hasChanged("transcript", entries)) showTranscript(entries);
    // A list of commands invites typing, also if a button has asked for it.
    if (hasChanged("count", entries.length) && !isFirst && entries.at(-1)?.layout === "definitions") revealInput(element.closest(".redislab-view"));
  }

  return { element, update, focus, hasLog, showLog, showMoment };
}
