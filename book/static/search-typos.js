// Correct a typo in a query: a letter too many, too few or wrong, or two letters swapped.

{
  /** @param {string} typed @param {string} word */
  function isOneEditApart(typed, word) {
    let same = 0;
    while (same < typed.length && typed[same] === word[same]) same += 1;
    const [a, b] = [typed.slice(same), word.slice(same)];
    return a.slice(1) === b || a === b.slice(1) || a.slice(1) === b.slice(1) || a === b[1] + b[0] + b.slice(2);
  }

  /**
   * Replace each word that finds nothing with the first similar word of the book, if there is one.
   * @param {string} query
   * @param {string[]} words The most frequent first.
   * @param {(word: string) => boolean} isFound
   */
  const correctTypos = (query, words, isFound) => query.replace(/\b[a-z]{4,}\b/gi, (typed) => {
    const lower = typed.toLowerCase();
    if (words.includes(lower) || isFound(lower)) return typed;
    return words.find((word) => isOneEditApart(lower, word)) ?? typed;
  });

  Object.assign(globalThis, { redislabCorrectTypos: correctTypos });
}
