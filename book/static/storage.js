// The one way by which a reader's work reaches the browser's storage.
//
// A change that the browser refuses stays in memory, where every read finds it, and is tried again with the next
// change. Until then, leaving the page asks first, and unsaved-notice.js tells the reader.

{
  /** @typedef {(text: string | null) => string} Change Returns an entry's new text. */

  /**
   * @typedef {object} Unsaved
   * @property {Change[]} changes
   * @property {string | null} [replaces] What was stored when `set` replaced the whole entry.
   * @property {boolean} [isDownloaded]
   * @property {"full" | "blocked"} [cause]
   */

  /** @type {Map<string, Unsaved>} */
  const unsaved = new Map();
  let hasSaved = false;

  /** @param {string} key */
  function stored(key) {
    try {
      return localStorage.getItem(key);
    } catch {
      return null; // storage is blocked
    }
  }

  /** @type {(key: string, text: string | null) => void} Throws if the browser refuses. */
  function write(key, text) {
    if (text === null) localStorage.removeItem(key);
    else localStorage.setItem(key, text);
  }

  /** Return a key for another version of an entry. @param {string} key */
  function freeKey(key) {
    let number = 2;
    while (unsaved.has(`${key} ${number}`) || stored(`${key} ${number}`) !== null) number += 1;
    return `${key} ${number}`;
  }

  /** Give an unsaved replacement a key of its own if another tab has written that entry meanwhile. */
  function avoidOverwrites() {
    for (const [key, entry] of [...unsaved]) {
      if (entry.replaces === undefined || [null, entry.replaces].includes(stored(key))) continue;
      unsaved.delete(key);
      unsaved.set(freeKey(key), { ...entry, replaces: null });
    }
  }

  /** Return an entry with its unsaved changes. @param {string} key */
  function get(key) {
    avoidOverwrites();
    let text = stored(key);
    for (const change of unsaved.get(key)?.changes ?? []) text = change(text);
    return text;
  }

  /** Return the keys that begin with a prefix, saved or not. @param {string} prefix */
  function keys(prefix) {
    avoidOverwrites();
    const found = new Set(unsaved.keys());
    try {
      for (const key of Object.keys(localStorage)) found.add(key);
    } catch {
      // Storage is blocked, so all work is in memory.
    }
    return [...found].filter((key) => key.startsWith(prefix));
  }

  function flush() {
    avoidOverwrites();
    for (const [key, entry] of unsaved) {
      try {
        write(key, get(key));
        unsaved.delete(key);
        hasSaved = true;
      } catch (failure) {
        const { name } = /** @type {Error} */ (failure);
        entry.cause = name === "QuotaExceededError" ? "full" : "blocked";
      }
    }
    document.dispatchEvent(new Event("redislab:saving"));
  }

  /**
   * Change an entry. Each try applies the change to what is stored then, which keeps other tabs' changes.
   * @param {string} key
   * @param {Change} change
   */
  function update(key, change) {
    unsaved.set(key, { changes: [...(unsaved.get(key)?.changes ?? []), change] });
    flush();
  }

  /** Replace an entry. @param {string} key @param {string} text */
  function set(key, text) {
    avoidOverwrites();
    unsaved.set(key, { changes: [() => text], replaces: stored(key) });
    flush();
  }

  /** @param {string[]} removed Keys. */
  function remove(...removed) {
    for (const key of removed) {
      unsaved.delete(key);
      if (stored(key) !== null) write(key, null);
    }
    flush();
  }

  /**
   * Store all of these entries, or none and throw. This is for work of which the reader has another copy.
   * @param {[string, string][]} entries
   */
  function setAll(entries) {
    /** @type {[string, string | null][]} */
    const undo = [];
    try {
      for (const [key, text] of entries) {
        const old = stored(key);
        write(key, text);
        undo.unshift([key, old]);
      }
    } catch (failure) {
      // In reverse order, each step returns to a state that has fitted before.
      for (const [key, old] of undo) write(key, old);
      throw failure;
    }
    for (const [key] of entries) unsaved.delete(key);
    flush();
  }

  /** Let the reader leave without these entries, until they change. @param {string[]} downloaded Keys. */
  function markDownloaded(...downloaded) {
    for (const [key, entry] of unsaved) entry.isDownloaded ||= downloaded.includes(key);
  }

  addEventListener("storage", flush); // another tab may have made room
  addEventListener("beforeunload", (event) => {
    flush();
    if ([...unsaved.values()].some((entry) => !entry.isDownloaded)) event.preventDefault();
  });

  window.redislabStorage = {
    get,
    keys,
    freeKey,
    update,
    set,
    setAll,
    remove,
    markDownloaded,
    problem: () => [...unsaved.values()][0]?.cause,
    // Only a write shows that storage isn't full.
    isSaved: () => hasSaved && !unsaved.size,
  };
}
