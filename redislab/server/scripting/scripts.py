"""EVAL, EVALSHA and SCRIPT, and the runtime shared by scripts and functions.

Follows `src/eval.c` and `src/script.c` of Redis 7.0. As in Redis, a script runs to completion
before any other command; `slow.py` handles scripts that exceed `busy-reply-threshold`. Functions
are in `functions.py`. Scripts need the package lupa; without it, the commands return an error that
says so.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from redislab.engine.arguments import parse_int
from redislab.engine.errors import CommandError
from redislab.engine.table import Reply, command
from redislab.server import dispatch, prechecks
from redislab.server.access import users
from redislab.server.clients.client import Client
from redislab.server.help import help_reply, subcommand_syntax_error
from redislab.server.later_commands import report_if_later
from redislab.server.monitor import feed
from redislab.server.propagation import ALL_TARGETS
from redislab.server.replication.replication import MASTERDOWN
from redislab.server.scripting import flags as script_flags
from redislab.server.scripting.functions import Libraries
from redislab.server.scripting.lua import Lua, ScriptError
from redislab.server.scripting.slow import SlowScripts
from redislab.wire.resp import OK, array, bulk, error, integer

if TYPE_CHECKING:
    from redislab.server.commands import Command
    from redislab.server.node import Node

NO_SCRIPT = "NOSCRIPT No matching script. Please use EVAL."
NO_LUA = "ERR scripting requires the lupa package, which is not installed (pip install lupa)"
_NOT_ALLOWED_ERROR = "ERR This Redis command is not allowed from script"
_READ_ONLY_ERROR = "ERR Write commands are not allowed from read-only scripts."
_WRITE_FLAG_IN_RO = "ERR Can not execute a script with write flag using *_ro command."
_NO_CLUSTER_ERROR = "ERR Can not run script on cluster, 'no-cluster' flag is set."
_OUT_OF_MEMORY = (
    "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'"
)
_ACL_DENIAL_REASONS = {
    users.DENIED_COMMAND: "can't run this command or subcommand",
    users.DENIED_KEY: "can't access at least one of the keys mentioned in the command arguments",
    users.DENIED_CHANNEL: "can't publish to the channel mentioned in the command",
}
# The memory usage of a fresh Lua interpreter in Redis.
_EMPTY_VM_BYTES = 32_768


@dataclass(frozen=True, slots=True)
class Script:
    """A compiled script: its SHA-1, its Lua chunk and the flags from its shebang."""

    sha: bytes
    chunk: Any
    declared: script_flags.Flags


@dataclass(slots=True)
class ScriptRun:
    """The context of the running script or function.

    Attributes:
        caller: The client that invoked it.
        request: The caller's request.
        name: The script's SHA-1, or the function's name.
        is_eval: True for a script, False for a function.
        lua: The interpreter.
        read_only, allows_oom: Whether writes are forbidden, and allowed when out of memory.
        out_of_memory: Whether the node was out of memory at the start.
        wrote, has_read: Whether it has called a write command, and a read command.
        may_cross_slots: Whether its keys may be in different cluster slots.
    """

    caller: Client
    request: list[bytes]
    name: bytes
    is_eval: bool
    lua: Lua
    read_only: bool
    allows_oom: bool
    out_of_memory: bool
    wrote: bool = False
    has_read: bool = False
    may_cross_slots: bool = True


class Scripts:
    """The scripts and functions of one node, and their interpreters.

    Attributes:
        cache: The scripts by SHA-1.
        libraries: The function libraries.
        slow: The handler for long-running scripts.
        running: The running script or function, if any.
        allows_everything: Whether scripts may call `noscript` commands (a DEBUG setting).
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.cache: dict[bytes, Script] = {}
        self.libraries = Libraries(self)
        self.slow = SlowScripts(node)
        self.running: ScriptRun | None = None
        self.allows_everything = False
        self._interpreters: dict[bool, Lua] = {}
        self._client: Client | None = None

    # -- interpreters --------------------------------------------------------------------------

    def lua(self, *, is_eval: bool) -> Lua:
        """Return the interpreter for scripts or for functions, creating it on first use.

        Raises:
            CommandError: lupa is not installed, or a browser cannot download the interpreter.
        """
        interpreter = self._interpreters.get(is_eval)
        if interpreter is None:
            deprecated = self.node.config.lua_enable_deprecated_api
            try:
                interpreter = Lua(self, is_eval=is_eval, deprecated=deprecated)
            except ImportError:
                raise CommandError(NO_LUA) from None
            self._interpreters[is_eval] = interpreter
        return interpreter

    def memory(self, *, is_eval: bool) -> int:
        """Return the bytes that the corresponding interpreter would use in Redis."""
        interpreter = self._interpreters.get(is_eval)
        return _EMPTY_VM_BYTES + (0 if interpreter is None else interpreter.memory)

    def flush(self) -> None:
        """Discard all cached scripts and their interpreter."""
        self.cache.clear()
        self._interpreters.pop(True, None)

    # -- scripts -------------------------------------------------------------------------------

    def load(self, body: bytes) -> Script:
        """Compile a script, or return it from the cache.

        Raises:
            CommandError: The script is not valid Lua, or its shebang is invalid.
        """
        sha = hashlib.sha1(body, usedforsecurity=False).hexdigest().encode()
        script = self.cache.get(sha)
        if script is None:
            declared, source = script_flags.read_shebang(body)
            try:
                chunk = self.lua(is_eval=True).compile(source)
            except ScriptError as exc:
                text = exc.message.decode("utf-8", "surrogateescape")
                message = f"ERR Error compiling script (new function): {text}"
                raise CommandError(message) from None
            script = self.cache[sha] = Script(sha, chunk, declared)
        return script

    def declared_flags(self, entry: Command, args: Sequence[bytes]) -> script_flags.Flags:
        """Return the declared flags of the script or function that a request runs, or None."""
        if len(args) < 2:
            return None
        if entry.name.startswith("fcall"):
            function = self.libraries.functions.get(args[1].lower())
            return None if function is None else function.flags
        if entry.name.startswith("evalsha"):
            script = self.cache.get(args[1].lower())
            return None if script is None else script.declared
        if not entry.name.startswith("eval") or not args[1].startswith(b"#!"):
            return None
        try:
            return script_flags.read_shebang(args[1])[0]
        except CommandError:
            return None

    def run(
        self,
        caller: Client,
        request: list[bytes],
        name: bytes,
        declared: script_flags.Flags,
        work: Callable[[Lua], bytes],
        *,
        is_eval: bool,
    ) -> Reply:
        """Run a script or a function for a client.

        Args:
            caller: The client.
            request: The client's request.
            name: The script's SHA-1, or the function's name.
            declared: The declared flags.
            work: Runs the code in an interpreter and returns the encoded reply.
            is_eval: True for a script, False for a function.

        Raises:
            CommandError: The script is not allowed to run, or raised its own error.
        """
        read_only = request[0].lower().endswith(b"_ro")
        out_of_memory = self.node.eviction.out_of_memory
        if declared is not None:
            if "no-cluster" in declared and self.node.router is not None:
                raise CommandError(_NO_CLUSTER_ERROR)
            if "no-writes" not in declared and read_only:
                raise CommandError(_WRITE_FLAG_IN_RO)
            if out_of_memory and not declared & {"allow-oom", "no-writes"}:
                raise CommandError(_OUT_OF_MEMORY)
            read_only = read_only or "no-writes" in declared
        elif self.node.replication.is_stale:
            raise CommandError(MASTERDOWN)
        running = ScriptRun(
            caller,
            request,
            name,
            is_eval,
            self.lua(is_eval=is_eval),
            read_only,
            declared is not None and "allow-oom" in declared,
            out_of_memory,
            may_cross_slots=declared is None or "allow-cross-slot-keys" in declared,
        )
        return self.slow.run(caller, request, lambda: self._run(running, work))

    def _run(self, running: ScriptRun, work: Callable[[Lua], bytes]) -> bytes:
        """Run a script atomically with the clock frozen; return its reply or error reply."""
        node, caller = self.node, running.caller
        client = self._client
        if client is None:
            client = self._client = Client(node, 0, None)
            client.authenticated = client.deny_blocking = client.in_script = True
        client.db, client.user, client.resp = caller.db, caller.user, 2
        self.running = running
        engine = node.engine
        clock, now = engine.now_ms, engine.now_ms()
        engine.now_ms = lambda: now  # freeze time, so that no key expires during the script
        node.begin_transaction()
        try:
            return work(running.lua)
        except ScriptError as failed:
            return self._error_reply(running, failed)
        finally:
            engine.now_ms = clock
            self.running = None
            node.propagation.targets = ALL_TARGETS
            if running.has_read and caller.tracker is not None and caller.executing is not None:
                node.tracking.remember(caller, caller.executing, running.request)
            caller.rewrite_nothing()
            node.end_transaction()

    def _error_reply(self, running: ScriptRun, failed: ScriptError) -> bytes:
        text = failed.message
        if failed.location is not None:
            text += b" script: %b, on %b." % (running.name, failed.location)
        message = text.decode("utf-8", "surrogateescape")
        if not failed.counted:
            raise CommandError(message)
        self.count_error(message, counted=True)
        return error(message)

    # -- called by the interpreter (`lua.Host`) --------------------------------------------------

    def call(self, argv: list[bytes]) -> bytes:
        """Run a command for `redis.call` and return its encoded reply."""
        running, client = self.running, self._client
        assert running is not None, "no script is running"
        assert client is not None, "the script has no client"
        self.slow.count_call()
        entry = self._find(argv)
        client.executing = entry
        try:
            self._check(running, client, entry, argv)
        except CommandError as refused:
            if entry is not None:
                entry.rejected += 1
            self.node.count_error(refused.message)
            report_if_later(self.node.environment, argv, refused.message)
            raise
        assert entry is not None, "_check must reject unknown commands"
        running.wrote |= entry.writes
        running.has_read |= "readonly" in entry.flags
        reply = dispatch.execute(client, entry, argv)
        assert isinstance(reply, bytes), "a client that may not block never gets a Block"
        return reply

    def _find(self, argv: Sequence[bytes]) -> Command | None:
        """Look up the command or subcommand that a script calls; None if it is unknown."""
        entry = self.node.commands.get(argv[0].lower())
        if entry is not None and entry.subcommands and len(argv) > 1:
            return entry.subcommands.get(argv[1].lower())
        return entry

    def _check(
        self, running: ScriptRun, client: Client, entry: Command | None, argv: list[bytes]
    ) -> None:
        """Raise CommandError if the script may not run a command, in the order of `scriptCall`."""
        if entry is None:
            raise CommandError("ERR Unknown Redis command called from script")
        if not entry.min_arity <= len(argv) <= entry.max_arity:
            raise CommandError("ERR Wrong number of args calling Redis command from script")
        if "noscript" in entry.spec.flags and not self.allows_everything:
            raise CommandError(_NOT_ALLOWED_ERROR)
        if self.node.replication.is_stale and "stale" not in entry.flags:
            raise CommandError("ERR Can not execute the command on a stale replica")
        if not client.user.unrestricted:
            reason, position = client.user.check(entry.spec, argv)
            if reason != users.ALLOWED:
                name = argv[position] if position else entry.spec.name
                self.node.acl.log_denied(client, reason, name, b"lua")
                raise CommandError(
                    f"ERR The user executing the script {_ACL_DENIAL_REASONS[reason]}"
                )
            refusal = users.sort_refusal(client.user, entry.spec, argv)
            if refusal is not None:
                raise CommandError(refusal)
        if running.read_only and (entry.writes or entry.name in prechecks.MAY_REPLICATE):
            raise CommandError(_READ_ONLY_ERROR)
        if not self.node.persistence.allows_all_commands:
            self.node.persistence.check_write(client, entry, argv)
        self.node.replication.check_writes(running.caller, entry.flags)
        may_grow = running.allows_oom or running.wrote or "denyoom" not in entry.flags
        if running.out_of_memory and not may_grow:
            raise CommandError(prechecks.OUT_OF_MEMORY)
        if entry.name in {"xread", "xreadgroup"} and _has_block(argv):
            raise CommandError(
                f"ERR {entry.name} command is not allowed with BLOCK option from scripts"
            )
        if self.node.router is not None:
            self.node.router.check_call(running, entry, argv)
        for extra_check in self.node.extra_checks:
            extra_check(client, entry, argv)

    def may_call(self, argv: list[bytes]) -> bool:
        """Whether the caller's user may run a command (`redis.acl_check_cmd`)."""
        entry = self._find(argv)
        if entry is None:
            raise CommandError("ERR Invalid command passed to redis.acl_check_cmd()")
        assert self.running is not None, "no script is running"
        return self.running.caller.user.check(entry.spec, argv)[0] == users.ALLOWED

    def write_log(self, level: int, text: bytes) -> None:
        """Write a script's message to the log."""
        self.node.log(level, text.decode("utf-8", "replace"))

    def set_replication(self, targets: int) -> None:
        """Set the propagation targets for the script's later writes."""
        self.node.propagation.targets = targets

    def set_protocol(self, resp: int) -> None:
        """Set the RESP version of replies to the script's commands."""
        assert self._client is not None, "no script is running"
        self._client.resp = resp

    def protocol(self) -> int:
        """Return the RESP version of replies to the script's commands."""
        return 2 if self._client is None else self._client.resp

    def count_error(self, message: str, *, counted: bool) -> None:
        """Count an error that the script returns."""
        assert self.running is not None or counted, "no script is running"
        if not counted:
            # Redis treats the first word as the error code only if another word follows.
            self.node.count_error(message if " " in message[:32] else "ERR")
        caller = self.running.caller if self.running is not None else None
        if caller is not None and caller.executing is not None:
            caller.executing.failed += 1

    def tick(self) -> str | None:
        """Account for elapsed run time; return an error message if the script must stop."""
        return self.slow.tick()

    def is_running(self) -> bool:
        """Return whether a script or function is running, as opposed to a library loading."""
        return self.running is not None

    def register(self, arguments: tuple[Any, ...], kind_of: Callable[[Any], str]) -> None:
        """Register a function for the library being loaded."""
        self.libraries.register(arguments, kind_of)


def _has_block(argv: Sequence[bytes]) -> bool:
    """Whether XREAD or XREADGROUP is called with BLOCK."""
    for word in argv[1:-1]:
        match word.lower():
            case b"streams":
                return False
            case b"block":
                return True
    return False


_HELP = (
    ("DEBUG (YES|SYNC|NO)", "Set the script debugging mode. Only NO is supported."),
    ("EXISTS <sha1> [<sha1> ...]", "Check which SHA1 digests are in the script cache."),
    (
        "FLUSH [ASYNC|SYNC]",
        (
            "Empty the script cache. The default mode is set by\n"
            "lazyfree-lazy-user-flush:\n"
            "* ASYNC: free the memory in the background.\n"
            "* SYNC: free the memory before replying."
        ),
    ),
    ("KILL", "Stop the running script."),
    ("LOAD <script>", "Cache a script without running it, and return its SHA1 digest."),
)


@command("eval", "eval_ro", "evalsha", "evalsha_ro")
def evaluate(c: Client, args: list[bytes]) -> Reply:
    """EVAL script numkeys key ... arg ..., and the same by the SHA-1 of a loaded script."""
    scripts = c.node.scripts
    if c.node.monitors:  # show the call before the commands that the script runs
        feed(c.node, c, args)
    by_digest = args[0].lower().startswith(b"evalsha")
    if by_digest and len(args[1]) != 40:
        raise CommandError(NO_SCRIPT)
    keys, arguments = script_flags.keys_and_arguments(args, parse_int(args[2]))
    if by_digest:
        known = scripts.cache.get(args[1].lower())
        if known is None:
            raise CommandError(NO_SCRIPT)
        script = known
    else:
        script = scripts.load(args[1])

    def run_chunk(lua: Lua) -> bytes:
        return lua.run(script.chunk, keys, arguments, c.resp)

    return scripts.run(c, args, script.sha, script.declared, run_chunk, is_eval=True)


@command("script|load")
def script_load(c: Client, args: list[bytes]) -> Reply:
    """SCRIPT LOAD script: return its SHA-1."""
    return bulk(c.node.scripts.load(args[2]).sha)


@command("script|exists")
def script_exists(c: Client, args: list[bytes]) -> Reply:
    """SCRIPT EXISTS sha [sha ...]."""
    cache = c.node.scripts.cache
    return array([integer(int(sha in cache)) for sha in args[2:]])


@command("script|flush")
def script_flush(c: Client, args: list[bytes]) -> Reply:
    """SCRIPT FLUSH [ASYNC|SYNC]."""
    if len(args) > 3 or (len(args) == 3 and args[2].lower() not in {b"sync", b"async"}):
        raise CommandError("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
    c.node.scripts.flush()
    return OK


@command("script|debug")
def script_debug(c: Client, args: list[bytes]) -> Reply:
    """SCRIPT DEBUG YES|SYNC|NO: only NO is supported, because there is no Lua debugger."""
    if len(args) != 3:
        raise subcommand_syntax_error(args)
    mode = args[2].upper()
    if mode not in {b"YES", b"SYNC", b"NO"}:
        raise CommandError("ERR Use SCRIPT DEBUG YES/SYNC/NO")
    if mode != b"NO":
        raise CommandError("ERR redislab does not implement the script debugger")
    return OK


@command("script|help")
def script_help(c: Client, args: list[bytes]) -> Reply:
    """SCRIPT HELP."""
    return help_reply("SCRIPT", _HELP)


@command("script|kill")
def script_kill(c: Client, args: list[bytes]) -> Reply:
    """SCRIPT KILL: kill the running script, unless it has written."""
    return c.node.scripts.slow.kill(is_eval=True)
