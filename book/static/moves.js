// Follow what has moved from one lesson to another when it was split (book/tools/website/splits.py): links to its
// sections, and the reader's stored work. progress.js, which loads later, moves that work before it reads any.

{
  /**
   * @typedef {object} Split
   * @property {string} from The old lesson.
   * @property {string} to The new lesson.
   * @property {string} review Their chapter's review.
   * @property {string[]} anchors
   * @property {string[]} questions The predictions' names, and the texts under which earlier releases stored them.
   * @property {string[]} places The keys of edits and exercises (cells.js).
   */

  /**
   * @typedef {object} Entry What progress.js stores for a page.
   * @property {Record<string, unknown>} answers
   * @property {string[]} shown
   * @property {string[]} uncovered
   * @property {Record<string, string>} code
   * @property {Record<string, string>} solved
   * @property {boolean} read
   * @property {number} at
   * @property {string[]} [without] The lessons that had been split from this one when the reader read it.
   */

  const shared = /** @type {any} */ (window);
  /** @type {Split[]} */
  const splits = shared.redislabSplits ?? [];

  /**
   * Return the page and the anchor that a link now leads to, or "" if it hasn't moved.
   * @param {string} page
   * @param {string} hash It may end with the rest of a sentence, as in fragments.js.
   */
  function newAddress(page, hash) {
    const anchor = /^#([\w.-]*\w)/.exec(hash)?.[1] ?? "";
    const split = splits.find(({ from, anchors }) => from === page && anchors.includes(anchor));
    return split ? `${split.to}.html#${anchor}` : "";
  }

  /**
   * Move a value, unless the target has one already.
   * @param {Record<string, unknown>} source
   * @param {Record<string, unknown>} target
   * @param {string} key
   */
  function moveValue(source, target, key, newKey = key) {
    if (!Object.hasOwn(source, key)) return;
    target[newKey] ??= source[key];
    delete source[key];
  }

  /** @param {Entry} source @param {Entry} target @param {string} key */
  function movePrediction(source, target, key, newKey = key) {
    moveValue(source.answers, target.answers, key, newKey);
    for (const list of /** @type {const} */ (["shown", "uncovered"])) {
      if (!source[list].includes(key)) continue;
      source[list] = source[list].filter((each) => each !== key);
      if (!target[list].includes(newKey)) target[list].push(newKey);
    }
  }

  /**
   * Move a reader's work from the old lesson's entry to the new one's, in place.
   * @param {Split} split
   * @param {Entry} source
   * @param {Entry} target
   */
  function moveWork({ to, questions, places }, source, target) {
    const before = JSON.stringify(target);
    for (const key of questions) movePrediction(source, target, key);
    for (const place of places) {
      // A tab of the earlier release can still store edits. One whose cell is taken is shown at the lesson's end.
      const isTaken = Object.hasOwn(target.code, place) && target.code[place] !== source.code[place];
      moveValue(source.code, target.code, place, isTaken ? `${source.at} ${place}` : place);
      moveValue(source.solved, target.solved, place);
    }
    // Whoever read the whole lesson has read both halves.
    if (source.read && !source.without?.includes(to)) {
      target.read = true;
      source.without = [...(source.without ?? []), to];
    }
    if (JSON.stringify(target) !== before) target.at ||= source.at;
  }

  /**
   * Bring the stored entries up to date. It changes nothing the second time.
   * @param {(page: string) => Entry} load
   * @param {(page: string, entry: Entry) => void} store
   */
  function moveStoredWork(load, store) {
    for (const split of splits) {
      const [source, target, review] = [split.from, split.to, split.review].map(load);
      moveWork(split, source, target);
      // A review stores a second try under the lesson's name (review.js).
      for (const name of split.questions) movePrediction(review, review, `${split.from} ${name}`, `${split.to} ${name}`);
      // The new lesson comes first, so nothing is lost if the storage is full.
      for (const [page, entry] of /** @type {[string, Entry][]} */ ([[split.to, target], [split.from, source], [split.review, review]])) {
        if (JSON.stringify(entry) !== JSON.stringify(load(page))) store(page, entry);
      }
    }
  }

  /** Mark today's version of a lesson as read. @param {string} page @param {Entry} entry */
  function markRead(page, entry) {
    entry.read = true;
    const without = splits.filter(({ from }) => from === page).map(({ to }) => to);
    if (without.length) entry.without = without;
  }

  shared.redislabMoves = { newAddress, moveStoredWork, markRead };
}
