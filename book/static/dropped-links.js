// Turn the links that scripts make to a course's dropped pages into plain text (book/tools/website/dropped.py).

{
  const { dropped = [] } = /** @type {{dropped?: string[]}} */ (/** @type {unknown} */ (window.redislabEdition));
  const root = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
  const addresses = new Set(dropped.map((page) => new URL(`${page}.html`, root).href));

  /** @param {MutationRecord[]} changes */
  const unlink = (changes) => {
    for (const added of changes.flatMap((change) => [...change.addedNodes])) {
      if (!(added instanceof HTMLElement)) continue;
      for (const link of added instanceof HTMLAnchorElement ? [added] : added.querySelectorAll("a")) {
        if (addresses.has(String(link.href).split("#")[0])) link.replaceWith(...link.childNodes);
      }
    }
  };

  if (addresses.size) new MutationObserver(unlink).observe(document.documentElement, { childList: true, subtree: true });
  // "Copy link" makes a link to this page.
  document.documentElement.classList.toggle("lab-without-run-page", dropped.includes("book/run"));
}
