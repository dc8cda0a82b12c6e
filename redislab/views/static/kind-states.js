// A state machine, drawn from its table. The states stand one below the other in the order of the table;
// an answer that leads to the next one is a straight arrow, one that leads back runs up a rail on
// the left, one that skips ahead down a rail on the right. A run walks through it.
//
// meta: {states: [name], edges: [[state, answer, next]], says: {state: words}}. state, one step of a
// run: {time, state, before, answer, detail}; an empty `state` is no run. meta may also have `names`
// and `answers`, the texts to show in place of states and answers, and `story`, a caption for each state.

import { html, svg } from "./dom.js";
import { arrowHead, figure, stroke } from "./figure.js";
import { BOLD, fit, note, textWidth } from "./kit.js";
import { joinList, joinSentences, tr, trc } from "./translate.js";

const LINE = 14; // px between two lines of text
const GAP = 30; // px between two states; more where words need it
const LINES = 8; // of an answer's words, at most
// What a line never breaks inside, with the space before it: a word, or a Chinese character, with its punctuation.
const UNBREAKABLE = / ?[（“]?(?:\p{Script=Han}|[^ （“、。，：；）\p{Script=Han}]*)[、。，：；）”]*/gu;

const shown = (texts, name) => (texts && Object.hasOwn(texts, name) ? texts[name] : name);

function sentence({ state }, { names, answers, origin = 0 }) {
  if (!state.state) return "";
  const { detail } = state;
  const answer = shown(answers, state.answer);
  const trigger = answer && detail ? tr("{answer} ({detail})", { answer, detail }) : answer || detail;
  const before = state.before ? shown(names, state.before) : trc("state", "start");
  const step = { time: (state.time - origin).toFixed(4), before, state: shown(names, state.state) };
  return joinSentences([
    state.time < origin ? tr("Before the run: {before} → {state}.", step) : tr("At {time} s: {before} → {state}.", step),
    trigger && tr("Trigger: {trigger}.", { trigger }),
  ]);
}

// The text alternative: the states, and then the current step, or else every transition.
function describe(frame, index, steps, meta) {
  const nameOf = (state) => shown(meta.names, state);
  const details = frame.state.state
    ? [tr("Step {step} of {steps}.", { step: index + 1, steps }), sentence(frame, meta)]
    : meta.edges.map(([state, answer, target]) =>
      tr("From {state} to {target}: {answer}.", { state: nameOf(state), target: nameOf(target), answer: shown(meta.answers, answer) }));
  const states = joinList(meta.states.map(nameOf), { conjunction: false });
  return joinSentences([tr("{count} states: {states}.", { count: meta.states.length, states }), ...details]);
}

export default {
  player: true,
  events: false,
  mount(stage, recording) {
    let { frames, meta } = recording;
    let currentY = 0; // the middle of the current state
    // In this kind, `meta.story` has a caption for each state, by its name.
    const captionAt = (frame) => ({ caption: meta.story?.[frame.state.state] ?? sentence(frame, meta) });

    // Words in as many lines as they need; the last one that there is room for is cut.
    function lines(text, room, most) {
      const found = [""];
      for (const word of text.match(UNBREAKABLE).filter(Boolean)) {
        const longer = found.at(-1) + word;
        if (textWidth(longer) <= room || !found.at(-1) || found.length === most) found[found.length - 1] = longer;
        else found.push(word.trimStart());
      }
      return found.map((line) => fit(line, room + 12));
    }

    const label = (found, x, y, anchor, color) => found.map((text, line) => svg("text", {
      x, y: y + LINE * line, "text-anchor": anchor, class: "rl-halo", style: `fill: var(--rl-${color})`,
    }, text));

    function draw(frame, index, width) {
      const { states, edges, says } = meta;
      const wide = width >= 520;
      const at = (name) => states.indexOf(name);
      const words = (group) => group.map(([, answer]) => shown(meta.answers, answer))
        .reduce((first, second) => (first ? tr("{first}, or {second}", { first, second }) : second), "");
      const others = edges.filter(([state, , target]) => at(target) !== at(state) + 1);
      const rails = (back) => [...new Set(others.filter(([state, , target]) => (at(target) < at(state)) === back).map(([, , target]) => target))];
      const [roomLeft, roomRight] = [true, false].map((back) => {
        if (!rails(back).length) return wide ? 140 : 4;
        return wide ? Math.min(200, (width - 240) / 2) : back ? 116 : 96;
      });
      const boxWidth = Math.min(wide ? 280 : 240, width - roomLeft - roomRight);
      const x = (width - boxWidth + roomLeft - roomRight) / 2;
      const spine = x + (wide ? boxWidth / 2 : 16); // where the straight arrows run
      const railAt = (back, number) => (back ? x - roomLeft + 4 + number * 12 : x + boxWidth + roomRight - 4 - number * 12);
      const labelRoom = (back) => Math.abs((back ? x : x + boxWidth) - railAt(back, rails(back).length - 1)) - 12;

      // The arrows on one side of a state, each with its own offset from the first, so that no label
      // covers another. A label has its first line above the arrow and the rest below. The order
      // keeps a state's own arrows from crossing.
      function ports(name, back) {
        const found = rails(back).flatMap((target) => {
          const group = others.filter(([state, , to]) => state === name && to === target && (at(to) < at(state)) === back);
          return group.length ? [{ target, text: lines(words(group), labelRoom(back), LINES) }] : [];
        });
        if (rails(back).includes(name)) found.unshift({ target: null, text: [] }); // the incoming arrow
        if (back) found.reverse();
        let offset = 0;
        return found.map((port, place) => {
          if (place) offset += LINE * (Math.max(found[place - 1].text.length - 1, 0) + (port.text.length ? 1 : 0)) + 12;
          return { ...port, offset };
        });
      }
      const span = (name, back) => ports(name, back).at(-1)?.offset ?? 0;

      // A state is as high as its words; the gap under it has room for the words on its arrows.
      const saying = states.map((name) => lines(says[name] ?? "", boxWidth - 12, 6));
      const titles = states.map((state) => shown(meta.names, state))
        .map((name) => (textWidth(name, BOLD.replace("12px", "13px")) > boxWidth - 8 ? name.replace(/^(.+?[-_])/, "$1\n").split("\n") : [name]));
      const textHeights = saying.map((found, place) => LINE * titles[place].length + (found[0] ? 13 + LINE * found.length : 18));
      const heights = states.map((name, place) => Math.max(textHeights[place], span(name, true) + 30, span(name, false) + 30));
      const onward = (name) => lines(words(edges.filter(([state, , target]) => state === name && at(target) === at(name) + 1)), (rails(false).length ? railAt(false, rails(false).length - 1) : width) - spine - 18, 5);
      // How far the labels beside a state reach below its box.
      const overhang = (name, sides = [true, false]) => Math.max(0, ...sides.map((back) => (
        (span(name, back) - heights[at(name)]) / 2 + LINE * ((ports(name, back).at(-1)?.text.length ?? 0) - 1) + 4
      )));
      // The label of the straight arrow is on the right, so it starts below the labels there.
      const gaps = states.map((name) => Math.max(GAP, overhang(name, [false]) + LINE * onward(name).length + 12, overhang(name) + LINE));
      const tops = states.map((_, place) => 4 + heights.slice(0, place).reduce((sum, one, n) => sum + one + gaps[n], 0));
      const top = (name) => tops[at(name)];
      const middle = (name) => top(name) + heights[at(name)] / 2;
      const portAt = (name, back, target) => {
        const { text, offset } = ports(name, back).find((port) => port.target === target);
        return { text, y: middle(name) - span(name, back) / 2 + offset };
      };
      const walked = new Set(frames.slice(0, index + 1).map(({ state }) => `${state.before}/${state.answer}`));
      const visited = new Set(frames.slice(0, index + 1).map(({ state }) => state.state));
      const here = frame.state.state;
      const tone = (group) => (group.some(([state, answer]) => walked.has(`${state}/${answer}`)) ? "blue" : "muted");
      const track = (d, group) => stroke(d, tone(group), tone(group) === "blue" ? 2.25 : 1.25);
      const parts = [];

      // Straight down.
      states.forEach((name, place) => {
        const next = states[place + 1];
        const group = edges.filter(([state, , target]) => state === name && target === next);
        if (!group.length) return;
        const [cx, y1, y2] = [spine, top(name) + heights[place], top(next)];
        parts.push(
          track(`M${cx},${y1}V${y2 - 6}`, group),
          arrowHead(cx, y2 - 1, 90, tone(group)),
        );
        const text = onward(name);
        parts.push(...label(text, cx + 9, (y1 + overhang(name, [false]) + y2) / 2 + 11 - (LINE / 2) * text.length, "start", tone(group)));
      });

      // Back and ahead, on rails: one for each state that is led to.
      for (const back of [true, false]) {
        rails(back).forEach((target, number) => {
          const group = others.filter(([state, , to]) => to === target && (at(to) < at(state)) === back);
          const side = back ? x : x + boxWidth;
          const rail = railAt(back, number);
          const end = portAt(target, back, null).y;
          const sources = [...new Set(group.map(([state]) => state))];
          const far = sources.reduce((one, two) => (Math.abs(at(two) - at(target)) > Math.abs(at(one) - at(target)) ? two : one));
          parts.push(
            track(`M${rail},${portAt(far, back, target).y}V${end}H${side + (back ? -7 : 7)}`, group),
            arrowHead(side + (back ? -1 : 1), end, back ? 0 : 180, tone(group)),
          );
          for (const source of sources) {
            const mine = group.filter(([state]) => state === source);
            const { text, y } = portAt(source, back, target);
            parts.push(
              track(`M${side},${y}H${rail}`, mine),
              ...label(text.slice(0, 1), back ? side - 6 : side + 6, y - 4, back ? "end" : "start", tone(mine)),
              ...label(text.slice(1), back ? side - 6 : side + 6, y + LINE, back ? "end" : "start", tone(mine)),
            );
          }
        });
      }

      for (const [place, name] of states.entries()) {
        const y = top(name);
        const textTop = y + (heights[place] - textHeights[place]) / 2;
        const current = name === here;
        const color = current ? "blue" : visited.has(name) ? "teal" : "line";
        parts.push(
          svg("rect", {
            x, y, width: boxWidth, height: heights[place], rx: 8,
            style: `fill: ${current ? "color-mix(in srgb, var(--rl-blue) 14%, var(--rl-panel))" : "var(--rl-panel)"}; stroke: var(--rl-${color}); stroke-width: ${current ? 2.5 : 1.5}`,
          }),
          ...titles[place].map((text, line) => svg("text", {
            x: x + boxWidth / 2, y: textTop + (says[name] ? 17 : 21) + LINE * line, "text-anchor": "middle", style: "font-size: 13px; font-weight: 600",
          }, text)),
          ...saying[place].map((text, line) => note(x + boxWidth / 2, textTop + 19 + LINE * (titles[place].length + line), text, "muted", "middle")),
        );
      }
      const height = tops.at(-1) + heights.at(-1) + overhang(states.at(-1)) + 4;
      currentY = here ? middle(here) : 0;
      return { parts, height, ...captionAt(frame), words: describe(frame, index, frames.length, meta) };
    }

    const drawing = figure(stage, draw);
    const scroll = html("div", { class: "rl-timeline rl-whole", tabindex: "0", role: "group", "aria-label": tr("Scrollable diagram") });
    if (frames[0]?.state.state) { // without a run, there is no step to follow
      scroll.append(drawing.picture);
      stage.append(scroll);
    }
    return {
      captionAt,
      ...drawing,
      show(frame, index) {
        drawing.show(frame, index);
        scroll.scrollTop = currentY - scroll.clientHeight / 2;
      },
      update(grown) { ({ frames, meta } = grown); },
    };
  },
};
