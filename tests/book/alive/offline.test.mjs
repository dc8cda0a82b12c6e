// The service worker, with caches and a server that are plain maps.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mock, test } from "node:test";
import { compileFunction } from "node:vm";
import { ALIVE, settle, web } from "./modules.mjs";

mock.timers.enable({ apis: ["setTimeout"] });

const SCRIPT = new URL("offline.js", ALIVE);
const startWorker = compileFunction(readFileSync(SCRIPT, "utf8"), [], { filename: SCRIPT.href });
const ROOT = "http://localhost/book/";
const VISITED = `redislab-visited ${ROOT}`;
const [OLD, NEW, PARTIAL] = [1, 2, 3].map((version) => `redislab-kept ${ROOT} ${version}`);
const [HASHED, OBSOLETE] = ["alive/a.0123456789ab.js", "alive/a.ba9876543210.js"];

/** @type {Map<string, Map<string, string>>} */
let stored;
/** @type {Record<string, string | number | Promise<never>> | null} Each file's text or status; null while offline. */
let server;
/** @type {string[]} The cache mode of each request that reached the server. */
let modes;
/** @type {Record<string, Function>} */
let listeners;
/** @type {string[]} */
let reloaded;

const urlOf = (/** @type {any} */ request) => request.url ?? request;
const responseOf = (/** @type {string | undefined} */ text) => (text === undefined ? undefined : new Response(text));
web.caches = {
  keys: async () => [...stored.keys()],
  has: async (/** @type {string} */ name) => stored.has(name),
  delete: async (/** @type {string} */ name) => stored.delete(name),
  match: async (/** @type {string} */ key, { cacheName = "" }) =>
    responseOf([...stored].find(([name, files]) => [name, ""].includes(cacheName) && files.has(key))?.[1].get(key)),
  async open(/** @type {string} */ name) {
    const files = stored.get(name) ?? new Map();
    stored.set(name, files);
    return {
      keys: async () => [...files.keys()].map((url) => ({ url })),
      match: async (/** @type {unknown} */ request) => responseOf(files.get(urlOf(request))),
      delete: async (/** @type {unknown} */ request) => files.delete(urlOf(request)),
      put: async (/** @type {string} */ key, /** @type {Response} */ response) => files.set(key, await response.text()),
    };
  },
};
web.fetch = async (/** @type {any} */ request, { cache = request.cache } = {}) => {
  if (!server) throw new TypeError("offline");
  modes.push(cache);
  const found = await server[urlOf(request).slice(ROOT.length).split("?")[0]] ?? 404;
  return typeof found === "number" ? new Response("error", { status: found }) : new Response(found);
};

/** @type {(files: typeof server, caches?: Record<string, Record<string, string>>) => void} */
function start(files, caches = {}) {
  [server, modes, listeners, reloaded] = [files, [], {}, []];
  stored = new Map(Object.entries(caches).map(([name, each]) => [name, new Map(Object.entries(each).map(([path, text]) => [new URL(path, ROOT).href, text]))]));
  const windows = ["visible", "hidden"].map((state) => ({ visibilityState: state, navigate: async () => reloaded.push(state) }));
  web.self = {
    registration: { scope: ROOT }, skipWaiting() {}, clients: { claim() {}, matchAll: () => windows },
    addEventListener: (/** @type {string} */ type, /** @type {Function} */ listener) => { listeners[type] = listener; },
  };
  startWorker();
}

/** @type {(type: string, properties?: object) => Promise<Response | undefined>} */
async function dispatch(type, properties = {}) {
  /** @type {Promise<unknown>[]} */
  const jobs = [];
  let answer;
  listeners[type]({ ...properties, waitUntil: (/** @type {any} */ job) => jobs.push(job), respondWith: (/** @type {any} */ given) => { answer = given; } });
  const response = await answer;
  await Promise.all(jobs);
  return response;
}
/** @type {(path: string, options?: {mode?: string} & Pick<RequestInit, "cache" | "method">, client?: string) => Promise<Response | undefined>} */
function request(path, { mode = "cors", ...options } = {}, client = "tab") {
  const made = Object.defineProperty(new Request(new URL(path, ROOT), options), "mode", { value: mode });
  return dispatch("fetch", { request: made, clientId: client, resultingClientId: client });
}
/** @type {(...given: Parameters<typeof request>) => Promise<string | undefined>} */
const get = async (...given) => (await request(...given))?.text();
const PAGE = { mode: "navigate" };
const filesIn = (name = VISITED) => [...stored.get(name)?.keys() ?? []].map((url) => url.replace(ROOT, ""));

test("the worker answers only the book's own GET requests, and leaves downloads alone", async () => {
  start({ a: "new" });
  const others = [get("/elsewhere"), get("building.json"), get("a", { method: "POST" }), get("a", { cache: "no-store" })];
  assert.deepEqual([await Promise.all(others), await get("a", { ...PAGE, cache: "no-store" })], [Array(4).fill(undefined), "new"]);
});

test("online, the server's answer counts and is stored, and only versioned files may come from the HTTP cache", async () => {
  start({ "": "front", a: "new", [HASHED]: "code" }, { [VISITED]: { a: "old", gone: "old" } });
  await dispatch("install");
  assert.equal((await request("a"))?.headers.get("Cache-Control"), "no-cache");
  assert.deepEqual([await get("a?v=1"), await get(HASHED), await get(HASHED), (await request("gone"))?.status], ["new", "code", "code", 404]);
  assert.deepEqual(modes, ["no-cache", "no-cache", "default", "default", "no-cache"]);
  server = null;
  assert.deepEqual([await get("a?q"), await get("./"), await get("gone")], ["new", "front", "old"]);
  await assert.rejects(get("never"), /offline/);
});

test("a server that fails or hangs counts as none", async () => {
  start({ a: 500, b: 499, c: 503, d: new Promise(() => {}) }, { [VISITED]: { a: "old", b: "old", d: "old" } });
  assert.deepEqual([await get("a"), await get("b"), (await request("c"))?.status], ["old", "error", 503]);
  const hanging = get("d");
  await settle();
  mock.timers.tick(5000);
  assert.equal(await hanging, "old");
});

test("offline, a page comes from the newest complete download, and keeps that version's scripts", async () => {
  const book = (/** @type {string} */ text) => ({ "book.json": "", page: text, script: text });
  start(null, { [OLD]: book("old"), [NEW]: book("kept"), [PARTIAL]: { page: "partial" }, [VISITED]: book("visited") });
  assert.deepEqual([await get("page", PAGE), await get("script", {}, "other tab")], ["kept", "kept"]);
  server = { page: "live", script: "live", extra: "live" };
  assert.deepEqual([await get("script"), await get("extra"), await get("script", {}, "other tab"), await get("page", PAGE)], ["kept", "live", "live", "live"]);
});

test("offline, a page is found without its ending or its folder's slash", async () => {
  start(null, { [VISITED]: { "zh/index.html": "folder", "a.html": "page" } });
  assert.deepEqual([(await request("zh", PAGE))?.headers.get("Location"), await get("a", PAGE)], [`${ROOT}zh/`, "page"]);
  await assert.rejects(get("a"), /offline/);
});

test("a new list of the labs' files removes those that it no longer names", async () => {
  start({ a: "", "alive/alive.json": HASHED }, { [VISITED]: { [HASHED]: "", [OBSOLETE]: "" } });
  await get("a");
  assert.deepEqual(filesIn(), [HASHED, OBSOLETE, "a"]);
  await get("alive/alive.json");
  assert.deepEqual(filesIn(), [HASHED, "a", "alive/alive.json"]);
});

test("a page can have files stored, and hears how many are not available", async () => {
  start({ a: "new", [OBSOLETE]: "" }, { [VISITED]: { [HASHED]: "", a: "old" } });
  const postMessage = mock.fn();
  await dispatch("message", { data: { keep: [HASHED, "missing", "a", OBSOLETE].map((path) => ROOT + path) }, ports: [{ postMessage }] });
  assert.deepEqual(postMessage.mock.calls.map((call) => Object.values(call.arguments[0])), [[1, 4, 0], [2, 4, 1], [3, 4, 1], [4, 4, 1]]);
  assert.deepEqual([modes, stored.get(VISITED)?.get(`${ROOT}a`)], [["no-cache", "no-cache", "force-cache"], "new"]);
});

test("the first version's files are taken over, and only then is the visible page reloaded", async () => {
  const LEGACY = "redislab-book";
  for (const [legacy, visited, names] of /** @type {[Record<string, string> | null, string[], string[]][]} */ ([
    [null, [], []], [{ "/other": "" }, [], [LEGACY, VISITED]], [{ "a?v=1": "" }, ["a"], [VISITED]],
    [{ "objects.inv": "", "/other": "" }, ["objects.inv"], [LEGACY, VISITED, `redislab-kept ${ROOT} legacy`]],
  ])) {
    start({}, legacy ? { [LEGACY]: legacy } : {});
    await dispatch("activate");
    assert.deepEqual([filesIn(), [...stored.keys()], reloaded], [visited, names, visited.length ? ["visible"] : []]);
  }
});
