// How a prediction turned out. If Python knows the reader's answer this shows the verdict; if not
// (the page was made without a reader) it waits for the answer given on this page (kind-predict.js).
// A reader who gives up is told; the page hears of it, too.
//
// meta: {question, choices, unit, tolerance, guess, answer, shown, why, outcome, run, agrees}. `run` says
// whether the run on the page gave the same answer; recordings of older versions have neither.

export default function create({ html }) {
  const right = (meta, guess) => (meta.choices.length
    ? guess === meta.answer
    : Math.abs(guess - meta.answer) <= Math.abs(meta.answer) * meta.tolerance);

  // "1 byte": as `_singular` in predictions.py has it.
  const withUnit = (guess, unit) => `${guess} ${guess === 1 ? unit.replace(/^(\S{3,})s(?=\s|$)/, "$1") : unit}`;

  return {
    player: false,
    events: false,
    mount(stage, recording) {
      const { meta } = recording;
      const answers = (window.redislabAnswers ??= new Map());
      const shown = (window.redislabShown ??= new Set()); // questions that were given up
      const verdict = html("div", { class: "rl-verdict", role: "status" });
      stage.append(verdict); // the question stands in the form above

      const answer = () => [
        html("p", { class: "rl-why" }, "The answer: ", html("b", {}, meta.shown)),
        meta.why ? html("p", { class: "rl-why" }, meta.why) : null,
        meta.run ? html("p", { class: meta.agrees ? "rl-why rl-quiet" : "rl-why rl-apart" }, meta.run) : null,
      ].filter(Boolean);

      function tell(guess) {
        const good = right(meta, guess);
        const said = meta.unit ? withUnit(guess, meta.unit) : String(guess);
        verdict.replaceChildren(
          html("p", { class: "rl-why" }, `You said ${said}: `,
            html("b", { class: good ? "rl-right" : "rl-wrong" }, good ? "right" : "not quite"), "."),
          ...answer(),
        );
      }

      const waiting = () => verdict.replaceChildren(
        html("p", { class: "rl-why" }, "You have not committed to an answer yet. Go back up and guess. "),
        html("button", {
          type: "button",
          onclick: () => {
            shown.add(meta.question);
            verdict.replaceChildren(...answer());
            document.dispatchEvent(new CustomEvent("redislab:shown", { detail: meta.question }));
          },
        }, "Show the answer"),
      );
      const listen = () => { if (answers.has(meta.question)) tell(answers.get(meta.question)); };

      if (meta.guess !== null) tell(meta.guess);
      else if (answers.has(meta.question)) listen();
      else if (shown.has(meta.question)) verdict.replaceChildren(...answer());
      else waiting();
      document.addEventListener("redislab:answer", listen);
      return { show() {}, destroy: () => document.removeEventListener("redislab:answer", listen) };
    },
  };
}
