// The book's picture of a running system: a caption, nodes, links, moving messages and a legend.
// A kind turns each frame into a Model, and leaves the rest to this module:
//
//   const picture = networkPicture(stage, context);   // context: {pick, player}, as given to mount
//   picture.update(recording);                        // at first, and whenever the recording grows
//   picture.resize(width);
//   picture.show({caption, nodes, links, cuts});      // for every frame; see Model below
//   picture.heightOf({nodes, cuts});                  // without drawing, for a kind's `heightAt`
//   picture.destroy();
//
// Nodes and links are described in network-nodes.js. They glide when their places change. `cuts`
// that separate the nodes are drawn as the sides of a partition (network-layout.js). Messages come
// from the recording (network-messages.js); without any, the picture shows nodes and links only.
// Pings and gossip are drawn only along the model's links, and other messages between any nodes.
// Links and messages bend around the labels in their way (network-routes.js).

import { html, setSize, setText, svg, useStyle } from "./dom.js";
import { detourOf, sidesOf, stretched, tiers } from "./network-layout.js";
import { describeMessage, failureOf, messageLayer, readTraffic } from "./network-messages.js";
import { linkElement, nodeElement, routeBetween } from "./network-nodes.js";
import { clearBend, contains } from "./network-routes.js";
import { simpleNeeds } from "./opening.js";
import { showLegend } from "./signs.js";
import { tr } from "./translate.js";

useStyle("network.css");

/**
 * @typedef {import("./network-nodes.js").NetworkNode} NetworkNode
 * @typedef {import("./network-nodes.js").NetworkLink} NetworkLink
 * @typedef {import("./network-nodes.js").Point} Point
 * @typedef {import("./network-layout.js").Layout} Layout
 * @typedef {import("./network-messages.js").Message} Message
 * @typedef {Pick<Model, "caption" | "verdict" | "about">} Caption
 *
 * @typedef {object} Model
 * @property {string} caption what is happening, and why
 * @property {"good" | "bad" | ""} [verdict] marks the caption as the answer to the lab's question
 * @property {NetworkNode[]} nodes
 * @property {NetworkLink[]} links
 * @property {string[][]} cuts the (from, to) pairs of hosts that are cut
 * @property {(width: number) => Layout} [layout] replaces the default arrangement
 * @property {string[]} [about] the categories of messages that the caption is about; the others recede
 *
 * @typedef {{pick?: import("./network-nodes.js").Pick, player: any, live?: boolean, send?: ((command: object) => void) | null,
 *   opening?: import("./opening.js").Opening}} Context
 */

const GLIDE_MS = 130; // the time constant of a node's approach to its place
const LANE = 5; // px between a link and the messages of one direction
const CRACK_MARGIN = 10; // px beyond the edge of a side, where links and messages end
const JUMP_SECONDS = 2; // after a longer jump in time, nodes appear in place instead of gliding
const LABEL_STEP = 8; // px; a label's ends are rounded to this, so that a changing count rarely moves a link
const WIDTH_MIN = 240;
const ROUTINE = ["ping", "gossip", "replication", "ack"];
const CARD_FLOATS_WIDTH = 560; // in a narrower picture, a card beside its message would cover nodes

/** @type {(a: import("./network-layout.js").Box, b: import("./network-layout.js").Box) => string} */
function crackBetween(a, b) {
  const isVertical = a.y === b.y;
  const middle = isVertical ? (a.x + a.width + b.x) / 2 : (a.y + a.height + b.y) / 2;
  const length = isVertical ? a.height : a.width;
  const count = Math.round(length / 14);
  const points = Array.from({ length: count + 1 }, (_, index) => [middle + (index % 2 ? 4 : -4), (index * length) / count]);
  return `M${points.map((point) => (isVertical ? point : point.toReversed()).join()).join("L")}`;
}

/** @type {(mark: Element, link: Element) => boolean} Whether a link passes under a message or its label. */
function covers(mark, link) {
  const { left, right, top, bottom } = mark.getBoundingClientRect();
  const line = /** @type {SVGPathElement} */ (link.querySelector(".rl-net-line"));
  const [length, toScreen] = [line.getTotalLength(), line.getScreenCTM() ?? undefined];
  for (let along = 0; along < length; along += 4) {
    const { x, y } = line.getPointAtLength(along).matrixTransform(toScreen);
    if (x >= left && x <= right && y >= top && y <= bottom) return true;
  }
  return false;
}

/**
 * Keep one element for each name: create the missing ones, and remove the rest.
 *
 * @template {{element: Element}} T
 * @param {Map<string, T>} items
 * @param {string[]} names
 * @param {Element} parent
 * @param {(name: string) => T} make
 */
function reconcile(items, names, parent, make) {
  for (const [name, item] of items) {
    if (names.includes(name)) continue;
    item.element.remove();
    items.delete(name);
  }
  for (const name of names.filter((each) => !items.has(each))) {
    const item = make(name);
    items.set(name, item);
    parent.append(item.element);
  }
}

/**
 * Make the nodes and links one tab stop, with arrow keys to move between them.
 *
 * @param {SVGElement[]} layers
 * @returns {() => void} to be called when elements were added or removed
 */
function shareTabStop(layers) {
  /** @type {EventTarget | null} */
  let current = null;
  const targets = () => layers.flatMap((layer) => /** @type {SVGElement[]} */ ([...layer.querySelectorAll(".rl-pick")]));
  function update() {
    const all = targets();
    const stop = all.find((each) => each === current) ?? all[0];
    for (const each of all) if ((each.tabIndex === 0) !== (each === stop)) each.tabIndex = each === stop ? 0 : -1;
  }
  /** @param {KeyboardEvent} event */
  function onKey(event) {
    const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
    if (!step || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    event.stopPropagation(); // the player and JupyterLab use the same keys
    const all = targets();
    const next = all.at((all.findIndex((each) => each === event.target) + step) % all.length);
    current = next ?? null;
    update();
    next?.focus();
  }
  for (const layer of layers) layer.addEventListener("keydown", onKey);
  return update;
}

/** The card that shows what a selected message says. */
function messageCard() {
  const [heading, text, note] = [html("b"), html("code"), html("span")];
  // A click that was meant for a busy link can hit a message, so the card leads on to the links there.
  const linkButtons = html("div", {});
  const element = html("div", { class: "rl-net-card", role: "status", hidden: true }, heading, text, note, linkButtons);
  /** @type {Element | null} */
  let anchor = null;
  return {
    element,
    /** @type {(message: Message, mark: Element, linkMenus: {name: string, open: () => void}[]) => void} */
    open(message, mark, linkMenus) {
      const words = describeMessage(message);
      anchor = mark;
      element.hidden = false;
      setText(heading, words.heading);
      setText(text, words.text);
      setText(note, words.note);
      linkButtons.replaceChildren(...linkMenus.map(({ name, open }) =>
        html("div", {}, html("button", { type: "button", onclick: open }, tr("Link {link}…", { link: name.replace(" - ", " ↔ ") })))));
      const frame = /** @type {Element} */ (element.parentElement).getBoundingClientRect();
      if (frame.width < CARD_FLOATS_WIDTH) {
        Object.assign(element.style, { left: "0", top: "100%" });
        element.scrollIntoView({ block: "nearest" });
        return;
      }
      const { left, top, bottom, width } = mark.getBoundingClientRect();
      const centered = left + width / 2 - frame.left - element.offsetWidth / 2;
      const fitsAbove = top - element.offsetHeight > frame.top;
      element.style.left = `${Math.max(0, Math.min(centered, frame.width - element.offsetWidth))}px`;
      element.style.top = `${(fitsAbove ? top - element.offsetHeight - 2 : bottom + 2) - frame.top}px`;
    },
    close() { element.hidden = true; },
    isStale: () => !anchor?.isConnected,
  };
}

/**
 * @param {HTMLElement} stage
 * @param {Context} context
 * @param {{isExact?: boolean}} [options] keeps the layout from filling the room that a simple view leaves on a laptop
 */
export function networkPicture(stage, { pick = null, player, opening }, { isExact = false } = {}) {
  const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
  const caption = html("p", { class: "rl-caption rl-net-caption", role: "status", "data-badge": tr("slow motion") });
  const [sideLayer, linkLayer, nodeLayer] = [0, 1, 2].map(() => svg("g", {}));
  const updateTabStop = shareTabStop([nodeLayer, linkLayer]);
  const card = messageCard();
  const messages = messageLayer((message, mark) => {
    player.pause();
    const link = linkBetween(message.source, message.target);
    // A message can also cover a link that it only crosses.
    const nearby = [...links].filter(([name, { element }]) => element.matches(".rl-pick") && ((link && name === nameOf(link)) || covers(mark, element)));
    card.open(message, mark, !pick ? [] : nearby.map(([name, { element: anchor }]) => ({
      name,
      open() {
        card.close();
        pick(name, { anchor, state: anchor.dataset.pickState ?? "" });
      },
    })));
  });
  const description = pick ? tr("Nodes, links and messages. Arrow keys move between nodes and links.") : tr("Nodes, links and messages");
  const canvas = svg("svg", { role: "group", "aria-label": description }, sideLayer, linkLayer, messages.behind, nodeLayer, messages.element);
  const legend = html("div", { class: "rl-net-legend rl-net-changing", hidden: true });
  const frame = html("div", { class: "rl-net" }, canvas, card.element);
  stage.append(caption, frame, legend);
  frame.addEventListener("keydown", (event) => event.key === "Escape" && card.close());
  canvas.addEventListener("pointerdown", card.close, { capture: true });

  /** @type {Map<string, ReturnType<typeof nodeElement>>} */
  const nodes = new Map();
  /** @type {Map<string, ReturnType<typeof linkElement>>} */
  const links = new Map();
  /** @type {Map<string, Point>} where each node is now, on its way to its place */
  const points = new Map();
  /** @type {Model} */
  let model = { caption: "", nodes: [], links: [], cuts: [] };
  /** @type {Layout} */
  let layout = { places: new Map(), panels: [], height: 0 };
  let traffic = readTraffic({});
  let width = 640;
  /** @type {import("./network-routes.js").Scene} */
  let scene = { labels: [], nodes: [], width, height: 0 };
  /** @type {Map<string, Point>} the bends that were found in this scene */
  const bends = new Map();
  /** @type {string[]} */
  let omitted = [];
  let hasTraffic = false;
  let drawnPanels = "";
  let glideRequest = 0;
  let movedAt = 0;
  let drawnAt = 0;

  /** @type {(model: Omit<Model, "caption">) => Layout} */
  const layoutOf = (each) => stretched(each.layout?.(width) ?? tiers(each.nodes, sidesOf(each.nodes, each.cuts), width), isExact || !opening?.isSimple ? 0 : width);
  const nameOf = (/** @type {NetworkLink} */ { a, b }) => `${a} - ${b}`;
  /** @type {(source: string, target: string) => NetworkLink | undefined} */
  const linkBetween = (source, target) => model.links.find(({ a, b }) => (a === source && b === target) || (a === target && b === source));

  /** Note where the labels are once the nodes have reached their places. */
  function updateScene() {
    const labels = [...layout.places].flatMap(([name, place]) => nodes.get(name)?.labelsAt(place) ?? []).filter((box) => box.width).map((box) => {
      const x = Math.floor(box.x / LABEL_STEP) * LABEL_STEP;
      return { ...box, x, width: Math.ceil((box.x + box.width) / LABEL_STEP) * LABEL_STEP - x };
    });
    const next = { labels, nodes: [...layout.places].filter(([name]) => nodes.has(name)).map(([, place]) => place), width, height: layout.height };
    // A label that only gets shorter leaves the bends alone, which keeps them steady and saves the search.
    const isCovered = labels.length === scene.labels.length && labels.every(({ x, y, width: size }, at) => {
      const before = scene.labels[at];
      return y === before.y && x >= before.x && x + size <= before.x + before.width;
    });
    if (isCovered && JSON.stringify({ ...next, labels: [] }) === JSON.stringify({ ...scene, labels: [] })) return;
    bends.clear();
    scene = next;
  }

  /** @type {(a: string, b: string, bend?: number) => Point | number} The same in both directions. */
  function bendBetween(a, b, bend = 0) {
    if (a > b) return bendBetween(b, a, bend);
    const [from, to, key] = [layout.places.get(a), layout.places.get(b), `${a} ${b} ${bend}`];
    if (from && to && !bends.has(key)) bends.set(key, clearBend(from, to, bend, scene));
    return bends.get(key) ?? bend;
  }

  /** @param {Message} message */
  function routeOf({ source, target, label, category, fate }) {
    const [from, to] = [points.get(source), points.get(target)];
    const link = linkBetween(source, target);
    const isBackground = !label && (category === "ping" || category === "gossip");
    if (!label && ROUTINE.includes(category) && omitted.includes("routine")) return null;
    if (!from || !to || (isBackground && (!link || (link.hidesPings && category === "ping")))) return null;
    // A slowed message can outlast its sender or its link, although the real one arrived in time.
    const isOvertaken = model.nodes.some(({ name, state }) => name === source && state === "down")
      || (!fate && model.cuts.some(([a, b]) => a === source && b === target));
    if (isOvertaken) return null;
    const route = routeBetween(from, to, bendBetween(source, target, link ? link.bend : detourOf(source, target, layout.places)), LANE);
    return Object.assign(route, { cutAt: crackShare(route) });
  }

  /**
   * Return the share of a route at which it reaches the crack between two sides, if it does.
   *
   * @param {import("./network-messages.js").Route} route
   */
  function crackShare(route) {
    const side = layout.panels.find((box) => contains(box, route(0), 0));
    for (let share = 0; side && share < 1; share += 0.01) if (!contains(side, route(share), CRACK_MARGIN)) return share;
    return undefined;
  }

  /** Move the nodes toward their places, and return whether they have all arrived. */
  function glide() {
    const now = performance.now();
    const share = reducedMotion.matches ? 1 : 1 - Math.exp(-Math.min(now - movedAt, 50) / GLIDE_MS);
    movedAt = now;
    let hasArrived = true;
    for (const [name, place] of layout.places) {
      const { x, y } = points.get(name) ?? place;
      const isClose = Math.hypot(place.x - x, place.y - y) * (1 - share) < 0.5;
      points.set(name, isClose ? place : { x: x + (place.x - x) * share, y: y + (place.y - y) * share });
      hasArrived &&= isClose;
    }
    return hasArrived;
  }

  function position() {
    cancelAnimationFrame(glideRequest);
    if (!glide()) glideRequest = requestAnimationFrame(position);
    for (const [name, point] of points) nodes.get(name)?.move(point);
    for (const link of model.links) {
      const [from, to] = [points.get(link.a), points.get(link.b)];
      if (!from || !to) continue;
      // Across a partition, only a stub remains, on the first of the two sides.
      const isReversed = layout.panels.length > 0 && (layout.panels[0].y === layout.panels[1].y ? from.x > to.x : from.y > to.y);
      const bend = bendBetween(link.a, link.b, link.bend);
      const route = isReversed ? routeBetween(to, from, bend) : routeBetween(from, to, bend);
      const end = (link.state === "cut" && crackShare(route)) || 1;
      links.get(nameOf(link))?.move((share) => route(share * end));
    }
    const nodeLabels = [...points].flatMap(([name, point]) => nodes.get(name)?.labelsAt(point) ?? []);
    const drawn = messages.draw(traffic.at(player.now), routeOf, {
      isPaused: !player.playing, isStill: reducedMotion.matches, width, height: layout.height, nodeLabels, about: model.about,
    });
    const recent = player.playing ? traffic.recent(player.now).filter(routeOf) : [];
    showLegend(legend, [...drawn, ...recent.flatMap((message) => [message.category, failureOf(message)])]);
    if (player.playing || card.isStale()) card.close();
  }

  function drawSides() {
    const { panels } = layout;
    if (JSON.stringify(panels) === drawnPanels) return;
    drawnPanels = JSON.stringify(panels);
    sideLayer.replaceChildren(
      ...panels.map((box) => svg("rect", { class: "rl-net-side", rx: 12, ...box })),
      ...panels.slice(1).map((box, index) => svg("path", { class: "rl-net-crack", d: crackBetween(panels[index], box) })),
    );
  }

  return {
    /** Add a kind's own drawing, between the links and the nodes. */
    addLayer: (/** @type {SVGElement} */ layer) => messages.behind.before(layer),
    /** @param {{meta: Record<string, any>}} recording */
    update({ meta }) {
      traffic = readTraffic(meta);
      player.motion = traffic;
      hasTraffic = true;
    },
    /** @param {number} available */
    resize(available) {
      width = Math.max(available, WIDTH_MIN);
      points.clear();
    },
    heightOf: (/** @type {Omit<Model, "caption">} */ each) => layoutOf(each).height,
    /** @param {Model} next */
    show(next) {
      model = next;
      omitted = simpleNeeds(stage, player).omit ?? [];
      legend.hidden = !hasTraffic || omitted.includes("legend");
      const { now } = player;
      if (Math.abs(now - drawnAt) > JUMP_SECONDS * Math.max(player.rate, 1)) points.clear();
      drawnAt = now;
      const sides = sidesOf(model.nodes, model.cuts);
      layout = layoutOf(model);
      model = { ...model, links: model.links.map((link) => (link.kind === "data" ? { ...link, bend: link.bend ?? detourOf(link.a, link.b, layout.places) } : link)) };
      setSize(canvas, width, layout.height);
      setText(caption, model.caption);
      caption.dataset.verdict = model.verdict ?? "";
      caption.classList.toggle("rl-net-slow", player.playing && (player.isSlowed || traffic.rateAt(now) !== 1));
      drawSides();
      // A client is no process of the lab, so there is nothing to do with it.
      const isClient = (/** @type {string} */ name) => model.nodes.some((node) => node.name === name && node.role === "client");
      reconcile(nodes, model.nodes.map(({ name }) => name), nodeLayer, (name) => nodeElement(name, isClient(name) ? null : pick));
      reconcile(links, model.links.map(nameOf), linkLayer, (name) => linkElement(name, model.links.some((link) => link.isFixed && nameOf(link) === name) ? null : pick));
      updateTabStop();
      for (const name of points.keys()) if (!nodes.has(name)) points.delete(name);
      for (const node of model.nodes) {
        const place = layout.places.get(node.name);
        if (place) nodes.get(node.name)?.update(node, place, now, layout.panels);
      }
      for (const link of model.links) {
        const item = links.get(nameOf(link));
        item?.update(link);
        item?.element.classList.toggle("rl-net-across", !sides.some((side) => side.includes(link.a) && side.includes(link.b)));
      }
      updateScene();
      position();
    },
    destroy: () => cancelAnimationFrame(glideRequest),
  };
}
