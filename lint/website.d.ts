// What the build tells the scripts of every page about its edition (book/tools/website/edition_settings.py).

declare var redislabEdition: {
  language: string;
  /** Leads from the root of this edition to that of the website. */
  root: string;
  editions: { language: string; name: string; path: string }[];
};

/** A reader's work (book/static/storage.js). */
declare var redislabStorage: {
  get(key: string): string | null;
  keys(prefix: string): string[];
  freeKey(key: string): string;
  update(key: string, change: (text: string | null) => string): void;
  set(key: string, text: string): void;
  setAll(entries: [string, string][]): void;
  remove(...keys: string[]): void;
  markDownloaded(...keys: string[]): void;
  /** Why some work isn't saved. */
  problem(): "full" | "blocked" | undefined;
  isSaved(): boolean;
};

/** A game of an incident: its link, and what the link says. */
interface SavedGame {
  link: string;
  incident: string;
  seed: number;
  /** In seconds of the lab's clock. */
  time: number;
  commands: { ms: number; node: string; line: string }[];
}

/** book/static/saved-games.js. A game's name is its storage key without the prefix. */
declare var redislabGames: {
  PREFIX: string;
  /** Resolves when the games that version 3.0 has left in this tab are saved. */
  ready: Promise<void>;
  /** Resolves to null if the link is damaged, or is that of another lab. */
  fromLink(link: string): Promise<SavedGame | null>;
  /** Whether a game begins with all the commands of another, on the same nodes. */
  hasCommandsOf(game: SavedGame, other: SavedGame): boolean;
  merge(
    ours: Record<string, SavedGame>,
    theirs: Record<string, SavedGame>,
  ): Record<string, SavedGame>;
  all(): Map<string, SavedGame>;
  /** Returns its name, or null if it has no commands. It may replace the game with the link `ended`. */
  save(game: SavedGame, ended?: string): string | null;
  remove(name: string): void;
};

// jslint.py finds packages by their paths, so tsc doesn't read their `exports`.
declare module "minisearch/SearchableMap" {
  export { default } from "minisearch/dist/es/SearchableMap.js";
}
