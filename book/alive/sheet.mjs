// The page on which a student solves an exercise sheet (book/solve-a-sheet.md), which alone loads this module.
// It opens files, makes practice sheets and lists saved work. `sheet-view.mjs` displays the open sheet.

import { button, make, setText } from "./sheet-dom.mjs";
import { asSheet, download, FileError, readSheet, textOf } from "./sheet-file.mjs";
import { Runner } from "./sheet-runner.mjs";
import { entryOf, isSecondVersion, keyOf, list, load, movedKey, openKey, remove, save, setOpenKey } from "./sheet-store.mjs";
import { SheetView } from "./sheet-view.mjs";

/** @typedef {import("./sheet-store.mjs").Work} Work */
/** @typedef {{name: string, title: string, template: object}} Template */
/** @typedef {{sheetStyle: string, sheetTemplates: string}} About */

const { tr, trc } = window.redislabI18n;
const storage = window.redislabStorage;

/**
 * Fill the page.
 * @param {HTMLElement} place
 * @param {About} about What alive.json has.
 */
export async function start(place, about) {
  const { address, load: loadLabs } = /** @type {any} */ (window).redislabLabs; // from alive.js
  const style = make("link", { rel: "stylesheet", href: new URL(about.sheetStyle, address).href });
  const styled = new Promise((resolve) => { style.onload = style.onerror = resolve; });
  document.head.append(style);
  const [labs, response] = await Promise.all([loadLabs(about), fetch(new URL(about.sheetTemplates, address)), styled]);
  const page = new SheetPage(place, new Runner(about, address.href, labs), await response.json());
  const work = load(openKey());
  if (work) await page.open(work, openKey());
}

/** @param {number} time */
const dateOf = (time) => new Date(time).toLocaleString(document.documentElement.lang, { dateStyle: "medium", timeStyle: "short" });

/** @param {Work} work */
const contentOf = (work) => JSON.stringify(work.notebook.cells.map(textOf));

class SheetPage {
  #place;
  #runner;
  #start = make("div", { className: "sheet-start" });
  #saved = make("div", { className: "sheet-saved" });
  #notice = make("div", { className: "sheet-notice", role: "alert", tabIndex: -1 });
  /** The open sheet, and the stored entry that it last read or wrote. @type {{key: string, work: Work, view: SheetView, entry: string | null} | null} */
  #current = null;
  /** Settles when the previous sheet's cells have stopped. @type {Promise<void> | undefined} */
  #closed;

  /** @param {HTMLElement} place @param {Runner} runner @param {Template[]} templates */
  constructor(place, runner, templates) {
    this.#place = place;
    this.#runner = runner;
    this.#start.append(this.#filePicker(), this.#practicePicker(templates), this.#saved);
    place.replaceChildren(this.#notice, this.#start);
    this.#listSaved();
    // Anywhere on the page, and before an editor sees it: the browser would leave the page to show the file.
    for (const type of /** @type {const} */ (["dragover", "drop"])) {
      document.addEventListener(type, (event) => {
        if (!event.dataTransfer?.types.includes("Files")) return;
        event.preventDefault();
        event.stopPropagation();
        if (type === "drop") this.#openFiles([...event.dataTransfer.files]);
      }, true);
    }
    // A page that the browser has put to sleep misses the storage's events.
    for (const type of ["pageshow", "focus"]) addEventListener(type, () => this.#follow());
    addEventListener("storage", () => (this.#current ? this.#follow() : this.#listSaved()));
  }

  /** Display what another tab has saved or removed. */
  #follow() {
    const current = this.#current;
    if (!current || current.entry === entryOf(current.key)) return;
    const moved = movedKey(current.key, current.entry);
    if (moved) {
      this.#continueAs(current, moved);
      return;
    }
    const work = load(current.key);
    if (!work) {
      this.#close();
      this.#notify(tr("This sheet was removed in another tab."));
    } else if (current.view.follow(work)) current.entry = entryOf(current.key);
    else this.open(work, current.key);
  }

  /** Save the open sheet, but never over what another tab has saved. @param {Work} work */
  #save(work) {
    const current = this.#current;
    if (current?.work !== work) return;
    if (![null, current.entry].includes(entryOf(current.key))) {
      this.#continueAs(current, movedKey(current.key, current.entry) ?? storage.freeKey(current.key));
    }
    save(current.key, work);
    current.entry = entryOf(current.key);
  }

  /** Make the open sheet a version of its own, and leave the focus in its editor. @param {{key: string}} current @param {string} key */
  #continueAs(current, key) {
    current.key = key;
    setOpenKey(key);
    this.#notice.replaceChildren(make("p", {}, tr("Another tab has changed this sheet too, so “Your sheets” now lists both versions.")));
  }

  /** @param {Work} work @param {string} key */
  async open(work, key) {
    const entry = entryOf(key);
    do {
      this.#close();
      await this.#closed;
    } while (this.#current); // another file was opened meanwhile
    const close = () => {
      this.#close();
      this.#start.querySelector("input")?.focus();
    };
    const downloaded = () => storage.markDownloaded(this.#current?.key ?? key);
    const view = new SheetView(work, this.#runner, { save: () => this.#save(work), downloaded, close });
    this.#current = { key, work, view, entry };
    setOpenKey(key);
    this.#start.hidden = true;
    this.#place.append(view.element);
    view.element.querySelector(/** @type {"button"} */ ("button:not([hidden])"))?.focus({ preventScroll: true });
    this.#follow(); // another tab may have gone on meanwhile
    return view;
  }

  #close() {
    if (this.#current) this.#closed = this.#current.view.dispose();
    this.#current = null;
    setOpenKey("");
    this.#notice.replaceChildren();
    this.#start.hidden = false;
    this.#listSaved();
  }

  /** @param {string} text @param {HTMLElement[]} buttons */
  #notify(text, ...buttons) {
    this.#notice.replaceChildren(make("p", {}, text), ...buttons);
    this.#notice.focus();
  }

  // ---- files -----------------------------------------------------------------------------------

  #filePicker() {
    const input = make("input", { type: "file", ariaLabel: tr("The notebook of your sheet") });
    input.addEventListener("change", () => {
      const files = [...input.files ?? []];
      input.value = ""; // or choosing the same file again would do nothing
      if (files.length) this.#openFiles(files);
    });
    return make("section", { className: "sheet-card sheet-drop" },
      make("h2", {}, tr("Open your sheet")),
      make("p", {}, tr("Choose the .ipynb file that your instructor gave you, or drop it on this page.")),
      input);
  }

  /** @param {File[]} files */
  async #openFiles(files) {
    if (files.length !== 1) {
      this.#notify(tr("Open one file at a time."));
      return;
    }
    const [file] = files;
    let notebook;
    try {
      notebook = await readSheet(file);
    } catch (failure) {
      if (!(failure instanceof FileError)) throw failure;
      this.#notify(failure.describe(file.name));
      return;
    }
    // Some platforms append an ending of their own, and Jupyter would not open that file.
    const name = /\.ipynb$/i.test(file.name) ? file.name : `${file.name.replace(/(\.ipynb)?\.(txt|json)$/i, "")}.ipynb`;
    const work = { name, notebook, savedAt: 0 };
    const key = keyOf(work);
    const useFile = async () => (await this.open(work, key)).save();
    const saved = load(key);
    if (!saved || contentOf(saved) === contentOf(work)) {
      await useFile();
      return;
    }
    this.#close();
    this.#notify(
      tr("This browser has other answers to this sheet than {file}. They were last changed on {date}.", { file: file.name, date: dateOf(saved.savedAt) }),
      button(tr("Keep this browser's answers"), () => this.open(load(key) ?? saved, key), "sheet-primary"),
      button(tr("Replace them with the file"), () => confirm(tr("Delete this browser's answers, and open {file}?", { file: file.name })) && useFile()),
      button(tr("Download this browser's answers"), () => download(saved.notebook, saved.name)),
    );
  }

  // ---- practice sheets -------------------------------------------------------------------------

  /** @param {Template[]} templates */
  #practicePicker(templates) {
    const choice = make("select", { ariaLabel: tr("Sheet to practice") }, ...templates.map(({ name, title }) => new Option(title, name)));
    const status = make("p", { className: "sheet-status", role: "status" });
    const create = button(tr("Make a practice sheet"), async () => {
      const { name, template } = templates[choice.selectedIndex];
      const making = tr("Making your sheet");
      create.disabled = true;
      setText(status, making);
      try {
        const reply = await this.#runner.ask({ do: "practice sheet", sheet: name, template }, (text) => setText(status, text), making);
        const work = { name: `sheet-${name}-practice.ipynb`, notebook: asSheet(reply.notebook), savedAt: 0 };
        if (!this.#current) (await this.open(work, keyOf(work))).save(); // unless a file was opened meanwhile
        setText(status, "");
      } catch (failure) {
        setText(status, tr("The sheet could not be made: {reason}", { reason: /** @type {Error} */ (failure).message }));
      }
      create.disabled = false;
    });
    return make("section", { className: "sheet-card" },
      make("h2", {}, trc("sheet", "Practice")),
      make("p", {}, tr("A practice sheet has new random numbers each time, and shows its solutions if you ask.")),
      make("div", { className: "sheet-actions" }, choice, create),
      status);
  }

  // ---- saved work ------------------------------------------------------------------------------

  #listSaved() {
    const rows = list().map(({ key, work }) => make("li", {},
      make("span", {}, make("strong", {}, work.name), ` ${dateOf(work.savedAt)}`,
        isSecondVersion(key, work) ? ` ${tr("(another version)")}` : ""),
      make("span", { className: "sheet-actions" },
        button(trc("sheet", "Continue"), () => this.open(load(key) ?? work, key)),
        button(trc("sheet", "Remove"), () => {
          if (!confirm(tr("Remove {file} and its answers from this browser?", { file: work.name }))) return;
          remove(key);
          this.#listSaved();
        }))));
    this.#saved.replaceChildren(...(rows.length ? [make("h2", {}, tr("Your sheets")), make("ul", {}, ...rows)] : []));
  }
}
