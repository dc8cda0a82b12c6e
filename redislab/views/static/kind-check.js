// How a prediction turned out. If Python knows the reader's answer this shows the verdict; if not
// (the page was made without a reader) it waits for the answer given on this page (kind-predict.js).
// A reader can ask for the answer instead, and a printed page always has it.
//
// meta: {question, choices, unit, tolerance, guess, code, answer, shown, why, outcome, run, agrees}. `run` says
// whether the run on the page gave the same answer; a stored recording may have neither.
// With `approximate`, the run agrees only within the tolerance.

import { html } from "./dom.js";
import { withCode } from "./kind-predict.js";
import { tr, trc } from "./translate.js";

// A sentence with elements where its translation has the placeholders <0>, <1> and so on.
const around = (sentence, ...elements) => sentence.split(/<(\d)>/).flatMap((part, at) => (at % 2 ? elements[part] : part));

const right = (meta, guess) => (meta.choices.length
  ? guess === meta.answer
  : Math.abs(guess - meta.answer) <= Math.abs(meta.answer) * meta.tolerance);

// "1 byte": as `_singular` in predictions.py has it.
const withUnit = (guess, unit) => unit.startsWith("%") ? trc("percentage", "{number} {unit}", { number: guess, unit })
  : `${guess} ${guess === 1 ? unit.replace(/^(\S{3,})s(?=\s|$)/, "$1") : unit}`;

export default {
  player: false,
  events: false,
  mount(stage, recording) {
    const { meta } = recording;
    const answers = (window.redislabAnswers ??= new Map());
    const shown = (window.redislabShown ??= new Set()); // questions that were given up
    let isUncovered = Boolean(window.redislabUncovered?.has(meta.question));
    const verdict = html("div", { class: "rl-verdict", role: "status" });
    stage.append(verdict); // the question stands in the form above

    verdict.dataset.question = meta.question; // for slides, where the form is on another one

    // A run that gave exactly the answer gets a tick; any other needs a sentence. The tick is gray and follows the
    // answer, so that it isn't taken for a verdict on the guess.
    const confirmed = tr("Confirmed by this run");
    const answer = () => [
      html("p", { class: "rl-why" }, around(tr("The answer: {answer}", { answer: "<0>" }), html("b", {}, withCode(meta, meta.shown))), " ",
        meta.run && meta.agrees && !meta.approximate ? html("small", { class: "rl-quiet rl-observed", role: "img", "aria-label": confirmed, title: confirmed }, "✓") : null),
      meta.approximate ? html("p", { class: "rl-why" }, meta.run) : null,
      meta.run && !meta.agrees ? html("p", { class: "rl-why rl-apart" }, withCode(meta, meta.run)) : null,
      meta.why ? html("p", { class: "rl-why" }, withCode(meta, meta.why)) : null,
    ].filter(Boolean);

    function feedback(guess) {
      const isRight = right(meta, guess);
      const said = meta.unit ? withUnit(guess, meta.unit) : String(guess);
      const outcome = html("b", { class: isRight ? "rl-right" : "rl-wrong" }, isRight ? trc("prediction", "right") : trc("prediction", "not quite"));
      return html("p", { class: "rl-why" }, around(tr("You said {guess}: {outcome}.", { guess: "<0>", outcome: "<1>" }), withCode(meta, said), outcome));
    }

    const waiting = () => [
      html("p", { class: "rl-why" }, tr("You haven't made your prediction yet. Take a guess first.")),
      html("button", {
        type: "button",
        onclick: () => {
          shown.add(meta.question);
          document.dispatchEvent(new CustomEvent("redislab:shown", { detail: meta.question }));
        },
      }, tr("Show the answer")),
    ];

    function render({ isPrinting = false } = {}) {
      const guess = meta.guess ?? answers.get(meta.question);
      if (guess !== undefined) verdict.replaceChildren(feedback(guess), ...answer());
      else verdict.replaceChildren(...(isPrinting || shown.has(meta.question) ? answer() : waiting()));
      // Until the reader asks for something, the website shows only the question (book.css).
      verdict.classList.toggle("rl-unasked", guess === undefined && !shown.has(meta.question) && !isUncovered);
    }

    const listeners = new AbortController();
    const { signal } = listeners;
    for (const type of ["redislab:answer", "redislab:shown", "redislab:uncovered"]) {
      document.addEventListener(type, ({ detail }) => {
        if (detail !== meta.question) return;
        isUncovered = true;
        render();
      }, { signal });
    }
    document.addEventListener("redislab:stored", () => { // by another tab (the book's progress.js)
      isUncovered ||= window.redislabUncovered.has(meta.question);
      render();
    }, { signal });
    window.addEventListener("beforeprint", () => render({ isPrinting: true }), { signal });
    window.addEventListener("afterprint", () => render(), { signal });
    render();
    return { show() {}, destroy: () => listeners.abort() };
  },
};
