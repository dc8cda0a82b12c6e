// A prediction: the reader commits to an answer before the run. Once given, the answer is locked.
// With a kernel it goes to Python. Without one it stays on the page, where the `check` that comes
// later waits for it (kind-check.js); the question's text is what ties the two together.
//
// meta: {question, choices, unit, tolerance, guess, code}. `choices` empty: the answer is a number.

import { html, useStyle } from "./dom.js";
import { tr } from "./translate.js";

useStyle("prediction.css");

// `meta.code` has the texts that contain code, as split by `split_code` in predictions.py. Old recordings lack it.
export function withCode(meta, text) {
  const unmarked = text.replace(/`([^`]+)`/g, "$1");
  return (meta.code?.find((parts) => parts.join("") === unmarked) ?? [text])
    .map((part, at) => (at % 2 ? html("code", {}, part) : part));
}

// The number that a reader has typed, or NaN. An input method may type it in full width, which a browser's own number
// field doesn't accept everywhere. A comma separates thousands if it can, and otherwise is a decimal point.
export function parseNumber(typed) {
  const text = typed.normalize("NFKC").replace("。", ".").trim();
  const plain = /^-?[1-9]\d{0,2}(,\d{3})+(\.\d*)?$/.test(text) ? text.replaceAll(",", "") : text.replace(",", ".");
  return /^[-+]?[\d.]+(e[-+]?\d+)?$/i.test(plain) ? Number(plain) : NaN;
}

export default {
  player: false,
  events: false,
  mount(stage, recording, context) {
    const { meta } = recording;
    const answers = (window.redislabAnswers ??= new Map());
    const name = `rl-${Math.random().toString(36).slice(2)}`; // ties radio buttons, no more
    const choices = meta.choices.map((choice) => html("label", { class: "rl-choice" },
      html("input", { type: "radio", name, value: choice }), html("span", {}, withCode(meta, choice))));
    const number = html("input", {
      type: "text", inputmode: "decimal", autocomplete: "off", required: true, "aria-label": meta.question,
      style: "flex: 0 1 auto; font-family: inherit", // unlike the text field of a prompt
    });
    const commit = html("button", { type: "submit", class: "rl-commit" }, tr("Lock in my answer"));
    const note = html("span", { class: "rl-quiet", role: "status" });
    const shown = (window.redislabShown ??= new Set()); // questions that were given up
    const skip = html("button", {
      type: "button", class: "rl-skip", hidden: context.live || shown.has(meta.question),
      onclick: () => {
        shown.add(meta.question);
        commit.focus({ preventScroll: true });
        skip.hidden = true;
        note.textContent = tr("The answer is below.");
        document.dispatchEvent(new CustomEvent("redislab:shown", { detail: meta.question }));
      },
    }, tr("Show the answer"));
    const fields = html(
      "fieldset", {},
      html("legend", { class: "rl-question" }, withCode(meta, meta.question)),
      choices.length ? choices : html("label", { class: "rl-form" }, number, html("span", {}, meta.unit)),
    );
    // Running the lesson draws the form anew, which must not clear what is chosen but not locked in.
    const drafts = (window.redislabDrafts ??= new Map());
    const form = html("form", {
      oninput: ({ target }) => drafts.set(meta.question, target.value),
      onsubmit: (event) => {
        event.preventDefault();
        const guess = choices.length ? form.querySelector("input:checked")?.value : parseNumber(number.value);
        if (guess === undefined) note.textContent = tr("Pick an answer first. Even a wrong guess helps you learn.");
        else if (!choices.length && !Number.isFinite(guess)) note.textContent = tr("Enter a number, without its unit.");
        else {
          lock(guess);
          if (context.live) context.send({ type: "commit", guess });
        }
      },
    }, fields, html("div", { class: "rl-form" }, commit, skip, note));

    function fill(value) {
      for (const input of form.querySelectorAll("input[type=radio]")) input.checked = input.value === value;
      if (!choices.length) number.value = value ?? "";
    }

    let locked; // the guess that the form displays as locked in
    function display(guess) {
      locked = guess;
      fields.disabled = commit.hidden = guess !== undefined;
      skip.hidden = fields.disabled || context.live || shown.has(meta.question);
      form.classList.toggle("rl-locked", fields.disabled);
      fill(guess);
      drafts.delete(meta.question);
      note.textContent = fields.disabled ? tr("Locked in. Now see what happens.") : "";
    }

    function lock(guess) {
      display(guess);
      answers.set(meta.question, guess);
      document.dispatchEvent(new CustomEvent("redislab:answer", { detail: meta.question }));
    }

    stage.append(form);
    if (meta.guess === null && stage.closest(".rl-saved, .rl-stopped")) { // a notebook without its kernel
      fields.disabled = commit.hidden = skip.hidden = true;
      return { show() {} };
    }
    // An answer from an earlier visit to the page, or from another tab (the book's progress.js).
    function stored() {
      const kept = answers.get(meta.question);
      if (choices.length ? meta.choices.includes(kept) : typeof kept === "number") return kept;
      answers.delete(meta.question);
      return undefined;
    }
    const listeners = new AbortController();
    if (meta.guess !== null) lock(meta.guess);
    else if (!context.live) {
      if (stored() === undefined) fill(drafts.get(meta.question));
      else lock(stored());
      document.addEventListener("redislab:stored", () => {
        if (stored() !== locked) display(stored());
        skip.hidden = fields.disabled || shown.has(meta.question);
      }, { signal: listeners.signal });
    }
    return {
      show() {},
      destroy: () => listeners.abort(),
      receive: (message) => { if (message.type === "tell") note.textContent = message.text; },
    };
  },
};
