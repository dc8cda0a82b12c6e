// The "Copy link" button. Python makes the link (`views/core/links.py`): a live lab on request, and a recording
// in advance, as an attribute of its element. Then only the moment is filled in here. So is what the reader has
// changed in the drawing alone.

import { html } from "./dom.js";
import { copy } from "./scenario-tools.js";
import { tr, trc } from "./translate.js";

const RUN_PAGE = "book/run.html";
const SITE_KEY = "redislab-site";

/** @typedef {{fragment?: string, problem?: string}} Offer */

/**
 * The root of the book's website, given the address of any of its pages; "" if that is not a web address.
 * @param {string} address
 */
export function siteRoot(address) {
  if (!/^https?:\/\//.test(address) || !URL.canParse(address)) return "";
  const { origin, pathname } = new URL(address);
  const root = pathname.replace(/(\/(book|notebooks\/[^/]+))?\/[^/]*\.html$/, "");
  return `${origin}${root.replace(/\/$/, "")}/`;
}

/**
 * Return the address that the reader has entered before, after storing a new one.
 * @param {string} [address]
 */
function rememberedSite(address) {
  try {
    if (address) localStorage.setItem(SITE_KEY, address);
    return localStorage.getItem(SITE_KEY) ?? "";
  } catch { // a sandboxed notebook has no storage
    return address ?? "";
  }
}

/**
 * Add the changes of a drawing to a link of version 1, which makes it one of version 2.
 * @param {Offer} offer
 * @param {object} changes
 * @returns {Promise<Offer>}
 */
async function withChanges({ fragment = "" }, changes) {
  const deflated = new Response(JSON.stringify(changes)).body?.pipeThrough(new CompressionStream("deflate"));
  const bytes = new Uint8Array(await new Response(deflated).arrayBuffer());
  const packed = btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  return { fragment: fragment.replace(/^v1(-[\d.]+-)/, `v2$1${packed}.`) };
}

/**
 * @param {HTMLElement} view
 * @param {any} player
 * @param {((command: import("./shell.js").Message) => void) | null} send null for a recording
 * @param {(text: string) => void} say shows a message in the status line
 * @param {() => object | null | undefined} [changesOfDrawing]
 */
export function copyLink(view, player, send, say, changesOfDrawing = () => null) {
  const pageRoot = document.documentElement.dataset.content_root; // only the website has one
  const site = html("input", { type: "url", required: true, placeholder: "http://localhost:8000/" });
  const siteForm = html(
    "form", { onsubmit: (/** @type {Event} */ event) => { event.preventDefault(); request(); } },
    html("label", {}, tr("Address of the book's website"), site), html("button", { type: "submit" }, tr("Copy")),
  );
  const field = html("input", { type: "text", readonly: true, onfocus: () => field.select() });
  const shownLink = html("label", {}, trc("web address", "Link"), field);
  const fields = html("div", { class: "rl-link" }); // holds those two only once they are needed
  /** @type {((offer: Offer) => void)[]} Who has asked here. Python answers all drawings of a view. */
  const waiting = [];

  /** @type {(offer: Offer, receiver: (offer: Offer) => void) => void} */
  function complete(offer, receiver) {
    const changes = offer.fragment && changesOfDrawing();
    if (changes) withChanges(offer, changes).then(receiver);
    else receiver(offer); // at once, because some browsers let a page copy only during the click
  }

  /** @type {(time: number | null, receiver: (offer: Offer) => void) => void} */
  function ask(time, receiver) {
    waiting.push(receiver);
    say(tr("Making the link …"));
    send?.({ type: "link", time });
  }

  if (send) view.addEventListener("redislab:link", (event) => ask(null, /** @type {CustomEvent} */ (event).detail));

  function request() {
    // The picture's numbers are those of its frame. Even a player that follows a lab is behind the newest frame.
    const time = player.recording.frames[player.index]?.time ?? 0;
    if (!player.playing) player.snapToFrame();
    if (send) {
      ask(player.following && player.index === player.last ? null : time, deliver);
      return;
    }
    const { fragment, problem } = JSON.parse(view.dataset.link ?? "{}");
    complete({ problem, fragment: fragment?.replace(/-[\d.]+-/, `-${Number(time.toFixed(6))}-`) }, deliver);
  }

  /** Return the root of the website. Outside of it, ask the reader, and return "" until there is an answer. */
  function root() {
    if (pageRoot !== undefined) return new URL(pageRoot, location.href).href;
    if (!siteForm.parentNode) fields.prepend(siteForm);
    site.value ||= rememberedSite();
    const entered = siteRoot(site.value.trim());
    if (entered) rememberedSite(entered);
    return entered;
  }

  /** @param {Offer} offer */
  async function deliver({ fragment, problem = "" }) {
    shownLink.remove();
    if (!fragment) {
      say(problem);
      return;
    }
    const base = root();
    if (!base) {
      say(tr("A link opens on the book's website. Enter its address, starting with http:// or https://."));
      site.focus();
      return;
    }
    field.value = `${base}${RUN_PAGE}#${fragment}`;
    if (await copy(field.value)) {
      say(tr("Copied a link to this moment."));
      return;
    }
    say(tr("This browser does not let the page copy, so copy the link from here."));
    fields.append(shownLink);
    field.focus();
  }

  return {
    button: html("button", { type: "button", class: "rl-copy-link", title: tr("Copy a link that opens this run at this moment"), onclick: request }, tr("Copy link")),
    fields,
    /** @param {Offer} offer */
    receive(offer) {
      for (const receiver of new Set(waiting.splice(0))) complete(offer, receiver);
    },
  };
}
