// Say what a page lacks if it was opened from a folder, where browsers load neither modules nor data files.

{
  const { tr } = window.redislabI18n;
  const COMMAND = "python3 -m http.server --bind 127.0.0.1";

  function showNotice() {
    /** @type {(tag: string, textContent: string, className?: string) => HTMLElement} */
    const make = (tag, textContent, className = "") =>
      Object.assign(document.createElement(tag), { textContent, className });
    const notice = make("div", "", "admonition warning lab-folder-notice");
    const command = make("p", "");
    command.append(make("code", COMMAND));
    notice.append(
      make("p", tr("This book needs a web server"), "admonition-title"),
      make(
        "p",
        tr(
          "You opened this page from a folder, so labs, code and the search don't work. Run this command in the website's top folder, which has the folder “alive”, and open the address that it prints:",
        ),
      ),
      command,
    );
    document.querySelector("article.bd-article, .bd-search-container")?.prepend(notice);
  }

  if (location.protocol === "file:") {
    document.addEventListener("readystatechange", showNotice, { once: true });
  }
}
