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

const ATTACHMENT = "attachment:";
const IMAGE_TYPES = ["image/png", "image/jpeg", "image/gif", "image/webp"];
// As in Pandoc, the dollar signs of "$5 and $10" enclose no formula.
const FORMULA = /^(?:\$\$[^$`]+\$\$|\$(?!\s)[^$`]+(?<!\s)\$(?!\d))/;

const parser = new Marked({
  extensions: [{ // TeX is displayed as it was written, because Markdown would swallow its *, _ and \
    name: "formula",
    level: "inline",
    start: (text) => text.indexOf("$"),
    tokenizer(text) {
      const raw = FORMULA.exec(text)?.[0];
      return raw ? { type: "codespan", raw, text: raw } : undefined;
    },
  }],
  walkTokens(token) {
    if (token.type === "heading") token.depth = Math.min(6, token.depth + 1); // the page has its own title
  },
  renderer: {
    html: ({ text }) => escaped(text.replace(/<!--[^]*?-->/g, "")),
    // Loading an image would contact another host, so the sanitizer allows none. An attached one passes it as a link.
    image: ({ href, text }) => (href.startsWith(ATTACHMENT) ? make("a", { href }, text).outerHTML : escaped(text)),
  },
});

const ALLOWED = {
  ALLOWED_TAGS: [
    "h2", "h3", "h4", "h5", "h6", "p", "br", "hr", "blockquote", "ul", "ol", "li", "pre", "code", "em", "strong", "del",
    "a", "table", "thead", "tbody", "tr", "th", "td",
  ],
  ALLOWED_ATTR: ["href", "start"],
  ADD_URI_SAFE_ATTR: ["start"],
  ALLOWED_URI_REGEXP: /^(?:https?:\/\/|attachment:)/i,
  ALLOW_ARIA_ATTR: false,
  ALLOW_DATA_ATTR: false,
};

/** Return the attached image that a link stands for, or else its text. @param {HTMLAnchorElement} link @param {any} attachments */
function attachedImage(link, attachments) {
  const plain = (/** @type {string} */ name) => new URL(`./${name}`, "file:///").href; // Jupyter may write a space as %20
  const [, formats] = Object.entries(attachments ?? {}).find(([name]) => plain(name) === plain(link.href.slice(ATTACHMENT.length))) ?? [];
  const type = IMAGE_TYPES.find((each) => formats?.[each]);
  return type ? make("img", { alt: link.text, src: `data:${type};base64,${[formats[type]].flat().join("")}` }) : link.text;
}

/**
 * Render Markdown. HTML in it is displayed as text, and only links to web pages and attached images are kept.
 * @param {string} text
 * @param {unknown} [attachments] Those of its cell.
 */
export function markdown(text, attachments) {
  const box = make("div", { className: "sheet-text" });
  try {
    if (text.length > MARKDOWN_CHARACTERS_MAX) throw new RangeError("too long");
    box.append(purifier.sanitize(parser.parse(text, { async: false }), { ...ALLOWED, RETURN_DOM_FRAGMENT: true }) ?? "");
  } catch {
    box.append(make("pre", {}, text)); // too long, or nested too deeply
  }
  for (const link of box.querySelectorAll("a")) {
    if (link.protocol === ATTACHMENT) link.replaceWith(attachedImage(link, attachments));
    else if (link.href) Object.assign(link, { target: "_blank", rel: "noopener noreferrer" });
    else link.replaceWith(...link.childNodes);
  }
  for (const table of box.querySelectorAll("table")) table.className = "table";
  for (const code of box.querySelectorAll("pre")) code.tabIndex = 0; // it may scroll
  return box;
}
