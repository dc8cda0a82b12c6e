// The captions that the reader has reached, as a list that seeks on a click.

import { html, useStyle } from "./dom.js";
import { tr } from "./translate.js";

useStyle("story.css");

/** @param {import("./player.js").Player} player */
export function storyList(player) {
  const list = html("ol", { hidden: true });
  const toggle = html("button", { type: "button", "aria-expanded": "false", onclick: () => setOpen(Boolean(list.hidden)) }, tr("The story so far"));
  const element = html("div", { class: "rl-story", onkeydown: closeOnEscape }, toggle, list);
  /** @type {{caption: string, from: number, item: HTMLElement}[]} */
  const entries = [];
  let furthest = 0; // so that going back doesn't shorten the list

  /** @param {boolean} isOpen */
  function setOpen(isOpen) {
    list.hidden = !isOpen;
    toggle.setAttribute("aria-expanded", String(isOpen));
    show();
    if (isOpen) list.scrollIntoView?.({ block: "nearest" });
  }

  /** @param {KeyboardEvent} event */
  function closeOnEscape(event) {
    if (event.key !== "Escape" || list.hidden) return;
    event.stopPropagation();
    setOpen(false);
    toggle.focus();
  }

  /** @param {import("./story.js").Step} step */
  function add({ caption, from }) {
    const at = entries.length; // a live step still grows, so it is looked up on a click
    function onclick() {
      player.showStep(at);
      // On a phone, the picture is a screen above the list.
      element.parentNode?.querySelector(".rl-caption")?.scrollIntoView({ block: "nearest" });
    }
    const item = html("li", {}, html("button", { type: "button", onclick }, caption));
    entries.push({ caption, from, item });
    list.append(item);
  }

  function show() {
    // A view that opens at its end and is rewound at once hasn't told its story yet.
    if (player.playing || !list.hidden) furthest = Math.max(furthest, player.clock);
    if (list.hidden) return;
    const past = player.story.filter(({ from }, at) => at === 0 || from <= furthest);
    const changed = entries.findIndex(({ caption, from }, at) => caption !== past[at]?.caption || from !== past[at].from);
    if (changed >= 0) for (const { item } of entries.splice(changed)) item.remove();
    const added = past.slice(entries.length);
    added.forEach(add);
    if (added.length) list.scrollTop = list.scrollHeight;
    const current = player.stepIndex;
    entries.forEach(({ item }, at) => { item.ariaCurrent = at === current ? "step" : null; });
  }

  return { element, show };
}
