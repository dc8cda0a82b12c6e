// Find the sections that answer a query, in the data of book/tools/website/search_index.py. No DOM is needed.
// MiniSearch scores each part of a query in each section. The pages are ranked by their best section, and by how much
// the rest of the page says on the subject.

import MiniSearch from "minisearch";
// @ts-ignore The type check finds packages by their path, so it misses what `exports` declares.
import SearchableMap from "minisearch/SearchableMap";
import { stemmer } from "stemmer";

/** @typedef {{page: string, anchor: string, pageTitle: string, title: string, text: string, terms: string, code: string, isAnswer?: boolean}} Section */
/** @typedef {{stopWords: string[], synonyms: string[][], english: Record<string, string>}} WordLists */
/** @typedef {WordLists & {sections: Section[]}} SearchData */
/** @typedef {{text: string, isMatch: boolean}} Piece */
/** @typedef {{typed: string, word: string}} Correction A word that the book doesn't have, and the one searched instead. */
/** @typedef {{page: string, anchor: string, pageTitle: string, title: string, excerpt: Piece[], words: string[], corrections?: Correction[]}} Result */
/** @typedef {{term: string, word?: string, start: number, end: number}} Token */
/** @typedef {{terms: string[], weight: number}} Form One way to write something. A section needs all of its terms. */
/** @typedef {{forms: Form[], weight: number, correction?: Correction}} Concept A part of a query. */

const BOOSTS = { title: 2, pageTitle: 1, terms: 1.5, text: 1, code: 0.4 };
const BM25 = { k: 1.2, b: 0.5, d: 0.5 };
const LESSON_WEIGHT = 1.3;
const PAGE_BM25 = { k: 8, b: 0.75 };
const PAGE_EVIDENCE = 7;
const PHRASE_BONUS = 0.5;
const PHRASE_GAP = 8; // characters between two English words, which leaves room for "to the"
const STEM_WEIGHT = 0.6;
const SYNONYM_WEIGHT = 0.7;
const PREFIX_WEIGHT = 0.6;
const MINOR_WEIGHT = 0.3;
const MAX_QUERY_LENGTH = 300;
const MAX_CONCEPTS = 32;
const MAX_COMPLETIONS = 8;
const MAX_RESULTS = 30;
const EXCERPT_LENGTH = 220;
const LEAD_LENGTH = 50; // characters before an excerpt's first match

const HAN = /^[\u3400-\u9fff]/;
// A run of Chinese characters, "I/O", "16,384", or a word, which may be a name such as min-replicas-to-write.
const WORD = /[\u3400-\u9fff]+|\b[a-z]\/[a-z]\b|\d+(?:,\d{3})+\b|\d+(?:\.\d+)+|[a-z\d\u00c0-\u024f]+(?:[-_'’][a-z\d\u00c0-\u024f]+)*/gi;
const SPELLED = /^[a-z-]{5,30}$/; // a word that is checked for typos
const PREFIXES = ["un", "non", "de", "dis", "mis", "re", "pre", "sub"];
const ROOT_MIN = 4; // letters; a shorter word is inside many typos by chance, as "ids" is in "reids"

const isCapitals = (/** @type {string} */ word) => /^[A-Z]{2,}$/.test(word);
const plain = (/** @type {string} */ word) => word.toLowerCase().replace(/['’]s$|['’,/]/g, "");
const sum = (/** @type {number[]} */ numbers) => numbers.reduce((total, each) => total + each, 0);
const isReference = (/** @type {string} */ page) => /^book\/api(-|$)/.test(page);

/**
 * Return the term of an English word. A word in capitals stays as it is, so that MOVED is not a form of "move".
 * @param {string} word
 */
const termOf = (word) => (isCapitals(word) ? word : stemmer(plain(word).replaceAll("_", "-")));

/**
 * Return the term that tells a word from the others of its stem, such as "monitoring" from "monitor". A plural is the
 * same word.
 * @param {string} word
 */
const exactTerm = (word) => `=${plain(word).replaceAll("_", "-").replace(/ies$/, "y").replace(/(?<=ss|x|sh)es$|(?<!s)s$/, "")}`;

/**
 * Spell Chinese characters with a small alphabet. MiniSearch's tree scans a node's children one by one, which is slow
 * if there are thousands.
 * @param {string} characters
 */
const hanTerm = (characters) => `#${characters.charCodeAt(0).toString(16)}${characters[1]?.charCodeAt(0).toString(16) ?? ""}`;

/**
 * Split a text into terms. A name also yields its parts. Chinese yields each character and each pair of neighbors,
 * because a dictionary would split the same word differently in a page and in a query.
 * @param {string} text
 * @param {(word: string) => string} termOfWord
 */
function tokenize(text, termOfWord) {
  /** @type {Token[]} */
  const tokens = [];
  for (const { 0: word, index: start } of text.matchAll(WORD)) {
    if (HAN.test(word)) {
      for (let at = 0; at < word.length; at++) {
        tokens.push({ term: hanTerm(word[at]), start: start + at, end: start + at + 1 });
        if (at + 1 < word.length) tokens.push({ term: hanTerm(word.slice(at, at + 2)), start: start + at, end: start + at + 2 });
      }
      continue;
    }
    const end = start + word.length;
    tokens.push({ term: termOfWord(word), word, start, end });
    if (/[-_]/.test(word)) for (const part of word.split(/[-_]/)) tokens.push({ term: termOfWord(part), word: part, start, end });
  }
  return tokens;
}

/**
 * Return the overlapping pairs of a run of Chinese characters, or its only character.
 * @param {string} run
 */
const pairsOf = (run) => (run.length > 1 ? [...run.slice(1)].map((last, at) => hanTerm(run[at] + last)) : [hanTerm(run)]);

/**
 * Split a text into English words and single Chinese characters.
 * @param {string} text
 */
const unitsOf = (text) => (text.match(WORD) ?? []).flatMap((word) => (HAN.test(word) ? [...word] : [word]));

/** @param {string[]} units */
const keyOf = (units) => units.map((unit) => stemmer(plain(unit))).join(" ");

/**
 * Return a function that splits a query into the names in the word lists, other words, and other runs of Chinese.
 * @param {WordLists} lists
 */
function createSplitter({ stopWords, synonyms, english }) {
  const stops = new Set(stopWords);
  /** @type {Map<string, string[]>} */
  const names = new Map(stopWords.filter((word) => HAN.test(word)).map((word) => [keyOf(unitsOf(word)), []]));
  for (const group of [...synonyms, ...Object.entries(english)]) {
    for (const key of group.map((name) => keyOf(unitsOf(name)))) names.set(key, [...new Set([...names.get(key) ?? [], ...group])]);
  }
  const longest = Math.max(1, ...[...names.keys()].map((key) => key.split(" ").length));

  return (/** @type {string} */ query) => {
    /** @type {{text: string, names: string[], isStop: boolean}[]} */
    const parts = [];
    const units = unitsOf(query);
    const keys = units.map((unit) => keyOf([unit]));
    for (let at = 0, length; at < units.length; at += length) {
      length = Math.min(longest, units.length - at);
      while (length > 1 && !names.has(keys.slice(at, at + length).join(" "))) length--;
      const text = units.slice(at, at + length).join(HAN.test(units[at]) ? "" : " ");
      const part = { text, names: names.get(keys.slice(at, at + length).join(" ")) ?? [], isStop: stops.has(plain(text)) };
      const last = parts.at(-1);
      if (last && [last, part].every((each) => HAN.test(each.text) && !each.isStop && !each.names.length)) last.text += text;
      else parts.push(part);
    }
    return parts;
  };
}

/** @param {string} query */
const normalize = (query) => query.slice(0, MAX_QUERY_LENGTH).normalize("NFKC").slice(0, MAX_QUERY_LENGTH);

/**
 * Translate the terms in a query, for the language switch. A query without any stays as it was typed.
 * @param {WordLists} data
 * @param {string} query
 */
export function inEnglish(data, query) {
  const english = new Map(Object.entries(data.english));
  const parts = createSplitter(data)(normalize(query)).filter(({ isStop }) => !isStop);
  const translated = parts.map(({ text, names }) => (/[\u3400-\u9fff]/.test(text)
    ? english.get(text) ?? names.map((name) => english.get(name)).find(Boolean) ?? names.find((name) => /^[ -~]+$/.test(name)) ?? ""
    : text));
  return translated.some((text, at) => text && text !== parts[at].text) ? translated.filter(Boolean).join(" ") : query;
}

/**
 * Return the places of these terms in a text, with overlapping ones joined.
 * @param {string} text
 * @param {Map<string, number>} weights
 * @param {(word: string) => string} termOfWord
 */
function findTerms(text, weights, termOfWord) {
  const tokens = tokenize(text, termOfWord).filter(({ term }) => weights.has(term));
  /** @type {{start: number, end: number}[]} */
  const places = [];
  for (const { start, end } of tokens) {
    const last = places.at(-1);
    if (last && start <= last.end) last.end = Math.max(last.end, end);
    else places.push({ start, end });
  }
  return { text, tokens, places };
}

/**
 * Return the stretch of a section that has the most of a query, and the section's words that match. A folded answer
 * can be found, but isn't shown.
 * @param {Section} section
 * @param {Map<string, number>} weights The weight of each of the query's terms.
 * @param {(word: string) => string} termOfWord
 */
function describe(section, weights, termOfWord) {
  const [title, prose, code] = [section.title, section.text, section.code].map((text) => findTerms(text, weights, termOfWord));
  const words = [...new Set([title, prose, code].flatMap(({ text, places }) => places.map(({ start, end }) => text.slice(start, end))))];
  if (section.isAnswer) return { words, excerpt: [] };
  const { text, tokens, places } = prose.text && (prose.places.length || title.places.length || !code.places.length) ? prose : code;
  const length = /[\u3400-\u9fff]/.test(text) ? EXCERPT_LENGTH / 2 : EXCERPT_LENGTH;
  const lead = (LEAD_LENGTH * length) / EXCERPT_LENGTH;

  const scores = tokens.map(({ start }, at) => {
    const near = tokens.slice(at, at + 30).filter(({ end }) => end <= start + length - lead);
    return sum([...new Set(near.map(({ term }) => term))].map((term) => weights.get(term) ?? 0));
  });
  const first = tokens[scores.indexOf(Math.max(...scores))]?.start ?? 0;
  const sentence = [...text.slice(0, first).matchAll(/[.?!] |[。？！\n]/g)].map((end) => end.index + end[0].length).at(-1) ?? 0;
  const isInWord = (/** @type {number} */ at) => /^[!-~]{2}$/.test(text.slice(at - 1, at + 1)) || places.some(({ start, end }) => start < at && at < end);
  let from = first - sentence <= 2 * lead ? sentence : first - lead;
  while (from < first && isInWord(from)) from++;
  let to = Math.min(text.length, Math.max(from + length, first + length - lead));
  while (to < text.length && to < from + 2 * length && isInWord(to)) to++;

  /** @type {Piece[]} */
  const excerpt = [];
  let [at, before] = [from, from === sentence ? "" : "…"];
  for (const { start, end } of places.filter((place) => place.start >= from && place.end <= to)) {
    excerpt.push({ text: before + text.slice(at, start), isMatch: false }, { text: text.slice(start, end), isMatch: true });
    [at, before] = [end, ""];
  }
  excerpt.push({ text: before + text.slice(at, to) + (to < text.length ? "…" : ""), isMatch: false });
  return { words, excerpt: excerpt.filter((piece) => piece.text).map((piece) => ({ ...piece, text: piece.text.replaceAll("\n", " ") })) };
}

/**
 * Index the sections, and return the function that searches them. It gives one result for each page, the best first.
 * @param {SearchData} data
 * @returns {(query: string) => Result[]}
 */
export function createSearch(data) {
  const { sections } = data;
  const split = createSplitter(data);
  const stops = new Set(data.stopWords);
  /** @type {Map<string, string>} Each word of the book, and its term. */
  const bookWords = new Map();
  /** @type {Map<string, number>} How often each term occurs. */
  const counts = new Map();
  const termOfWord = (/** @type {string} */ word) => {
    let term = bookWords.get(word);
    if (term === undefined) bookWords.set(word, term = stops.has(plain(word)) && !isCapitals(word) ? "" : termOf(word));
    return term;
  };
  /** @type {Map<string, {counts: Map<string, number>, length: number}>} The same for each page. */
  const wholePages = new Map(sections.map(({ page }) => [page, { counts: new Map(), length: 0 }]));
  let [current] = wholePages.values();
  /** @type {Map<string, string[]>} The terms under which each word is indexed. */
  const indexed = new Map();
  const index = new MiniSearch({
    fields: Object.keys(BOOSTS),
    tokenize: (text) => tokenize(text, termOfWord).filter(({ term }) => term).map(({ term, word }) => word ?? term),
    processTerm: (word) => {
      let terms = indexed.get(word);
      if (!terms) indexed.set(word, terms = word.startsWith("#") || isCapitals(word) ? [word] : [termOfWord(word), exactTerm(word)]);
      for (const term of terms) for (const each of [counts, current.counts]) each.set(term, (each.get(term) ?? 0) + 1);
      current.length++;
      return terms;
    },
    searchOptions: { boost: BOOSTS, bm25: BM25, combineWith: "AND", tokenize: (text) => text.split(" "), processTerm: (term) => term },
  });
  sections.forEach((section, id) => {
    current = wholePages.get(section.page) ?? current;
    index.add({ ...section, id });
  });
  const meanLength = sum([...wholePages.values()].map(({ length }) => length)) / wholePages.size;
  /** @type {SearchableMap<string>} The same words in lowercase, for typos and completions. */
  const spellings = new SearchableMap();
  for (const [word, term] of bookWords) if (term) spellings.set(plain(word), term);

  const count = (/** @type {string} */ term) => counts.get(term) ?? 0;
  const rarity = (/** @type {number} */ found) => Math.log(1 + (sections.length - found + 0.5) / (found + 0.5));
  /** @type {(term: string, weight?: number) => Form} */
  const form = (term, weight = 1) => ({ terms: [term], weight });

  /**
   * Return the forms of a word that the book has. One in capitals has no others.
   * @param {string} word
   */
  function knownForms(word) {
    if (isCapitals(word) && count(word)) return [form(word)];
    const [stem, capitals] = [termOf(plain(word)), plain(word).toUpperCase()];
    const forms = [form(stem), form(capitals, count(stem) > count(capitals) ? MINOR_WEIGHT : 1)];
    return forms.filter(({ terms }) => count(terms[0]));
  }

  /**
   * Return the known forms of a query's word. If the book has it as it was typed, the rest of its stem counts less.
   * @param {string} word
   */
  function typedForms(word) {
    const [stem, exact] = [termOf(plain(word)), exactTerm(word)];
    const hasBoth = count(exact) > 0 && count(exact) < count(stem);
    return knownForms(word).flatMap((each) => (hasBoth && each.terms[0] === stem ? [form(exact), form(stem, STEM_WEIGHT)] : each));
  }

  /**
   * Return the terms of the book's words that a word is built from: "lock" for "unlock", or both halves of "failback". Such a
   * word is no typo, however close it is to "unblock" or "fallback".
   * @param {string} word
   */
  function rootsOf(word) {
    if (!SPELLED.test(word)) return undefined;
    for (let at = 1; at <= word.length - ROOT_MIN; at++) {
      const [head, tail] = [word.slice(0, at), word.slice(at)];
      if (PREFIXES.includes(head) && knownForms(tail).length) return termsOf(tail);
      // Stems would be too loose here, and take "verifiaction" for two words.
      if (at >= ROOT_MIN && spellings.has(head) && spellings.has(tail)) return [head, tail].flatMap(termsOf);
    }
    return undefined;
  }

  /**
   * Return the most common among the book's words that are closest to a misspelled one.
   * @param {string} word
   */
  function corrected(word) {
    if (!SPELLED.test(word)) return undefined;
    const swaps = [...word.slice(1)].map((next, at) => word.slice(0, at) + next + word[at] + word.slice(at + 2));
    const close = [...spellings.fuzzyGet(word, word.length > 7 ? 2 : 1)].map(([other, [term, distance]]) => ({ other, term, distance }));
    for (const other of swaps) if (spellings.has(other)) close.push({ other, term: spellings.get(other) ?? "", distance: 1 });
    const [best] = close.sort((a, b) => a.distance - b.distance || count(b.term) - count(a.term));
    return best?.other;
  }

  /**
   * Return the most common words that begin like this.
   * @param {string} prefix
   */
  const completions = (prefix) => [...new Set(spellings.atPrefix(prefix).values())]
    .sort((a, b) => count(b) - count(a)).slice(0, MAX_COMPLETIONS).map((term) => form(term, PREFIX_WEIGHT));

  /**
   * Return the parts of a run of Chinese. A pair that is rarer than its neighbors probably spans two words.
   * @param {string} run
   * @returns {Concept[]}
   */
  function hanConcepts(run) {
    const pairs = run.length > 1 ? pairsOf(run) : [];
    const seen = pairs.map(count);
    const weights = seen.map((own, at) => (own && (own <= Math.min(seen[at - 1], seen[at + 1]) || 10 * own < Math.max(seen[at - 1] ?? 0, seen[at + 1] ?? 0)) ? MINOR_WEIGHT : Number(own > 0)));
    const singles = [...run].filter((_, at) => weights[at - 1] !== 1 && weights[at] !== 1);
    return [
      ...pairs.map((pair, at) => ({ forms: [form(pair)], weight: weights[at] })),
      ...singles.map((single) => ({ forms: [form(hanTerm(single))], weight: 0.5 })),
    ].filter(({ weight }) => weight);
  }

  /** @param {string} name */
  const termsOf = (name) => (name.match(WORD) ?? []).filter((word) => !stops.has(word))
    .flatMap((word) => (HAN.test(word) ? pairsOf(word) : knownForms(word).sort((a, b) => count(b.terms[0]) - count(a.terms[0]))[0]?.terms ?? word));

  /**
   * Return what a query asks for.
   * @param {string} query
   * @returns {Concept[]}
   */
  function parse(query) {
    const typed = split(query);
    const isShouted = !/[a-z]/.test(query) && typed.filter(({ isStop, text }) => isStop && !HAN.test(text)).length > 1;
    const parts = isShouted ? split(query.toLowerCase()) : typed;
    return parts.flatMap(({ text, names, isStop }, at) => {
      const isLast = at === parts.length - 1 && /[\w-]$/.test(query);
      if (isStop && !(isCapitals(text) && count(text))) {
        return isLast && !at && text.length > 1 ? [{ forms: [...knownForms(text), ...completions(plain(text))], weight: 1 }] : [];
      }
      // A command such as SYNC or EXPIRE doesn't have the ordinary word's synonyms.
      const synonyms = isCapitals(text) && count(text) && count(termOf(plain(text))) > count(text) ? [] : names.map((name) => ({ terms: termsOf(name), weight: SYNONYM_WEIGHT }));
      if (HAN.test(text) && !names.length) return hanConcepts(text);
      if (HAN.test(text) || text.includes(" ")) {
        const terms = termsOf(text);
        const words = terms.length > 1 ? terms : []; // a section with only some of them still counts a little
        return [{ forms: [{ terms, weight: 1 }, ...synonyms], weight: Math.sqrt(terms.length) }, ...words.map((term) => ({ forms: [form(term)], weight: MINOR_WEIGHT / 2 }))];
      }
      const forms = [...typedForms(text), ...synonyms];
      if (isLast && !spellings.has(plain(text))) forms.push(...completions(plain(text)));
      // The parts of a name in camel case are handled below.
      const roots = forms.length || /[a-z][A-Z]/.test(text) ? undefined : rootsOf(plain(text));
      if (roots) forms.push({ terms: roots, weight: STEM_WEIGHT });
      const word = forms.length ? undefined : corrected(plain(text));
      if (word) forms.push(...typedForms(word));
      const correction = word ? { typed: text, word } : undefined;
      // "back up" is also "backup".
      for (const [left, right] of [[parts[at - 1], parts[at]], [parts[at], parts[at + 1]]]) {
        const joined = left && right && plain(left.text + right.text);
        if (joined && spellings.has(joined)) forms.push(...knownForms(joined));
      }
      // An unknown name in camel case is read as words only if nothing else was typed.
      const pieces = text.split(forms.length || parts.length > 1 ? /[-_]/ : /[-_]|(?<=[a-z])(?=[A-Z])/).filter((piece) => !stops.has(piece)).map(knownForms);
      if (pieces.length < 2) return [{ forms, weight: 1, correction }];
      if (forms.length) return [{ forms: [...forms, { terms: pieces.flatMap((each) => each[0]?.terms ?? []), weight: MINOR_WEIGHT }], weight: 1, correction }];
      // The parts of an unknown identifier say nothing about it, but "read-replica" is two words.
      return text.includes("_") ? [] : pieces.map((each) => ({ forms: each, weight: 1 }));
    }).slice(0, MAX_CONCEPTS);
  }

  /**
   * Score a concept in the sections that have it. A rare form counts no more than a common one.
   * @param {Concept} concept
   */
  function lookUp({ forms, weight, correction }) {
    const found = forms.filter(({ terms }) => terms.length).map((each) => ({ ...each, hits: index.search(each.terms.join(" ")) }));
    const importance = weight * rarity(new Set(found.flatMap(({ hits }) => hits.map(({ id }) => id))).size);
    /** @type {Map<number, number>} */
    const scores = new Map();
    for (const each of found) {
      // MiniSearch adds up the terms' scores, and multiplies by their number.
      const scale = (importance * each.weight) / rarity(each.hits.length) / new Set(each.terms).size ** 2;
      for (const { id, score } of each.hits) scores.set(id, Math.max(scores.get(id) ?? 0, score * scale));
    }
    return { scores, importance, correction, forms: found, terms: forms.flatMap(({ terms }) => terms) };
  }

  /**
   * Return how much a page is about a concept, from 0 to 1. This is BM25's term frequency, for the page as a whole.
   * @param {string} name
   * @param {Form[]} forms
   */
  function pageShare(name, forms) {
    const page = wholePages.get(name) ?? current;
    // A word as it was typed is also counted with its stem.
    const mentions = sum(forms.map(({ terms, weight }) => (terms[0].startsWith("=") ? weight - STEM_WEIGHT : weight)
      * Math.min(...terms.map((term) => page.counts.get(term) ?? 0))));
    return mentions / (mentions + PAGE_BM25.k * (1 - PAGE_BM25.b + (PAGE_BM25.b * page.length) / meanLength));
  }

  /**
   * Return the share of a query's neighboring concepts that are also neighbors in a section.
   * @param {Section} section
   * @param {{terms: string[]}[]} concepts
   */
  function phraseShare(section, concepts) {
    if (concepts.length < 2) return 0;
    const tokens = tokenize(section.title + " ".repeat(PHRASE_GAP + 1) + section.text, termOfWord);
    /** @type {(a: Token, b: Token) => boolean} */
    const follows = (a, b) => b.start >= a.start && b.start - a.end <= (a.term.startsWith("#") ? 1 : PHRASE_GAP);
    const places = concepts.map(({ terms }) => tokens.filter(({ term }) => terms.includes(term)));
    return places.slice(1).filter((next, at) => places[at].some((a) => next.some((b) => follows(a, b)))).length / (concepts.length - 1);
  }

  return (query) => {
    const typed = normalize(query);
    // Unlike "failover", a name such as SentinelLab or wait_until asks for its entry in the API reference.
    const apiName = /[a-z][A-Z]|\w[._]\w/.test(typed) ? `.${typed.trim()}` : undefined;
    const all = parse(typed).map(lookUp);
    const concepts = all.filter(({ scores }) => scores.size);
    if (2 * concepts.length < all.length) return [];
    const total = sum(concepts.map(({ importance }) => importance));
    /** @param {number[]} scores One for each concept. Having most of them beats repeating one. */
    const combine = (scores) => sum(scores) * Math.sqrt(sum(concepts.map(({ importance }, at) => (scores[at] ? importance : 0))) / total);

    /** @type {Map<string, {id: number, scores: number[], score: number}[]>} */
    const pages = new Map();
    for (const id of new Set(concepts.flatMap(({ scores }) => [...scores.keys()]))) {
      const scores = concepts.map((concept) => concept.scores.get(id) ?? 0);
      if (!pages.has(sections[id].page)) pages.set(sections[id].page, []);
      pages.get(sections[id].page)?.push({ id, scores, score: combine(scores) });
    }
    const byScore = (/** @type {{score: number}} */ a, /** @type {{score: number}} */ b) => b.score - a.score;
    const ranked = [...pages].map(([page, hits]) => {
      hits.sort(byScore);
      const entry = apiName && isReference(page) && hits.find(({ id }) => sections[id].anchor.endsWith(apiName));
      if (entry) return { section: sections[entry.id], score: Number.MAX_VALUE };
      const [best] = hits.slice(0, 3)
        .map((hit) => ({ ...hit, score: hit.score * (1 + PHRASE_BONUS * phraseShare(sections[hit.id], concepts)) })).sort(byScore);
      const evidence = combine(concepts.map(({ forms, importance }, at) => (hits.some(({ scores }) => scores[at]) ? importance * pageShare(page, forms) : 0)));
      const weight = isReference(page) ? MINOR_WEIGHT : page.startsWith("notebooks/") ? LESSON_WEIGHT : 1;
      return { section: sections[best.id], score: weight * (best.score + PAGE_EVIDENCE * evidence) };
    });
    const weights = new Map(concepts.flatMap(({ terms, importance }) => terms.map((term) => [term, importance])));
    const corrections = concepts.flatMap(({ correction }) => correction ?? []);
    return ranked.sort(byScore).slice(0, MAX_RESULTS).map(({ section }) => {
      const { page, anchor, pageTitle, title } = section;
      return { page, anchor, pageTitle, title, corrections, ...describe(section, weights, termOfWord) };
    });
  };
}
