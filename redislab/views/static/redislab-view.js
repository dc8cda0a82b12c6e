// The core of every redislab view: it mounts a recording on an element, plays it, and hands each
// frame to the module that knows how to draw it.
//
// It is used twice. In a notebook anywidget calls `render` and a lab feeds frames in while it
// runs. On a static page `mountAll` finds the fragments that Python wrote and replays them. Both
// ways end in `mount`, so both look and behave alike.
//
// One kind of view is one module, `kind-<name>.js`, with this shape:
//
//   export default {
//     player: true,                  // has a timeline to play (forms do not)
//     events: true,                  // has an event log, under "Explore"
//     scenario: true,                // can be exported and imported (scenario-tools.js)
//     still: "last",                 // optional: open on the last frame, because the first is empty
//     opening: {prompt: true},       // optional: what it shows before "Explore" (opening.js)
//     opensMore: true,               // optional: shows all of its tools at once
//     mount(stage, recording, context) { // {live, send, pick, perform, player, opening}
//       return {
//         show(frame, index, player),        // draw this frame, the index-th
//         captionAt(frame, index, now),      // optional: {caption} of any moment, which sets the pace
//         heightAt(frame, width),            // optional: the picture's height, if that varies (CSS px)
//         resize(width),                     // optional: the stage is now so wide (CSS px)
//         update(recording),                 // optional: frames or meta were added
//         receive(message),                  // optional: Python sent something (live only)
//         changes(),                         // optional: what the reader has changed here alone, as JSON, or null
//         restore(changes),                  // with `changes`: show those of a link, which may be a stranger's, or {}
//         destroy(),                         // optional
//       };
//     },
//   };
//
// While the player plays, `show` is called on every animation frame, and `player.now` is the lab time.
// `context.pick(target, {anchor, state})` opens the menu of a node ("redis-1": "running", "paused" or
// "down") or of a link ("redis-1 - redis-2": "up" or "cut"). It is null where nothing can act.
// So is `context.perform(command)`, which sends a command, after starting the lab of a recording.
// shell.js draws everything around the picture.
//
// A view has its final height once it is mounted, and until then the book's first-paint.js hides it. With `heightAt`, it
// reserves the room of its tallest step.
//
// In a notebook the modules arrive as text, and linker.js resolves their imports. So use only static imports without
// cycles, and put each call of `useStyle` on a line of its own.

import { html, stylesheets } from "./dom.js";
import { language } from "./language.js";
import { openingOf, playsByItself } from "./opening.js";
import { Player } from "./player.js";
import { Shell } from "./shell.js";
import { ignoreScrollingTouches } from "./touch-sliders.js";

const TICK_MS = 100; // TICK_SECONDS in timed.py
const CLICK_MS_MAX = 5000; // in case the release is never reported
// Charts of results, whose first frame is empty. They open on their last frame.
const RESULT_KINDS = ["benchmark", "durability", "server", "spacetime", "stale"];

// ---- mounting --------------------------------------------------------------------------------

const packed = new Map(); // name -> a stylesheet's text or a module's URL
const loaded = new Map(); // name -> promise that the stylesheet applies

/** Take these files from linker.js instead of the website. */
export function use(files) {
  for (const [name, file] of Object.entries(files)) packed.set(name, file);
}

async function loadKind(kind) {
  if (!/^[a-z-]+$/.test(kind)) throw new Error(`no such kind of view: ${kind}`);
  const name = `kind-${kind}.js`;
  const module = await import(packed.get(name) ?? `./${name}`);
  // Notebooks in different languages share dom.js, so it may list stylesheets that only another one has.
  const needed = [...stylesheets].filter((sheet) => !packed.size || packed.has(sheet));
  await Promise.all([style(), ...needed.map(style)]);
  return module.default;
}

/** Add a stylesheet to the page, once; by default the one that all views share. Resolves when it applies. */
export function style(name = "redislab-view.css") {
  if (loaded.has(name)) return loaded.get(name);
  const text = packed.get(name);
  const applied = new Promise((resolve) => {
    const done = () => resolve();
    const isThere = document.querySelector(`[data-redislab-style="${name}"]`);
    if (isThere || text) done();
    if (isThere) return;
    document.head.append(text
      ? html("style", { "data-redislab-style": name }, text)
      : html("link", { rel: "stylesheet", "data-redislab-style": name, href: new URL(name, import.meta.url).href, onload: done, onerror: done }));
  });
  loaded.set(name, applied);
  return applied;
}

// Play from the start, once, and only while the picture is in sight. From the reader's first touch on, the player is theirs.
function playOnce(element, stage, player) {
  const caption = stage.querySelector(".rl-caption");
  let isWaiting = true;
  const watcher = new IntersectionObserver((entries) => {
    const { isIntersecting } = entries.at(-1);
    if (isIntersecting && isWaiting) player.play();
    isWaiting = !isIntersecting && (isWaiting || player.playing);
    if (isWaiting) player.pause();
  }, { rootMargin: "-10% 0px -40%" });
  const watch = () => watcher.observe(stage);
  function handOver() {
    document.removeEventListener("redislab:placed", watch);
    watcher.disconnect();
    caption?.removeAttribute("aria-live");
  }
  player.seek(0);
  caption?.setAttribute("aria-live", "off"); // or a screen reader would interrupt the page's text
  for (const type of ["click", "keydown", "input"]) element.addEventListener(type, handOver, { capture: true, once: true });
  if (document.documentElement.dataset.drawing) document.addEventListener("redislab:placed", watch); // see first-paint.js
  else watch();
}

// Paper shows one frame, by default the last. Returns a function that removes the listeners.
function printFrame(player, index = Infinity) {
  let shown = 0;
  const before = () => {
    player.pause();
    shown = player.clock;
    player.seek(index);
  };
  const after = () => player.seekTime(shown);
  addEventListener("beforeprint", before);
  addEventListener("afterprint", after);
  return () => {
    removeEventListener("beforeprint", before);
    removeEventListener("afterprint", after);
  };
}

// A click is lost if its element is replaced between press and release, and many drawings replace all of
// theirs on every frame. Returns a function that tells whether a click on something to pick is under way.
function watchClicks(stage) {
  let pressedAt = -Infinity;
  stage.addEventListener("pointerdown", ({ target, button }) => {
    if (button === 0 && target.closest(".rl-pick")) pressedAt = performance.now();
  });
  for (const type of ["pointerup", "pointercancel", "pointerleave"]) stage.addEventListener(type, () => { pressedAt = -Infinity; });
  return () => performance.now() - pressedAt < CLICK_MS_MAX;
}

// The frame that shows a link's moment. A replay may go on past it, as an experiment or a long step does.
function linkedFrame({ frames }, moment) {
  const distances = frames.map(({ time }) => Math.abs(time - moment));
  return distances.lastIndexOf(Math.min(...distances));
}

// What a lesson has chosen to draw instead of the kind's usual picture. `Link.look` in links.py reads it.
function lessonLook({ opening: { ring, growth } = {}, log_names, link_alert_seconds }) {
  const look = Object.entries({ ring, growth, log_names, link_alert_seconds }).filter(([, value]) => value !== undefined);
  return look.length ? { look: Object.fromEntries(look) } : {};
}

/**
 * Draw a recording on an element. For a live lab, `context` has `live: true` and `send(message)`. For a
 * recording whose page can start its lab, it has `resumable: true`. A live lab opens at its present,
 * or with `opensRewound: true` at the same frame as its recording.
 */
export async function mount(element, recording, context = {}) {
  const kind = await loadKind(recording.kind);
  if (language) element.lang = language;
  const live = Boolean(context.live);
  const stage = html("div", { class: "rl-stage" });
  const title = html("p", { class: "rl-title" }, recording.title);
  element.dataset.mounted = "";
  element.classList.add("redislab-view", `rl-kind-${recording.kind}`);
  element.setAttribute("role", "group");
  element.setAttribute("aria-label", recording.title);
  element.replaceChildren(title, stage);
  ignoreScrollingTouches(element);

  let drawing = null;
  const isClicking = watchClicks(stage);
  const player = new Player(recording, () => {
    const frame = player.recording.frames[player.index];
    if (frame && drawing && !(player.playing && (isClicking() || !element.isConnected))) drawing.show(frame, player.index, player);
    element.dataset.story = player.isMidStory ? "unfinished" : "";
    shell.show();
  }, live);
  const opening = kind.player ? openingOf(element, recording.meta) : null;
  const shell = new Shell(element, kind, player, live ? context.send : null, opening);
  const pick = live || context.resumable ? shell.pick : null;
  const perform = pick && shell.perform;
  drawing = kind.mount(stage, recording, { send: null, ...context, live, player, pick, perform, opening });
  player.narrator = drawing.captionAt ?? null;
  shell.update();
  let width = stage.clientWidth; // of before: what is drawn may bring a scroll bar
  function resize() {
    drawing.resize?.(width);
    shell.bar?.slider.drawRail(width);
    if (!drawing.heightAt || !width) return;
    // The picture keeps the room of its tallest step, so that the buttons below it stay in place.
    const heights = player.keyFrames.map((frame) => drawing.heightAt(frame, width));
    element.style.setProperty("--rl-picture-height", `${Math.max(0, ...heights)}px`);
  }
  resize();
  const { meta } = recording;
  const opensAtEnd = !kind.player || kind.still === "last" || RESULT_KINDS.includes(recording.kind) || meta.plays;
  const still = live && !context.opensRewound ? player.last : meta.open ?? (opensAtEnd ? player.last : 0);
  player.seek(still);
  if (Number.isFinite(meta.drawing?.rewound)) player.seek(linkedFrame(recording, meta.drawing.rewound));
  if (meta.drawing) drawing.restore?.(meta.drawing);
  shell.changesOfDrawing = () => {
    const changes = { ...drawing.changes?.(), ...lessonLook(meta) };
    if (player.index < player.last && !player.following) changes.rewound = player.recording.frames[player.index].time;
    return Object.keys(changes).length ? changes : null;
  };
  const plays = !live && (meta.plays || meta.introduction || (opening && playsByItself(player)));
  if (plays && !matchMedia("(prefers-reduced-motion: reduce)").matches) playOnce(element, stage, player);
  // A lesson's first paragraph describes the still frame.
  const stopPrinting = kind.player ? printFrame(player, opening && !live && element.closest(".cell") ? still : undefined) : null;

  const watcher = new ResizeObserver(() => {
    // A phone pins the caption only above a picture that doesn't fit on the screen (phone-labs.css).
    const picture = stage.querySelector(":scope > :is(.rl-net, svg, .rl-timeline)") ?? stage;
    stage.style.setProperty("--rl-picture-bottom", `${picture.getBoundingClientRect().bottom - stage.getBoundingClientRect().top}px`);
    if (stage.clientWidth === width) return;
    width = stage.clientWidth;
    resize();
    player.onchange();
  });
  watcher.observe(stage);
  opening?.onChange(() => {
    shell.update();
    resize();
    player.onchange();
  });

  return {
    player,
    shell,
    still,
    /** The run has grown, or is another one. A reader who is at the end stays at the end. */
    update(grown) {
      drawing.update?.(grown);
      player.update(grown);
      shell.bar?.slider.drawRail(width);
      shell.update();
      shell.show();
    },
    receive(message) {
      drawing.receive?.(message);
      // A drawing that takes messages shows Python's remarks itself.
      if (!(drawing.receive && message.type === "tell")) shell.receive(message);
    },
    destroy() {
      player.playing = false;
      watcher.disconnect();
      stopPrinting?.();
      opening?.destroy();
      shell.menu.close();
      drawing.destroy?.();
    },
  };
}

/** Mount every fragment below `root` that is not mounted yet. */
export const mountAll = (root = document) => mountFragments(root.querySelectorAll(".redislab-view:not([data-mounted])"));

export async function mountFragments(fragments) {
  style();
  for (const element of fragments) element.dataset.mounted = ""; // before the first await: others call us too
  for (const element of fragments) {
    // A notebook's saved copy is usually hidden by its widget, and is replaced after many cells.
    if (element.closest(".rl-saved")) whenInSight(element).then(() => mountFragment(element));
    else await mountFragment(element);
  }
}

async function mountFragment(element) {
  const text = element.querySelector("script[type='application/json']").textContent;
  try {
    const recording = JSON.parse(text);
    const view = await mount(element, recording, { resumable: window.redislabCanResume?.(recording) });
    element.dispatchEvent(new CustomEvent("redislab:drawn", { bubbles: true, detail: { view, recording } }));
  } catch (error) {
    // What Python drew for pages without scripts is still there: leave it.
    console.error("redislab: a view could not be drawn", error);
  }
}

const whenInSight = (element) => new Promise((resolve) => {
  const watcher = new IntersectionObserver((seen) => {
    if (!seen.some((one) => one.isIntersecting)) return;
    watcher.disconnect();
    resolve();
  });
  watcher.observe(element);
});

// ---- time in a simulation --------------------------------------------------------------------

// While Python says that time runs, ask for a step ten times a second, and for the next one when the
// last was taken; only while the page is in sight. Each step has a number, so that two drawings of
// one view do not make time run twice as fast. No step is asked for while the player is behind.
function metronome(send, player) {
  let turn = null;
  let timer = null;
  let asked = 0;

  function ask() {
    timer = null;
    if (turn === null || document.hidden) return;
    asked = performance.now();
    if (player.isBehind) plan();
    else send({ type: "step", turn });
  }
  function plan() {
    if (turn === null || timer !== null || document.hidden) return;
    timer = setTimeout(ask, Math.max(0, TICK_MS - (performance.now() - asked)));
  }
  document.addEventListener("visibilitychange", plan);
  return {
    set(next) {
      turn = next;
      plan();
    },
    stop() {
      turn = null;
      document.removeEventListener("visibilitychange", plan);
    },
  };
}

// ---- anywidget -------------------------------------------------------------------------------

/** Put what is new into a recording. `views/core/channel.py` says what a message has. */
export function grow(recording, { frames, kept, events, meta, lists = {} }) {
  for (const { time, state, whole } of frames) {
    const before = whole ? {} : recording.frames.at(-1)?.state;
    recording.frames.push({ time, state: { ...before, ...state } });
  }
  if (kept) {
    const times = new Set(kept);
    recording.frames = recording.frames.filter(({ time }) => times.has(time));
  }
  if (events) recording.events = [...recording.events.slice(0, events.keep), ...events.add];
  if (meta) recording.meta = { ...recording.meta, ...meta };
  for (const [name, { keep, add }] of Object.entries(lists)) {
    recording.meta = { ...recording.meta, [name]: [...recording.meta[name].slice(0, keep), ...add] };
  }
}

/**
 * Draw a live lab. The model holds the recording so far, and new frames come as messages.
 * Returns the view, and the function that disconnects it.
 */
export async function connect({ model, el }) {
  const recording = JSON.parse(model.get("recording"));
  const view = await mount(el, recording, {
    live: model.get("live"),
    opensRewound: model.get("opens_rewound"),
    send: (message) => model.send(message),
  });
  const time = metronome((message) => model.send(message), view.player);
  let whole = false; // what is new builds on what there was: first comes the answer to "hello"
  // JupyterLab can take an output out of the document without telling us.
  // So a view that is not in the document ignores frames, and catches up if it ever returns.
  let hasMissedFrames = false;
  function catchUp() {
    if (!hasMissedFrames || !el.isConnected) return;
    hasMissedFrames = false;
    model.send({ type: "hello" });
  }
  const returnWatcher = new ResizeObserver(catchUp);
  const onMessage = (message) => {
    catchUp();
    if (!el.isConnected && (message.type === "all" || message.type === "grow")) {
      whole = false;
      hasMissedFrames = true;
      returnWatcher.observe(el);
    } else if (message.type === "clock") {
      time.set(message.turn);
      view.player.setRunning(message.turn !== null);
    } else if (message.type === "all") {
      Object.assign(recording, message.recording);
      whole = true;
      view.update(recording);
    } else if (message.type === "grow") {
      if (!whole) return;
      grow(recording, message);
      view.update(recording);
    } else view.receive(message);
  };
  model.on("msg:custom", onMessage);
  if (model.get("live")) model.send({ type: "hello" }); // answered with all that we missed
  function disconnect() {
    model.off("msg:custom", onMessage);
    returnWatcher.disconnect();
    time.stop();
    view.destroy();
  }
  return { view, disconnect };
}

const ENDED_STATUSES = ["restarting", "autorestarting", "dead"];

// Call `onGone` when a widget's kernel has ended, or at once if it already has. Returns a function that
// stops watching. The kernel is an `IKernelConnection` of @jupyterlab/services, which other front ends lack.
function watchKernel(model, onGone) {
  const kernel = model.widget_manager?.kernel;
  if (kernel === null || kernel?.hasComm?.(model.get("comm_id")) === false) onGone();
  const onStatus = (_, status) => {
    if (ENDED_STATUSES.includes(status)) onGone();
  };
  kernel?.statusChanged?.connect(onStatus);
  kernel?.disposed?.connect(onGone);
  return () => {
    kernel?.statusChanged?.disconnect(onStatus);
    kernel?.disposed?.disconnect(onGone);
  };
}

/** Draw a widget's live view, and replace it with its replay when the kernel is gone. */
export async function render({ model, el }) {
  // Our notice explains a missing kernel, so the broken-link icon of ipywidgets is hidden too.
  const duplicates = `.rl-saved[data-widget="${model.get("comm_id")}"], .jupyter-widgets-disconnected:has(.rl-stopped)::before`;
  const hideCopy = html("style", {}, `${duplicates} { display: none; }`);
  let isGone = false;
  let drawn = null; // what `connect` returns
  let queue = Promise.resolve();
  const enqueue = (step) => (queue = queue.then(step, step));
  const guarded = { ...model, send: (message) => isGone || model.send(message) }; // a closed comm throws

  async function draw() {
    const element = html("div");
    const previous = drawn;
    previous?.disconnect();
    if (!isGone) {
      el.replaceChildren(hideCopy, element);
      drawn = await connect({ model: guarded, el: element });
      return;
    }
    const notice = html("p", { class: "rl-notice", role: "status" }, model.get("no_kernel_notice"));
    el.replaceChildren(hideCopy, html("div", { class: "rl-stopped" }, notice, element));
    const view = await mount(element, previous?.view.player.recording ?? JSON.parse(model.get("recording")));
    if (previous) view.player.seek(previous.view.player.index);
    drawn = { view, disconnect: view.destroy };
  }

  const redraw = () => enqueue(draw);
  const stopWatching = watchKernel(model, () => {
    if (isGone) return;
    isGone = true;
    redraw();
  });
  model.on("change:recording", redraw);
  await (isGone ? queue : redraw());
  return () => {
    stopWatching();
    enqueue(() => drawn?.disconnect());
  };
}
