// The reader's games of incidents. Each is stored as its link (redislab/views/core/links.py), under a key of its own.
//
// One rule decides what is kept, whether a game comes from this tab, another tab or a file. A game without commands is
// not saved. One that continues a saved game takes its place, and any other is saved beside it.

{
  const storage = window.redislabStorage;
  const edition = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
  const PREFIX = `redislab-game:${new URL(window.redislabEdition.root, edition).pathname}:`;
  const TAB_PREFIX = "redislab-incident "; // in `sessionStorage`, where version 3.0 kept links
  const LINK = /^v[12]-([\d.]+)-(?:[\w-]+\.)?([\w-]{1,64000})$/;

  /** @type {(value: any) => boolean} */
  const isGame = (value) =>
    typeof value?.link === "string" &&
    typeof value.incident === "string" &&
    Number.isInteger(value.seed) &&
    Number.isFinite(value.time) &&
    Array.isArray(value.commands) &&
    value.commands.every((/** @type {any} */ command) => typeof command?.line === "string");

  /** @param {string} packed base64url of zlib-compressed JSON */
  function unpack(packed) {
    const binary = atob(packed.replaceAll("-", "+").replaceAll("_", "/"));
    const { body } = new Response(Uint8Array.from(binary, (character) => character.charCodeAt(0)));
    return new Response(body?.pipeThrough(new DecompressionStream("deflate"))).json();
  }

  /** @type {typeof redislabGames.fromLink} */
  async function fromLink(link) {
    try {
      const [, time, packed] = LINK.exec(link) ?? [];
      const { kind, run } = await unpack(packed);
      const commands = run.steps.map((/** @type {any} */ { at, with: [node, line] }) => ({
        ms: Math.round(at * 1000), // a replay's clock may differ in the last digits
        node,
        line,
      }));
      const { name: incident, seed } = run.made;
      const game = { link, incident, seed, time: Number(time), commands };
      return kind === "incident" && isGame(game) ? game : null;
    } catch {
      return null; // the link is damaged, or is that of another lab
    }
  }

  /** @type {typeof redislabGames.hasCommandsOf} */
  const hasCommandsOf = (game, other) =>
    game.incident === other.incident &&
    game.seed === other.seed &&
    JSON.stringify(game.commands.slice(0, other.commands.length)) ===
      JSON.stringify(other.commands);

  /** @type {(game: SavedGame, other: SavedGame) => boolean} Whether a game is another, or continues it. */
  const includes = (game, other) =>
    hasCommandsOf(game, other) &&
    (game.commands.length > other.commands.length || game.time >= other.time);

  /**
   * Find the place of a game among others. `isKnown` means that the game at that place includes it.
   * @param {Map<string, SavedGame>} games
   * @param {SavedGame} game
   * @param {string} [ended] The link of a game that may give up its place.
   */
  function placeOf(games, game, ended) {
    const find = (/** @type {(other: SavedGame) => boolean} */ fits) =>
      [...games].find(([, other]) => fits(other))?.[0];
    const known = find((other) => includes(other, game));
    let free = game.incident;
    for (let number = 2; games.has(free); number += 1) free = `${game.incident} ${number}`;
    const name =
      known ?? find((other) => includes(game, other)) ?? find(({ link }) => link === ended) ?? free;
    return { name, isKnown: known !== undefined };
  }

  /** @type {typeof redislabGames.merge} */
  function merge(ours, theirs) {
    const merged = new Map(Object.entries(ours));
    for (const game of Object.values(theirs).filter(({ commands }) => commands.length)) {
      const { name, isKnown } = placeOf(merged, game);
      if (!isKnown) merged.set(name, game);
    }
    return Object.fromEntries(merged);
  }

  /** @type {typeof redislabGames.all} */
  function all() {
    const games = new Map();
    for (const key of storage.keys(PREFIX).sort()) {
      try {
        const game = JSON.parse(storage.get(key) ?? "");
        if (isGame(game)) games.set(key.slice(PREFIX.length), game);
      } catch {
        // The entry is not ours.
      }
    }
    return games;
  }

  /** @type {typeof redislabGames.save} */
  function save(game, ended) {
    if (!game.commands.length) return null;
    const { name, isKnown } = placeOf(all(), game, ended);
    if (!isKnown) storage.set(PREFIX + name, JSON.stringify(game));
    return name;
  }

  /** Return the keys and links of the games that version 3.0 has left in this tab. */
  function gamesOfTab() {
    try {
      return Object.entries(sessionStorage).filter(([key]) => key.startsWith(TAB_PREFIX));
    } catch {
      return []; // storage is blocked
    }
  }

  /** The tab keeps its copies for as long as the browser refuses ours. */
  async function adoptGamesOfTab() {
    const entries = gamesOfTab();
    if (!entries.length) return;
    if (document.readyState === "loading") {
      // unsaved-notice.js may come after this script.
      await new Promise((resolve) => {
        document.addEventListener("readystatechange", resolve, { once: true });
      });
    }
    for (const game of await Promise.all(entries.map(([, link]) => fromLink(link)))) {
      if (game) save(game);
    }
    const dropCopies = () => {
      if (!storage.problem()) for (const [key] of entries) sessionStorage.removeItem(key);
    };
    dropCopies();
    document.addEventListener("redislab:saving", dropCopies);
  }

  window.redislabGames = {
    PREFIX,
    ready: adoptGamesOfTab(),
    fromLink,
    hasCommandsOf,
    merge,
    all,
    save,
    remove: (name) => storage.remove(PREFIX + name),
  };
}
