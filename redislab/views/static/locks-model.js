// Turns a frame of the lock lab into nodes, links, a layout and a caption. Pure functions, without any DOM.

import { scale } from "./kit.js";
import { linkSet } from "./network-links.js";
import { GLYPHS } from "./network-nodes.js";
import { OUTCOMES } from "./signs.js";
import { joinList, joinSentences, tr, trc } from "./translate.js";

/**
 * The frames of views/caching/locks.py. `token` is null while the database checks no fencing tokens. `writes` has the
 * last two, each with the value that its worker had read; a stored recording may lack it.
 *
 * @typedef {{name: string, state: string, holds: boolean, since?: number, token?: number, read?: number | null}} Worker
 * @typedef {{name: string, state: string, is_master?: boolean, owner?: string | null, expires?: number | null}} Server
 * @typedef {{workers: Worker[], servers: Server[], master: string, value: number, token: number | null, writes?: [string, number][],
 *   acknowledged: number, refused: number, cuts: string[][], delays: any[][], failover?: {holder: string, has_copy: boolean}}} State
 * @typedef {{time: number, state: State}} Frame
 * @typedef {{time: number, node: string, kind: string, detail: string}} LabEvent
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 */

const TABLE_GLYPH = "M-10,-9h20v18h-20zM-10,-3h20M-10,3h20M-3,-3v12";
const NEW_TRIAL = ["freeze", "fencing"]; // the kinds of event that outdate a result
const NEWS_SECONDS = 2; // for which a failover, or a damaging or refused write, comes before other trouble
const OVERWRITE_SECONDS = 1; // for which the picture shows a write that has lost an update
const POLL_LAG_SECONDS = 0.15; // a frame can show a new holder before it shows the key
const POLL_SECONDS = 0.052; // as in locks.py, plus a round trip
const TIME_ROUNDING = 0.0015;
const ROW_PITCH = 90;
const NOTES_WIDTH_MIN = 660; // of a picture whose database has room for a word beside each write

/** @type {(state: string) => NetworkNode["state"]} */
const processState = (state) => (state === "running" || state === "paused" ? state : "down");

/** @type {(server: Server | undefined, now: number) => string} The worker that a server's key names; "" if there is no key. */
function ownerOn(server, now) {
  const isGone = !server?.owner || processState(server.state) === "down" || (server.expires ?? Infinity) <= now;
  return isGone ? "" : server.owner?.replace(/^(worker-\d):\d+$/, "$1") ?? "";
}

/** @type {(worker: Worker, owner: string, now: number) => boolean} Whether a worker wrongly believes that it holds the lock. */
const isStale = ({ name, holds, since = 0 }, owner, now) => holds && owner !== name && now - since > POLL_LAG_SECONDS;

/** @type {(frame: Frame, ttl: number) => State} Add the key that a worker has set since the master was last polled. */
export function withNewestKey({ time, state }, ttl) {
  const holder = state.workers.find(({ holds, since = 0 }) => holds && time - since < POLL_SECONDS);
  if (!holder || state.delays.length) return state; // a delayed OK says nothing about the key now
  const key = { owner: holder.name, expires: (holder.since ?? 0) + ttl };
  return { ...state, servers: state.servers.map((each) => (each.name === state.master && each.is_master ? { ...each, ...key } : each)) };
}

/**
 * A span for each job, and others to draw over it while another worker holds the lock too.
 * @param {[string, number, number | null, boolean][]} holds
 */
export function holdSpans(holds) {
  const jobs = holds.map(([name, since, until]) => ({ name, since, until: until ?? Infinity, isShared: false }));
  const shared = jobs.filter((_, index) => holds[index][3]);
  const overlaps = shared.flatMap(({ name, since, until }) => shared.filter((other) => other.name !== name)
    .map((other) => ({ name, since: Math.max(since, other.since), until: Math.min(until, other.until), isShared: true })));
  return [...jobs, ...overlaps.filter(({ since, until }) => since < until)];
}

/** @type {(state: State, width: number) => import("./network-layout.js").Layout} Redis, the workers and the database each have a column. */
export function lockLayout({ workers, servers }, width) {
  const span = Math.min(width, 720);
  const xOf = scale(-0.5, 2.5, (width - span) / 2, (width + span) / 2);
  const bottom = 62 + (workers.length - 1) * ROW_PITCH;
  /** @type {Map<string, import("./network-layout.js").Place>} */
  const places = new Map();
  [servers, workers, [{ name: "database" }]].forEach((members, column) => members.forEach(({ name }, row) => {
    const y = 62 + (bottom - 62) * (members.length > 1 ? row / (members.length - 1) : 0.5);
    places.set(name, { x: xOf(column), y, label: y < bottom ? "above" : "below", room: span / 3 });
  }));
  Object.assign(places.get("database") ?? {}, { label: "below" }); // its writes need the room
  return { places, panels: [], height: bottom + 68 };
}

/** @type {(worker: Worker, state: State, holderTone: string) => NetworkNode} */
function workerNode({ name, state, holds, token, read }, { token: rowToken }, holderTone) {
  const facts = [rowToken === null ? "" : tr("token {token}", { token }), typeof read === "number" ? trc("worker", "read {value}", { value: read }) : ""];
  const job = joinList(facts.filter(Boolean), { conjunction: false });
  const activity = state === "paused" ? trc("worker", "frozen") : holds ? trc("worker", "holder") : trc("worker", "waiting");
  const status = state === "killed" ? trc("worker", "crashed") : holds && job ? `${activity} · ${job}` : activity;
  // The picture lets the reader click any role but "client", and these workers can be frozen.
  return { name, role: "proxy", glyph: GLYPHS.client, bodyTone: "ink", state: processState(state), status, tone: holds ? holderTone : "muted" };
}

/** @type {(server: Server, ttl: number, now: number, isAlone: boolean) => NetworkNode} */
function serverNode(server, ttl, now, isAlone) {
  const [owner, state] = [ownerOn(server, now), processState(server.state)];
  const role = server.is_master ? "master" : "replica";
  const seconds = Math.max(ttl, (server.expires ?? 0) - now);
  const timer = owner && server.expires ? { since: server.expires - seconds, seconds, label: `${owner},` } : undefined;
  const detail = server.is_master ? trc("cache node", "master") : trc("cache node", "replica");
  const lock = owner ? tr("{owner}, no TTL", { owner }) : tr("no lock");
  return { name: server.name, title: isAlone ? tr("lock in Redis") : undefined, role, state, timer, detail, status: state === "down" ? trc("cache node", "down") : lock };
}

/**
 * The mark of an overwrite, whose counts add up to the total. Null in a recording without the counts.
 * @type {(losses: [number, number][] | undefined, time: number) => {label: string, tone: string} | null}
 */
export function lossMark(losses, time) {
  const [, count] = losses?.find(([at]) => Math.abs(at - time) < TIME_ROUNDING) ?? [];
  if (!count) return null;
  return count > 0
    ? { label: tr("{count} lost", { count }), tone: OUTCOMES.lost.tone }
    : { label: tr("{count} restored", { count: -count }), tone: "amber" };
}

/** @type {(events: LabEvent[], now: number) => string} The worker that has just overwritten another's work, or "". */
export const overwriterAt = (events, now) =>
  events.findLast(({ time, kind }) => kind === "overwrite" && time <= now && time > now - OVERWRITE_SECONDS)?.node ?? "";

/** @type {(state: State, hasRoom: boolean) => import("./key-tag.js").KeyTag[]} The latest write, under the one that it has overwritten. */
export function writeTags({ writes = [] }, hasRoom) {
  const names = writes.map(([worker, read]) => `${worker} ${read}→${read + 1}`);
  if (writes.length < 2 || writes[1][1] === writes[0][1] + 1) return names.slice(-1).map((name) => ({ name, state: "held" }));
  return [
    { name: names[0], state: "missing", note: hasRoom ? trc("write", "overwritten") : "" },
    { name: names[1], state: "stale", note: hasRoom ? trc("write", "outdated") : "" },
  ];
}

/** @type {(state: State, ttl: number, now: number, overwriter?: string, width?: number) => Pick<import("./network.js").Model, "nodes" | "links" | "cuts">} */
export function lockNetwork(state, ttl, now, overwriter = "", width = Infinity) {
  const { workers, servers, master, value, token, acknowledged, cuts } = state;
  const owner = ownerOn(servers.find(({ name }) => name === master), now);
  const toneOf = (/** @type {Worker} */ worker) => OUTCOMES[isStale(worker, owner, now) ? "stale" : "acknowledged"].tone;
  /** @type {NetworkNode} */
  const database = {
    name: "database", title: tr("database"), role: "client", glyph: TABLE_GLYPH, state: "running", tone: OUTCOMES[value < acknowledged ? "lost" : "acknowledged"].tone,
    status: overwriter && value < acknowledged ? tr("counter {value}, not {expected}", { value, expected: acknowledged })
      : token === null ? tr("counter {value}", { value }) : tr("counter {value} · token {token}", { value, token }),
    keys: writeTags(state, width >= NOTES_WIDTH_MIN),
  };
  const culprit = workers.find(({ name, holds, state: process }) => name === overwriter && !holds && process === "running");
  const blame = { status: trc("worker", "outdated write"), tone: OUTCOMES.lost.tone };
  const nodes = [...workers.map((worker) => ({ ...workerNode(worker, state, toneOf(worker)), ...(worker === culprit && blame) })), ...servers.map((server) => serverNode(server, ttl, now, servers.length === 1)), database];
  const { connect, links } = linkSet(nodes, state);
  for (const { name } of workers) connect(name, master, "watch");
  connect(servers[0].name, servers[1]?.name, "data", { tone: "teal" });
  for (const worker of workers.filter(({ holds }) => holds)) connect(worker.name, "database", "data", { tone: toneOf(worker) });
  if (culprit) connect(culprit.name, "database", "data", { tone: blame.tone, note: trc("link", "overwrites") });
  return { nodes, links, cuts };
}

/** @type {(state: State, past: LabEvent[], now: number) => string} Who believes what; "" while the workers take turns. */
function trouble({ workers, servers, master }, past, now) {
  const server = servers.find(({ name }) => name === master);
  const owner = ownerOn(server, now);
  const holders = workers.filter(({ holds }) => holds);
  // Right after a failover, the last look at the master is from when it was a replica.
  const stale = server?.is_master === false ? undefined : holders.find((worker) => isStale(worker, owner, now));
  // The others go on taking turns, which is all one step of the story.
  if (stale?.state === "paused" && server?.state === "running") {
    return past.some(({ time, node, kind }) => kind === "acquire" && node !== stale.name && time > (stale.since ?? 0))
      ? tr("Another worker took the lock and became a second holder. {worker} is frozen and doesn't know that its own key is gone.", { worker: stale.name })
      : tr("The key is gone, but {worker} is frozen and doesn't know. Whoever takes the lock now is a second holder.", { worker: stale.name });
  }
  if (holders.length > 1) {
    const names = { workers: joinList(holders.map(({ name }) => name)) };
    return joinSentences([
      holders.length > 2 ? tr("Three holders: {workers} each believe they have the lock.", names) : tr("Two holders: {workers} each believe they have the lock.", names),
      stale ? tr("Nobody tells {worker} that its key is gone.", { worker: stale.name }) : "",
    ]);
  }
  if (server?.state !== "running") return tr("{master} doesn't answer, so nobody can acquire the lock.", { master });
  const [holder] = holders;
  if (holder?.state === "paused") return tr("{worker} is frozen in the middle of its job, and the lock's TTL keeps draining.", { worker: holder.name });
  if (workers.every(({ state }) => state !== "running")) return tr("No worker is running.");
  const isChangingHands = (server.expires ?? 0) - now > 0 && workers.some(({ name, state }) => name === owner && state === "running");
  return owner && !holder && !isChangingHands
    ? tr("Nobody is working, and the key says \"{owner}\". The others have to wait until it's gone.", { owner })
    : "";
}

/** @type {(state: State) => string} What the latest failover did to the lock; "" if the recording doesn't say. */
function failoverOutcome({ failover }) {
  if (!failover) return "";
  if (!failover.holder) return tr("No worker held the lock just then, so none could lose it.");
  return failover.has_copy
    ? tr("It already had a copy of {worker}'s key, so the lock survived.", { worker: failover.holder })
    : tr("It had no copy of {worker}'s key, so that lock was lost.", { worker: failover.holder });
}

/** @type {(state: State, events: LabEvent[], now: number, frames: Frame[]) => Pick<import("./network.js").Model, "caption" | "verdict">} */
export function lockCaption(state, events, now, frames) {
  const past = events.filter(({ time }) => time <= now);
  const isMaster = (/** @type {string} */ node) =>
    node === state.master && state.servers.some((each) => each.name === node && each.is_master && each.state === "running");
  const problem = trouble(state, past, now);
  const latest = past.findLast(({ node, kind }) => ["overwrite", "refused", ...NEW_TRIAL].includes(kind) || (kind === "failover" && isMaster(node)));
  // A write's outcome stays, as the result, until the next trial.
  const news = latest && !NEW_TRIAL.includes(latest.kind) && (latest.time > now - NEWS_SECONDS || (!problem && latest.kind !== "failover")) && latest;
  const failover = past.findLast(({ time, kind }) => kind === "failover" && time > now - POLL_LAG_SECONDS);
  if (failover && !isMaster(failover.node) && !problem) return { caption: tr("The replica is taking over.") };
  if (!news) return { caption: problem || tr("The workers take turns. Whoever gets the lock with SET NX adds one to the counter, and releases it.") };
  if (news.kind === "failover") {
    return { caption: joinSentences([tr("{master} is the new master.", { master: news.node }), problem || failoverOutcome(state)]) };
  }
  const values = { worker: news.node, action: news.detail };
  if (news.kind === "refused") return { caption: tr("{worker} {action}. There were two holders, but the database turned the old one away.", values), verdict: "good" };
  const isOutdated = past.some(({ time, kind }) => kind === "write" && time > news.time);
  const caption = isOutdated && frames.some(({ time }) => time >= news.time && time < now) // an earlier frame has shown it
    ? tr("The workers carry on, but the counter stays too low by {count}, because two holders overwrote each other's work.", { count: state.acknowledged - state.value })
    : tr("{worker} {action}. The lock didn't protect the data.", values);
  return { caption, verdict: "bad" };
}
