// Prints the totals that a view shows below the last frame of the recording on the standard input.

import { readFileSync } from "node:fs";
import { draw } from "./stage.mjs";

const recording = JSON.parse(readFileSync(0, "utf8"));
console.log(JSON.stringify((await draw(recording.kind, recording)).totals));
