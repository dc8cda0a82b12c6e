// The frame around a picture: the player, the featured controls, "Explore", and the redis-cli prompt.
// A notebook, a live page and a recording all get it from here. An opening lab begins with less (opening.js).
//
// Everything that the reader does to a lab goes through `perform`. A live lab is sent the command,
// after a fork if the reader has gone back in time. A recording passes it to its page, which starts
// the lab (see `offer`).

import { actionMenu, menuItem } from "./action-menu.js";
import { cliPrompt } from "./cli-prompt.js";
import { groupsOf } from "./control-groups.js";
import { captionOf, drawControl } from "./controls.js";
import { copyLink } from "./copy-link.js";
import { html, useStyle } from "./dom.js";
import { actionOf } from "./opening.js";
import { eventList, keepKeys, onKey, playerBar } from "./player-bar.js";
import { scenarioTools } from "./scenario-tools.js";
import { statusLine } from "./status-line.js";
import { wordingOf } from "./story.js";
import { storyList } from "./story-list.js";
import { tr, trc } from "./translate.js";

useStyle("shell.css");

// The player stands in for these two controls of `views/core/timed.py`.
const PLAY_CONTROL = "play time";
const SPEED_CONTROL = "speed";
const REPAIR = "repair"; // as in `views/core/repairs.py`
const SKIP_CONTROL = /^run \d+ s$/; // these pass time themselves, so they leave a paused lab paused

/**
 * @typedef {import("./controls.js").Control} Control
 * @typedef {{type: string, [field: string]: any}} Message
 * @typedef {{label: string, caption?: string, text: string}} Complaint `caption` is the label's translation
 *
 * @typedef {object} Panel what `View.describe_controls` returns
 * @property {Control[][]} rows
 * @property {string[]} [featured]
 * @property {string[]} [actions] what can be done to nodes and links
 * @property {import("./action-menu.js").Item[]} [menu] the items of those actions that are faults
 * @property {import("./cli-prompt.js").PromptState} [cli]
 * @property {string} [hint] replaces the default hint under the controls
 * @property {string} [next_step] the featured button to offer while the main one can't be pressed, or "repair"
 * @property {string[]} [ends_game] while a game is running, the buttons that throw it away
 * @property {boolean} [forks]
 * @property {boolean} [real_time]
 * @property {Complaint} [complaint]
 *
 * @typedef {object} Host what a page adds to the shell
 * @property {(commands: Message[]) => void} [takeOver] starts a recording's lab, and performs the commands
 * @property {HTMLElement} [button] goes under "Explore" in a recording, and at the end of the status line in a live lab
 * @property {HTMLElement} [note] goes into the status line
 * @property {{element: HTMLElement, control: string}} [first] replaces a control, as the primary button
 */

export class Shell {
  /** @type {Panel} */
  panel = { rows: [] };
  /** @type {Host} */
  host = {};
  /** @type {Map<string, {control: Control, element: HTMLElement, refresh(): void}>} */
  controls = new Map();
  /** @type {Set<string>} The captions of controls that a text has named. They don't wait for "Explore". */
  named = new Set();
  /** The last complaint, and the wording of the caption that it was true for. */
  complaint = { text: "", wording: "" };
  /** @type {() => object | null | undefined} What a link needs besides the run. */
  changesOfDrawing = () => null;

  /**
   * @param {HTMLElement} view with the stage as its last child
   * @param {any} kind what the drawing's module created
   * @param {any} player
   * @param {((command: Message) => void) | null} send null for a recording
   * @param {import("./opening.js").Opening} [opening]
   */
  constructor(view, kind, player, send, opening = null) {
    this.opening = opening;
    this.kind = kind;
    this.isOpen = Boolean(kind.opensMore);
    this.player = player;
    this.send = send;
    this.status = statusLine();
    this.bar = kind.player ? playerBar(player, view.lastChild) : null;
    this.story = kind.player ? storyList(player) : null;
    this.events = kind.events ? eventList(player) : null;
    this.tools = kind.scenario ? scenarioTools(player, send, (/** @type {string} */ message) => this.status.set({ message })) : null;
    this.view = view;
    this.link = copyLink(view, player, send, (/** @type {string} */ message) => this.status.set({ message, complaint: "" }), () => this.changesOfDrawing());
    this.prompt = cliPrompt(this.perform);
    this.menu = actionMenu(view, (/** @type {string} */ target, /** @type {string} */ action) => {
      if (action === "cli" || action === "log") this.revealPrompt();
      if (action === "cli") this.prompt.focus(target);
      else if (action === "log") this.prompt.showLog(target);
      else this.perform({ type: "act", target, action });
    });
    this.featured = html("div", { class: "rl-featured" });
    this.repairButton = html("button", {
      type: "button", hidden: true, title: tr("Restart dead nodes, resume frozen ones, and heal all links"),
      onclick: () => this.perform({ type: "act", target: "", action: REPAIR }),
    }, tr("Repair the lab"));
    this.others = html("div", { class: "rl-rows" });
    this.tray = html("div", { class: "rl-tray" }, this.link.button, this.tools?.bar, this.bar?.speedField);
    this.more = html("div", { class: "rl-more", hidden: true }, this.tray, this.link.fields, this.others, this.events?.box, this.story?.element);
    this.moreButton = html("button", { type: "button", class: "rl-more-button", onclick: () => this.setExplored(Boolean(this.more.hidden)) }, tr("Explore"));
    this.footer = html("div", { class: "rl-footer" }, this.status.element);
    this.question = html("div", { class: "rl-confirm", role: "alertdialog", "aria-label": tr("This ends your current game."), hidden: true });
    this.element = html(
      "div", { class: "rl-controls", role: "group", "aria-label": tr("Lab controls") },
      html("div", { class: "rl-actions" }, this.featured, this.moreButton), this.question, this.footer, this.more,
    );
    if (this.bar) {
      view.append(this.bar.slider.element, this.bar.bar);
      view.addEventListener("keydown", (event) => onKey(event, player));
    }
    view.append(this.element);
    view.addEventListener("keydown", keepKeys);
    for (const words of opening?.italics ?? []) this.named.add(words);
    opening?.onVisit((italics) => {
      for (const words of italics) this.named.add(words);
      const inRow = [...this.controls.values()].filter(({ element }) => this.featured.contains(element)).map(({ control }) => captionOf(control));
      if (italics.some((words) => ![...inRow, tr("Explore")].includes(words))) this.setExplored(true);
      this.show();
    });
  }

  /** @param {boolean} isOpen */
  setExplored(isOpen) {
    this.isOpen = isOpen;
    this.opening?.setExplored(isOpen);
    this.update();
  }

  revealPrompt() {
    if (this.isPromptHidden) this.setExplored(true);
  }

  /** @returns {import("./opening.js").Needs} */
  get needs() { return { ...this.kind.opening, ...this.player.recording.meta.opening }; }
  get isPromptHidden() { return Boolean(this.opening?.isSimple && !this.needs.prompt); }
  get nextStep() { return (this.player.index === this.player.last || this.player.following) && this.panel.next_step; }
  get caption() { return this.view.querySelector(".rl-caption")?.textContent ?? ""; }

  /** The hint mentions only what is on the screen. */
  get hint() {
    const { hint, actions = [] } = this.panel;
    if (hint !== undefined) return this.isPromptHidden && hint.includes(trc("of redis-cli", "prompt")) ? "" : hint;
    if (!actions.length || !this.view.querySelector(".rl-pick")) return "";
    return actions.includes("cut") && this.view.querySelector(".rl-net-link") ? tr("Click a node or a link to break it.") : tr("Click a node to break it.");
  }

  /**
   * Do what the reader asked for.
   * @param {Message} command
   */
  perform = (command) => {
    const control = this.panel.ends_game?.includes(command.control) && this.controls.get(command.control)?.control;
    if (control) this.confirmEnd(captionOf(control), () => this.dispatch(command));
    else this.dispatch(command);
  };

  /**
   * Do something that throws the run away, after asking if it is a running game. The question is part of the view,
   * because `confirm` answers no without asking in the sandboxed frames of some notebooks.
   * @param {string} label of the button that agrees
   * @param {() => void} action
   */
  confirmEnd(label, action) {
    if (!this.panel.ends_game) {
      action();
      return;
    }
    const asker = /** @type {HTMLElement | null} */ (document.activeElement);
    const close = () => {
      this.question.hidden = true;
      asker?.focus();
    };
    const onkeydown = (/** @type {KeyboardEvent} */ { key }) => { if (key === "Escape") close(); };
    const keep = html("button", { type: "button", onclick: close, onkeydown }, tr("Keep playing"));
    const agree = html("button", { type: "button", onclick() { close(); action(); }, onkeydown }, label);
    this.question.replaceChildren(html("b", {}, tr("This ends your current game.")), agree, keep);
    this.question.hidden = false;
    keep.focus();
  }

  /** @param {Message} command */
  dispatch(command) {
    const { player, send } = this;
    if (!send) {
      this.host.takeOver?.([command]);
      return;
    }
    // A field that changes a simulation is like a button: its effect shows only as time passes.
    const needsTime = player.simulation && this.controls.get(command.control)?.control.acts;
    if ((command.type === "set" && !needsTime) || command.type === "pick") {
      send(command);
      // The change applies to the latest frame, so an earlier one would hide its effect.
      if (command.control in this.recordedValues()) player.follow();
      return;
    }
    const jumps = !player.following && !this.panel.forks && (player.simulation || player.realTime);
    this.status.set({ message: jumps ? tr("This lab can't change its past, so it has jumped to the present.") : "" });
    if (!player.following && this.panel.forks) send({ type: "fork", time: player.now });
    player.follow();
    if (command.control !== PLAY_CONTROL) send(command);
    if (!SKIP_CONTROL.test(command.control ?? "")) player.simulation?.start();
    if (command.type === "cli" && !this.prompt.element.contains(document.activeElement)) this.prompt.focus(command.node);
  }

  /**
   * Handle a click on a node ("redis-1") or a link ("redis-1 - redis-2") of the picture.
   * @param {string} target
   * @param {{anchor?: Element, state?: string}} [options]
   */
  pick = (target, options = {}) => {
    const { actions = [], cli } = this.panel;
    if (!this.send && !this.host.takeOver) return;
    if (!actions.length && !cli) {
      this.perform({ type: "pick", target }); // such a view selects the target in its own controls
      return;
    }
    const hasPrompt = Boolean(cli?.nodes.some(([name]) => name === target));
    const { state } = this.player.recording.frames[this.player.index];
    const offered = [...actions, hasPrompt && "cli", hasPrompt && this.prompt.hasLog(target) && "log"];
    this.menu.open(target, options, { frameState: state, servers: this.player.recording.meta.servers, offered, described: this.panel.menu });
  };

  /** @type {(action: string) => string} The label of a menu's action. */
  labelOf = (action) => menuItem(action, this.panel.menu)?.label ?? action;

  /** @type {(control?: string) => boolean} Whether a control's name is that of the player's own button. */
  isPlayButton = (control) => control === PLAY_CONTROL;

  /**
   * Add a page's own parts. With `takeOver`, a recording shows the controls of its lab.
   * @param {Host} host
   */
  offer(host) {
    this.host = host;
    if (host.button && host.takeOver) this.link.button.before(host.button);
    else if (host.button) this.footer.append(host.button);
    if (host.note) this.status.element.append(host.note);
    if (host.takeOver) {
      this.player.startLab = () => this.perform({ type: "press", control: PLAY_CONTROL });
      this.setPanel(this.player.recording.meta.controls ?? { rows: [] });
    } else this.update();
  }

  /** @param {Panel} panel */
  setPanel(panel) {
    const layout = (/** @type {Panel} */ { rows, featured }) => JSON.stringify([rows.flat().map(({ name }) => name), featured]);
    const isSame = this.controls.size > 0 && layout(panel) === layout(this.panel);
    this.panel = panel;
    this.view.toggleAttribute("data-game-on", Boolean(panel.ends_game)); // for pages that can replace the view
    if (!panel.ends_game) this.question.hidden = true;
    // Redrawing would take the focus away.
    if (isSame) for (const control of panel.rows.flat()) this.changeControl(control.name, control);
    else this.drawControls();
    this.connectPlayer();
    if (panel.cli && !this.prompt.element.parentNode) {
      // Tools that are open from the start must not come between the picture and the prompt.
      if (this.opening || this.kind.opensMore) this.more.before(this.prompt.element);
      else this.element.append(this.prompt.element);
    }
    this.prompt.update(panel.cli);
    this.tools?.allowForks(Boolean(panel.forks));
    if (panel.complaint && panel.complaint.text !== this.complaint.text) this.complain(panel.complaint);
    this.update();
    this.show();
  }

  drawControls() {
    const { rows, featured = [] } = this.panel;
    const { first } = this.host;
    this.controls = new Map(rows.flat().map((control) => [control.name, { control, ...drawControl(control, this.perform) }]));
    const elementOf = (/** @type {string} */ name) => this.controls.get(name)?.element;
    const inRow = featured.filter((name) => name !== first?.control).map(elementOf);
    if (!first) inRow.find((element) => element?.matches("button"))?.classList.add("rl-primary");
    const rest = rows
      .map((row) => row.filter(({ name }) => ![PLAY_CONTROL, SPEED_CONTROL, ...featured].includes(name)))
      .filter((row) => row.length);
    const drawRow = (/** @type {Control[]} */ row) => html("div", { class: "rl-row" }, row.map(({ name }) => elementOf(name)));
    // A view that features nothing is a form, which needs all of its fields in sight.
    this.featured.replaceChildren(...(first ? [first.element] : []), ...(featured.length ? inRow.filter((each) => !!each) : rest.map(drawRow)), ...(this.send && this.panel.actions?.length ? [this.repairButton] : []));
    this.others.replaceChildren(...groupsOf(featured.length ? rest : []).map(([heading, group]) => html("div", { class: "rl-control-group", role: "group", "aria-label": heading }, group.map(drawRow))));
  }

  /** @returns {Record<string, unknown>} the values that controls had in the current frame, by name */
  recordedValues() {
    return this.player.recording.frames[this.player.index]?.state.control_values ?? {};
  }

  /** Make controls follow playback. Unchanged ones are left alone, since the reader may be dragging one. */
  showRecordedValues() {
    const { control_labels: labels, control_options: choices } = this.player.recording.frames[this.player.index]?.state ?? {};
    // A press acts on the moment that is shown, so a control says what it would do then.
    for (const [name, { control }] of this.controls) {
      const [label, options, value] = [labels?.[name], this.send ? null : choices?.[name], this.recordedValues()[name]];
      if (options && String(options) !== String(control.options)) this.changeControl(name, { options });
      if (options && !options.some((/** @type {unknown[]} */ option) => option[1] === control.value)) this.changeControl(name, { value: options[0][1] });
      if (value !== undefined && value !== control.value) this.changeControl(name, { value });
      if (label && label !== control.label) this.changeControl(name, { label });
    }
  }

  /** Decide which featured controls the simple view shows in this frame. */
  showSimpleControls() {
    const { recording: { frames, meta }, index, last } = this.player;
    // Older recordings list the buttons that wait for the last frame.
    const unavailable = frames[index]?.state.unavailable ?? Object.keys((index < last && meta.after_story) || {});
    for (const [, words] of `${this.caption} ${this.hint}`.matchAll(/“(.+?)”/g)) this.named.add(words);
    const featured = (this.panel.featured ?? []).flatMap((name) => this.controls.get(name) ?? []);
    const action = actionOf(featured.map(({ control }) => control), this.needs);
    for (const { control, element } of featured) {
      const isUnavailable = unavailable.includes(control.name);
      if (isUnavailable && element.contains(document.activeElement)) this.bar?.play.focus({ preventScroll: true });
      element.classList.toggle("rl-unavailable", isUnavailable);
      const isWanted = action.includes(control.name) || this.named.has(captionOf(control)) || control.name === this.nextStep;
      element.classList.toggle("rl-extra", !isWanted || (isUnavailable && Boolean(this.nextStep))); // which takes its place
    }
  }

  connectPlayer() {
    const { player, send } = this;
    player.realTime = Boolean(send && this.panel.real_time);
    if (!send || !this.controls.has(PLAY_CONTROL)) return;
    player.speed = this.controls.get(SPEED_CONTROL)?.control.value ?? 1;
    player.simulation = {
      start: () => send({ type: "play" }),
      stop: () => send({ type: "hold" }),
      setSpeed: (/** @type {number} */ value) => send({ type: "set", control: SPEED_CONTROL, value }),
    };
  }

  /**
   * @param {string} name
   * @param {Partial<Control>} changes
   */
  changeControl(name, changes) {
    const drawn = this.controls.get(name);
    if (!drawn) return;
    Object.assign(drawn.control, changes);
    drawn.refresh();
    if (name === SPEED_CONTROL && this.player.simulation) {
      this.player.speed = drawn.control.value;
      this.bar?.update();
    }
  }

  /** @param {Complaint} complaint */
  complain({ label, caption, text }) {
    this.complaint = { text, wording: wordingOf(this.caption) };
    const source = captionOf(this.controls.get(label)?.control ?? { label, caption });
    this.status.set({ complaint: text && label !== PLAY_CONTROL ? tr("{label}: {text}", { label: source, text }) : text });
  }

  /** The lab is gone for good, so only its recording can still be played. */
  disable() {
    this.panel = { rows: [] };
    this.view.removeAttribute("data-game-on");
    this.question.hidden = true;
    this.player.simulation = null;
    this.status.set({ hint: "" });
    this.link.button.disabled = true;
    for (const control of this.element.querySelectorAll(":is(.rl-featured, .rl-rows, .rl-tools, .rl-cli) :is(button, select, input)")) {
      /** @type {HTMLInputElement} */ (control).disabled = true;
    }
  }

  /** @param {any} message from Python, or from the page that runs it */
  receive(message) {
    if (message.type === "controls") this.setPanel(message.controls);
    else if (message.type === "control") this.changeControl(message.control, message);
    else if (message.type === "complaint") this.complain(message);
    else if (message.type === "cli") this.prompt.update(this.panel.cli = message.cli);
    else if (message.type === "link") this.link.receive(message);
    else if (message.type === "failure") this.status.set({ failure: message.text });
    else if (message.type === "tell" && (this.tools || this.panel.forks || this.panel.cli)) this.status.set({ message: message.text });
    else this.tools?.receive(message);
    if (message.type === "failure" && message.text) this.element.hidden = false;
  }

  /** The recording has changed. */
  update() {
    const { meta, events } = this.player.recording;
    this.bar?.update();
    this.tools?.update();
    if (this.story) this.story.element.hidden = Boolean(this.bar?.bar.hidden) || !this.player.hasStory;
    // A live lab that can't be linked keeps the button, which then says why.
    this.link.button.hidden = !(this.send ? meta.scenario || this.panel.cli : this.view.dataset.link);
    const hasMore = this.opening || this.bar?.bar.hidden === false || this.others.children.length || meta.scenario || (this.events && events.length);
    this.moreButton.hidden = !hasMore && this.link.button.hidden;
    this.more.hidden = this.opening?.isSimple ?? !this.isOpen;
    this.moreButton.setAttribute("aria-expanded", String(!this.more.hidden));
    this.prompt.element.classList.toggle("rl-extra", this.isPromptHidden);
    this.status.set({ hint: this.hint });
    this.element.hidden = this.moreButton.hidden && !this.featured.children.length && !this.host.button && !this.panel.cli;
  }

  /** The player has moved. */
  show() {
    const { following, recording, index } = this.player;
    this.prompt.showMoment(following ? null : recording.frames[index]?.time ?? null);
    this.showRecordedValues();
    this.repairButton.hidden = this.nextStep !== REPAIR;
    this.repairButton.classList.toggle("rl-primary", !this.repairButton.hidden); // on a phone, that puts it in the main button's place
    if (this.opening?.isSimple) this.showSimpleControls();
    if (this.complaint.text && wordingOf(this.caption) !== this.complaint.wording) this.status.expireComplaint();
    this.bar?.show();
    this.events?.show();
    this.story?.show();
  }
}
