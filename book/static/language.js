// The theme in several languages. A link to another edition keeps the reader's place: the passage in view, a search,
// or a shared run.

{
  const READING_LINE = 120; // px from the top of the window, just below the header
  const POSITION_KEY = "redislab-switched";

  /** Return the page's passages, of which all editions have the same. */
  const passages = () => [...document.querySelectorAll(
    "article section :is(h2, h3, p, tr, pre, .cell):not(.cell *, .redislab-view *, .sheet-start *, .sheet-summary *)",
  )];

  /** Return the page's solutions and other folds, except those of labs and errors. */
  const folds = () => [...document.querySelectorAll("article section details:not(.redislab-view *, .lab-orphans)")]
    .filter((fold) => !fold.closest(".cell") || fold.matches(".lab-output-fold"));

  /** Return the number of passages before a fold, which stays the same when a cell's output changes. @param {Element} fold */
  const placeOfFold = (fold) => passages().filter((one) => fold.compareDocumentPosition(one) & Node.DOCUMENT_POSITION_PRECEDING).length;

  /** Note which passage is being read, and how much of it has passed. @param {HTMLAnchorElement} link */
  function savePosition({ href }) {
    // What a closed fold hides may still have a box.
    const boxes = passages().map((element) => (element.closest("details:not([open])") ? new DOMRect() : element.getBoundingClientRect()));
    const index = boxes.findIndex(({ height, bottom }) => height && bottom > READING_LINE);
    if (index < 0 || !scrollY) return;
    const share = (READING_LINE - boxes[index].top) / boxes[index].height;
    const opened = folds().filter((fold) => fold.hasAttribute("open")).map(placeOfFold);
    sessionStorage.setItem(POSITION_KEY, JSON.stringify({ href, index, share, count: boxes.length, opened }));
  }

  function restorePosition() {
    const saved = JSON.parse(sessionStorage.getItem(POSITION_KEY) ?? "null");
    sessionStorage.removeItem(POSITION_KEY);
    if (saved?.href !== location.href) return;
    for (const fold of folds()) if (saved.opened?.includes(placeOfFold(fold))) fold.setAttribute("open", "");
    // Labs and charts change their heights as they are drawn, also after loading, so hold the place until the reader moves.
    const observer = new ResizeObserver(hold);
    let isHeld = true;
    let held = { top: 0, height: 0 };
    function hold() {
      const all = passages();
      if (!isHeld || all.length !== saved.count) return;
      const { top, height } = all[saved.index].getBoundingClientRect();
      if (height) scrollBy({ top: top + saved.share * height - READING_LINE, behavior: "instant" });
      held = { top: scrollY, height: document.body.offsetHeight };
    }
    function release() {
      isHeld = false;
      observer.disconnect();
    }
    observer.observe(document.body);
    addEventListener("load", () => {
      hold();
      // A screen reader or a scroll bar may move the page without any of the events below.
      addEventListener("scroll", () => {
        if (document.body.offsetHeight === held.height && Math.abs(scrollY - held.top) > 1) release();
      });
    });
    for (const type of ["wheel", "pointerdown", "keydown"]) addEventListener(type, release, { once: true, capture: true });
  }

  /** Run a function that uses the browser's storage. Where that is blocked, the section has to do. @param {() => void} use */
  function withStorage(use) {
    try {
      use();
    } catch (error) {
      if (!(error instanceof DOMException)) throw error;
    }
  }

  function showUnavailable() {
    const { tr } = window.redislabI18n;
    document.querySelector(".lab-language-unavailable")?.remove();
    const notice = Object.assign(document.createElement("p"), {
      className: "lab-language-unavailable", role: "alert",
      textContent: tr("You are offline, and that edition isn't on this device. When you are online, switch to it and keep that book too."),
    });
    document.body.append(notice);
    for (const type of ["pointerdown", "keydown"]) addEventListener(type, () => notice.remove(), { once: true });
  }

  /** Return the fragment of the section that is being read. Sections have the same ids in all editions. */
  function place() {
    // A fragment that names no element holds a run.
    const named = document.getElementById(location.hash.slice(1));
    if (location.hash && (!named || named.closest(".incident-list"))) return location.hash;
    const passed = [...document.querySelectorAll("article section section[id], article dt[id^='term-']")]
      .filter((element) => !/^term-\d+$/.test(element.id) && element.getClientRects().length)
      .filter((element) => element.getBoundingClientRect().top <= READING_LINE);
    return passed.length ? `#${passed.at(-1)?.id}` : "";
  }

  /** Return the address's query string, with a search in English terms. */
  function queryString() {
    const parameters = new URLSearchParams(location.search);
    const query = parameters.get("q");
    if (query === null) return location.search;
    parameters.set("q", /** @type {any} */ (window).redislabQueryInEnglish?.(query) ?? query); // from search.js
    return `?${parameters}`;
  }

  /** This page may have come from a kept book. Don't leave it for the browser's error page. @param {URL} address */
  const isAvailable = (address) => fetch(address).then(() => true, () => {
    showUnavailable();
    return false;
  });

  /** @typedef {() => Promise<boolean>} Step Runs before a switch, and returns whether that may go ahead. */

  /** @param {MouseEvent} event */
  async function aim(event) {
    const { target } = event;
    const link = target instanceof Element ? target.closest("a[hreflang]") : null;
    if (!(link instanceof HTMLAnchorElement)) return;
    Object.assign(link, { search: queryString(), hash: place() });
    if (event.type !== "click" || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    withStorage(() => savePosition(link));
    const address = new URL(link.href);
    /** @type {Step[]} */
    const steps = navigator.serviceWorker?.controller ? [() => isAvailable(address)] : [];
    dispatchEvent(new CustomEvent("redislab:switch", { detail: { link: address, waitFor: (/** @type {Step} */ step) => steps.push(step) } }));
    if (!steps.length) return;
    event.preventDefault();
    for (const step of steps) if (!await step()) return;
    location.assign(address);
  }

  // The theme's templates have these labels in English, where no catalog reaches them.
  function translateTheme() {
    const { tr, trc } = window.redislabI18n;
    for (const [selector, attribute, label] of [
      [".primary-toggle", "title", tr("Toggle primary sidebar")],
      [".secondary-toggle", "title", tr("Toggle secondary sidebar")],
      ["nav.bd-links", "aria-label", trc("navigation", "Main")],
      ["#jb-print-toc nav", "aria-label", trc("navigation", "Page")],
    ]) document.querySelector(`${selector}[${attribute}]`)?.setAttribute(attribute, label);
  }
  // Before the theme's deferred script turns the titles into tooltips.
  document.addEventListener("readystatechange", translateTheme, { once: true });

  // Also before a middle click or a context menu, which cause no click event.
  document.addEventListener("pointerdown", aim, true);
  document.addEventListener("click", aim, true);
  document.addEventListener("DOMContentLoaded", () => withStorage(restorePosition));
}
