// Recognize a pasted error message. Different messages share most of their words, so this compares runs of words with
// the messages of book/errors.md, and prefers no entry to a wrong one.

{
  /** @typedef {{title: string, messages: string[], isLog: boolean, isSetup: boolean}} Section */
  /** @typedef {{text: string, clauses: string[][], isQuestion: boolean}} Query */

  const CODE = /^[A-Z]{3,}(?= )/;
  const PLACEHOLDER = /<[^<>]+>/;
  const RUN_MIN = 7; // words in a row that identify a message, even if the rest differs
  const PIECE_MIN = 4; // words that identify a message, if the query says nothing else
  const QUESTION_MIN = 5; // words of a message that a question doesn't contain by chance
  const WHOLE_SCORE = 2; // a whole message says more than the beginning of a longer one
  const REPLY_SCORE = 50; // a server's ERR reply says more than the client's exception around it
  const CODE_SCORE = 100; // and so does a code of its own
  const LOG_SCORE = 200; // a whole log line says more than the reply or the reason in it
  const HEADING_SCORE = 300; // the heading of a configuration error says more than the warnings before it
  const SETUP_SCORE = 400; // and the reason for a failed start says the most
  const CONFIG_HEADING = /FATAL CONFIG FILE ERROR/;
  /** @type {Record<string, string>} redis-py's classes that aren't named after their codes. */
  const CLASS_CODES = { Response: "ERR", OutOfMemory: "OOM", BusyLoading: "LOADING", NoPermission: "NOPERM", ClusterCrossSlot: "CROSSSLOT" };
  /** Windows words a socket's errors in its own way, and in the user's language. The page has those of Linux. */
  const WINDOWS_WORDINGS = {
    "Connection reset by peer": /forcibly closed by the remote host|aborted by the software in your host|远程主机强迫关闭|主机中的软件中止/g,
    "Connection refused": /target machine actively refused it|目标计算机积极拒绝/g,
    "connect ETIMEDOUT": /connected party did not properly respond|连接方在一段时间后没有正确答复/g,
  };
  const QUESTION = /^(how|why|what|what's|when|which|where|who|can|could(?! not)|should|is|are|do|does|will|i|my)\s/i;
  /** What ends a clause: punctuation, a value such as an address or a path, a stack trace, or another script. */
  const CLAUSE_END = /(?<!\S)(?:\/|\S*(?:\d|\w\.\w))\S*|\bat (?=\S+\.\w)|Caused by|Redis |Valkey |[^\w\s'/-]|\B'|'\B/;
  /** What programs print around a message. */
  const FRAMES = [
    /\w(Error|Exception)(:|\(["'])|\w\.\w+(Error|Exception)\b|Traceback \(/,
    /\(error\)|\[(ERR|ERROR|WARNING|Errno \d+)\]|\*\*\* |\bERR \S+ \S/,
    /^(error|fatal|panic|warning|bash|zsh|redis|nutcracker): \S/i,
    /\d\d:\d\d:\d\d\S* /,
    /^[+-][a-z-]+ (master|slave|sentinel) \S+ \S*\d/,
  ];
  /** How a message without a frame begins: with a server's code, or with a failure. */
  const OPENING = /^(-[A-Z]{3,}|(NO|WRONG|BUSY)[A-Z]{4,}|WARNING|Can't|Cannot|Could not|Error|Failed|Fatal|Invalid|Unable to|Unexpected|Unknown|Unrecognized)( \S+){3}/;

  const TRACEBACK = /Traceback \(most recent call last\)|File "[^"]+", line \d|\bat [\w$.<>/]+ ?\(\S+:\d+\)/;
  /** The name of an exception before its message, or at the very end. A search field has no line breaks to go by. */
  const EXCEPTION = /(?<![\w.])(?:(?:\w+\.)+[A-Z]\w*|[A-Z]\w*(?:Error|Exception|Interrupt|Exit|Timeout))(?=: |$)/g;

  /** @param {string} text Redis's mark before a line of its configuration counts as a word, and so does port 0. */
  const wordsOf = (text) => [...text.toLowerCase().match(/[a-z]+|>>>(?= ')|(?<=(?:^| )[\w.-]*):0(?![.:]?\w)/g) ?? []];

  /**
   * Put back the code that redis-py has replaced with a class, as in ReadOnlyError, or has left out.
   * @param {string} query
   */
  const withCodes = (query) => query
    .replace(/(^|ResponseError\W+)(?=\d+ \S*:\d+)/, "MOVED ")
    .replace(/\b([A-Z][A-Za-z]+)Error\b/g, (_, name) => ` ${CLASS_CODES[name] ?? name.toUpperCase()}`);

  /**
   * Reword a query as the page would have it. Only curl writes "port" after a host, so its name may be left out.
   * @param {string} query
   */
  const inPageWording = (query) => Object.entries(WINDOWS_WORDINGS)
    .reduce((text, [wording, pattern]) => text.replace(pattern, `: ${wording}.`), withCodes(query))
    .replace(/(?=Failed to connect to \S+ port \d)/i, "curl: ");

  /**
   * Return the longest run of these words that a text contains.
   * @param {string[]} words
   * @param {string} text Words, each with a space on both sides.
   */
  function longestRun(words, text) {
    let run = words.slice(0, 0);
    for (let start = 0; start + run.length < words.length;) {
      const longer = words.slice(start, start + run.length + 1);
      if (text.includes(` ${longer.join(" ")} `)) run = longer;
      else start += 1;
    }
    return run;
  }

  /** @param {string[]} words */
  const spaced = (words) => ` ${words.join(" ")} `;

  /** @param {string} message Returns the words between its placeholders. */
  const partsOf = (message) => message.split(PLACEHOLDER).map(wordsOf);

  /**
   * Tell whether a query has all parts of a message, in their order.
   * @param {string[][]} parts
   * @param {Query} query
   */
  function hasAll(parts, { text, clauses }) {
    const words = parts.flat();
    // Other messages use such short ones in passing, as in "Unexpected EOF reading RDB file".
    if (words.length === 1) return clauses.some((clause) => spaced(clause) === spaced(words));
    if (words.length === 2 && parts.length === 1) return clauses.some((clause) => spaced(clause).endsWith(spaced(words)));
    return new RegExp(parts.filter((part) => part.length).map((part) => ` ${part.join(" ")}(?= )`).join(".*")).test(text);
  }

  /**
   * Tell whether a query is nothing but a piece of a message, such as its first half or ECONNRESET.
   * @param {string[][]} parts
   * @param {Query} query
   */
  function isPiece(parts, { text, clauses }) {
    const isInside = (/** @type {string} */ piece) => parts.some((part) => spaced(part).includes(piece));
    if (/^ e(conn|host|timed)\w+ $/.test(text)) return isInside(text);
    if (parts.some((part) => part.length === PIECE_MIN - 1 && spaced(part) === text)) return true;
    return clauses.flat().length >= PIECE_MIN && clauses.every((clause) => !clause.length || isInside(spaced(clause)));
  }

  /**
   * Return the words of a message that a query quotes, or none if they could be a coincidence.
   * @param {string} message
   * @param {Query} query
   */
  function quoted(message, query) {
    const [whole, bare] = [message, message.replace(CODE, "")].map(partsOf);
    if (!bare.flat().length) return [];
    const label = wordsOf(message.split(": ")[0]); // such as "Next failover delay"
    if (label.length === PIECE_MIN - 1 && spaced(label) === query.text) return label;
    const runs = whole.map((part) => longestRun(part, query.text));
    const isQuoted = hasAll(whole, query) || (bare.flat().length > 1 && hasAll(bare, query))
      || runs.some((run) => run.length >= RUN_MIN) || isPiece(whole, query);
    return isQuoted && (!query.isQuestion || runs.flat().length >= QUESTION_MIN) ? runs.flat() : [];
  }

  /** @type {(message: string, query: Query) => boolean} */
  const isWhole = (message, query) => quoted(message, query).length === partsOf(message).flat().length;

  /**
   * Tell whether a query looks like a pasted message or log line, rather than a question or a term.
   * @param {string} pasted
   */
  function looksLikeError(pasted) {
    const query = pasted.normalize("NFKC").trim();
    return FRAMES.some((frame) => frame.test(query)) || (OPENING.test(query) && !/\?$|\b(I|my)\b/.test(query));
  }

  /**
   * Return the last line of a traceback, which says what went wrong. Any other query stays as it is.
   * @param {string} pasted
   */
  function lastLine(pasted) {
    const query = pasted.trim();
    const last = TRACEBACK.test(query) && [...query.matchAll(EXCEPTION)].at(-1);
    return last ? query.slice(last.index).split(/\sat \S+ ?\(/)[0].trim() : pasted; // Java and Node.js list the calls after it
  }

  /**
   * Return what a section scores if a text has one of its lines in full.
   * @param {Section} section
   * @param {string} line
   */
  function wholeLineScore({ messages, isLog, isSetup }, line) {
    if (isSetup) return CONFIG_HEADING.test(messages[0]) ? HEADING_SCORE : SETUP_SCORE;
    if (isLog) return LOG_SCORE;
    if (line.endsWith(":0")) return CODE_SCORE; // port 0 says more than the redirect or the refusal that names it
    return line.startsWith("ERR ") ? REPLY_SCORE : WHOLE_SCORE;
  }

  /**
   * Return the sections that a query quotes or names, best first. `words` is what to look for on other pages, and is
   * empty unless the query is a pasted message.
   * @template {Section} T
   * @param {T[]} sections
   * @param {string} pasted
   */
  function findErrors(sections, pasted) {
    const typed = inPageWording(pasted.normalize("NFKC").trim());
    const isError = looksLikeError(pasted);
    const clauses = typed.split(CLAUSE_END);
    const query = { text: spaced(wordsOf(typed)), clauses: clauses.map(wordsOf), isQuestion: !isError && QUESTION.test(typed) };
    // A reply begins with its code. Elsewhere in a message, it's just a word, as in "Short read or OOM loading DB".
    const codes = new Set(clauses.map((clause) => clause.match(/^[\s-]*([A-Z]{3,})\b/)?.[1]));
    const capitals = isError ? codes : new Set(typed.match(/\b[A-Z]{3,}\b/g));
    const subject = query.text.replace(/ redis|error| /g, "");
    const found = sections.map((section) => {
      const { title } = section;
      const messages = section.messages.map(withCodes);
      const [quote] = messages.map((message) => quoted(message, query)).sort((a, b) => b.length - a.length);
      const hasCode = title !== "ERR" && messages[0].startsWith(`${title} `);
      const isNamed = (hasCode && capitals.has(title)) || subject === title.toLowerCase();
      const isReply = codes.has(title) && !query.isQuestion && /\d|error/i.test(pasted);
      const isPasted = quote.length > 0 || (hasCode && isReply);
      const words = hasCode ? title : quote.filter((word) => word.length > 2).join(" ");
      const bonus = hasCode ? CODE_SCORE : 0.5;
      const wholeLines = quote.length ? messages.filter((line) => isWhole(line, query)) : [];
      const lineScore = Math.max(0, ...wholeLines.map((line) => wholeLineScore(section, line)));
      return { ...section, score: quote.length + (isNamed ? bonus : 0) + lineScore, words: isPasted ? words : "" };
    });
    return found.filter(({ score }) => score).sort((a, b) => b.score - a.score);
  }

  Object.assign(globalThis, { redislabFindErrors: findErrors, redislabLooksLikeError: looksLikeError, redislabLastLine: lastLine });
}
