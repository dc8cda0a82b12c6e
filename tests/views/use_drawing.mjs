// Draws recordings as a page does, and makes every gesture that their pictures listen for.
//
// Each line of the input is {recording, link}, and gets a line of output. Without `link`, that is {picture, commands}
// of the live view. With it, it is {picture, fragment, gestures}. Each gesture has its name, the commands that it has sent,
// and the picture and the fragment of "Copy link" afterward. A picture is a list of its texts. With `offer`, which is
// Python's answer to "Copy link", the output is the live view's {fragment}.

import { createInterface } from "node:readline";
import { mock } from "node:test";

import {
  all,
  attached,
  browser,
  document,
  elementsIn,
  fire,
  load,
  page,
  settled,
  until,
} from "./static/page.mjs";

/** @typedef {(element: any) => void} Gesture */

/** @type {Gesture} */
function chooseAnother(element) {
  if (element.type === "range") element.value = element.value === element.max ? "0" : element.max;
  fire(element, "input");
  fire(element, "change");
}

/** @type {Record<string, Gesture[]>} What a reader can do to an element that listens for an event. */
const GESTURES = {
  click: [(element) => fire(element, "click")],
  input: [chooseAnother],
  change: [chooseAnother],
  toggle: [(element) => fire(Object.assign(element, { open: !element.open }), "toggle")],
  keydown: ["ArrowRight", "Delete", "Enter"].map(
    (key) => (element) => fire(element, "keydown", { key }),
  ),
  submit: [
    (form) => {
      for (const select of all(form, "select")) select.selectedIndex = 1;
      fire(form, "submit");
    },
  ],
  pointerdown: [
    (element) => {
      fire(element, "pointerdown");
      for (const type of ["pointermove", "pointerup"])
        page.dispatchEvent(new page.MouseEvent(type, { clientX: 40, clientY: 200 }));
    },
  ],
  // These last only while the pointer is there.
  pointermove: [],
  pointerup: [],
  pointercancel: [],
  pointerleave: [],
};

/** @type {(element: any) => Set<string>} The events that an element listens for. A form is a proxy here, so no map can hold them. */
const eventsOf = (element) => new Set(element.getAttribute("data-listens")?.split(" "));
const { addEventListener: listen } = page.Element.prototype;
page.Element.prototype.addEventListener = function addEventListener(
  /** @type {string} */ type,
  /** @type {any[]} */ ...rest
) {
  this.setAttribute("data-listens", [...eventsOf(this).add(type)].join(" "));
  listen.call(this, type, ...rest);
};
page.HTMLCanvasElement.prototype.getContext = () => null;
browser.reducesMotion = true;
mock.timers.enable({ apis: ["setTimeout"] });
document.documentElement.dataset.content_root = "./";
let copied = "";
Object.defineProperty(page.navigator, "clipboard", {
  value: {
    writeText: (/** @type {string} */ text) => {
      copied = text;
    },
  },
});
Object.assign(globalThis, { scrollBy() {} });
const { mount } = await load("redislab-view.js");

/** @type {(recording: any, link?: object) => Promise<any>} */
async function draw(recording, link) {
  document.body.replaceChildren();
  const element = attached();
  if (link) element.dataset.link = JSON.stringify(link);
  const fresh = structuredClone(recording);
  fresh.meta.drawing ??= {}; // some drawings remember the reader's changes until the page is left
  /** @type {object[]} */
  const commands = [];
  const send = (/** @type {object} */ command) => commands.push(command);
  const view = await mount(element, fresh, link ? { resumable: true } : { live: true, send });
  if (link)
    view.shell.offer({
      takeOver: (/** @type {object[]} */ given) => commands.push(...given),
    });
  if (link) view.player.seek(view.player.last);
  const stage = element.querySelector(".rl-stage");
  const gestures = elementsIn(stage).flatMap((target) =>
    [...eventsOf(target)].flatMap((type) => {
      if (!GESTURES[type]) throw new Error(`no gesture for ${type}`);
      const label =
        target.getAttribute("aria-label") ?? (target.closest("label") ?? target).textContent;
      return GESTURES[type].map((make, index) => ({
        name: `${type} ${index} ${target.localName} ${label.slice(0, 40)}`,
        target,
        make,
      }));
    }),
  );
  // A message's card is like a tooltip.
  const picture = () =>
    elementsIn(stage)
      .filter((each) => !each.children.length && !each.closest(".rl-net-card"))
      .map((each) => each.textContent)
      .filter(Boolean);
  return { view, element, commands, gestures, picture };
}

/** @type {(element: any) => Promise<string>} */
async function copyLink(element) {
  copied = "";
  element.querySelector(".rl-copy-link").click();
  await until(() => copied);
  return copied.split("#")[1];
}

/** @type {(recording: any, link: object) => Promise<object>} */
async function useEach(recording, link) {
  let drawn = await draw(recording, link);
  const result = {
    picture: drawn.picture(),
    fragment: await copyLink(drawn.element),
    gestures: /** @type {object[]} */ ([]),
  };
  let isUntouched = true; // then the next gesture can use the same drawing, which is faster
  for (const index of drawn.gestures.keys()) {
    if (!isUntouched || !drawn.gestures[index].target.isConnected) {
      drawn.view.destroy();
      drawn = await draw(recording, link);
    }
    const { view, element, commands, gestures, picture } = drawn;
    const { name, target, make } = gestures[index];
    const fold = target.parentElement.closest("details");
    if (fold) GESTURES.toggle[0](fold);
    make(target);
    await settled();
    view.player.pause();
    const gesture = {
      name,
      commands: commands.splice(0),
      picture: picture(),
      fragment: await copyLink(element),
    };
    result.gestures.push(gesture);
    isUntouched =
      !fold &&
      String(gesture.picture) === String(result.picture) &&
      gesture.fragment === result.fragment;
  }
  drawn.view.destroy();
  return result;
}

for await (const line of createInterface({ input: process.stdin })) {
  const { recording, link, offer } = JSON.parse(line);
  if (offer) {
    const { view, element } = await draw(recording);
    const fragment = copyLink(element);
    view.shell.link.receive(offer);
    console.log(JSON.stringify({ fragment: await fragment }));
    view.destroy();
  } else if (link) console.log(JSON.stringify(await useEach(recording, link)));
  else {
    const { view, picture, commands } = await draw(recording);
    console.log(JSON.stringify({ picture: picture(), commands }));
    view.destroy();
  }
}
