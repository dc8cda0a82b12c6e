// Adds the key that was typed at the prompt to a replication picture: its copy at each server, and
// beside each replica a reader with the reply to its GET. A reader is the prompt's connection to that replica.
//
//   withFollowedKey(network, frame, now) -> the network of replication-model.js, with tags and readers
//   readerTraffic(traffic, frames)       -> the traffic, with each GET at a replica coming from its reader

import { followedTags } from "./key-tag.js";
import { isCut, sidesOf } from "./network-layout.js";
import { adjustRows, compactLayout, rowsOf } from "./replication-model.js";
import { tr, trc } from "./translate.js";

/**
 * @typedef {{time: number, state: import("./replication-model.js").State}} Frame
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 * @typedef {import("./network-layout.js").Place} Place
 * @typedef {Pick<import("./network.js").Model, "nodes" | "links" | "cuts" | "layout">} Network
 */

const CLIENT = "client";
const WIDE_WIDTH_MIN = 560; // NARROW_WIDTH in network-layout.js
const ROWS = [83, 141]; // the labels face outward, so the links run between the rows
const HEIGHT = 226;

// Screen readers get this name with its link and its messages.
const readerOf = (/** @type {string} */ replica) => tr("client of {replica}", { replica });

/** @type {(master: string, replicas: string[], read: string[], width: number) => import("./network-layout.js").Layout} */
function layoutOf(master, replicas, read, width) {
  const isWide = width >= WIDE_WIDTH_MIN;
  const [replicaX, readerX] = isWide ? [0.6 * width, 0.87 * width] : [0.5 * width, 0.86 * width];
  const room = isWide ? 0.25 * width : 0.28 * width;
  const isRow = isWide && replicas.length === 1;
  const middle = isRow ? 50 : (ROWS[0] + ROWS[1]) / 2;
  /** @type {Map<string, Place>} */
  const places = new Map();
  places.set(CLIENT, isWide ? { x: 0.08 * width, y: middle, label: "below", room: 0.16 * width } : { x: 0.14 * width, y: ROWS[1] + 24, label: "below", room });
  places.set(master, isWide ? { x: 0.31 * width, y: middle, label: "below", room } : { x: 0.14 * width, y: ROWS[0], label: "above", room });
  replicas.forEach((name, row) => {
    const label = row || replicas.length === 1 ? "below" : "above";
    const y = isRow ? middle : ROWS[row];
    places.set(name, { x: replicaX, y, label, room: isWide ? room : 0.42 * width });
    if (read.includes(name)) places.set(readerOf(name), { x: readerX, y, label, room });
  });
  return { places, panels: [], height: isRow ? 140 : HEIGHT, isExact: true };
}

/** @type {(network: Network, frame: Frame, now: number) => Network} */
export function withFollowedKey(network, frame, now) {
  const { followed, reads = {}, master } = frame.state;
  if (!followed) return network;
  const [[key, copies]] = Object.entries(followed);
  /** @type {NetworkNode[]} */
  const nodes = network.nodes.map((node) => ({
    ...node, keys: followedTags(frame, node.name, { source: master, now }),
    status: node.role === "replica" && node.tone === "red" ? `${tr("replica")} · ${node.status}` : node.status, // a fault hides its role
  }));
  const [masters, replicas] = ["master", "replica"].map((role) => nodes.filter(({ tier }) => tier === role).map(({ name }) => name));
  const read = replicas.filter((name) => name in reads);
  const hasRoom = masters.length === 1 && replicas.length <= ROWS.length && sidesOf(nodes, network.cuts).length === 1;
  if (!read.length || !hasRoom) return { ...network, nodes, layout: compactLayout(nodes, network.cuts) };
  const stateOf = (/** @type {string} */ name) => nodes.find((node) => node.name === name)?.state;
  /** @type {(name: string) => NetworkNode} */
  function reader(name) {
    /** @type {NetworkNode} */
    const node = { name: readerOf(name), title: tr("reader"), role: "client", state: "running", status: trc("process", "no answer"), keys: [] };
    if (stateOf(name) !== "running" || isCut(network.cuts, CLIENT, name)) return { ...node, tone: "amber" };
    const replied = { time: frame.time, state: { followed: { [key]: { ...copies, [CLIENT]: reads[name] } } } };
    const keys = reads[name] ? followedTags(replied, CLIENT, { source: master }) : [];
    return { ...node, status: `GET ${key}`, keys, bodyTone: keys[0]?.state === "stale" ? "red" : undefined };
  }
  /** @type {(name: string) => import("./network-nodes.js").NetworkLink} */
  function link(name) {
    const state = isCut(network.cuts, CLIENT, name) ? "cut" : stateOf(name) === "down" ? "down" : "up";
    return { a: readerOf(name), b: name, kind: "data", tone: state === "up" ? "blue" : "muted", state, isFixed: true };
  }
  return {
    nodes: [...nodes, ...read.map(reader)], cuts: network.cuts, links: [...network.links, ...read.map(link)],
    layout: (width) => layoutOf(masters[0], replicas, read, width),
  };
}

/** @type {(traffic: {meta: Record<string, any>}, frames: Frame[]) => {meta: Record<string, any>}} */
export function readerTraffic({ meta }, frames) {
  const read = new Set(frames.flatMap(({ state: { reads = {}, master } }) => Object.keys(reads).filter((name) => name !== master)));
  // A reply has the time of its request.
  const gets = new Set(rowsOf(meta).filter((row) => row[1] === CLIENT && read.has(row[2]) && /^GET /i.test(row[4])).map((row) => `${row[0]} ${row[2]}`));
  return adjustRows(meta, (row) => {
    const [end, other] = row[1] === CLIENT ? [1, row[2]] : [2, row[1]];
    return row[end] === CLIENT && gets.has(`${row[0]} ${other}`) ? row.with(end, readerOf(other)) : row;
  });
}
