// The reader's own part of a chapter's review: the predictions that they missed, and the exercises that are left.
// book/tools/generated/reviews.py puts all of both into the page, and progress.js knows what the reader has done.
// A second try is stored with the review, so the lesson keeps the first answer.

{
  const { tr } = window.redislabI18n;
  const VIEWS_MODULE = new URL("redislab/redislab-view.js", /** @type {HTMLScriptElement} */ (document.currentScript).src);
  const shared = /** @type {any} */ (window); // what progress.js shares with the views

  /**
   * @typedef {object} Prediction
   * @property {string} lesson
   * @property {string} place The titles of its lesson and section.
   * @property {string} href
   * @property {string} excerpt The part of its lesson that it refers to, as HTML from the build.
   * @property {{name: string, question: string}} about What the lesson's page passes to `redislabQuestion`.
   * @property {object} predict The recording that asks.
   * @property {{meta: {choices: string[], answer: any, tolerance: number}}} check The recording that answers.
   */

  /**
   * @param {string} tag
   * @param {object} properties
   * @param {(Node | string)[]} children
   */
  function make(tag, properties, ...children) {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  }

  /**
   * Judge a guess as kind-check.js does.
   * @param {Prediction} prediction
   * @param {any} guess
   */
  const isRight = ({ check: { meta } }, guess) => (meta.choices.length
    ? guess === meta.answer
    : Math.abs(guess - meta.answer) <= Math.abs(meta.answer) * meta.tolerance);

  /**
   * Whether the reader's guess in the lesson was wrong, or they asked for the answer instead.
   * @param {Prediction} prediction
   */
  function isMissed(prediction) {
    const { guess, wasShown } = shared.redislabProgress.prediction(prediction.lesson, prediction.about);
    return guess === undefined ? wasShown : !isRight(prediction, guess);
  }

  /** Whether a later try was right. @param {Prediction} prediction */
  function isMadeUp(prediction) {
    const { lesson, about } = prediction;
    shared.redislabQuestion({ ...about, name: `${lesson} ${about.name}`, released: [] });
    return isRight(prediction, shared.redislabAnswers.get(about.question));
  }

  /** Call a function now, and whenever the lessons' entries may have changed. @param {() => void} update */
  function follow(update) {
    update();
    window.addEventListener("storage", update);
    window.addEventListener("pageshow", ({ persisted }) => { if (persisted) update(); });
  }

  /** @param {Prediction} prediction */
  function retryOf({ place, href, excerpt, about, predict, check }) {
    shared.redislabAnswers.delete(about.question);
    shared.redislabShown.delete(about.question);
    const [setup, form, verdict] = [make("div", { innerHTML: excerpt }), make("div", {}), make("div", {})];
    import(VIEWS_MODULE.href).then(async ({ mount }) => {
      await mount(form, predict);
      await mount(verdict, check);
    });
    return make("div", { className: "lab-review-retry" }, make("h3", {}, make("a", { href }, place)), setup, form, verdict);
  }

  /** @param {Element} box */
  function askAgain(box) {
    const predictions = /** @type {Prediction[]} */ (JSON.parse(box.querySelector("script")?.textContent ?? "[]"));
    const intro = box.appendChild(make("p", {}));
    /** @type {Map<Prediction, HTMLElement>} Each is drawn once, so an update doesn't disturb a try. */
    const retries = new Map();
    follow(() => {
      let previous = intro;
      for (const prediction of predictions) {
        if (!retries.has(prediction) && isMissed(prediction) && !isMadeUp(prediction)) {
          retries.set(prediction, /** @type {HTMLElement} */ (previous.insertAdjacentElement("afterend", retryOf(prediction))));
        }
        const retry = retries.get(prediction);
        if (retry) retry.hidden = !isMissed(prediction);
        previous = retry ?? previous;
      }
      intro.textContent = [...retries.values()].some(({ hidden }) => !hidden)
        ? tr("You missed or skipped these predictions. Get one right, and it's gone on your next visit.")
        : tr("Nothing to try again. Predictions that you miss in this chapter's lessons will appear here.");
    });
  }

  /** @param {Element} list */
  function hideSolved(list) {
    const exercises = /** @type {HTMLElement[]} */ ([...list.querySelectorAll("[data-anchors]")]);
    const count = make("p", { className: "lab-review-count" });
    list.before(count);
    follow(() => {
      for (const exercise of exercises) {
        const lesson = /** @type {HTMLElement} */ (exercise.closest("[data-lesson]"));
        const solved = shared.redislabProgress.solved(lesson.dataset.lesson);
        exercise.hidden = Boolean(exercise.dataset.anchors?.split(" ").some((anchor) => `answer ${anchor}` in solved));
        lesson.hidden = !lesson.querySelector("[data-anchors]:not([hidden])");
      }
      const solved = exercises.filter(({ hidden }) => hidden).length;
      count.textContent = tr("You've solved {solved} of this chapter's {total} exercises.", { solved, total: exercises.length });
    });
  }

  // The browser's own Print command prints the questions too (review.css).
  function printCheatSheet() {
    const { classList } = document.documentElement;
    classList.add("lab-cheat-sheet-only");
    window.addEventListener("afterprint", () => classList.remove("lab-cheat-sheet-only"), { once: true });
    window.print();
  }

  function addPrintButton() {
    if (document.querySelector(".lab-review-print")) return;
    document.querySelector("#cheat-sheet > h2")?.after(
      make("button", { type: "button", className: "lab-review-print", onclick: printCheatSheet }, tr("Print the cheat sheet")),
    );
  }
  // The button is on the first screen, so it has to be there before the browser paints what follows it.
  const parsing = new MutationObserver(addPrintButton);
  parsing.observe(document.documentElement, { childList: true, subtree: true });

  document.addEventListener("DOMContentLoaded", () => {
    parsing.disconnect();
    addPrintButton();
    document.querySelectorAll(".lab-review-exercises").forEach(hideSolved);
    document.querySelectorAll(".lab-review-predictions").forEach(askAgain);
  });
}
