"""The stepper's captions: what a call did, and whether the cache is right."""

from redislab.caching.invalidation import LEASE_PREFIX
from redislab.caching.requests import Step
from redislab.caching.stepper import Cached
from redislab.caching.wording import actor_label
from redislab.i18n import tr, tr_noop


def describe_call(actor: str, step: Step, before: str | None = None) -> str:
    """Return a sentence about a strategy's call, given what the cache held before it."""
    if step.ended is None:
        return tr("The {actor} is waiting for a reply.", actor=actor_label(actor))
    sentence, value = _outcome(step, before or "")
    return tr(sentence, actor=actor_label(actor), value=value)


def judge(
    cached: Cached, stored: str | None, *, is_idle: bool, is_delete_due: bool
) -> tuple[str, str]:
    """Return a sentence about the cache, if there is anything to say, and "good", "bad" or "".

    Args:
        cached: What the cache holds.
        stored: The value in the database.
        is_idle: Whether every request has ended.
        is_delete_due: Whether a delayed delete is still to come.
    """
    if not cached.is_readable:
        return tr("The key can't be read."), "bad"
    if not is_idle or cached.value is None:
        return "", ""
    if cached.value == stored:
        return tr("The cache agrees with the database."), "good"
    if is_delete_due:
        sentence = tr_noop(
            "The cache says {cached:.40} and the database {stored}, until the second delete."
            " Press “Wait 1 s” under Explore to see it."
        )
    elif cached.expires:
        sentence = tr_noop(
            "The cache says {cached:.40} and the database {stored}, until the key expires."
        )
    else:
        sentence = tr_noop(
            "The cache says {cached:.40} and the database {stored}, until the next update."
        )
    return tr(sentence, cached=cached.value, stored=stored), "bad"


def _outcome(step: Step, before: str) -> tuple[str, object]:
    """Return the sentence about a call that has ended, and the value that goes into it."""
    name, result, value = step.arguments[0], step.result, step.arguments[-1]
    if name == "read":
        return tr_noop("The {actor} gets {value} from the database."), result[0]
    if name == "GET" and result is not None and not result.startswith(LEASE_PREFIX):
        return tr_noop("The {actor} finds {value:.40} in the cache."), result
    if name == "GET":
        sentence = tr_noop("The {actor} misses the cache.")
    elif name == "write":
        sentence = tr_noop("The {actor} writes {value} to the database.")
    elif name == "DEL" and result and before.startswith(LEASE_PREFIX):
        sentence = tr_noop("The {actor} deletes the key, which cancels the reader's lease.")
    elif name == "DEL" and result:
        sentence = tr_noop("The {actor} deletes the cached copy.")
    elif name == "DEL":
        sentence = tr_noop("The {actor} sends DEL, but there's nothing to delete.")
    elif name == "EVAL" and not result:
        sentence = tr_noop("The {actor} has lost its lease, so {value} isn't cached.")
    elif name == "EVAL" or "NX" not in step.arguments:
        sentence = tr_noop("The {actor} caches {value}.")
    elif result:
        sentence = tr_noop("The {actor} takes a lease on the key.")
    else:
        sentence = tr_noop("The {actor} gets no lease, because the key exists.")
    return sentence, value
