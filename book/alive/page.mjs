// Runs the labs of a page in one worker, and draws them with the module that also replays recordings.
// `alive.js` loads this when a reader asks for a lab. `host.py` is the other end of the conversation.

const { tr } = window.redislabI18n;
// The edition's own copy, which its recordings use too.
const VIEWS = new URL(`${document.documentElement.dataset.content_root}_static/redislab/redislab-view.js`, location.href);

let about;
let base;
let worker = null;
const views = new Map(); // name -> what hears the messages for that view
const waiting = new Set(); // called with how much is loaded, and with what has gone wrong
let names = 0;
// While a cell runs, Python hears nothing else. Then this holds the labs that display DELAYED.
let delayed = null;
const DELAYED = tr("A cell is running. The lab will do this when the cell has finished.");
// While several cells run, the commands for their labs wait here, or they would change a lab between two cells.
/** @type {(() => void)[] | null} */
let held = null;
const BUSY_POLL_MS = 100;

/** Say where the files are; `found` is what alive.json has. */
export function begin(found, address) {
  about = found;
  base = address;
}

/** Start Python, unless it runs: before the first request, so that the request waits less. */
export function prepare() {
  if (worker) return worker;
  worker = new Worker(new URL(about.worker, base), { type: "module", name: "redislab" });
  worker.addEventListener("message", ({ data }) => hear(typeof data === "string" ? JSON.parse(data) : data));
  worker.addEventListener("error", (event) => hear({ type: "failed", text: event.message || tr("the worker does not start") }));
  worker.postMessage(about);
  return worker;
}

/** Send a request to Python; the function hears every message that names the same view. */
export function ask(request, heard) {
  if (heard) views.set(request.view, heard);
  if (request.do === "run") delayed = new Set();
  prepare().postMessage(JSON.stringify(request));
}

/** Keep the reader's commands from the labs that cells display, until the returned function is called. */
export function hold() {
  const commands = [];
  held = commands;
  return () => {
    held = null;
    for (const send of commands) send();
  };
}

/** End Python with everything that runs in it; the next request starts it anew. */
export function stop(text) {
  if (worker) hear({ type: "failed", text });
}

function hear(message) {
  if (message.type === "done" || (message.type === "failed" && (message.view ?? "cells") === "cells")) {
    for (const fail of delayed ?? []) fail("");
    delayed = null;
  }
  if (message.view) {
    views.get(message.view)?.(message);
    return;
  }
  for (const told of [...waiting]) told(message);
  if (message.type === "failed") { // Python itself: the next request tries again
    for (const heard of [...views.values()]) heard(message);
    worker?.terminate();
    worker = null;
  }
}

/**
 * Start the lab of a recording at a moment, and put it in the place of the recording. Until it runs the
 * recording stays, and so it does if anything goes wrong: then the promise is rejected.
 *
 * The reader can go on using the recording while the lab loads, so `time` and `commands` count as they are
 * when the lab is ready.
 *
 * @param {object} options
 * @param {HTMLElement} options.element
 * @param {any} options.recording
 * @param {number | (() => number)} options.time
 * @param {object[]} options.commands what is done first, as the drawing and the controls would say it
 * @param {(text: string, options?: {mayTakeLong: boolean}) => void} options.say shows the progress
 * @param {any} [options.player] the recording's. If it is playing, the lab goes on playing from there.
 * @param {() => boolean} [options.isBusy] whether replacing the recording now would interrupt the reader
 */
export function takeOver({ element, recording, time, commands, say, player, isBusy = () => false }) {
  const wantedTime = typeof time === "function" ? time : () => time;
  return new Promise((resolve, reject) => {
    const loading = (message) => {
      if (message.type === "loading") {
        const done = message.loaded >= message.total;
        const share = Math.floor((100 * message.loaded) / message.total);
        say(done ? tr("Starting the lab …") : tr("Loading the lab: {percent}%", { percent: share }));
      }
    };
    waiting.add(loading);
    let isSettled = false;
    const settle = (end) => (value) => {
      isSettled = true;
      waiting.delete(loading);
      end(value);
    };
    const fail = settle(reject);

    function open() {
      const view = `view-${names += 1}`;
      const openedAt = wantedTime();
      let living = null;
      let isShown = false;

      async function handOver(opening) {
        living = await live(element, view, opening);
        while (isBusy() && !isSettled) {
          say(tr("The lab is ready."), { mayTakeLong: true });
          await new Promise((wake) => { setTimeout(wake, BUSY_POLL_MS); });
        }
        if (isSettled || wantedTime() !== openedAt) {
          living.discard();
          if (!isSettled) open();
          return;
        }
        isShown = true;
        living.replaceRecording(player, commands);
        say(""); // seen again after "Back to the recording"
        settle(resolve)();
      }

      if (delayed) say(tr("The lab will start when the running cell has finished."), { mayTakeLong: true });
      else say(tr("Starting the lab …"));
      ask({ do: "open", view, time: openedAt, recording: JSON.stringify(recording) }, (message) => {
        if (message.type === "failed") {
          if (!isShown) fail(new Error(clause(message.text)));
          else if (message.view) living.fail(message.text);
          else { // Python itself has ended, and the lab with it
            living.end();
            say(tr("The lab has ended: {reason}. The recording stays.", { reason: clause(message.text) }), { mayTakeLong: true });
          }
        } else if (message.message.type === "open") handOver(message.message).catch(fail);
        else living?.hear(message.message);
      });
    }

    open();
  });
}

// A sentence without its period, to go inside another one.
const clause = (text) => text.replace(/[.。]$/, "");

// ---- a lab in the place of its recording -----------------------------------------------------

/**
 * Note where an element is in the window, before another one replaces it. The browser's own scroll anchoring
 * loses its anchor in such a swap. It does work if the reader has scrolled elsewhere, so then this does nothing.
 *
 * @param {Element} element
 * @returns {(replacement: Element) => void} scrolls so that the replacement begins where the element did
 */
function notePlace(element) {
  const { top, bottom } = element.getBoundingClientRect();
  if (bottom <= 0 || top >= innerHeight) return () => {};
  return (replacement) => scrollBy({ top: replacement.getBoundingClientRect().top - top, behavior: "instant" });
}

const make = (tag, properties = {}, ...children) => {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
};

/** @type {(element: any) => string | undefined} The name of the node or link that an element draws. */
const pickedName = (element) => (element?.matches(".rl-pick") ? element.dataset.name ?? element.dataset.focus : undefined);

/**
 * Find the element of a live view that corresponds to one of its recording.
 *
 * @type {(old: Element, recording: Element, drawing: Element) => any}
 */
function counterpart(old, recording, drawing) {
  const keyOf = (each) => [
    each.tagName, pickedName(each) ?? each.closest("[data-control]")?.dataset.control ?? each.ariaLabel ?? each.textContent,
  ].join();
  const alike = (parent) => [...parent.querySelectorAll(old.localName)].filter((each) => keyOf(each) === keyOf(old));
  return alike(drawing)[alike(recording).indexOf(old)];
}

/**
 * Give a live view what the reader has left in its recording: an open "Explore", the prompt's node and line, and the focus.
 *
 * @type {(recording: Element, drawing: Element, focused: any) => void}
 */
function carryOver(recording, drawing, focused) {
  if (recording.querySelector(".rl-more-button[aria-expanded=true]")) drawing.querySelector(".rl-more-button[aria-expanded=false]")?.click();
  for (const old of recording.querySelectorAll(".rl-cli form :is(select, input)")) {
    const field = counterpart(old, recording, drawing);
    if (!field) continue;
    if (old.type === "checkbox") field.checked = old.checked;
    else field.value = old.value;
    if (old.type === "text") field.setSelectionRange(old.selectionStart, old.selectionEnd, old.selectionDirection);
    else field.dispatchEvent(new Event("change"));
  }
  if (recording.contains(focused)) {
    // After a node's menu, the focus must not land on a button that breaks something else.
    const fallbacks = [...(focused.matches(".lab-alive-note") ? [".rl-featured button"] : []), ".rl-play", ".lab-alive button"];
    const targets = [counterpart(focused, recording, drawing), ...fallbacks.map((selector) => drawing.querySelector(selector))];
    targets.find((each) => each?.checkVisibility({ visibilityProperty: true }))?.focus({ preventScroll: true });
  } else if (drawing.contains(document.activeElement)) { // a command for the prompt has taken it
    document.activeElement.blur();
    focused?.focus({ preventScroll: true });
  }
}

// Draws the view that Python knows by this name, in place of an element. Its messages go to `hear`.
// It stays out of sight until `replaceRecording` is called. A view that a cell shows has no recording to go back
// to: it appears at once, and leaves the focus alone.
async function live(element, view, { recording, controls }, { replacesRecording = true, onCommand = () => {} } = {}) {
  let running = true;
  const listeners = new Set();
  const hear = (message) => { for (const listener of listeners) listener(message); };
  const fail = (text) => hear({ type: "failure", text });
  const tell = (command) => {
    if (!running) return;
    if (command.type !== "hello") onCommand(command);
    const mustWait = held && !replacesRecording && command.type !== "hello";
    if (!["step", "hello", "play"].includes(command.type) || delayed && command.type === "play") {
      fail(delayed || mustWait ? DELAYED : "");
      if (!mustWait) delayed?.add(fail);
    }
    if (mustWait) {
      held.push(() => {
        if (!running || !views.has(view)) return;
        fail("");
        tell(command);
      });
    } else ask({ do: "tell", view, message: command });
  };
  const { connect, style } = await import(VIEWS.href);
  await style(); // a page without recordings lacks it
  const drawing = make("div");
  const box = make("div", { className: replacesRecording ? "lab-offstage" : "lab-living" }, drawing);
  const seen = gate(drawing, tell);
  element.after(box);
  const { view: { shell, player }, disconnect } = await connect({
    el: drawing,
    // What anywidget hands to a widget's module, as far as ours uses it.
    model: {
      get: (name) => ({ live: true, recording: JSON.stringify(recording) })[name],
      send: seen.send,
      on: (_, listener) => listeners.add(listener),
      off: (_, listener) => listeners.delete(listener),
    },
  });
  hear({ type: "controls", controls });
  if (!replacesRecording) element.hidden = true;

  // All in one task, so that no click or key can fall between the two views.
  function replaceRecording(replay, commands) {
    const keepPlace = notePlace(element);
    const focused = document.activeElement;
    const back = make("button", { type: "button", textContent: tr("Back to the recording"), onclick: () => shell.confirmEnd(tr("Back to the recording"), end) });
    shell.offer({ button: make("span", { className: "lab-alive" }, back) });
    // The lab's run may end before the recording's tallest step, and the buttons must not jump up.
    drawing.style.setProperty("--rl-picture-height", element.style.getPropertyValue("--rl-picture-height"));
    box.className = "lab-living";
    element.hidden = true;
    keepPlace(drawing);
    if (replay?.playing && !commands.length) {
      player.seekTime(replay.clock);
      player.unread = replay.unread;
      player.play();
    }
    replay?.pause();
    const chosenSpeed = element.dataset.speed;
    if (chosenSpeed) {
      player.setSpeed(Number(chosenSpeed));
      shell.update();
    }
    for (const command of commands) shell.perform(command);
    carryOver(element, drawing, focused);
  }
  function discard() {
    views.delete(view);
    if (worker && running) ask({ do: "close", view });
    disconnect();
    seen.stop();
    box.remove();
  }
  function end() {
    const keepPlaceOfLab = notePlace(drawing);
    discard();
    element.hidden = false;
    if (replacesRecording) keepPlaceOfLab(element);
    const targets = [".lab-alive button", ".rl-play", ".rl-more-button"].map((selector) => element.querySelector(selector));
    targets.find((each) => each?.checkVisibility())?.focus({ preventScroll: true });
  }
  return {
    end,
    discard,
    replaceRecording,
    perform: shell.perform,
    hear,
    fail,
    // Python has ended, and a new one would not know this view.
    disable() {
      running = false;
      hear({ type: "clock", turn: null });
      shell.disable();
      fail(tr("This lab has stopped. Run its cell again to restart it."));
    },
  };
}

// Lets everything through but the steps of time, which wait while the drawing is out of sight: so nothing
// is computed that nobody sees.
function gate(drawing, tell) {
  let sight = true;
  let step = null;
  const watcher = new IntersectionObserver((entries) => {
    sight = entries.at(-1).isIntersecting;
    if (sight && step) {
      tell(step);
      step = null;
    }
  });
  watcher.observe(drawing);
  return {
    send(message) {
      if (message.type === "step" && !sight) step = message;
      else tell(message);
    },
    stop: () => watcher.disconnect(),
  };
}

/**
 * Draw a view that a cell shows, and let it hear what comes for it. Returns what ends it.
 * onCommand(command) is called with each command that may change its lab.
 */
export async function show(element, view, opening, onCommand) {
  let living = null;
  views.set(view, (news) => {
    if (news.type === "view") living?.hear(news.message);
    else if (news.type === "failed" && news.view) living?.fail(news.text);
    else if (news.type === "failed") living?.disable();
  });
  living = await live(element, view, opening, { replacesRecording: false, onCommand });
  return living.end;
}
