// The page of incidents: starts the one that the address names, and remembers which ones the reader has won.
// book/tools/generated/incidents.py writes its list.

import { carryOnSwitch, forgetStoredRun, storedRun, storeRun } from "./carry.mjs";
import { openRun } from "./run.mjs";

const { tr } = window.redislabI18n;
const SEEDS = 10_000; // as in views/lessons/incident.py
const DISCARD = `${tr("This ends your current game.")}\n\n${tr("To keep it, cancel and press Copy link first.")}`;
const RESOLVED = "resolved";
/** @type {Record<string, string>} */
const MARKS = { [RESOLVED]: tr("✓ resolved"), "resolved at a cost": tr("✓ at a cost") };
const EDITION = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
// With the prefix of progress.js, all editions share this entry, and "Start the book over" removes it too.
const WINS_KEY = `redislab:${new URL(window.redislabEdition.root, EDITION).pathname}:incidents-won`;

/** @type {Record<string, string>} The best outcome of each incident. It lasts for this visit if storage is refused. */
let wins = {};

function loadWins() {
  try {
    wins = { ...JSON.parse(localStorage.getItem(WINS_KEY) ?? "{}") };
  } catch { /* storage is refused, or the entry is not ours */ }
}

/** @type {(name: string, outcome: string) => void} */
function saveWin(name, outcome) {
  loadWins(); // another tab may have won meanwhile
  if (wins[name] !== RESOLVED) wins[name] = outcome;
  try {
    localStorage.setItem(WINS_KEY, JSON.stringify(wins));
  } catch { /* storage is refused */ }
}

/** @type {(name: string) => import("./run.mjs").Run} */
function newGame(name) {
  const made = { name, seed: Math.floor(Math.random() * SEEDS) };
  return { kind: "incident", scenario: JSON.stringify({ version: 1, made, steps: [] }) };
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
  let requests = 0;
  let queue = Promise.resolve();

  function showList() {
    for (const [name, link] of links) {
      link.ariaCurrent = name === chosen ? "true" : null;
      /** @type {Element} */ (link.lastElementChild).textContent = Object.hasOwn(MARKS, wins[name]) ? MARKS[wins[name]] : "";
    }
  }

  function closeGame() {
    close();
    close = () => {};
    isOn = isUsed = false;
  }

  /**
   * Python takes one request at a time, and only the last one counts.
   * @param {string} name
   */
  function play(name) {
    chosen = name;
    requests += 1;
    const request = requests;
    closeGame();
    showList();
    page.dataset.state = "loading";
    queue = queue.then(async () => {
      if (request !== requests) return;
      const carried = storedRun();
      try {
        close = await openRun(placeholder, carried ?? newGame(name), { say, replaying: tr("Setting up the incident …") });
      } catch (failure) {
        say(/** @type {Error} */ (failure).message);
        if (request === requests) page.dataset.state = "idle";
        return;
      }
      if (request !== requests) return closeGame();
      isOn = !game.querySelector(".rl-incident-debrief:not([hidden]) *");
      isUsed = Boolean(carried);
      forgetStoredRun();
      page.dataset.state = "running";
      game.scrollIntoView({ block: "start", behavior: "instant" });
    });
  }

  const mayDiscard = () => !(isOn && isUsed) || confirm(DISCARD);

  function followAddress() {
    const name = location.hash.slice(1);
    if (!links.has(name) || name === chosen) return; // a fragment can also name a heading
    if (mayDiscard()) play(name);
    else history.replaceState(null, "", `#${chosen}`);
  }

  for (const [name, link] of links) {
    link.addEventListener("click", (event) => {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return; // for another tab
      event.preventDefault();
      if (!mayDiscard()) return;
      forgetStoredRun();
      history.replaceState(null, "", `#${name}`);
      play(name);
    });
  }
  carryOnSwitch(game, storeRun, () => { isUsed = false; });
  addEventListener("click", (event) => {
    if (!leavesPage(event)) return;
    if (mayDiscard()) {
      isUsed = false; // or the browser would ask again
      return;
    }
    event.preventDefault();
    event.stopPropagation();
  }, { capture: true });
  // For Reload, Back and closing the tab. The browser's own question can't mention Copy link.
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
  loadWins();
  showList();
  followAddress();
}
