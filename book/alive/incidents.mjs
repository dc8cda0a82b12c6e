// The page of incidents: starts the one that the address names, saves the game, and remembers the reader's wins.
// book/tools/generated/incidents.py writes its list.

import { carryOnSwitch, forgetStoredRun, storedRun, storeRun } from "./carry.mjs";
import { openRun } from "./run.mjs";

const { tr } = window.redislabI18n;
const storage = window.redislabStorage;
const SEEDS = 10_000; // as in views/lessons/incident.py
const DISCARD = `${tr("This ends your current game.")}\n\n${tr("To keep it, cancel and press Copy link first.")}`;
const RESOLVED = "resolved";
/** @type {Record<string, string>} */
const MARKS = { [RESOLVED]: tr("✓ resolved"), "resolved at a cost": tr("✓ at a cost") };
const EDITION = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
// With the prefix of progress.js, all editions share this entry, and "Start the book over" removes it too.
const WINS_KEY = `redislab:${new URL(window.redislabEdition.root, EDITION).pathname}:incidents-won`;

/** @type {(text: string | null) => Record<string, string>} Return the best outcome of each incident. */
function parseWins(text) {
  try {
    return { ...JSON.parse(text ?? "{}") };
  } catch {
    return {}; // the entry is not ours
  }
}

/** @type {(name: string, outcome: string) => void} */
function saveWin(name, outcome) {
  storage.update(WINS_KEY, (text) => {
    const wins = parseWins(text);
    if (wins[name] !== RESOLVED) wins[name] = outcome;
    return JSON.stringify(wins);
  });
}

/** The key of the link to this tab's last game of an incident. @param {string} name */
const gameKey = (name) => storage.GAME_PREFIX + name;

/** @type {(name: string) => import("./run.mjs").Run} */
function newGame(name) {
  const made = { name, seed: Math.floor(Math.random() * SEEDS) };
  return { kind: "incident", scenario: JSON.stringify({ version: 2, made, steps: [] }) };
}

/** Return whether a click opens another page in this tab, without the game. @param {MouseEvent} event */
function leavesPage({ target, ctrlKey, metaKey, shiftKey }) {
  const link = target instanceof Element ? target.closest("a[href]:not([target=_blank], [download], [hreflang])") : null;
  return link instanceof HTMLAnchorElement && link.pathname !== location.pathname && !(ctrlKey || metaKey || shiftKey);
}

/** Start Python while the reader is still choosing. A failure shows when they have chosen. */
async function preparePython() {
  if (/** @type {any} */ (navigator).connection?.saveData) return;
  const { whatThereIs, load } = /** @type {any} */ (window).redislabLabs;
  (await load(await whatThereIs())).prepare();
}

/**
 * Make the page's list work, and start the incident that the address names.
 * @param {HTMLElement} page
 */
export function start(page) {
  const find = (/** @type {string} */ selector) => /** @type {HTMLElement} */ (page.querySelector(selector));
  const [game, placeholder, status, progress] = [".incident-game", ".incident-status", "[role=status]", "progress"].map(find);
  const links = new Map([...page.querySelectorAll("a")].map((link) => [link.dataset.incident ?? "", link]));
  /** @type {(text: string, share?: number) => void} */
  const say = (text, share) => {
    status.textContent = text;
    if (share === undefined) progress.removeAttribute("value");
    else progress.setAttribute("value", String(share));
  };
  let chosen = "";
  let close = () => {};
  let isOn = false; // whether the current game has not ended
  let isUsed = false; // whether the reader has touched it
  let isStored = false; // whether storage.js has it, which asks before leaving if it isn't saved
  let requests = 0;
  let queue = Promise.resolve();

  function showList() {
    const wins = parseWins(storage.get(WINS_KEY));
    for (const [name, link] of links) {
      link.ariaCurrent = name === chosen ? "true" : null;
      /** @type {Element} */ (link.lastElementChild).textContent = Object.hasOwn(MARKS, wins[name]) ? MARKS[wins[name]] : "";
    }
  }

  function closeGame() {
    close();
    close = () => {};
    isOn = isUsed = isStored = false;
  }

  const offer = Object.assign(document.createElement("div"), { className: "incident-offer" });
  placeholder.append(offer);

  /** Leave the current game for an incident, and ask first if that has a saved game. @param {string} name */
  function choose(name) {
    if (page.dataset.state === "running") storage.remove(gameKey(chosen));
    const [carried, link] = [storedRun(), storage.get(gameKey(name))];
    if (carried || !link) return play(name, carried);
    select(name, "offer");
    say(tr("You can resume your last game of this incident."));
    /** @type {(textContent: string, className: string, onclick: () => void) => HTMLElement} */
    const button = (textContent, className, onclick) => Object.assign(document.createElement("button"), { type: "button", textContent, className, onclick });
    offer.replaceChildren(
      button(tr("Resume the game"), "lab-button lab-button-primary", () => play(name, { link })),
      button(tr("Start a new game"), "lab-button", () => play(name, null)),
    );
    placeholder.scrollIntoView({ block: "nearest", behavior: "instant" });
  }

  /** @type {(name: string, state: "offer" | "loading") => void} */
  function select(name, state) {
    chosen = name;
    requests += 1;
    closeGame();
    showList();
    offer.replaceChildren();
    page.dataset.state = state;
  }

  /**
   * Python takes one request at a time, and only the last one counts.
   * @param {string} name
   * @param {{link: string} | null} earlier A game to continue.
   */
  function play(name, earlier) {
    select(name, "loading");
    const request = requests;
    const save = (/** @type {string | undefined} */ link) => {
      isStored = link !== undefined;
      if (link) storage.set(gameKey(name), link);
    };
    /** @type {typeof say} */
    const report = (text, share) => { if (request === requests) say(text, share); };
    queue = queue.then(async () => {
      if (request !== requests) return;
      try {
        close = await openRun(placeholder, earlier ?? newGame(name), { say: report, save, replaying: tr("Setting up the incident …") });
      } catch (failure) {
        report(/** @type {Error} */ (failure).message);
        if (request === requests) page.dataset.state = "idle";
        return;
      }
      if (request !== requests) return closeGame();
      isOn = !game.querySelector(".rl-incident-debrief:not([hidden]) *");
      isUsed = Boolean(earlier);
      forgetStoredRun();
      page.dataset.state = "running";
      game.scrollIntoView({ block: "start", behavior: "instant" });
    });
  }

  const mayDiscard = () => !(isOn && isUsed) || confirm(DISCARD);

  function followAddress() {
    const name = location.hash.slice(1);
    if (!links.has(name) || name === chosen) return; // a fragment can also name a heading
    if (mayDiscard()) choose(name);
    else history.replaceState(null, "", `#${chosen}`);
  }

  for (const [name, link] of links) {
    link.addEventListener("click", (event) => {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return; // for another tab
      event.preventDefault();
      if (!mayDiscard()) return;
      forgetStoredRun();
      history.replaceState(null, "", `#${name}`);
      choose(name);
    });
  }
  carryOnSwitch(game, storeRun, () => { isUsed = false; });
  addEventListener("click", (event) => {
    if (!leavesPage(event)) return;
    if (isStored || mayDiscard()) {
      isUsed = false; // or the browser would ask again
      return;
    }
    event.preventDefault();
    event.stopPropagation();
  }, { capture: true });
  // Closing the tab ends even a saved game, and a page can't tell that from Reload or Back.
  addEventListener("beforeunload", (event) => {
    if (isOn && isUsed) event.preventDefault();
  });
  for (const type of ["pointerdown", "keydown"]) {
    game.addEventListener(type, () => { isUsed ||= page.dataset.state === "running"; }, { capture: true });
  }
  game.addEventListener("redislab:incident", (event) => {
    const { name, phase, outcome } = /** @type {CustomEvent} */ (event).detail;
    isOn = phase !== "over";
    if (outcome) saveWin(name, outcome);
    showList();
  });
  find(".incident-list").addEventListener("pointerover", () => preparePython().catch(() => {}), { once: true });
  addEventListener("hashchange", followAddress);
  addEventListener("storage", showList);
  showList();
  followAddress();
}
