// A price service with a Redis cache: GET /apple returns a price, and PUT /apple changes it.
import { createServer } from "node:http";
import { env } from "node:process";
import { text } from "node:stream/consumers";
import { Redis } from "ioredis";

const { REDIS_URL } = env;
if (!REDIS_URL) throw new Error("REDIS_URL is not set");

// The bug: after a switchover, this connection stays on the old master, which is now a replica.
export const buggyOptions = {};

// The fix: on READONLY, connect again. The 2 tells ioredis to resend the command, too.
export const fixedOptions = {
  reconnectOnError: (/** @type {Error} */ error) => (error.message.includes("READONLY") ? 2 : false),
};

/** @param {object} redisOptions */
export function createApp(redisOptions) {
  const cache = new Redis(REDIS_URL, redisOptions);
  cache.on("error", (/** @type {Error} */ error) => console.warn(`Redis: ${error.message}`));
  const database = new Map();

  /** @param {import("node:http").IncomingMessage} request */
  async function handle(request) {
    const key = `price:${request.url}`;
    if (request.method === "PUT") {
      database.set(request.url, await text(request));
      await cache.del(key);
      return "saved";
    }
    let price = await cache.get(key);
    if (price === null) {
      price = database.get(request.url) ?? "unknown";
      await cache.set(key, price, "EX", 300);
    }
    return price;
  }

  return createServer((request, response) => {
    handle(request).then(
      (body) => response.end(body),
      (error) => response.writeHead(500).end(error.message),
    );
  }).on("close", () => cache.disconnect());
}
