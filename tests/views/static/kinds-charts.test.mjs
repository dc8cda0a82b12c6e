// The views that chart a run: benchmarks, durability, eviction, stale reads, one server, and replication.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { assertLegible, assertNear, assertRising, boxOf, changed, colorOf, each, enter, event, lines, load, mount, numbersIn, page } from "./stage.mjs";

/** @typedef {import("./stage.mjs").Helper} Helper */
const WIDTHS = [[340], [900]];

/** @type {Helper} */
function report(run, elapsed, rps, p50 = 1) {
  const total = { rps, p50, p95: 2 * p50, p99: 10 * p50, max: 20 * p50 };
  return { run, elapsed, errors: run, ...total, total, histogram: p50 ? [[15, 100], [30, 400], [40, 200]] : [] };
}
const REPORTS = [report(0, 1, 0, 0), report(0, 2, 1000), report(1, 2, 3000, 0.05), report(1, 4, 4000)];
const LOADS = { buckets_a_decade: 10, runs: [{ label: "plain" }, { label: "piped" }] };

test("a benchmark's table fills in run by run, with the current one in bold", async () => {
  const view = await mount("benchmark", REPORTS, { meta: LOADS });
  deepEqual(view.texts("tbody tr:last-child td"), ["2", "piped", "4,000", "1 ms", "2 ms", "10 ms", "20 ms", "1"]);
  deepEqual([view.values("tbody tr", "style"), view.texts("th:not(.rl-number)"), view.one(".rl-quiet")], [[null, "font-weight: 600"], ["run", "load"], undefined]);
  match(view.caption, /4\.0 times as many as run 1\. Requests that failed: 1\. Median latency is 1 ms\.$/);
  deepEqual([view.seek(0).values("tbody tr", "style"), view.texts("td")[2]], [["font-weight: 600", "visibility: hidden"], "0"]);
  deepEqual((await mount("benchmark", [], { meta: LOADS })).texts(".rl-quiet"), ["No run yet."]);
  equal((await mount("benchmark", REPORTS.slice(0, 1), { meta: LOADS })).caption, "Run 1 (plain) handles 0 requests per second overall.");
});

test("a benchmark's charts share their scales between runs", () => each(WIDTHS, async (width) => {
  const view = await mount("benchmark", REPORTS, { meta: LOADS, width });
  const [first, second, ...percentiles] = view.all(".rl-curve").map((curve) => numbersIn(curve));
  const floor = first[1];
  assertNear(floor - second[5], 4 * (floor - first[5]));
  assertNear(second[4] - second[0], first[4] - first[0]);
  assertRising(first[4], second[0], boxOf(view.find("run 2")).x, second[4], width);
  deepEqual(view.all(".rl-curve").slice(0, 2).map((curve) => [colorOf(curve, "stroke"), /2\.5/.test(curve.getAttribute("style"))]), [["blue", false], ["teal", true]]);
  deepEqual(view.all("text[text-anchor=end]").map(({ textContent }) => textContent).filter((text) => /^\d+ .s$/.test(text)), ["10 µs", "100 µs", "1 ms", "10 ms"]);
  assertNear(percentiles[0][5], boxOf(view.find("1 ms")).y);
  assertNear(percentiles[2][5], boxOf(view.find("10 ms")).y);
  assertRising(...["p99", "p95", "p50"].map((name) => boxOf(view.find(name)).y));
  assertNear(boxOf(view.find("p50")).y, percentiles[0][5], 14);
  const bars = view.all("rect").map(boxOf);
  bars.forEach(({ height }, at) => assertNear(4 * height, [1, 4, 2][at] * bars[1].height));
  ok(width === 900 ? bars[0].left > percentiles[0][4] : bars[0].top > percentiles[0][5]);
  const [median, tail] = view.all("path[stroke-dasharray='3 3']").map((line) => numbersIn(line)[0]);
  for (const [x, expected] of [[median, bars[1].left], [median, boxOf(view.find("p50 1 ms")).right], [tail, bars[2].left], [tail, boxOf(view.find("p99 10 ms")).left]]) assertNear(x, expected, 8);
  ok(bars[0].width > 2);
  const axes = view.all(".rl-strip-axis").map((axis) => numbersIn(axis));
  ok(axes.every(([left, , length]) => left + length > width / 3 && left + length <= width));
  assertRising(...axes.slice(-1).map(([, y]) => y), Number(view.values("svg", "height")[0]));
  assertLegible(view.one("svg"));
  equal(numbersIn(view.seek(1).all(".rl-curve")[1]).length, 4, "a window without replies has no latency");
}));

test("a rate that breaks the promise shows its shortfall", () => each(WIDTHS, async (width) => {
  const runs = [{ label: "plain", rate: 8000, clients: 12, payload: 3, network_ms: 0 }, { label: "far", rate: 400, clients: 1, payload: 1000, network_ms: 1 }];
  const view = await mount("rates", runs, { width });
  const [[fast, slow], shortfall, [promise]] = [view.all(".rl-rates-bar").map(boxOf), boxOf(view.one(".rl-rates-shortfall")), numbersIn(view.one(".rl-rates-line"))];
  for (const [actual, expected] of [[fast.width, 20 * slow.width], [shortfall.left, slow.right], [shortfall.right, promise], [fast.right, promise]]) assertNear(actual, expected);
  deepEqual([view.values(".rl-rates-verdict", "data-tone"), view.texts(".rl-rates-inside")], [["teal", "red"], ["8,000"]]);
  deepEqual(view.all(".rl-rates-verdict").map((mark) => [numbersIn(mark, "transform")[0] > promise, /m/.test(mark.getAttribute("d"))]), [[true, false], [true, true]]);
  assertRising(fast.left, boxOf(view.find("8,000")).left, boxOf(view.find("8,000")).right, fast.right);
  assertRising(slow.right, boxOf(view.find("400")).left, boxOf(view.find(/^promised/)).right, promise);
  const [near, far] = view.all(".rl-rates-wire").map((wire) => numbersIn(wire)[0]);
  const clients = view.all("circle").map(boxOf);
  assertRising(far, near);
  deepEqual([new Set(clients.slice(0, 12).map(({ x }) => x)).size, clients[12].width > clients[0].width, boxOf(view.find("far")).left], [3, true, width === 900 ? fast.left : 0]);
  assertLegible(view.one("svg"));
  enter(view.one("input"), "5");
  deepEqual([view.one(".rl-rates-shortfall"), /breaks/.test(view.description)], [undefined, false]);
  match(view.seek(0).caption, /^The benchmark prints 8,000/);
}));

test("durability's bars show what is not there yet, and then what was lost", async () => {
  const states = [{ acknowledged: 100, cached: 100, stored: 50 }, { acknowledged: 50, cached: 50, stored: 50, over: true, lost: 50 }, { acknowledged: 50, cached: 50, stored: 50, over: true, lost: 0 }];
  const view = await mount("durability", states, { meta: { fault: "power failure" }, events: [event(0, "r", "start"), event(1, "r", "crash"), event(2, "r", "kill")] });
  await each([[0, "", ["50 not here yet"], "muted", 1, 0], [1, "bad", Array(3).fill("50 lost"), "red", 0.5, 1], [2, "good", [], "", 0.5, 2]], (index, verdict, notes, tone, memory, marks) => {
    deepEqual([view.seek(index).verdict, view.texts().filter((/** @type {string} */ text) => /lost|yet/.test(text)), view.titled("power failure").length], [verdict, notes, marks]);
    const track = boxOf(view.one(".rl-chart-track"));
    assertNear(boxOf(view.one("rect[data-tone=blue]")).width, memory * track.width);
    if (tone) deepEqual([view.find(notes[0]).dataset.tone, boxOf(view.all(`rect[data-tone=${tone}]`).at(-1)).right], [tone, track.right]);
    assertLegible(view.one("svg"));
  });
});

const CACHE = { up: true, keys: "cm." + ".".repeat(97), useful: 50, other: 25, hit_rate: 80, is_full: false, rejected: 0, control_values: { policy: "allkeys-lru", room: 100 } };
/** @type {Helper} */
const cache = (state, options) => mount("eviction", [CACHE, { ...CACHE, ...state }], { meta: { window: 2, scan_keys: 800 }, ...options });

test("eviction says why the cache does what it does", () => each([
  [{}, /fills up\.$/, ""], [{ is_full: true }, /pushes out/, ""], [{ is_full: undefined, evicted: 1 }, /pushes out/, ""], [{ up: false }, /isn't serving/, "bad"], [{ scan_left: 5 }, /once each\.$/, ""],
  [{ rejected: 1 }, /too low/, "bad"], [{ is_full: true, control_values: { policy: "noeviction" } }, /frees nothing/, "bad"], [{ rejected: 1, control_values: { policy: "volatile-lru", room: 100 } }, /only keys with a TTL/, "bad"],
  [{ scan_result: { before: null } }, /first read/, ""], [{ is_full: true, scan_result: { before: 80, lowest: 65 } }, /fell from 80% to 65%/, "bad"], [{ scan_result: { before: 80, lowest: 66 } }, /never fell/, "good"],
], async (state, caption, verdict) => {
  const view = await cache(state);
  match(view.caption, caption);
  equal(view.verdict, verdict);
}));

/** @type {(tiles: any) => string[]} */
const tonesOf = (tiles) => [...tiles.children].map((tile) => tile.dataset.tone ?? "");

test("eviction draws each key, and the reader's actions", () => each(WIDTHS, async (width) => {
  const view = await cache({ keys: "csm." + ".".repeat(96), hit_rate: null, other: 0 }, { width, events: [event(0, "r", "config", "lfu"), event(1, "r", "scan")] });
  const keys = [...view.one(".rl-chart > g").children];
  deepEqual(keys.slice(0, 4).map((key) => [key.outerHTML.includes('data-tone="teal"'), /<(circle|path)/.test(key.outerHTML)]), [[true, false], [true, true], [false, true], [false, false]]);
  assertRising(boxOf(keys[0]).right, boxOf(keys[3]).left, boxOf(keys[4]).left);
  assertRising(boxOf(view.find(/most popular first$/)).bottom, boxOf(keys[0]).top, boxOf(keys[0]).bottom, boxOf(keys[99]).top);
  deepEqual([keys.length, view.texts(".rl-net-legend span")], [100, ["cached", "missed"]]);
  deepEqual([view.texts(".rl-chart-mark"), view.values(".rl-chart-mark", "data-tone"), view.find(/never/)], [["scan", "lfu"], ["violet", "muted"], undefined]);
  match(view.description, /Hit rate over 2 s$/);
  match(view.seek(0).description, /Hit rate over 2 s: 80%$/);
  assertLegible(view.one(".rl-chart"));
}));

test("a simple opening shows only what fills the memory, and the hit rate", () => each(WIDTHS, async (width) => {
  const opening = { isSimple: true };
  const full = { ...CACHE, fits: 200, useful: 200, other: 0, needed: [[50, 10]] };
  const view = await mount("eviction", [full, { ...full, useful: 40, other: 100, scan_result: { before: 80, lowest: 30, useful: 193 } }], { width, opening, meta: { window: 2, key_bytes: 1024 } });
  deepEqual(tonesOf(view.one(".rl-chart > g")), [...Array(20).fill("teal"), ...Array(30).fill(""), ...Array(50).fill("violet")]);
  deepEqual([view.texts().slice(0, 4), view.one(".rl-net-legend").hidden], [["What the memory holds", "40 useful keys, down from 193", "100 never read again", "Hit rate over 2 s: 80%"], true]);
  assertLegible(view.one(".rl-chart"));
  ok(view.seek(0).find("200 useful keys"));
  opening.isSimple = false;
  ok(view.seek(0).find(/most popular first$/) && view.find("Memory needed to serve") && !view.one(".rl-net-legend").hidden);
}));

test("eviction compares the memory that the reads need with the cache's room", () => each([
  [900, 40, ["blue", "muted", "muted"], "room for data: 40 keys · 40 KiB"], [280, 100, ["blue", "blue", "blue"], "room for data: 100 KiB"], [900, null, ["blue", "blue", "blue"], undefined],
], async (width, fits, tones, room) => {
  const view = await cache({ fits, needed: [[50, 10], [80, 50]] }, { width, meta: { window: 2, key_bytes: 1024 } });
  const bars = view.all(".rl-chart > rect[data-tone]");
  deepEqual([bars.map((/** @type {any} */ bar) => bar.dataset.tone), view.find(/^room for data/)?.textContent], [tones, room]);
  const [half, most, all] = bars.map(boxOf);
  assertNear(half.width * 10, all.width);
  assertNear(most.width * 2, all.width);
  if (fits) assertNear(numbersIn(view.one("path[style*=ink]"))[0], all.left + all.width * fits / 100);
  match(view.description, /80% of reads: (50 keys · )?50 KiB/);
  assertLegible(view.one(".rl-chart"));
}));

test("stale reads show an example, and each of the latest reads", () => each([[340, 2, "2 (stale)"], [900, 3, "3"], [900, 0, "missing"]], async (width, returned, text) => {
  const state = { lag: 0.1, rate: 1, stale: returned && 5, reads: 100, total: 0.05, share: 0.05, expected: 0.5, age: 0.02, recent: "100", example: ["k", returned, 3] };
  const view = await mount("stale", [state], { width });
  match(view.caption, returned ? /5\.0%, where the formula predicts 50%\. The median .* 20 ms/ : /predicts 50%\.$/);
  ok(view.description.includes("The master had: k = 3 GET") && view.description.replace(/\)$/, "").endsWith(text.replace(/\)$/, "")), view.description);
  const marks = view.all(".rl-chart > rect");
  deepEqual(marks.map((mark) => `${mark.dataset.tone} ${boxOf(mark).height > boxOf(marks[1]).height}`), ["red true", "teal false", "teal false"]);
  deepEqual([view.texts(".rl-net-legend span"), view.values(".rl-net-legend rect", "data-tone")], [["stale read", "fresh read"], ["red", "teal"]]);
  const [title, gauge] = [boxOf(view.find("Stale reads by lag")), boxOf(view.find("100%"))];
  ok(width === 900 ? title.left > gauge.right : title.top > gauge.bottom);
  const [zero, hundred] = view.all("text[text-anchor=middle]").filter(({ textContent }) => /^(100|0)%$/.test(textContent)).map(boxOf);
  assertRising(zero.x, boxOf(view.find("5.0% stale")).x, hundred.x);
  assertLegible(view.one("svg"));
}));

const SERVER = { up: true, clients: 2, keys: 0, used: 1024, peak: 2048, rss: 0, limit: 0, ops: 5, evicted: 0, refused: 0 };

test("a server's picture shows why its client gets no answer", () => each([
  [{}, /Even an empty/, "up", "running 2 connections muted|running 0 keys blue", "up blue"], [{ cut: true }, /client is cut off/, "cut off", "running gets no answer amber|running 0 keys blue", "cut blue"],
  [{ paused: true }, /is frozen/, "frozen", "running gets no answer amber|paused frozen amber", "up blue"], [{ up: false }, /is down/, "down", "running gets no answer amber|down down red", "down muted"],
  [{ up: false, silent: true }, /doesn't answer/, "no answer", "running gets no answer amber|down no answer red", "down muted"],
], async (state, caption, status, nodes, link) => {
  const view = await mount("server", [SERVER, { ...SERVER, ...state }]);
  match(view.caption, caption);
  match(view.description, new RegExp(`^redis is ${status}:`));
  deepEqual([lines(view.picture.nodes, "state", "status", "tone").join("|"), lines(view.picture.links, "state", "tone"), view.picture.cuts.length], [nodes, [link], state.cut ? 2 : 0]);
  equal(view.all(".rl-chart circle").length, state.up === false ? 0 : 3);
}));

test("a server charts only the memory figures that it has, and marks its faults", () => each(WIDTHS, async (width) => {
  const events = [event(-1, "redis", "kill"), event(0, "redis", "kill"), event(0.5, "redis", "start"), event(1, "redis", "repair")];
  const view = await mount("server", [SERVER, SERVER], { width, events, meta: { fault_events: ["kill"] } });
  deepEqual([view.texts(".rl-chart text").slice(0, 3), view.texts(".rl-chart-mark"), view.values(".rl-chart [stroke-dasharray]", "data-tone")], [["Memory", "peak 2 KiB", "used 1 KiB"], ["repair", "kill"], ["amber", "amber"]]);
  const { left, top } = boxOf(view.find("Keys: 0"));
  equal(top > boxOf(view.find("0 B")).bottom, width !== 900);
  const [memory, keys, commands] = view.all(".rl-chart circle").map(boxOf);
  if (width === 900) assertRising(memory.right, left, keys.x);
  else assertNear(memory.x, keys.x);
  assertRising(keys.y, commands.y);
  assertLegible(view.one(".rl-chart"));
  equal((await mount("server", [SERVER], { meta: { charts: false } })).one(".rl-chart"), undefined);
}));

/** @type {Helper} A server that needs 1 KiB when empty, and 1 KiB for each thousand keys. */
const memoryBars = (counts, options) => mount("server", counts.map((/** @type {number | null} */ keys) =>
  (keys === null ? { ...SERVER, up: false, used: 0 } : { ...SERVER, keys, used: 1024 + 1.024 * keys })), { meta: { charts: "memory" }, ...options });

test("memory bars show what doubling and deleting the keys did", () => each(WIDTHS, async (width) => {
  const view = await memoryBars([0, 1000, 1000, 2000, 0], { width });
  deepEqual(view.texts(".rl-chart text").filter((/** @type {string} */ text) => /^[×−]|doubled|^gone|^freed/.test(text)), ["if it had doubled", "×2", "×1.5", "gone", "freed", "−100%", "−67%"]);
  equal(view.description, "With 0 keys, it uses 1 KiB. With 1,000 keys, it uses 2 KiB. With 2,000 keys, it uses 3 KiB. With 0 keys, it uses 1 KiB.");
  const bars = (/** @type {string} */ tone) => view.all(`.rl-chart rect[data-tone=${tone}]:not([class])`).map(boxOf);
  const [keys, used, base] = [bars("teal"), bars("blue"), bars("muted")[1]];
  for (const [list, unit] of [[keys, keys[1]], [used, base]]) [0, 1, 2, 0].forEach((times, at) => assertNear(list[at].height, times * unit.height));
  const [twice, gone, freed] = view.all("rect.rl-chart-mark").map(boxOf);
  for (const [actual, expected] of [[base.bottom - twice.top, 4 * base.height], [gone.top, keys[2].top], [freed.top, used[2].top], [freed.bottom, base.top]]) assertNear(actual, expected);
  assertLegible(view.one(".rl-chart"));
  view.seek(1);
  deepEqual([bars("teal").length, bars("teal")[1].height, bars("blue")[1].height], [2, keys[1].height, used[1].height]);
}));

test("memory bars keep the last four sizes that lasted, and the present one", () => each([
  [[0, 100, 200, 300], [0, 1, 1.1, 1.2], ["0 keys", "300 keys"]], [[1, 2, 3, 4, 8], undefined, ["2 keys", "3 keys", "4 keys", "8 keys"]],
  [[9, 0, 1, 2], [0, 1, 1.1, 1.2], ["9 keys", "0 keys", "2 keys"]], [[5, null], undefined, ["5 keys", "no answer"]], [[5, null, 0], undefined, ["5 keys", "0 keys"]],
], async (counts, times, labels) => {
  const view = await memoryBars(counts, { times, width: 320 });
  deepEqual(view.texts(".rl-chart text").filter((/** @type {string} */ text) => /keys$|answer/.test(text)), labels);
  equal(Boolean(view.find("an empty server", "span")), counts.includes(0));
  assertLegible(view.one(".rl-chart"));
}));

/** @type {Helper} A backlog of 1,000 bytes, with a replica that has missed some. */
const backlog = (missed, replica, rest) => ({
  master: "m", active: true, size: 1000, length: 1000, first: 1251, offset: 2250, ...rest,
  replicas: [{ name: "r", offset: 2250 - missed, room: 1000 - missed, cut: true, connected: false, ...replica }, { name: "r2", offset: 2250, room: 1000, cut: false, connected: true }],
});

test("the backlog shows what a replica has missed, and how much of that is overwritten", () => each([
  [0, { cut: false, connected: true }, "connected", "1,000 B to spare", ["already received"], 0, "up"],
  [0, { connected: true }, "partial resync possible", "1,000 B to spare", ["already received"], 0, "cut"],
  [250, {}, "partial resync possible", "750 B to spare", ["already received", "missed"], 0.25, "cut"],
  [1000, { cut: false }, "partial resync possible", "0 B to spare", ["missed, still in the backlog"], 1, "down"],
  [1050, { cut: false, connected: true }, "served from its output buffer", "50 B too late", ["✕", "missed, still in the backlog"], 1, "up"],
  [2250, {}, "needs a full resync", "1.22 KiB too late", ["overwritten", "missed, still in the backlog"], 1, "cut"],
], async (missed, replica, status, room, labels, share, link) => {
  const view = await mount("backlog", [backlog(missed, replica)]);
  match(view.description, new RegExp(`^The backlog of m holds bytes 1,251 to 2,250.*\\. r needs byte [\\d,]+: ${status}\\. r2 needs byte 2,251: connected$`));
  deepEqual([view.texts(".rl-chart text[style]").slice(0, -1), Boolean(view.find(room)), view.all("rect.rl-chart-mark").length], [labels, true, Number(missed > 1000)]);
  const [kept, track] = [view.one(".rl-chart rect[data-tone=amber]"), boxOf(view.one(".rl-chart-track"))];
  assertNear(kept ? boxOf(kept).width : 0, track.width * share);
  const arcs = view.all(".rl-chart-band").map((arc) => numbersIn(arc, "stroke-dasharray")).map(([part, whole]) => Math.round((1000 * part) / whole));
  deepEqual(arcs, [1000, 1000, ...(missed ? [Math.min(missed, 1000)] : [])]);
  equal(view.picture.links.find(({ a, b }) => [a, b].includes("r")).state, link);
  equal(/is disconnected/.test(view.caption), link === "cut" && missed > 0);
}));

test("the backlog's ring is beside its figures, above them on a phone, or left out", () => each([[900, true], [340, true], [900, false]], async (width, ring) => {
  const view = await mount("backlog", [backlog(250)], { width, meta: { opening: { ring } } });
  deepEqual([Boolean(view.find("wrapped 2 times")), Boolean(view.one(".rl-try"))], [ring, ring]);
  const [title, band] = [view.find("Backlog of m"), view.one(".rl-chart-band")];
  if (ring) ok(width === 900 ? boxOf(title).left > boxOf(band).right : boxOf(title).top > boxOf(band).bottom);
  else deepEqual([title, band], [undefined, undefined]);
  assertLegible(view.one(".rl-chart"));
}));

test("a master without a backlog says why", () => each([[{ active: false }, /only once it has a replica/], [{ size: 0, master: "" }, /^Without a master/]], async (state, reason) => {
  const view = await mount("backlog", [backlog(0, {}, state)]);
  match(view.description, reason);
  equal(view.one(".rl-try").hidden, state.active === false);
}));

test("a reader can try an outage on the first replica", () => each([
  ["1", "0", /^In 1 s at 1 kB per second, r misses 1,000 B\. That fits/, "partial resync possible", "2,251 to 3,250"], ["2", "5", /at 1 MB per second.* needs a full resync/, "needs a full resync", "2,001,251 to 2,002,250"],
], async (seconds, rate, answer, status, held) => {
  const view = await mount("backlog", [backlog(0, { cut: false, connected: true })]);
  view.one(".rl-try").open = true;
  view.all(".rl-try input").forEach((input, at) => enter(input, [seconds, rate][at]));
  match(view.one(".rl-try p").textContent, answer);
  match(view.description, new RegExp(`bytes ${held}, .* r needs byte 2,251: ${status}\\. r2 .*connected$`));
}));

const REPLICA = { state: "running", role: "replica", offset: 100, follows: "m", link: "up", behind: 0 };
const MASTER = { ...REPLICA, name: "m", role: "master", follows: "", link: "", behind: null };
/** @type {Helper} */
const replicated = (changes, rest) => ({ master: "m", cuts: [], delays: [], nodes: changed([MASTER, { ...REPLICA, name: "r" }], { r: changes }), ...rest });

test("replication describes each replica's link and lag", () => each([
  [{}, [], "replica, follows m, link up, in sync"], [{ behind: 5 }, [["m", "r"]], "replica, follows m, link cut, not noticed yet, 5 bytes behind"],
  [{ link: "down", behind: null }, [["m", "r"]], "replica, follows m, link cut, lag unknown"], [{ state: "killed", link: "down" }, [], "killed, follows m, link down, in sync"],
], async (changes, cuts, text) => equal((await mount("replication", [replicated(changes, { cuts })])).description, `m: master, offset 100. r: ${text}`)));

test("the lag chart has a line for each replica, or else for the slowest of many", () => each([[4, ["r0", "r1", "r2", "r3"]], [5, ["slowest replica"]]], async (count, names) => {
  const state = replicated({}, { nodes: [MASTER, ...Array.from({ length: count }, (_, at) => ({ ...REPLICA, name: `r${at}`, behind: (1024 * (at + 1)) / count }))] });
  const events = [event(0, "m", "kill"), event(0.2, "r0", "pause"), event(0.4, "r0", "start"), event(1, "r0", "heal")];
  const view = await mount("replication", [state, state], { events });
  deepEqual([view.texts(".rl-chart text").slice(1, names.length + 2), view.texts(".rl-chart-mark")], [[...names, "0 B"], ["heal", "freeze"]]);
  const dots = view.all(".rl-chart circle").map((dot) => boxOf(dot).y).reverse();
  assertRising(...dots);
  assertNear(dots[0], boxOf(view.find("1 KiB")).y);
}));

test("the alert fires when the longest outage reaches its limit", async () => {
  const states = [0, 9, 10, 11].map((seconds) => replicated({}, { link_down: { r: seconds, other: 0 } }));
  const view = await mount("replication", states, { meta: { link_alert_seconds: 10 } });
  deepEqual(states.map((_, at) => [/^An alert opens a ticket/.test(view.seek(at).caption), view.verdict === "bad"]), [[false, false], [false, false], [true, true], [true, true]]);
});

/** @type {Helper} A master at this offset, and a replica that stops at 150. */
const streamed = (offset, rest) => replicated({}, {
  nodes: [{ ...MASTER, offset, keys: 9 }, { ...REPLICA, name: "r", keys: 9, offset: Math.min(offset, 150) }], histories: { m: ["A"], r: ["A"] }, ...rest,
});

test("lanes replace the lag chart, and label the past faults that have room", async () => {
  const events = [event(0.5, "r", "pause"), event(1, "r", "resume"), event(1.01, "r", "cut"), event(2, "r", "heal"), event(2.5, "r", "kill")];
  const view = await mount("replication", [0, 100, 200, 300].map((offset) => streamed(offset)), { events, index: 2 });
  deepEqual([view.texts(".rl-chart-mark"), view.texts(".rl-chart-mark + text")], [["heal", "cut", "resume", "freeze"], ["heal", "cut", "freeze"]]);
  deepEqual([view.values(".rl-lane text[data-tone]", "data-tone"), view.texts(".rl-lane")], [["blue", "muted"], ["m", "r50 B missing"]]);
  match(view.description, /r: 50 B missing$/);
  const [track, written] = view.all(".rl-lane rect").map(boxOf);
  assertNear(written.width, (2 * track.width) / 3);
  assertNear(boxOf(view.find("heal")).x, written.right);
  assertLegible(view.one(".rl-chart"));
});

test("a simple opening without lanes keeps its time axis and its faults", async () => {
  page.document.body.innerHTML = '<div data-opening="simple"></div>';
  const stage = page.document.body.firstChild;
  const view = await mount("replication", [0, 100, 200].map((offset) => streamed(offset)), { stage, events: [event(1, "r", "cut")], meta: { opening: { omit: ["lanes"] } } });
  deepEqual([view.all(".rl-lane").length, view.texts(".rl-chart-mark + text")], [0, ["cut"]]);
  assertNear(boxOf(view.find("cut")).x, boxOf(view.find("1 s")).x);
  assertLegible(view.one(".rl-chart"));
  stage.dataset.opening = "explored";
  equal(view.seek(2).all(".rl-lane").length, 2);
});

test("a lane's note is inside its stretch, or after it, or else on a solid stretch", () => each([
  [100, 300, 100, 300, false], [100, 110, 110, 200, false], [390, 400, 300, 390, true],
], async (from, to, left, right, isOnSolid) => {
  const stretches = [{ since: 50, until: from, kind: "held" }, { since: from, until: to, kind: "missing" }];
  const lane = (await load("stream-lanes.js")).drawLanes([{ name: "r", note: "9 B missing", stretches }], "m", { left: 50, right: 400, top: 0, xOf: Number });
  const note = lane.querySelector("g").lastChild;
  assertRising(left, boxOf(note).left, boxOf(note).right, right);
  equal(colorOf(note) === "surface", isOnSolid);
}));

test("a backlog that has never wrapped says so, and a lab's own nodes replace the guessed ones", async () => {
  const view = await mount("backlog", [{ ...backlog(0), ...replicated({ state: "paused" }), offset: 500, first: 1, length: 500, replicas: [] }]);
  deepEqual([Boolean(view.find("not full yet")), view.node("r").state, view.one(".rl-try").hidden], [true, "paused", true]);
});

test("many runs on a phone are labeled with their numbers alone", () => each([[340, "9"], [900, "run 9"]], async (width, label) => {
  const view = await mount("benchmark", Array.from({ length: 9 }, (_, run) => report(run, 1, 1000)), { meta: { ...LOADS, runs: Array(9).fill({ label: "plain" }) }, width });
  ok(view.find(label));
  assertLegible(view.one("svg"));
}));
