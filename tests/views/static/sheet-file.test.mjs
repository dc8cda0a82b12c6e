// How the website reads an exercise sheet (book/alive/sheet-file.mjs).

import assert from "node:assert/strict";
import { test } from "node:test";
import "./page.mjs"; // with the translations

const { readSheet, identityOf, rolesOf } = await import(new URL("../../../book/alive/sheet-file.mjs", import.meta.url).href);

const code = (/** @type {string} */ source, metadata = {}) => ({ cell_type: "code", source, metadata, outputs: ["old"] });
const SETUP = [code('student = "Zoë"\r\nseed = "s1"'), code('sheet = Sheet("shard", edition=2)')];
const textOf = (/** @type {object[]} */ cells, rest = {}) => JSON.stringify({ nbformat: 4, cells, ...rest });
const read = (/** @type {string | Uint8Array<ArrayBuffer>} */ content) => readSheet(new Blob([content]));

test("a sheet is read in UTF-8, without its outputs", async () => {
  const text = textOf(SETUP);
  for (const content of [text, `\ufeff${text}`]) {
    const notebook = await read(content);
    assert.deepEqual(identityOf(notebook), { sheet: "shard", edition: 2, student: "Zoë", seed: "s1" });
    assert.deepEqual([notebook.cells[0].source, notebook.cells[0].outputs], [['student = "Zoë"\n', 'seed = "s1"'], []]);
  }
  assert.equal(identityOf(await read(textOf(SETUP, { metadata: { redislab: { seed: 0 } } }))).seed, "0");
});

test("a sheet in another encoding is refused with the cause", async () => {
  for (const content of [Buffer.from(`\ufeff${textOf(SETUP)}`, "utf16le"), Buffer.from(textOf(SETUP), "latin1")]) {
    await assert.rejects(read(content), /is not UTF-8 text/);
  }
});

test("another file is refused with its reason", async () => {
  /** @type {[string, RegExp][]} */
  const cases = [
    [" ", /is empty/], ["%PDF", /is a PDF/], ["<html>", /web page/], ['{"cells": [', /ends too early/], ["{,}", /not valid JSON/],
    [textOf(SETUP, { nbformat: 3 }), /version 4/], [textOf([...SETUP, { source: 1 }]), /cell 3 is neither/], [textOf(Array(501).fill(SETUP[1])), /more than 500 cells/],
    [textOf([], { metadata: { redislab: { worlds: [] } } }), /is a lesson/], [textOf([], { metadata: { redislab: { sheet: "x" } } }), /has lost the cell/],
  ];
  for (const [content, reason] of cases) await assert.rejects(read(content), (/** @type {any} */ error) => reason.test(error.describe("f")));
});

test("the cell before a check is its answer, unless another is marked as that", async () => {
  const check = (/** @type {string} */ name) => code(`sheet.check("${name}", ${name})`);
  const cells = [...SETUP, code("a = 1", { nbgrader: { solution: true, grade_id: "a" } }), code("1"), check("a"), code("b = 1"), check("b"), check("c")];
  const roles = [...rolesOf(await read(textOf(cells))).values()].map((/** @type {any} */ { kind, question }) => `${kind} ${question}`.trim());
  assert.deepEqual(roles, ["setup", "setup", "answer a", "scratch", "check a", "answer b", "check b", "provided"]);
});
