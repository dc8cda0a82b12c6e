// Recordings come alive: under each one that can, a button that starts its lab in the reader's browser, at
// the moment that the recording shows. What runs the lab is loaded when a reader asks for it, or
// is about to. Nothing else is: a page with such a recording
// loads only `alive.json`, which says what there is.

(() => { // other scripts of the page have a `load`, too
  const ROOT = new URL("../", document.currentScript.src);
  const ALIVE = new URL("alive/", ROOT);

  const REST_MS = 150; // a pointer that stays so long on a button is about to press it
  const MB = (bytes) => `${Math.round(bytes / 1e6)} MB`;

  // What the build has made for the labs; null where it could not make anything.
  let about = null;
  function whatThereIs() {
    about ??= fetch(new URL("alive.json", ALIVE), { cache: "no-cache" })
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
    const bar = document.createElement("div");
    bar.className = "lab-alive";
    const button = document.createElement("button");
    button.type = "button";
    const said = document.createElement("span");
    said.setAttribute("role", "status");
    // A page may say what its reader does first: {label, time: from which moment on, then: commands}.
    const first = JSON.parse(element.closest("[data-first]")?.dataset.first ?? "null");
    button.textContent = first?.label ?? "Take over from here";
    said.textContent = `The lab runs in your browser. Loads ${MB(sizeOf(found, recording.kind))}, once.`;
    bar.append(button, said);
    element.dataset.alive = "";
    if (first) element.querySelector(".rl-stage").before(bar);
    else element.append(bar);

    const prepare = () => load(found).then((module) => module.prepare({ small: onSmallLine() })).catch(() => {});
    // Who rests on the button is about to press it; a finger comes and presses at once.
    let resting;
    button.addEventListener("pointerenter", () => { resting = setTimeout(prepare, REST_MS); });
    button.addEventListener("pointerleave", () => clearTimeout(resting));
    async function takeOver(commands) {
      if (button.disabled) return;
      button.disabled = true;
      view.player.pause();
      const { player } = view;
      // Where frames are steps and not moments, the frame on show counts.
      const shown = player.steps ? recording.frames[player.index].time : player.zero + player.clock;
      try {
        const module = await load(found);
        await module.takeOver({
          element, recording, time: first?.time ?? shown, commands, small: onSmallLine(), say: (text) => { said.textContent = text; },
        });
        storeForOffline(found, recording.kind).catch(() => {});
      } catch (failure) {
        said.textContent = `The lab does not run here: ${failure.message}. The recording stays.`;
      }
      button.disabled = false;
    }
    button.addEventListener("click", () => takeOver(first?.then ?? []));
    // A node or a link of the drawing is as good as the button.
    element.addEventListener("redislab:pick", ({ detail }) => takeOver([{ type: "pick", target: detail }]));
  }

  // A run can be had again if it is known how it came about.
  const canBeHad = ({ meta }) => Boolean(meta.scenario);

  // redislab-view.js asks what a press on a node or a link of a recording does, and says when one is drawn.
  window.redislabPick = (element, recording) =>
    canBeHad(recording)
      ? (target) => element.dispatchEvent(new CustomEvent("redislab:pick", { detail: target }))
      : null;
  document.addEventListener("redislab:drawn", ({ target, detail: { view, recording } }) => {
    if (canBeHad(recording)) offer(target, view, recording);
  });
})();
