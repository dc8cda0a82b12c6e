// Extend Sphinx's search page: list the errors that a query quotes, forgive typos, and lead each result to the passage
// with its words.
/* global Documentation, Search */

{
  /** @typedef {{page: string, pageTitle: string, id: string, title: string, words: string}} FoundError */

  const EXCERPT_LENGTH = 240;
  const LEAD_LENGTH = 60; // characters before the word
  const HEADINGS = "h1, h2, h3, h4";
  const HIGHLIGHT_KEY = "sphinx_highlight_terms";
  const site = /** @type {any} */ (window);
  const { tr } = window.redislabI18n;
  /** @type {{phrase: string, errors: FoundError[]}} What is being searched for; search-ranking.js reads it too. */
  const current = { phrase: "", errors: [] };
  site.redislabSearch = current;
  const textOf = (/** @type {Element | null | undefined} */ element) => element?.textContent?.replace(/\s+/g, " ").trim() ?? "";

  /**
   * Return a pattern for the words that have a stem. That of "retry" is "retri", and search_language.py pads Chinese.
   * @param {string} stem
   */
  const patternOf = (stem) => new RegExp(stem.replace(/^_|_$|[^\p{L}\p{N}_]/gu, "").replace(/(?<=...)[ie]$/, ""), "iu");

  /**
   * Return the passage that matches best. Prose beats code and solutions, and a heading counts for its section.
   * @param {Element} scope
   * @param {RegExp[]} patterns
   * @param {string} phrase
   */
  function bestPassage(scope, patterns, phrase) {
    const match = (/** @type {string} */ text) => 2 * patterns.filter((pattern) => pattern.test(text)).length
      + Number(text.toLowerCase().includes(phrase.toLowerCase())) + Number(/[A-Z]/.test(phrase) && text.includes(phrase));
    const passages = [...scope.querySelectorAll(`p:not(tr p), tr, dt, pre, summary, label, li:not(:has(p)), ${HEADINGS}`)].filter(textOf);
    const scores = passages.map((passage) => {
      const own = match(textOf(passage));
      const heading = match(textOf(passage.closest("section")?.querySelector(HEADINGS)));
      return own && (own + heading / 2) * (passage.closest(`.cell, pre, details, ${HEADINGS}`) ? 0.6 : 1);
    });
    return passages[scores.indexOf(Math.max(...scores))] ?? scope;
  }

  /**
   * Return the text of a passage. A heading, a term or a message comes with its explanation.
   * @param {Element} passage
   */
  function explained(passage) {
    const block = passage.closest("#redis-errors .highlight-text") ?? passage;
    let next = block.matches(`dt, .highlight-text, ${HEADINGS}`) ? block.nextElementSibling : null;
    while (next && !(next.matches("p, dd") && textOf(next))) next = next.nextElementSibling;
    return [passage, next].map(textOf).filter(Boolean).join(" — ");
  }

  /**
   * Cut a text down to the surroundings of the phrase, or else of the first word that it has.
   * @param {string} text
   * @param {RegExp[]} patterns
   * @param {string} phrase
   */
  function excerpt(text, patterns, phrase) {
    const places = [text.indexOf(phrase), text.toLowerCase().indexOf(phrase.toLowerCase()), ...patterns.map((each) => text.search(each))];
    const at = places.find((place) => place >= 0) ?? 0;
    const rest = at > 2 * LEAD_LENGTH ? `…${text.slice(at - LEAD_LENGTH).replace(/^[!-~]{0,20} /, "")}` : text;
    return rest.length > EXCERPT_LENGTH ? `${rest.slice(0, EXCERPT_LENGTH).replace(/\.? [!-~]{0,20}$/, "")}…` : rest;
  }

  /**
   * Point a result at a section of its page. If another result leads there too, the better one stays.
   * @param {HTMLAnchorElement} link
   * @param {Element} section
   */
  function leadTo(link, section) {
    link.hash = section.id;
    link.append(` > ${textOf(section.querySelector(HEADINGS))}`);
    const same = [...link.closest("ul")?.querySelectorAll("a") ?? []].filter(({ href }) => href === link.href);
    for (const repeated of same.slice(1)) repeated.closest("li")?.remove();
  }

  /**
   * Return the excerpt of a result.
   * @param {string} html The result's page.
   * @param {Set<string>} stems
   * @param {string} anchor
   */
  function summarize(html, stems, anchor) {
    const page = new DOMParser().parseFromString(html, "text/html");
    for (const each of page.querySelectorAll(".headerlink, script, style, .lab-translation")) each.remove();
    const scope = page.getElementById(anchor.slice(1)) ?? page.querySelector("article") ?? page.body;
    const [patterns, phrase] = [[...stems].map(patternOf), current.phrase];
    const passage = bestPassage(scope, patterns, phrase);
    const summary = Object.assign(document.createElement("p"), { className: "context", textContent: excerpt(explained(passage), patterns, phrase) });
    const section = passage.closest("section section[id]");
    queueMicrotask(() => { // by then, Sphinx has put the excerpt below its link
      const link = summary.parentElement?.querySelector("a");
      if (link && section && !anchor) leadTo(link, section);
    });
    return summary;
  }

  document.addEventListener("DOMContentLoaded", () => {
    const { query, performTermsSearch } = Search;
    let words = "";
    const correction = Object.assign(document.createElement("p"), { className: "search-correction" });
    const isFound = (/** @type {string} */ word) => performTermsSearch(new Set([new site.Stemmer().stemWord(word)]), new Set()).length > 0;
    // Sphinx would advise selecting categories, which no search page has.
    const { gettext } = Documentation;
    Documentation.gettext = (text) => (text.includes("enough categories")
      ? tr("No page has all of these words. Check their spelling, or try fewer.")
      : gettext(text));
    Search.makeSearchSummary = summarize;
    Search.query = (text) => {
      current.errors = site.redislabFindErrors(site.redislabErrors, text);
      const corrected = current.errors.length ? text : site.redislabCorrectTypos(text, site.redislabWords.split(" "), isFound);
      current.phrase = current.errors[0]?.words || corrected.trim();
      correction.textContent = tr("Showing results for “{query}”.", { query: current.phrase });
      if (corrected === text) correction.remove();
      else document.querySelector(".search-summary")?.before(correction);
      query(current.phrase);
      // Sphinx highlights these words on whichever page opens next, so store them only for a result.
      words = localStorage.getItem(HIGHLIGHT_KEY) ?? "";
      localStorage.removeItem(HIGHLIGHT_KEY);
    };
    for (const type of ["click", "auxclick"]) {
      document.addEventListener(type, ({ target }) => {
        if (target instanceof Element && target.closest("#search-results a")) localStorage.setItem(HIGHLIGHT_KEY, words);
      });
    }
    Search.performTermsSearch = (...terms) => {
      const found = current.errors;
      return [
        ...found.map(({ page, pageTitle, title, id }) => [page, `${pageTitle} > ${title}`, `#${id}`, null, 0, `${page}.md`]),
        ...performTermsSearch(...terms).filter(([page]) => page !== found[0]?.page),
      ];
    };
  });
}
