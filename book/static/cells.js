// Each cell of a lesson can be run and changed, in the worker that also runs the page's labs. What does it is
// loaded with the first press of a button (`alive.js` knows from where); until then a page has only buttons.

{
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

  // Where a reader writes the answer to an exercise: before its solution.
  function addPlaceForAnswers() {
    for (const solution of document.querySelectorAll("#exercises .cell.tag_hide-cell")) {
      const section = solution.closest("section");
      if (section.querySelector(".lab-answer")) continue;
      const code = make("div", { className: "highlight" }, make("pre"));
      solution.before(make("div", { className: "cell docutils container lab-answer" },
        make("div", { className: "cell_input docutils container" }, code)));
    }
  }

  function roleOf(element) {
    if (element.classList.contains("lab-answer")) return "answer";
    return element.classList.contains("tag_hide-cell") ? "solution" : "lesson";
  }

  // `place` is the key under which a reader's edit is stored.
  function found() {
    return [...document.querySelectorAll(".bd-article .cell:has(.cell_input)")].map((element, at) => {
      const input = element.querySelector(".cell_input");
      const original = input.querySelector("pre").textContent.replace(/\n$/, "");
      const role = roleOf(element);
      const place = role === "answer" ? `answer ${element.closest("section").id}` : original;
      return {
        element, input, original, place, role, number: at + 1, code: kept()[place] ?? original,
        parameters: element.matches(".tag_parameters, .tag_injected-parameters"),
        needsMachine: element.classList.contains("tag_needs-machine"),
      };
    });
  }

  let loading = null;
  function begin(cells) {
    const { address, whatThereIs, load, onSmallLine } = window.redislabLabs;
    loading ??= whatThereIs().then(async (about) => {
      const [labs, module] = await Promise.all([load(about), import(new URL(about.cells, address).href)]);
      module.begin(about, address.href, labs, { cells, folder: here.replace(/\/[^/]*$/, ""), small: onSmallLine() });
      return module;
    });
    return loading;
  }

  const store = (place, code) => document.dispatchEvent(new CustomEvent("redislab:code", { detail: { place, code } }));

  // A remark between code and output, for when the one has not produced the other.
  function addStaleNote({ element, role }) {
    const note = make("p", { className: "lab-note lab-stale", hidden: true });
    const folded = element.querySelector(":scope > details.above-input");
    (role !== "solution" && folded ? folded : element.querySelector(".cell_input")).after(note);
    return note;
  }

  const NOT_LOADED = "This could not be loaded. Check your connection and reload the page.";
  let running = null;

  function addBar(cells, cell) {
    const { element, input, original, place } = cell;
    const said = make("span");
    said.setAttribute("role", "status");
    const bar = make("progress", { max: 1, hidden: true });
    bar.setAttribute("aria-label", "Progress of the run");
    const say = (text, share) => {
      if (said.textContent !== text) said.textContent = text;
      if (share !== undefined) bar.value = share;
    };

    async function runIt() {
      if (running) {
        if (running !== cell) say("Another cell is still running.");
        return;
      }
      running = cell;
      run.textContent = "Stop";
      bar.hidden = false;
      say("Starting Python", 0);
      let result = "";
      try {
        const failed = await (await begin(cells)).run(cell, say);
        if (failed && failed !== cell) {
          result = "A cell above failed, so this one did not run.";
          failed.element.querySelectorAll("details").forEach((one) => { one.open = true; });
          failed.element.querySelector(".lab-error")?.scrollIntoView({ block: "center" });
        }
      } catch (failure) {
        console.error(failure);
        result = NOT_LOADED;
      }
      running = null;
      run.textContent = "Run";
      bar.hidden = true;
      for (const other of cells) other.say("");
      say(result);
    }
    const run = press("Run", async () => (running === cell ? (await begin(cells)).stop() : runIt()));

    // The book's code keeps its colors, so an edit from an earlier visit is displayed in a copy.
    const printed = input.querySelector(".highlight");
    const changed = (code) => {
      cell.code = code;
      store(place, code === original ? null : code);
      cell.refresh();
    };
    let draft = null; // what is displayed instead of `printed`
    const display = (replacement) => {
      draft?.remove();
      draft = replacement;
      if (draft) printed.after(draft);
      printed.hidden = Boolean(draft);
      edit.hidden = Boolean(draft?.matches(".lab-editor"));
      cell.refresh();
    };
    const edit = press(original ? "Edit" : "Write your answer", async () => {
      edit.disabled = true;
      try {
        const box = make("div", { className: "lab-editor" });
        box.addEventListener("keydown", (event) => event.stopPropagation()); // the page has keys of its own, such as /
        const editor = await (await begin(cells)).change(cell, box, changed, runIt);
        element.querySelectorAll("details").forEach((one) => { one.open = true; });
        display(box);
        editor.focus();
      } catch (failure) {
        console.error(failure);
        say(NOT_LOADED);
      }
      edit.disabled = false;
    });
    const reset = press("Reset", async () => {
      if (running === cell) (await begin(cells)).stop();
      cell.output?.reset();
      changed(original);
      display(null);
      say("");
      edit.focus({ preventScroll: true });
    });
    const take = press("Download as notebook", () => download(cells));
    const note = addStaleNote(cell);

    cell.say = say;
    cell.refresh = () => {
      const isEdited = cell.code !== original;
      const source = cell.output?.code ?? original;
      const isStale = source !== cell.code && Boolean(element.querySelector(".cell_output > :not(.lab-cover)"));
      note.hidden = !isStale;
      note.textContent = `The output below comes from ${source === original ? "the original code" : "an earlier edit"}, not from your current code.`;
      element.classList.toggle("lab-has-stale-output", isStale);
      run.hidden = !original && !draft;
      take.hidden = !isEdited;
      reset.hidden = !isEdited && !draft && !cell.output?.isChanged;
    };
    input.append(make("div", { className: "lab-cell-bar" }, run, edit, reset, take, bar, said));
    const isEdited = cell.code !== original;
    display(isEdited ? make("div", { className: "highlight lab-draft" }, make("pre", {}, cell.code)) : null);
  }

  // An edit is stored under the code that it replaces. When a new edition of the lesson changes that code, the
  // edit has no cell any more, but it is still the reader's work.
  function showOrphans(cells) {
    const orphans = Object.entries(kept()).filter(([place]) => !cells.some((cell) => cell.place === place));
    if (!orphans.length) return;
    const box = make("details", { className: "lab-orphans" },
      make("summary", {}, "Your edits to code that this lesson no longer has"));
    for (const [place, code] of orphans) {
      const entry = make("div", { className: "lab-cell-bar" }, make("pre", {}, code), press("Discard", () => {
        store(place, null);
        entry.remove();
        if (!box.querySelector("pre")) box.remove();
      }));
      box.append(entry);
    }
    document.querySelector(".bd-article section").append(box);
  }

  // The lesson as a notebook for Jupyter, with what the reader has changed.
  async function download(list) {
    const notebook = await (await fetch(new URL(`${here}.ipynb`, SOURCE))).json();
    const cells = notebook.cells.flatMap((cell) => {
      if (cell.cell_type !== "code") return [cell];
      const code = [cell.source].flat().join("");
      const at = list.findIndex(({ original }) => original && original === code.replace(/\n$/, ""));
      const before = list[at - 1]?.original === "" && list[at - 1].code ? [list[at - 1].code] : [];
      const plain = (source) => ({
        cell_type: "code", execution_count: null, metadata: {}, outputs: [], source,
      });
      const answer = (source) => ({ ...plain(source), ...(cell.id && { id: `answer-${at}` }) });
      return [...before.map(answer), { ...cell, ...plain(list[at]?.code ?? code), metadata: cell.metadata }];
    });
    const file = new Blob([JSON.stringify({ ...notebook, cells }, null, 1)], { type: "application/x-ipynb+json" });
    const link = make("a", { href: URL.createObjectURL(file), download: `${here.split("/").at(-1)}.ipynb` });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
  }

  document.addEventListener("DOMContentLoaded", async () => {
    if (!here.startsWith("notebooks/") || !document.querySelector(".cell .cell_input")) return;
    const about = await window.redislabLabs?.whatThereIs();
    if (!about?.cells) return;
    addPlaceForAnswers();
    const cells = found();
    for (const cell of cells) addBar(cells, cell);
    showOrphans(cells);
  });
}
