// How the worker starts Python and passes requests on, with stand-ins for Pyodide and the server.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { fresh, until, web } from "./modules.mjs";

const NAMES = ["library", "redislab", "wasm", "script", "lua", "more-library", "more-redislab", "catalog"];
const LOADER = "data:text/javascript,export const loadPyodide = () => globalThis.loadPyodide();";
// Node.js can't import a blob's address.
URL.createObjectURL = () => "data:text/javascript,export default null";

/** @param {{catalog?: object, missing?: string}} options */
async function start({ catalog, missing } = {}) {
  /** @type {{posted: any[], log: string[]}} */
  const { posted, log } = { posted: [], log: [] };
  const host = {
    defer: () => (/** @type {Uint8Array} */ bytes) => log.push(Buffer.from(bytes).toString()),
    enable_lua() {},
    use_catalog: (/** @type {string[]} */ ...given) => log.push(given.join(" ")),
    hear: (/** @type {string} */ request) => log.push(JSON.parse(request).do),
  };
  web.self = web;
  web.postMessage = (/** @type {unknown} */ message) => posted.push(message);
  web.fetch = async (/** @type {string} */ address) => {
    const name = address.split("/").at(-1) ?? "";
    return name === missing ? new Response("", { status: 404, statusText: "Not Found" }) : new Response(gzipSync(name));
  };
  web.loadPyodide = async () => {
    for (const name of ["pyodide.asm.wasm", "python_stdlib.zip"]) log.push(await (await web.fetch(`http://localhost/${name}`)).text());
    return { runPython() {}, FS: { writeFile() {} }, pyimport: () => host };
  };
  await fresh("worker.mjs");
  const files = { ...Object.fromEntries(NAMES.map((name) => [name, name])), loader: LOADER };
  web.onmessage({ data: { files, catalog, sizes: Object.fromEntries(NAMES.map((name) => [name, gzipSync(name).length])) } });
  return { posted, log };
}
const ask = (/** @type {string} */ action) => web.onmessage({ data: JSON.stringify({ do: action }) });

test("a lab starts with the first part of the archives, and a cell waits for the rest", async () => {
  const { posted, log } = await start();
  ask("open");
  await until(() => log.includes("open"));
  for (const action of ["run", "tell", "needs"]) ask(action);
  await until(() => log.includes("needs"));
  assert.deepEqual(log, ["wasm", "library", "open", "more-library", "more-redislab", "run", "tell", "needs"]);
  assert.ok(posted[0].loaded < posted[0].total && posted.at(-1).loaded === posted.at(-1).total);
});

test("Python gets the catalog of the page's language before any request", async () => {
  const { log } = await start({ catalog: { file: "catalog", language: "zh" } });
  ask("open");
  await until(() => log.includes("open"));
  assert.deepEqual(log.slice(2), ["zh catalog", "open"]);
});

test("a missing file is reported by its name", async () => {
  const { posted } = await start({ missing: "wasm" });
  await until(() => posted.some(({ type }) => type === "failed"));
  assert.equal(posted.find(({ type }) => type === "failed").text, "wasm: 404 Not Found");
});
