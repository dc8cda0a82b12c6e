// What a page says if it was opened from a folder.

import assert from "node:assert/strict";
import { cases, load, texts, visit, window } from "./site.mjs";

cases(
  "a page blames the right cause",
  {
    "in a folder": ["file:///home/me/html/", /needs a web server/, 1],
    "on a server": ["https://book.test/", /Check your connection/, 0],
  },
  async (site, reason, notices) => {
    visit('<article class="bd-article"></article>', { site });
    await load("alive.js", "folder-notice.js");
    assert.match(window.redislabLabs.whyNotLoaded(), reason);
    assert.equal(texts(".lab-folder-notice code").length, notices);
  },
);
