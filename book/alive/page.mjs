// Runs the labs of a page in one worker, and draws them with the module that also replays recordings.
// `alive.js` loads this when a reader asks for a lab. `host.py` is the other end of the conversation.

let about;
let base;
let worker = null;
const views = new Map(); // name -> what hears the messages for that view
const waiting = new Set(); // called with how much is loaded, and with what has gone wrong
let names = 0;
// While a cell runs, Python hears nothing else. Then this holds the panels that display DELAYED.
let delayed = null;
const DELAYED = "A cell is running. The lab will do this when the cell has finished.";

/** Say where the files are; `found` is what alive.json has. */
export function begin(found, address) {
  about = found;
  base = address;
}

/** Start Python, unless it runs: before the first request, so that the request waits less. */
export function prepare({ small = false } = {}) {
  if (worker) return worker;
  worker = new Worker(new URL(about.worker, base), { type: "module", name: "redislab" });
  worker.addEventListener("message", ({ data }) => hear(typeof data === "string" ? JSON.parse(data) : data));
  worker.addEventListener("error", (event) => hear({ type: "failed", text: event.message || "the worker does not start" }));
  worker.postMessage({ ...about, small });
  return worker;
}

/** Send a request to Python; the function hears every message that names the same view. */
export function ask(request, heard) {
  if (heard) views.set(request.view, heard);
  if (request.do === "run") delayed = new Set();
  prepare().postMessage(JSON.stringify(request));
}

/** End Python with everything that runs in it; the next request starts it anew. */
export function stop(text) {
  if (worker) hear({ type: "failed", text });
}

function hear(message) {
  if (message.type === "done" || (message.type === "failed" && (message.view ?? "cells") === "cells")) {
    for (const panel of delayed ?? []) panel.fail("");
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
 * commands: what is done first, as the drawing and the controls would say it. say: shows a text.
 */
export function takeOver({ element, recording, time, commands, small, say }) {
  const view = `view-${names += 1}`;
  return new Promise((resolve, reject) => {
    const loading = (message) => {
      if (message.type === "loading") {
        const done = message.loaded >= message.total;
        const share = Math.floor((100 * message.loaded) / message.total);
        say(done ? "Starting the lab …" : `Loading the lab: ${share}%`);
      }
    };
    waiting.add(loading);
    const settle = (end) => (value) => {
      waiting.delete(loading);
      end(value);
    };
    const fail = settle(reject);
    let living = null;
    say("Starting the lab …");
    prepare({ small });
    const { kind, meta: { scenario } } = recording;
    ask({ do: "open", view, kind, scenario, time, recording: JSON.stringify(recording) }, (message) => {
      if (message.type === "failed") {
        if (!living) fail(new Error(clause(message.text)));
        else if (message.view) living.fail(message.text);
        else { // Python itself has ended, and the lab with it
          living.end();
          say(`The lab has ended: ${clause(message.text)}. The recording stays.`);
        }
      } else if (message.message.type === "open") {
        live(element, view, message.message).then((made) => {
          living = made;
          say("The lab runs in your browser."); // seen again after "Back to the recording"
          for (const command of commands) made.send(command);
          settle(resolve)();
        }, fail);
      } else living?.hear(message.message);
    });
  });
}

// A sentence without its period, to go inside another one.
const clause = (text) => text.replace(/\.$/, "");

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

// Draws the view that Python knows by this name, in place of an element; what it is told goes to `hear`.
async function live(element, view, { recording, controls }, { focus = true } = {}) {
  let running = true;
  const tell = (command) => {
    if (!running) return;
    if (command.type !== "step" && command.type !== "hello") {
      panel.fail(delayed ? DELAYED : "");
      delayed?.add(panel);
    }
    ask({ do: "tell", view, message: command });
  };
  const { default: widget, style } = await import(new URL("../_static/redislab/redislab-view.js", base).href);
  style?.(); // a page without recordings lacks it; an older module from the cache does not export it
  const drawing = make("div");
  const panel = panelOf(controls, tell);
  const back = make("button", { type: "button", textContent: "Back to the recording" });
  // The controls come below the drawing, so that the drawing stays where the recording's was.
  const box = make("div", { className: "lab-living" }, drawing, panel.element, make("div", { className: "lab-alive" }, back));
  const listeners = new Set();
  const seen = gate(drawing, tell);
  const keepPlace = focus ? notePlace(element) : null;
  element.after(box);
  // What anywidget hands to a widget's module, as far as ours uses it.
  const stop = await widget.render({
    el: drawing,
    model: {
      get: (name) => ({ modules: {}, live: true, recording: JSON.stringify(recording) })[name],
      send: seen.send,
      on: (_, heard) => listeners.add(heard),
      off: (_, heard) => listeners.delete(heard),
    },
  });
  element.hidden = true;
  keepPlace?.(box);
  if (focus) panel.element.querySelector("button, select, input")?.focus({ preventScroll: true });
  function end() {
    views.delete(view);
    if (worker && running) ask({ do: "close", view });
    stop();
    seen.stop();
    const keepPlaceOfLab = notePlace(box);
    box.remove();
    element.hidden = false;
    if (focus) keepPlaceOfLab(element);
    element.querySelector(".lab-alive button")?.focus({ preventScroll: true });
  }
  back.addEventListener("click", end);
  return {
    end,
    send: tell,
    hear(message) {
      if (message.type === "control" || message.type === "complaint") panel.change(message);
      else for (const heard of listeners) heard(message);
    },
    fail: panel.fail,
    // Python has ended, and a new one would not know this view.
    disable() {
      running = false;
      for (const control of panel.element.querySelectorAll("button, select, input")) control.disabled = true;
      panel.fail("This lab has stopped. Run its cell again to restart it.");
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

// ---- controls --------------------------------------------------------------------------------

// The controls of a view, which `views/core/controls.py` describes, as rows of buttons and fields.
function panelOf({ rows, complaint }, tell) {
  const made = new Map();
  const said = make("p", { className: "lab-complaint" });
  said.setAttribute("role", "alert");
  // The view's own complaint, and in front of it a request that the view could not take.
  const texts = { complaint: "", failure: "" };
  const show = (changed) => {
    const { failure, complaint: text } = Object.assign(texts, changed);
    if (said.textContent !== (failure || text)) said.textContent = failure || text;
  };
  const complain = ({ label, text }) => show({ complaint: text ? `${label}: ${text}` : "" });
  const element = make("div", { className: "lab-controls" }, ...rows.map((row) => make(
    "div", { className: "lab-row" }, ...row.map((about) => {
      const control = KINDS[about.kind](about, tell);
      made.set(about.name, control);
      return control.element;
    }),
  )), said);
  element.setAttribute("role", "group");
  element.setAttribute("aria-label", "Controls of the lab");
  complain(complaint);
  return {
    element,
    fail: (text) => show({ failure: text }),
    change(message) {
      if (message.type === "complaint") complain(message);
      else made.get(message.control)?.change(message);
    },
  };
}

const press = (about, tell) => {
  const button = make("button", { type: "button", textContent: about.label, title: about.hint ?? "" });
  button.addEventListener("click", () => tell({ type: "press", control: about.name }));
  return { element: button, change: ({ label }) => { if (label) button.textContent = label; } };
};

// A field with its name before it. `field` has the element, what it is set to, and how to set that.
function named(about, field, set) {
  const text = make("span", { textContent: about.label });
  field.title = about.hint ?? "";
  return {
    element: make("label", {}, text, field),
    change(message) {
      if (message.label) text.textContent = message.label;
      if (message.options) about.options = message.options;
      if (message.options || "value" in message) set({ ...message, value: "value" in message ? message.value : about.value });
      if ("value" in message) about.value = message.value;
    },
  };
}

const setTo = (about, tell) => (value) => {
  about.value = value;
  tell({ type: "set", control: about.name, value });
};

function choice(about, tell) {
  const field = make("select");
  const fill = ({ options, value }) => {
    if (options) field.replaceChildren(...options.map(([label], at) => new Option(label, at)));
    field.value = about.options.findIndex(([, one]) => one === value);
  };
  fill(about);
  field.addEventListener("change", () => setTo(about, tell)(about.options[field.value][1]));
  return named(about, field, fill);
}

function slider(about, tell) {
  const field = make("input", { type: "range", min: 0 });
  const shown = make("output");
  const show = () => {
    const label = about.options[field.value]?.[0] ?? "";
    shown.textContent = label;
    field.setAttribute("aria-valuetext", label);
  };
  const fill = ({ value }) => {
    field.max = about.options.length - 1;
    field.value = about.options.findIndex(([, one]) => one === value);
    show();
  };
  fill(about);
  field.addEventListener("input", () => {
    show();
    setTo(about, tell)(about.options[field.value][1]);
  });
  const control = named(about, field, fill);
  control.element.append(shown);
  return control;
}

function toggle(about, tell) {
  const group = make("fieldset", {}, make("legend", { textContent: about.label }));
  const name = `toggle-${names += 1}`;
  const buttons = about.options.map(([label, value]) => {
    const button = make("input", { type: "radio", name, checked: value === about.value });
    button.addEventListener("change", () => tell({ type: "set", control: about.name, value }));
    group.append(make("label", {}, button, label));
    return [button, value];
  });
  return {
    element: group,
    change(message) {
      if ("value" in message) for (const [button, value] of buttons) button.checked = value === message.value;
    },
  };
}

const typed = (type, read) => (about, tell) => {
  const field = make("input", { type, value: about.value ?? "", checked: about.value === true });
  if (about.least !== undefined) field.min = about.least;
  if (about.most !== undefined) field.max = about.most;
  field.addEventListener("change", () => setTo(about, tell)(read(field)));
  return named(about, field, ({ value }) => {
    if (type === "checkbox") field.checked = value;
    else field.value = value;
  });
};

function progress(about) {
  const bar = make("progress", { max: about.most ?? 1, value: about.value ?? 0 });
  return named(about, bar, ({ value }) => { bar.value = value; });
}

const KINDS = {
  button: press,
  choice,
  slider,
  toggle,
  progress,
  check: typed("checkbox", (field) => field.checked),
  text: typed("text", (field) => field.value),
  number: typed("number", (field) => Number(field.value)),
};

/** Draw a view that a cell shows, and let it hear what comes for it. Returns what ends it. */
export async function show(element, view, opening) {
  let living = null;
  views.set(view, (news) => {
    if (news.type === "view") living?.hear(news.message);
    else if (news.type === "failed" && news.view) living?.fail(news.text);
    else if (news.type === "failed") living?.disable();
  });
  living = await live(element, view, opening, { focus: false });
  return living.end;
}
