// Format the planner's figures for people: "15 minutes", "43,000 requests a second", "3.75 GB".
// This mirrors redislab/choosing/formatting.py, and a test compares the results.

import { joinSentences, tr, trc, trn } from "./translate.js";

export const ANY = 1e12; // a limit that the reader hasn't set
const WORDS_FROM = 1e6; // the smallest number that is written with a word
const CLOSE_RATIO = 1.02; // below it, two texts may name the same amount, as "2 days" and "48 hours" do
const MAX_DECIMALS = 12;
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

/** @param {number} value */
const usualDecimals = (value) => Number(value < 99.95) + Number(value < 9.995);

/**
 * Format a number with at most three significant digits, or as an integer from 100 up.
 * @param {number} value
 * @param {number} [decimals] If given, round to that many instead, and use no word such as "million".
 * @returns {string}
 */
export function formatNumber(value, decimals) {
  if (value === Infinity) return tr("infinitely many");
  if (decimals === undefined && value >= WORDS_FROM) {
    // English has a word every three digits, and Chinese every four.
    const words = trc("a word or - for each power of ten", "- - - - - million - - billion - - trillion")
      .replace(/^\[EN\] /, "").split(" ");
    const at = words.findLastIndex((word, index) => word !== "-" && 10 ** (index + 1) <= value);
    return joinSentences([formatNumber(value / 10 ** (at + 1)), words[at]]);
  }
  const digits = decimals ?? usualDecimals(value);
  return (Math.floor(value * 10 ** digits + 0.5) / 10 ** digits).toLocaleString("en-US", { maximumFractionDigits: digits });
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
 * @param {number} [decimals] If given, the figure stays in `unit`, and is rounded to this many decimals.
 * @returns {string}
 */
export function formatFigure(value, unit, decimals) {
  const number = formatNumber(value, decimals);
  if (unit === "s") return decimals === undefined ? formatTime(value) : formatFigure(value, "seconds", decimals);
  if (unit === "GB") return decimals === undefined ? formatSize(value) : `${number} GB`;
  if (unit === "GB/s") return `${formatFigure(value, "GB", decimals)}/s`;
  if (unit === "/s") return tr("{number} requests a second", { number });
  if (unit === "money" || !unit) return number;
  if (unit === "writes" && value >= ANY) return tr("any number of writes");
  if (Object.hasOwn(counted, unit)) return counted[unit](value, number);
  return value === 1 ? `1 ${unit.slice(0, -1)}` : `${number} ${unit}`;
}

/**
 * Return the `decimals` that tell a figure from its limit, or undefined if the usual text does.
 * @param {number} figure
 * @param {number} most
 * @param {string} unit
 */
export function distinguishingDecimals(figure, most, unit) {
  const isSameText = formatFigure(figure, unit) === formatFigure(most, unit);
  if (most >= ANY || !(isSameText || figure < most * CLOSE_RATIO)) return undefined;
  let decimals = usualDecimals(most);
  while (decimals < MAX_DECIMALS && formatNumber(figure, decimals) === formatNumber(most, decimals)) decimals += 1;
  return decimals;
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
