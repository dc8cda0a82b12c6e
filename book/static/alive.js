// Recordings come alive: under each one that can, a button that starts its lab in the reader's browser, at
// the moment that the recording shows. What runs the lab is loaded when a reader asks for it, or
// is about to. Nothing else is: a page with such a recording
// loads only `alive.json`, which says what there is. For a reader who has used a lab before, Python starts while they
// read, but only from the cache.
//
// While the lab loads, the recording takes the reader's commands, and the lab performs them in order. A recording
// can also contain the reader's likely first action (`meta.first_action`), which it then plays at once.

(() => { // other scripts of the page have a `load`, too
  const { tr, trNoop } = window.redislabI18n;
  const { language } = window.redislabEdition;
  const EDITION = new URL("../", document.currentScript.src);
  const ROOT = new URL(window.redislabEdition.root, EDITION); // all editions share the labs
  const ALIVE = new URL("alive/", ROOT);
  const USED_KEY = `redislab-lab-used ${ROOT.href}`;

  const REST_MS = 150; // a pointer that stays so long on a button is about to press it
  const RETRY_MS = 500;
  const STALL_SECONDS = 20; // without any progress
  const MB = (bytes) => `${Math.round(bytes / 1e6)} MB`;
  const UP_NEXT = trNoop("Up next: {commands}");
  const NOT_DONE = trNoop("Not done: {commands}");
  // While the lab loads, a menu's action is listed as its label and its target, except for these long labels.
  const ACTIONS = { point: trNoop("point {target}"), follow: trNoop("follow {target}"), move: trNoop("move {target}") };

  // While `make book` is still building the labs, its server answers 202 Accepted.
  async function fetchIndex() {
    for (;;) {
      const answer = await fetch(new URL("alive.json", ALIVE), { cache: "no-cache" });
      if (answer.status !== 202) return answer;
      await new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });
    }
  }

  // What the build has made for the labs, with the files of this page's language; null where it could not make anything.
  let about = null;
  function whatThereIs() {
    about ??= fetchIndex()
      .then((answer) => (answer.ok ? answer.json() : null))
      .then((found) => (found?.page ? { ...found, ...found.languages?.[language] } : null))
      .catch(() => null);
    return about;
  }

  let labs = null;
  let imports = 0;
  function load(found) {
    // A browser remembers that an import has failed, unless the address differs.
    labs ??= import(new URL(found.page, ALIVE).href + (imports++ ? `#${imports}` : "")).then((module) => {
      module.begin(found, ALIVE.href);
      return module;
    }, (failure) => {
      labs = null;
      throw failure;
    });
    return labs;
  }

  const partsOf = ({ files, catalog }) =>
    ["loader", "script", "wasm", "library", "redislab"].map((name) => files[name]).concat(catalog?.file ?? []);
  const addressesOf = (found) => [found.page, found.worker, ...partsOf(found)].map((name) => new URL(name, ALIVE).href);
  const sizeOf = (found) => partsOf(found).reduce((sum, name) => sum + found.sizes[name], 0);

  /** Return why a part of the page didn't load: the given reason, unless no reload can help (folder-notice.js). */
  function whyNotLoaded(reason = tr("This page could not load its scripts. Check your connection and reload it. If you built this website yourself, the build has to finish with its labs first.")) {
    return location.protocol === "file:" ? tr("This needs a web server. The note at the top of the page says how to start one.") : reason;
  }

  window.redislabLabs = { address: ALIVE, whatThereIs, load, whyNotLoaded }; // for cells.js, search.js and the scripts in pages

  // A lab that has run once also runs offline, even if its page was loaded before the service worker existed.
  async function storeForOffline(found) {
    const ofPage = performance.getEntriesByType("resource")
      .filter(({ name, responseStatus = 200 }) => name.startsWith(ROOT.href) && responseStatus < 400)
      .map(({ name }) => name)
      .filter((name) => !name.includes("/building.")); // served only while `make book` runs
    window.redislabKept = await window.redislabOffline.store([...new Set([location.href, EDITION.href, ...ofPage, ...addressesOf(found)])]);
    localStorage.setItem(USED_KEY, "yes");
  }

  // An update renames the files, a browser may evict them, and a forced reload bypasses the service worker.
  async function mayStartUnasked(found) {
    if (!localStorage.getItem(USED_KEY) || navigator.connection?.saveData || !navigator.serviceWorker?.controller) return false;
    const stored = await Promise.all(addressesOf(found).map((address) => caches.match(address, { ignoreVary: true })));
    return stored.every(Boolean);
  }

  const endOf = (recording) => recording.frames.at(-1)?.time ?? 0;

  let warmUps = 0;
  /** Get ready for a lab once it is in sight, so that a tab in the background costs nothing. */
  function warmUpInSight(element, found, recording) {
    async function warmUp() {
      element.dataset.warm = await mayStartUnasked(found) ? "starting" : "no";
      if (element.dataset.warm === "no") return;
      // A first action plays the recording, and so its lab will be asked for the whole run.
      const replay = recording.meta.first_action && { recording: JSON.stringify(recording), time: endOf(recording) };
      (await load(found)).ask({ do: "warm up", view: `warm-${warmUps += 1}`, kind: recording.kind, ...replay }, ({ type }) => {
        element.dataset.warm = type === "warm" ? "yes" : "no";
      });
    }
    const watcher = new IntersectionObserver((entries) => {
      if (!entries.at(-1).isIntersecting) return;
      watcher.disconnect();
      warmUp().catch(() => {}); // storage is refused; any other failure shows at the click
    });
    watcher.observe(element);
  }

  // ---- recordings ------------------------------------------------------------------------------

  /**
   * @typedef {{type: string, [field: string]: any}} Command
   *
   * @typedef {object} FirstAction an action that the recording already contains (`failover_demo.py`)
   * @property {string} label
   * @property {Command[]} commands the ways to ask for it; the first is a button's
   * @property {number} frame the first frame that shows its effect
   * @property {number} repeatable_from the frame before which a lab would refuse to repeat it
   * @property {string} refusal
   */

  async function offer(element, view, recording) {
    const found = await whatThereIs();
    if (!found || !element.isConnected) return;
    const { player, shell } = view;
    /** @type {FirstAction | undefined} */
    const first = recording.meta.first_action;
    /** @type {Command[]} What the reader has asked for while the lab loads, all at the moment `commandsAt`. */
    let commands = [];
    let commandsAt = 0;
    let attempts = 0;
    let stallTimer;

    const make = (tag, className, properties) => Object.assign(document.createElement(tag), { className, ...properties });
    const note = make("span", "lab-alive-note", { role: "status", tabIndex: -1 });
    note.textContent = tr("Runs in your browser (loads {size}, once).", { size: MB(sizeOf(found)) });
    const pending = make("span", "lab-alive-pending", { role: "status" });
    const retry = make("button", "lab-alive-retry", { type: "button", textContent: tr("Try again"), hidden: true, onclick: tryAgain });
    const plain = offerButton(tr("Take over"), tr("Run this lab in your browser, from the moment shown"), () => takeOver([]));
    const primary = first && offerButton(first.label, "", () => takeOver([first.commands[0]]));
    const control = first?.commands[0].control;
    primary?.firstChild.classList.add("rl-primary");
    primary?.firstChild.setAttribute("data-control", control);
    element.dataset.alive = "";
    shell.offer({ takeOver, note, button: plain, first: first && { element: primary, control } });
    note.after(pending, retry);
    warmUpInSight(element, found, recording);

    const isStarting = () => element.dataset.alive === "starting";
    const isMidGesture = watchGestures(element);
    // The card of a message would close, and the other act of the first page may be showing.
    const isBusy = () => isMidGesture() || Boolean(element.closest("[data-act][hidden]"))
      || (!commands.length && Boolean(element.querySelector(".rl-net-card:not([hidden])")));
    // For a recording that is playing, the lab gets the whole run, and so can show whatever moment comes next.
    const shownMoment = () => (player.playing || player.index === player.last ? endOf(recording) : player.now);
    const moment = () => (commands.length ? commandsAt : shownMoment());
    element.querySelector(".rl-speed")?.addEventListener("change", () => { element.dataset.speed = player.speed; });

    const prepare = () => load(found).then((module) => module.prepare()).catch(() => {});
    // A pointer that rests on a button is about to press it; a finger presses at once.
    let resting;
    element.addEventListener("pointerover", ({ target }) => {
      clearTimeout(resting);
      if (target.closest(".lab-alive, .rl-featured button, .rl-menu")) resting = setTimeout(prepare, REST_MS);
    });
    element.addEventListener("pointerleave", () => clearTimeout(resting));
    element.querySelector(".rl-cli input")?.addEventListener("input", prepare, { once: true });

    /** @param {Command[]} asked */
    function takeOver(asked) {
      if (!isStarting()) commands = [];
      pending.textContent = "";
      if (!(asked.length === 1 && playFirstAction(asked[0]))) {
        player.pause();
        if (commands.length) player.seekTime(player.steps ? player.clock : commandsAt - player.zero);
        else commandsAt = player.now;
        commands.push(...asked);
        listCommands(UP_NEXT);
      }
      if (!isStarting()) start();
    }

    /** @type {(command: Command) => boolean} Answer a command from the recording, if that is what a lab would show. */
    function playFirstAction(command) {
      const isSame = (other) => Object.entries(other).every(([field, value]) => command[field] === value);
      if (commands.length || !first?.commands.some(isSame)) return false;
      const isRepeated = isStarting() && player.index >= first.frame;
      // A menu acts on the picture as it is, whereas the page's first button starts the story over.
      if ((isRepeated || command.type !== "press") && player.index >= first.repeatable_from) return false;
      player.pause();
      if (isRepeated) pending.textContent = first.refusal;
      else player.seek(first.frame);
      player.play();
      return true;
    }

    function listCommands(message) {
      const names = commands.map((command) => describe(command, shell)).filter(Boolean);
      pending.textContent = names.length ? tr(message, { commands: names.join(" · ") }) : "";
    }

    function say(text, { mayTakeLong = false } = {}) {
      if (note.textContent !== text) note.textContent = text;
      retry.hidden = true;
      clearTimeout(stallTimer);
      if (text && !isStarting()) revealStatus(); // a running lab has ended
      if (!text || mayTakeLong) return;
      stallTimer = setTimeout(() => {
        note.textContent = tr("The lab has made no progress for {seconds} seconds. Check your connection, or keep waiting.", { seconds: STALL_SECONDS });
        retry.hidden = false;
      }, STALL_SECONDS * 1000);
    }

    /** Scroll down to a failure, unless the reader has left this lab. */
    function revealStatus() {
      const status = shell.status.element;
      const isAtLab = element.getBoundingClientRect().top < innerHeight && status.getBoundingClientRect().top > 0;
      if (isAtLab) status.scrollIntoView({ block: "nearest", behavior: "instant" });
    }

    async function start() {
      const attempt = attempts += 1;
      // These two are about to lose the focus, which says whether the reader is still with this lab.
      if ([plain.firstChild, retry].includes(document.activeElement)) note.focus({ preventScroll: true });
      plain.firstChild.disabled = true;
      element.dataset.alive = "starting";
      say(tr("Starting the lab …"));
      try {
        const module = await load(found);
        if (attempt !== attempts) return;
        await module.takeOver({ element, recording, time: moment, commands, say, player, isBusy });
        pending.textContent = "";
        storeForOffline(found).catch(() => {});
      } catch (failure) {
        if (attempt !== attempts) return;
        say(tr("The lab does not run here: {reason}. The recording stays.", { reason: failure.message }), { mayTakeLong: true });
        listCommands(NOT_DONE);
        retry.hidden = false;
      }
      element.dataset.alive = "";
      plain.firstChild.disabled = false;
      if (!retry.hidden) revealStatus();
    }

    async function tryAgain() {
      if (isStarting()) {
        attempts += 1; // so that the end of the stalled attempt is not reported
        const module = await Promise.race([labs, null]); // null if it is the import that hangs
        if (module) module.stop(tr("it was started again"));
        else labs = null;
      }
      listCommands(UP_NEXT);
      start();
    }
  }

  /** @type {(command: Command, shell: any) => string} A command in the words of its control; "" if it has none. */
  function describe({ type, control, value, line, action, target }, shell) {
    if (type === "cli") return line;
    if (shell.isPlayButton(control)) return ""; // it needs no announcement
    if (type === "act") return ACTIONS[action] ? tr(ACTIONS[action], { target }) : `${shell.labelOf(action).toLowerCase()} ${target}`;
    const { label = control ?? "", caption = label, options } = shell.controls.get(control)?.control ?? {};
    if (type !== "set") return caption;
    return tr("{control}: {value}", { control: caption, value: options?.find((option) => option[1] === value)?.[0] ?? value });
  }

  /**
   * Watch for input that has begun but not ended, and that another view could not continue: a pressed button, an open
   * menu or list, a field that is being edited, or an input method's composition. The prompt's line is carried over.
   *
   * @type {(element: HTMLElement) => () => boolean}
   */
  function watchGestures(element) {
    let isEditing = false;
    element.addEventListener("input", ({ target, isComposing }) => {
      isEditing = Boolean(isComposing || target.closest(".rl-field"));
    });
    for (const type of ["change", "compositionend", "focusout"]) element.addEventListener(type, () => { isEditing = false; });
    const open = CSS.supports("selector(:open)") ? ".rl-menu, select:open" : ".rl-menu";
    return () => isEditing || element.matches(":active") || Boolean(element.querySelector(open));
  }

  function offerButton(label, title, onclick) {
    const holder = document.createElement("span");
    holder.className = "lab-alive";
    holder.append(Object.assign(document.createElement("button"), { type: "button", textContent: label, title, onclick }));
    return holder;
  }

  // redislab-view.js asks whether a recording's lab can be started, and says when it has drawn one.
  window.redislabCanResume = ({ meta }) => {
    if (meta.scenario) whatThereIs(); // while the drawing loads, so that it has its controls from the start
    return Boolean(meta.scenario);
  };
  document.addEventListener("redislab:drawn", ({ target, detail: { view, recording } }) => {
    if (window.redislabCanResume(recording)) offer(target, view, recording);
  });
})();
