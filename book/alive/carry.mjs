// Takes a live run along when the reader switches the language, as the fragment of a link to its latest moment.

const { tr } = window.redislabI18n;
const KEY = "redislab-carried-run";
const WAIT_MS = 20_000; // Python may be busy, or have ended

/**
 * Make the language switch (language.js) wait for the run in an element. If it has no link, ask the reader.
 * @param {HTMLElement} place
 * @param {(fragment: string, link: URL) => void} keep Passes the run on to the page at the link, or throws.
 * @param {() => void} [onLeave]
 */
export function carryOnSwitch(place, keep, onLeave = () => {}) {
  addEventListener("redislab:switch", (event) => {
    const view = place.querySelector(".redislab-view");
    if (!view) return;
    const { link, waitFor } = /** @type {CustomEvent} */ (event).detail;
    waitFor(async () => {
      try {
        keep(await fragmentOf(view), link);
      } catch {
        if (!confirm(tr("This run can't be taken along to the other language. Switch anyway?"))) return false;
      }
      onLeave();
      return true;
    });
  });
}

/** Keep a run for a page whose address has no room for it. @param {string} fragment @param {URL} link */
export function storeRun(fragment, { hash }) {
  sessionStorage.setItem(KEY, JSON.stringify({ hash, fragment }));
}

/** Return the run that was stored for this place, in any language. @returns {{link: string} | null} */
export function storedRun() {
  try {
    const stored = JSON.parse(sessionStorage.getItem(KEY) ?? "null");
    return stored?.hash === location.hash ? { link: stored.fragment } : null;
  } catch {
    return null; // storage is refused
  }
}

/** Call this only once the run is open, because the reader may switch back while it is loading. */
export function forgetStoredRun() {
  try {
    sessionStorage.removeItem(KEY);
  } catch { /* storage is refused */ }
}

/** @param {Element} view @returns {Promise<string>} */
const fragmentOf = (view) => new Promise((resolve, reject) => {
  const detail = (/** @type {{fragment?: string}} */ { fragment }) => (fragment ? resolve(fragment) : reject());
  view.dispatchEvent(new CustomEvent("redislab:link", { detail })); // copy-link.js answers
  setTimeout(reject, WAIT_MS);
});
