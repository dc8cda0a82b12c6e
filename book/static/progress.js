// What a reader has done is kept in the reader's browser: predictions, what was uncovered, solved exercises, and which
// lessons were read to their end. Nothing is sent anywhere. The navigation shows it, and "start over"
// removes it. A browser that keeps nothing for pages does so for this one: all of it then lasts
// until the page is left.
//
// There is one entry a page. Its key has the site's own path, for there may be other books on the
// same server. All editions share the entries, so nothing in one depends on the language.

{
  const { tr, trc, joinSentences } = window.redislabI18n;
  const root = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
  const PREFIX = `redislab:${new URL(window.redislabEdition.root, root).pathname}:`;
  const here = nameOf(location.href);
  const empty = () => ({ answers: {}, shown: [], uncovered: [], code: {}, solved: {}, read: false, at: 0 });

  // A page's way from its edition's root, without ending; "" for other sites.
  function nameOf(address) {
    const url = address.split(/[?#]/)[0];
    return url.startsWith(root.href) ? decodeURI(url.slice(root.href.length)).replace(/\.html$/, "") : "";
  }
  const isLesson = (name) => name.startsWith("notebooks/");

  // ---- the store -----------------------------------------------------------------------------

  function load(name) {
    try {
      return { ...empty(), ...JSON.parse(localStorage.getItem(PREFIX + name)) };
    } catch {
      return empty(); // storage is refused, or the entry is not ours
    }
  }

  const store = (name, entry) => localStorage.setItem(PREFIX + name, JSON.stringify(entry));

  // Parts of some lessons have moved to others (moves.js).
  const { newAddress, moveStoredWork, markRead } = window.redislabMoves;
  try {
    moveStoredWork(load, store);
  } catch { /* storage is refused or full, so the work stays where it is */ }
  function followMovedAnchor() {
    const address = newAddress(here, location.hash);
    if (address) location.replace(Object.assign(new URL(address, root), { search: location.search }));
  }
  followMovedAnchor();
  window.addEventListener("hashchange", followMovedAnchor);

  const page = load(here);
  let keeps = true;

  // Another tab may have changed the entry since this page read it, so the change is applied to what is
  // stored now.
  function save(change) {
    const stored = load(here);
    for (const entry of [page, stored]) {
      change(entry);
      entry.at = Date.now();
    }
    try {
      store(here, stored);
    } catch {
      keeps = false;
    }
    showProgress();
  }

  function forget(names) {
    try {
      for (const key of names ?? Object.keys(localStorage)) {
        if (key.startsWith(PREFIX)) localStorage.removeItem(key);
      }
    } catch { /* nothing was kept */ }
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
  const storedAnswer = (question) => (introduced.has(question) ? answerIn(page, introduced.get(question)) : page.answers[question]);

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

  // What a chapter's review asks about its lessons (review.js).
  window.redislabProgress = {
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

  const startLessonOver = () => forget([PREFIX + here]);
  const startBookOver = () => {
    if (window.confirm(tr("Remove your answers and marks from all lessons?"))) forget();
  };

  const where = () => (keeps ? tr("Your answers are saved in this browser only.")
    : tr("This browser blocks site storage, so your answers will be lost when you leave."));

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
    summary.hidden = !begun.length;
    const read = lessons.filter(({ about }) => about.read).length;
    summary.querySelector("p").textContent = joinSentences([tr("{read} of {total} lessons read.", { read, total: lessons.length }), where()]);

    const end = document.querySelector(".lab-end");
    if (end && !end.childElementCount && page.at) {
      const words = document.createElement("p");
      words.textContent = where();
      end.append(words, button(tr("Start this lesson over"), startLessonOver));
    }
    const start = document.querySelector(".lab-start a");
    const next = goOn(lessons);
    if (start && next) {
      start.href = next.link.href;
      start.textContent = tr("Continue with “{lesson}”", { lesson: next.link.firstChild.textContent.trim() });
    }
  }

  summary.append(document.createElement("p"), button(tr("Start the book over"), startBookOver));
  document.addEventListener("DOMContentLoaded", () => {
    document.querySelector(".bd-links")?.after(summary);
    noticeTheEnd();
    showProgress();
  });
  // Other tabs, and pages that the browser brings back as they were left.
  window.addEventListener("storage", showProgress);
  window.addEventListener("pageshow", ({ persisted }) => { if (persisted) showProgress(); });
}
