// All of a reader's work as one file: what goes into it, which files are refused, and how one is merged with the
// work in this browser. The file doesn't name the site's path or an edition, so any copy of the book can load it.
// progress.js has the buttons.

{
  const { tr } = window.redislabI18n;
  const storage = window.redislabStorage;
  const KIND = "redislab progress";
  const FORMAT = 3; // format 1 has no games, and format 2 has one for each incident
  const MEGABYTES_MAX = 20; // several times what a browser stores for a site
  const WINS = "incidents-won"; // stored like a page (incidents.mjs)

  /**
   * @typedef {object} Page What progress.js stores for a page.
   * @property {Record<string, string | number>} answers
   * @property {string[]} shown
   * @property {string[]} uncovered
   * @property {Record<string, string>} code
   * @property {Record<string, string>} solved
   * @property {boolean} read
   * @property {number} at
   * @property {string[]} [without] See moves.js.
   */

  /** @typedef {{name: string, notebook: object, savedAt: number}} Sheet As in sheet-store.mjs. */

  /**
   * @typedef {object} Progress
   * @property {Record<string, Page>} pages
   * @property {Record<string, string>} incidents The best outcome of each.
   * @property {Record<string, Sheet>} sheets
   * @property {Record<string, SavedGame>} games A file has only the list of their links.
   */

  /**
   * @typedef {object} Conflicts
   * @property {string[]} lessons The pages on which a version of some code has gone to the end.
   * @property {string[]} sheets The names that one more saved sheet has now.
   * @property {boolean} hasOtherPredictions Whether any of the file's predictions gave way to this browser's.
   * @property {boolean} hasOtherGames Whether any of the file's games now stands beside one of this browser's.
   */

  /** @typedef {{pages: string, sheets: string, games: string}} Prefixes How this site's storage keys begin. */
  /** @typedef {(value: any) => boolean} Check */

  /** Its message tells the reader why nothing was loaded. */
  class LoadError extends Error {}

  // ---- validation ------------------------------------------------------------------------------

  /** @type {Check} */
  const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);
  /** @type {Check} */
  const isText = (value) => typeof value === "string";
  /** @type {Check} */
  const isTime = (value) => Number.isSafeInteger(value) && value >= 0;
  /** @type {(check: Check) => Check} */
  const listOf = (check) => (value) => Array.isArray(value) && value.every(check);
  /** @type {(check: Check) => Check} */
  const recordOf = (check) => (value) => isObject(value) && Object.values(value).every(check);
  /** @type {(fields: Record<string, Check>) => Check} */
  const shape = (fields) => (value) =>
    isObject(value) && Object.entries(fields).every(([name, check]) => check(value[name]));

  const isPage = shape({
    answers: recordOf((value) => isText(value) || Number.isFinite(value)),
    shown: listOf(isText),
    uncovered: listOf(isText),
    code: recordOf(isText),
    solved: recordOf(isText),
    read: (value) => typeof value === "boolean",
    at: isTime,
    without: (value) => value === undefined || listOf(isText)(value),
  });
  const isCell = shape({ cell_type: isText, source: listOf(isText) });
  const isSheet = shape({
    name: isText,
    notebook: shape({ cells: listOf(isCell) }),
    savedAt: isTime,
  });
  const isProgress = shape({
    format: (value) => [1, 2, FORMAT].includes(value),
    pages: (value) => recordOf(isPage)(value) && !Object.hasOwn(value, WINS),
    incidents: recordOf(isText),
    sheets: recordOf(isSheet),
    games: (value) => value === undefined || recordOf(isText)(value) || listOf(isText)(value),
  });

  /** Return parsed JSON, or undefined. @param {string} text */
  function parse(text) {
    try {
      return JSON.parse(text);
    } catch {
      return undefined;
    }
  }

  /** @param {Progress} progress */
  function fileText(progress) {
    const games = Object.values(progress.games).map(({ link }) => link);
    return `${JSON.stringify({ kind: KIND, format: FORMAT, ...progress, games }, null, 1)}\n`;
  }

  /**
   * Read a saved file. Throws a LoadError.
   * @param {File} file
   * @returns {Promise<Progress>}
   */
  async function readFile(file) {
    const values = { file: file.name, size: Math.ceil(file.size / 1e6), limit: MEGABYTES_MAX };
    if (file.size > MEGABYTES_MAX * 1e6) {
      throw new LoadError(
        tr("{file} is too large: it has {size} MB, and the limit is {limit} MB.", values),
      );
    }
    const content = await file.arrayBuffer().catch(() => {
      throw new LoadError(tr("{file} could not be read. It may be a folder.", values));
    });
    let text;
    try {
      // As a stream, so that a file that ends in the middle of a character counts as incomplete.
      text = new TextDecoder("utf-8", { fatal: true }).decode(content, { stream: true });
    } catch {
      throw new LoadError(
        tr(
          "{file} is not UTF-8 text. If it is from “Save progress”, save it with UTF-8 encoding, and try again.",
          values,
        ),
      );
    }
    const parsed = parse(text);
    const isOurs =
      parsed === undefined ? text.includes(`"${KIND}"`) || !text : parsed?.kind === KIND;
    if (!isOurs) throw new LoadError(tr("{file} is not a file from “Save progress”.", values));
    if (Number.isInteger(parsed?.format) && parsed.format > FORMAT) {
      throw new LoadError(tr("{file} was saved by a newer version of this book.", values));
    }
    const games = isProgress(parsed)
      ? await Promise.all(Object.values(parsed.games ?? []).map(window.redislabGames.fromLink))
      : null;
    if (!games || games.includes(null)) {
      throw new LoadError(tr("{file} is damaged or incomplete. Save it again.", values));
    }
    return { ...parsed, games: { ...games } };
  }

  // ---- merging ---------------------------------------------------------------------------------

  /**
   * Merge two records. `both` decides where both have a value.
   * @template T
   * @param {Record<string, T>} ours
   * @param {Record<string, T>} theirs
   * @param {(ours: T, theirs: T) => T} both
   * @returns {Record<string, T>}
   */
  function mergeRecords(ours, theirs, both) {
    const merged = new Map(Object.entries(ours));
    for (const [key, value] of Object.entries(theirs)) {
      merged.set(key, Object.hasOwn(ours, key) ? both(ours[key], value) : value);
    }
    return Object.fromEntries(merged);
  }

  /**
   * Merge code. If a cell has two versions, it gets that of the page that was worked on last, unless only the other
   * has solved its exercise. What is left goes under a key that no cell has, which cells.js shows at the lesson's end.
   * @param {Page} ours
   * @param {Page} theirs
   */
  function mergeCode(ours, theirs) {
    const [newer, older] = theirs.at > ours.at ? [theirs, ours] : [ours, theirs];
    const code = new Map(Object.entries({ ...older.code, ...newer.code }));
    const solved = new Map(Object.entries({ ...older.solved, ...newer.solved }));
    for (const [place, text] of Object.entries(older.solved)) {
      if (older.code[place] === text && !Object.hasOwn(newer.solved, place)) code.set(place, text);
    }
    const cellOf = (/** @type {string} */ place) => place.replace(/^(\d+ )+/, "");
    for (const side of [newer, older]) {
      const replaced = Object.entries(side.solved).filter(
        ([place, text]) => solved.get(place) !== text,
      );
      for (const [place, text] of [...Object.entries(side.code), ...replaced]) {
        if ([...code].some(([other, kept]) => kept === text && cellOf(other) === cellOf(place)))
          continue;
        let number = 1;
        while (code.has(`${number} ${place}`)) number += 1;
        code.set(`${number} ${place}`, text);
      }
    }
    return { code: Object.fromEntries(code), solved: Object.fromEntries(solved) };
  }

  /** @type {(ours: Page, theirs: Page) => Page} */
  function mergePages(ours, theirs) {
    const [first, ...others] = [ours, theirs].filter(({ read }) => read);
    return {
      answers: mergeRecords(ours.answers, theirs.answers, (lockedIn) => lockedIn),
      shown: [...new Set([...ours.shown, ...theirs.shown])],
      uncovered: [...new Set([...ours.uncovered, ...theirs.uncovered])],
      ...mergeCode(ours, theirs),
      read: Boolean(first),
      at: Math.max(ours.at, theirs.at),
      without: first?.without?.filter((lesson) =>
        others.every(({ without }) => without?.includes(lesson)),
      ),
    };
  }

  /**
   * Merge sheets. Ours may be open, so another version of one becomes a second entry in the list of saved sheets.
   * @param {Record<string, Sheet>} ours
   * @param {Record<string, Sheet>} theirs
   */
  function mergeSheets(ours, theirs) {
    const merged = new Map(Object.entries(ours));
    for (const [key, sheet] of Object.entries(theirs)) {
      const content = JSON.stringify(sheet.notebook);
      if ([...merged.values()].some(({ notebook }) => JSON.stringify(notebook) === content))
        continue;
      let free = key;
      for (let number = 2; merged.has(free); number += 1) free = `${key} ${number}`;
      merged.set(free, sheet);
    }
    return Object.fromEntries(merged);
  }

  /** @type {(ours: Progress, theirs: Progress) => Progress} */
  const merge = (ours, theirs) => ({
    pages: mergeRecords(ours.pages, theirs.pages, mergePages),
    incidents: mergeRecords(ours.incidents, theirs.incidents, (one, other) =>
      other === "resolved" ? other : one,
    ),
    sheets: mergeSheets(ours.sheets, theirs.sheets),
    games: window.redislabGames.merge(ours.games, theirs.games),
  });

  /**
   * Return where the two sides of a merge differed, for the message to the reader.
   * @param {Progress} ours
   * @param {Progress} theirs
   * @param {Progress} merged
   * @returns {Conflicts}
   */
  function conflictsOf(ours, theirs, merged) {
    const shared = Object.keys(theirs.pages).filter((name) => Object.hasOwn(ours.pages, name));
    const hasMovedCode = (/** @type {string} */ name) =>
      Object.entries(merged.pages[name].code).some(([place, text]) =>
        Object.hasOwn(ours.pages[name].code, place)
          ? ours.pages[name].code[place] !== text
          : theirs.pages[name].code[place] !== text,
      );
    const hasOtherAnswer = (/** @type {string} */ name) =>
      Object.entries(theirs.pages[name].answers).some(
        ([question, answer]) => merged.pages[name].answers[question] !== answer,
      );
    const added = Object.entries(merged.sheets)
      .filter(([key]) => !Object.hasOwn(ours.sheets, key))
      .map(([, { name }]) => name);
    const known = new Set(Object.values(ours.sheets).map(({ name }) => name));
    const played = new Set(Object.values(ours.games).map(({ incident }) => incident));
    return {
      lessons: shared.filter(hasMovedCode),
      sheets: [...new Set(added)].filter((name) => known.has(name)),
      hasOtherPredictions: shared.some(hasOtherAnswer),
      hasOtherGames: Object.entries(merged.games).some(
        ([name, { incident }]) => !Object.hasOwn(ours.games, name) && played.has(incident),
      ),
    };
  }

  // ---- storage ---------------------------------------------------------------------------------

  /**
   * Return the work in this browser, including what its storage has refused.
   * @param {Prefixes} prefixes
   * @returns {Progress}
   */
  function fromStorage(prefixes) {
    /** @type {(prefix: string) => [string, any][]} */
    const under = (prefix) =>
      storage.keys(prefix).map((key) => [key.slice(prefix.length), parse(storage.get(key) ?? "")]);
    // Earlier releases stored fewer fields.
    const { empty } = /** @type {any} */ (window).redislabProgress;
    const pages = under(prefixes.pages)
      .filter(([name]) => name !== WINS)
      .map(([name, page]) => [name, { ...empty(), ...page }]);
    const wins = parse(storage.get(prefixes.pages + WINS) ?? "");
    return {
      pages: Object.fromEntries(pages.filter(([, page]) => isPage(page))),
      incidents: recordOf(isText)(wins) ? wins : {},
      sheets: Object.fromEntries(under(prefixes.sheets).filter(([, sheet]) => isSheet(sheet))),
      games: Object.fromEntries(window.redislabGames.all()),
    };
  }

  /** @type {(progress: Progress, prefixes: Prefixes) => Map<string, string>} */
  function toStorage({ pages, incidents, sheets, games }, prefixes) {
    /** @type {(prefix: string, values: object) => [string, string][]} */
    const under = (prefix, values) =>
      Object.entries(values).map(([name, value]) => [prefix + name, JSON.stringify(value)]);
    const wins = Object.keys(incidents).length ? { [WINS]: incidents } : {};
    return new Map([
      ...under(prefixes.pages, { ...pages, ...wins }),
      ...under(prefixes.sheets, sheets),
      ...under(prefixes.games, games),
    ]);
  }

  /**
   * Merge work into this browser's, wholly or not at all. Throws a LoadError.
   * @param {Progress} progress
   * @param {Prefixes} prefixes
   * @returns {{changed: string[], conflicts: Conflicts}} `changed` has storage keys.
   */
  function mergeIntoStorage(progress, prefixes) {
    const ours = fromStorage(prefixes);
    const before = toStorage(ours, prefixes);
    const merged = merge(ours, progress);
    const changes = [...toStorage(merged, prefixes)].filter(
      ([key, text]) => text !== before.get(key),
    );
    try {
      storage.setAll(changes);
    } catch (failure) {
      throw new LoadError(tr("This browser's site storage is full or blocked."), {
        cause: failure,
      });
    }
    return { changed: changes.map(([key]) => key), conflicts: conflictsOf(ours, progress, merged) };
  }

  Object.assign(window, {
    redislabProgressFile: { LoadError, fileText, readFile, merge, fromStorage, mergeIntoStorage },
  });
}
