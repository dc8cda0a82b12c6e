"""Hold what a view shows of its clients against their writes: labels, strips and totals."""

import re

from redislab.views.core.fallback import fallback_html
from redislab.worlds.base import CLIENT
from tests.views.lab_facts import Facts

KINDS = {"sentinel", "failover", "cluster"}
LAG_SECONDS = 0.35  # for which a label may be behind
BLUR_SECONDS, BLUR_SHARE = 1.1, 12 / 900  # a strip may merge an outage this short, or this narrow


def false_clients(view, shown):
    """Return what is false about the clients in a view's last frame; see `CaptionReader.shown`."""
    facts = Facts(view)
    if view.recording.kind not in KINDS or not facts.is_current or not facts.writes:
        return []
    return [
        *false_labels(facts, shown["clients"]),
        *false_strips(facts, shown["green"]),
        *false_totals(facts),
    ]


def false_labels(facts, labels):
    now = facts.shown_at
    hosts = [each.a or CLIENT for each in facts.lab.actions if each.do == "write"]
    for host, label in labels.items():
        own = zip(facts.lab.writers, hosts, strict=True)
        running = [writer.writes for writer, at in own if at == host and writer.is_running]
        sent = [[x for x in writes if x.sent <= now] for writes in running]
        ended = [[x for x in writes if x.ended is not None and x.ended <= now] for writes in sent]
        waits = [now - x.sent for each in sent for x in each[-1:] if (x.ended or now + 1) > now]
        has_failed = any(each[-1].error for each in ended if each)
        if label == "writing" or label.endswith(" writers"):
            is_true = running and not has_failed and max(waits, default=0) < LAG_SECONDS
        elif label == "writes fail":
            is_true = has_failed or any(
                x.error and (x.ended > now - LAG_SECONDS) for each in sent for x in each
            )
        elif wait := re.fullmatch(r"waits (\S+) s", label):
            is_true = any(abs(each - float(wait[1])) < 0.06 for each in waits)
        else:
            is_true = label != "stopped" or not running
        if not is_true:
            yield f"{host} is labeled {label!r}"


def false_strips(facts, green_bars):
    run_seconds = facts.shown_at - facts.view.recording.frames[0].time
    for bar in green_bars:
        failing_since = None
        for write in facts.lab.writer_of(bar["writer"]).writes:
            if not (write.error and bar["since"] <= write.sent and write.ended <= bar["until"]):
                failing_since = None
                continue
            failing_since = failing_since or write.sent
            if write.ended - failing_since > max(BLUR_SECONDS, BLUR_SHARE * run_seconds):
                yield f"the strip is green while every write fails, from {failing_since:.1f} s"
                break


def false_totals(facts):
    """Check the text alternative, whose acknowledged writes include the lost ones."""
    text = re.search(r"Writes: ([\d,]+) acknowledged[^<]*", fallback_html(facts.view.recording))
    ended = [each.ended for each in facts.writes if each.acknowledged]
    count = int(text[1].replace(",", ""))
    if not sum(each < facts.shown_at - 0.01 for each in ended) <= count <= len(ended):
        yield f"{len(ended)} writes were acknowledged, but the text says: {text[0]}"
    lost = re.search(r"([\d,]+) (?:found )?lost", text[0])
    if (lost and int(lost[1].replace(",", ""))) != (facts.result or {}).get("lost"):
        yield f"the picture has another count of lost writes than: {text[0]}"
