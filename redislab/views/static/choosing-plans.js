// Compute deployment plans from parsed rules, so that the planner works on a page without Python.
// This mirrors formulas.py, templates.py and plans.py in redislab/choosing, and a test compares
// the results. The texts of the rules arrive translated.

import { distinguishingDecimals, fill, formatFigure } from "./choosing-format.js";

/**
 * @typedef {number | string | any[]} Tree A formula: a number, a name, or [operation, ...arguments].
 * @typedef {Record<string, number>} Figures
 * @typedef {{name: string, down: string, lost: string}} FailureRule
 * @typedef {{figure: string, most: Tree, says: string, lesson: string, name?: string}} Limit
 * @typedef {{name: string, figure: number, most: number, unit: string, isAmount: boolean, decimals?: number}} Gauge A plan's figure beside its limit.
 *
 * @typedef {object} Mode Old recordings lack the optional keys.
 * @property {string} mode
 * @property {string} name
 * @property {string} minute
 * @property {string} [layout]
 * @property {boolean} [last_resort]
 * @property {[string, Tree][]} steps
 * @property {Record<string, string>} units
 * @property {Record<string, [string, string]>} why The reason and the lesson of each figure.
 * @property {[string, string][]} settings The figure and the directive of each timer.
 * @property {[string, string, Tree, Tree[]][]} [config] File, directive, condition and value.
 * @property {[Tree, string][]} [notes]
 *
 * @typedef {{modes: Mode[], limits: Limit[], failures?: FailureRule[]}} Rules
 * @typedef {ReturnType<typeof planMode>} Plan
 */

const TOLERANCE = 1e-9;

/** @type {Record<string, (...values: number[]) => number>} */
const OPERATIONS = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => (a === 0 && b === 0 ? 0 : a / b),
  ">": (a, b) => Number(a > b),
  "<": (a, b) => Number(a < b),
  min: Math.min,
  max: Math.max,
  ceil: Math.ceil,
  floor: Math.floor,
  sqrt: (a) => Math.sqrt(Math.max(0, a)),
};

/**
 * @param {Tree} tree
 * @param {Figures} figures
 * @returns {number}
 */
function evaluate(tree, figures) {
  if (typeof tree === "string") return figures[tree];
  if (typeof tree === "number") return tree;
  const [operation, ...operands] = tree;
  if (operation === "if") return evaluate(operands[evaluate(operands[0], figures) ? 1 : 2], figures);
  return OPERATIONS[operation](...operands.map((operand) => evaluate(operand, figures)));
}

/**
 * Return a mode's settings as {file: {directive: value}}.
 * @param {Mode} mode
 * @param {Figures} figures
 */
function configOf(mode, figures) {
  const lines = mode.config ?? mode.settings.map(([name, directive]) =>
    /** @type {[string, string, Tree, Tree[]]} */ (
      ["Settings", directive, 1, ["", ["*", name, directive.endsWith("lag") ? 1 : 1000]]]));
  /** @type {Record<string, Record<string, string>>} */
  const config = {};
  for (const [file, directive, when, parts] of lines) {
    if (!evaluate(when, figures)) continue;
    config[file] ??= {};
    config[file][directive] = parts
      .map((part, index) => (index % 2 ? Math.ceil(evaluate(part, figures) - TOLERANCE) : part))
      .join("");
  }
  return config;
}

/**
 * @param {Mode} mode
 * @param {Rules} rules
 * @param {Figures} needs
 */
function planMode(mode, rules, needs) {
  const figures = { ...needs };
  for (const [name, tree] of mode.steps) figures[name] = evaluate(tree, figures);
  const formatted = Object.fromEntries(
    Object.entries(figures).map(([name, value]) => [name, formatFigure(value, mode.units[name])]));
  const exceeded = rules.limits.find((limit) =>
    limit.figure in figures && figures[limit.figure] > evaluate(limit.most, figures) * (1 + TOLERANCE));
  /** @type {(limit: Limit | undefined) => Gauge | undefined} */
  const gauge = (limit) => limit && {
    name: limit.name ?? "", figure: figures[limit.figure], most: evaluate(limit.most, figures), unit: mode.units[limit.figure], isAmount: limit.says.includes("{figure}"),
  };
  const excess = gauge(exceeded);
  if (excess) excess.decimals = distinguishingDecimals(excess.figure, excess.most, excess.unit);
  return {
    mode: mode.mode,
    name: mode.name,
    isLastResort: Boolean(mode.last_resort),
    figures,
    formatted,
    exceeded: excess,
    price: gauge(rules.limits.find((limit) => limit.figure === "cost")),
    ruled_out: exceeded && excess ? fill(exceeded.says, {
      figure: formatFigure(excess.figure, excess.unit, excess.decimals),
      most: formatFigure(excess.most, excess.unit, excess.decimals),
    }) : "",
    lesson: exceeded ? (mode.why[exceeded.figure]?.[1] ?? exceeded.lesson) : "",
    minute: fill(mode.minute, formatted),
    layout: fill(mode.layout ?? "", formatted),
    settings: mode.settings.map(([name, directive]) => [directive, figures[name]]),
    failures: (rules.failures ?? []).map(({ name, down, lost }) =>
      /** @type {[string, number, number]} */ ([name, figures[down], figures[lost]])),
    config: configOf(mode, figures),
    notes: (mode.notes ?? []).filter(([when]) => evaluate(when, figures)).map(([, text]) => fill(text, formatted)),
  };
}

/**
 * Return the cheapest plan that fits, and a last resort only if no other does. The sort is stable,
 * so the simpler mode wins a tie.
 * @param {Plan[]} all
 * @returns {Plan | undefined}
 */
export function bestPlan(all) {
  return all.filter((plan) => !plan.ruled_out)
    .sort((a, b) => Number(a.isLastResort) - Number(b.isLastResort) || a.figures.cost - b.figures.cost)[0];
}

/** @type {(rules: Rules, needs: Figures) => Plan[]} Plans every mode. */
export const plans = (rules, needs) => rules.modes.map((mode) => planMode(mode, rules, needs));
