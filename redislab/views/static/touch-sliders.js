// Chromium moves a slider as soon as a finger lands on it, even if that finger then scrolls the page.

/** @param {HTMLElement} view whose sliders wait until a touch has turned out to be a tap or a drag */
export function ignoreScrollingTouches(view) {
  /** @type {{slider: HTMLInputElement, before: string, wanted?: string} | null} */
  let touch = null;
  view.addEventListener("pointerdown", ({ pointerType, target }) => {
    const slider = /** @type {HTMLInputElement} */ (target);
    touch = pointerType === "touch" && slider.type === "range" ? { slider, before: slider.value } : null;
  });
  view.addEventListener("input", (event) => {
    if (!touch || touch.wanted) {
      touch = null; // a second value is a drag
      return;
    }
    touch.wanted = touch.slider.value;
    touch.slider.value = touch.before;
    event.stopPropagation();
  }, { capture: true });
  view.addEventListener("pointercancel", () => { touch = null; });
  view.addEventListener("pointerup", () => {
    const tap = touch;
    touch = null;
    if (!tap?.wanted) return;
    tap.slider.value = tap.wanted;
    tap.slider.dispatchEvent(new Event("input", { bubbles: true })); // the browser follows it with "change"
  });
}
