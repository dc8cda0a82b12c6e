// An application between its users, a cache and a database, above a dashboard or tests. Python computes the
// figures and the caption (views/caching); this file turns them into a picture.

import { dashboard, marksOf } from "./application-charts.js";
import { databaseParts, hasQueue, lineParts } from "./application-database.js";
import { flowLayer } from "./application-flows.js";
import { applicationLayout, NARROW_WIDTH } from "./application-layout.js";
import { ROW_TAG_HEIGHT, rowParts } from "./application-row.js";
import { testStrips } from "./application-tests.js";
import { drawingSize, html, svg, useStyle } from "./dom.js";
import { format } from "./format.js";
import { isCut } from "./network-layout.js";
import { routeBetween } from "./network-nodes.js";
import { networkPicture } from "./network.js";
import { chartCanvas } from "./run-chart.js";
import { OUTCOMES, showLegend } from "./signs.js";
import { sliderOf } from "./time-axis.js";
import { tr, trc, trn } from "./translate.js";

useStyle("application.css");

/**
 * @typedef {object} CacheNode
 * @property {string} name
 * @property {"master" | "replica" | "sentinel" | "proxy"} role
 * @property {"running" | "paused" | "silent" | "down"} state "silent" runs, but is slow to answer
 * @property {string} follows a replica's master
 * @property {string} [replaces] the master that a promoted replica used to follow
 * @property {number | null} keys null for attached servers, which are drawn as one node
 * @property {number} hits since the view began
 * @property {number} misses
 *
 * @typedef {object} State a frame, from `ApplicationWatch.sample`
 * @property {CacheNode[]} nodes
 * @property {string[][]} cuts
 * @property {any[][]} delays
 * @property {import("./application-database.js").Database} database
 * @property {Record<"arrived" | "served" | "failed" | "queries" | "rows" | "refused" | "stale", number>} totals
 * @property {{command: string, waiting: number}} [line] the slow command that a single server is busy with
 * @property {import("./key-tag.js").Followed} [followed]
 * @property {string} [failed_delete] the followed key, if its delete has failed
 * @property {boolean} [no_retry] whether nothing will repeat that delete
 * @property {import("./application-tests.js").Violations} [tests]
 * @property {number} rate requests per second
 * @property {string} status a few words under the application
 * @property {Record<string, unknown>} [control_values]
 * @property {string} caption
 * @property {"good" | "bad" | ""} verdict
 *
 * @typedef {import("./run-chart.js").Recording} Recording
 * @typedef {import("./application-flows.js").Flow} Flow
 * @typedef {import("./application-layout.js").ApplicationLayout} Layout
 * @typedef {import("./network-nodes.js").NetworkLink} Link
 */

const FLIGHT_SECONDS = 0.9;
const LEGEND_SECONDS = 4; // that a sign stays in the legend, so that rare misses don't make it flicker
// Some requests are always under way, so fewer than these, or than this much traffic, are not a stall.
const WAITING_MIN = 5;
const WAITING_SECONDS_MIN = 0.05;
const CHARTS_HEIGHT = 92; // of their row, which the picture gets while they are hidden
const COMPACT = { pictureHeight: -74, chartHeight: 74 }; // px to add, and px of a chart, above the game's prompt
const LANE = 6; // px between a link and the dots of one direction
const NODE_REACH = 27; // routeBetween stops this far from a point, in px
const USERS = "M-7.5,-4.5a3.8,3.8 0 1 0 7.6,0a3.8,3.8 0 1 0 -7.6,0M-11,9c0,-9 14.6,-9 14.6,0M3.5,-8a3.6,3.6 0 0 1 0,7M6,2.6q5,1 5,6.4";
const CODE = "M-5,-6l-6,6l6,6M5,-6l6,6l-6,6M2,-8l-4,16";
/** @type {Record<string, number>} Masters and replicas rank alike, so that no server moves in a failover. */
const ROLE_RANKS = { proxy: 0, master: 1, replica: 1, sentinel: 2 };

/** @type {(nodes: CacheNode[], role: string) => CacheNode[]} */
const withRole = (nodes, role) => nodes.filter((node) => node.role === role);

/** @type {(nodes: CacheNode[]) => CacheNode[]} The nodes that the application connects to. */
function entryNodes(nodes) {
  const proxies = withRole(nodes, "proxy");
  return proxies.length ? proxies : nodes.filter(({ role, hits, misses }) => role === "master" || (role === "replica" && hits + misses > 0));
}

/** @type {(node: CacheNode, isPlain: boolean) => string} The words under a node that is running. */
function runningStatus({ role, keys }, isPlain) {
  if (role === "proxy") return trc("cache node", "routing");
  if (role === "sentinel") return trc("cache node", "watching");
  const size = keys === null ? trc("cache node", "attached") : trn("{count} key", "{count} keys", keys);
  const kind = role === "master" ? trc("cache node", "master") : trc("cache node", "replica");
  return `${isPlain ? trc("cache node", "cache") : kind} · ${size}`;
}

/** @type {(node: CacheNode, isPlain: boolean) => import("./network-nodes.js").NetworkNode} */
function cacheNode(node, isPlain) {
  const { name, role, state } = node;
  if (state === "down") return { name, role, state, status: trc("cache node", "down"), tone: "red" };
  if (state === "paused") return { name, role, state, status: trc("cache node", "frozen"), tone: "amber" };
  if (state === "silent") return { name, role, state: "running", status: trc("cache node", "not answering"), tone: "amber" };
  return { name, role, state, status: runningStatus(node, isPlain), tone: role === "master" ? "blue" : "muted" };
}

/** @type {(state: State) => {status: string, tone: string}} The words under the application. */
export function applicationStatus({ status, rate, database, line, totals: { arrived, served, failed, stale } }) {
  // The picture shows the requests that wait for the database, or behind a slow command.
  const waiting = arrived - served - failed - database.busy - database.queued - (line?.waiting ?? 0);
  // A stall comes first, because it ends, while the count of stale reads is a total and stays.
  const [news, tone] = waiting >= Math.max(WAITING_MIN, rate * WAITING_SECONDS_MIN) ? [trc("requests", "{count} waiting", { count: format.exact(waiting) }), "amber"]
    : stale ? [trc("reads", "{count} stale so far", { count: format.exact(stale) }), OUTCOMES.stale.tone]
      : ["", "muted"];
  return { status: [status, news].filter(Boolean).join(" · "), tone };
}

/** @type {(state: State, layout: Layout) => Link[]} */
function linksOf({ nodes, cuts, delays }, { places }) {
  const isDown = (/** @type {string} */ name) => nodes.some((node) => node.name === name && node.state === "down");
  /** @type {(a: string, b: string, kind: Link["kind"], tone: string) => Link} */
  function link(a, b, kind, tone) {
    const [from, to] = [places.get(a), places.get(b)];
    const delay = delays.find((pair) => pair.includes(a) && pair.includes(b));
    // A long link sags, to pass below the nodes between its ends.
    const distance = from && to ? Math.abs(from.x - to.x) : 0;
    const bend = from?.y === to?.y ? 16 + distance / 18 : nodes.length > 1 && distance > 250 ? 10 : 0;
    const state = isCut(cuts, a, b) ? "cut" : isDown(a) || isDown(b) ? "down" : "up";
    return { a, b, kind, tone, bend, state, note: delay ? `+${format.seconds(delay[2])}` : "" };
  }
  return [
    ...entryNodes(nodes).map(({ name }) => link("client", name, "data", "muted")),
    ...withRole(nodes, "proxy").flatMap((proxy) => withRole(nodes, "master").map(({ name }) => link(proxy.name, name, "watch", "muted"))),
    ...withRole(nodes, "replica").filter(({ follows }) => follows).map(({ name, follows }) => link(follows, name, "watch", "teal")),
  ];
}

/** @type {(state: State, links: Link[], layout: Layout, showsQueue: boolean) => {flows: Flow[], roads: string}} */
function flowsOf({ nodes, line }, links, { places, queue, database, line: lineBox, isNarrow }, showsQueue) {
  const at = (/** @type {string} */ name) => places.get(name) ?? { x: 0, y: 0 };
  const [users, application] = [at("users"), at("client")];
  const roadEnd = showsQueue ? queue.x : database.x;
  const entrance = { x: roadEnd + NODE_REACH - 2, y: application.y };
  /** @type {(from: {x: number, y: number}, to: {x: number, y: number}, dot: Flow["dot"], countOf: (state: State) => number, bend?: number) => Flow} */
  const flow = (from, to, dot, countOf, bend = 0) => ({ route: routeBetween(from, to, bend, LANE), dot, countOf });
  const flows = [
    flow(users, application, "request", ({ totals }) => totals.arrived),
    flow(application, users, "ok", ({ totals }) => totals.served),
    flow(application, users, "error", ({ totals }) => totals.failed),
    flow(application, entrance, "request", ({ totals }) => totals.queries),
    flow(entrance, application, "ok", ({ totals }) => totals.rows),
    flow(entrance, application, "error", ({ totals }) => totals.refused),
  ];
  const roads = `M${users.x + NODE_REACH},${users.y}H${application.x - NODE_REACH}M${application.x + NODE_REACH},${users.y}H${roadEnd}`;
  if (line) { // nothing gets past the command, so new requests join the line
    const route = routeBetween(application, { x: isNarrow ? lineBox.width * 0.56 : application.x, y: lineBox.y + lineBox.height - NODE_REACH });
    const [start, end] = [route(0), route(1)];
    return { flows: [...flows, { ...flows[0], route }], roads: `${roads}M${start.x},${start.y}L${end.x},${end.y}` };
  }
  const open = links.filter(({ a, state }) => a === "client" && state === "up");
  const hasProxy = nodes.some(({ role }) => role === "proxy");
  // A proxy has no counters of its own, so its link shows the lookups of all shards.
  for (const { b, bend } of hasProxy ? open.slice(0, 1) : open) {
    const sum = (/** @type {"hits" | "misses"} */ field) => (/** @type {State} */ state) =>
      state.nodes.reduce((total, node) => total + (hasProxy || node.name === b ? node[field] : 0), 0);
    flows.push(
      flow(application, at(b), "request", (state) => sum("hits")(state) + sum("misses")(state), bend),
      flow(at(b), application, "ok", sum("hits"), bend),
      flow(at(b), application, "miss", sum("misses"), bend),
    );
  }
  return { flows, roads };
}

/** @type {(state: State, width: number, extraHeight: number, showsQueue: boolean) => {model: import("./network.js").Model, layout: Layout, flows: Flow[], roads: string}} */
function sceneOf(state, width, extraHeight, showsQueue) {
  const ordered = state.nodes.toSorted((a, b) => ROLE_RANKS[a.role] - ROLE_RANKS[b.role]);
  const sentinelCount = withRole(ordered, "sentinel").length;
  const layout = applicationLayout(ordered.map(({ name }) => name), width, sentinelCount, extraHeight, state.followed ? ROW_TAG_HEIGHT : 0);
  const links = linksOf(state, layout).filter((link) => !state.line || link.state !== "up");
  /** @type {import("./network.js").Model["nodes"]} */
  const nodes = [
    {
      name: "users", title: tr("users"), role: "client", glyph: USERS, state: "running",
      status: layout.isNarrow ? `${format.exact(state.rate)}/s` : tr("{rate} requests/s", { rate: format.exact(state.rate) }),
    },
    { name: "client", title: tr("application"), role: "client", glyph: CODE, state: "running", ...applicationStatus(state) },
    ...ordered.map((node) => cacheNode(node, ordered.every(({ role, replaces }) => role === "master" && !replaces))),
  ];
  const model = { caption: state.caption, verdict: state.verdict, nodes, links, cuts: [], layout: () => layout };
  return { model, layout, ...flowsOf(state, links, layout, showsQueue) };
}

/**
 * Leave out what a beginner doesn't know yet: the strategy's name and the server's port. An unused cache is only outlined.
 *
 * @type {(state: State, width: number, showsQueue: boolean) => ReturnType<typeof sceneOf>}
 */
function introductoryScene(state, width, showsQueue) {
  const scene = sceneOf({ ...state, status: "" }, width, CHARTS_HEIGHT, showsQueue);
  const hasCache = state.control_values?.strategy !== "no cache";
  /** @type {Partial<import("./network-nodes.js").NetworkNode>} */
  const unused = { state: "unknown", status: trc("cache node", "not in use"), tone: "muted" };
  const nodes = scene.model.nodes.map((node) => (node.role === "client" ? node : { ...node, title: "Redis", ...(!hasCache && node.state === "running" && unused) }));
  return { ...scene, model: { ...scene.model, nodes, links: hasCache ? scene.model.links : [] } };
}

/**
 * Show only the failover that the tests go through: the application, each server that is or becomes a master,
 * and a replica while there is only one such server.
 *
 * @type {(state: State, last: State, width: number) => ReturnType<typeof sceneOf>}
 */
function failoverScene(state, last, width) {
  const masters = state.nodes.filter(({ role }, at) => role === "master" || last.nodes[at]?.role === "master");
  const nodes = masters.length > 1 ? masters : state.nodes.filter((node, at) => masters.includes(node) || at < 2);
  const scene = sceneOf({ ...state, nodes, status: "" }, width, 0, false);
  const { layout, model } = scene;
  const pitch = Math.min(200, width / nodes.length);
  model.nodes.shift(); // the users
  layout.height = 228;
  layout.places = new Map([["client", { x: width / 2, y: 166, label: "below", room: width }]]);
  nodes.forEach(({ name }, at) => layout.places.set(name, { x: width / 2 + (at - (nodes.length - 1) / 2) * pitch, y: 64, label: "above", room: pitch }));
  return { ...scene, flows: [] };
}

export default {
  player: true,
  events: true,
  /**
   * @param {HTMLElement} stage
   * @param {Recording} _first
   * @param {import("./network.js").Context} context
   * @param {() => boolean} [showsMonitoring] whether to draw only what an operator could see, in less room
   * @param {(recording: Recording, index: number, width: number) => ReturnType<typeof dashboard> | null} [simpleChart] replaces the dashboard until "Explore"
   */
  mount(stage, _first, context, showsMonitoring = () => false, simpleChart = () => null) {
    stage.classList.add("rl-app");
    const picture = networkPicture(stage, context, { isExact: true });
    const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
    const [database, row, dots] = [svg("g", {}), svg("g", { class: "rl-app-row" }), flowLayer()];
    picture.addLayer(database);
    picture.addLayer(dots.element);
    picture.addLayer(row);
    const legend = html("div", { class: "rl-net-legend rl-net-changing" });
    stage.append(legend);
    const canvas = chartCanvas(stage);
    const size = drawingSize(picture);
    /** @type {Flow[]} */
    let flows = [];
    let sparseness = 1; // short links have room for fewer dots
    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: ({ state }) => state,
      destroy: picture.destroy,
      resize: size.resize,
      /** @type {(frame: {time: number, state: State}, index: number) => void} */
      show({ time, state }, index) {
        const { width } = size;
        const isMonitoring = showsMonitoring();
        const recording = /** @type {Recording} */ (context.player.recording);
        const { frames, meta } = recording;
        const isIntroduction = Boolean(context.opening?.isIntroduction);
        const last = frames[frames.length - 1].state;
        const isSimple = Boolean(context.opening?.isSimple);
        const showsOnlyTests = Boolean(last.tests) && isSimple;
        if (canvas.isOutdated(state, frames.at(-1), width, isIntroduction, isSimple, showsOnlyTests, isMonitoring, context.player.playing && context.player.isSlowed)) {
          const showsQueue = hasQueue(frames, index);
          const isCompact = isMonitoring && width >= NARROW_WIDTH;
          const scene = showsOnlyTests ? failoverScene(state, last, width)
            : isIntroduction ? introductoryScene(state, width, showsQueue) : sceneOf(state, width, isCompact ? COMPACT.pictureHeight : 0, showsQueue);
          ({ flows } = scene);
          for (const part of [database, row, legend]) part.style.display = showsOnlyTests ? "none" : "";
          const [before, next] = [frames.findLast((frame) => frame.time <= time - LEGEND_SECONDS) ?? frames[0], frames[index + 1] ?? frames[index]];
          showLegend(legend, flows.filter(({ countOf }) => countOf(next.state) > countOf(before.state)).map(({ dot }) => dot), { ok: tr("hit or answer") });
          sparseness = scene.layout.isNarrow ? 2 : 1;
          picture.show(isMonitoring ? { ...scene.model, caption: "", verdict: "" } : scene.model);
          database.replaceChildren(
            svg("path", { class: "rl-app-road", d: scene.roads }),
            ...databaseParts(isMonitoring ? { ...state.database, abandoned: 0 } : state.database, scene.layout, showsQueue),
            ...(state.line ? lineParts(state.line, scene.layout) : []),
          );
          row.replaceChildren(...rowParts({ time, state }, scene.layout, width, !isIntroduction));
          const marks = marksOf(recording);
          const tests = last.tests ? testStrips(frames, index, marks, width, context.player.origin) : null;
          const { parts, height, description } = tests ?? (isSimple ? simpleChart(recording, index, width) : null)
            ?? dashboard(frames, index, marks, width, { height: isCompact ? COMPACT.chartHeight : scene.layout.chartHeight });
          canvas.draw(width, height, description, parts);
          if (tests) sliderOf(stage)?.moveTo(/** @type {Element} */ (parts[0].parentNode), tests.axis, true);
        }
        // Faster playback draws fewer dots at the same pace, instead of a blur.
        const pace = Math.max(context.player.rate, 1);
        const unit = (meta.requests_per_dot ?? 1) * pace * sparseness;
        const isStill = reducedMotion.matches;
        dots.draw(isStill && context.player.playing ? [] : flows, frames, index, { now: isStill ? time : context.player.now, unit, seconds: FLIGHT_SECONDS * pace });
      },
    };
  },
};
