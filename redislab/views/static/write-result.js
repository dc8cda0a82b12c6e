// What a frame says about lost writes (`WriteResult` in views/core/write_results.py).

import { joinSentences } from "./translate.js";

/**
 * @typedef {{lost: number | null, as_of: number | null, text: string, tone: "good" | "bad" | "", is_open: boolean, is_automatic: boolean}} WriteResult
 */

/**
 * Return the count for timeline.js. A stored frame without `result` has only that of its last check.
 *
 * @param {{result?: WriteResult}} state
 * @param {{lost?: number | null, checked?: number | null}} lastCheck
 * @returns {{lost: number | null, lostAsOf: number | null, isCheckedOnRequest: boolean}}
 */
export const lostCount = ({ result }, { lost = null, checked = null } = {}) =>
  (result ? { lost: result.lost, lostAsOf: result.as_of, isCheckedOnRequest: !result.is_automatic }
    : { lost: checked ? lost : null, lostAsOf: checked, isCheckedOnRequest: false });

/**
 * Return the caption that ends an episode, after a sentence about the lab as it is now; null until there is one.
 *
 * @type {(state: {result?: WriteResult}, situation?: string) => Pick<import("./network.js").Model, "caption" | "verdict"> | null}
 */
export const verdictOf = ({ result }, situation = "") => (result?.text ? { caption: joinSentences([situation, result.text]), verdict: result.tone } : null);
