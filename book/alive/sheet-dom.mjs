// Builds elements for the page of exercise sheets, and renders Markdown that cannot be trusted.

import purifier from "dompurify";
import { Marked } from "marked";

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {object} properties
 * @param {(Node | string)[]} children
 */
export function make(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/** @param {string} label @param {() => unknown} action @param {string} [className] */
export function button(label, action, className = "") {
  const made = make("button", { type: "button", className }, label);
  made.addEventListener("click", action);
  return made;
}

/** Change a text only if it differs, because screen readers repeat each change. @param {Node} node @param {string} text */
export function setText(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

// The parser takes quadratic time on some input, and no question is nearly this long.
const MARKDOWN_CHARACTERS_MAX = 10_000;

/** @param {string} text */
const escaped = (text) => make("span", {}, text).innerHTML;

const parser = new Marked({
  walkTokens(token) {
    if (token.type === "heading") token.depth = Math.min(6, token.depth + 1); // the page has its own title
  },
  renderer: {
    html: ({ text }) => escaped(text.replace(/<!--[^]*?-->/g, "")),
    image: ({ text }) => escaped(text), // loading it would contact another host
  },
});

const ALLOWED = {
  ALLOWED_TAGS: [
    "h2", "h3", "h4", "h5", "h6", "p", "br", "hr", "blockquote", "ul", "ol", "li", "pre", "code", "em", "strong", "del",
    "a", "table", "thead", "tbody", "tr", "th", "td",
  ],
  ALLOWED_ATTR: ["href", "start"],
  ADD_URI_SAFE_ATTR: ["start"],
  ALLOWED_URI_REGEXP: /^https?:\/\//i,
  ALLOW_ARIA_ATTR: false,
  ALLOW_DATA_ATTR: false,
};

/** Render Markdown. HTML in it is displayed as text, and only links to web pages are kept. @param {string} text */
export function markdown(text) {
  const box = make("div", { className: "sheet-text" });
  try {
    if (text.length > MARKDOWN_CHARACTERS_MAX) throw new RangeError("too long");
    box.append(purifier.sanitize(parser.parse(text, { async: false }), { ...ALLOWED, RETURN_DOM_FRAGMENT: true }) ?? "");
  } catch {
    box.append(make("pre", {}, text)); // too long, or nested too deeply
  }
  for (const link of box.querySelectorAll("a")) {
    if (link.href) Object.assign(link, { target: "_blank", rel: "noopener noreferrer" });
    else link.replaceWith(...link.childNodes);
  }
  for (const table of box.querySelectorAll("table")) table.className = "table";
  for (const code of box.querySelectorAll("pre")) code.tabIndex = 0; // it may scroll
  return box;
}
