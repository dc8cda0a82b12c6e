// Numbers and axes for the views.

// Three significant digits and a unit: what a reader can take in at a glance.
function significant(/** @type {number} */ value) {
  if (value === 0) return "0";
  const magnitude = Math.abs(value);
  if (magnitude >= 100) return exact(value);
  return String(Number(value.toPrecision(3)));
}

const NUMBERS = new Intl.NumberFormat("en-US"); // toLocaleString would make one for each call
const exact = (/** @type {number} */ value) => NUMBERS.format(Math.round(value));

/**
 * For example "16,384" (exact), "16.4 k" (count), "16 KiB" (bytes), "250 ms" (seconds), "0.031" (ratio) and "2:05" (clock).
 * @type {Record<"exact" | "count" | "bytes" | "seconds" | "ratio" | "clock", (value: number) => string>}
 */
export const format = {
  exact,
  count: (value) =>
    value >= 1e6 ? `${significant(value / 1e6)} M`
      : value >= 1e4 ? `${significant(value / 1e3)} k`
        : significant(value),
  bytes(value) {
    const units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let unit = 0;
    let scaled = value;
    while (scaled >= 1023.5 && unit < units.length - 1) { // it would be written as 1,024
      scaled /= 1024;
      unit += 1;
    }
    return `${significant(scaled)} ${units[unit]}`;
  },
  seconds: (value) =>
    value !== 0 && Math.abs(value) < 0.0009995 ? `${significant(value * 1e6)} µs`
      : value !== 0 && Math.abs(value) < 0.9995 ? `${significant(value * 1e3)} ms`
        : `${value < 100 ? Number(value.toFixed(2)) : Math.round(value)} s`,
  ratio: (value) => (value < 1 ? value.toPrecision(2) : value.toFixed(1)),
  clock(seconds) { // like `clock_text` in incidents/debrief.py
    const whole = Math.abs(Math.round(seconds));
    return `${seconds < 0 && whole ? "−" : ""}${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, "0")}`;
  },
};

// Round numbers for an axis from zero to `top`: at most `many` steps of 1, 2 or 5 times 10^n, or,
// for bytes (`base` 2), of a power of two.
export function ticks(/** @type {number} */ top, many = 3, base = 10) {
  if (!(top > 0)) return [0];
  const power = base ** Math.floor(Math.log(top / many) / Math.log(base));
  const factors = base === 10 ? [1, 2, 5, 10] : [1, 2];
  const step = factors.map((factor) => factor * power).find((one) => top / one <= many) ?? base * power;
  const values = [];
  for (let value = 0; value <= top * 1.0001; value += step) values.push(value);
  return values;
}

export const path = (/** @type {number[][]} */ points) =>
  points.map(([x, y], at) => `${at ? "L" : "M"}${x.toFixed(1)},${y.toFixed(1)}`).join("");
