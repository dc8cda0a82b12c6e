// What the build tells the scripts of every page about its edition (book/tools/website/edition_settings.py).

declare var redislabEdition: {
  language: string;
  /** Leads from the root of this edition to that of the website. */
  root: string;
  editions: { language: string; name: string; path: string }[];
};

/** A reader's work (book/static/storage.js). */
declare var redislabStorage: {
  GAME_PREFIX: string;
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

// jslint.py finds packages by their paths, so tsc doesn't read their `exports`.
declare module "minisearch/SearchableMap" {
  export { default } from "minisearch/dist/es/SearchableMap.js";
}
