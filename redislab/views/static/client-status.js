// The label of a writing client in a network picture, from the outcomes of its writes.

import { stateLabel } from "./node-labels.js";
import { OUTCOMES } from "./signs.js";
import { tr } from "./translate.js";

/**
 * @param {{name: string, waitingSince?: number | null}[]} writers those that run on the client's host, and since when a write is overdue
 * @param {import("./timeline.js").Span[]} spans
 * @param {number} now
 * @param {number} [holdSeconds] for how long a failure counts although later writes succeed
 * @returns {{status: string, tone: string, isFailing: boolean}}
 */
export function clientStatus(writers, spans, now, holdSeconds = 0) {
  if (!writers.length) return { status: stateLabel("stopped"), tone: "muted", isFailing: false };
  // A span begins when its first write is sent, which may be long before that write ends.
  const ended = spans.filter(
    ({ since, until, count }) => since <= now && !(count === 1 && until > now),
  );
  const isFailing = writers.some(({ name }) =>
    ended
      .filter(({ writer }) => writer === name)
      .some(
        ({ outcome, until }, at, own) =>
          outcome === "failed" && (at === own.length - 1 || now - until < holdSeconds),
      ),
  );
  const since = Math.min(...writers.map(({ waitingSince }) => waitingSince ?? Infinity));
  if (since < Infinity)
    return {
      status: tr("waits {seconds} s", { seconds: (now - since).toFixed(1) }),
      tone: OUTCOMES.failed.tone,
      isFailing: false,
    };
  if (isFailing) return { status: tr("writes fail"), tone: OUTCOMES.failed.tone, isFailing };
  return {
    status: writers.length > 1 ? tr("{count} writers", { count: writers.length }) : tr("writing"),
    tone: "muted",
    isFailing,
  };
}
