// Keep the reader's place in view in the menu and in the contents, and work the menu's button.
//
// The theme would restore the menu's last offset after the first paint, even if that hides the
// current page.

{
  const OFFSET_KEY = "redislab-menu-offset";
  const BESIDE_THE_TEXT = "(min-width: 960px)"; // in a narrower window, the theme makes it a drawer
  const findMenu = () => document.getElementById("pst-primary-sidebar");

  /**
   * Scroll the current link to the middle, unless it is in view. A page with a shortcut has two.
   * @param {Element} sidebar
   */
  const revealCurrentLink = (sidebar) => {
    const { top, bottom } = sidebar.getBoundingClientRect();
    const links = [...sidebar.querySelectorAll("li.current > a, .toc-entry > a.active")].map(
      (link) => link.getBoundingClientRect(),
    );
    if (!links.length || links.some((link) => top <= link.top && link.bottom <= bottom)) return;
    sidebar.scrollTop += (links[0].top + links[0].bottom - top - bottom) / 2;
  };

  /** @param {HTMLElement} menu */
  const keepOffset = (menu) => {
    try {
      menu.scrollTop = Number(sessionStorage.getItem(OFFSET_KEY));
    } catch {
      // storage is blocked
    }
    addEventListener("pagehide", () => {
      try {
        sessionStorage.setItem(OFFSET_KEY, String(menu.scrollTop));
      } catch {
        // storage is blocked or full
      }
    });
  };

  // The menu is complete once the parser has reached the text.
  const parsing = new MutationObserver(() => {
    const menu = findMenu();
    if (!menu?.nextElementSibling) return;
    parsing.disconnect();
    keepOffset(menu);
    revealCurrentLink(menu);
  });
  parsing.observe(document.documentElement, { childList: true, subtree: true });

  // The theme marks the section that is being read, and moves a sidebar's links into a dialog to
  // open it as a drawer.
  document.addEventListener("DOMContentLoaded", () => {
    for (const drawer of document.querySelectorAll("dialog[id$='-sidebar-modal']")) {
      const opening = new MutationObserver(() => revealCurrentLink(drawer));
      opening.observe(drawer, { attributeFilter: ["open"] });
    }
    const contents = document.getElementById("pst-secondary-sidebar");
    if (!contents) return;
    revealCurrentLink(contents); // the section that the address names
    const reading = new MutationObserver(() => {
      if (!contents.matches(":hover")) revealCurrentLink(contents); // not under the pointer
    });
    reading.observe(contents, { attributeFilter: ["aria-current"], subtree: true });
  });

  // The theme's script would open the drawer up to 991 px, where its style sheet has none.
  /** @param {MouseEvent} event */
  const toggleMenu = (event) => {
    const isButton = event.target instanceof Element && event.target.closest(".primary-toggle");
    if (!isButton || !matchMedia(BESIDE_THE_TEXT).matches) return;
    event.stopPropagation();
    findMenu()?.classList.toggle("pst-sidebar-hidden");
  };
  document.addEventListener("click", toggleMenu, { capture: true });
}
