// The book's first lab: the picture of kind-sentinel.js in plain words, with a verdict at the end
// and a button for the other act.
//
// A frame has the keys described in sentinel-model.js, plus `words` (the caption) and `verdict`.
// On the welcome page, each act is a recording inside a `[data-act]` element (book/tools/generated/inserts.py).

import { drawingSize, html, useStyle } from "./dom.js";
import { failoverIntroduction } from "./failover-introduction.js";
import { networkPicture } from "./network.js";
import { sentinelNetwork, writeCounts } from "./sentinel-model.js";
import { writesTimeline } from "./timeline.js";
import { tr, trc } from "./translate.js";

useStyle("failover.css");

/** @typedef {import("./kind-sentinel.js").Recording} Recording */

const CUT_CONTROL = "cut the network instead"; // CUT_BUTTON_LABEL in failover_demo.py
/** @type {import("./timeline.js").Span} */
const FAILING = { writer: "write-1", since: 0, until: 0, outcome: "failed", count: 1, node: "", detail: "", found: null };
const START_EVENT = "redislab:act";

/**
 * Convert a stored frame of the form {master, nodes: [{name, up, follows}], sentinels: [{name,
 * does}], writes, acknowledged, failed, words}.
 *
 * @param {any} state
 * @returns {import("./sentinel-model.js").State}
 */
function upgrade(state) {
  if (state.cuts) return state;
  const { master, acknowledged, failed } = state;
  return {
    master, cuts: [], delays: [], clients: { "write-1": "client" }, writes: { acknowledged, failed, lost: 0 },
    nodes: state.nodes.map((/** @type {any} */ { name, up, follows }) => ({
      name, follows, state: up ? "running" : "killed", role: name === master ? "master" : "replica", link: "up",
    })),
    sentinels: state.sentinels.map((/** @type {any} */ { name, does }) => ({
      name, master, state: "running", s_down: does === "suspects", o_down: false, failover: does === "leads" ? "leading" : "",
    })),
  };
}

/**
 * Return the button that starts the other act: in the lab if it is live, and otherwise by
 * showing the page's other recording.
 *
 * @param {HTMLElement} stage
 * @param {import("./network.js").Context} context
 */
function otherActButton(stage, { live, send, player }) {
  const act = /** @type {HTMLElement | null} */ (stage.closest("[data-act]"));
  const other = /** @type {HTMLElement | null | undefined} */ (act?.parentElement?.querySelector(`[data-act]:not([data-act="${act.dataset.act}"])`));
  const label = live || act?.dataset.act === "crash" ? tr("Cut the network instead") : tr("Watch the crash again");
  const button = html("button", { type: "button", class: "rl-next-act", hidden: true }, label);
  if (live) {
    button.addEventListener("click", () => {
      player.follow();
      send?.({ type: "press", control: CUT_CONTROL });
    });
    return button;
  }
  if (!act || !other) return null;
  button.addEventListener("click", () => {
    player.pause();
    act.hidden = true;
    other.hidden = false;
    other.dispatchEvent(new Event(START_EVENT));
  });
  act.addEventListener(START_EVENT, () => {
    if (!stage.checkVisibility()) return; // the reader has taken this act over
    stage.tabIndex = -1;
    stage.focus({ preventScroll: true });
    player.seek(player.recording.meta.open ?? 0);
    player.play();
  });
  return button;
}

export default {
  player: true,
  events: false,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const words = { timer: trc("Sentinel's timer", "waits"), sdown: tr("master down?"), odown: tr("master down!") };
    const picture = networkPicture(stage, context, { isExact: true });
    const timeline = writesTimeline(stage);
    const button = otherActButton(stage, context);
    if (button) timeline.footer.append(button);
    const introduction = first.meta.introduction && !context.live ? failoverIntroduction(stage, first, context.player) : null;
    if (introduction) timeline.footer.append(introduction.button);
    /** @type {import("./timeline.js").Span[]} */
    let spans = [];
    let home = "";

    /** @param {Recording} recording */
    function update(recording) {
      const { frames, meta } = recording;
      spans = meta.writes ?? [];
      home = frames[0]?.state.master ?? "";
      picture.update(recording);
      if (frames.length) timeline.update({ start: frames[0].time, end: frames[frames.length - 1].time, marks: [], spans, frames, labelLanes: 0 });
    }
    update(first);
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ state }, index, now) => ({ caption: introduction?.wordsAt(index, now) ?? state.words }),
      /** @param {{time: number, state: any}} frame */
      heightAt: ({ time, state }) => picture.heightOf(sentinelNetwork(upgrade(state), spans, time, words, home)),
      update,
      destroy: picture.destroy,
      resize: drawingSize(picture, timeline).resize,
      /** @param {{state: any}} frame */
      show({ state: recorded }) {
        if (introduction?.stopAtEnd()) return;
        const { now } = context.player;
        const state = upgrade(recorded);
        const counts = writeCounts(state);
        const verdict = !recorded.verdict ? "" : counts.lost ? "bad" : "good";
        // A stored frame may have no spans, and say whether the last write failed.
        const writes = recorded.writes === false && counts.refused ? [FAILING] : spans;
        /** @type {import("./network.js").Model} */
        const model = { ...sentinelNetwork(state, writes, now, words, home), caption: recorded.words, verdict };
        picture.show(introduction?.apply(model) ?? model);
        timeline.show(now, counts, state.holdings);
        if (button) button.hidden = !verdict || (Boolean(context.live) && verdict === "bad");
      },
    };
  },
};
