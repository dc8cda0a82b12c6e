// "Keep the book": download every file that this edition's book.json lists, for reading and running offline.
//
// Each version of an edition gets a cache of its own, and the manifest goes in last. The service worker
// (offline.js) uses only a cache that has its manifest, and the previous version is deleted only then.
// So an update that fails or is interrupted leaves the previous book whole, and resumes later.
// The page downloads, not the worker, because browsers end a worker that is busy for minutes.

{
  /** @typedef {{bytes: number, sha256: string | null}} Entry */
  /** @typedef {{version: string, bytes: number, contents: Record<string, Entry>}} Manifest */
  /** @typedef {{name: string, kind?: keyof typeof REASONS, reason: string}} Failure */

  const { tr, joinList, joinSentences } = window.redislabI18n;
  const EDITION = new URL("../", /** @type {HTMLScriptElement} */ (document.currentScript).src).href;
  const ROOT = new URL(window.redislabEdition.root, EDITION).href;
  const MANIFEST = `${EDITION}book.json`;
  const KEPT_PREFIX = `redislab-kept ${EDITION} `;
  const PARALLEL_DOWNLOADS = 4;
  const FAILURES_SHOWN = 3;
  const SAVE_MS_MAX = 10_000; // for the browser to begin saving a file
  /** The failures that this script tells apart. */
  const REASONS = {
    offline: tr("no connection"),
    full: tr("no room on this device"),
    mismatch: tr("the server sent a different version"),
  };
  // Holds a version whose download was wasted. It isn't retried on every page, only on request.
  const WASTED_KEY = `redislab-wasted ${EDITION}`;

  // Other sites may get this machine's address one day, so there the worker is installed only on request.
  const ON_THIS_MACHINE = /^(localhost|127\..*|\[::1\])$/.test(location.hostname);
  const SUPPORTED = "serviceWorker" in navigator && "caches" in window;

  /** @param {number} bytes */
  const megabytes = (bytes) => `${Math.max(1, Math.round(bytes / 1e6))} MB`;

  async function startWorker() {
    // Offline, registering fails although the worker is there.
    await navigator.serviceWorker.register(`${ROOT}offline.js`).catch((failure) => {
      if (!navigator.serviceWorker.controller) throw failure;
    });
    return /** @type {ServiceWorker} */ ((await navigator.serviceWorker.ready).active);
  }

  /**
   * Have the worker store some files as visited. Resolves to whether all of them are stored.
   * @param {string[]} addresses
   * @returns {Promise<boolean>}
   */
  async function store(addresses) {
    if (!SUPPORTED) return false;
    const worker = await startWorker();
    return new Promise((resolve) => {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = ({ data }) => {
        if (data.done === data.total) resolve(!data.failed);
      };
      worker.postMessage({ keep: addresses }, [port2]);
    });
  }

  Object.assign(window, { redislabOffline: { store } }); // for alive.js

  // ---- downloading -----------------------------------------------------------------------------

  /** Return the names of this edition's downloads, complete or not. */
  const downloads = async () => (await caches.keys()).filter((name) => name.startsWith(KEPT_PREFIX));

  /** A translated edition lists the shared labs as "../alive/…". @param {string} name */
  const addressOf = (name) => new URL(encodeURI(name), EDITION).href;

  /** Return the manifest of the complete book on this device. @returns {Promise<Manifest | null>} */
  async function keptManifest() {
    for (const cacheName of (await downloads()).reverse()) {
      const response = await caches.match(MANIFEST, { cacheName });
      if (response) return response.json();
    }
    return null;
  }

  /** @param {RequestCache} cache @returns {Promise<Manifest>} */
  async function fetchManifest(cache) {
    const response = await fetch(MANIFEST, { cache }).catch(() => null);
    if (response?.ok) return response.json();
    throw new Error(tr("book.json did not load ({reason})", { reason: response ? `HTTP ${response.status}` : REASONS.offline }));
  }

  /** @param {keyof typeof REASONS} kind */
  const knownError = (kind) => Object.assign(new Error(REASONS[kind]), { kind });

  /** @param {Blob} content @param {Entry} entry */
  async function matches(content, { sha256 }) {
    if (!sha256) return false;
    const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", await content.arrayBuffer()));
    return [...digest].map((byte) => byte.toString(16).padStart(2, "0")).join("").startsWith(sha256);
  }

  /** Return a file's content, from another cache if it has not changed. @param {string} name @param {Entry} entry */
  async function contentOf(name, entry) {
    const address = addressOf(name);
    for (const cacheName of await caches.keys()) {
      const stored = await (await caches.match(address, { cacheName, ignoreVary: true }))?.blob();
      if (stored && (await matches(stored, entry))) return stored;
    }
    const disconnected = () => { throw knownError("offline"); };
    const response = await fetch(address, { cache: "no-store" }).catch(disconnected);
    if (response.status !== 200) throw new Error(`HTTP ${response.status}`);
    const content = await response.blob().catch(disconnected);
    // Some hosts add scripts of their own to pages, so pages cannot be verified.
    const verifiable = entry.sha256 && !name.endsWith(".html");
    if (verifiable && !(await matches(content, entry))) throw knownError("mismatch");
    return content;
  }

  /**
   * Download what is missing of this version, and if nothing fails, make it the kept book.
   * @param {Manifest} manifest
   * @param {(share: number) => void} onProgress
   * @returns {Promise<Failure[]>}
   */
  async function download(manifest, onProgress) {
    const cacheName = KEPT_PREFIX + manifest.version;
    const cache = await caches.open(cacheName);
    const queue = Object.entries(manifest.contents);
    /** @type {Failure[]} */
    const failures = [];
    let done = 0;
    async function work() {
      for (let next = queue.shift(); next; next = queue.shift()) {
        const [name, entry] = next;
        const address = addressOf(name);
        try {
          if (!(await cache.match(address))) {
            if (failures.some(({ kind }) => kind === "full")) throw knownError("full");
            await cache.put(address, new Response(await contentOf(name, entry)));
          }
        } catch (failure) {
          failures.push({ name, ...explain(failure) });
        }
        done += entry.bytes;
        onProgress(done / manifest.bytes);
      }
    }
    await Promise.all(Array.from({ length: PARALLEL_DOWNLOADS }, work));
    if (!failures.length) await cache.put(MANIFEST, Response.json(manifest));
    for (const other of await downloads()) {
      const stillNeeded = failures.length && (await caches.match(MANIFEST, { cacheName: other }));
      if (other !== cacheName && !stillNeeded) await caches.delete(other);
    }
    return failures.sort((a, b) => a.name.localeCompare(b.name));
  }

  /** @param {unknown} failure @returns {Omit<Failure, "name">} */
  function explain(failure) {
    const { name, message, kind } = /** @type {Error & Pick<Failure, "kind">} */ (failure);
    return name === "QuotaExceededError" ? { kind: "full", reason: REASONS.full } : { kind, reason: message.replace(/\.$/, "") };
  }

  /** Run one change to the caches at a time, across tabs. @template T @param {() => Promise<T>} change */
  const exclusively = (change) => navigator.locks.request(KEPT_PREFIX, change);

  // ---- the files that pages offer --------------------------------------------------------------

  /** Save a link's file. Chromium's own downloads bypass the service worker, so they fail offline. @param {HTMLAnchorElement} link */
  async function save({ href, pathname, download: givenName }) {
    const name = givenName || decodeURIComponent(pathname.slice(pathname.lastIndexOf("/") + 1));
    const disconnected = () => { throw knownError("offline"); };
    try {
      const response = await fetch(href).catch(disconnected);
      if (!response.ok) throw new Error(`HTTP ${response.status}`);
      // With the server's type, a browser may add an ending such as .txt.
      const file = new Blob([await response.arrayBuffer().catch(disconnected)], { type: "application/octet-stream" });
      const copy = Object.assign(document.createElement("a"), { href: URL.createObjectURL(file), download: name });
      copy.click();
      setTimeout(() => URL.revokeObjectURL(copy.href), SAVE_MS_MAX);
    } catch (failure) {
      alert(tr("{file} could not be downloaded: {reason}.", { file: name, reason: explain(failure).reason }));
    }
  }

  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element && event.target.closest("a[download]");
    // A page that was opened from a folder can't fetch.
    if (!(link instanceof HTMLAnchorElement) || !link.href.startsWith(ROOT) || link.protocol === "file:") return;
    event.preventDefault();
    save(link);
  });

  // ---- the buttons -----------------------------------------------------------------------------

  // Every page keeps the book up to date. Only a page with a `.lab-keep` element shows these.
  const keepButton = Object.assign(document.createElement("button"), { type: "button", hidden: true });
  const removeButton = Object.assign(document.createElement("button"), {
    type: "button", hidden: true, textContent: tr("Remove it from this device"),
  });
  const statusLine = Object.assign(document.createElement("span"), { className: "lab-keep-status" });
  statusLine.setAttribute("role", "status");

  /**
   * Show what is on this device, and return whether a requested download is still to be done.
   * @param {Manifest} manifest the site's current version
   * @param {string} [problem] why the last attempt failed
   */
  async function showState(manifest, problem = "") {
    const [kept, started] = await Promise.all([keptManifest(), downloads()]);
    const current = kept?.version === manifest.version;
    const changed = Object.entries(manifest.contents)
      .filter(([name, { sha256 }]) => !sha256 || kept?.contents[name]?.sha256 !== sha256);
    const size = megabytes(changed.reduce((sum, [, { bytes }]) => sum + bytes, 0));
    keepButton.textContent = kept ? tr("Keep the book up to date ({size})", { size }) : tr("Keep the book on this device ({size})", { size });
    if (problem) keepButton.textContent = tr("Keep the book: try again");
    keepButton.hidden = current;
    removeButton.hidden = !started.length;
    keepButton.disabled = removeButton.disabled = false;

    let state = "";
    if (current) state = tr("All of it is here. It opens at the same address, also without a network.");
    else if (kept) state = tr("Without a network you get the earlier version of the book, which is complete.");
    else if (started.length) state = tr("The book on this device is incomplete.");
    statusLine.textContent = current ? state : joinSentences([problem, state]);
    return started.length > 0 && !current;
  }

  /** @param {Failure[]} failures @param {Manifest} manifest */
  function describe(failures, manifest) {
    if (!failures.length) return "";
    const shown = failures.slice(0, FAILURES_SHOWN).map(({ name, reason }) => tr("{file} ({reason})", { file: name, reason }));
    if (failures.length > shown.length) shown.push(tr("and {count} more", { count: failures.length - shown.length }));
    return tr("{count} of {total} files could not be stored: {files}.", {
      count: failures.length, total: Object.keys(manifest.contents).length, files: joinList(shown, { conjunction: false }),
    });
  }

  /** @param {Manifest} manifest the last one known, to fall back on if the server is gone */
  async function keep(manifest) {
    keepButton.disabled = removeButton.disabled = true;
    statusLine.textContent = tr("Downloading the book");
    let problem;
    try {
      await startWorker();
      problem = await exclusively(async () => {
        manifest = await fetchManifest("no-store");
        const failures = await download(manifest, (share) => {
          const text = tr("Downloading the book: {percent}%", { percent: Math.floor(100 * share) });
          if (statusLine.textContent !== text) statusLine.textContent = text; // screen readers repeat each change
        });
        const wasted = failures.some(({ kind }) => kind === "full" || kind === "mismatch");
        if (wasted) sessionStorage.setItem(WASTED_KEY, manifest.version);
        return describe(failures, manifest);
      });
    } catch (failure) {
      problem = tr("The book could not be stored: {reason}.", explain(failure));
    }
    await showState(manifest, problem);
  }

  /** @param {Manifest} manifest */
  async function remove(manifest) {
    keepButton.disabled = removeButton.disabled = true;
    await exclusively(async () => {
      for (const name of [...(await downloads()), `redislab-visited ${ROOT}`]) await caches.delete(name);
    });
    await showState(manifest);
    keepButton.focus();
  }

  /** @param {string} reason */
  function showUnavailable(reason) {
    Object.assign(keepButton, { textContent: tr("Keep the book on this device"), hidden: false, disabled: true });
    statusLine.textContent = reason;
  }

  async function start() {
    const place = document.querySelector(".lab-keep");
    const controls = Object.assign(document.createElement("span"), { className: "lab-keep-controls" });
    controls.append(keepButton, removeButton, statusLine);
    place?.append(controls);
    if (!SUPPORTED) {
      showUnavailable(isSecureContext
        ? tr("This browser cannot keep the book. A private window often cannot.")
        : tr("Browsers keep a site only from an https address, and this one is plain http. Labs still run here."));
      return;
    }
    if (!place && !(await downloads()).length) return;
    const manifest = await fetchManifest("no-cache");
    keepButton.addEventListener("click", () => {
      navigator.storage?.persist?.(); // or the browser may evict the book when the disk fills up
      keep(manifest);
    });
    removeButton.addEventListener("click", () => remove(manifest));
    const due = await showState(manifest);
    const saveData = /** @type {{connection?: {saveData?: boolean}}} */ (navigator).connection?.saveData;
    // On this machine the site may be halfway through a build.
    const onRequestOnly = saveData || ON_THIS_MACHINE || sessionStorage.getItem(WASTED_KEY) === manifest.version;
    if (due && !onRequestOnly) await keep(manifest);
  }

  document.addEventListener("DOMContentLoaded", () => {
    start().catch((failure) => showUnavailable(tr("The book cannot be kept now: {reason}.", explain(failure))));
  });
  addEventListener("load", () => {
    if (SUPPORTED && !ON_THIS_MACHINE) startWorker().catch(() => {});
  });
}
