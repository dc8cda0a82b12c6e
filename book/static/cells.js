// Each cell of a lesson can be run and changed, in the worker that also runs the page's labs. What does it is
// loaded with the first press of a button (`alive.js` knows from where); until then a page has only buttons.

{
  const { tr, trc, columns } = window.redislabI18n;
  const SOURCE = new URL("../_sources/", document.currentScript.src);
  const root = new URL(document.documentElement.dataset.content_root ?? "./", location.href);
  const here = decodeURI(location.href.split(/[?#]/)[0].slice(root.href.length)).replace(/\.html$/, "");
  const kept = () => window.redislabCode ?? {};

  const make = (tag, properties = {}, ...children) => {
    const made = Object.assign(document.createElement(tag), properties);
    made.append(...children);
    return made;
  };
  const press = (words, action) => {
    const button = make("button", { type: "button", textContent: words });
    button.addEventListener("click", action);
    return button;
  };

  function roleOf(element) {
    if (element.classList.contains("lab-answer")) return "answer";
    return element.classList.contains("tag_hide-cell") ? "solution" : "lesson";
  }

  // An answer is stored under the id of its section. A renamed heading keeps its old id as an anchor.
  function placeOfAnswer(element) {
    const section = element.closest("section");
    const places = [section, ...section.querySelectorAll("a[id]")].map(({ id }) => `answer ${id}`);
    return places.find((place) => place in kept()) ?? places[0];
  }

  const withoutLastBreak = (code) => code.replace(/\n$/, "");

  // Other edits are stored under the code that they replace, as the English edition has it, so all editions find them.
  function placeOfCode(element, text) {
    return withoutLastBreak(element.querySelector(".lab-english-source")?.dataset.code ?? text);
  }

  // `place` is the key under which a reader's edit is stored. Hidden code has none, so it always runs as published.
  function findCells() {
    const cells = [...document.querySelectorAll(".bd-article .cell:has(.cell_input, .lab-source)")].map((element, at) => {
      const input = element.querySelector(".cell_input");
      const isHidden = !input;
      const text = isHidden ? element.querySelector(".lab-source").dataset.code : input.querySelector("pre").textContent;
      const original = withoutLastBreak(text);
      const role = roleOf(element);
      const place = isHidden ? null : role === "answer" ? placeOfAnswer(element) : placeOfCode(element, text);
      return {
        element, input, original, place, role, isHidden, number: at + 1,
        code: isHidden ? original : kept()[place] ?? original,
        parameters: element.matches(".tag_parameters, .tag_injected-parameters"),
        isStandalone: element.classList.contains("tag_standalone"),
        needsMachine: element.classList.contains("tag_needs-machine"),
        say() {},
        refresh() {},
        follow() {},
      };
    });
    for (const cell of cells) cell.followers = followersOf(cell, cells);
    return cells;
  }

  // The hidden cells that display a cell's results: those right after it in its section, up to the next question.
  function followersOf(cell, cells) {
    if (cell.role !== "lesson") return [];
    const section = cell.element.closest("section");
    const followers = [];
    for (const next of cells.slice(cell.number)) {
      if (!next.isHidden || next.element.matches(".tag_asks") || next.element.closest("section") !== section) break;
      followers.push(next);
    }
    return followers.slice(0, followers.findLastIndex(({ element }) => element.querySelector(".cell_output")) + 1);
  }

  let loading = null;
  function begin(cells) {
    const { address, whatThereIs, load } = window.redislabLabs;
    loading ??= whatThereIs().then(async (about) => {
      const [labs, module] = await Promise.all([load(about), import(new URL(about.cells, address).href)]);
      module.begin(about, address.href, labs, { cells, folder: here.replace(/\/[^/]*$/, "") });
      return module;
    });
    return loading;
  }

  const store = (place, code) => document.dispatchEvent(new CustomEvent("redislab:code", { detail: { place, code } }));
  const storeSolution = (place, code) => document.dispatchEvent(new CustomEvent("redislab:solved", { detail: { place, code } }));

  // The function that an exercise's starter code calls last.
  const checkerOf = (starter) => [...starter.matchAll(/^(\w+)\(/gm)].at(-1)?.[1] ?? "";

  const NOT_LOADED = tr("This could not be loaded. Check your connection and reload the page.");
  let running = null;

  // A cell's button for running and stopping, and what shows the progress.
  function runControls(cells, cell, label) {
    const { element } = cell;
    const said = make("span");
    said.setAttribute("role", "status");
    const bar = make("progress", { max: 1, hidden: true });
    bar.setAttribute("aria-label", tr("Progress of the run"));
    const say = (text, share) => {
      if (said.textContent !== text) said.textContent = text;
      if (share !== undefined) bar.value = share;
    };

    async function runIt() {
      if (running) {
        if (running !== cell) say(tr("Another cell is still running."));
        return;
      }
      running = cell;
      run.textContent = tr("Stop");
      bar.hidden = false;
      say(tr("Starting Python"), 0);
      let result = "";
      try {
        const failed = await (await begin(cells)).run(cell, say);
        const isSolved = cell.role === "answer" && element.querySelector('.cell_output .lab-feedback[data-outcome="right"]');
        if (isSolved) storeSolution(cell.place, cell.output.code);
        if (failed && failed !== cell) {
          if (failed.number < cell.number) result = tr("An earlier step failed, so this cell did not run.");
          failed.element.closest("details")?.setAttribute("open", "");
          failed.element.querySelector(".lab-error")?.scrollIntoView({ block: "center" });
        }
      } catch (failure) {
        console.error(failure);
        result = NOT_LOADED;
      }
      running = null;
      run.textContent = label;
      bar.hidden = true;
      for (const other of cells) other.say("");
      say(result);
      cell.refresh();
    }
    const run = press(label, async () => (running === cell ? (await begin(cells)).stop() : runIt()));
    run.className = "lab-run";
    cell.say = say;
    return { run, bar, said, say, runIt };
  }

  function staleText({ role, original, output }, reason) {
    if (reason === "edited above") return tr("Stale: the code above has changed since this output.");
    if (reason === "failed above") return tr("Stale: a cell above has failed since this output.");
    if (role === "answer") return tr("You have changed your answer since this result. Check it again.");
    if (reason === "failed") return tr("The output below comes from an earlier run, not from the one that failed.");
    return (output?.code ?? original) === original
      ? tr("The output below comes from the original code, not from your current code.")
      : tr("The output below comes from an earlier edit, not from your current code.");
  }

  // The remarks on a stale error and a stale output. outputs.mjs puts errors between the two.
  function addStaleNotes(cells, cell) {
    const { element } = cell;
    const errorNote = make("p", { className: "lab-note lab-stale-error", hidden: true }, tr("Stale: the code has changed since this error."));
    const note = make("p", { className: "lab-note lab-stale", hidden: true });
    element.querySelector(".cell_input, .lab-source").after(errorNote, note);
    function mark() {
      const { reason, isErrorStale } = window.redislabStaleness.staleness(cell, cells);
      // An answer's output from the book only says "Your turn", and an error takes the place of its result (cells.css).
      const isUnchecked = cell.role === "answer" && (!cell.output?.ranWith || cell.output.failedWith);
      const hasResult = Boolean(element.querySelector(".cell_output > :not(.lab-cover)")) && !isUnchecked;
      cell.isStale = Boolean(reason);
      errorNote.hidden = !isErrorStale;
      note.hidden = !(reason && hasResult);
      note.textContent = note.hidden ? "" : staleText(cell, reason);
      element.classList.toggle("lab-has-stale-output", !note.hidden);
    }
    return { note, mark };
  }

  // Hidden code has no buttons, except for one that brings its stale output up to date.
  function addUpdateButton(cells, cell) {
    const { note, mark } = addStaleNotes(cells, cell);
    const { run, bar, said } = runControls(cells, cell, tr("Update"));
    const box = make("div", { className: "lab-update" }, run, bar, said);
    note.after(box);
    cell.refresh = () => {
      mark();
      const hadFocus = document.activeElement === run;
      box.hidden = cell.needsMachine || (note.hidden && !cell.output?.hasFailed && running !== cell);
      if (hadFocus && box.hidden) Object.assign(cell.element, { tabIndex: -1 }).focus({ preventScroll: true });
    };
  }

  const refreshAll = (cells) => cells.forEach((cell) => cell.refresh());

  function addBar(cells, cell) {
    const { element, input, original } = cell;
    const isAnswer = cell.role === "answer";
    const { run, bar, said, say, runIt } = runControls(cells, cell, isAnswer ? trc("cell", "Check") : trc("cell", "Run"));

    // The book's code keeps its colors, so an edit from an earlier visit is displayed in a copy.
    const printed = input.querySelector(".highlight");
    const changed = (code) => {
      cell.code = code;
      store(cell.place, code === original ? null : code);
      refreshAll(cells);
    };
    let editor = null; // the one that is open
    let draft = null; // what is displayed instead of `printed`
    const display = (replacement) => {
      draft?.remove();
      draft = replacement;
      if (!draft?.matches(".lab-editor")) editor = null;
      if (draft) printed.after(draft);
      printed.hidden = Boolean(draft);
      edit.hidden = Boolean(draft?.matches(".lab-editor"));
      cell.refresh();
    };
    async function openEditor() {
      if (edit.disabled) return;
      edit.disabled = true;
      try {
        const box = make("div", { className: "lab-editor" });
        box.addEventListener("keydown", (event) => event.stopPropagation()); // the page has keys of its own, such as /
        editor = await (await begin(cells)).change(cell, box, changed, runIt);
        element.querySelectorAll("details").forEach((one) => { one.open = true; });
        display(box);
        editor.focus();
      } catch (failure) {
        console.error(failure);
        say(NOT_LOADED);
      }
      edit.disabled = false;
    }
    const edit = press(isAnswer ? tr("Write your answer") : tr("Edit"), openEditor);
    if (isAnswer) {
      input.addEventListener("click", ({ target }) => {
        if (target.closest("pre") && getSelection().isCollapsed) openEditor();
      });
    }
    const showDraft = () => display(make("div", { className: "highlight lab-draft" }, make("pre", { tabIndex: 0 }, cell.code)));
    const showCode = () => (cell.code === original ? display(null) : showDraft());
    // An answer from an edition without checks lacks the call, and so does one from which the reader deleted it.
    const unchecked = make("p", { className: "lab-note lab-unchecked" },
      tr("Your code doesn't call {checker}(), so it runs but isn't checked.", { checker: checkerOf(original) }), " ",
      press(tr("Add the starter code below it"), () => {
        changed(`${cell.code.trimEnd()}\n\n${original}`.trimStart());
        showDraft();
        edit.focus({ preventScroll: true });
      }));
    const reset = press(tr("Reset"), async () => {
      if (cell.code !== original && !window.confirm(tr("Delete your code in this cell and restore the original?"))) return;
      if (running === cell) (await begin(cells)).stop();
      const failedSteps = cells.filter((one) => one.isHidden && one.output?.hasFailed);
      for (const one of [cell, ...cell.followers, ...failedSteps]) one.output?.reset();
      if (isAnswer) storeSolution(cell.place, null);
      changed(original);
      for (const one of window.redislabStaleness.restorable(cells)) one.output.reset();
      refreshAll(cells);
      display(null);
      say("");
      edit.focus({ preventScroll: true });
    });
    const take = press(tr("Download as notebook"), () => download(cells));
    const { note, mark } = addStaleNotes(cells, cell);
    // The checker's own reply isn't stored, because it is in the language of one edition.
    const solved = make("p", { className: "lab-note lab-solved" },
      make("b", {}, tr("Solved.")), " ", tr("This answer passed its check on an earlier visit."));
    const toCheck = make("p", { className: "lab-note lab-to-check" }, tr("Press Check to see whether this answer is right."));
    if (isAnswer) note.after(solved, toCheck);
    // The book's own output says how to fill in the starter code, which is gone once the reader has edited it.
    const instruction = element.querySelector('.cell_output .lab-feedback[data-outcome="not answered"]');

    cell.follow = () => {
      if (isAnswer) cell.place = placeOfAnswer(element);
      const code = kept()[cell.place] ?? original;
      if (code === cell.code) return;
      cell.code = code;
      if (editor) editor.follow(code);
      else showCode();
    };
    cell.refresh = () => {
      const isEdited = cell.code !== original;
      mark();
      unchecked.hidden = cell.code.includes(checkerOf(original));
      solved.hidden = (cell.output?.code ?? original) !== original || window.redislabSolved?.[cell.place] !== cell.code;
      toCheck.hidden = !isEdited || !solved.hidden || !unchecked.hidden || Boolean(cell.output?.isChanged);
      if (isAnswer && instruction) instruction.hidden = isEdited;
      take.hidden = !isEdited;
      reset.hidden = !isEdited && !draft && !cell.output?.isChanged;
    };
    input.style.setProperty("--lab-last-line", String(columns(original.trimEnd().split("\n").at(-1)))); // for cells.css
    input.append(make("div", { className: "lab-cell-bar" }, run, edit, reset, take, bar, said));
    if (isAnswer) input.append(unchecked);
    showCode();
  }

  // A link to the section of the cell that an edit was for. A second version's place has a number before the cell's.
  function originOfOrphan(cells, place) {
    const own = place.replace(/^(\d+ )+/, "");
    const element = own.startsWith("answer ")
      ? document.getElementById(own.replace("answer ", ""))
      : cells.find((cell) => cell.place === own)?.element;
    const section = element?.closest("section");
    const heading = section?.querySelector("h1, h2, h3, h4, h5, h6")?.cloneNode(true);
    if (!heading) return tr("A cell that has changed or is no longer in this lesson");
    heading.querySelector(".headerlink")?.remove();
    return make("a", { href: `#${section.id}` }, heading.textContent);
  }

  // An edit is stored under the code that it replaces. When a new edition of the lesson changes or hides that
  // code, the edit has no cell anymore, but it is still the reader's work.
  function showOrphans(cells) {
    const old = document.querySelector(".lab-orphans");
    old?.remove();
    const orphans = Object.entries(kept()).filter(([place]) => !cells.some((cell) => cell.place === place));
    if (!orphans.length) return;
    const box = make("details", { className: "lab-orphans", open: Boolean(old?.open) },
      make("summary", {}, tr("Other versions of your code")));
    for (const [place, code] of orphans) {
      const origin = make("p", {}, originOfOrphan(cells, place));
      const entry = make("div", { className: "lab-cell-bar" }, origin, make("pre", { tabIndex: 0 }, code), press(tr("Discard"), () => {
        if (!window.confirm(tr("Delete this code?"))) return;
        store(place, null);
        entry.remove();
        if (!box.querySelector("pre")) box.remove();
      }));
      box.append(entry);
    }
    document.querySelector(".bd-article section").append(box);
  }

  // The lesson as a notebook for Jupyter, with its hidden code, and with the reader's edits and answers.
  async function download(list) {
    const notebook = await (await fetch(new URL(`${here}.ipynb`, SOURCE))).json();
    const remaining = [...list];
    const cells = notebook.cells.map((cell) => {
      const source = [cell.source].flat().join("");
      // In the notebook, a solution is a block in a Markdown cell.
      const isIn = ({ original, role }) => cell.cell_type === "code"
        ? original.trim() === source.trim()
        : role === "solution" && source.includes(`\n${original}\n\`\`\``);
      const at = remaining.findIndex(isIn);
      if (at < 0) return cell;
      const [{ original, code }] = remaining.splice(at, 1);
      return { ...cell, source: source.replace(original.trim(), () => code) };
    });
    const file = new Blob([JSON.stringify({ ...notebook, cells }, null, 1)], { type: "application/x-ipynb+json" });
    const link = make("a", { href: URL.createObjectURL(file), download: `${here.split("/").at(-1)}.ipynb` });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
  }

  document.addEventListener("DOMContentLoaded", async () => {
    if (!here.startsWith("notebooks/") || !document.querySelector(".cell")) return;
    const about = await window.redislabLabs?.whatThereIs();
    if (!about?.cells) return;
    const cells = findCells();
    for (const cell of cells) {
      if (cell.isHidden) addUpdateButton(cells, cell);
      else addBar(cells, cell);
    }
    refreshAll(cells);
    showOrphans(cells);
    // Another tab or a loaded file has changed what is stored for this page (progress.js).
    document.addEventListener("redislab:stored", () => {
      for (const cell of cells) cell.follow();
      refreshAll(cells);
      showOrphans(cells);
    });
  });
}
