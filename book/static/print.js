// Prepare a page for paper, where nothing can be clicked: open its folds, and use the light theme.
// print.css hides the controls, and kind-check.js reveals the answers to predictions.

{
  const CLOSED_FOLDS = ".bd-article details:not([open], .lab-output-fold, .lab-orphans, .redislab-view details, .lab-timeline details)";
  // Until the answer to a prediction is drawn, it is in a fold of the view's text version.
  const UNDRAWN_ANSWERS = ".redislab-view:not(:has(.rl-stage)) > .rl-title + details:not([open])";
  /** @type {(() => void)[]} */
  const undo = [];

  window.addEventListener("beforeprint", () => {
    for (const fold of document.querySelectorAll(`${CLOSED_FOLDS}, ${UNDRAWN_ANSWERS}`)) {
      fold.setAttribute("open", "");
      undo.push(() => fold.removeAttribute("open"));
    }
    const { dataset } = document.documentElement;
    if (dataset.theme === "dark") {
      dataset.theme = "light";
      undo.push(() => { dataset.theme = "dark"; });
    }
  });
  window.addEventListener("afterprint", () => {
    for (const step of undo.splice(0)) step();
  });
}
