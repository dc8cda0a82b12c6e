// Paint each part of a page only when it has its final place and colors.
//
// A view's height depends on the window, the fonts and the language, so the build can't reserve it. Instead, a view
// and everything below it are transparent until that view is drawn (first-paint.css), and the page fills in from the
// top. That also hides the view's text version, which tells how the run ends. Screen readers still get the text, and
// so does everyone if scripts are off or fail.

{
  const VIEWS_MODULE = new URL("redislab/redislab-view.js", /** @type {HTMLScriptElement} */ (document.currentScript).src);
  const TEXT_WAIT_MS_MAX = 8000; // after this, text that moves is better than no text
  const LABS_WAIT_MS_MAX = 1000; // during `make book`, the index of the labs takes minutes
  const { dataset } = document.documentElement;

  try {
    dataset.mode = localStorage.getItem("mode") ?? "auto";
  } catch { /* storage is blocked */ }
  // The theme resolves "auto" only in a deferred script, and has no colors until then.
  if (dataset.mode !== "light" && dataset.mode !== "dark") dataset.mode = "auto";
  const systemTheme = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  dataset.theme = dataset.mode === "auto" ? systemTheme : dataset.mode;

  // A shared run's lab comes seconds later, so run.css keeps room for it.
  if (/^#v\d+-/.test(location.hash)) dataset.hasRun = "";

  const nextFrame = () => new Promise((resolve) => { requestAnimationFrame(resolve); });
  const sleep = (/** @type {number} */ ms) => new Promise((resolve) => { setTimeout(resolve, ms); });
  const contentLoaded = new Promise((resolve) => { addEventListener("DOMContentLoaded", resolve); });

  /** After a reload or Back, return how far the reader had scrolled. WebKit would go to the section again. */
  const earlierOffset = () => {
    const [visit] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
    try {
      const key = `redislab-offset ${location.pathname}`;
      const offset = sessionStorage.getItem(key);
      addEventListener("pagehide", () => sessionStorage.setItem(key, String(scrollY)));
      return visit?.type === "navigate" ? null : offset;
    } catch {
      return null; // storage is blocked
    }
  };

  /** Keep the section that the address names at the top, until the reader moves. Returns a function that lets go. */
  const holdTarget = () => {
    const offset = earlierOffset();
    const observer = new ResizeObserver(() => {
      if (offset) scrollTo(0, Number(offset));
      else (document.querySelector(":target") ?? document.getElementById(location.hash.slice(1)))?.scrollIntoView();
    });
    const release = () => observer.disconnect();
    if (location.hash) observer.observe(document.body);
    for (const type of ["wheel", "pointerdown", "keydown"]) addEventListener(type, release, { once: true, capture: true, passive: true });
    return release;
  };

  /** Mark the blocks around the first view that has no place yet. The style sheet hides what follows them. */
  const markNextView = () => {
    const view = document.querySelector(".redislab-view:not([data-placed])");
    for (const block of document.querySelectorAll("[data-holds-next-view]")) {
      block.toggleAttribute("data-holds-next-view", block.contains(view));
    }
    for (let block = view?.parentElement; block && !block.matches("main, body"); block = block.parentElement) {
      // What follows the article's container is the column of the contents, which stands beside it.
      if (!block.matches(".bd-article-container")) block.toggleAttribute("data-holds-next-view", true);
    }
  };

  /** Mark a table whose end hasn't been read. The style sheet hides it, because each further row can move its columns. */
  const markPartialTable = () => {
    for (const table of document.querySelectorAll("table.table")) {
      table.toggleAttribute("data-partial", document.readyState === "loading" && !table.nextSibling);
    }
  };

  // A browser may paint a page that it has only partly read, but not before it has called this.
  const parsing = new MutationObserver(() => {
    if (!document.querySelector("[data-holds-next-view]")) markNextView();
    markPartialTable();
    if (document.querySelector(".secondary-toggle")) dataset.hasContents = "";
  });
  parsing.observe(document.documentElement, { childList: true, subtree: true });

  /** @param {HTMLElement} view */
  const draw = async (view) => {
    const labs = /** @type {any} */ (window).redislabLabs?.whatThereIs();
    try {
      const { mountFragments } = await import(VIEWS_MODULE.href);
      await mountFragments([view]);
    } catch (error) {
      console.error("redislab: the views could not be loaded", error);
    }
    // At these two moments, other scripts add covers, the buttons of cells and the controls of labs.
    await contentLoaded;
    await Promise.race([labs, sleep(LABS_WAIT_MS_MAX)]);
    // The first frame runs the view's resize observers.
    await nextFrame();
    await nextFrame();
    view.dataset.placed = "";
    markNextView();
  };

  const drawViews = async () => {
    parsing.disconnect();
    markPartialTable();
    markNextView();
    const views = /** @type {HTMLElement[]} */ ([...document.querySelectorAll(".redislab-view")]);
    if (views.length) {
      for (const view of views) view.dataset.mounted = ""; // so that their own scripts leave them alone
      const release = holdTarget();
      await draw(views[0]); // it gets the network to itself
      await Promise.all(views.slice(1).map(draw));
      await nextFrame();
      await nextFrame();
      release();
    }
    delete dataset.drawing;
    document.dispatchEvent(new Event("redislab:placed"));
  };

  dataset.drawing = "on time";
  setTimeout(() => { dataset.drawing &&= "late"; }, TEXT_WAIT_MS_MAX);
  // As soon as the page is parsed, which is before deferred scripts run.
  document.addEventListener("readystatechange", drawViews, { once: true });
}
