// The on-call game: an alert, a clock, and what monitoring could show of the picture in kind-application.js.
// Once the recording has a debrief, a replay adds the captions, and marks the queries whose users have left.

import { dashboard, marksOf, percent } from "./application-charts.js";
import { html, setText, useStyle } from "./dom.js";
import { format } from "./format.js";
import application from "./kind-application.js";
import { OUTCOMES } from "./signs.js";
import { joinSentences, tr } from "./translate.js";

useStyle("on-call.css");

/**
 * `debrief` in views/lessons/on_call_debrief.py.
 * @typedef {object} Debrief
 * @property {string} outcome
 * @property {string} headline
 * @property {string} cause
 * @property {{time: number, clock: number, command: string, effect: string, note: string, is_cure?: boolean}[]} steps
 * @property {string} parallel
 * @property {{source: string, text: string}[]} incidents
 *
 * @typedef {import("./run-chart.js").Recording} Recording
 * @typedef {import("./network.js").Context} Context
 */

const URGENT_SECONDS = 30;
const CHART_HEIGHT = 104;
/** @type {Record<string, string>} A recording only names its sources, so it can't plant a link. */
const SOURCES = {
  slack: "https://slack.engineering/slacks-incident-on-2-22-22/",
  facebook: "https://engineering.fb.com/2010/09/23/uncategorized/more-details-on-today-s-outage/",
};

/** @type {(sentence: string) => string} Add the space, if the script has one, for a sentence in the next element. */
const spaced = (sentence) => joinSentences([sentence, "x"]).slice(0, -1);

/** @type {(recording: Recording, index: number, width: number) => ReturnType<typeof dashboard> | null} The share that the alert judges; null in a recording without it. */
function servedChart(recording, index, width) {
  const { frames, events } = recording;
  const { goal } = frames[index].state;
  if (frames[0].state.served === undefined) return null;
  /** @type {Record<string, string>} */
  const labels = { kill: tr("Redis crashes"), start: tr("Redis is back") };
  const marks = marksOf(recording).map(({ time, label }) =>
    ({ time, label: labels[events.findLast((event) => Math.abs(event.time - time) < 0.001)?.kind ?? ""] ?? label }));
  const limit = { value: goal, label: tr("goal {share}", { share: percent(goal) }) };
  const gauge = { title: tr("Users served"), field: "served", tone: OUTCOMES.acknowledged.tone, text: percent, top: 1, limit };
  return dashboard(frames, index, marks, width, { ownGauges: [gauge], height: CHART_HEIGHT });
}

/** @type {(debrief: Debrief, player: any) => HTMLElement[]} */
function debriefParts({ outcome, headline, cause, steps, parallel, incidents }, player) {
  /** @param {number} time */
  function replayFrom(time) {
    player.pause();
    player.seekTime(Math.max(time - player.zero, 0));
    player.play();
  }
  const credit = steps.filter((step) => step.is_cure).length > 1 ? tr("This helped refill the cache.") : tr("This refilled the cache.");
  const idle = outcome === "recovered" ? tr("You changed nothing at the ops prompt.") : tr("You changed nothing at the ops prompt, and this failure doesn't end by itself.");
  const row = (/** @type {Debrief["steps"][0]} */ { time, clock, command, effect, note, is_cure: isCure }) => html(
    "li", {},
    html("button", { type: "button", title: tr("Replay from here"), onclick: () => replayFrom(time - 1) }, `${format.clock(Math.floor(clock))} `, html("b", {}, command)),
    html("span", {}, html("span", { class: "rl-quiet" }, spaced(tr("Served: {change}.", { change: effect }))), isCure ? html("b", {}, spaced(credit)) : null, note),
  );
  return [
    html("div", { class: "rl-call-headline", "data-tone": outcome === "recovered" ? "teal" : "red" },
      html("b", {}, headline), html("button", { type: "button", onclick: () => replayFrom(0) }, tr("Replay your run"))),
    html("p", {}, cause),
    steps.length ? html("ol", {}, steps.map(row)) : html("p", {}, idle),
    html("details", {}, html("summary", {}, joinSentences([tr("It has happened before."), parallel])), incidents.map(({ source, text }) =>
      html("p", {}, spaced(text), Object.hasOwn(SOURCES, source) ? html("a", { href: SOURCES[source], target: "_blank", rel: "noopener" }, tr("Read the report on {site}", { site: new URL(SOURCES[source]).hostname })) : null))),
  ];
}

export default {
  player: true,
  opening: { prompt: true },
  events: true,
  still: "last",
  /** @type {(stage: HTMLElement, first: Recording, context: Context) => object} */
  mount(stage, first, context) {
    const [alert, clock] = [html("p", { role: "status" }), html("span", { class: "rl-call-clock", role: "timer", "aria-label": tr("Time left") })];
    const banner = html("div", { class: "rl-call-banner" }, alert, clock);
    const summary = html("div", { class: "rl-call-debrief", role: "status" });
    const site = html("div", { class: "rl-stage" });
    stage.append(banner, summary, site);
    let recording = first;
    const picture = application.mount(site, first, { ...context, pick: null }, () => !recording.meta.debrief, servedChart);
    /** @type {string | undefined} */
    let drawnDebrief;

    /** Show or hide the debrief, and return whether there is one. */
    function showDebrief() {
      const { debrief } = recording.meta;
      if (JSON.stringify(debrief) !== drawnDebrief) {
        summary.replaceChildren(...(debrief ? debriefParts(debrief, context.player) : []));
        context.player.retell();
      }
      drawnDebrief = JSON.stringify(debrief);
      banner.hidden = Boolean(debrief);
      site.classList.toggle("rl-call-monitoring", !debrief);
      return Boolean(debrief);
    }

    return {
      // The game runs against the clock, and its captions would give the cause away.
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ state }) => (recording.meta.debrief ? state : { caption: "" }),
      destroy: picture.destroy,
      /** @param {Recording} grown */
      update(grown) {
        recording = grown;
      },
      resize: picture.resize,
      /** @type {(frame: import("./run-chart.js").Frame, index: number) => void} */
      show(frame, index) {
        const hasDebrief = showDebrief();
        picture.show(frame, index);
        if (hasDebrief) return;
        const { state } = frame;
        setText(alert, state.alert);
        setText(clock, format.clock(Math.ceil(state.left)));
        banner.dataset.tone = state.is_firing ? "red" : "teal";
        clock.dataset.tone = state.left <= URGENT_SECONDS ? "red" : "ink";
      },
    };
  },
};
