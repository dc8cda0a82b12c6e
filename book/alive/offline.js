// environment: worker
// The service worker of all the site's editions. Online it answers with what the server has now, and stores a copy.
// Offline it answers from two kinds of cache:
//
// - The kept book, which `_static/keep.js` downloads. It holds one whole version of one edition,
//   with the labs, and is never changed here, so an update cannot leave it half old and half new.
// - The files that the reader has visited, each in the last version seen.

const worker = /** @type {ServiceWorkerGlobalScope} */ (/** @type {unknown} */ (self));
const ROOT = worker.registration.scope;

// Caches belong to an origin, which may host several copies of the book. So names carry the root.
const VISITED = `redislab-visited ${ROOT}`;
const KEPT_PREFIX = `redislab-kept ${ROOT}`; // then the edition's folder, a space, and its version
const LEGACY = "redislab-book"; // the single cache of this worker's first version

const CONTENT_HASHED = /\/alive\/[^/]+\.[0-9a-f]{12}\.\w+$/;
const BUILD_PROGRESS = /\/building\.\w+$/; // served only while `make book` runs
const NETWORK_TIMEOUT_MS = 5000; // a connection that hangs is as good as none

/** The cache of each page that came from a kept book. Its scripts must be of the same version. @type {Map<string, string>} */
const offlineClients = new Map();

worker.addEventListener("install", (event) => {
  worker.skipWaiting();
  event.waitUntil(store(ROOT)); // a visitor passes the front page before this worker exists
});

worker.addEventListener("activate", (event) => event.waitUntil(activate()));

worker.addEventListener("fetch", (event) => {
  const { request } = event;
  // keep.js downloads with "no-store", and must never get a stored copy instead.
  const bypass = request.cache === "no-store" && request.mode !== "navigate";
  const ours = request.url.startsWith(ROOT) && !BUILD_PROGRESS.test(keyOf(request.url));
  if (request.method === "GET" && ours && !bypass) event.respondWith(respond(event));
});

// A page sends {keep: addresses} with a port, which receives {done, total, failed} after each file.
worker.addEventListener("message", (event) => event.waitUntil(storeAll(event.data.keep, event.ports[0])));

/** @param {FetchEvent} event @returns {Promise<Response>} */
async function respond(event) {
  const key = keyOf(event.request.url);
  if (CONTENT_HASHED.test(key)) return (await caches.match(key, { ignoreVary: true })) ?? fromNetwork(event);
  const pinned = event.request.mode !== "navigate" && offlineClients.get(event.clientId);
  const kept = pinned && (await caches.match(key, { cacheName: pinned }));
  if (kept) return revalidated(kept);

  const network = fromNetwork(event);
  const timeout = new Promise((resolve) => { setTimeout(resolve, NETWORK_TIMEOUT_MS); });
  /** @type {Response | undefined} */
  const early = await Promise.race([network.catch(() => undefined), timeout]);
  if (early && early.status < 500) return revalidated(early);
  return revalidated((await fromCaches(event, key)) ?? (await network));
}

/** Fetch a request from the server, and store the response. @param {FetchEvent} event */
async function fromNetwork(event) {
  const { request } = event;
  // Without Cache-Control, as behind nginx, the HTTP cache would guess that a file is fresh for days.
  const response = await fetch(isVersioned(request.url) ? request : new Request(request, { cache: "no-cache" }));
  if (response.status === 200) event.waitUntil(put(keyOf(request.url), response.clone()).catch(() => {}));
  return response;
}

/** @param {FetchEvent} event @param {string} key @returns {Promise<Response | undefined>} */
async function fromCaches(event, key) {
  /** @param {string} name */
  const find = async (name) => {
    const kept = await fromKeptBook(name);
    if (kept && event.request.mode === "navigate") offlineClients.set(event.resultingClientId, kept.cacheName);
    return kept?.response ?? caches.match(name, { cacheName: VISITED, ignoreVary: true });
  };
  const found = await find(key);
  if (found || event.request.mode !== "navigate") return found;
  // What servers do too: add a folder's slash, or, as GitHub Pages does, a page's ending.
  if (await find(`${key}/index.html`)) return Response.redirect(`${key}/`);
  return find(`${key}.html`);
}

/** Look a file up in the complete downloads, the newest first. @param {string} key */
async function fromKeptBook(key) {
  const names = (await caches.keys()).filter((name) => name.startsWith(KEPT_PREFIX));
  for (const cacheName of names.reverse()) {
    const [, edition] = cacheName.split(" ");
    const isComplete = await caches.match(`${edition}book.json`, { cacheName }); // keep.js stores the manifest last
    const response = isComplete && (await caches.match(key, { cacheName }));
    if (response) return { cacheName, response };
  }
  return undefined;
}

/** Stop the browser's memory cache from reusing a response without asking this worker. @param {Response} response */
function revalidated(response) {
  if (response.status !== 200) return response;
  const headers = new Headers(response.headers);
  headers.set("Cache-Control", "no-cache");
  return new Response(response.body, { headers });
}

/** Return the address under which a file is stored. @param {string} address */
function keyOf(address) {
  const { origin, pathname } = new URL(address);
  return origin + pathname + (pathname.endsWith("/") ? "index.html" : "");
}

/** Whether an address changes with the file's content. Sphinx adds a checksum as a query. @param {string} address */
function isVersioned(address) {
  return CONTENT_HASHED.test(keyOf(address)) || /[?&](v|digest)=/.test(address);
}

// ---- visited files ---------------------------------------------------------------------------

/** @param {string} key @param {Response} response */
async function put(key, response) {
  const visited = await caches.open(VISITED);
  const labs = key === `${ROOT}alive/alive.json` ? await response.clone().text() : null;
  await visited.put(key, response);
  if (labs === null) return;
  for (const { url } of await visited.keys()) {
    const obsolete = CONTENT_HASHED.test(url) && !labs.includes(url.slice(url.lastIndexOf("/") + 1));
    if (obsolete) await visited.delete(url);
  }
}

/** Store a file as visited, and return whether it is available offline. @param {string} address */
async function store(address) {
  const key = keyOf(address);
  const isStored = async () => Boolean(await caches.match(key, { ignoreVary: true }));
  if (CONTENT_HASHED.test(key) && (await isStored())) return true;
  try {
    const response = await fetch(address, { cache: isVersioned(address) ? "force-cache" : "no-cache" });
    if (response.status === 200) await put(key, response);
  } catch {
    // No network, or no room. An earlier copy may still be there.
  }
  return isStored();
}

/** @param {string[]} addresses @param {MessagePort | undefined} port */
async function storeAll(addresses, port) {
  let failed = 0;
  for (const [index, address] of addresses.entries()) {
    if (!(await store(address))) failed += 1;
    port?.postMessage({ done: index + 1, total: addresses.length, failed });
  }
}

// ---- taking over from the first version ------------------------------------------------------

async function activate() {
  const migrated = await migrate().catch(() => false);
  await worker.clients.claim();
  if (!migrated) return;
  // That version trusted the HTTP cache, so the page that has just been opened may be out of date.
  // Awaiting the navigation would deadlock: it waits for this activation.
  for (const client of await worker.clients.matchAll({ type: "window" })) {
    if (client.visibilityState === "visible") client.navigate(client.url).catch(() => {});
  }
}

/** Move this site's files out of the legacy cache, and return whether there were any. */
async function migrate() {
  if (!(await caches.has(LEGACY))) return false;
  const [legacy, visited] = await Promise.all([caches.open(LEGACY), caches.open(VISITED)]);
  // Only "Keep the book" ever stored this file. An empty download makes keep.js complete the book.
  if (await legacy.match(`${ROOT}objects.inv`)) await caches.open(`${KEPT_PREFIX} legacy`);
  const ours = (await legacy.keys()).filter(({ url }) => url.startsWith(ROOT));
  for (const request of ours) {
    const response = await legacy.match(request);
    if (response) await visited.put(keyOf(request.url), response);
    await legacy.delete(request);
  }
  if (!(await legacy.keys()).length) await caches.delete(LEGACY);
  return ours.length > 0;
}
