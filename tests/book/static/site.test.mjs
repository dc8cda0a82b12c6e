// Runs this folder's `*.cases.mjs` in one process, because loading the document's library costs more than their tests.
// Each of them also runs by itself: `node tests/book/static/present.cases.mjs`.

import { readdirSync } from "node:fs";

const names = readdirSync(new URL(".", import.meta.url)).filter((name) => name.endsWith(".cases.mjs"));
for (const name of names.sort()) await import(`./${name}`);
