import assert from "node:assert/strict";
import { once } from "node:events";
import { env } from "node:process";
import { after, beforeEach, test } from "node:test";
import { Redis } from "ioredis";
import { buggyOptions, createApp, fixedOptions } from "./app.js";

assert.ok(env.REDISLAB_CONTROL_URL, "run the tests with: redislab up -- npm test");
const lab = new Redis(env.REDISLAB_CONTROL_URL);
beforeEach(() => lab.call("RESET"));
after(() => lab.disconnect());

/**
 * Cache a price, inject a fault, and check that the price can still be changed.
 * @param {object} redisOptions
 * @param {string} fault
 */
async function changePriceAfter(redisOptions, fault) {
  const server = createApp(redisOptions).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  async function send(method = "GET", body = "") {
    const response = await fetch(`http://127.0.0.1:${port}/apple`, { method, body: body || null });
    const text = await response.text();
    assert.ok(response.ok, text);
    return text;
  }
  try {
    await send("PUT", "3");
    assert.equal(await send(), "3");
    await lab.call(fault);
    await send("PUT", "4");
    assert.equal(await send(), "4");
  } finally {
    server.close().closeAllConnections();
  }
}

test("buggy: a price can't be changed after SWITCHOVER", async (t) => {
  const attempt = changePriceAfter(buggyOptions, "SWITCHOVER");
  await assert.rejects(attempt, /READONLY/);
  await attempt.catch((error) => t.diagnostic(error.message));
});

for (const fault of ["SWITCHOVER", "FAILOVER", "LOSE-REPLY"]) {
  test(`fixed: a price can be changed after ${fault}`, () => changePriceAfter(fixedOptions, fault));
}
