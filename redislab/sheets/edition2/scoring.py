"""Score a configuration file from a student's exercise sheet by the requirements that it meets."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import redis

from redislab.i18n import join_sentences, tr, tr_label
from redislab.labs.single import SingleLab
from redislab.ring.proxy.conf import ConfError
from redislab.server.configuration.file import StartupExit
from redislab.sheets.questions import Numbers, Verdict
from redislab.sheets.trials.configs import summarize_error
from redislab.worlds.base import WorldError

# A function that judges a config file's text, given the question's parameters.
Trial = Callable[[Numbers, str], Verdict]

_START_ERRORS = (StartupExit, WorldError, ConfError, ValueError, redis.RedisError)
_LINES_MAX = 30  # each omitted line costs one trial
_CREDIT_WITH_BAD_LINE = 0.8  # for a correct file with one extra line that prevents startup
_AUTH_DIRECTIVES = ("requirepass", "user")


@dataclass(frozen=True)
class Requirement:
    """One requirement in a question's text. All requirements have equal weight.

    Attributes:
        is_met: Whether the answer meets the requirement.
        problem: The feedback for the student if it is not met.
        is_personal: Whether meeting it takes one of the student's own values.
    """

    is_met: bool
    problem: str
    is_personal: bool = False


def score(requirements: Sequence[Requirement], success: str) -> Verdict:
    """Score an answer by the fraction of the requirements that it meets.

    A file with none of the student's own values earns nothing, since it could be anyone's.
    """
    problems = join_sentences(each.problem for each in requirements if not each.is_met)
    if not problems:
        return Verdict.right(success)
    if not any(each.is_met and each.is_personal for each in requirements):
        rule = tr("A file needs one of your own values to earn points.")
        return Verdict(0.0, join_sentences([problems, rule]))
    return Verdict(sum(each.is_met for each in requirements) / len(requirements), problems)


def tolerate_bad_line(program: str, trial: Trial) -> Trial:
    """Wrap the trial of a config file, so that one rejected line costs only that line.

    Args:
        program: The name of the program, for the message.
        trial: A trial that raises one of `_START_ERRORS` if the program rejects the file.
    """

    def judge(numbers: Numbers, answer: str) -> Verdict:
        try:
            return trial(numbers, answer)
        except _START_ERRORS as error:
            refusal = tr(
                "{program} does not start with this file: {error}",
                program=tr_label(program),
                error=summarize_error(error),
            )
        lines = answer.splitlines()
        directives = [at for at, line in enumerate(lines) if line.strip()[:1] not in {"", "#"}]
        for at in reversed(directives[:_LINES_MAX]):
            with suppress(*_START_ERRORS):
                rest = trial(numbers, "\n".join(lines[:at] + lines[at + 1 :]) + "\n")
                omitted = tr(
                    "It was graded without the line {line!r}.", line=lines[at].strip()[:80]
                )
                words = join_sentences([refusal, omitted])
                if rest.share == 1:
                    return Verdict(_CREDIT_WITH_BAD_LINE, words)
                words = join_sentences([words, rest.words])
                # If the rest earns nothing, the omitted line may have been the answer.
                return Verdict(rest.share, words) if rest.share else Verdict.refused(words)
        return Verdict.refused(refusal)

    return judge


def settings_of(config: Mapping[str, Any]) -> dict[str, str]:
    """Start a server with these directives, and return its settings as CONFIG GET reports them.

    Raises:
        StartupExit: The server refuses them.
    """
    with SingleLab(config=without_auth(config)) as lab:
        settings: Any = lab.client(decode_responses=True).config_get("*")
    return dict(settings)


def without_auth(config: Mapping[str, Any]) -> dict[str, Any]:
    """Drop the password, so that the other requirements can be tested even if it is wrong."""
    return {name: value for name, value in config.items() if name not in _AUTH_DIRECTIVES}


def password_requirement(config: Mapping[str, Any], password: str) -> Requirement:
    """Test that a server with these directives requires this password."""
    with SingleLab(config=config) as lab:
        replies = lab.exchange(f"PING\r\nAUTH {password}\r\n".encode()).splitlines()
    if not replies or not replies[0].startswith(b"-NOAUTH"):
        return Requirement(False, tr("The server does not require a password."), is_personal=True)
    problem = tr("The server does not accept the password {password}.", password=password)
    return Requirement(replies[1:] == [b"+OK"], problem, is_personal=True)


def memory_requirement(settings: Mapping[str, str], amount: int, unit: str) -> Requirement:
    """Test `maxmemory`. Both 1,000 and 1,024 count as a kilobyte."""
    power = {"kB": 1, "MB": 2}[unit]
    limit = int(settings["maxmemory"])
    size = f"{amount:,} {unit}"
    if limit:
        problem = tr(
            "The memory limit is {limit:,} bytes; it must be {size}.", limit=limit, size=size
        )
    else:
        problem = tr("There is no memory limit; it must be {size}.", size=size)
    is_met = limit in {amount * 1000**power, amount * 1024**power}
    return Requirement(is_met, problem, is_personal=True)
