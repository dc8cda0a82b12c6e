// A cluster. On top the map of all slots, and under it the same map as a client has it: where the two
// part, the client will be told MOVED. Below the masters, each in a column with its replicas.
//
// state: {nodes: [{name, state, role, master, slots, epoch, keys, ok, suspected_by, failed_by,
// on_their_way}], shares: [[first, last, name]], client: {table: as shares, acknowledged, failed, lost,
// moved, asked} or null, cuts: [[from, to]], delays: [[a, b, seconds]], moving: [[slot, from, to]]}.
// `lost` is null until somebody has looked for lost writes, and `keys` for a node that was not asked.

const SLOTS = 16384;
const BAR = 26; // px, the height of a map
const BOX = { least: 140, gap: 12, height: 78, most: 260 };
const TONES = ["blue", "teal", "violet", "amber", "ink"];
// An attached lab does not ask these nodes. They are drawn as their peers report them.
const isUnasked = (node) => ["not followed", "not reached"].includes(node.state);

export default function create({ svg, fit, scene, network }) {
  const exact = (value) => Math.round(value).toLocaleString("en-US");
  const color = (name) => `var(--rl-${name})`;
  const plural = (count, one) => `${exact(count)} ${one}${count === 1 ? "" : "s"}`;

  // A shard keeps its color when a replica takes over: everybody has that of the master at the start.
  function tones(frames) {
    const found = new Map();
    const heads = (nodes) => nodes.filter((node) => node.role === "master" && node.slots);
    for (const { state } of frames) {
      for (const node of heads(state.nodes)) {
        if (!found.has(node.name)) found.set(node.name, TONES[new Set(found.values()).size % TONES.length]);
      }
      for (const node of state.nodes) {
        if (!found.has(node.name) && found.has(node.master)) found.set(node.name, found.get(node.master));
      }
    }
    return found;
  }

  function stateOf(node) {
    if (node.state === "running") return [node.role, node.ok ? "teal" : "red"];
    if (isUnasked(node)) return [node.role || node.state, "muted"];
    if (node.state === "paused") return ["paused", "amber"];
    return [node.state === "silent" ? "no answer" : node.state, "red"];
  }

  function opinion(node) {
    if (node.failed_by.length) return [`FAIL at ${plural(node.failed_by.length, "node")}`, "red"];
    if (node.suspected_by.length) return [`PFAIL at ${plural(node.suspected_by.length, "node")}`, "amber"];
    return node.state === "running" && !node.ok ? ["says: cluster down", "red"] : null;
  }

  // Who suspects whom, by name: a box has room only for how many do.
  const suspicions = (nodes) => nodes.flatMap(({ name, suspected_by: doubt, failed_by: know }) => [
    doubt.length && `${doubt.join(", ")} ${doubt.length === 1 ? "suspects" : "suspect"} ${name} (PFAIL).`,
    know.length && `${know.join(", ")} ${know.length === 1 ? "says" : "say"} that ${name} has failed (FAIL).`,
  ]).filter(Boolean);

  function map(shares, y, width, tone, truth) {
    const px = (slot) => (slot / SLOTS) * width;
    const parts = [svg("rect", {
      x: 0.5, y: y + 0.5, width: width - 1, height: BAR - 1, rx: 4, "stroke-dasharray": "4 3",
      style: "fill: var(--rl-surface); stroke: var(--rl-red)",
    })];
    for (const [first, last, name] of shares) {
      const [from, size] = [px(first), Math.max(px(last + 1) - px(first), 1)];
      parts.push(svg("g", {},
        svg("rect", { x: from, y, width: size, height: BAR, style: `fill: ${color(tone.get(name) ?? "muted")}; opacity: 0.85` }),
        svg("title", {}, `${name}: ${first === last ? first : `${first} to ${last}`}`),
        size > 46 ? svg("text", {
          x: from + size / 2, y: y + 17, "text-anchor": "middle", style: "fill: var(--rl-surface); font-weight: 600; font-size: 11.5px",
        }, fit(name, size - 8)) : null));
      if (from > 1) parts.push(svg("path", { d: `M${from},${y}v${BAR}`, style: "stroke: var(--rl-surface); stroke-width: 1.5" }));
    }
    for (const [first, last] of truth ? stale(shares, truth) : []) {
      const from = px(first);
      parts.push(svg("rect", {
        x: from, y: y - 2, width: Math.max(px(last + 1) - from, 3), height: BAR + 4, style: "fill: none; stroke: var(--rl-red); stroke-width: 2.5",
      }, svg("title", {}, `out of date: ${first} to ${last}`)));
    }
    return parts;
  }

  // A slot is far thinner than a pixel, so one that is on its way gets a pointer.
  const route = ([slot, from, to]) => `slot ${slot}: ${from} → ${to}`;
  const pointers = (moving, y, width) => moving.map((move) => svg("path", {
    d: `M${Math.min(Math.max((move[0] / SLOTS) * width, 6), width - 6)},${y + 7}l-6,-10h12z`,
    style: "fill: var(--rl-ink); stroke: var(--rl-surface); stroke-width: 1.5",
  }, svg("title", {}, route(move))));

  // Where a table of slots says another name than the truth does, or a name where nobody serves.
  function stale(table, served) {
    const gaps = [...served, [SLOTS]].map(([first], at) => [at ? served[at - 1][1] + 1 : 0, first - 1, ""]);
    const truth = [...served, ...gaps];
    const found = [];
    for (const [first, last, name] of table) {
      for (const [begin, end, owner] of truth) {
        const [from, to] = [Math.max(first, begin), Math.min(last, end)];
        if (from <= to && owner !== name) found.push([from, to]);
      }
    }
    return found;
  }

  const staleCount = (table, truth) => stale(table, truth).reduce((sum, [from, to]) => sum + to - from + 1, 0);

  // A client that finds a master dead drops it from its table, and knows no owner until it hears of one.
  function verdict(table, truth) {
    const old = staleCount(table, truth);
    const unknown = table.reduce((rest, [first, last]) => rest - (last - first + 1), SLOTS);
    if (old) return [`${plural(old, "slot")} out of date`, "red"];
    return unknown ? [`${plural(unknown, "slot")} unknown`, "red"] : ["up to date", "muted"];
  }

  // The same happens to a master that the client may not connect to, which is no sign of trouble.
  function unaskedShares({ client, shares, nodes }) {
    const names = nodes.filter(isUnasked).map((node) => node.name);
    return shares.filter(([first, last, name]) => names.includes(name) && !client.table.some(([from, to]) => from <= last && first <= to));
  }

  function box(node, x, y, width, tone, pick) {
    const [word, shade] = stateOf(node);
    const thought = opinion(node);
    const alive = node.state === "running";
    const keys = isUnasked(node) ? node.state : node.keys === null ? "" : plural(node.keys, "key");
    const lines = [
      [node.role === "master" ? `${plural(node.slots, "slot")}, epoch ${node.epoch}` : `follows ${node.master || "nobody"}`],
      [node.on_their_way ? `${plural(node.on_their_way, "slot")} on the way` : keys, node.on_their_way ? "blue" : "muted"],
      ...(thought ? [thought] : []),
    ];
    return svg(
      "g", { class: pick ? "rl-pick" : null, onclick: pick ? () => pick(node.name) : null },
      svg("rect", {
        x: x + 0.5, y: y + 0.5, width: width - 1, height: BOX.height - 1, rx: 8, "stroke-dasharray": alive ? null : "5 4",
        style: `fill: var(--rl-panel); stroke: ${color(alive || isUnasked(node) ? tone : "red")}; stroke-width: ${node.slots ? 2.5 : 1.25}`,
      }),
      svg("circle", { cx: x + 14, cy: y + 18, r: 4.5, style: `fill: ${color(shade)}` }),
      svg("text", { x: x + 24, y: y + 22, style: "font-weight: 600" }, node.name),
      svg("text", { x: x + width - 10, y: y + 22, "text-anchor": "end", style: `fill: ${color(shade)}` }, word),
      ...lines.map(([text, own], at) => svg("text", {
        x: x + 12, y: y + 40 + 14 * at, opacity: alive || isUnasked(node) || text === thought?.[0] ? 1 : 0.6, style: `fill: ${color(own ?? "ink")}; font-size: 11.5px`,
      }, fit(text, width - 20, 5.7))),
    );
  }

  // Masters beside each other, their replicas under them; who follows nobody in sight has a column too.
  // A column stays in its place when master and replica change roles.
  function columns(nodes) {
    const heads = nodes.filter((node) => node.role !== "replica" || !nodes.some((other) => other.name === node.master && other.role !== "replica"));
    const place = (column) => Math.min(...column.map((node) => nodes.indexOf(node)));
    return heads.map((head) => [head, ...nodes.filter((node) => !heads.includes(node) && node.role === "replica" && node.master === head.name)])
      .sort((one, other) => place(one) - place(other));
  }

  const writes = (client) => `${exact(client.acknowledged)} acknowledged, ${exact(client.failed)} failed${client.lost === null ? "" : `, ${exact(client.lost)} found lost`}`;

  function words(state) {
    const shares = state.shares.map(([first, last, name]) => `${name} serves ${first} to ${last}`);
    const nodes = state.nodes.map((node) => [`${node.name}: ${stateOf(node)[0]}`, isUnasked(node) && node.state, node.master && `follows ${node.master}`, opinion(node)?.[0]].filter(Boolean).join(", "));
    const client = state.client && `The client: ${writes(state.client)}, told MOVED ${state.client.moved} times`;
    return [...shares, ...(state.moving ?? []).map(route), ...nodes, network(state).replace(/\.$/, ""), client].filter(Boolean).join(". ");
  }

  return {
    player: true,
    events: true,
    scenario: true,
    mount(stage, recording, { pick }) {
      let tone = tones(recording.frames);

      function draw({ state }, _index, width) {
        const { client, shares, nodes, moving = [] } = state;
        const parts = [svg("text", { x: 0, y: 11, style: "font-weight: 600" }, "Who serves which slots"), ...map(shares, 18, width, tone)];
        let y = 18 + BAR + 14;
        parts.push(svg("text", { x: 0, y, class: "rl-small" }, "0"), svg("text", { x: width, y, "text-anchor": "end", class: "rl-small" }, exact(SLOTS - 1)));
        if (moving.length) {
          const told = moving.length === 1 ? route(moving[0]) : `${plural(moving.length, "slot")} on the way`;
          parts.push(...pointers(moving, 18, width),
            svg("text", { x: width / 2, y, "text-anchor": "middle", style: "font-size: 11.5px" }, `▼ ${told}`));
        }
        if (client) {
          const table = [...client.table, ...unaskedShares(state)];
          const [said, shade] = verdict(table, shares);
          y += 20;
          parts.push(svg("text", { x: 0, y, style: "font-weight: 600" }, "What the client believes"),
            svg("text", { x: width, y, "text-anchor": "end", style: `fill: ${color(shade)}; font-size: 11.5px` }, said));
          parts.push(...map(table, y + 7, width, tone, shares));
          y += 7 + BAR + 15;
          const told = `told MOVED ${plural(client.moved, "time")}, ASK ${plural(client.asked, "time")}`;
          const lines = width < 560 ? [writes(client), told] : [`${writes(client)}; ${told}`];
          parts.push(...lines.map((text, at) => svg("text", { x: 0, y: y + 14 * at, class: "rl-small" }, fit(text, width, 5.7))));
          y += 14 * (lines.length - 1);
        }
        y += 14;
        const all = columns(nodes);
        const most = Math.max(1, Math.floor((width + BOX.gap) / (BOX.least + BOX.gap)));
        const many = Math.min(most, all.length);
        const size = Math.min(BOX.most, (width - (many - 1) * BOX.gap) / many);
        for (let at = 0; at < all.length; at += many) {
          const row = all.slice(at, at + many);
          row.forEach((column, place) => column.forEach((node, below) => parts.push(
            box(node, place * (size + BOX.gap), y + below * (BOX.height + 8), size, tone.get(column[0].name) ?? "muted", pick))));
          y += Math.max(...row.map((column) => column.length)) * (BOX.height + 8) + 6;
        }
        return { parts, height: y, words: words(state), note: [...suspicions(nodes), network(state)].filter(Boolean).join(" ") };
      }

      return {
        ...scene(stage, 240, draw),
        update(grown) { tone = tones(grown.frames); },
      };
    },
  };
}
