// Workers that share a lock, above a timeline of who believed they held it. The frames are described
// in locks-model.js. `meta.holds` has a row [worker, start, end or null, whether it overlaps another] for each job,
// `meta.losses` a row [time, increments lost] for each overwrite, and `meta.expiries` a row [time, worker] for each
// lock that ran out of time.

import { drawingSize, html, setText, svg } from "./dom.js";
import { lane } from "./kit.js";
import { holdSpans, lockCaption, lockLayout, lockNetwork, lossMark, overwriterAt, withNewestKey } from "./locks-model.js";
import { networkPicture } from "./network.js";
import { OUTCOMES, outcomeKey } from "./signs.js";
import { writesTimeline } from "./timeline.js";
import { joinList, tr, trc, trn } from "./translate.js";

/**
 * @typedef {import("./locks-model.js").State} State
 * @typedef {[string, number, number | null, boolean]} Hold
 * @typedef {{frames: {time: number, state: State}[], events: import("./locks-model.js").LabEvent[], meta: Record<string, any>}} Recording
 */

const LANE_HEIGHT = 16;
const LANE_PITCH = 20;
const LABEL_WIDTH = 62;

export default {
  player: true,
  events: true,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const picture = networkPicture(stage, context);
    const timeline = writesTimeline(stage);
    const size = drawingSize(picture, timeline);
    const totals = html("div", {});
    const sharedKey = outcomeKey("stale", tr("two holders"));
    timeline.footer.append(outcomeKey("acknowledged", tr("believes it holds the lock")), sharedKey, totals);
    /** @type {Record<string, {label: string, tone: string}>} The timeline's marks, by the kind of event. */
    const styles = {
      freeze: { label: trc("lock mark", "freeze"), tone: "amber" },
      resume: { label: trc("lock mark", "wake up"), tone: "amber" },
      kill: { label: trc("lock mark", "crash"), tone: "red" },
      failover: { label: trc("lock mark", "failover"), tone: "violet" },
      overwrite: { label: trc("lock mark", "overwrite"), tone: OUTCOMES.lost.tone },
      refused: { label: trc("lock mark", "refused"), tone: OUTCOMES.failed.tone },
    };
    let recording = first;
    /** @type {(ReturnType<typeof holdSpans>[0] & {grow?: (now: number) => void})[]} */
    let spans = [];
    /** @param {{time: number, state: State}} frame */
    const captionAt = ({ time, state }) => lockCaption(state, recording.events, time, recording.frames);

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
        .map(({ time, node, kind, detail }) => {
          const [title, { label, tone }] = [`${node} ${detail}`, styles[kind]];
          return { time, title, tone, label, ...(tone === "amber" && { label: title, brief: label }), ...(kind === "overwrite" && lossMark(meta.losses, time)) };
        });
      for (const [time, worker] of meta.expiries ?? []) {
        const label = tr("{worker}'s lock expires", { worker });
        if (time >= start) marks.push({ time, label, tone: "red", title: label });
      }
      marks.sort((a, b) => a.time - b.time);
      const names = frames[0].state.workers.map(({ name }) => name);
      spans = holdSpans(holds);
      /** @type {import("./timeline.js").Chart} A lane for each worker, with a bar for each job. */
      const chart = {
        height: names.length * LANE_PITCH,
        left: LABEL_WIDTH,
        draw(xOf, bottom, paint) {
          const rowOf = (/** @type {string} */ name) => ({ y: bottom - (names.length - names.indexOf(name)) * LANE_PITCH, height: LANE_HEIGHT });
          const lanes = names.map((name) => lane({ name, ...rowOf(name) }, { left: xOf(start), right: xOf(Infinity) }));
          const bars = spans.map((span) => {
            const x = xOf(span.since);
            const bar = svg("rect", { x, ...rowOf(span.name) });
            span.grow = (now) => bar.setAttribute("width", String(Math.max(xOf(Math.min(span.until, now)) - x, 0)));
            return paint(bar, span.isShared ? "stale" : "acknowledged");
          });
          return [...lanes, ...bars].map((element) => ({ element, time: -Infinity }));
        },
      };
      timeline.update({ start, end: frames[frames.length - 1].time, marks, spans: [], chart });
    }
    update(first);
    return {
      captionAt,
      update,
      destroy: picture.destroy,
      resize: size.resize,
      /** @param {{time: number, state: State}} frame */
      show({ time, state }) {
        const { now } = context.player;
        const { ttl } = recording.meta;
        // The replica matters only for a failover, which waits behind "Explore".
        const shown = { ...state, servers: state.servers.filter(({ name }) => !context.opening?.isSimple || name === state.master) };
        picture.show({
          ...lockNetwork(withNewestKey({ time, state: shown }, ttl), ttl, now, overwriterAt(recording.events, time), size.width),
          ...captionAt({ time, state }),
          layout: (width) => lockLayout(shown, width),
        });
        timeline.show(now, { acknowledged: 0, refused: 0, lost: null }); // hides the timeline's own counts
        for (const { grow } of spans) grow?.(now);
        const { acknowledged, refused, value } = state;
        setText(totals, joinList([
          acknowledged ? trn("{count} increment acknowledged", "{count} increments acknowledged", acknowledged) : "",
          refused ? tr("{count} refused", { count: refused }) : "",
          acknowledged === value ? "" : tr("{count} lost", { count: acknowledged - value }),
        ].filter(Boolean), { conjunction: false }));
        sharedKey.style.visibility = spans.some(({ since, isShared }) => isShared && since <= now) ? "" : "hidden";
      },
    };
  },
};
