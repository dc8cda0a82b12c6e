// A conversation in RESP, byte for byte. Each message is a row of chips, one for each run of bytes
// that means one thing; hovering over a chip, or walking along with the arrow keys, explains it.
//
// state: {side: "request" | "reply", label, size, segments: [{text, hex, size, start, role, about,
// depth}]}, or {side: "memory", label, size, parts: [[label, size, tone]]} for what a key takes in the
// server. The player highlights one message after another. With a kernel the reader's command goes to the
// node; on a page without one we can still show what the client would send.

import { captionLine, html, useStyle } from "./dom.js";
import { format } from "./format.js";
import { tr, trc, trn } from "./translate.js";

useStyle("network.css");
useStyle("wire.css");

const visible = (segment) => {
  const shown = segment.hex ? segment.hex.split(" ").length : 0;
  return segment.size > shown ? `${segment.text} …` : segment.text;
};

const where = (segment) => {
  const last = segment.start + segment.size - 1;
  return segment.size === 1 ? tr("byte {offset}", { offset: segment.start }) : tr("bytes {first} to {last}", { first: segment.start, last });
};

// One tab stop a message: the arrow keys walk along its chips.
function row(segments, explain, hex) {
  const chips = segments.map((segment, at) => html(
    "button",
    {
      type: "button", class: `rl-byte rl-${segment.role}`, tabindex: at ? -1 : 0,
      "aria-label": `${visible(segment)}: ${segment.about}`,
      onmouseenter: () => explain(segment),
      onfocus: () => explain(segment),
      onclick: () => explain(segment),
    },
    visible(segment), hex ? html("small", {}, segment.hex) : null,
  ));
  return html("div", {
    class: "rl-bytes", role: "group", "aria-label": tr("Bytes; use the arrow keys to move between them"),
    onkeydown: (event) => {
      const by = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
      const at = chips.indexOf(event.target);
      if (!by || at < 0) return;
      event.preventDefault();
      event.stopPropagation();
      const next = chips[Math.min(Math.max(at + by, 0), chips.length - 1)];
      chips[at].tabIndex = -1;
      next.tabIndex = 0;
      next.focus();
    },
  }, chips);
}

// What a client makes of a typed line: an array of bulk strings. Words may be quoted; the escapes
// of redis-cli are left to redis-cli.
function request(line) {
  const words = [...line.matchAll(/"([^"]*)"|'([^']*)'|([^ \t]+)/g)].map((m) => m[1] ?? m[2] ?? m[3]);
  const segments = [];
  let start = 0;
  const take = (text, role, about) => {
    const bytes = new TextEncoder().encode(text);
    const hex = [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const shown = role === "crlf" ? "\\r\\n" : text;
    segments.push({ text: shown, hex, size: bytes.length, start, role, about });
    start += bytes.length;
  };
  /** @type {(sign: string, meaning: string, length: number, about: string) => void} */
  const header = (sign, meaning, length, about) => {
    take(sign, "type", `${sign}  ${meaning}`);
    take(String(length), "length", about);
    take("\r\n", "crlf", tr("CR LF (0d 0a): ends the length"));
  };
  header("*", tr("an array, starting with its number of elements"), words.length, trn("{count} element follows", "{count} elements follow", words.length));
  words.forEach((word, at) => {
    const position = at ? tr("argument {number} of {total}", { number: at, total: words.length - 1 }) : tr("the command's name");
    const count = new TextEncoder().encode(word).length;
    header("$", tr("a bulk string: its length, then its bytes ({position})", { position }), count,
      trn("{count} byte follows after the CRLF", "{count} bytes follow after the CRLF", count));
    if (count) take(word, "value", trn("{position}: {count} byte", "{position}: {count} bytes", count, { position }));
    take("\r\n", "crlf", tr("CR LF (0d 0a): ends the value, and doesn't count toward its length"));
  });
  return { side: "request", label: line, size: start, segments };
}

/** @type {(parts: [string, number, string][]) => HTMLElement} One square for each byte. */
const memoryRow = (parts) => html("div", { class: "rl-memory-parts" }, parts.map(([label, size, tone]) => html(
  "div", { "data-tone": tone },
  html("div", {}, Array.from({ length: size }, () => html("i", {}))),
  html("span", {}, label), html("b", {}, trn("{count} byte", "{count} bytes", size)),
)));

/** @type {(state: {side: string, label?: string, size: number}) => string} */
function captionOf({ side, label, size }) {
  if (side === "memory") return tr("From now on, the key takes {size} bytes of the server's memory. Each square is one byte.", { size });
  if (side !== "request") return tr("The server replies. The first byte says what type of reply it is.");
  return label ? tr("The client sends “{command}”. These are its bytes on the wire.", { command: label }) : tr("The client sends these bytes.");
}

export default {
  player: true,
  events: false,
  mount(stage, recording, context) {
    const { player } = context;
    const setCaption = captionLine(stage);
    let hex = false;
    let typed = null; // on a page without a kernel: the reader's own command
    const talk = html("div", { class: "rl-talk", role: "group", "aria-label": tr("Conversation") });
    const note = html("div", { class: "rl-explain", "aria-live": "polite" }, html("span", { class: "rl-quiet" }, tr("Tap or click any bytes to see what they mean.")));
    const explain = (segment) => note.replaceChildren(
      html("b", {}, visible(segment)), "  ", segment.about, html("br"),
      html("span", { class: "rl-quiet" }, `${where(segment)} · ${tr("hex {digits}", { digits: segment.hex })}`),
    );

    function message(state, current) {
      const isMemory = state.side === "memory";
      const who = isMemory ? tr("in the server's memory") : state.side === "request" ? tr("client → server") : tr("server → client");
      return html(
        "div", { class: `rl-message rl-${state.side}${current ? "" : " rl-past"}` },
        html("p", { class: "rl-message-head" }, html("span", {}, who),
          state.label ? html("b", {}, state.label) : null,
          html("span", {}, trn("{count} byte", "{count} bytes", state.size, { count: format.count(state.size) }))),
        isMemory ? memoryRow(state.parts) : row(state.segments, explain, hex),
      );
    }

    function draw() {
      const { frames } = player.recording;
      const shown = frames.map((frame, at) => message(frame.state, at === player.index && !typed));
      const state = typed ?? frames[player.index]?.state;
      if (state) setCaption(captionOf(state));
      if (typed) shown.push(message(typed, true));
      if (!shown.length) shown.push(html("p", { class: "rl-quiet" }, tr("No commands yet.")));
      talk.replaceChildren(...shown);
      const current = typed ? shown.at(-1) : shown[Math.max(player.index, 0)];
      talk.scrollTop = current.offsetTop + current.offsetHeight + 8 - talk.clientHeight;
    }

    const input = html("input", {
      type: "text", "aria-label": tr("Command"), placeholder: 'SET greeting "hello"',
      autocomplete: "off", autocapitalize: "off", spellcheck: "false",
    });
    const status = html("p", { class: "rl-quiet", role: "status" });
    const form = html(
      "form",
      {
        class: "rl-form",
        onsubmit: (event) => {
          event.preventDefault();
          const line = input.value.trim();
          if (!line) {
            status.textContent = tr("Type a command first, such as GET greeting.");
            input.focus();
            return;
          }
          if (context.send && context.live) context.send({ type: "command", command: line });
          else {
            player.pause();
            typed = request(line);
            status.textContent = tr("These are the bytes that a client sends. To get a reply from a server, run the lesson's code.");
            draw();
          }
          input.select();
        },
      },
      input, html("button", { type: "submit" }, context.live ? tr("Send") : tr("Show the bytes")),
      html("button", {
        type: "button", "aria-pressed": "false",
        onclick: (event) => {
          hex = !hex;
          event.currentTarget.setAttribute("aria-pressed", String(hex));
          draw();
        },
      }, tr("Hex")),
    );
    const examples = [
      ["type", "*", trc("RESP", "type")], ["length", "3", trc("RESP", "length")],
      ["value", "SET", trc("RESP", "value")], ["crlf", "\\r\\n", trc("RESP", "end of line")],
    ];
    const legend = html("p", { class: "rl-legend" }, examples.map(([role, text, name]) => html(
      "span", {}, html("span", { class: `rl-byte rl-${role}` }, text), ` ${name}`,
    )));
    stage.append(legend, talk, note, form, status);
    draw();
    return {
      captionAt: ({ state }) => ({ caption: captionOf(state) }),
      show: () => {
        typed = null;
        draw();
      },
      receive: (message) => { if (message.type === "tell") status.textContent = message.text; },
    };
  },
};
