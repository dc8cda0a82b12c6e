// Makes links to games of incidents, in the format of redislab/views/core/links.py.

import { deflateSync } from "node:zlib";

/** @param {string[]} lines What the player has typed at the ops prompt, one line a second. */
export function gameLink(lines, { name = "oom", seed = 1, time = 60, kind = "incident" } = {}) {
  const steps = lines.map((line, index) => ({ at: 30 + index, do: "type", with: ["ops", line] }));
  const run = { version: 2, made: { name, seed }, until: time, steps };
  return `v1-${time}-${deflateSync(JSON.stringify({ kind, run })).toString("base64url")}`;
}
