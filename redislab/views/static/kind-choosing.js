// The deployment planner: the verdict, the main needs and the modes. The other needs and one mode's plan are folded.
// The page computes the plans itself. With a kernel, it also sends the needs to Python.
//
// meta: {rules, needs}, with the rules as `Rules.to_plain` returns them.

import { formatFigure, formatNumber } from "./choosing-format.js";
import { inputText, parseQuantity } from "./choosing-input.js";
import { modeCards } from "./choosing-modes.js";
import { bestPlan, plans } from "./choosing-plans.js";
import { html, useStyle } from "./dom.js";
import { joinList, joinSentences, tr, trc } from "./translate.js";

useStyle("choosing.css");

const MAIN_NEEDS = ["data_gb", "writes", "outage_s", "lost_writes"]; // they decide most cases
const SIZING_NEEDS = ["data_year_gb", "reads", "server_gb", "server_cores", "server_price"]; // folded, but every cost depends on them

/**
 * @typedef {import("./choosing-plans.js").Plan} Plan
 * @typedef {import("./choosing-plans.js").Figures} Figures
 * @typedef {{name: string, asks: string, unit: string, from: number, zero?: boolean,
 *   whole?: boolean, hint?: string, group?: string}} Need
 * @typedef {import("./choosing-plans.js").Rules & {needs: Need[], lessons: Record<string, string>}} Rules
 * @typedef {{meta: {rules: Rules, needs: Figures}}} Recording
 */

/** @param {string} text */
const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/**
 * Format a number of lost writes, rounded up to whole writes.
 * @param {number} lost
 */
const formatLost = (lost) => formatNumber(Math.max(0, Math.ceil(lost - 1e-6)));

/**
 * Build the input for one need.
 * @param {Need} need
 * @param {(value: number | null) => void} onInput Gets null while the text is invalid.
 * @param {() => number | undefined} base Returns the amount that "2x" refers to, if there is one.
 */
function createField(need, onInput, base) {
  const isSwitch = need.unit === "yes/no";
  // A page may show several planners, possibly from separate copies of this module.
  const id = `rl-need-${Math.random().toString(36).slice(2)}`;
  const note = html("span", { id, class: "rl-planner-note", "aria-live": "polite" }, need.hint ?? "");
  const input = isSwitch
    ? html("select", {}, html("option", { value: "0" }, trc("planner", "No")), html("option", { value: "1" }, trc("planner", "Yes")))
    : html("input", { type: "text", autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  input.dataset.need = need.name;
  input.setAttribute("aria-describedby", id);
  /** @type {number | null} */
  let value = null;
  let isTyped = false;

  function read() {
    const amount = parseQuantity(input.value, need.unit, base());
    if (amount === 0 && need.from > 0 && !need.zero) throw new RangeError(tr("The value must be more than zero."));
    if (need.whole && !Number.isInteger(amount)) throw new RangeError(tr("The value must be a whole number."));
    return amount;
  }

  function onTyping() {
    isTyped = true;
    try {
      value = read();
      note.textContent = isSwitch ? need.hint ?? "" : `= ${formatFigure(value, need.unit)}`;
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      value = null;
      note.textContent = error.message;
    }
    input.setAttribute("aria-invalid", String(value === null));
    onInput(value);
  }
  // An input method's unfinished spelling isn't a value yet.
  input.addEventListener("input", (event) => { if (!(/** @type {InputEvent} */ (event).isComposing)) onTyping(); });
  input.addEventListener("compositionend", onTyping);

  return {
    need,
    element: html("div", { class: "rl-planner-field" }, html("label", {}, capitalize(need.asks), input), note),
    isInvalid: () => value === null,
    /** Read the reader's text again, because its base has changed. */
    reread() { if (isTyped) onTyping(); },
    /** Show a value from Python, but keep the reader's own spelling and unfinished typing. */
    set(/** @type {number} */ amount) {
      if (amount === value || input.matches(":focus, [aria-invalid=true]")) return;
      value = amount;
      // An amount that equals its base follows it, or a folded field would silently keep the old size.
      isTyped = amount === base();
      input.value = isTyped ? "1x" : inputText(amount, need.unit);
      note.textContent = need.hint ?? "";
    },
  };
}

/**
 * Return the parts of a sentence that links to a lesson on the website. Elsewhere, it only names it.
 * @param {string} number
 * @param {Rules} rules
 */
function seeLesson(number, { lessons }) {
  const root = document.documentElement.dataset.content_root;
  const lesson = tr("lesson {number}", { number });
  const sentence = trc("planner", "See {lesson}.", { lesson });
  if (root === undefined || !lessons[number]) return [sentence];
  const [before, after] = sentence.split(lesson);
  return [before, html("a", { href: `${root}notebooks/${lessons[number]}.html` }, lesson), after];
}

/**
 * @param {Plan} plan
 */
function failureTable({ failures, figures }) {
  /** @type {Plan["failures"]} */
  const rows = failures.length ? failures : [[tr("Worst case"), figures.down_s, figures.lost]];
  const headings = [trc("planner", "Failure"), tr("Outage, up to"), tr("Writes lost, up to")];
  return html("table", {},
    html("thead", {}, html("tr", {}, headings.map((heading) => html("th", { scope: "col" }, heading)))),
    html("tbody", {}, rows.map(([name, seconds, lost]) => html("tr", {},
      html("th", { scope: "row" }, name),
      html("td", {}, formatFigure(seconds, "s")),
      html("td", {}, formatLost(lost))))));
}

/**
 * Build the details of a plan.
 * @param {Plan} plan
 * @param {Rules} rules
 */
function planDetails(plan, rules) {
  const layout = joinSentences([plan.layout, tr("Redis needs up to {memory} per server.", { memory: plan.formatted.memory_gb })]);
  const about = html("p", {}, html("b", {}, plan.name), " ", layout);
  const failures = [failureTable(plan), html("p", {}, plan.minute)];
  if (plan.ruled_out) {
    const reason = html("p", {}, plan.ruled_out, plan.lesson ? [" ", ...seeLesson(plan.lesson, rules)] : null);
    return [html("div", {}, about, reason), html("div", {}, failures)];
  }
  const notes = plan.notes.length ? html("ul", {}, plan.notes.map((note) => html("li", {}, note))) : null;
  const files = Object.entries(plan.config).map(([file, directives]) => {
    const lines = Object.entries(directives).map(([name, value]) => `${name}${name.endsWith("=") ? "" : " "}${value}`);
    return html("figure", {}, html("figcaption", {}, file), html("pre", {}, lines.join("\n")));
  });
  return [html("div", {}, about, failures, notes), html("div", {}, files)];
}

/**
 * When nothing fits, say which single limit the reader could raise, and how far.
 * @param {Plan[]} all
 * @param {Rules} rules
 * @param {Figures} needs
 */
function compromiseText(all, rules, needs) {
  for (const [name, figure] of [["budget", "cost"], ["lost_writes", "lost"], ["outage_s", "down_s"]]) {
    const need = rules.needs.find((each) => each.name === name);
    if (!need) continue;
    const amounts = all.map(({ figures }) => Math.ceil(figures[figure] - 1e-6)).filter(Number.isFinite);
    for (const amount of amounts.sort((a, b) => a - b)) {
      // Plan again, because the timers and the number of replicas depend on the limits.
      const plan = bestPlan(plans(rules, { ...needs, [name]: amount }));
      if (!plan) continue;
      const advice = tr("{mode} would fit if “{field}” were {amount}.",
        { mode: plan.name, field: capitalize(need.asks), amount: inputText(amount, need.unit) });
      const costly = figure === "lost" ? plan.failures.filter(([, , lost]) => lost > needs[name]) : [];
      if (costly.length !== 1) return advice;
      return joinSentences([advice, tr("Only one failure exceeds your limit: {failure}.", { failure: costly[0][0].toLowerCase() })]);
    }
  }
  return tr("Each mode below names the limit that rules it out.");
}

/**
 * Return the headline and the explanation of the verdict.
 * @param {Plan[]} all
 * @param {Rules} rules
 * @param {Figures} needs
 */
function verdictText(all, rules, needs) {
  const best = bestPlan(all);
  if (!best) return [tr("No mode meets all your limits"), compromiseText(all, rules, needs)];
  const { servers, down_s: outage } = best.formatted;
  const isCheapest = all.every((plan) => plan.ruled_out || plan.figures.cost >= best.figures.cost);
  const price = isCheapest
    ? tr("The cheapest fit, with {servers}.", { servers })
    : tr("The cheapest fit without twemproxy, with {servers}.", { servers });
  const failure = best.figures.store === 0
    ? tr("A failure stops writes for up to {outage}.", { outage })
    : tr("A failure stops writes for up to {outage} and loses up to {lost} acknowledged writes.", { outage, lost: formatLost(best.figures.lost) });
  return [tr("Recommended: {mode}", { mode: best.name }), joinSentences([price, failure])];
}

/** @type {(rules: Rules, needs: Figures) => string} Say what the plans' sizes and costs assume. */
function assumptionsText(rules, needs) {
  // Like the plans, this never lets the data shrink.
  /** @type {Figures} */
  const planned = { ...needs, data_year_gb: Math.max(needs.data_gb, needs.data_year_gb) };
  const values = rules.needs.filter(({ name }) => SIZING_NEEDS.includes(name))
    .map(({ name, asks, unit }) => tr("{title} ({value})", { title: asks, value: formatFigure(planned[name], unit) }));
  return tr("Costs are in your own currency. The plans also depend on “More inputs”, such as {values}.", { values: joinList(values) });
}

/** @type {(summary: string, ...parts: any[]) => HTMLDetailsElement} */
const fold = (summary, ...parts) => html("details", {}, html("summary", {}, summary), ...parts);

/**
 * Arrange the fields: the main ones, and a fold with the rest, in which each group has its own.
 * @param {ReturnType<typeof createField>[]} fields
 */
function createForm(fields) {
  /** @type {(members: typeof fields) => HTMLElement} */
  const grid = (members) => html("div", { class: "rl-planner-fields" }, members.map(({ element }) => element));
  const others = fields.filter(({ need }) => !MAIN_NEEDS.includes(need.name));
  const groups = [...new Set(others.map(({ need }) => need.group))].map((group) => {
    const members = grid(others.filter(({ need }) => need.group === group));
    return group ? fold(group, members) : members;
  });
  return html("div", { class: "rl-planner-form" }, grid(fields.filter((field) => !others.includes(field))), fold(tr("More inputs"), groups));
}

/**
 * Draw the planner for one set of rules, and return a function that shows a set of needs.
 * @param {HTMLElement} stage
 * @param {Rules} rules
 * @param {(needs: Figures) => void} onCommit
 */
function createPlanner(stage, rules, onCommit) {
  /** @type {Figures} */
  let needs = {};
  const verdict = html("div", { class: "rl-planner-verdict", role: "status" });
  const assumptions = html("p", { class: "rl-quiet rl-planner-assumptions" });
  const details = html("div", { class: "rl-planner-plan" });
  const modes = modeCards(rules.modes.length, (plan) => {
    details.dataset.mode = plan.mode;
    details.replaceChildren(...planDetails(plan, rules));
  });
  /** @type {ReturnType<typeof createField>[]} */
  const fields = rules.needs.map((need) => createField(need, (value) => {
    if (value !== null) needs[need.name] = value;
    if (need.name === "data_gb") fields.find((field) => field.need.name === "data_year_gb")?.reread();
    draw();
  }, () => (need.name === "data_year_gb" ? needs.data_gb : undefined)));

  function draw() {
    const all = plans(rules, needs);
    const best = bestPlan(all);
    const invalid = fields.find((field) => field.isInvalid());
    const [headline, explanation] = invalid
      ? [tr("Check “{field}”", { field: capitalize(invalid.need.asks) }), tr("The plans below use its last valid value.")]
      : verdictText(all, rules, needs);
    verdict.dataset.fits = String(Boolean(best) && !invalid);
    verdict.replaceChildren(html("b", {}, headline), " ", html("span", {}, explanation));
    assumptions.textContent = assumptionsText(rules, needs);
    modes.show(all, best);
  }

  const form = createForm(fields);
  form.addEventListener("change", () => onCommit({ ...needs }));
  const planFold = fold(tr("Plan and settings"), details);
  modes.element.addEventListener("click", () => { planFold.open = true; });
  stage.replaceChildren(verdict, form, assumptions, modes.element, planFold);
  return (/** @type {Figures} */ values) => {
    // Python's reply to one field may arrive while the reader is already typing in the next.
    const editing = fields.find(({ element }) => element.matches(":focus-within"))?.need.name;
    needs = editing ? { ...values, [editing]: needs[editing] } : { ...values };
    for (const field of fields) field.set(needs[field.need.name]);
    draw();
  };
}

export default {
  player: false,
  events: false,
  /**
   * @param {HTMLElement} stage
   * @param {Recording} recording
   * @param {{send?: ((message: object) => void) | null}} context
   */
  mount(stage, recording, context) {
    let shownRules = "";
    /** @type {(needs: Figures) => void} */
    let showNeeds;
    function update(/** @type {Recording} */ { meta }) {
      const rules = JSON.stringify(meta.rules);
      if (rules !== shownRules) {
        shownRules = rules;
        showNeeds = createPlanner(stage, meta.rules, (needs) => context.send?.({ type: "needs", needs }));
      }
      showNeeds(meta.needs);
    }
    update(recording);
    return { show() {}, update };
  },
};
