// Find whole words in a text. A build without Node.js has no search engine, so there this is the search too: it reads
// the same index, but knows no word forms, synonyms or typos.

/** @typedef {import("../alive/search-engine.mjs").Result} Result */

const EXCERPT_LENGTH = 220;
const LEAD_LENGTH = 50; // characters before the first match

/**
 * Return a pattern for these words. Chinese has no spaces, so only Latin letters and digits need a boundary.
 * @param {string[]} words
 */
export function wholeWords(words, flags = "gi") {
  const patterns = words.filter(Boolean).toSorted((a, b) => b.length - a.length).map((word) => word
    .replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")
    .replace(/^(?=\w)/, "(?<![A-Za-z0-9])")
    .replace(/(?<=\w)$/, "(?![A-Za-z0-9])"));
  return new RegExp(`(${patterns.join("|") || "(?!)"})`, flags);
}

/**
 * Return the part of a text around the first of these words, and the words as the text spells them.
 * @param {string} text
 * @param {string[]} words
 * @returns {Pick<Result, "excerpt" | "words">}
 */
export function describe(text, words) {
  const pattern = wholeWords(words);
  const first = text.search(pattern);
  const rest = first > 2 * LEAD_LENGTH ? `…${text.slice(first - LEAD_LENGTH).replace(/^[!-~]{0,20} /, "")}` : text;
  const short = rest.length > EXCERPT_LENGTH ? `${rest.slice(0, EXCERPT_LENGTH).replace(/ [!-~]{0,20}$/, "")}…` : rest;
  return {
    excerpt: short.split(pattern).map((piece, at) => ({ text: piece, isMatch: at % 2 === 1 })),
    words: [...new Set(text.match(pattern))],
  };
}

/**
 * Return a function that finds each page's best section for a query. Rare words and headings count most.
 * @param {import("../alive/search-engine.mjs").SearchData} data
 * @returns {(query: string) => Result[]}
 */
export function createSearch({ sections, stopWords }) {
  // Pairs of characters stand in for Chinese words, which would take a dictionary.
  const pairs = (/** @type {string} */ run) => (/^\w|^.$/.test(run) ? run : [...run.slice(1)].map((next, at) => run[at] + next));
  const texts = sections.map(({ title, text, code }) => [title, text, code].join("\n"));
  return (query) => {
    const runs = query.slice(0, 300).normalize("NFKC").toLowerCase().replace(wholeWords(stopWords.filter((word) => !/^\w/.test(word))), " ");
    const words = [...new Set(runs.match(/\p{Script=Han}+|\w+/gu)?.flatMap(pairs))].filter((word) => !stopWords.includes(word));
    const scores = sections.map(() => 0);
    for (const word of words) {
      const pattern = wholeWords([word]);
      const counts = texts.map((text) => text.match(pattern)?.length ?? 0);
      const rarity = Math.log(1 + sections.length / counts.filter(Boolean).length);
      counts.forEach((count, at) => {
        if (count) scores[at] += rarity * (2 - 1 / count + Number(sections[at].title.search(pattern) >= 0));
      });
    }
    const ranked = [...scores.keys()].filter((at) => scores[at]).sort((a, b) => scores[b] - scores[a]).map((at) => sections[at]);
    const pages = ranked.map(({ page }) => page);
    return ranked.filter(({ page }, at) => pages.indexOf(page) === at)
      .map((section) => ({ ...section, ...describe(section.text || section.code, words), ...(section.isAnswer && { excerpt: [] }) }));
  };
}
