// Opens a live lab in an element, from a link or from a scenario, with no recording to start from.
// The page book/run.md calls `start`. Any other page can use `openRun`:
//
//   const { address, whatThereIs } = window.redislabLabs;
//   const { openRun } = await import(new URL((await whatThereIs()).run, address));
//   const close = await openRun(element, { kind: "sentinel", scenario, time: null }, { say });

import { carryOnSwitch } from "./carry.mjs";
import { GameSaver } from "./game-saver.mjs";

/** How long a replay may take for one second of lab time. Its total has no such limit, since computers differ. */
export const STALL_SECONDS_MAX = 90;

const { tr, joinSentences } = window.redislabI18n;
const STOPPED = tr("You stopped it. Reload the page to try again.");
const DISCARD = `${tr("This ends your current game.")}\n\n${tr("To keep it, cancel and press Copy link first.")}`;
const SAVE_MS = 1000;
const LINK_PLACE = "\0";

let opened = 0;

/**
 * @typedef {object} Run
 * @property {string} kind The kind of a recording; `redislab/views/core/registry.py` lists them.
 * @property {string} scenario A scenario or a view script, as JSON text.
 * @property {number | null} [time] The moment, in seconds of the lab's clock. The default is the end.
 * @property {object} [controls] As in a recording's `meta.controls`, such as `{featured: [names]}`.
 *
 * @typedef {object} Options
 * @property {(text: string, share?: number) => void} [say] Shows the progress; a download or a replay has a share from 0 to 1.
 * @property {string} [replaying] What to show during the replay, instead of how far it is.
 * @property {number} [secondsMax] After this time without progress, Python is ended, with all labs of the page.
 * @property {AbortSignal} [signal] Ends Python in the same way, while the run is not open yet.
 * @property {(fragment?: string) => void} [save] For the game of an incident. Is called after each command, and
 *   every second, with a link to the game, if it can have one.
 */

/**
 * Replay a run, and draw its lab after an element, which is hidden until the lab is closed. The lab is paused.
 *
 * @param {HTMLElement} element
 * @param {Run | {link: string}} run A link may come from a stranger, and is checked. A `Run` must be the page's own.
 * @param {Options} [options]
 * @returns {Promise<() => void>} The function that closes the lab. An error's message is a sentence for the reader.
 */
export async function openRun(element, run, { say = () => {}, replaying, secondsMax = STALL_SECONDS_MAX, signal, save } = {}) {
  const { whatThereIs, load } = /** @type {any} */ (window).redislabLabs;
  const labs = await load(await whatThereIs());
  if (signal?.aborted) throw new Error(STOPPED);
  opened += 1;
  const view = `run-${opened}`;
  const worker = labs.prepare();
  const onDownload = (/** @type {MessageEvent} */ { data: { type, loaded, total } }) => {
    if (type !== "loading") return;
    if (loaded < total) say(tr("Loading the lab: {loaded} of {total} MB", { loaded: Math.floor(loaded / 1e6), total: Math.ceil(total / 1e6) }), loaded / total);
    else say(tr("Starting the lab …"));
  };
  let timer = 0;
  let onAbort = () => {};
  let isIncident = false;
  let saveNow = () => {};
  say(tr("Starting the lab …"));
  worker.addEventListener("message", onDownload);
  try {
    /** @type {Promise<() => void>} */
    const shown = new Promise((resolve, reject) => {
      const stop = (/** @type {string} */ reason) => {
        reject(new Error(reason));
        labs.stop(tr("a replay was stopped"));
      };
      onAbort = () => stop(STOPPED);
      signal?.addEventListener("abort", onAbort);
      labs.ask({ ...run, do: "open run", view }, (/** @type {any} */ news) => {
        if (news.type === "replaying") {
          const { seconds, total } = news;
          const percent = Math.floor((100 * seconds) / (total || 1));
          if (seconds <= total) say(replaying ?? tr("Replaying the run: {percent}%", { percent }), seconds / (total || 1));
          else say(replaying ?? tr("Replaying the run …"));
          clearTimeout(timer);
          timer = setTimeout(stop, secondsMax * 1000, tr("The replay was stopped, because it made no progress for {seconds} seconds.", { seconds: secondsMax }));
        } else if (news.type === "failed") {
          reject(new Error(news.view ? news.text : tr("The lab does not run here: {reason}.", { reason: news.text.replace(/[.。]$/, "") })));
        } else if (news.message.type === "open") {
          clearTimeout(timer);
          signal?.removeEventListener("abort", onAbort);
          isIncident = news.message.recording.kind === "incident";
          // The request for the link has to follow the command, which page.mjs is about to send.
          const onCommand = (/** @type {{type: string}} */ { type }) => { if (type !== "step") queueMicrotask(saveNow); };
          labs.show(element, view, news.message, onCommand).then(resolve, reject);
        }
      });
    });
    const close = await shown;
    if (!save || !isIncident) return close;
    const saving = keepSaving(labs, view, save);
    saveNow = saving.now;
    return () => {
      saving.stop();
      close();
    };
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", onAbort);
    worker.removeEventListener("message", onDownload);
  }
}

/**
 * Ask Python for a view's link again and again, because it can't answer once the page is unloading.
 * @type {(labs: any, view: string, save: (fragment?: string) => void) => {now: () => void, stop: () => void}}
 */
function keepSaving(labs, view, save) {
  let timer = 0;
  let isStopped = false;
  const ask = () => labs.ask({ do: "link", view: `link-${view}`, of: view }, (/** @type {any} */ { type, fragment }) => {
    if (isStopped) return;
    clearTimeout(timer);
    save(fragment);
    if (type === "link") timer = setTimeout(ask, SAVE_MS);
  });
  ask();
  return {
    now: ask,
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}

/** The link in the address, or "" if there is none, as when the fragment names a heading. */
function currentLink() {
  const fragment = location.hash.slice(1);
  return fragment && !document.getElementById(fragment) ? fragment : "";
}

/** Return a paragraph that says where the reader finds the game that they have played on this page. */
function savedGameNote() {
  const note = Object.assign(document.createElement("p"), { className: "lab-note" });
  const link = Object.assign(document.createElement("a"), { href: "incidents.html", target: "_blank", textContent: tr("Incidents") });
  const [before, after] = tr("Your game is saved. You can resume it on the {incidents} page.", { incidents: LINK_PLACE }).split(LINK_PLACE);
  note.append(before, link, after);
  return note;
}

/**
 * Show the run that the page's address names, and another one whenever the address changes.
 * @param {HTMLElement} place
 */
export function start(place) {
  const status = document.createElement("p");
  const progress = document.createElement("progress");
  const box = document.createElement("div");
  let stopper = new AbortController();
  const stop = Object.assign(document.createElement("button"), { type: "button", textContent: tr("Stop"), onclick: () => stopper.abort() });
  status.setAttribute("role", "status");
  progress.setAttribute("aria-label", tr("Loading the lab"));
  box.className = "run-status";
  box.append(status, progress, stop);
  place.replaceChildren(box);

  /** @type {Options["say"]} */
  const say = (text, share) => {
    status.textContent = text;
    if (share === undefined) progress.removeAttribute("value");
    else progress.value = share;
  };
  let shownLink = "";
  let close = () => {};
  let isUsed = false; // whether the reader has touched the run, so that the address no longer has all of it
  /** @type {GameSaver | null} Set once an incident's game has a link. No other run is saved. */
  let saver = null;
  const note = savedGameNote();
  const hasGameToLose = () => isUsed && (!saver || saver.isBehind) && place.querySelector("[data-game-on]") !== null;

  /** @param {string} [link] */
  function save(link) {
    // A course may have dropped the only page that resumes games.
    if (/** @type {{dropped?: string[]}} */ (window.redislabEdition).dropped?.includes("book/incidents")) return;
    saver ??= new GameSaver({ isShared: true, onSaved, onRemoved });
    saver.save(link);
    if (saver.isBehind) note.remove();
  }

  function onSaved() {
    if (window.redislabStorage.problem()) note.remove();
    else if (!note.isConnected) place.append(note);
  }

  /** The link stays in the address, so its game opens again, without the reader's commands. */
  function onRemoved() {
    shownLink = "";
    isUsed = false;
    turn = turn.then(showCurrentLink);
  }

  async function showCurrentLink() {
    const link = currentLink();
    if (!link || link === shownLink) return;
    if (hasGameToLose() && !confirm(DISCARD)) {
      history.replaceState(null, "", `#${shownLink}`);
      return;
    }
    isUsed = false;
    saver?.stop();
    saver = null;
    note.remove();
    close();
    close = () => {};
    shownLink = link;
    place.dataset.state = "loading";
    status.textContent = tr("Starting the lab …");
    scrollTo({ top: 0, behavior: "instant" });
    stopper = new AbortController();
    try {
      close = await openRun(box, { link }, { say, save, signal: stopper.signal });
      place.dataset.state = "open";
    } catch (failure) {
      status.textContent = joinSentences([tr("This link can't be opened."), /** @type {Error} */ (failure).message]);
      place.dataset.state = "failed";
    }
  }

  carryOnSwitch(place, (fragment, link) => { link.hash = fragment; }, () => { isUsed = false; });
  for (const type of ["pointerdown", "keydown"]) place.addEventListener(type, () => { isUsed = true; }, { capture: true });
  addEventListener("beforeunload", (event) => {
    if (hasGameToLose()) event.preventDefault();
  });
  place.dataset.state = "empty";
  status.textContent = tr("This address has no run in it. Copy link, under any lab, makes one that has.");
  // One at a time, so that a slow link can't replace a later one.
  let turn = showCurrentLink();
  addEventListener("hashchange", () => {
    // The browser has scrolled to a heading. The address is the only place that has the run.
    if (shownLink && !currentLink()) history.replaceState(null, "", `#${shownLink}`);
    if (place.dataset.state === "loading" && currentLink() && currentLink() !== shownLink) {
      shownLink = ""; // so that it can be opened again
      stopper.abort();
    }
    turn = turn.then(showCurrentLink);
  });
}
