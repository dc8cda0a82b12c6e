// A run as a story: its steps, which are its captions, and the pace at which each can be read.
// New words begin a step, and new numbers don't, but those may change only once a second.
// tests/website/test_pace.py allows an opening story nine steps and 45 seconds, and prints each with `-s`.
// A running count belongs in the picture, because nobody can read a caption that keeps changing.
// There is no DOM and no clock here. player.js supplies the time.

const WORDS_PER_MINUTE = 250;
const HAN_PER_MINUTE = 300; // Chinese has no spaces, so its characters are counted
const HAN = /\p{Script=Han}/gu;
const WORD_BREAK = /[\s\p{Script=Han}\u3001-\u3011\uff01-\uff60]+/u;
// A number and its unit, but not the digits in a name such as "redis-1" or "n4".
const QUANTITY = /(?<![\w-])\d+(?:[.,]\d+)*(?: (?:[µm]?s|[kM]|(?:[KMGT]i)?B)\b)?/g;
const PLURAL = /s\b|(?<=\bha)ve\b/g;
// These are seconds of lab time.
const PRECISION = 1e-4; // of the moment at which a caption changes between two frames
const STEP_MIN = 0.01; // anything shorter is a state between two actions, and is skipped

/**
 * @typedef {object} Step
 * @property {string} caption as it is at `from`
 * @property {string} wording what stays the same throughout the step
 * @property {number} from the first moment that shows it, on the player's clock
 * @property {number} to the last such moment so far
 */

/** @type {(caption: string) => number} */
export function readingSeconds(caption) {
  const words = caption.split(WORD_BREAK).filter(Boolean).length;
  return 60 * (words / WORDS_PER_MINUTE + (caption.match(HAN)?.length ?? 0) / HAN_PER_MINUTE);
}

/** @type {(caption: string) => string} A caption without what changes as its numbers tick. */
export const wordingOf = (caption) => caption.replace(QUANTITY, "#").replace(PLURAL, "");

/**
 * Return how far to move in one tick. What is left of a step is spread evenly over the time that
 * its caption still needs, so the picture slows down instead of stopping.
 *
 * @param {object} tick
 * @param {number} tick.elapsed its length, in seconds of the reader's time
 * @param {number} tick.rate the distance per second, if there were nothing to read
 * @param {number} tick.left the distance to the end of the step
 * @param {number} tick.unread the seconds that the caption still needs
 */
export const pace = ({ elapsed, rate, left, unread }) =>
  elapsed * (unread > 0 ? Math.min(rate, left / Math.max(unread, elapsed)) : rate);

/**
 * Add the steps of further frames to a story.
 *
 * @param {Step[]} steps
 * @param {number[]} times of those frames
 * @param {(time: number) => string} captionAt
 * @param {(caption: string) => string} [wordingIn]
 */
export function extendStory(steps, times, captionAt, wordingIn = wordingOf) {
  /** @type {(time: number, caption?: string) => void} */
  function reach(time, caption = captionAt(time)) {
    const wording = wordingIn(caption);
    const last = steps.at(-1);
    if (last?.wording === wording) last.to = time;
    else if (last && time - last.to > PRECISION) {
      // A whole election fits between two frames, so search the gap by bisection.
      reach((last.to + time) / 2);
      reach(time, caption);
    } else {
      if (last && time - last.from < STEP_MIN) steps.pop();
      const previous = steps.at(-1);
      if (previous?.wording === wording) previous.to = time;
      else steps.push({ caption, wording, from: time, to: time });
    }
  }
  for (const time of times) reach(time);
}
