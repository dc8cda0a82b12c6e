// Repair the accessibility and the navigation of the theme, which has no options for these things.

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
  // It comes before the article, so that a style sheet can hide it for what the article holds.
  if (backToTop) document.querySelector("main")?.prepend(backToTop);

  // Voice control needs a button's name to match its visible text, which includes the shortcut.
  for (const button of document.querySelectorAll(".search-button-field")) button.removeAttribute("aria-label");
  for (const icon of document.querySelectorAll(".theme-switch")) {
    icon.removeAttribute("title");
    icon.querySelector("title")?.remove();
  }

  // A drawer would stay open over the section that was chosen in it. Closing it moves the focus, which
  // interrupts scrolling, so the link is followed afterward.
  for (const drawer of document.querySelectorAll("dialog")) {
    drawer.addEventListener("click", (event) => {
      const link = event.target instanceof Element && event.target.closest("a[href^='#']");
      if (!(link instanceof HTMLElement) || !drawer.open) return;
      event.preventDefault();
      drawer.addEventListener("close", () => link.click(), { once: true });
      drawer.close();
    });
  }

  // Where the header scrolls away (phone-labs.css), scrolling up recalls it.
  const JITTER = 24; // px that a finger may move without meaning a direction
  let scrolledTo = 0;
  addEventListener("scroll", () => {
    if (Math.abs(scrollY - scrolledTo) < JITTER) return;
    document.querySelector(".bd-header-article")?.classList.toggle("lab-recalled", scrollY > 0 && scrollY < scrolledTo);
    scrolledTo = scrollY;
  });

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
