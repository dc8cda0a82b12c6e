// Saves the game of an incident while it is being played. book/static/saved-games.js decides what is kept.

/** Follows one view, in which the reader may start several games. */
export class GameSaver {
  /** Whether the game has gone beyond what a link can hold, so that only an earlier part of it is saved. */
  isBehind = false;
  /** @type {{name: string, link?: string} | null} Where the game is saved, and the last link that was this view's own. */
  #saved = null;
  /** @type {SavedGame | null | undefined} Somebody's game, as it was opened; undefined until that is known. */
  #shared;
  #games = window.redislabGames;
  #queue = Promise.resolve();
  #stopper = new AbortController();
  #onSaved;
  #onRemoved;

  /**
   * @param {object} options
   * @param {boolean} [options.isShared] Whether the game is somebody else's until the reader adds a command.
   * @param {() => void} [options.onSaved]
   * @param {() => void} options.onRemoved Is called if the reader removes the saved game, in any tab. Saving has stopped.
   */
  constructor({ isShared = false, onSaved = () => {}, onRemoved }) {
    this.#shared = isShared ? undefined : null;
    this.#onSaved = onSaved;
    this.#onRemoved = onRemoved;
    const { signal } = this.#stopper;
    document.addEventListener("redislab:saving", () => this.#stopIfRemoved(), { signal });
  }

  /** @param {string} [link] To the game's present, if it can have one. */
  save = (link) => {
    this.isBehind = !link;
    if (link)
      this.#queue = this.#queue.then(async () => this.#store(await this.#games.fromLink(link)));
  };

  stop() {
    this.#stopper.abort();
  }

  /** @param {SavedGame | null} game */
  #store(game) {
    this.#stopIfRemoved(); // a page in the browser's history hears no events
    if (!game || this.#stopper.signal.aborted) return;
    if (this.#shared === undefined) this.#shared = game;
    if (this.#shared && this.#games.hasCommandsOf(this.#shared, game)) return;
    // The view asks before it starts another game, so that one may replace the last.
    const name = this.#games.save(game, this.#saved?.link);
    if (name === null) return;
    const isOwn = this.#games.all().get(name)?.link === game.link; // or another tab is further on
    this.#saved = { name, link: isOwn ? game.link : this.#saved?.link };
    this.#onSaved();
  }

  #stopIfRemoved() {
    if (!this.#saved || this.#stopper.signal.aborted || this.#games.all().has(this.#saved.name))
      return;
    this.stop();
    this.#onRemoved();
  }
}
