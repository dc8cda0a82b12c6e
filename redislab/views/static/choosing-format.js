// Format the planner's figures for people: "15 minutes", "43,000 requests a second", "3.75 GB".
// This mirrors redislab/choosing/formatting.py, and a test compares the results.

import { joinSentences, tr, trc, trn } from "./translate.js";

export const ANY = 1e12; // a limit that the reader hasn't set
const WORDS_FROM = 1e6; // the smallest number that is written with a word
/** @type {[number, string][]} */
const TIME_UNITS = [[86400, "days"], [3600, "hours"], [60, "minutes"]];

/** @type {Record<string, (count: number, number: string) => string>} For each unit that is counted. */
const counted = {
  days: (count, number) => trn("{number} day", "{number} days", count, { number }),
  hours: (count, number) => trn("{number} hour", "{number} hours", count, { number }),
  minutes: (count, number) => trn("{number} minute", "{number} minutes", count, { number }),
  seconds: (count, number) => trn("{number} second", "{number} seconds", count, { number }),
  bytes: (count, number) => trn("{number} byte", "{number} bytes", count, { number }),
  cores: (count, number) => trn("{number} core", "{number} cores", count, { number }),
  keys: (count, number) => trn("{number} key", "{number} keys", count, { number }),
  masters: (count, number) => trn("{number} master", "{number} masters", count, { number }),
  nodes: (count, number) => trn("{number} node", "{number} nodes", count, { number }),
  people: (count, number) => trn("{number} person", "{number} people", count, { number }),
  processes: (count, number) => trn("{number} process", "{number} processes", count, { number }),
  proxies: (count, number) => trn("{number} proxy", "{number} proxies", count, { number }),
  replicas: (count, number) => trn("{number} replica", "{number} replicas", count, { number }),
  Sentinels: (count, number) => trn("{number} Sentinel", "{number} Sentinels", count, { number }),
  servers: (count, number) => trn("{number} server", "{number} servers", count, { number }),
  shards: (count, number) => trn("{number} shard", "{number} shards", count, { number }),
  writes: (count, number) => trn("{number} write", "{number} writes", count, { number }),
};

/**
 * Format a number with at most three significant digits, or as an integer from 100 up.
 * @param {number} value
 * @returns {string}
 */
export function formatNumber(value) {
  if (value === Infinity) return tr("infinitely many");
  if (value >= WORDS_FROM) {
    // English has a word every three digits, and Chinese every four.
    const words = trc("a word or - for each power of ten", "- - - - - million - - billion - - trillion")
      .replace(/^\[EN\] /, "").split(" ");
    const at = words.findLastIndex((word, index) => word !== "-" && 10 ** (index + 1) <= value);
    return joinSentences([formatNumber(value / 10 ** (at + 1)), words[at]]);
  }
  const digits = Number(value < 99.95) + Number(value < 9.995);
  return (Math.floor(value * 10 ** digits + 0.5) / 10 ** digits).toLocaleString("en-US");
}

/** @param {number} seconds */
function formatTime(seconds) {
  const [size, name] = TIME_UNITS.find(([length]) => seconds >= 2 * length) ?? [1, "seconds"];
  const count = seconds < 10 * size ? seconds / size : Math.floor(seconds / size + 0.5);
  const amount = formatNumber(count);
  return counted[name](amount === "1" ? 1 : count, amount);
}

/** @param {number} gigabytes */
function formatSize(gigabytes) {
  if (gigabytes >= 1000) return `${formatNumber(gigabytes / 1000)} TB`;
  return gigabytes >= 0.995 ? `${formatNumber(gigabytes)} GB` : `${formatNumber(gigabytes * 1000)} MB`;
}

/**
 * Format a figure with its unit.
 * @param {number} value
 * @param {string} unit
 */
export function formatFigure(value, unit) {
  if (unit === "s") return formatTime(value);
  if (unit === "GB") return formatSize(value);
  if (unit === "GB/s") return `${formatSize(value)}/s`;
  const number = formatNumber(value);
  if (unit === "/s") return tr("{number} requests a second", { number });
  if (unit === "money" || !unit) return number;
  if (unit === "writes" && value >= ANY) return tr("any number of writes");
  if (Object.hasOwn(counted, unit)) return counted[unit](value, number);
  return value === 1 ? `1 ${unit.slice(0, -1)}` : `${number} ${unit}`;
}

/**
 * Fill in the figures of a rule's text. Whether one needs spaces around it depends on its script.
 * @param {string} template
 * @param {Record<string, string>} figures
 */
export function fill(template, figures) {
  const parts = template.replaceAll(" {", "\0{").replaceAll("} ", "}\0").split("\0");
  return joinSentences(parts.map((part) => part.replace(/\{(\w+)\}/g, (_, name) => figures[name])));
}
