// A client, a master and its replicas, above a chart of how far each replica was behind.
// The frames are described in replication-model.js.

export const uses = ["network.js", "event-text.js", "node-labels.js", "replication-model.js", "run-chart.js"];

/**
 * @typedef {import("./replication-model.js").State} State
 * @typedef {import("./run-chart.js").Recording} Recording
 * @typedef {import("./run-chart.js").Kit & ReturnType<typeof import("./network.js").default>
 *   & ReturnType<typeof import("./node-labels.js").default> & ReturnType<typeof import("./replication-model.js").default>
 *   & ReturnType<typeof import("./event-text.js").default> & ReturnType<typeof import("./run-chart.js").default>} ReplicationKit
 */

const CHART_HEIGHT = 124;
const TONES = ["teal", "amber", "violet", "blue"];

/** @param {ReplicationKit} kit */
export default function create(kit) {
  const { tr, trc } = kit;

  /** @type {(state: State) => string} The servers in words, for screen readers. */
  const describe = (state) => kit.joinPhrases(state.nodes.map(({ name, role, state: process, follows, link, behind, offset }) => {
    const status = kit.stateLabel(process === "running" ? role : process);
    if (!follows) return tr("{name}: {status}, offset {offset}", { name, status, offset: kit.format.exact(offset) });
    const cut = link === "up" ? tr("cut, not noticed yet") : trc("connection", "cut");
    const lag = behind === null ? tr("lag unknown") : behind ? tr("{count} bytes behind", { count: kit.format.exact(behind) }) : tr("in sync");
    return tr("{name}: {status}, follows {master}, link {link}, {lag}", {
      name, status, master: follows, link: kit.isCut(state.cuts, name, follows) ? cut : kit.linkLabel(link), lag,
    });
  }));

  /** @type {(recording: Recording) => import("./run-chart.js").Series[]} */
  function lagSeries({ frames }) {
    const serversOf = (/** @type {State} */ state) => state.nodes.filter(({ follows }) => follows);
    const names = [...new Set(frames.flatMap(({ state }) => serversOf(state).map(({ name }) => name)))];
    if (names.length > TONES.length) {
      return [{ name: tr("slowest replica"), tone: "amber", valueOf: (state) => Math.max(0, ...serversOf(state).map(({ behind }) => behind ?? 0)) }];
    }
    return names.map((name, at) => ({ name, tone: TONES[at], valueOf: (state) => serversOf(state).find((each) => each.name === name)?.behind ?? null }));
  }

  return {
    player: true,
    events: true,
    scenario: true,
    /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
    mount(stage, first, context) {
      const picture = kit.networkPicture(stage, context);
      const canvas = kit.chartCanvas(stage);
      let recording = first;
      let outages = kit.outagesOf([], {});
      let width = 640;

      /** @param {Recording} grown */
      function update(grown) {
        recording = grown;
        outages = kit.outagesOf(grown.frames, grown.meta);
        picture.update(kit.replicationTraffic(grown.meta));
      }

      /** @param {number} index */
      function drawChart(index) {
        const { frames, events, meta } = recording;
        const faults = events.filter(({ time, kind }) => time > frames[0].time && kind !== "start")
          .map(({ time, kind }) => ({ time, label: kit.faultLabel(kind === "pause" ? "freeze" : kind, "", meta), tone: kit.faultTone(kind) }));
        const resyncs = outages.filter(({ outcome }) => outcome === "full resync" || outcome === "partial resync")
          .map(({ until, outcome }) => ({ time: until, label: outcome === "full resync" ? tr("full resync") : tr("partial resync"), tone: "blue" }));
        canvas.draw(width, CHART_HEIGHT, describe(frames[index].state), kit.runChart({
          frames, index, box: { x: 0, y: 0, width, height: CHART_HEIGHT }, title: tr("Replication lag"), series: lagSeries(recording),
          formatValue: kit.format.bytes, base: 2, top: 1024, marks: [...faults, ...resyncs].sort((a, b) => a.time - b.time),
        }));
      }

      update(first);
      return {
        update,
        destroy: picture.destroy,
        /** @param {number} available */
        resize(available) {
          width = Math.max(available, 240);
          picture.resize(width);
        },
        /** @type {(frame: {time: number, state: State}, index: number) => void} */
        show(frame, index) {
          if (picture.slowDown()) return;
          picture.show({ ...kit.replicationNetwork(frame.state, recording.frames[0].state), ...kit.withFaults(frame.state, kit.narrate(frame.state, outages, frame.time)) });
          if (canvas.isOutdated(frame, outages, width)) drawChart(index);
        },
      };
    },
  };
}
