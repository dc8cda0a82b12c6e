// Repair the accessibility of the theme's markup, which has no options for these things.

document.addEventListener("DOMContentLoaded", () => {
  const { tr } = window.redislabI18n;

  /**
   * @param {string} selector
   * @param {Record<string, string>} attributes
   */
  function set(selector, attributes) {
    for (const element of document.querySelectorAll(selector)) {
      for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
    }
  }

  // Screen readers navigate by landmarks, so all content must be inside one.
  set("#pst-skip-link", { role: "navigation", "aria-label": tr("Skip link") });
  set("#pst-primary-sidebar", { role: "complementary", "aria-label": tr("The book") });
  const backToTop = document.querySelector("#pst-back-to-top");
  if (backToTop) document.querySelector("main")?.append(backToTop);

  // Voice control needs a button's name to match its visible text, which includes the shortcut.
  for (const button of document.querySelectorAll(".search-button-field")) button.removeAttribute("aria-label");
  for (const icon of document.querySelectorAll(".theme-switch")) {
    icon.removeAttribute("title");
    icon.querySelector("title")?.remove();
  }

  // Sphinx lays out a long signature as a definition list without terms.
  for (const list of document.querySelectorAll(".sig dl")) {
    const lines = Object.assign(document.createElement("div"), { className: "lab-parameters" });
    for (const item of [...list.children]) lines.appendChild(document.createElement("div")).append(...item.childNodes);
    list.replaceWith(lines);
  }

  // The empty corner of a table heads nothing.
  for (const heading of document.querySelectorAll(".bd-article thead th")) {
    if (heading.textContent?.trim()) continue;
    heading.replaceWith(Object.assign(document.createElement("td"), { className: heading.className }));
  }
});
