// Search as the reader types, on the search page and in the theme's search dialog on every other page.
// book/alive/search-engine.mjs ranks the sections, and search-errors.js recognizes pasted errors. Nothing is loaded
// before the first query.

{
  /** @typedef {import("../alive/search-engine.mjs").Result} Result */
  /** @typedef {{page: string, pageTitle: string, id: string, title: string, messages: string[], explanation: string, words: string}} Entry */
  /** @typedef {{results: Result[], isUnknownError: boolean}} Answer */

  const EDITION = new URL("../", /** @type {HTMLScriptElement} */ (document.currentScript).src);
  const HIGHLIGHT_KEY = `redislab-search-words ${EDITION}`;
  const RESULTS_MAX = 20;
  const PAUSE_MS = 120; // between a key and its search, so that fast typing doesn't flood a screen reader
  const { tr, trn } = window.redislabI18n;
  const site = /** @type {any} */ (window);

  /** @param {string} name */
  async function download(name) {
    const response = await fetch(new URL(name, EDITION), { cache: "no-cache" });
    if (!response.ok) throw new Error(`${name}: ${response.status}`);
    return response;
  }

  /** The engine is bundled with the labs, so a build without Node.js doesn't have it. */
  async function importEngine() {
    const { address, whatThereIs } = site.redislabLabs;
    const name = (await whatThereIs())?.["search-engine"];
    return name ? import(new URL(name, address).href) : null;
  }

  /** @returns {Promise<(query: string) => Answer>} */
  async function load() {
    const [data, entries, engine, plain] = await Promise.all([
      download("search.bin").then(({ body }) => new Response(body?.pipeThrough(new DecompressionStream("gzip"))).json()),
      download("search-errors.json").then((response) => response.json()),
      importEngine(),
      ...["plain", "errors"].map((name) => import(new URL(`_static/search-${name}.js`, EDITION).href)),
    ]);
    /** @type {(query: string) => Result[]} */
    const search = (engine ?? plain).createSearch(data);
    if (engine) site.redislabQueryInEnglish = (/** @type {string} */ query) => engine.inEnglish(data, query); // for language.js

    /** @param {Entry} entry @returns {Result} */
    function asResult(entry) {
      const words = (entry.words || entry.title).split(" ");
      const count = (/** @type {string} */ message) => message.match(plain.wholeWords(words))?.length ?? 0;
      const [message] = entry.messages.toSorted((a, b) => count(b) - count(a));
      return { ...entry, anchor: entry.id, ...plain.describe(`${message} — ${entry.explanation}`, words) };
    }

    return (query) => {
      /** @type {Entry[]} */
      const found = site.redislabFindErrors(entries, query);
      const isError = site.redislabLooksLikeError(query);
      const pasted = found.filter(({ words }) => words || isError);
      const named = found.filter((entry) => !pasted.includes(entry));
      const isUnknownError = isError && entries.length > 0 && !found.length;
      // An entry that only shares some words with an unknown message would be taken for its explanation.
      const ordinary = search(pasted[0]?.words || site.redislabLastLine(query))
        .filter(({ page, anchor }) => !isUnknownError || !entries.some((/** @type {Entry} */ entry) => entry.page === page && entry.id === anchor));
      const all = [...pasted.map(asResult), ...ordinary.slice(0, 1), ...named.map(asResult), ...ordinary.slice(1)];
      const addresses = all.map(addressOf);
      return { results: all.filter((_, at) => addresses.indexOf(addresses[at]) === at).slice(0, RESULTS_MAX), isUnknownError };
    };
  }

  /** @param {Result} result */
  const addressOf = ({ page, anchor }) => new URL(`${page}.html${anchor ? `#${anchor}` : ""}`, EDITION).href;

  /**
   * @template {keyof HTMLElementTagNameMap} T
   * @param {T} tag
   * @param {Partial<HTMLElementTagNameMap[T]>} properties
   * @param {(Node | string)[]} children
   */
  function create(tag, properties, ...children) {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  }

  /** @param {Result} result */
  function listItem(result) {
    const { pageTitle, title, excerpt, words } = result;
    const link = create("a", { href: addressOf(result) }, title && title !== pageTitle ? `${pageTitle} › ${title}` : pageTitle);
    for (const type of ["click", "auxclick"]) {
      link.addEventListener(type, () => {
        link.closest("dialog")?.close();
        if (link.pathname === location.pathname) highlight(link.hash, result);
        else withStorage(() => localStorage.setItem(HIGHLIGHT_KEY, JSON.stringify({ href: link.href, title, words })));
      });
    }
    const parts = excerpt.map(({ text, isMatch }) => (isMatch ? create("mark", {}, text) : text));
    return create("li", {}, link, ...(parts.length ? [create("p", { className: "context" }, ...parts)] : []));
  }

  /** @param {Answer} answer */
  function describe({ results, isUnknownError }) {
    const { length } = results;
    const count = length ? trn("{count} result.", "{count} results.", length) : tr("Nothing found. Try other words.");
    const corrections = (results[0]?.corrections ?? []).map(({ typed, word }) => tr("Searched for “{word}” instead of “{typed}”.", { typed, word }));
    return window.redislabI18n.joinSentences([...(isUnknownError ? [tr("Redis Errors has no entry for this message.")] : []), ...corrections, count]);
  }

  /** Move the focus through the field and the results with the arrow keys. @param {KeyboardEvent} event @param {HTMLElement[]} stops */
  function moveFocus(event, stops) {
    const at = stops.indexOf(/** @type {HTMLElement} */ (event.target));
    // An input method uses the arrow keys to choose among its candidates.
    if (at < 0 || event.isComposing || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      event.preventDefault();
      const next = stops[at + (event.key === "ArrowDown" ? 1 : -1)];
      next?.focus();
      next?.closest("li")?.scrollIntoView({ block: "nearest" });
    } else if (/^(\S|Backspace)$/u.test(event.key)) {
      stops[0].focus(); // which then gets the key
    }
  }

  /** @param {HTMLElement} box The search page's content, or the dialog. */
  function setUp(box) {
    const isPage = !(box instanceof HTMLDialogElement);
    const field = /** @type {HTMLInputElement} */ (box.querySelector("input[name=q]"));
    const status = create("p", { className: "search-summary", role: "status" });
    const list = create("ul", { className: "search" });
    (box.querySelector("#search-results") ?? box.appendChild(create("div", { id: "search-results" }))).append(status, list);
    /** @type {ReturnType<typeof load> | undefined} */
    let loading;
    let timer = 0;
    let latest = "";

    /** @param {string} message @param {Result[]} results */
    function show(message, results = []) {
      status.textContent = message;
      list.replaceChildren(...results.map(listItem));
    }

    async function update() {
      clearTimeout(timer);
      const query = field.value.trim();
      latest = query;
      if (isPage) history.replaceState(history.state, "", query ? `?${new URLSearchParams({ q: query })}` : location.pathname);
      if (!query) return show("");
      if (!loading) show(tr("Loading the search…"));
      const search = await (loading ??= load()).catch(() => null);
      if (!search) loading = undefined; // so that the next query tries again
      if (query !== latest) return undefined;
      if (!search) return show(site.redislabLabs.whyNotLoaded(tr("The search couldn't be loaded. Check your connection, and reload the page.")));
      const answer = search(query);
      return show(describe(answer), answer.results);
    }

    /** While an input method is composing, the field has its keystrokes instead of words. @param {Event} event */
    function schedule(event) {
      clearTimeout(timer);
      if (!(/** @type {InputEvent} */ (event).isComposing)) timer = window.setTimeout(update, PAUSE_MS);
    }

    for (const type of ["input", "compositionend"]) field.addEventListener(type, schedule);
    box.addEventListener("keydown", (event) => moveFocus(event, [field, ...list.querySelectorAll("a")]));
    if (!isPage) return; // the dialog's form leads to the search page
    field.form?.addEventListener("submit", (event) => {
      event.preventDefault();
      update();
    });
    field.value = new URLSearchParams(location.search).get("q") ?? field.value;
    field.focus(); // the theme tries to, but finds the field of its closed dialog
    update();
  }

  /**
   * Highlight a result's words in its section, until the next click or Escape. The page's elements stay as they are, because
   * cells and labs own theirs.
   * @param {string} hash
   * @param {Pick<Result, "title" | "words">} result
   */
  async function highlight(hash, { title, words }) {
    const scope = document.getElementById(decodeURIComponent(hash.slice(1)))?.closest("section") ?? document.querySelector("article");
    // A tab, or a fold such as a review's question, has only its section's anchor.
    const label = [...scope?.querySelectorAll("summary, .sd-tab-label") ?? []].find((each) => each.textContent?.replace(/\s+/g, " ").trim() === title);
    if (label) {
      if (label.matches("summary")) label.parentElement?.setAttribute("open", "");
      else /** @type {HTMLInputElement} */ (label.previousElementSibling).checked = true;
      const reveal = () => setTimeout(() => label.scrollIntoView({ block: "center" })); // after the jump to the anchor
      if (document.readyState === "complete") reveal();
      else addEventListener("load", reveal);
    }
    if (!scope || !CSS.highlights) return;
    const { wholeWords } = await import(new URL("_static/search-plain.js", EDITION).href);
    const [pattern, ranges] = [wholeWords(words, "g"), new Highlight()];
    const texts = document.createTreeWalker(scope, NodeFilter.SHOW_TEXT);
    for (let node = texts.nextNode(); node; node = texts.nextNode()) {
      for (const { 0: word, index } of node.nodeValue?.matchAll(pattern) ?? []) {
        ranges.add(new StaticRange({ startContainer: node, startOffset: index, endContainer: node, endOffset: index + word.length }));
      }
    }
    setTimeout(() => CSS.highlights.set("search", ranges)); // after the click on a result of this page
  }

  /** Run a function that uses the browser's storage, unless that is blocked. @param {() => void} use */
  function withStorage(use) {
    try {
      use();
    } catch (error) {
      if (!(error instanceof DOMException)) throw error;
    }
  }

  addEventListener("click", () => CSS.highlights?.delete("search"));
  addEventListener("keydown", ({ key }) => key === "Escape" && CSS.highlights?.delete("search"));
  document.addEventListener("DOMContentLoaded", () => {
    const box = document.querySelector(".bd-search-container") ?? document.querySelector("#pst-search-dialog");
    if (box instanceof HTMLElement) setUp(box);
    withStorage(() => {
      const saved = JSON.parse(localStorage.getItem(HIGHLIGHT_KEY) ?? "null");
      localStorage.removeItem(HIGHLIGHT_KEY);
      if (saved?.href === location.href) highlight(location.hash, saved);
    });
  });
}
