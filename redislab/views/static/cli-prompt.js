// The redis-cli prompt under a lab. Python keeps the connections and the transcript (`views/core/prompt.py`).

/**
 * @typedef {{node: string, prompt: string, line: string, reply: string | null, failed: boolean}} Entry
 * @typedef {{nodes: [string, string][], suggestions: [string, string][], transcript?: Entry[],
 *   timeline?: [number, [string, string][]][]}} PromptState
 */

const TIME_ROUNDING = 0.001; // seconds by which a frame's time may have been rounded

/** @param {any} kit */
export default function create({ html }) {
  /** @param {Entry} entry */
  const drawEntry = ({ prompt, line, reply, failed }) => html(
    "div", {},
    html("div", {}, html("span", { class: "rl-quiet" }, `${prompt} `), html("b", {}, line)),
    reply === null
      ? html("div", { class: "rl-quiet" }, "Waiting for a reply. Another command to this node interrupts it.")
      : html("div", { class: failed ? "rl-cli-error" : "rl-cli-reply" }, reply),
  );

  /** @param {(command: object) => void} send */
  function cliPrompt(send) {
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

    const node = html("select", { "aria-label": "Node for redis-cli", onchange: fitSelector });
    const input = html("input", {
      type: "text", "aria-label": "redis-cli command", placeholder: "Command",
      autocomplete: "off", autocapitalize: "off", autocorrect: "off", spellcheck: "false", enterkeyhint: "send",
      "data-lm-suppress-shortcuts": true, onkeydown: browseHistory,
    });
    const transcript = html("div", { class: "rl-transcript", role: "log", tabindex: "0", "aria-label": "redis-cli transcript", hidden: true });
    const suggestions = html("div", { class: "rl-suggestions", role: "group", "aria-label": "Commands to try", hidden: true });
    const form = html("form", { onsubmit: submit }, node, input, html("button", { type: "submit", "aria-label": "Send the command" }, "↵"));
    const element = html("div", { class: "rl-cli", hidden: true }, html("div", { class: "rl-terminal" }, transcript, form), suggestions);

    // A new width wraps the lines differently, which moves the latest entry out of sight.
    if (typeof ResizeObserver !== "undefined") new ResizeObserver(scrollToLatest).observe(transcript, { box: "border-box" });

    function scrollToLatest() {
      transcript.scrollTop = transcript.lastChild?.offsetTop ?? 0; // a long reply is read from its top
    }

    function fitSelector() {
      node.style.setProperty("--rl-letters", node.selectedOptions[0]?.text.length ?? 0);
    }

    /** @param {Event} event */
    function submit(event) {
      event.preventDefault();
      const line = input.value.trim();
      if (!line) return;
      if (history.at(-1) !== line) history.push(line);
      position = history.length;
      input.value = draft = "";
      send({ type: "cli", node: node.value, line });
    }

    /** @param {KeyboardEvent} event */
    function browseHistory(event) {
      const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
      if (!step) return;
      event.preventDefault();
      if (position === history.length) draft = input.value;
      position = Math.min(Math.max(position + step, 0), history.length);
      input.value = history[position] ?? draft;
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
      // Keep the entries that are unchanged, or a screen reader would read all of them again.
      const keys = entries.map((entry) => JSON.stringify(entry));
      while (transcript.firstChild && transcript.firstChild.dataset.key !== keys[0]) transcript.firstChild.remove();
      entries.forEach((entry, index) => {
        const old = transcript.children[index];
        if (old?.dataset.key === keys[index]) return;
        const fresh = drawEntry(entry);
        fresh.dataset.key = keys[index];
        if (old) old.replaceWith(fresh);
        else transcript.append(fresh);
      });
      while (transcript.children.length > entries.length) transcript.lastChild.remove();
      transcript.hidden = !entries.length;
      scrollToLatest();
      if (!history.length) {
        history = entries.map((entry) => entry.line);
        position = history.length;
      }
    }

    function showSuggestions() {
      if (!current) return;
      const entries = current.transcript ?? [];
      const moment = shownTime;
      const earlier = moment === null ? null : current.timeline?.findLast(([time]) => time <= moment + TIME_ROUNDING);
      const commands = earlier?.[1] ?? current.suggestions;
      if (hasChanged("suggestions", commands)) {
        suggestions.hidden = !commands.length;
        suggestions.replaceChildren(html("span", { class: "rl-quiet" }, "Try"), ...commands.map(([name, line]) =>
          html("button", { type: "button", onclick: () => focus(name, line) }, html("span", { class: "rl-quiet" }, `${name}> `), line)));
      }
      commands.forEach(([name, line], index) => suggestions.children[index + 1].classList.toggle(
        "rl-done", entries.some((entry) => entry.node === name && entry.line === line && entry.reply !== null && !entry.failed),
      ));
    }

    /** @param {number | null} time the lab time that the picture shows; null for the present */
    function showMoment(time) {
      if (time === shownTime) return;
      shownTime = time;
      if (current?.timeline) showSuggestions();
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
      if (hasChanged("transcript", entries)) showTranscript(entries);
    }

    return { element, update, focus, showMoment };
  }

  return { cliPrompt };
}
