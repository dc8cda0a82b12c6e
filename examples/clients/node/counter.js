// What the programs for ioredis and node-redis share: their arguments, addresses and loop.
import { argv, env, exit, stdin } from "node:process";
import { createInterface } from "node:readline";

export const deployment = argv[2];
export const recommended = argv[3] === "recommended";
export const url = env.REDIS_URL ?? "";
export const name = env.REDIS_SERVICE ?? "";
export const sentinels = addresses(env.REDIS_SENTINELS);
export const nodes = addresses(env.REDIS_NODES);

/**
 * Increment each key on standard input, and print the count or the error.
 * @param {(key: string) => Promise<number>} increment
 */
export async function count(increment) {
  for await (const key of createInterface({ input: stdin })) {
    try {
      console.log(await increment(key));
    } catch (error) {
      const { name, constructor, message } = /** @type {Error} */ (error);
      console.log(`${name === "Error" ? constructor.name : name}: ${message}`);
    }
  }
  exit();
}

function addresses(list = "") {
  return list.split(",").map((each) => {
    const [host, port] = each.split(":");
    return { host, port: Number(port) };
  });
}
