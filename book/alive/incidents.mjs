// The page of incidents: starts the one that the address names, saves the game, and remembers the reader's wins.
// book/tools/generated/incidents.py writes its list.

import { carryOnSwitch, forgetStoredRun, storedRun, storeRun } from "./carry.mjs";
import { GameSaver } from "./game-saver.mjs";
import { openRun } from "./run.mjs";

const { tr, trn } = window.redislabI18n;
const storage = window.redislabStorage;
const games = window.redislabGames;
const SEEDS = 10_000; // as in views/lessons/incident.py
const COMMAND_LENGTH_MAX = 30; // in the description of a saved game, where it has to fit a phone
const DISCARD = tr("The latest commands of this game can't be saved. Leave it anyway?");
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

/** Return the saved games of an incident, with their names. @param {string} incident */
const savedGames = (incident) => [...games.all()].filter(([, game]) => game.incident === incident);

/** Return what tells a game from the others of its incident. @param {SavedGame} game */
function describe({ seed, commands }) {
  const line = commands.at(-1)?.line ?? "";
  const last = line.length > COMMAND_LENGTH_MAX ? `${line.slice(0, COMMAND_LENGTH_MAX)}…` : line;
  return trn("Seed {seed}, with {count} command: “{last}”", "Seed {seed}, with {count} commands, up to “{last}”", commands.length, { seed, last });
}

/** @type {(textContent: string, onclick: () => void, className?: string) => HTMLElement} */
const button = (textContent, onclick, className = "lab-button") => Object.assign(document.createElement("button"), { type: "button", textContent, className, onclick });

/** @param {HTMLElement[]} buttons */
function offerRow(...buttons) {
  const row = Object.assign(document.createElement("div"), { className: "incident-offer" });
  row.append(...buttons);
  return row;
}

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
  /** @type {GameSaver | null} */
  let saver = null;
  let isLeaving = false; // whether the reader has agreed to leave the page without the game
  /** @type {HTMLElement[]} */
  let offer = [];
  let offered = "";
  let requests = 0;
  let queue = Promise.resolve();

  function showList() {
    const wins = parseWins(storage.get(WINS_KEY));
    const begun = new Set([...games.all().values()].map(({ incident }) => incident));
    for (const [name, link] of links) {
      link.ariaCurrent = name === chosen ? "true" : null;
      const unsolved = begun.has(name) ? tr("◐ begun") : "";
      /** @type {Element} */ (link.lastElementChild).textContent = Object.hasOwn(MARKS, wins[name]) ? MARKS[wins[name]] : unsolved;
    }
  }

  function closeGame() {
    saver?.stop();
    saver = null;
    close();
    close = () => {};
    isOn = false;
  }

  /** Leave the current game for an incident, and offer its saved games if it has any. @param {string} name */
  function choose(name) {
    const carried = storedRun();
    if (carried || !savedGames(name).length) return play(name, carried);
    select(name, "offer");
    showOffer();
    placeholder.scrollIntoView({ block: "nearest", behavior: "instant" });
  }

  /** Another tab may save every second, so the buttons stay, with their focus, for as long as they are right. */
  function showOffer() {
    const saved = savedGames(chosen).map(([name, each]) => [name, describe(each)]);
    if (page.dataset.state !== "offer" || JSON.stringify(saved) === offered) return;
    removeOffer();
    offered = JSON.stringify(saved);
    if (saved.length) say(trn("You have {count} saved game of this incident.", "You have {count} saved games of this incident.", saved.length));
    else say(tr("You have no saved game of this incident."));
    const startNew = button(tr("Start a new game"), () => play(chosen, null));
    offer = saved.flatMap(([name, description]) => {
      const row = offerRow(
        button(tr("Resume the game"), () => play(chosen, games.all().get(name) ?? null), "lab-button lab-button-primary"),
        button(tr("Discard"), () => discard(name)),
      );
      row.setAttribute("role", "group");
      row.setAttribute("aria-label", description);
      return [Object.assign(document.createElement("p"), { textContent: description }), row];
    }).concat(offerRow(startNew));
    placeholder.append(...offer);
  }

  function removeOffer() {
    for (const element of offer.splice(0)) element.remove();
    offered = "";
  }

  /** @param {string} name Of a saved game. */
  function discard(name) {
    if (!confirm(tr("Delete this game?"))) return;
    games.remove(name);
    placeholder.querySelector("button")?.focus();
  }

  /** @type {(name: string, state: "offer" | "loading") => void} */
  function select(name, state) {
    chosen = name;
    requests += 1;
    closeGame();
    showList();
    removeOffer();
    page.dataset.state = state;
  }

  /** The open game goes with its saved one, or its next second would bring that back. */
  function onRemoved() {
    forgetStoredRun();
    select(chosen, "offer");
    showOffer();
  }

  /**
   * Python takes one request at a time, and only the last one counts.
   * @param {string} name
   * @param {{link: string} | null} earlier A game to continue.
   */
  function play(name, earlier) {
    select(name, "loading");
    const request = requests;
    saver = new GameSaver({ onRemoved });
    const { save } = saver;
    if (earlier) save(earlier.link);
    /** @type {typeof say} */
    const report = (text, share) => { if (request === requests) say(text, share); };
    queue = queue.then(async () => {
      if (request !== requests) return;
      try {
        close = await openRun(placeholder, earlier ? { link: earlier.link } : newGame(name), { say: report, save, replaying: tr("Setting up the incident …") });
      } catch (failure) {
        report(/** @type {Error} */ (failure).message);
        if (request === requests) page.dataset.state = "idle";
        return;
      }
      if (request !== requests) {
        close();
        close = () => {};
        return;
      }
      isOn = !game.querySelector(".rl-incident-debrief:not([hidden]) *");
      forgetStoredRun();
      page.dataset.state = "running";
      game.scrollIntoView({ block: "start", behavior: "instant" });
    });
  }

  // storage.js asks about a game that the browser has refused.
  const hasGameToLose = () => isOn && Boolean(saver?.isBehind);
  const mayDiscard = () => !hasGameToLose() || confirm(DISCARD);

  function followAddress() {
    const name = location.hash.slice(1);
    if (name === chosen) return;
    // A fragment can also name a heading. The browser has scrolled there, and the address goes on naming the game.
    if (links.has(name) && mayDiscard()) choose(name);
    else if (chosen) history.replaceState(null, "", `#${chosen}`);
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
  carryOnSwitch(game, storeRun, () => { isLeaving = true; });
  addEventListener("click", (event) => {
    if (!leavesPage(event)) return;
    isLeaving = mayDiscard(); // or the browser would ask again
    if (isLeaving) return;
    event.preventDefault();
    event.stopPropagation();
  }, { capture: true });
  addEventListener("beforeunload", (event) => {
    if (hasGameToLose() && !isLeaving) event.preventDefault();
    isLeaving = false;
  });
  game.addEventListener("redislab:incident", (event) => {
    const { name, phase, outcome } = /** @type {CustomEvent} */ (event).detail;
    isOn = phase !== "over";
    if (outcome) saveWin(name, outcome);
    showList();
  });
  find(".incident-list").addEventListener("pointerover", () => preparePython().catch(() => {}), { once: true });
  document.addEventListener("redislab:saving", () => {
    showList();
    showOffer();
  });
  document.addEventListener("redislab:loaded", (event) => {
    const changed = /** @type {CustomEvent<string[]>} */ (event).detail;
    if (!hasGameToLose() && savedGames(chosen).some(([name]) => changed.includes(games.PREFIX + name))) {
      forgetStoredRun();
      choose(chosen);
    }
  });
  showList();
  games.ready.then(() => {
    addEventListener("hashchange", followAddress);
    followAddress();
  });
}
