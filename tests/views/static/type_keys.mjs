// Types keys into the figure of kind-keyslot.js, and prints the hash tag, slot and node that it shows for each.

import { readFileSync } from "node:fs";
import { draw, elementsIn, fire, framesOf, textsIn } from "./stage.mjs";

const { meta, keys } = JSON.parse(readFileSync(0, "utf8"));
const { stage } = await draw("keyslot", { frames: framesOf({}), meta });
const [input] = elementsIn(stage, "input");
process.stdout.write(JSON.stringify(keys.map((/** @type {string} */ key) => {
  input.value = key;
  fire(input, "input");
  const [slot, node] = textsIn(stage, "b");
  return [textsIn(stage, "mark").join(""), Number(slot), node];
})));
