// The planner's modes side by side, each with its diagram, its verdict and the limit that decides it.
// They are radio buttons, which choose the plan that is shown in detail.

import { planDiagram } from "./choosing-diagram.js";
import { ANY, formatFigure, formatNumber } from "./choosing-format.js";
import { html } from "./dom.js";
import { scale } from "./kit.js";
import { tr, trc } from "./translate.js";

/**
 * @typedef {import("./choosing-plans.js").Plan} Plan
 * @typedef {import("./choosing-plans.js").Gauge} Gauge
 */

/** @type {(value: number, gauge: Gauge) => string} */
const brief = (value, { unit, decimals }) => (unit === "/s" ? `${formatNumber(value, decimals)}/s` : formatFigure(value, unit, decimals));

/** @type {(gauge: Gauge | undefined) => HTMLElement[]} A bar of what a plan needs, with a mark at the limit. */
function limitBar(gauge) {
  if (!gauge || gauge.most >= ANY) return [];
  const { figure, most } = gauge;
  const [needed, limit] = [figure, most].map(scale(0, Math.max(figure, most), 0, 100));
  return [
    html("span", { class: "rl-planner-bar" },
      html("i", { style: `width: ${Math.min(needed, limit)}%` }), figure > most ? html("s", { style: `left: ${limit}%` }) : null, html("u", { style: `left: ${limit}%` })),
    html("span", { class: "rl-quiet" }, " ", tr("limit: {amount}", { amount: brief(most, gauge) })),
  ];
}

/** @type {(plan: Plan) => (HTMLElement | string)[]} */
function reason({ exceeded, price, formatted: { servers, cost }, ruled_out: sentence }) {
  if (!exceeded) return [html("span", {}, servers), " ", html("b", {}, tr("{cost} a month", { cost })), ...limitBar(price)];
  if (!exceeded.isAmount) return [exceeded.name || sentence];
  if (!exceeded.name) return [sentence, ...limitBar(exceeded)];
  return [html("span", {}, exceeded.name), " ", html("b", {}, brief(exceeded.figure, exceeded)), ...limitBar(exceeded)];
}

/**
 * @param {number} count of the modes
 * @param {(plan: Plan) => void} onSelect Also gets the selected mode's plan whenever the plans change.
 */
export function modeCards(count, onSelect) {
  const labels = { best: trc("planner", "Recommended"), fits: trc("planner", "Fits"), out: trc("planner", "Ruled out") };
  // A page may show several planners, possibly from separate copies of this module.
  const name = `rl-mode-${Math.random().toString(36).slice(2)}`;
  /** @type {Plan[]} */
  let shown = [];
  let recommended = -1;
  const radios = Array.from({ length: count }, (_, at) => html("input", { type: "radio", name, checked: at === 0, onchange: () => onSelect(shown[at]) }));
  const cards = radios.map((radio) => html("label", { class: "rl-planner-mode" }, radio));
  return {
    element: html("div", { class: "rl-planner-modes", role: "radiogroup", "aria-label": trc("planner", "Modes") }, cards),
    /** @type {(all: Plan[], best: Plan | undefined) => void} The reader's selection stays until another mode is recommended. */
    show(all, best) {
      shown = all;
      all.forEach((plan, at) => {
        const fit = plan === best ? "best" : "fits";
        const status = plan.ruled_out ? "out" : fit;
        Object.assign(cards[at].dataset, { mode: plan.mode, status });
        // The radio button stays in place, so that it keeps the focus.
        while (radios[at].nextSibling) radios[at].nextSibling?.remove();
        cards[at].append(
          html("b", {}, plan.name), " ", planDiagram(plan),
          html("span", { class: "rl-planner-status" }, labels[status]), " ",
          html("span", { class: "rl-planner-reason" }, reason(plan)));
        if (plan === best && at !== recommended) [radios[at].checked, recommended] = [true, at];
      });
      onSelect(all[radios.findIndex((radio) => radio.checked)]);
    },
  };
}
