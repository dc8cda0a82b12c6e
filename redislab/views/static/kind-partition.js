// The partition exercise: sides A and B, four questions, and the outcome. A round stays hidden until
// the reader has answered, and playback stops at its end. partition-model.js describes the frames.

import { drawingSize, html, useStyle } from "./dom.js";
import { networkPicture } from "./network.js";
import { SIDES, cutCaption, partitionNetwork, partitionVerdict, twoSides } from "./partition-model.js";
import { stateAt, totalOutage, writeCounts } from "./sentinel-model.js";
import { writesTimeline } from "./timeline.js";
import { joinSentences, tr, trc } from "./translate.js";

useStyle("partition.css");

/**
 * @typedef {import("./partition-model.js").State} State
 * @typedef {import("./partition-model.js").Round} Round
 * @typedef {import("./partition-model.js").Answers} Answers
 * @typedef {{frames: {time: number, state: State}[], events: any[], meta: Record<string, any>}} Recording
 */

/**
 * Answers about recorded rounds are predictions like those of kind-predict.js, so the book's progress.js stores them.
 *
 * @type {() => Map<string, string>}
 */
const pageAnswers = () => (/** @type {any} */ (globalThis).redislabAnswers ??= new Map());

/**
 * Derive a partition's outcome from its sides, like `expected_answers` in partition_rules.py.
 *
 * @type {(hosts: {name: string, kind: string}[], sides: Round["sides"], master: string, rules: import("./partition-model.js").Rules) => Answers}
 */
export function expectedAnswers(hosts, sides, master, { voters, quorum, min_replicas: minReplicas }) {
  const [a, b] = SIDES.map((side) => {
    const count = (/** @type {string} */ kind) => hosts.filter((host) => sides[host.name] === side && host.kind === kind && host.name !== master).length;
    const hasQuorum = count("Sentinel") >= quorum;
    const hasMajority = count("Sentinel") > voters / 2;
    const hasMaster = sides[master] === side;
    const failsOver = !hasMaster && hasQuorum && hasMajority && count("replica") > 0;
    const replicas = count("replica") - Number(failsOver);
    return [hasQuorum, hasMajority, failsOver, count("client") > 0 && (hasMaster || failsOver) && replicas >= minReplicas];
  });
  const where = (/** @type {number} */ index) => ["neither", "side A", "side B", "both"][Number(a[index]) + 2 * Number(b[index])];
  return { quorum: where(0), majority: where(1), failover: where(2), writes: where(3) };
}

/** @type {(choice: string) => string} An answer in the reader's language. */
const choiceLabel = (choice) => ({
  "side A": trc("partition", "side A"), "side B": trc("partition", "side B"), both: trc("partition", "both"), neither: trc("partition", "neither"),
})[choice] ?? choice;

/** @type {(guess?: string, actual?: string) => string} */
function resultOf(guess, actual) {
  if (!actual) return guess ? tr("You said {guess}", { guess: choiceLabel(guess) }) : "…";
  if (!guess) return choiceLabel(actual);
  return guess === actual ? `✓ ${choiceLabel(actual)}` : `✗ ${tr("{actual}, not {guess}", { actual: choiceLabel(actual), guess: choiceLabel(guess) })}`;
}

/** @type {(meta: Recording["meta"], round: Round, answers: Answers | null, isOpen: boolean, hasEnded: boolean) => HTMLElement[]} */
function questionCells(meta, { outcome }, answers, isOpen, hasEnded) {
  /** @type {[string, string][]} */
  const questions = meta.questions;
  if (isOpen) {
    const options = () => [new Option(tr("choose"), ""), ...meta.choices.map((/** @type {string} */ choice) => new Option(choiceLabel(choice), choice))];
    return [
      ...questions.map(([name, text]) => html("label", {}, html("span", {}, text), html("select", { name, required: true }, options()))),
      html("button", { type: "submit", class: "rl-commit" }, tr("Lock in")),
    ];
  }
  return questions.map(([name, text]) => {
    const [guess, actual] = [answers?.[name], hasEnded ? outcome?.[name] : undefined];
    return html("div", {}, html("span", {}, text), html("b", { class: !actual || !guess ? null : guess === actual ? "rl-right" : "rl-wrong" }, resultOf(guess, actual)));
  });
}

/** @type {(round: Round) => HTMLElement[]} */
const evidence = ({ said, lost, total }) => [
  ...SIDES.map((side) => html("p", {}, tr("SENTINEL CKQUORUM on side {side}: ", { side }), said[side] ? html("code", {}, said[side]) : tr("no Sentinel to ask"))),
  html("ul", {}, (lost ?? []).map((text) => html("li", {}, text)), lost && total > lost.length ? html("li", {}, trc("lost writes", "and {count} more", { count: total - lost.length })) : null),
];

/**
 * Buttons that move hosts between the sides. The rules answer at once, without running a lab.
 *
 * @type {(meta: Recording["meta"], round: Round, hosts: State["hosts"], sides: Round["sides"]) => HTMLElement[]}
 */
function explorer(meta, round, hosts, sides) {
  const result = html("ul", { "aria-live": "polite" });
  const buttons = hosts.map(({ name }) => html("button", {
    type: "button",
    onclick() {
      sides[name] = sides[name] === "A" ? "B" : "A";
      refresh();
    },
  }));
  function refresh() {
    hosts.forEach(({ name }, index) => {
      const values = { host: name, side: sides[name] };
      buttons[index].textContent = name === round.master ? tr("{host} (master): {side}", values) : tr("{host}: {side}", values);
    });
    const expected = expectedAnswers(hosts, sides, round.master, /** @type {any} */ (meta));
    result.replaceChildren(...meta.questions.map((/** @type {string[]} */ [name, text]) => html("li", {}, `${text} `, html("b", {}, choiceLabel(expected[name])))));
  }
  refresh();
  return [html("p", {}, tr("Press a host to move it, and see what the rules predict:")), html("div", { class: "rl-tabs" }, buttons), result];
}

export default {
  player: true,
  events: false,
  /** @type {(stage: HTMLElement, first: Recording, context: import("./network.js").Context) => object} */
  mount(stage, first, context) {
    const { player } = context;
    const tabs = stage.appendChild(html("div", { class: "rl-tabs", role: "group", "aria-label": tr("Partitions") }));
    const picture = networkPicture(stage, context, { isExact: true });
    const headings = SIDES.map((side) => html("b", { class: "rl-side-name" }, tr("Side {side}", { side })));
    stage.querySelector(".rl-net")?.prepend(...headings);
    const timeline = context.live || first.frames.some(({ state }) => state.holdings) ? writesTimeline(stage) : null;
    const form = /** @type {HTMLFormElement} */ (html("form", { class: "rl-questions" }));
    const summary = html("summary", {}, tr("See the evidence, or try other sides"));
    const details = html("details", { class: "rl-evidence" }, summary);
    const note = html("p", { class: "rl-quiet", role: "status" });
    stage.append(form, details, note);
    /** @type {Set<number>} the rounds that the reader has watched live, with or without answers */
    const watched = new Set();
    let recording = first;
    let shown = 0; // the number of the round, from 1
    let stoppedAfter = 0; // the round at whose end playback has stopped
    let drawnPanel = "";
    let toldAnswers = "";
    /** @type {Map<number, Round["sides"]>} the sides that the reader is trying, by round */
    const tried = new Map();
    /** @type {boolean | null} */
    let drawsTraffic = null;

    /** @type {(number: number) => Round} */
    const roundOf = (number) => recording.meta.rounds[number - 1];
    /** @type {(number: number) => [question: string, key: string][]} Readers' browsers have these keys, so they must not change. */
    function keysOf(number) {
      const round = JSON.stringify([number, roundOf(number).sides, recording.meta.quorum]);
      return recording.meta.questions.map((/** @type {string[]} */ [name]) => [name, `partition ${round} ${name}`]);
    }
    /** @type {(number: number) => Answers | null} */
    function answersOf(number) {
      const given = keysOf(number).map(([name, key]) => [name, pageAnswers().get(key)]);
      return roundOf(number).answers ?? (given.every(([, answer]) => recording.meta.choices.includes(answer)) ? Object.fromEntries(given) : null);
    }
    const isHidden = (/** @type {number} */ number) => roundOf(number).outcome !== null && !answersOf(number) && !watched.has(number);
    /** @type {(state: State) => Answers | null} A live round that hasn't run needs answers of its own. */
    const answersAt = ({ round, cut }) => (context.live && !roundOf(round).outcome && !cut ? roundOf(round).answers : answersOf(round));
    /** @type {(state: State) => boolean} Whether the questions are open. The form and the caption must agree on this. */
    const isAsking = (state) => !answersAt(state) && (roundOf(state.round).outcome ? isHidden(state.round) : !state.cut);
    const firstFrame = (/** @type {number} */ number) => Math.max(0, recording.frames.findIndex(({ state }) => state.round === number));
    const lastFrame = (/** @type {number} */ number) => recording.frames.findLastIndex(({ state }) => state.round === number);
    /** The frame before the cut, or the last one so far. */
    const setupFrame = (/** @type {number} */ number) => {
      const cut = recording.frames.findIndex(({ state }) => state.round === number && state.cut);
      return cut < 0 ? lastFrame(number) : Math.max(cut - 1, firstFrame(number));
    };

    form.addEventListener("submit", (event) => {
      event.preventDefault();
      const answers = /** @type {Answers} */ (Object.fromEntries(new FormData(form)));
      if (context.live && !roundOf(shown).outcome) {
        context.send?.({ type: "commit", answers });
        return;
      }
      for (const [name, key] of keysOf(shown)) {
        pageAnswers().set(key, answers[name]);
        document.dispatchEvent(new CustomEvent("redislab:answer", { detail: key }));
      }
      player.retell();
      const isStill = matchMedia("(prefers-reduced-motion: reduce)").matches;
      player.seek(isStill ? lastFrame(shown) : setupFrame(shown));
      if (!isStill) player.play();
      /** @type {HTMLElement | null | undefined} */ (stage.parentElement?.querySelector(".rl-play"))?.focus({ preventScroll: true });
    });

    /** @type {(state: State, hasEnded: boolean) => void} */
    function drawPanel(state, hasEnded) {
      const { meta } = recording;
      const round = roundOf(shown);
      const [answers, isOpen] = [answersAt(state), isAsking(state)];
      // Redrawing would reset the reader's choices.
      const key = JSON.stringify([shown, meta.rounds.length, round, answers, isOpen, hasEnded]);
      if (key === drawnPanel) return;
      drawnPanel = key;
      note.textContent = "";
      tabs.hidden = meta.rounds.length < 2;
      while (tabs.children.length < meta.rounds.length) {
        const number = tabs.children.length + 1;
        tabs.append(html("button", { type: "button", onclick() { player.pause(); player.seek(firstFrame(number)); } }, tr("Partition {number}", { number })));
      }
      [...tabs.children].forEach((tab, index) => tab.setAttribute("aria-pressed", String(index + 1 === shown)));
      form.replaceChildren(...questionCells(meta, round, answers, isOpen, hasEnded));
      details.hidden = !hasEnded;
      const sides = tried.get(shown) ?? { ...round.sides };
      if (hasEnded) tried.set(shown, sides);
      details.replaceChildren(summary, ...(hasEnded ? [...evidence(round), ...explorer(meta, round, state.hosts, sides)] : []));
    }

    /** @type {(number: number) => number} The frame at which playback must stop, or -1. */
    function stopFrame(number) {
      if (!player.playing || player.following) return -1;
      if (shown && number > shown && !isHidden(shown) && stoppedAfter !== shown) return lastFrame(stoppedAfter = shown);
      return isHidden(number) ? firstFrame(number) : -1;
    }

    /** @type {(state: State, nodes: import("./network-nodes.js").NetworkNode[], index: number, wasCut: boolean) => {caption: string}} */
    function narrate(state, nodes, index, wasCut) {
      const { voters, quorum, min_replicas } = recording.meta;
      const round = roundOf(state.round);
      const outage = state.sentinels && totalOutage(state);
      if (outage) return { caption: outage };
      if (state.cut) return { caption: cutCaption(state, nodes, round) };
      if (wasCut && round.lost && (state.counted ?? index >= lastFrame(state.round))) return partitionVerdict(round, state.master);
      if (wasCut) {
        const isSplit = nodes.filter(({ role }) => role === "master").length > 1;
        return { caption: isSplit
          ? tr("The network is healed, but {master} stays a master until a Sentinel demotes it.", { master: round.master })
          : tr("The network is healed, and the nodes are reconnecting.") };
      }
      const rules = min_replicas
        ? tr("{voters} Sentinels, quorum {quorum}, min-replicas-to-write {replicas}.", { voters, quorum, replicas: min_replicas })
        : tr("{voters} Sentinels, quorum {quorum}.", { voters, quorum });
      const isReconfigured = state.sentinels?.some((each) => each.state === "running" && (each.quorum !== quorum || each.others !== voters - 1));
      const request = isAsking(state) && tr("First predict below what each side will do.");
      return { caption: joinSentences([!isReconfigured && rules, tr("The network is about to be cut between sides A and B."), request]) };
    }

    /** @param {Recording["frames"][0]} current @param {number} index @param {number} time */
    function momentOf(current, index, time) {
      const number = current.state.round;
      const isVisible = !isHidden(number);
      const { events, frames, meta } = recording;
      const frame = isVisible ? current : frames[setupFrame(number)];
      const now = isVisible ? time : frame.time;
      // Frames are a second apart, so a timer that has started may only be in the next one.
      const next = Object.entries(frames[index + 1]?.state.timers ?? {}).filter(([, [since]]) => since <= now);
      const state = isVisible && frame.state.sentinels
        ? { ...frame.state, ...stateAt(frame, events, now), timers: { ...frame.state.timers, ...Object.fromEntries(next) } } : frame.state;
      const round = roundOf(number);
      const cut = frames.filter((each) => each.state.round === number && each.state.cut);
      const wasCut = isVisible && cut.length > 0 && now >= cut[0].time;
      // Before the cut, a write that is about to fail must not give the outcome away.
      const spans = (meta.writes ?? []).filter((/** @type {{outcome: string}} */ span) => wasCut || !round.outcome || span.outcome !== "failed");
      const network = partitionNetwork(state, round, spans, now);
      return { state, round, now, cut, wasCut, network, narration: narrate(state, network.nodes, index, wasCut) };
    }

    /** @param {Recording} grown */
    function update(grown) {
      const { frames, meta } = grown;
      recording = grown;
      drawsTraffic = null;
      // Answers change the captions of frames that the story has already covered.
      const answered = JSON.stringify(meta.rounds?.map((/** @type {Round} */ { answers }) => answers));
      if (answered !== toldAnswers) player.retell();
      toldAnswers = answered;
      if (frames.length) timeline?.update({ start: frames[0].time, end: frames[frames.length - 1].time, marks: [], spans: meta.writes ?? [], frames, labelLanes: 0 });
    }
    update(first);

    return {
      /** @type {import("./player.js").Narrator} */
      captionAt: (frame, index, now) => momentOf(frame, index, now).narration,
      changes() {
        const rounds = recording.meta.rounds.map((/** @type {Round} */ _, /** @type {number} */ at) => ({
          answers: answersOf(at + 1), isWatched: watched.has(at + 1), sides: tried.get(at + 1),
        }));
        const isOpen = details.hasAttribute("open");
        return isOpen || rounds.some((/** @type {any} */ each) => each.answers || each.isWatched) ? { rounds, isOpen } : null;
      },
      /** @param {any} changes */
      restore({ rounds, isOpen }) {
        recording.meta.rounds.forEach((/** @type {Round} */ round, /** @type {number} */ at) => {
          const { answers, isWatched, sides } = rounds?.[at] ?? {};
          for (const [name, key] of keysOf(at + 1)) pageAnswers().set(key, answers?.[name]); // for this visit only
          // Python has to know the answers about a round that is still to run.
          const isPending = at + 1 === shown && !round.outcome && !round.answers && !recording.frames.at(-1)?.state.cut;
          if (isPending && answersOf(shown)) context.send?.({ type: "commit", answers });
          if (isWatched) watched.add(at + 1);
          if (Object.keys(round.sides).every((name) => SIDES.includes(sides?.[name]))) tried.set(at + 1, sides);
        });
        details.toggleAttribute("open", isOpen === true);
        drawnPanel = "";
        player.retell();
        player.seek(player.index);
      },
      destroy: picture.destroy,
      resize: drawingSize(picture, ...(timeline ? [timeline] : [])).resize,
      update,
      /** @param {{type: string, text: string}} message */
      receive({ type, text }) { if (type === "tell") note.textContent = text; },
      /** @type {(frame: Recording["frames"][0], index: number) => void} */
      show(current, index) {
        const stop = stopFrame(current.state.round);
        if (stop >= 0) {
          player.playing = false;
          player.seek(stop);
          if (isHidden(shown)) note.textContent = tr("Answer the questions first, and then watch what happens.");
          return;
        }
        shown = current.state.round;
        if (index < lastFrame(shown)) stoppedAfter = 0;
        if (player.playing && player.following) watched.add(shown);
        const isVisible = !isHidden(shown);
        if (drawsTraffic !== isVisible) picture.update(isVisible ? recording : { meta: {} });
        drawsTraffic = isVisible;
        const { state, round, now, cut, wasCut, network, narration } = momentOf(current, index, player.now);
        stage.dataset.cut = String(state.cut);
        picture.show({
          ...network, ...narration,
          layout(width) {
            const layout = twoSides(network.nodes, round, width);
            layout.panels.forEach(({ x, y }, side) => Object.assign(headings[side].style, { left: `${x + 10}px`, top: `${y + 4}px` }));
            return layout;
          },
        });
        timeline?.show(now, writeCounts(state), state.holdings);
        const endOfCut = wasCut ? Math.min(cut[cut.length - 1].time, cut[0].time + (recording.meta.cut_seconds ?? Infinity)) : Infinity;
        drawPanel(state, round.outcome !== null && now >= endOfCut - 1e-6);
      },
    };
  },
};
