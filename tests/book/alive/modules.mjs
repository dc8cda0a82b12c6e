// Imports the scripts of book/alive, which the website's build would bundle with their npm packages.

import { registerHooks } from "node:module";
import { setImmediate } from "node:timers/promises";

export const ALIVE = new URL("../../../book/alive/", import.meta.url);
/** Where `make lint` installs the packages of book/alive/package.json. */
export const PACKAGES = new URL("../../../_build/lint/node_modules/", import.meta.url);
/** @type {any} */
export const web = globalThis;

let copies = 0;

/** @type {(name: string) => Promise<any>} Imports a new copy of a module, as a new page would. */
export const fresh = (name) => import(new URL(`${name}?${copies += 1}`, ALIVE).href);

/** Lets the modules that are imported from now on find their npm packages. */
export function findPackages() {
  registerHooks({
    resolve(name, context, next) {
      const isOurImport = /^[@a-z][^:]*$/.test(name) && !context.parentURL?.includes("node_modules");
      return next(name, isOurImport ? { ...context, parentURL: PACKAGES.href } : context);
    },
  });
}

/** Lets everything happen that waits only for other promises. */
export async function settle() {
  for (let turn = 0; turn < 3; turn += 1) await setImmediate();
}

/** @param {() => unknown} condition */
export async function until(condition) {
  const deadline = performance.now() + 20_000;
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(`never true: ${condition}`);
    await setImmediate();
  }
}
