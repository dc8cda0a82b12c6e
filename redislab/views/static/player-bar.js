// What stands under a drawing that moves: the bar that plays it, its keys, and the list of events.

import { html, setText, svg } from "./dom.js";
import { shownEvent } from "./event-text.js";
import { format } from "./format.js";
import { SPEEDS } from "./player.js";
import { timeSlider } from "./time-axis.js";
import { tr, trc } from "./translate.js";

const NODE_ID = /\b([0-9a-f]{8})[0-9a-f]{32}\b/g;

const ICONS = {
  back: "M11 3v10L4 8zM3 3h1.5v10H3z",
  play: "M4 2.5v11l9-5.5z",
  pause: "M4 3h3v10H4zM9 3h3v10H9z",
  forward: "M5 3v10l7-5zM11.5 3H13v10h-1.5z",
};

const icon = (name) =>
  svg("svg", { viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: ICONS[name] }));

const button = (label, name, onclick) =>
  html("button", { type: "button", "aria-label": label, title: label, onclick }, icon(name));

const shownTime = (player, time) => Math.max(time - player.origin, 0);

export function playerBar(player, stage) {
  const back = button(tr("Step back (left arrow)"), "back", () => player.stepCaption(-1));
  const play = button(tr("Play (space)"), "play", () => player.toggle());
  play.classList.add("rl-play");
  const forward = button(tr("Step forward (right arrow)"), "forward", () => player.stepCaption(1));
  const slider = timeSlider(stage, player);
  const clock = html("span", { class: "rl-clock" });
  const speed = html(
    "select",
    { "aria-label": tr("Speed"), onchange: () => { player.setSpeed(Number(speed.value)); } },
    SPEEDS.map((value) => html("option", { value }, `${value}×`)),
  );
  const bar = html(
    "div", { class: "rl-player", role: "group", "aria-label": tr("Player") },
    html("div", { class: "rl-buttons" }, back, play, forward), clock,
  );
  const speedField = html("label", { class: "rl-speed" }, tr("Speed"), speed);

  function update() {
    // If it appeared with the first step, it would push the step's button from under the finger.
    bar.hidden = player.last < 1 && !player.simulation && !(player.live && player.steps);
    slider.element.hidden = slider.track.hidden = speedField.hidden = bar.hidden;
    speed.value = String(player.speed);
  }

  function show() {
    const name = player.playing ? tr("Pause (space)") : tr("Play (space)");
    if (play.getAttribute("aria-label") !== name) {
      play.setAttribute("aria-label", name);
      play.title = name;
      play.replaceChildren(icon(player.playing ? "pause" : "play"));
    }
    slider.show();
    const place = { number: player.index + 1, total: player.last + 1 };
    const total = shownTime(player, player.zero + player.seconds);
    // A fixed number of decimals keeps the digits from jumping while time runs.
    const text = (seconds) => (total >= 1 || player.simulation ? `${seconds.toFixed(1)} s` : format.seconds(seconds));
    const isPresent = player.following && (player.simulation || player.realTime);
    const state = player.playing ? trc("player", "live") : trc("player", "paused");
    const time = `${text(shownTime(player, player.now))} ${isPresent ? `· ${state}` : `/ ${text(total)}`}`;
    const step = player.steps && tr("step {number} of {total}", place);
    setText(clock, step || time);
    slider.input.setAttribute("aria-valuetext", step || tr("{time}, frame {number} of {total}", { time, ...place }));
    back.disabled = player.index <= 0;
    forward.disabled = player.index >= player.last;
  }
  return { bar, play, slider, speedField, update, show };
}

// Step keys work wherever the focus is inside the view, except where keys mean text or a choice.
export function onKey(event, player) {
  if (event.altKey || event.ctrlKey || event.metaKey || event.defaultPrevented) return;
  const target = event.target;
  const typing = target.matches("textarea, select, input:not([type=range]), [contenteditable], .rl-field input, .rl-transcript");
  const pressing = target.matches("button, a, summary") && (event.key === " " || event.key === "Enter");
  if (typing || pressing) return;
  // The slider is for fine control, so its arrow keys move by a frame.
  const step = (direction) => (target.matches(".rl-slider") ? player.stepTime(direction) : player.stepCaption(direction));
  const actions = {
    " ": () => player.toggle(),
    k: () => player.toggle(),
    ArrowRight: () => step(1),
    ArrowLeft: () => step(-1),
    Home: () => player.step(-Infinity),
    End: () => player.step(Infinity),
  };
  if (!actions[event.key]) return;
  event.preventDefault();
  event.stopPropagation(); // JupyterLab has single-letter shortcuts of its own
  actions[event.key]();
}

// JupyterLab takes the keys of a field for shortcuts of its own (an arrow among radio buttons would
// go to another cell, and Enter would not send a form), unless they do not come that far.
export function keepKeys(event) {
  const command = event.altKey || event.ctrlKey || event.metaKey || (event.key === "Enter" && event.shiftKey);
  if (!command && event.target.matches("input, select, textarea")) event.stopPropagation();
}

// ---- the list of events ----------------------------------------------------------------------

export function eventList(player) {
  const list = html("ol", { class: "rl-event-list", tabindex: "0", "aria-label": tr("Events so far") });
  const box = html("div", { class: "rl-events" }, list);
  let shown = "";
  let isScrolled = false; // setting scrollTop forces a layout, even in a hidden list
  list.addEventListener("scroll", () => { isScrolled = list.scrollTop > 0; });

  function show() {
    const now = player.zero + (player.clock ?? 0) + 1e-6;
    const { events, meta } = player.recording;
    const past = events.filter((event) => event.time <= now);
    box.hidden = events.length === 0;
    const key = `${events.length}/${past.length}`;
    if (key === shown) return;
    shown = key;
    if (!past.length) list.replaceChildren(html("li", { class: "rl-quiet" }, tr("No events yet")));
    else {
      list.replaceChildren(...past.reverse().map((event) => shownEvent(event, meta)).map((event) => html(
        "li", {},
        html("button", {
          type: "button", title: tr("Go to this moment"),
          onclick: () => { player.pause(); player.seekTime(event.time - player.zero); },
        }, format.seconds(shownTime(player, event.time))),
        html("b", {}, event.kind),
        html("span", {}, [event.node, event.detail].filter(Boolean).join(" · ").replace(NODE_ID, "$1…")),
      )));
    }
    if (isScrolled) list.scrollTop = 0;
  }
  return { box, show };
}
