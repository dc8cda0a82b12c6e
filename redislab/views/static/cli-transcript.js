// What the redis-cli prompt has printed: the finished commands, and a pane for each one that streams.

import { html } from "./dom.js";
import { prose } from "./prose.js";
import { tr } from "./translate.js";

/**
 * @typedef {object} Entry
 * @property {string} node
 * @property {string} prompt
 * @property {string} line
 * @property {string | null} reply
 * @property {boolean} failed
 * @property {number[]} [error_lines] of a report, whose other lines are no errors, whatever `failed` says
 * @property {boolean} [streaming] it is still printing
 * @property {boolean} [tail] the end of the reply matters most
 * @property {string} [note] explains the reply
 * @property {"prose" | "definitions"} [layout] text with code in backticks, or lines with two columns
 */

const INTERRUPT = "^C"; // as in `labs/prompt/sessions.py`
const SLACK = 4; // px of rounding in scroll positions

/** @param {Entry} entry */
const isRunning = (entry) => entry.reply === null || Boolean(entry.streaming);

/**
 * Return the entries for the transcript: those since the last `clear`, and any that still wait.
 * @param {Entry[]} entries
 */
export function listed(entries) {
  const cleared = entries.findLastIndex(({ line }) => line.toLowerCase() === "clear");
  return entries.filter((entry, index) =>
    (index > cleared || entry.reply === null) && !entry.streaming && entry.line.split(" ")[0] !== INTERRUPT);
}

/** @param {Entry} entry */
const drawLine = ({ prompt, line }) => html("div", {}, html("span", { class: "rl-quiet" }, `${prompt} `), html("b", {}, line));

/** @type {(text: string) => Node[]} Set the second column apart, so that a phone can put it below the first. */
const definitions = (text) => text.split("\n").map((line) => {
  const [, term, meaning] = line.match(/^(.+? {2,})(.+)$/) ?? [];
  return term ? html("div", {}, html("span", { class: "rl-cli-term" }, term), html("span", { class: "rl-cli-meaning" }, meaning)) : html("div", {}, line);
});

/** @type {(text: string, errors: number[]) => (Node | string)[]} */
const report = (text, errors) => text.split(/(?<=\n)/).map((line, index) => (errors.includes(index) ? html("span", { class: "rl-cli-error" }, line) : line));

/** @param {Entry} entry */
function drawReply({ reply, failed, layout, error_lines: errors }) {
  if (errors) return html("div", { class: "rl-cli-reply" }, report(reply ?? "", errors));
  return html("div", { class: failed ? "rl-cli-error" : "rl-cli-reply" }, layout ? { prose, definitions }[layout](reply ?? "") : reply);
}

/** @param {(node: string, line: string) => void} enter */
export function cliTranscript(enter) {
  /** @type {Entry[]} */
  let running = [];
  /** @type {HTMLElement | null} */
  let latest = null; // the entry that changed last

  const log = html("div", { class: "rl-transcript", role: "log", tabindex: "0", "aria-label": tr("redis-cli transcript"), hidden: true });
  const expand = html("button", { type: "button", class: "rl-cli-expand", hidden: true, onclick: toggleExpanded }, tr("Expand"));
  const streams = html("div", {});
  const element = html("div", { class: "rl-cli-output" }, log, expand, streams);

  // A new width wraps the lines differently, which moves the latest entry out of sight.
  if (typeof ResizeObserver !== "undefined") new ResizeObserver(showLatest).observe(log, { box: "border-box" });

  function showLatest() {
    const entry = latest?.isConnected ? latest : /** @type {HTMLElement | null} */ (log.lastChild);
    const top = entry?.offsetTop ?? 0; // a long reply is read from its top, and a log from its end
    log.scrollTop = entry?.dataset.tail ? Math.max(top, top + entry.offsetHeight + SLACK - log.clientHeight) : top;
    const overflows = log.scrollHeight > log.clientHeight + SLACK || log.scrollWidth > log.clientWidth + SLACK;
    expand.hidden = log.hidden || !(overflows || element.classList.contains("rl-expanded"));
  }

  function toggleExpanded() {
    expand.textContent = element.classList.toggle("rl-expanded") ? tr("Collapse") : tr("Expand");
    showLatest();
  }

  /** @param {Entry} entry */
  const stop = ({ node, line }) => enter(node, `${INTERRUPT} ${line}`);

  /** @param {Entry} entry */
  const stopButton = (entry) => html("button", {
    type: "button", class: "rl-cli-stop", "aria-label": tr("Ctrl-C: stop {command}", { command: entry.line }), onclick: () => stop(entry),
  }, "Ctrl-C");

  /** @param {Entry} entry */
  function drawWaiting(entry) {
    const [before, after] = tr("Waiting for a reply. {button} or another command to this node interrupts it.").split("{button}");
    return html("div", { class: "rl-quiet" }, before, stopButton(entry), after);
  }

  /** @param {Entry} entry */
  const drawEntry = (entry) => html(
    "div", {}, drawLine(entry),
    entry.reply === null ? drawWaiting(entry) : drawReply(entry),
    entry.note ? html("div", { class: "rl-quiet rl-cli-note" }, entry.note) : null,
  );

  /** @param {Entry} entry */
  const drawStream = (entry) => html(
    "div", { class: "rl-cli-stream" },
    html("div", { class: "rl-cli-heading" }, drawLine(entry), stopButton(entry)),
    // Not a live region, or a screen reader would never stop reading MONITOR.
    html("div", { class: "rl-transcript rl-cli-reply", role: "group", tabindex: "0", "aria-label": tr("Output of {command}", { command: entry.line }) }),
  );

  /**
   * Give a parent one child for each entry, and return the last new one. Unchanged children stay,
   * or a screen reader would read them again.
   * @param {HTMLElement} parent
   * @param {Entry[]} entries
   * @param {(entry: Entry) => string} keyOf
   * @param {(entry: Entry) => HTMLElement} draw
   */
  function reconcile(parent, entries, keyOf, draw) {
    const old = /** @type {HTMLElement[]} */ ([...parent.children]);
    let fresh = null;
    for (const entry of entries) {
      const key = keyOf(entry);
      const found = old.findIndex((child) => child.dataset.key === key);
      if (found >= 0) {
        for (const gone of old.splice(0, found + 1).slice(0, -1)) gone.remove();
        continue;
      }
      fresh = draw(entry);
      fresh.dataset.key = key;
      if (entry.tail) fresh.dataset.tail = "true";
      parent.insertBefore(fresh, old[0] ?? null);
    }
    for (const gone of old) gone.remove();
    return fresh;
  }

  /**
   * Show a stream's text, and follow its end unless the reader has scrolled up.
   * @param {HTMLElement} pane
   * @param {string} text
   */
  function follow(pane, text) {
    const isAtEnd = pane.scrollTop + pane.clientHeight + SLACK >= pane.scrollHeight;
    const shown = pane.textContent ?? "";
    if (!text.startsWith(shown)) pane.textContent = text;
    else if (text !== shown) pane.append(text.slice(shown.length)); // this keeps a selection
    if (isAtEnd) pane.scrollTop = pane.scrollHeight;
  }

  /** @param {Entry[]} entries */
  function show(entries) {
    running = entries.filter(isRunning);
    const [finished, streaming] = [listed(entries), entries.filter((entry) => entry.streaming)];
    const count = log.children.length;
    const fresh = reconcile(log, finished, (entry) => JSON.stringify(entry), drawEntry);
    log.hidden = !finished.length;
    latest = fresh ?? latest;
    if (fresh || count !== finished.length) showLatest();
    reconcile(streams, streaming, ({ node, line }) => JSON.stringify([node, line]), drawStream);
    streaming.forEach((entry, index) => follow(/** @type {HTMLElement} */ (streams.children[index].lastChild), entry.reply ?? ""));
  }

  /**
   * Stop the newest running command, if possible on a given node. Return whether there was one.
   * @param {string} node
   */
  function interrupt(node) {
    const entry = running.findLast((each) => each.node === node) ?? running.at(-1);
    if (entry) stop(entry);
    return Boolean(entry);
  }

  return { element, show, interrupt };
}
