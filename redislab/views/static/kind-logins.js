// The five kinds of connections of a Sentinel deployment, and who notices a wrong password (views/lessons/logins.py).
// An arrow points from the side that sends a password to the side that checks it. The time axis marks the mistake, and when it shows.

import { drawingSize, redraw, setSize, svg, useStyle } from "./dom.js";
import { note, scale } from "./kit.js";
import { networkPicture } from "./network.js";
import { routeBetween } from "./network-nodes.js";
import { axisTicks, sliderOf } from "./time-axis.js";
import { tr, trc } from "./translate.js";

useStyle("logins.css");

/**
 * @typedef {{up: boolean[], typo: boolean, refused: number}} State
 * @typedef {{time: number, state: State}} Frame
 * @typedef {import("./network-layout.js").Layout} Layout
 */

/**
 * In the order of `up`.
 * @type {[a: string, b: string, dx: number, dy: number, anchor: string][]} the last three place its label
 */
const CONNECTIONS = [
  ["client", "master", 0, 28, "end"],
  ["replica", "master", 0, 28, "middle"],
  ["sentinel", "master", 15, 4, "start"],
  ["sentinel", "peer", 0, -17, "middle"],
  ["client", "sentinel", -8, -16, "end"],
];
const HEIGHT = 290;
const LANE_HEIGHT = 60;
const NARROW_WIDTH = 560;

/** @type {(state: State) => import("./network.js").Caption} */
function captionOf({ up, typo, refused }) {
  if (!typo) return { caption: tr("Five kinds of connections have each logged in with a password.") };
  if (up[1]) return { caption: tr("The replica gets a wrong password. Nobody notices, because its connection is already logged in.") };
  if (refused < 2) return { caption: tr("The connection drops, so the replica has to log in again. Only now does the master refuse it."), verdict: "bad" };
  return { caption: tr("The replica keeps trying, and keeps being refused. The client and the Sentinels report no error."), verdict: "bad" };
}

/** @type {(width: number) => Layout} */
function layout(width) {
  const isNarrow = width < NARROW_WIDTH;
  const [left, middle, right] = isNarrow ? [36, width * 0.36, width - 52] : [width * 0.12, width * 0.45, width * 0.84];
  const room = isNarrow ? 104 : 220;
  const [top, bottom] = [62, HEIGHT - 62];
  return {
    places: new Map([
      ["client", { x: left, y: HEIGHT / 2, label: "below", room: isNarrow ? 72 : 140 }],
      ["sentinel", { x: middle, y: top, label: "above", room }], ["peer", { x: right, y: top, label: "above", room }],
      ["master", { x: middle, y: bottom, label: "below", room }], ["replica", { x: right, y: bottom, label: "below", room }],
    ]),
    panels: [],
    height: HEIGHT,
  };
}

/** @type {(state: State) => import("./network-nodes.js").NetworkNode[]} */
function nodesOf({ up }) {
  /** @type {(name: string, role: import("./network-layout.js").Role, title: string, status: string, isBad?: boolean) => import("./network-nodes.js").NetworkNode} */
  const node = (name, role, title, status, isBad) => ({ name, role, title, status, state: "running", tone: isBad ? "red" : undefined });
  /** @type {(...works: boolean[]) => [string, boolean]} */
  const noticed = (...works) => (works.every(Boolean) ? [tr("no errors"), false] : [tr("sees errors"), true]);
  return [
    node("client", "client", trc("node", "client"), ...noticed(up[0], up[4])),
    node("sentinel", "sentinel", trc("node", "Sentinel"), ...noticed(up[2], up[3])),
    node("peer", "sentinel", trc("node", "Sentinel"), ""),
    node("master", "master", trc("node", "master"), ""),
    node("replica", "replica", trc("node", "replica"), up[1] ? tr("no errors") : tr("link down"), !up[1]),
  ];
}

/** @type {(x: number, y: number, isGood: boolean) => Element} */
const verdictMark = (x, y, isGood) => svg(
  "g", { class: "rl-net-badge", "data-tone": isGood ? "teal" : "red", transform: `translate(${x},${y}) scale(1.2)` },
  svg("circle", { r: 8.5 }), svg("path", { d: isGood ? "M-3.5,0l2.5,3l4.5,-6" : "M-3,-3l6,6M3,-3l-6,6" }),
);

/** @type {(state: State, width: number) => Element[]} The head and the verdict of each link. */
function linkMarks({ up, typo }, width) {
  const { places } = layout(width);
  const placeOf = (/** @type {string} */ name) => /** @type {import("./network-layout.js").Place} */ (places.get(name));
  return CONNECTIONS.map(([a, b, dx, dy, anchor], at) => {
    const route = routeBetween(placeOf(a), placeOf(b));
    const [start, middle, end] = [route(0), route(0.5), route(1)];
    const angle = (Math.atan2(end.y - start.y, end.x - start.x) * 180) / Math.PI;
    const isMistyped = a === "replica" && typo;
    // A phone has no room for words beside the client's short links.
    const hasLabel = a !== "client" || width >= NARROW_WIDTH;
    const label = !up[at] ? trc("login", "refused") : isMistyped ? tr("still logged in") : tr("logged in");
    return svg(
      "g", { class: "rl-logins-link", "data-tone": up[at] ? "teal" : "red" },
      svg("path", { class: "rl-logins-head", d: "M1,0l-11,-5.5v11z", transform: `translate(${end.x},${end.y}) rotate(${angle})` }),
      verdictMark(middle.x, middle.y, up[at]),
      hasLabel ? svg("text", { x: middle.x + dx, y: middle.y + dy, "text-anchor": anchor }, label) : null,
      isMistyped ? note(middle.x, middle.y - 26, tr("wrong password"), "red", "middle") : null,
    );
  });
}

/** @type {(frames: Frame[], index: number, axis: import("./time-axis.js").Axis) => Element[]} */
function flags(frames, index, { left, right, y, start, end }) {
  const toX = scale(start, end, left, right);
  const past = frames.slice(0, index + 1);
  const [typo, drop] = [past.find(({ state }) => state.typo), past.find(({ state }) => !state.up[1])];
  /** @type {(frame: Frame | undefined, words: string) => Element[]} */
  const flag = (frame, words) => (frame ? [
    svg("path", { class: "rl-logins-flag", d: `M${toX(frame.time)},4V${y}` }), svg("text", { x: toX(frame.time) + 5, y: 15 }, words),
  ] : []);
  return [...flag(typo, tr("wrong password")), ...flag(drop, tr("reconnect"))];
}

export default {
  player: true,
  events: false,
  /** @type {(stage: HTMLElement, recording: {frames: Frame[]}, context: import("./network.js").Context) => object} */
  mount(stage, { frames }, context) {
    const picture = networkPicture(stage, { ...context, pick: null }, { isExact: true });
    const marks = svg("g", {});
    const strip = svg("svg", { role: "img" });
    picture.addLayer(marks);
    stage.append(strip);
    const size = drawingSize(picture);
    return {
      captionAt: (/** @type {Frame} */ { state }) => captionOf(state),
      /** @type {(frame: Frame, index: number) => void} */
      show({ state }, index) {
        const { width } = size;
        const links = CONNECTIONS.map(([a, b], at) => /** @type {const} */ ({
          a, b, kind: "data", bend: 0, state: state.up[at] ? "up" : "down", tone: state.up[at] ? "teal" : "red",
        }));
        picture.show({ ...captionOf(state), nodes: nodesOf(state), links, cuts: [], layout });
        redraw(marks, linkMarks(state, width));
        const axis = { left: 12, right: width - 12, y: LANE_HEIGHT - 26, start: frames[0].time, end: frames[frames.length - 1].time };
        redraw(strip, [...flags(frames, index, axis), ...axisTicks(axis, axis.start)]);
        setSize(strip, width, LANE_HEIGHT, { "aria-label": tr("The replica's connection over time") });
        sliderOf(stage)?.moveTo(strip, axis, true);
      },
      resize: size.resize,
      destroy: picture.destroy,
    };
  },
};
