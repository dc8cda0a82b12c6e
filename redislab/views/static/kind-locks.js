// Workers that share a lock, above a timeline of who believed they held it. The frames are described
// in locks-model.js. `meta.holds` has a row [worker, start, end or null, whether it overlaps another] for each job,
// `meta.losses` a row [time, increments lost] for each overwrite, and `meta.expiries` a row [time, worker] for each
// lock that ran out of time.

import { drawingSize, html, setText, svg, useStyle } from "./dom.js";
import { holdSpans, lockCaption, lockLayout, lockNetwork, lossMark, overwriterAt, withNewestKey } from "./locks-model.js";
import { networkPicture } from "./network.js";
import { OUTCOMES, outcomeKey } from "./signs.js";
import { writesTimeline } from "./timeline.js";
import { tr, trc, trn } from "./translate.js";

useStyle("locks.css");

/**
 * @typedef {import("./locks-model.js").State} State
 * @typedef {[string, number, number | null, boolean]} Hold
 * @typedef {{frames: {time: number, state: State}[], events: import("./locks-model.js").LabEvent[], meta: Record<string, any>}} Recording
 */

const LANE_PITCH = 15;
const LABEL_WIDTH = 62;

/** @type {() => Record<string, {label: string, tone: string}>} The timeline's marks, by the kind of event. */
const markStyles = () => ({
  freeze: { label: trc("lock mark", "freeze"), tone: "amber" },
  resume: { label: trc("lock mark", "wake up"), tone: "amber" },
  kill: { label: trc("lock mark", "crash"), tone: "red" },
  failover: { label: trc("lock mark", "failover"), tone: "violet" },
  overwrite: { label: trc("lock mark", "overwrite"), tone: OUTCOMES.lost.tone },
  refused: { label: trc("lock mark", "refused"), tone: OUTCOMES.failed.tone },
});

/** A lane for each worker, with a bar for each job that grows as the player moves. */
function holdLanes() {
  /** @type {((now: number) => void)[]} */
  let updaters = [];
  return {
    /** @type {(names: string[], holds: Hold[], start: number) => import("./timeline.js").Chart} */
    chart: (names, holds, start) => ({
      height: names.length * LANE_PITCH,
      left: LABEL_WIDTH,
      draw(xOf, bottom, paint) {
        const yOf = (/** @type {string} */ name) => bottom - (names.length - names.indexOf(name)) * LANE_PITCH;
        const lanes = names.map((name) => svg("g", {},
          svg("rect", { class: "rl-strip-track", x: xOf(start), y: yOf(name), width: xOf(Infinity) - xOf(start), height: 12 }),
          svg("text", { y: yOf(name) + 10 }, name)));
        const spans = holdSpans(holds);
        const bars = spans.map(({ name, since, isShared }) => paint(svg("rect", { x: xOf(since), y: yOf(name), height: 12 }), isShared ? "stale" : "acknowledged"));
        updaters = spans.map(({ since, until }, index) => (now) =>
          bars[index].setAttribute("width", String(Math.max(xOf(Math.min(until, now)) - xOf(since), 0))));
        return [...lanes, ...bars].map((element) => ({ element, time: -Infinity }));
      },
    }),
    show(/** @type {number} */ now) { for (const update of updaters) update(now); },
  };
}

export default {
  player: true,
  events: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context);
    const timeline = writesTimeline(stage);
    const lanes = holdLanes();
    const totals = html("div", {});
    timeline.footer.append(outcomeKey("acknowledged", tr("one holder")), outcomeKey("stale", tr("two holders")), totals);
    const styles = markStyles();
    let recording = first;

    /** @param {Recording} grown */
    function update(grown) {
      recording = grown;
      const { frames, events, meta } = grown;
      picture.update(grown);
      if (!frames.length) return;
      /** @type {Hold[]} */
      const holds = meta.holds ?? [];
      // A long run keeps only its latest holds, so the axis begins with them.
      const start = Math.max(frames[0].time, (holds[0]?.[1] ?? 0) - 1);
      const marks = events.filter(({ time, kind }) => time >= start && kind in styles)
        .map(({ time, node, kind, detail }) => ({ time, ...styles[kind], ...(kind === "overwrite" && lossMark(meta.losses, time)), title: `${node} ${detail}` }));
      for (const [time, worker] of meta.expiries ?? []) {
        const label = tr("{worker}'s lock expires", { worker });
        if (time >= start) marks.push({ time, label, tone: "red", title: label });
      }
      marks.sort((a, b) => a.time - b.time);
      const chart = lanes.chart(frames[0].state.workers.map(({ name }) => name), holds, start);
      timeline.update({ start, end: frames[frames.length - 1].time, marks, spans: [], chart });
    }
    update(first);
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ time, state }) => lockCaption(state, recording.events, time, recording.frames),
      update,
      destroy: picture.destroy,
      resize: drawingSize(picture, timeline).resize,
      /** @param {{time: number, state: State}} frame */
      show({ time, state }) {
        const { now } = context.player;
        const { ttl } = recording.meta;
        picture.show({
          ...lockNetwork(withNewestKey({ time, state }, ttl), ttl, now, overwriterAt(recording.events, time)),
          ...lockCaption(state, recording.events, time, recording.frames),
          layout: (width) => lockLayout(state, width),
        });
        timeline.show(now, { acknowledged: 0, refused: 0, lost: null }); // hides the timeline's own counts
        lanes.show(now);
        const { acknowledged, refused, value } = state;
        setText(totals, trn("{count} increment acknowledged, {refused} refused, {lost} lost", "{count} increments acknowledged, {refused} refused, {lost} lost", acknowledged, { refused, lost: acknowledged - value }));
      },
    };
  },
};
