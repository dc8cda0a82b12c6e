// Keeping the book on a device, and keeping the browser's own cache current. The server and the caches are in memory.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { all, cases, fire, load, notify, one, press, requested, settle, SITE, texts, until, visit, window } from "./site.mjs";

const FILES = { "a.js": "a", "b.js": "b", "index.html": "page" };
const UPDATED = { ...FILES, "b.js": "new b" };
const PLACE = '<p class="lab-keep"></p>';
const COMPLETE = "All of it is here. It opens at the same address, also without a network.";
const EARLIER = "Without a network you get the earlier version of the book, which is complete.";
const REMOVE = "Remove it from this device";
const status = () => one(".lab-keep-status").textContent;

/** A browser's caches and service worker, and the server that it talks to. */
class Device {
  /** @type {Map<string, Map<string, Response>>} */
  caches = new Map();
  /** @type {Record<string, () => Response>} What the server sends instead of a file. */
  faults = {};
  /** @type {string[]} */
  fetched = [];
  /** @type {Record<string, string>} */
  files = {};
  manifest = {};
  room = Infinity;
  registrations = 0;
  changes = 0;
  isChanging = false;
  /** @type {any} */
  serviceWorker = { register: async () => { this.registrations += 1; }, ready: Promise.resolve({ active: {} }) };

  constructor(files = /** @type {Record<string, string>} */ (FILES)) { this.publish("1", files); }

  /** @param {string} version @param {Record<string, string>} files */
  publish(version, files, bytes = 2e6) {
    const checksum = (/** @type {string} */ text) => (text === "unlisted" ? null : createHash("sha256").update(text).digest("hex").slice(0, 16));
    const contents = Object.fromEntries(Object.entries(files).map(([name, text]) => [name, { bytes, sha256: checksum(text) }]));
    Object.assign(this, { files, fetched: [], manifest: { version, bytes: bytes * Object.keys(files).length, contents } });
  }

  get versions() { return [...this.caches.keys()].map((name) => name.split(" ").at(-1)); }

  async open({ body = PLACE, site = SITE, saveData = false, wasted = "" } = {}) {
    const match = async (/** @type {any[]} */ ...[address, { cacheName }]) => this.caches.get(cacheName)?.get(address)?.clone();
    const open = async (/** @type {string} */ cacheName) => {
      const cache = this.caches.get(cacheName) ?? new Map();
      this.caches.set(cacheName, cache);
      const put = async (/** @type {any[]} */ ...[address, response]) => {
        if (cache.size >= this.room) throw new DOMException("full", "QuotaExceededError");
        cache.set(address, response);
      };
      return { put, match: (/** @type {string} */ address) => match(address, { cacheName }) };
    };
    const request = (/** @type {any[]} */ ...[, change]) => {
      this.changes += 1;
      this.isChanging = true;
      return change().finally(() => { this.isChanging = false; });
    };
    const fetch = async (/** @type {string} */ address) => {
      const name = address.slice(site.length);
      if (name !== "book.json") this.fetched.push(name);
      return this.faults[name]?.() ?? (name === "book.json" ? Response.json(this.manifest) : new Response(this.files[name]));
    };
    visit(body, { site, globals: {
      fetch, navigator: { serviceWorker: this.serviceWorker, locks: { request }, connection: { saveData } },
      caches: { open, match, keys: async () => [...this.caches.keys()], delete: async (/** @type {string} */ name) => this.caches.delete(name) },
    } });
    if (wasted) window.sessionStorage.setItem(`redislab-wasted ${site}`, wasted);
    await load("keep.js");
    await this.idle();
    return this;
  }

  async idle() {
    await until(() => !this.isChanging);
    await settle();
  }

  async keep() {
    await press(texts("button")[0]);
    await this.idle();
    return this;
  }
}

const kept = async (options = {}) => (await new Device().open(options)).keep();
const offline = () => { throw new TypeError("offline"); };
const missing = () => new Response("", { status: 404 });

test("the book is downloaded on request, and can be removed", async () => {
  const device = await new Device().open();
  assert.deepEqual([texts("button"), status(), device.fetched], [["Keep the book on this device (6 MB)"], "", []]);
  /** @type {string[]} */
  const progress = [];
  new window.MutationObserver(() => progress.push(status())).observe(one(".lab-keep-status"), { childList: true });
  await device.keep();
  assert.deepEqual([texts("button"), status(), device.fetched.sort(), all("[disabled]").length], [[REMOVE], COMPLETE, Object.keys(FILES), 0]);
  assert.ok(progress.includes("Downloading the book: 100%"));
  device.caches.set(`redislab-visited ${SITE}`, new Map()).set("another site", new Map());
  await press(REMOVE);
  assert.deepEqual([[...device.caches.keys()], status(), texts("button").length], [["another site"], "", 1]);
});

test("a small download counts as 1 MB", async () => {
  const device = new Device();
  device.publish("1", FILES, 10);
  await device.open();
  assert.match(texts("button")[0], /\(1 MB\)/);
});

cases("a failed download names", {
  "an error of the server": [{ "b.js": missing }, "1 of 3 files could not be stored: b.js (HTTP 404).", null],
  "a lost connection": [{ "b.js": offline }, "1 of 3 files could not be stored: b.js (no connection).", null],
  "a wrong file, which isn't retried unasked": [
    { "b.js": () => new Response("other"), "a.js": missing }, "2 of 3 files could not be stored: a.js (HTTP 404), b.js (the server sent a different version).", "1"],
}, async (faults, problem, wasted) => {
  const device = await Object.assign(new Device(), { faults }).open();
  await device.keep();
  assert.deepEqual([status(), texts("button")], [`${problem} The book on this device is incomplete.`, ["Keep the book: try again", REMOVE]]);
  assert.equal(window.sessionStorage.getItem(`redislab-wasted ${SITE}`), wasted);
  Object.assign(device, { faults: {}, fetched: [] });
  await device.keep();
  assert.deepEqual([status(), device.fetched.sort()], [COMPLETE, Object.keys(faults).sort()]);
});

test("a full device ends the download, and only three failures are named", async () => {
  const device = new Device(Object.fromEntries([..."abcdefghi"].map((name) => [name, name])));
  await Object.assign(device, { room: 0, faults: { d: missing } }).open();
  await device.keep();
  assert.match(status(), /^9 of 9 files could not be stored: (. \(no room on this device\), ){3}and 6 more\./);
  assert.ok(!device.fetched.includes("i"));
  assert.equal(window.sessionStorage.getItem(`redislab-wasted ${SITE}`), "1");
});

test("a page that the host has changed is accepted, and a file without a checksum is always fetched", async () => {
  const files = { ...FILES, "c.js": "unlisted" };
  const device = await Object.assign(new Device(files), { faults: { "index.html": () => new Response("with a script") } }).open();
  await device.keep();
  assert.equal(status(), COMPLETE);
  device.publish("2", files);
  await device.open({ saveData: true });
  assert.equal(texts("button")[0], "Keep the book up to date (2 MB)");
  await device.keep();
  assert.deepEqual(device.fetched.sort(), ["c.js", "index.html"]);
});

cases("a kept book is updated unasked", {
  "on its page": [{}, true], "on any other page": [{ body: "" }, true], "after another version was wasted": [{ wasted: "0" }, true],
  "not after this one was": [{ wasted: "2" }, false], "not if the reader saves data": [{ saveData: true }, false], "not on this machine": [{ site: "http://localhost/" }, false],
}, async (options, isUpdated) => {
  const device = await kept({ site: options.site });
  device.publish("2", UPDATED);
  await device.open(options);
  assert.deepEqual([device.versions, device.fetched], isUpdated ? [["2"], ["b.js"]] : [["1"], []]);
  if (!isUpdated) assert.deepEqual([status(), texts("button")], [EARLIER, ["Keep the book up to date (2 MB)", REMOVE]]);
});

test("a current book is left alone", async () => {
  const device = await (await kept()).open();
  assert.deepEqual([status(), device.changes], [COMPLETE, 1]);
});

test("a failed update keeps the complete book, and no older fragment", async () => {
  const device = Object.assign(await kept(), { faults: { "b.js": offline } });
  for (const version of ["2", "3"]) {
    device.publish(version, UPDATED);
    await device.open();
    assert.deepEqual([device.versions, status().endsWith(EARLIER)], [["1", version], true]);
  }
});

cases("the button is disabled without the manifest", { offline: [offline, "no connection"], missing: [missing, "HTTP 404"] }, async (fault, reason) => {
  await Object.assign(new Device(), { faults: { "book.json": fault } }).open();
  assert.deepEqual([status(), all("[disabled]").length], [`The book cannot be kept now: book.json did not load (${reason}).`, 1]);
});

cases("a browser that can't keep the book says why", { "private window": [true, /private window/], "plain http": [false, /plain http/] }, async (isSecureContext, reason) => {
  visit(PLACE, { globals: { isSecureContext, navigator: { serviceWorker: {} } } });
  await load("keep.js");
  assert.match(status(), reason);
  assert.equal(await window.redislabOffline.store(["a"]), false);
});

cases("a worker that can't be registered", { "is used if it is there": [{}, COMPLETE], "is reported otherwise": [null, "The book could not be stored: Refused."] }, async (controller, expected) => {
  const device = new Device();
  Object.assign(device.serviceWorker, { controller, register: () => Promise.reject(new Error("Refused.")) });
  await (await device.open()).keep();
  assert.equal(status(), expected);
});

cases("the worker is installed unasked", { "on a website": [SITE, 1], "not on this machine": ["http://127.0.0.1/", 0] }, async (site, count) => {
  const device = await new Device().open({ site });
  fire(window, "load");
  assert.equal(device.registrations, count);
});

cases("storing files reports the worker's last message", { "all stored": [0, true], "one failed": [1, false] }, async (failed, expected) => {
  const device = await new Device().open();
  (await device.serviceWorker.ready).active.postMessage = (/** @type {any[]} */ ...[{ keep }, [port]]) => {
    port.postMessage({ done: 1, total: keep.length, failed: 1 - failed });
    port.postMessage({ done: 2, total: keep.length, failed });
    port.close();
  };
  assert.equal(await window.redislabOffline.store(["a", "b"]), expected);
});

const CHECKED = `redislab-checked ${SITE}`;
const cached = (name = "old.css", fields = {}) => ({ name: SITE + name, transferSize: 0, decodedBodySize: 9, initiatorType: "link", ...fields });
const fresh = (name = "fresh.css") => cached(name, { transferSize: 9 });
// The site is at version 2, in which the files named "old" have changed.
cases("without a worker", {
  "a page that used an outdated file is reloaded": [[fresh(), cached("same.css"), cached()], {}, { "old.css": "2", "same.css": "2", "fresh.css": "2" }, 1],
  "an unchanged file needs no reload": [[cached("same.css")], {}, { "same.css": "2" }, 0],
  "nor does one that a script has fetched": [[cached("old.json", { initiatorType: "fetch" })], {}, { "old.json": "2" }, 0],
  "nor one of another page": [[cached("same.css"), fresh("old.css")], { "old.css": "1", "old.js": "1" }, { "old.css": "2", "old.js": "2", "same.css": "2" }, 0],
  "a file is checked once for each version": [[cached()], { "old.css": "2" }, { "old.css": "2" }, 0],
  "files from the network are only noted": [[fresh(), cached("old.css", { decodedBodySize: 0 })], {}, { "fresh.css": "", "old.css": "" }, 0],
  "checksums, labs and other sites are skipped": [[cached("old.css?v=1"), cached("alive/old.js"), cached("", { name: "https://other.test/old.css" })], {}, {}, 0],
  "a search isn't noted": [[cached("old.html?q=a")], {}, {}, 1],
}, async (entries, before, after, reloads) => {
  const addressed = (/** @type {object} */ versions) => Object.fromEntries(Object.entries(versions).map(([name, version]) => [SITE + name, version]));
  await loadWithCache(entries, { [CHECKED]: addressed(before) });
  assert.deepEqual([JSON.parse(window.localStorage.getItem(CHECKED)), requested("reload").length], [addressed(after), reloads]);
});

test("with a worker, nothing is revalidated", async () => {
  await loadWithCache([cached()], {}, {});
  assert.deepEqual(requested("reload"), []);
});

/** @param {object[]} entries @param {Record<string, unknown>} stored @param {object} [controller] */
async function loadWithCache(entries, stored, controller) {
  const fetch = async (/** @type {any[]} */ ...[address, { cache }]) => ({ json: async () => ({ version: "2" }), text: async () => (address.includes("old") ? cache : "") });
  visit("", { stored, globals: { fetch, navigator: { serviceWorker: { controller } } }, timings: { resource: entries } });
  await load("revalidate.js");
  fire(window, "load");
  await settle();
  notify("performance", null);
}

cases("a file that a page offers is fetched, so that the service worker can answer", {
  "under its own name": ["", undefined, ["a b.yml"], []],
  "under the link's name": ["c.yml", undefined, ["c.yml"], []],
  "or there is no copy": ["", offline, [], ["a b.yml could not be downloaded: no connection."]],
  "or the server lacks it": ["", missing, [], ["a b.yml could not be downloaded: HTTP 404."]],
}, async (name, fault, files, messages) => {
  const device = await Object.assign(new Device(), { faults: { "files/a%20b.yml": fault } })
    .open({ body: `<a download="${name}" href="${SITE}files/a%20b.yml"><b></b></a>` });
  /** @type {string[][]} */
  const [saved, shown] = [[], []];
  window.alert = (/** @type {string} */ text) => shown.push(text);
  const { click } = window.HTMLAnchorElement.prototype;
  window.HTMLAnchorElement.prototype.click = function save() { saved.push(this.download); };
  assert.equal(fire(one("b"), "click").defaultPrevented, true);
  await until(() => saved.length + shown.length);
  window.HTMLAnchorElement.prototype.click = click;
  assert.deepEqual([device.fetched, saved, shown], [["files/a%20b.yml"], files, messages]);
});
