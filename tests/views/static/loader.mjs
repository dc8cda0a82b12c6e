// Lets Node.js import the views' scripts, with code appended to those that a test observes.

import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

const STATIC = new URL("../../../redislab/views/static/", import.meta.url).href;

/** @type {(appended?: Record<string, string>) => (name: string) => Promise<any>} Call it once per process. */
export function scriptLoader(appended = {}) {
  registerHooks({
    load(url, context, next) {
      if (!url.startsWith(STATIC)) return next(url, context);
      const source = readFileSync(new URL(url), "utf8") + (appended[url.slice(STATIC.length)] ?? "");
      return { format: "module", source, shortCircuit: true };
    },
  });
  return (name) => import(STATIC + name);
}
