// What the build tells the scripts of every page about its edition (book/tools/website/edition_settings.py).

declare var redislabEdition: {
  language: string;
  /** Leads from the root of this edition to that of the website. */
  root: string;
  editions: { language: string; name: string; path: string }[];
};

// jslint.py finds packages by their paths, so tsc doesn't read their `exports`.
declare module "minisearch/SearchableMap" {
  export { default } from "minisearch/dist/es/SearchableMap.js";
}
