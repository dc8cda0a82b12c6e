// Stands in for the views' module: draws `stage.html`, and records what the page asks of each view.

/** @type {{html: string, views: any[], mounted: Element[]}} */
export const stage = { html: "", views: [], mounted: [] };

export const style = () => {};

/** @param {Element} place */
export const mountAll = (place) => stage.mounted.push(place);

/** @param {{el: Element, model: any}} widget */
export function connect({ el, model }) {
  /** @type {unknown[][]} */
  const calls = [];
  /** @type {unknown[]} */
  const heard = [];
  const recorders = (/** @type {string[]} */ ...names) =>
    Object.fromEntries(names.map((name) => [name, (/** @type {unknown[]} */ ...given) => calls.push([name, ...given])]));
  const shell = {
    ...recorders("perform", "update", "disable"),
    offer: (/** @type {any} */ { button }) => el.append(button),
    confirmEnd: (/** @type {string} */ _, /** @type {Function} */ action) => action(),
  };
  const player = recorders("seekTime", "play", "setSpeed");
  el.innerHTML = `<div class="redislab-view">${stage.html}</div>`;
  model.on("msg:custom", (/** @type {unknown} */ message) => heard.push(message));
  stage.views.push({ el, model, calls, heard });
  return { view: { shell, player }, ...recorders("disconnect") };
}
