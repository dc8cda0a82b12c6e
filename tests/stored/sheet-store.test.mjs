// A student's work, as the first page for sheets stored it in a browser, is still there.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { visit } from "../book/alive/browser.mjs";
import { ALIVE, web } from "../book/alive/modules.mjs";

/** @type {Record<string, string>} */
const storage = JSON.parse(
  readFileSync(new URL("files/sheets/browser-storage.json", import.meta.url), "utf8"),
);

await visit("<main></main>");
web.document.documentElement.dataset.content_root = "http://localhost/course/";
const store = await import(new URL("sheet-store.mjs", ALIVE).href);

test("a stored sheet is listed whole, and is saved under the same key again", () => {
  const [[key, text]] = Object.entries(storage);
  web.localStorage.setItem(key, text);
  const listed = store.list();
  assert.deepEqual(listed, [{ key, work: JSON.parse(text) }]);
  assert.equal(store.keyOf(listed[0].work), key);
});
