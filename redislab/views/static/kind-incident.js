// An incident to play (views/lessons/incident.py): the briefing, the alert with the clock, and one
// dashboard that is the same for all incidents. When the game has ended, its debrief stands above them.

import { dashboard, latency, percent } from "./application-charts.js";
import { captionLine, html, setText, useStyle } from "./dom.js";
import { format } from "./format.js";
import { incidentDebrief } from "./incident-debrief.js";
import { prose } from "./prose.js";
import { chartCanvas } from "./run-chart.js";
import { OUTCOMES } from "./signs.js";
import { joinSentences, tr, trc } from "./translate.js";

useStyle("application.css");
useStyle("on-call.css");
useStyle("incident.css");

/**
 * @typedef {import("./run-chart.js").Recording} Recording
 * @typedef {{name: string, role?: string, is_link_down?: boolean, keys?: number, memory?: number, clients?: number, replicas?: number}} NodeRow
 * @typedef {{name: string, is_running?: boolean}} ServiceRow
 */

const URGENT_SECONDS = 60;
const CHART_HEIGHT = 76;

/** @param {any} state */
export function alertTone({ phase, has_symptoms: hasSymptoms, is_firing: isFiring }) {
  if (phase === "earlier") return "muted";
  if (phase === "checking") return "blue";
  if (hasSymptoms) return "red";
  return isFiring ? "amber" : "teal";
}

const rate = (/** @type {number} */ value) => `${value > 0 && value < 1 ? "<1" : format.exact(value)}/s`;
/** @type {() => import("./application-charts.js").Gauge[]} */
const gauges = () => [
  { title: tr("Requests served"), shortTitle: trc("requests", "Served"), field: "served", tone: OUTCOMES.acknowledged.tone, text: rate, top: 12 },
  { title: tr("Requests failed"), shortTitle: trc("requests", "Failed"), field: "failed", tone: OUTCOMES.failed.tone, text: rate, top: 12 },
  { title: tr("Hit rate"), field: "hit_rate", tone: OUTCOMES.acknowledged.tone, text: percent, top: 1 },
  { title: tr("Latency"), field: "latency", tone: "violet", text: latency, top: 0.01 },
];

/** @param {any} state */
function alertText({ phase, alert, drill, is_firing: isFiring }) {
  if (phase === "checking") return joinSentences([tr("Checking your repair."), drill ? tr("Drill: {drill}", { drill }) : "", isFiring ? alert : ""]);
  return phase === "on call" && !isFiring ? joinSentences([alert, tr("Will your repair last? Check tests that, and ends the game.")]) : alert;
}

/** @type {(node: NodeRow) => {name: string, status: string, isBad: boolean, figures: string[]}} */
function nodeLine({ name, role, is_link_down: isLinkDown, keys, memory, clients, replicas }) {
  const figures = [keys, memory, clients, replicas].map((value, at) => (typeof value === "number" ? format[at === 1 ? "bytes" : "exact"](value) : ""));
  /** @type {Record<string, string>} */
  const roles = { master: trc("table of hosts", "master"), replica: trc("table of hosts", "replica"), sentinel: trc("table of hosts", "sentinel") };
  const shown = role ? roles[role] ?? role : trc("process", "no answer");
  return { name, status: isLinkDown ? tr("{role}, link down", { role: shown }) : shown, isBad: !role || Boolean(isLinkDown), figures };
}

/** @type {(service: ServiceRow) => ReturnType<typeof nodeLine>} */
const serviceLine = ({ name, is_running: isRunning }) => ({
  name, status: isRunning === false ? trc("process", "stopped") : trc("table of hosts", "application"), isBad: isRunning === false, figures: [],
});

/**
 * The nodes and the applications. Rows stay while their figures change, so that a click on a button isn't lost.
 * It is a grid with a table's roles, because pages restyle real tables, and on a phone a row takes two lines.
 * @param {((command: object) => void) | null} perform
 */
function hostTable(perform) {
  const body = html("div", { role: "rowgroup" });
  const columns = [trc("table of hosts", "Keys"), trc("table of hosts", "Memory"), trc("table of hosts", "Clients"), trc("table of hosts", "Replicas")];
  const heads = [trc("table of hosts", "Name"), trc("table of hosts", "Role"), ...columns, ...(perform ? [trc("table of hosts", "Files")] : [])]
    .map((text) => html("span", { role: "columnheader" }, text));
  const cell = (/** @type {HTMLElement[]} */ ...parts) => html("span", { role: "cell" }, parts);
  /** @type {(line: string, text: string, label: string) => HTMLElement} */
  const opener = (line, text, label) =>
    html("button", { type: "button", "aria-label": label, onclick: () => perform?.({ type: "cli", node: "ops", line }) }, text);
  const files = (/** @type {string} */ name) => cell(
    opener(`log ${name}`, trc("table of hosts", "log"), tr("log of {name}", { name })),
    opener(`conf ${name}`, trc("table of hosts", "conf"), tr("conf of {name}", { name })),
  );
  /** @type {{status: HTMLElement, figures: HTMLElement[]}[]} */
  let rows = [];
  let drawnNames = "";
  return {
    element: html("div", { class: "rl-incident-hosts", role: "table", "aria-label": tr("Nodes and applications") }, html("div", { role: "row" }, heads), body),
    /** @param {{nodes: NodeRow[], services: ServiceRow[]}} state */
    show({ nodes, services }) {
      const lines = [...nodes.map(nodeLine), ...services.map(serviceLine)];
      const names = lines.map(({ name }) => name);
      if (names.join() !== drawnNames) {
        drawnNames = names.join();
        rows = names.map(() => ({ status: cell(), figures: columns.map((column) => html("span", { role: "cell", "data-column": column })) }));
        body.replaceChildren(...names.map((name, at) => html(
          "div", { role: "row" }, html("span", { role: "rowheader" }, name), rows[at].status, rows[at].figures,
          perform ? files(name) : null,
        )));
      }
      lines.forEach(({ status, isBad, figures }, at) => {
        setText(rows[at].status, status);
        rows[at].status.classList.toggle("rl-incident-bad", isBad);
        figures.forEach((text, column) => setText(rows[at].figures[column], text));
      });
    },
  };
}

export default {
  player: true,
  opensMore: true,
  still: "last",
  /** @type {(stage: HTMLElement, first: Recording, context: any) => object} */
  mount(stage, first, context) {
    const { player, perform } = context;
    const briefing = html("p", { class: "rl-incident-briefing" });
    const banner = html("div", { class: "rl-call-banner" });
    const setAlert = captionLine(banner);
    const [clock, clockNote] = [html("span", { class: "rl-call-clock" }), html("small")];
    banner.append(html("div", { class: "rl-incident-clock", role: "timer" }, clock, clockNote));
    const board = html("div", { class: "rl-incident-board" }, banner);
    const canvas = chartCanvas(board);
    const hosts = hostTable(perform);
    board.append(hosts.element);
    const debrief = incidentDebrief(context, board);
    stage.append(briefing, debrief.element, board);
    let recording = first;
    let width = 640;
    let hadSymptoms = false;

    const phaseNow = () => recording.frames.at(-1)?.state.phase;
    let phase = phaseNow();
    let drawnGame = "";

    function showTexts() {
      const { meta } = recording;
      if (drawnGame !== `${meta.seed}`) briefing.replaceChildren(...prose(meta.briefing), html("span", { class: "rl-quiet" }, ` ${tr("Seed {seed}.", { seed: meta.seed })}`));
      drawnGame = `${meta.seed}`;
      debrief.update({ debrief: meta.debrief, origin: meta.origin });
    }

    /** The buttons are far below, so bring what a press has caused into sight. */
    function notePhase() {
      const before = phase;
      phase = phaseNow();
      if (phase === before) return;
      if (phase === "over") {
        context.send?.({ type: "hold" }); // the shell starts the lab after every command
        debrief.focus();
      } else (phase === "checking" ? banner : briefing).scrollIntoView({ block: "nearest" });
      const { name, debrief: ending } = recording.meta;
      stage.dispatchEvent(new CustomEvent("redislab:incident", { bubbles: true, detail: { name, phase, outcome: ending?.is_won ? ending.outcome : "" } }));
    }

    showTexts();
    return {
      /** @param {Recording} grown */
      update(grown) {
        recording = grown;
        showTexts();
        notePhase();
      },
      /** @param {number} available */
      resize(available) {
        width = Math.max(available, 240);
      },
      /** @type {(frame: import("./run-chart.js").Frame, index: number) => void} */
      show({ state }, index) {
        const { frames, meta } = recording;
        const isPaused = state.phase === "on call" && player.following && player.simulation !== null && !player.playing;
        setText(clockNote, isPaused ? trc("under a clock", "left, paused") : trc("under a clock", "left"));
        debrief.showMoment(player.now);
        if (!canvas.isOutdated(state, frames.at(-1), width)) return;
        // The share of failed requests changes every second, which a screen reader should not keep reading.
        banner.children[0].ariaLive = hadSymptoms && state.has_symptoms ? "off" : "polite";
        hadSymptoms = state.has_symptoms;
        setAlert(alertText(state));
        banner.dataset.tone = alertTone(state);
        setText(clock, format.clock(state.left));
        clock.dataset.tone = state.left <= URGENT_SECONDS ? "red" : "ink";
        const { parts, height, description } = dashboard(frames, index, [{ time: meta.origin, label: trc("chart mark", "alert") }], width, { ownGauges: gauges(), height: CHART_HEIGHT });
        canvas.draw(width, height, description, parts);
        hosts.show(state);
      },
    };
  },
};
