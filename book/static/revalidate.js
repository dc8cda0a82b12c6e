// Show the current version of the site where no service worker does that, as on plain http.
//
// Servers such as nginx send no Cache-Control, so browsers guess that a file stays fresh for a tenth
// of its age, and show an old page for days after an update. This script records which files the
// browser has loaded under addresses that don't change with their content. When the site's version
// has changed it revalidates them, and reloads the page if the page used an outdated one.

{
  /** @typedef {Record<string, string>} Checked the site's version at which each address was last checked */

  const ROOT = new URL("../", /** @type {HTMLScriptElement} */ (document.currentScript).src).href;
  const STORAGE_KEY = `redislab-checked ${ROOT}`;
  // Addresses with a checksum, the two manifests and the search's data, which are always revalidated.
  const NEVER_STALE = /[?&](v|digest)=|\/alive\/|\/(book\.json|search\.bin|search-errors\.json)$/;

  /** @param {PerformanceEntry} entry */
  const addressOf = ({ name }) => name.split("#")[0];

  const loaded = () =>
    /** @type {PerformanceResourceTiming[]} */ (["navigation", "resource"].flatMap((type) => performance.getEntriesByType(type)))
      .filter((entry) => entry.name.startsWith(ROOT) && !NEVER_STALE.test(addressOf(entry)));

  /** @param {PerformanceResourceTiming} entry */
  const fromCache = (entry) => entry.transferSize === 0 && entry.decodedBodySize > 0;

  /** @returns {Checked} */
  function read() {
    try {
      return JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "{}");
    } catch {
      return {};
    }
  }

  /** @param {string[]} addresses @param {string} version */
  function record(addresses, version) {
    // Each search has an address of its own, and the record must not grow without bound.
    const lasting = addresses.filter((address) => !address.includes("?"));
    try {
      const checked = { ...read(), ...Object.fromEntries(lasting.map((address) => [address, version])) };
      localStorage.setItem(STORAGE_KEY, JSON.stringify(checked));
    } catch {
      // Without storage every page checks its own files.
    }
  }

  /** Bring the HTTP cache's copy of a file up to date, and return whether it differed. @param {string} address */
  async function revalidate(address) {
    /** @param {RequestCache} cache */
    const text = async (cache) => (await fetch(address, { cache })).text();
    return (await text("force-cache")) !== (await text("no-cache"));
  }

  async function check() {
    let version = ""; // unknown, so the next page checks what this one has loaded
    if (loaded().some(fromCache)) {
      ({ version } = await (await fetch(`${ROOT}book.json`, { cache: "no-cache" })).json());
      const checked = read();
      const candidates = new Set([...Object.keys(checked), ...loaded().filter(fromCache).map(addressOf)]);
      const due = [...candidates].filter((address) => checked[address] !== version);
      const differed = await Promise.all(due.map(revalidate));
      record(due, version);
      const outdated = new Set(due.filter((_, index) => differed[index]));
      const used = loaded().filter((entry) => fromCache(entry) && entry.initiatorType !== "fetch");
      if (used.some((entry) => outdated.has(addressOf(entry)))) location.reload();
    }
    const recordNew = () => {
      const checked = read();
      for (const entry of loaded().filter((each) => !(addressOf(each) in checked))) {
        record([addressOf(entry)], fromCache(entry) ? "" : version);
      }
    };
    new PerformanceObserver(recordNew).observe({ type: "resource", buffered: true });
  }

  if (!navigator.serviceWorker?.controller) {
    addEventListener("load", () => check().catch(() => {})); // offline there is nothing newer to show
  }
}
