// The theme in several languages. A link to another edition keeps the reader's place: the section in view, a search,
// or a shared run.

{
  const READING_LINE = 120; // px from the top of the window, just below the header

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

  /** @param {Event} event */
  function aim({ target }) {
    const link = target instanceof Element ? target.closest("a[hreflang]") : null;
    if (link instanceof HTMLAnchorElement) Object.assign(link, { search: location.search, hash: place() });
  }

  // The theme's templates have these labels in English, where no catalog reaches them.
  function translateTheme() {
    const { tr, trc } = window.redislabI18n;
    for (const [selector, attribute, label] of [
      [".primary-toggle", "title", tr("Toggle primary sidebar")],
      [".secondary-toggle", "title", tr("Toggle secondary sidebar")],
      ["nav.bd-docs-nav", "aria-label", trc("navigation", "Main")],
      ["#jb-print-toc nav", "aria-label", trc("navigation", "Page")],
    ]) document.querySelector(`${selector}[${attribute}]`)?.setAttribute(attribute, label);
  }
  // Before the theme's deferred script turns the titles into tooltips.
  document.addEventListener("readystatechange", translateTheme, { once: true });

  // Also before a middle click or a context menu, which cause no click event.
  for (const type of ["pointerdown", "click"]) document.addEventListener(type, aim, true);
}
