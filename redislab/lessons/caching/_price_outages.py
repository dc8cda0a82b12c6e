"""Exercise 1 of lesson 7.8: make Redis fail before each command of a reader's `safe_price`."""

import linecache
import traceback
from collections.abc import Callable
from itertools import product

from redislab import SingleLab
from redislab.caching.interception import Call, intercept_calls
from redislab.caching.watchdog import EndlessLoopError
from redislab.i18n import join_sentences, tr
from redislab.lessons.caching._locating import call_and_locate
from redislab.views import require
from redislab.worlds.base import CLIENT

_KEY = "tea"
_COMMANDS_MAX = 6  # before which a fault is tried
_REFUSALS_MAX = 10  # a dead Redis refuses at once, so a few more tries cost the user nothing
_RECOVERY_SECONDS = 61  # for a circuit breaker to close


class _TooManyTries(BaseException):
    """Ends a call that keeps trying. The reader's `except Exception` doesn't catch it."""


class PriceTrial:
    """Calls `safe_price(cache, db, product)` on a lab, inside an exercise's checker."""

    def __init__(self, lab: SingleLab, safe_price: Callable[..., object]) -> None:
        self._lab, self._function = lab, safe_price
        self._client = lab.client(decode_responses=True)
        self._admin = lab.client()

    def run(self) -> None:
        """End the check with the first thing that goes wrong."""
        self._check_caching()
        for fault, is_cached in product(("partition", "crash", "expiry"), (False, True)):
            for working in range(_COMMANDS_MAX):
                if not self._try_fault(fault, working, is_cached=is_cached):
                    break
        self._lab.run_for(_RECOVERY_SECONDS)
        self._admin.flushall()
        call = self._ask("10", tr("The price is '10'."))
        require(
            self._admin.pttl(_KEY) > 0,
            tr("{call}. A minute after Redis was back, prices still weren't cached.", call=call),
        )

    def _check_caching(self) -> None:
        call = self._ask("10", tr("The price is '10'."))
        require(self._admin.ttl(_KEY) > 0, tr("{call}. Nothing was cached with a TTL.", call=call))
        expiry = self._admin.pexpiretime(_KEY)
        self._lab.run_for(0.05)
        self._ask("11", tr("The cached price was not used."), expected="10")
        require(
            self._admin.pexpiretime(_KEY) == expiry,
            tr("A hit renewed the TTL, so an old price that is read often would never expire."),
        )

    def _try_fault(self, fault: str, working: int, *, is_cached: bool) -> bool:
        """Inject a fault after some working commands, and return whether the call got that far."""
        lab, sent = self._lab, 0

        def inject(_: Call, send: Callable[[], object]) -> object:
            nonlocal sent
            failed, sent = sent - working, sent + 1
            if failed < 0:
                return send()
            if failed == 0 and fault == "partition":
                lab.cut(CLIENT, lab.node)
            elif failed == 0 and fault == "crash":
                lab.kill()
            elif failed == 0:
                self._admin.delete(_KEY)
            elif fault == "partition" or (fault == "crash" and failed == _REFUSALS_MAX):
                raise _TooManyTries(failed + 1)
            return send()

        situation = (
            tr("The key expired after {count} of your commands.", count=working)
            if fault == "expiry"
            else tr("Redis failed after {count} of your commands.", count=working)
        )
        self._admin.flushall()
        if is_cached:
            self._admin.set(_KEY, "12", ex=60)
        try:
            with intercept_calls(self._client, inject):
                call = self._ask("12", join_sentences([situation, tr("The price is '12'.")]))
        except _TooManyTries as tries:
            waited = tr("The user waited for {count} commands to time out.", count=tries.args[0])
            require(False, join_sentences([situation, self._locate(tries, waited)]))
        affected = sent > working
        if affected and fault == "partition":
            lab.drop(CLIENT, lab.node)  # or TCP would still deliver the command
            lab.heal()
        elif affected and fault == "crash":
            lab.restart()
        require(
            self._admin.ttl(_KEY) != -1,
            tr(
                "{call}. Redis failed between two commands, and the price stayed cached without a "
                "TTL.",
                call=call,
            ),
        )
        self._admin.flushall()
        self._ask("10", tr("Redis is back, and the price has changed from '12' to '10' meanwhile."))
        return affected

    def _ask(self, stored: str, problem: str, expected: str | None = None) -> str:
        """Require a price, by default the database's, and return words that describe the call."""
        try:
            price, call = call_and_locate(
                self._lab, self._function, self._client, {_KEY: stored}, _KEY
            )
        except (Exception, EndlessLoopError) as error:
            require(False, self._locate(error, f"{type(error).__name__}: {error}"))
        require(price == (expected or stored), tr("{call}. {problem}", call=call, problem=problem))
        return call

    def _locate(self, error: BaseException, detail: str) -> str:
        """Put the innermost of the reader's lines that an exception passed before a text."""
        for frame, line in reversed(list(traceback.walk_tb(error.__traceback__))):
            if frame.f_globals is getattr(self._function, "__globals__", None):
                place = tr(
                    "{function}() failed in line {line} (`{source}`)",
                    function=frame.f_code.co_name,
                    line=line,
                    source=linecache.getline(frame.f_code.co_filename, line).strip(),
                )
                return tr("{failure}: {detail}", failure=place, detail=detail)
        return detail
