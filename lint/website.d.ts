// What the build tells the scripts of every page about its edition (book/tools/website/edition_settings.py).

declare var redislabEdition: {
  language: string;
  /** Leads from the root of this edition to that of the website. */
  root: string;
  editions: { language: string; name: string; path: string }[];
};

/** Sphinx's searchtools.js, which only the search page loads. */
declare const Search: {
  query(text: string): void;
  performTermsSearch(required: Set<string>, excluded: Set<string>): unknown[][];
  makeSearchSummary(html: string, stems: Set<string>, anchor: string): HTMLElement;
};

/** Sphinx's doctools.js. */
declare const Documentation: { gettext(text: string): string };
