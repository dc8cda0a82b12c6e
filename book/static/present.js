// Present a lesson as slides: its question, its labs and charts, its predictions, and its summary.
//
// A slide is a list of the page's own elements. They stay where they are while present.css hides everything
// else, so labs keep running, and a prediction made on a slide is also made on the page.

{
  /**
   * @typedef {object} Slide
   * @property {"title" | "lab" | "prediction" | "result" | "summary"} kind
   * @property {string} heading
   * @property {Element[]} parts
   */

  const { tr, trc } = window.redislabI18n;
  const SHORT_CODE_LINES = 6; // longer code doesn't fit on a slide beside its output
  /** @type {Record<string, number>} */
  const ARROW_KEYS = { ArrowRight: 1, ArrowLeft: -1 };
  /** @type {Record<string, number>} */
  const PAGE_KEYS = { PageDown: 1, PageUp: -1 };
  const USES_ARROWS = "input, select, textarea, [contenteditable], [role=slider], [role=menu]";
  const root = document.documentElement;

  /**
   * @param {string} tag
   * @param {object} properties
   * @param {Node[]} children
   */
  function make(tag, properties, ...children) {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  }

  /**
   * @param {string} textContent
   * @param {() => void} onclick
   */
  const button = (textContent, onclick) => make("button", { type: "button", textContent, onclick });

  /**
   * Whether a key belongs to an input method. Safari ends the composition first, and then has only this code.
   * @param {KeyboardEvent} event
   */
  const isComposing = (event) => event.isComposing || event.keyCode === 229;

  /**
   * Whether a cell displays a view of this kind, drawn yet or not.
   * @param {Element} cell
   * @param {string} kind
   */
  const hasView = (cell, kind) => Boolean(cell.querySelector(`.rl-kind-${kind}`))
    || [...cell.querySelectorAll(".redislab-view > script")].some((data) => data.textContent?.includes(`"kind":"${kind}"`));

  /** @param {Element} element */
  function sectionHeading(element) {
    const heading = element.closest("section")?.querySelector("h1, h2, h3");
    return heading?.textContent?.replace(/#$/, "") ?? "";
  }

  /**
   * @param {Element} article
   * @returns {Slide[]}
   */
  function findSlides(article) {
    /** @type {Slide[]} */
    const slides = [{ kind: "title", heading: "", parts: [...article.querySelectorAll("h1, .lab-question")] }];
    /** @type {Element[]} The outputs that answer the open prediction. */
    let results = [];
    for (const cell of article.querySelectorAll(".cell:not(#exercises .cell):has(> .cell_output > *)")) {
      const heading = sectionHeading(cell);
      const previous = slides[slides.length - 1];
      if (hasView(cell, "predict")) {
        // The paragraph above a question sets it up.
        const setup = cell.previousElementSibling?.matches("p, ul, ol") ? [cell.previousElementSibling] : [];
        slides.push({ kind: "prediction", heading, parts: [cell, ...setup] });
      } else if (hasView(cell, "check")) {
        const question = cell.querySelector(".rl-verdict")?.getAttribute("data-question") ?? heading;
        const isAskedHere = previous.kind === "prediction" && previous.parts[0].querySelector(".rl-question")?.textContent === question;
        if (isAskedHere && !results.length) previous.parts.push(cell);
        else slides.push({ kind: "result", heading: question, parts: [...results, cell] });
        results = [];
      } else if (cell.querySelector(".redislab-view, .lab-chart, .cell:not(.tag_waits) .lab-timeline")) {
        slides.push({ kind: "lab", heading, parts: [cell] });
      } else if (cell.matches(".tag_waits")) {
        results.push(cell);
      }
    }
    const summary = article.querySelector("section#summary");
    if (summary) slides.push({ kind: "summary", heading: "", parts: [summary] });
    return slides;
  }

  function clearSlide() {
    const marks = ["lab-on-slide", "lab-around-slide", "lab-short-code"];
    for (const element of document.querySelectorAll(".lab-on-slide, .lab-around-slide")) element.classList.remove(...marks);
  }

  /** @param {Slide} slide */
  function markSlide({ kind, parts }) {
    for (const part of parts) {
      part.classList.add("lab-on-slide");
      const lines = part.querySelector(".cell_input pre")?.textContent?.trim().split("\n").length ?? Infinity;
      part.classList.toggle("lab-short-code", kind === "result" && lines <= SHORT_CODE_LINES);
      for (let parent = part.parentElement; parent && parent !== root; parent = parent.parentElement) {
        parent.classList.add("lab-around-slide");
      }
    }
  }

  /**
   * Show the slides until the reader leaves them.
   * @param {HTMLElement} article
   * @param {HTMLElement} opener The button that gets the focus back.
   */
  function present(article, opener) {
    const slides = findSlides(article);
    const top = scrollY;
    const listeners = new AbortController();
    const { signal } = listeners;
    let index = 0;

    const heading = make("p", { className: "lab-slide-heading" });
    const counter = make("span", { className: "lab-slide-counter", role: "status" });
    const previous = button(trc("slide", "← Previous"), () => show(index - 1));
    const next = button(trc("slide", "Next →"), () => show(index + 1));
    const controls = make("nav", { className: "lab-slide-controls", ariaLabel: tr("Slides") },
      button(tr("Exit"), stop), previous, counter, next);

    /** @param {number} wanted */
    function show(wanted) {
      if (!slides[wanted]) return;
      index = wanted;
      clearSlide();
      markSlide(slides[index]);
      root.dataset.slide = slides[index].kind;
      heading.textContent = slides[index].heading;
      counter.textContent = `${index + 1} / ${slides.length}`;
      previous.toggleAttribute("disabled", index === 0);
      next.toggleAttribute("disabled", index === slides.length - 1);
      article.scrollTop = 0;
      if (!document.activeElement?.matches(".lab-slide-controls :enabled")) article.focus({ preventScroll: true });
      dispatchEvent(new Event("resize")); // charts measure their box only then
    }

    async function stop() {
      listeners.abort();
      clearSlide();
      heading.remove();
      controls.remove();
      delete root.dataset.slide;
      article.removeAttribute("tabindex");
      opener.focus({ preventScroll: true });
      if (document.fullscreenElement) await document.exitFullscreen();
      dispatchEvent(new Event("resize"));
      scrollTo({ top, behavior: "instant" });
    }

    /** @param {KeyboardEvent} event */
    function onKey(event) {
      if (event.defaultPrevented || isComposing(event) || event.altKey || event.ctrlKey || event.metaKey) return;
      const isInField = event.target instanceof Element && event.target.closest(USES_ARROWS);
      if (event.key === "Escape") stop();
      else if (event.key in ARROW_KEYS && !isInField) show(index + ARROW_KEYS[event.key]);
      else return;
      event.preventDefault();
    }

    /**
     * Remote controls send the page keys, which must turn the slide even if a lab has the focus.
     * @param {KeyboardEvent} event
     */
    function onPageKey(event) {
      if (!(event.key in PAGE_KEYS) || isComposing(event) || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      event.stopPropagation();
      show(index + PAGE_KEYS[event.key]);
    }

    article.prepend(heading);
    article.append(controls);
    article.tabIndex = 0;
    document.body.addEventListener("keydown", onKey, { signal }); // before Sphinx, which takes Escape on the document
    document.addEventListener("keydown", onPageKey, { signal, capture: true });
    // In full screen, the browser takes Escape for itself.
    document.addEventListener("fullscreenchange", () => { if (!document.fullscreenElement) stop(); }, { signal });
    window.addEventListener("beforeprint", stop, { signal });
    show(0);
    // Full screen takes a moment, and the reader may have left by then. Where it is refused, as on an iPhone,
    // the slides fill the window.
    root.requestFullscreen?.().then(() => (signal.aborted ? document.exitFullscreen() : undefined)).catch(() => {});
  }

  document.addEventListener("DOMContentLoaded", () => {
    const article = document.querySelector("article");
    if (!article?.querySelector(".cell")) return;
    const opener = button(tr("Present"), () => present(article, opener));
    opener.className = "lab-present";
    opener.title = tr("Show this lesson as slides");
    article.querySelector("h1")?.after(opener);
    opener.parentElement?.classList.add("lab-presentable");
  });
}
