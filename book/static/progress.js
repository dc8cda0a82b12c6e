// What a reader has done is kept in the reader's browser: predictions, what was uncovered, solved exercises, and which
// lessons were read to their end. Nothing is sent anywhere. The navigation shows it, and "start over"
// removes it. storage.js handles a browser whose storage is full or blocked.
//
// There is one entry a page. Its key has the site's own path, for there may be other books on the
// same server. All editions share the entries, so nothing in one depends on the language.

{
  const { tr, trc, joinSentences } = window.redislabI18n;
  const storage = window.redislabStorage;
  const root = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
  const SITE = new URL(window.redislabEdition.root, root).pathname;
  const PREFIX = `redislab:${SITE}:`;
  const SHEET_PREFIX = `redislab-sheet:${SITE}:`; // as in sheet-store.mjs
  const here = nameOf(location.href);
  const empty = () => ({ answers: {}, shown: [], uncovered: [], code: {}, solved: {}, read: false, at: 0 });

  // A page's way from its edition's root, without ending; "" for other sites.
  function nameOf(address) {
    const url = address.split(/[?#]/)[0];
    return url.startsWith(root.href) ? decodeURI(url.slice(root.href.length)).replace(/\.html$/, "") : "";
  }
  const isLesson = (name) => name.startsWith("notebooks/");

  // ---- the store -----------------------------------------------------------------------------

  function parse(text) {
    try {
      return { ...empty(), ...JSON.parse(text) };
    } catch {
      return empty(); // the entry is not ours
    }
  }

  const load = (name) => parse(storage.get(PREFIX + name));
  const store = (name, entry) => storage.setAll([[PREFIX + name, JSON.stringify(entry)]]);

  // Parts of some lessons have moved to others (moves.js).
  const { newAddress, moveStoredWork, markRead } = window.redislabMoves;
  function moveWork() {
    try {
      moveStoredWork(load, store);
    } catch { /* storage is refused or full, so the work stays where it is */ }
  }
  moveWork();
  function followMovedAnchor() {
    const address = newAddress(here, location.hash);
    if (address) location.replace(Object.assign(new URL(address, root), { search: location.search }));
  }
  followMovedAnchor();
  window.addEventListener("hashchange", followMovedAnchor);

  let page = load(here); // as this tab displays it

  // Another tab may have changed the entry since this page read it, so the change is applied to what is
  // stored now.
  function save(change) {
    const at = Date.now();
    const apply = (entry) => {
      change(entry);
      return Object.assign(entry, { at });
    };
    apply(page);
    storage.update(PREFIX + here, (text) => JSON.stringify(apply(parse(text))));
    showProgress();
  }

  function forget(keys) {
    storage.remove(...keys);
    window.scrollTo({ top: 0, behavior: "instant" });
    location.reload();
  }

  // ---- predictions ---------------------------------------------------------------------------

  // The views know a question and a choice by their texts. They look here when they are drawn, so an answered
  // question is answered from the start.
  window.redislabAnswers = new Map(Object.entries(page.answers));
  window.redislabShown = new Set(page.shown);
  window.redislabUncovered = new Set(page.uncovered);

  // A lesson's question is stored under the name of its variable, and a choice as its position. The page introduces
  // each one (book/tools/notebooks/questions.py). A question that the reader has written is stored under its text.
  const introduced = new Map();
  const keysOf = ({ name, released }) => [name, ...released.map((wording) => wording.question)];
  window.redislabQuestion = (about) => {
    const { question } = about;
    introduced.set(question, about);
    const answer = storedAnswer(question);
    if (answer !== undefined) window.redislabAnswers.set(question, answer);
    for (const questions of [window.redislabShown, window.redislabUncovered]) {
      if (keysOf(about).some((key) => questions.has(key))) questions.add(question);
    }
  };

  // The stored answer to a question, in the words of this page.
  const storedAnswer = (question, entry = page) => (introduced.has(question) ? answerIn(entry, introduced.get(question)) : entry.answers[question]);
  const isListed = (question, list) => list.includes(question)
    || (introduced.has(question) && keysOf(introduced.get(question)).some((key) => list.includes(key)));

  function answerIn({ answers }, { name, question, choices, released }) {
    if (Object.hasOwn(answers, name)) return choices.length ? choices[answers[name]] : answers[name];
    for (const wording of released) { // earlier releases stored the English texts
      const answer = answers[wording.question];
      const position = wording.choices.length === choices.length ? wording.choices.indexOf(answer) : -1;
      if (position >= 0) return choices[position];
      if (!choices.length && typeof answer === "number") return answer;
    }
    return answers[question];
  }

  const storageKey = (question) => introduced.get(question)?.name ?? question;
  const add = (list, one) => { if (!list.includes(one)) list.push(one); };
  document.addEventListener("redislab:answer", ({ detail }) => {
    const guess = window.redislabAnswers.get(detail);
    if (storedAnswer(detail) === guess) return; // it was taken from here
    const choices = introduced.get(detail)?.choices ?? [];
    save(({ answers }) => { answers[storageKey(detail)] = choices.length ? choices.indexOf(guess) : guess; });
  });
  for (const [event, list] of [["redislab:shown", "shown"], ["redislab:uncovered", "uncovered"]]) {
    document.addEventListener(event, ({ detail }) => save((entry) => add(entry[list], storageKey(detail))));
  }

  // Cells that the reader has changed: their code by where they stand (cells.js).
  window.redislabCode = page.code;
  document.addEventListener("redislab:code", ({ detail: { place, code } }) => save((entry) => {
    if (code === null) delete entry.code[place];
    else entry.code[place] = code;
  }));

  // Solved exercises: the code that passed, by the same places.
  window.redislabSolved = page.solved;
  document.addEventListener("redislab:solved", ({ detail: { place, code } }) => save((entry) => {
    if (code === null) delete entry.solved[place];
    else entry.solved[place] = code;
  }));

  // Take over what another tab or a loaded file has changed. Only the differences count, because a review asks
  // again what has a stored answer. The views, the covers and the cells then follow the event.
  function followStorage() {
    const before = page;
    page = load(here);
    const stored = [before, page].flatMap(({ answers, shown, uncovered }) => [...Object.keys(answers), ...shown, ...uncovered]);
    for (const question of new Set([...introduced.keys(), ...stored])) {
      const answer = storedAnswer(question);
      if (answer === undefined) window.redislabAnswers.delete(question);
      else if (answer !== storedAnswer(question, before)) window.redislabAnswers.set(question, answer);
      for (const [questions, list] of [[window.redislabShown, "shown"], [window.redislabUncovered, "uncovered"]]) {
        if (!isListed(question, page[list])) questions.delete(question);
        else if (!isListed(question, before[list])) questions.add(question);
      }
    }
    window.redislabCode = page.code;
    window.redislabSolved = page.solved;
    document.dispatchEvent(new CustomEvent("redislab:stored"));
  }

  // What a chapter's review asks about its lessons (review.js), a new entry (progress-file.js), and
  // the button of unsaved-notice.js.
  window.redislabProgress = {
    empty,
    saveFile,
    solved: (lesson) => load(lesson).solved,
    prediction(lesson, about) {
      const entry = load(lesson);
      return { guess: answerIn(entry, about), wasShown: keysOf(about).some((key) => entry.shown.includes(key)) };
    },
  };

  // ---- what has been read --------------------------------------------------------------------

  function noticeTheEnd() {
    const article = document.querySelector("article.bd-article");
    if (!article || !isLesson(here) || document.querySelector(".lab-waiting")) return;
    const end = document.createElement("div");
    end.className = "lab-end";
    article.append(end);
    if (page.read) return;
    const watcher = new IntersectionObserver((seen) => {
      if (!seen.some((one) => one.isIntersecting)) return;
      watcher.disconnect();
      save((entry) => markRead(here, entry));
    });
    watcher.observe(end);
  }

  const lessonLinks = () => [...document.querySelectorAll(".bd-links a.internal")]
    .map((link) => ({ link, name: nameOf(link.href) })).filter(({ name }) => isLesson(name));

  const MARKS = { read: ["✓", trc("lesson", "read")], begun: ["◐", trc("lesson", "begun")] };

  function mark(link, state) {
    link.querySelector(".lab-mark")?.remove();
    if (!state) return;
    const box = document.createElement("span");
    box.className = `lab-mark lab-mark-${state}`;
    const [sign, words] = MARKS[state];
    box.title = words;
    box.innerHTML = `<span aria-hidden="true">${sign}</span><span class="visually-hidden"></span>`;
    box.lastChild.textContent = `, ${words}`;
    link.append(box);
  }

  const summary = document.createElement("div");
  summary.className = "lab-progress";

  function button(words, action) {
    const one = document.createElement("button");
    one.type = "button";
    one.textContent = words;
    one.addEventListener("click", action);
    return one;
  }

  function startLessonOver() {
    if (window.confirm(tr("Remove your predictions, edits and answers from this lesson?"))) forget([PREFIX + here]);
  }

  // A sheet may be homework that hasn't been handed in, so it gets a question of its own.
  function startBookOver() {
    if (!window.confirm(tr("Remove your predictions, code, games and marks from all lessons, reviews and incidents?"))) return;
    const count = storage.keys(SHEET_PREFIX).length;
    const withSheets = count > 0
      && window.confirm(tr("Also remove the exercise sheets in this browser ({count}), with their answers? Cancel keeps them.", { count }));
    forget([...storage.keys(PREFIX), ...storage.keys(window.redislabGames.PREFIX), ...(withSheets ? storage.keys(SHEET_PREFIX) : [])]);
  }

  // ---- the file (progress-file.js) -----------------------------------------------------------

  const PREFIXES = { pages: PREFIX, sheets: SHEET_PREFIX, games: window.redislabGames.PREFIX };
  const outcome = document.createElement("p");
  outcome.setAttribute("role", "status");

  function saveFile() {
    const { fileText, fromStorage } = window.redislabProgressFile;
    const file = new Blob([fileText(fromStorage(PREFIXES))], { type: "application/json" });
    const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(file), download: "redislab-progress.json" });
    link.click();
    storage.markDownloaded(...Object.values(PREFIXES).flatMap(storage.keys));
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  }

  /** @param {{lessons: string[], sheets: string[], hasOtherPredictions: boolean, hasOtherGames: boolean}} conflicts */
  function describeConflicts({ lessons, sheets, hasOtherPredictions, hasOtherGames }) {
    const titleOf = (/** @type {string} */ name) => lessonLinks().find((one) => one.name === name)?.link.firstChild.textContent.trim() ?? name;
    return [
      ...lessons.map((name) => tr("“{lesson}” had two versions of your code. One is in its cell, and the other is at the end of the lesson, under “Other versions of your code”.", { lesson: titleOf(name) })),
      ...sheets.map((sheet) => tr("You already had a sheet named {sheet}, so both are now among your saved sheets.", { sheet })),
      ...(hasOtherPredictions ? [tr("Where the file has a different prediction, the one in this browser stays.")] : []),
      ...(hasOtherGames ? [tr("Where the file has a different game of an incident, you can now resume either one.")] : []),
    ];
  }

  async function loadFile(file) {
    const { LoadError, readFile, mergeIntoStorage } = window.redislabProgressFile;
    outcome.textContent = "";
    try {
      const { changed, conflicts } = mergeIntoStorage(await readFile(file), PREFIXES);
      moveWork();
      // A browser sends this event only to the other tabs.
      for (const key of changed) window.dispatchEvent(new StorageEvent("storage", { key, newValue: storage.get(key) }));
      document.dispatchEvent(new CustomEvent("redislab:loaded", { detail: changed })); // for incidents.mjs
      const result = changed.length ? tr("The work in {file} was added to yours.", { file: file.name })
        : tr("{file} has nothing to add.", { file: file.name });
      outcome.textContent = joinSentences([result, ...describeConflicts(conflicts)]);
    } catch (failure) {
      if (!(failure instanceof LoadError)) throw failure;
      outcome.textContent = joinSentences([failure.message, tr("Nothing was changed.")]);
    }
    outcome.scrollIntoView({ block: "nearest" });
  }

  const picker = Object.assign(document.createElement("input"), { type: "file", hidden: true });
  picker.addEventListener("change", () => {
    const [file] = picker.files;
    picker.value = ""; // or choosing the same file again would do nothing
    if (file) loadFile(file);
  });

  // ---- the navigation ------------------------------------------------------------------------

  function showWhetherSaved() {
    for (const note of document.querySelectorAll(".lab-saved")) note.hidden = !storage.isSaved();
  }
  const savedNote = () => Object.assign(document.createElement("p"), {
    className: "lab-saved", textContent: tr("Your answers are saved in this browser only."), hidden: !storage.isSaved(),
  });
  document.addEventListener("redislab:saving", showWhetherSaved);

  // The lesson to go on with: the last one that was worked on, or the next one that is still to be read.
  const isToBeRead = ({ name, about }) => !about.read && (about.at || !window.redislabEdition.optional?.includes(name));
  function goOn(lessons) {
    const last = lessons.reduce((one, other) => (other.about.at > (one?.about.at ?? 0) ? other : one), null);
    return last && lessons.slice(lessons.indexOf(last)).find(isToBeRead);
  }

  function showProgress() {
    const lessons = lessonLinks().map((one) => ({ ...one, about: one.name === here ? page : load(one.name) }));
    for (const { link, about } of lessons) mark(link, about.read ? "read" : about.at ? "begun" : "");
    for (const chapter of document.querySelectorAll(".bd-links .toctree-l0")) { // a closed one hides its lessons' marks
      const own = lessons.filter(({ link }) => chapter.contains(link));
      const state = own.some(isToBeRead) ? "begun" : "read";
      mark(chapter.querySelector(".caption"), own.some(({ about }) => about.at) ? state : "");
    }
    const begun = lessons.filter(({ about }) => about.at);
    summary.querySelector("p").hidden = !begun.length;
    const read = lessons.filter(({ about }) => about.read).length;
    summary.querySelector("p").textContent = tr("{read} of {total} lessons read.", { read, total: lessons.length });

    const end = document.querySelector(".lab-end");
    if (end && !end.childElementCount && page.at) {
      end.append(savedNote(), button(tr("Start this lesson over"), startLessonOver));
    }
    const start = document.querySelector(".lab-start a");
    const next = goOn(lessons);
    if (start && next) {
      start.href = next.link.href;
      start.textContent = tr("Continue with “{lesson}”", { lesson: next.link.firstChild.textContent.trim() });
    }
  }

  summary.append(
    document.createElement("p"),
    savedNote(),
    button(tr("Save progress"), saveFile),
    button(tr("Load progress"), () => picker.click()),
    button(tr("Start the book over"), startBookOver),
    picker,
    outcome,
  );
  document.addEventListener("DOMContentLoaded", () => {
    document.querySelector(".bd-links")?.after(summary);
    noticeTheEnd();
    showProgress();
  });
  // Other tabs, and pages that the browser brings back as they were left.
  function catchUp(key) {
    if (!key || key === PREFIX + here) followStorage();
    showProgress();
  }
  window.addEventListener("storage", ({ key }) => catchUp(key));
  window.addEventListener("pageshow", ({ persisted }) => { if (persisted) catchUp(); });
}
