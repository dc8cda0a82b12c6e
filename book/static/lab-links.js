// A passage links to its lesson's opening lab, which may be many screens away. Offer the way back to that passage.

{
  const ANCHOR = "opening-lab";
  let dismiss = () => {};

  /** @param {HTMLElement} link */
  function offerWayBack(link) {
    dismiss();
    const address = location.href;
    const button = Object.assign(document.createElement("button"), {
      type: "button", className: "lab-button lab-button-primary lab-way-back", textContent: window.redislabI18n.tr("Back to the text"),
    });
    // The reader may also return by scrolling, or with the browser's Back.
    let hasLeft = false;
    const watcher = new IntersectionObserver((entries) => {
      for (const { isIntersecting } of entries) {
        if (isIntersecting && hasLeft) dismiss();
        hasLeft ||= !isIntersecting;
      }
    });
    dismiss = () => {
      watcher.disconnect();
      button.remove();
    };
    button.addEventListener("click", () => {
      dismiss();
      history.replaceState(history.state, "", address);
      link.scrollIntoView({ block: "center", behavior: "instant" });
      link.focus({ preventScroll: true });
    });
    watcher.observe(link);
    document.getElementById(ANCHOR)?.after(button); // so it is the next stop of the Tab key
  }

  document.addEventListener("click", ({ target, ctrlKey, metaKey, shiftKey }) => {
    const link = target instanceof Element && target.closest(`a[href="#${ANCHOR}"]`);
    if (link instanceof HTMLElement && !(ctrlKey || metaKey || shiftKey)) offerWayBack(link);
  });
}
