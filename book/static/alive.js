// Recordings come alive: under each one that can, a button that starts its lab in the reader's browser, at
// the moment that the recording shows. What runs the lab is loaded when a reader asks for it, or
// is about to. Nothing else is: a page with such a recording
// loads only `alive.json`, which says what there is.

(() => { // other scripts of the page have a `load`, too
  const ROOT = new URL("../", document.currentScript.src);
  const ALIVE = new URL("alive/", ROOT);

  const REST_MS = 150; // a pointer that stays so long on a button is about to press it
  const RETRY_MS = 500;
  const MB = (bytes) => `${Math.round(bytes / 1e6)} MB`;

  // While `make book` is still building the labs, its server answers 202 Accepted.
  async function fetchIndex() {
    for (;;) {
      const answer = await fetch(new URL("alive.json", ALIVE), { cache: "no-cache" });
      if (answer.status !== 202) return answer;
      await new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });
    }
  }

  // What the build has made for the labs; null where it could not make anything.
  let about = null;
  function whatThereIs() {
    about ??= fetchIndex()
      .then((answer) => (answer.ok ? answer.json() : null))
      .then((found) => (found?.page ? found : null))
      .catch(() => null);
    return about;
  }

  let labs = null;
  function load(found) {
    labs ??= import(new URL(found.page, ALIVE).href).then((module) => {
      module.begin(found, ALIVE.href);
      return module;
    });
    return labs;
  }

  // The start that loads less computes three seconds longer, and so is sooner on lines up to 20 Mbit/s. A browser
  // that tells of its line (`downlink`, at most 10) knows nothing of the way to this machine itself.
  const ON_THIS_MACHINE = /^(localhost|127\..*|\[::1\])$/.test(location.hostname);
  const onSmallLine = () =>
    !ON_THIS_MACHINE && (Boolean(navigator.connection?.saveData) || (navigator.connection?.downlink ?? 10) < 10);

  // Either start has the modules of the first page's kind of lab. Other kinds need the whole library as well.
  const partsOf = ({ files }, kind) => [
    "loader", "script", "wasm",
    ...(onSmallLine() ? ["first-library", "first-redislab"] : ["memory"]),
    ...(kind === "failover" ? [] : ["library", "redislab"]),
  ].map((name) => files[name]);
  const sizeOf = (found, kind) => partsOf(found, kind).reduce((sum, name) => sum + found.sizes[name], 0);

  window.redislabLabs = { address: ALIVE, whatThereIs, load, onSmallLine }; // for cells.js

  // A lab that has run once also runs offline, even if its page was loaded before the service worker existed.
  async function storeForOffline(found, kind) {
    const ofLab = [found.page, found.worker, ...partsOf(found, kind)].map((name) => new URL(name, ALIVE).href);
    const ofPage = performance.getEntriesByType("resource")
      .filter(({ name, responseStatus = 200 }) => name.startsWith(ROOT.href) && responseStatus < 400)
      .map(({ name }) => name)
      .filter((name) => !name.includes("/building.")); // served only while `make book` runs
    window.redislabKept = await window.redislabOffline.store([...new Set([location.href, ...ofPage, ...ofLab])]);
  }

  // ---- recordings ------------------------------------------------------------------------------

  async function offer(element, view, recording) {
    const found = await whatThereIs();
    if (!found || !element.isConnected) return;
    const { player, shell } = view;
    // A page may say what its reader does first: {label, time: from which moment on, then: commands}.
    const first = JSON.parse(element.closest("[data-first]")?.dataset.first ?? "null");
    const note = document.createElement("span");
    note.className = "lab-alive-note";
    note.setAttribute("role", "status");
    note.textContent = `Runs in your browser (loads ${MB(sizeOf(found, recording.kind))}, once).`;
    const plain = offerButton("Take over", "Run this lab in your browser, from the moment shown", () => takeOver([]));
    const primary = first && offerButton(first.label, "", () => takeOver(first.then ?? [], first.time));
    primary?.firstChild.classList.add("rl-primary");
    element.dataset.alive = "";
    shell.offer({ takeOver, note, button: plain, first: first && { element: primary, control: first.then?.[0]?.control } });

    const prepare = () => load(found).then((module) => module.prepare({ small: onSmallLine() })).catch(() => {});
    // A pointer that rests on a button is about to press it; a finger presses at once.
    let resting;
    element.addEventListener("pointerover", ({ target }) => {
      clearTimeout(resting);
      if (target.closest(".lab-alive, .rl-featured button, .rl-menu")) resting = setTimeout(prepare, REST_MS);
    });
    element.addEventListener("pointerleave", () => clearTimeout(resting));
    element.querySelector(".rl-cli input")?.addEventListener("input", prepare, { once: true });

    async function takeOver(commands, time = player.now) {
      if (plain.firstChild.disabled) return;
      const buttons = element.querySelectorAll(".lab-alive button");
      for (const button of buttons) button.disabled = true;
      element.dataset.alive = "starting";
      player.pause();
      try {
        const module = await load(found);
        await module.takeOver({
          element, recording, time, commands, small: onSmallLine(), say: (text) => { note.textContent = text; },
        });
        storeForOffline(found, recording.kind).catch(() => {});
      } catch (failure) {
        note.textContent = `The lab does not run here: ${failure.message}. The recording stays.`;
      }
      element.dataset.alive = "";
      for (const button of buttons) button.disabled = false;
    }
  }

  function offerButton(label, title, onclick) {
    const holder = document.createElement("span");
    holder.className = "lab-alive";
    holder.append(Object.assign(document.createElement("button"), { type: "button", textContent: label, title, onclick }));
    return holder;
  }

  // redislab-view.js asks whether a recording's lab can be started, and says when it has drawn one.
  window.redislabCanResume = ({ meta }) => Boolean(meta.scenario);
  document.addEventListener("redislab:drawn", ({ target, detail: { view, recording } }) => {
    if (window.redislabCanResume(recording)) offer(target, view, recording);
  });
})();
