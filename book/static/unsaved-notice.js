// The notice that stays in view while the page has work that the browser's storage has refused (storage.js).

{
  const { tr } = window.redislabI18n;
  const MESSAGES = {
    full: tr(
      "This browser's storage is full, so your latest work will be lost when you leave this page.",
    ),
    blocked: tr(
      "This browser blocks site storage, so your latest work will be lost when you leave this page.",
    ),
  };

  const message = document.createElement("p");
  message.setAttribute("role", "alert");
  const button = Object.assign(document.createElement("button"), {
    type: "button",
    className: "lab-button lab-button-primary",
    textContent: tr("Save progress"),
    onclick: () => /** @type {any} */ (window).redislabProgress.saveFile(),
  });
  const notice = Object.assign(document.createElement("section"), { className: "lab-unsaved" });
  notice.setAttribute("aria-label", tr("Storage warning"));
  notice.append(message, button);

  document.addEventListener("redislab:saving", () => {
    const problem = window.redislabStorage.problem();
    document.documentElement.toggleAttribute("data-unsaved", Boolean(problem));
    if (!problem) {
      notice.remove();
      return;
    }
    // A screen reader would repeat the alert at every keystroke.
    if (message.textContent !== MESSAGES[problem]) message.textContent = MESSAGES[problem];
    if (!notice.isConnected) document.body.append(notice);
  });

  // Whatever else sticks to the bottom of the window makes room.
  new ResizeObserver(() => {
    document.documentElement.style.setProperty("--lab-unsaved-height", `${notice.offsetHeight}px`);
  }).observe(notice);

  // A phone's keyboard covers the bottom of the window, just when an edit fails to save.
  const viewport = window.visualViewport;
  for (const type of ["resize", "scroll"]) {
    viewport?.addEventListener(type, () => {
      const covered = innerHeight - viewport.height - viewport.offsetTop;
      notice.style.bottom = viewport.scale === 1 ? `${Math.max(covered, 0)}px` : "";
    });
  }
}
