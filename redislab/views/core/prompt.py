"""The redis-cli prompt under a lab's picture, which `static/cli-prompt.js` draws.

A view that has a `Prompt` sends it to its front ends, and passes the reader's commands to `enter`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from redislab.i18n import ENGLISH, current_language, join_sentences, tr, tr_noop
from redislab.i18n.names import unknown_name
from redislab.i18n.typed_text import curly_quote_advice
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.prompt.line import CliError, find_node, parse_line
from redislab.labs.prompt.sessions import INTERRUPT, CliEntry, CliSessions, command_words
from redislab.views.core.controls import well_formed
from redislab.views.core.manager_output import error_lines, is_manager_output
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.suggestions import Suggestion, Ticks, is_possible

if TYPE_CHECKING:
    from redislab.views.core.display import View

REPLY_WAIT_SECONDS = 0.1
"""How long `enter` waits, in lab time. A later reply is shown when it arrives."""

# What the prompt may send to servers that the lab did not start: cheap commands that only read.
_READ_COMMANDS = frozenset(
    {"PING", "INFO", "ROLE", "TIME", "DBSIZE", "LASTSAVE", "SCAN", "EXISTS", "TYPE", "TTL", "PTTL"}
    | {"GET", "STRLEN", "HGET", "HLEN", "LLEN", "SCARD", "ZCARD", "XLEN"}
    | {"", "HELP", "?", "CLEAR", INTERRUPT}  # these send nothing; "" is a line of options
)
_READ_SUBCOMMANDS = {
    "CLUSTER": {"INFO", "NODES", "SLOTS", "SHARDS", "MYID", "KEYSLOT", "COUNTKEYSINSLOT"},
    "SENTINEL": {"MASTER", "MASTERS", "REPLICAS", "SENTINELS", "GET-MASTER-ADDR-BY-NAME"},
}
_QUOTED = re.compile(r'"((?:[^"\\]|\\.)*)"')
_ESCAPED_BYTE = re.compile(rb"\\\\|\\x([89a-f][0-9a-f])")
_WIDE_ASCII = re.compile(r"[\u2018\u2019\u201c\u201d\u3002\uff01-\uff5e]")
_WIDE_SEPARATOR = re.compile("[\u3000\u2018\u2019\u201c\u201d]")
_WIDE_NUMBER_OR_QUOTING = re.compile(
    r"""\s["']?[-+.\d\u3002\uff0d\uff0e]{0,20}[\uff10-\uff19]|\s[\u2018\u201c]"""
)
_CURLY_QUOTING = re.compile(r"""^[^"']*\s[\u2018\u201c]""")
_NOTE_CHARACTERS_MAX = 20


def owns_its_servers(lab: Lab) -> bool:
    """Return whether a lab started its servers itself, as all but the attached labs do."""
    return not Internals(lab).is_attached  # an attached lab only wraps one


def only_reads(line: str) -> bool:
    """Return whether a command line is one of the cheap commands that change nothing."""
    command, subcommand = command_words(line)
    return command in _READ_COMMANDS or subcommand in _READ_SUBCOMMANDS.get(command, ())


def send_command(lab: Lab, node: str, line: str) -> CliEntry:
    """Send a command line in a node's session, and wait briefly for the reply."""
    sessions = CliSessions.of(lab)
    entry = sessions.send(node, line)
    sessions.wait(node, REPLY_WAIT_SECONDS)
    return entry


def _non_ascii_note(entry: CliEntry, *, is_redis_cli: bool) -> dict[str, Json]:
    """Return a note on an input method's characters, or on the text behind escapes.

    Phones type curly quotes in any language. Only readers of a translation get the other notes,
    since they see their own words this way.
    """
    if current_language() == ENGLISH:
        problem = tr("To redis-cli, curly quotes are ordinary text.")
        note = join_sentences([problem, curly_quote_advice(entry.line)])
        return {"note": note} if is_redis_cli and _CURLY_QUOTING.search(entry.line) else {}
    if is_redis_cli and entry.failed and _WIDE_SEPARATOR.search(entry.line):
        return {"note": tr("redis-cli understands only half-width spaces and quotes.")}
    if entry.failed and re.match(r"\s*\S*[\uff21-\uff5a]", entry.line):
        return {"note": tr("Type the command in half-width letters.")}
    # A value may well have Chinese punctuation, so it counts only if the command failed, or if it
    # begins like a number or a quoted string.
    suspect = entry.line if entry.failed else command_words(entry.line)[1]
    is_wide = _WIDE_ASCII.search(suspect) or _WIDE_NUMBER_OR_QUOTING.search(entry.line)
    if is_wide and "\\x" not in (entry.reply or ""):
        return {"note": tr("To Redis, full-width characters differ from their half-width forms.")}
    if entry.is_streaming or command_words(entry.line)[0] == "MONITOR":  # the server escapes these
        return {}
    try:
        strings = map(_unescape, _QUOTED.findall(entry.reply or ""))
        text = " ".join(each for each in strings if not each.isascii())
    except UnicodeDecodeError:  # binary data
        return {}
    if not text or not text.replace("\N{IDEOGRAPHIC SPACE}", " ").isprintable():
        return {}
    note = tr(
        "redis-cli shows text that isn't ASCII as escaped bytes; here it is “{text}”. To see"
        " the text itself, put --raw before the command.",
        text=text if len(text) <= _NOTE_CHARACTERS_MAX else f"{text[:_NOTE_CHARACTERS_MAX]}…",
    )
    return {"note": note}


def _unescape(quoted: str) -> str:
    """Decode the bytes beyond ASCII in a string as redis-cli shows it."""
    return _ESCAPED_BYTE.sub(
        lambda found: bytes.fromhex(found[1].decode()) if found[1] else found[0], quoted.encode()
    ).decode()


def _addressed_node(lab: Lab, node: str, line: str) -> str:
    """Return the node that a line's `-h` and `-p` name, or else the prompt's node."""
    try:
        nodes = lab.nodes
        return find_node(parse_line(line), nodes[node], nodes.values()).name
    except CliError, KeyError:  # the session reports a bad line, and a console is not a node
        return node


def _prompt_text(name: str, port: int) -> str:
    """Return "name:port>", without repeating a port that ends the name, as in "redis-6379"."""
    return f"{name}>" if name.endswith((f"-{port}", f":{port}")) else f"{name}:{port}>"


class Prompt:
    """The state of a view's prompt: its nodes, suggested commands and transcript.

    Args:
        view: The view whose front ends show the prompt.
        lab: Returns the view's current lab, which changes with every fork.
        nodes: Returns the names of the nodes to offer; None offers all of the lab's.

    Attributes:
        suggestions: The suggested commands, as (node, line).
        timeline: If the suggestions change during the run, each set and the time it applies from.
        ticks: Decides which suggestions are marked as done.
    """

    def __init__(
        self, view: View, lab: Callable[[], Any], nodes: Callable[[], list[str]] | None = None
    ) -> None:
        self._view = view
        self._lab = lab
        self._nodes = nodes or (lambda: list(lab().nodes))
        self.suggestions: list[tuple[str, str]] = []
        self.timeline: list[tuple[float, list[tuple[str, str]]]] = []
        self.ticks = Ticks()
        self._published: Json = None
        self._rule: Callable[[Frame], Iterable[Suggestion]] | None = None
        self._timeline_of: Recorder | None = None

    def enter(self, node: str, line: str, send: Callable[[str, str], object] | None = None) -> None:
        """Send a command line to a node, and show it with its reply.

        Args:
            node: The node's name.
            line: The command line.
            send: Replaces `send_command`, in a view that records its own steps.

        Raises:
            ValueError: There is no such node, or an attached lab does not allow the command.
        """
        lab, line = self._lab(), well_formed(line).strip()
        if node not in self._nodes():
            raise translated_refusal(ValueError, tr_noop("The lab has no such node."))
        if not only_reads(line) and not owns_its_servers(lab):
            raise translated_refusal(
                ValueError,
                tr_noop("On attached servers, this prompt only inspects: try INFO, ROLE or GET."),
            )
        self.ticks.update(self._offered(), self._transcript())  # so that this command counts
        (send or partial(send_command, lab))(_addressed_node(lab, node, line), line)
        self.publish()

    def suggest(self, commands: Iterable[tuple[object, str]]) -> None:
        """Set the suggested commands, as (node, line); raise ValueError for an unknown node."""
        pairs = [(str(node), line) for node, line in commands]
        for node, _ in pairs:
            if node not in self._nodes():
                raise ValueError(unknown_name("node", node, self._nodes()))
        self.suggestions, self._rule, self.timeline = pairs, None, []

    def keep_suggesting(self, rule: Callable[[Frame], Iterable[Suggestion]]) -> None:
        """Derive the suggestions from each frame, also the earlier ones, instead of `suggest`."""
        self._rule, self._timeline_of = rule, None
        self.note_frame()

    def note_frame(self) -> None:
        """Bring the suggestions up to the view's latest frame."""
        recorder = self._view.recorder
        if self._rule is None or recorder.last is None:
            return
        frames: Iterable[Frame] = [recorder.last]
        if self._timeline_of is not recorder:  # as after a fork
            self._timeline_of, self.timeline, frames = recorder, [], recorder.recording.frames
        for frame in frames:
            steps = list(self._rule(frame))
            if not self.timeline or self.timeline[-1][1] != steps:
                self.timeline.append((frame.time, steps))
        if self.suggestions != self.timeline[-1][1]:
            self.suggestions = self.timeline[-1][1]
            self.publish()

    def restore(self, meta: Mapping[str, Any]) -> None:
        """Take the suggested commands from a recording's metadata."""
        stored = meta.get("controls", {}).get("cli", {}).get("suggestions")
        if self._rule is None:
            self.suggestions = [(node, line) for node, line in stored or self.suggestions]

    def to_plain(self, *, live: bool) -> dict[str, Json]:
        """Return the prompt as JSON data. Only a live view has the transcript."""
        prompts = self._prompts()
        plain: dict[str, Json] = {
            "nodes": [[name, prompt] for name, prompt in prompts.items()],
            "suggestions": [[node, line] for node, line in self.suggestions],
        }
        if without_log := self._nodes_without_log():
            plain["without_log"] = [*without_log]
        if self.timeline:
            plain["timeline"] = [
                [time, [[node, line] for node, line in steps]] for time, steps in self.timeline
            ]
        if live:
            offered = self._offered()
            done = self.ticks.update(offered, self._transcript())
            plain["offered"] = [[*each, tick] for each, tick in zip(offered, done, strict=True)]
            plain["transcript"] = [
                {
                    "node": entry.node,
                    "prompt": prompts.get(entry.node, f"{entry.node}>"),
                    "line": entry.line,
                    "reply": entry.reply,
                    "failed": entry.failed,
                    "streaming": entry.is_streaming,
                    "tail": entry.ends_with_latest,
                    **self._presentation(entry),
                }
                for entry in list(self._transcript())
            ]
        return plain

    def publish(self) -> None:
        """Send the prompt to the view's front ends if it has changed."""
        plain = self.to_plain(live=True)
        if plain != self._published:
            self._published = plain
            self._view.send({"type": "cli", "cli": plain})

    def _offered(self) -> list[Suggestion]:
        """Return the suggestions that can work in the lab as it is now."""
        lab = self._lab()
        is_known = isinstance(lab, Lab) and owns_its_servers(lab) and not lab.closed  # or a model
        return [each for each in self.suggestions if not is_known or is_possible(lab, each)]

    def _presentation(self, entry: CliEntry) -> dict[str, Json]:
        """Return the fields that change how `static/cli-transcript.js` shows an entry."""
        is_redis_cli = entry.node in self._lab().nodes
        fields = _non_ascii_note(entry, is_redis_cli=is_redis_cli)
        if not is_redis_cli and entry.reply and entry.reply.startswith("Error: "):
            fields["reply"] = tr("Error: {reason}", reason=entry.reply.removeprefix("Error: "))
        if is_redis_cli and is_manager_output(entry):
            fields["error_lines"] = [*error_lines(entry.reply or "")]
        return fields

    def _prompts(self) -> dict[str, str]:
        """Return the text before the cursor, for each node."""
        handles = self._lab().nodes
        return {name: _prompt_text(name, handles[name].port) for name in self._nodes()}

    def _nodes_without_log(self) -> list[str]:
        lab = self._lab()
        return [x for x in self._nodes() if not owns_its_servers(lab) or x not in lab.nodes]

    def _transcript(self) -> Iterable[CliEntry]:
        """Return the current lab's latest commands, and subscribe to their replies."""
        sessions = CliSessions.of(self._lab())
        if self.publish not in sessions.listeners:
            sessions.listeners.append(self.publish)
        return sessions.entries
