"""Types and validation of the arguments that all labs share, with "did you mean" hints.

World, hash and distribution names are `Literal` types, so that an editor can complete them and a
type checker catches a wrong name. A test checks that they match the implemented ones.
"""

from __future__ import annotations

import warnings
from collections.abc import Collection, Mapping
from inspect import Parameter, signature
from numbers import Real
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, Any, Literal, TypedDict

from redislab.i18n.names import closest_name, unknown_name
from redislab.labs.core.limits import check_config
from redislab.worlds import WORLDS, options_of
from redislab.worlds.base import Relayed
from redislab.worlds.nodes import Word

if TYPE_CHECKING:
    from redislab.labs.lab import Lab
    from redislab.worlds.nodes import NodeFactory
    from redislab.worlds.sim.faults import NetworkSettings
    from redislab.worlds.sim.work import Work

WorldName = Literal["sim", "live", "redis"]
DistributionName = Literal["ketama", "modula", "random"]
HashName = Literal[
    "one_at_a_time",
    "md5",
    "crc16",
    "crc32",
    "crc32a",
    "fnv1_64",
    "fnv1a_64",
    "fnv1_32",
    "fnv1a_32",
    "hsieh",
    "murmur",
    "jenkins",
]


class WorldOptions(TypedDict, total=False):
    """Keyword arguments that a lab passes on to its world.

    An option for another world raises TypeError, except `own_process`, which is ignored.

    Attributes:
        own_process: In "live", whether each node runs in a separate process. False by default.
        faults: In "sim", the network's latency, bandwidth and packet loss. None, the default,
            models a healthy data center.
        work: In "sim", the CPU time that a node takes to serve a request. With None, the default,
            nodes are never busy.
        messages_max: In "sim", the number of recent messages that the journal keeps, 100,000 by
            default. None sets no limit.
        bytes_max: In "sim", the total bytes of the messages that the journal keeps, 64 MiB by
            default. None sets no limit.
        max_wait_s: In "sim", the virtual seconds after which a call without a timeout counts as a
            deadlock. One day by default.
        make_node: In "sim", and in "live" without `own_process`, a factory for all nodes, for
            tests. None, the default, creates the usual nodes.
        own_addresses: In "live" and "redis", whether each host has its own loopback address. None,
            the default, enables that if the machine supports it.
        program: In "redis", the path of the server executable, or its name on the PATH. None, the
            default, looks for an installed server.
    """

    own_process: bool
    faults: NetworkSettings | None
    work: Work | None
    messages_max: int | None
    bytes_max: int | None
    max_wait_s: float
    make_node: NodeFactory | None
    own_addresses: bool | None
    program: str | None


def did_you_mean(value: object, known: Collection[str]) -> str:
    """Return a "; did you mean ...?" suffix for an error message, or "" if no name is close."""
    closest = closest_name(value, known)
    return f"; did you mean {closest!r}?" if closest else ""


def attribute_named(lab: Lab, name: str) -> str:
    """Return what a role such as "master" stands for in place of a node's name, or ""."""
    attributes = {"master", "replicas", "sentinels", "shards", "proxies"}
    return f"lab.{name}" if name in attributes and hasattr(type(lab), name) else ""


def check_arguments(lab: type[Any], world: object, options: Mapping[str, Any]) -> None:
    """Validate a world name and the options that a lab passes on to the world.

    Raises:
        ValueError: The world does not exist.
        TypeError: Neither the lab nor the world accepts one of the options.
    """
    if world not in WORLDS:
        raise ValueError(unknown_name("world", world, WORLDS))
    name = str(world)
    own_process = bool(options.get("own_process"))
    # The lab, not the caller, decides whether links go through a relay.
    world_options = [
        each for each in options_of(name, own_process=own_process) if each != "relayed"
    ]
    lab_options = [
        each.name
        for each in signature(lab).parameters.values()
        if each.kind in {Parameter.KEYWORD_ONLY, Parameter.POSITIONAL_OR_KEYWORD}
    ]
    for option in options:
        if option in world_options:
            continue
        others = [each for each in WORLDS if option in options_of(each)]
        if others and option != "relayed":
            where = " and ".join(map(repr, others))
            raise TypeError(f"option {option} applies only to {where}, not to {name!r}")
        known = [*lab_options, *world_options]
        hint = (
            did_you_mean(option, [each for each in known if each.startswith(f"{option}_")])
            or _config_hint(option, options[option], known)
            or did_you_mean(option, known)
            or f"; it takes {', '.join(known)}"
        )
        raise TypeError(f"{lab.__name__} takes no argument {option!r}{hint}")


def _config_hint(option: str, value: object, known: Collection[str]) -> str:
    """Return a suffix for an error message if an argument is a directive of redis.conf, or ""."""
    from redislab.server.configuration.directives import DIRECTIVES  # only an error needs them

    name = option if option in DIRECTIVES else option.lower().replace("_", "-")
    if name not in DIRECTIVES or "config" not in known:
        return ""
    shown = "..." if name.endswith(("pass", "auth")) else repr(value)
    return f"; it is a setting of Redis, so pass config={{{name!r}: {shown}}}"


def relay_mode(directives: Mapping[str, object], *, relayed: bool) -> Relayed:
    """Return how to relay independent servers. One that is told where to listen is left there."""
    return "outside" if relayed and directives.keys().isdisjoint({"bind", "tls-port"}) else False


def warn(message: str, level: int = 3) -> None:
    """Warn the lab's creator that its settings conflict."""
    warnings.warn(message, UserWarning, stacklevel=level)


def check_writable(config: Mapping[str, Any] | None, replicas: int) -> None:
    """Warn if `min-replicas-to-write` exceeds the number of replicas."""
    needed = str((config or {}).get("min-replicas-to-write", 0))
    if needed.isdecimal() and int(needed) > replicas:
        warn(
            f"min-replicas-to-write is {needed}, but the lab has {replicas} replicas: the master"
            " will refuse every write",
            level=4,
        )


def check_number(value: object, message: str) -> None:
    """Raise TypeError, starting with `message`, if the value is not a real number."""
    if isinstance(value, bool) or not isinstance(value, Real):
        raise TypeError(f"{message}, not {value!r}")


def check_moment(moment: object) -> None:
    """Raise TypeError if a point in lab time is not a number."""
    check_number(moment, "moment must be a number of seconds since the lab started")


def check_bytes(data: object, method: str) -> None:
    """Raise TypeError if a method that takes raw bytes got something else, such as text."""
    if not isinstance(data, bytes | bytearray | memoryview):
        advice = "; put a b before the quotes, or call .encode()" if isinstance(data, str) else ""
        raise TypeError(f"{method} takes bytes, not {data!r:.60}{advice}")


def check_files(files: object) -> None:
    """Validate files that will be written into a node's `dir`.

    Raises:
        TypeError: The files are not a mapping from path to bytes.
        ValueError: A path points outside `dir`.
    """
    kinds = bytes | bytearray | memoryview
    if not isinstance(files, Mapping) or not all(isinstance(v, kinds) for v in files.values()):
        raise TypeError(f"files must map paths to bytes, {{'dump.rdb': b'...'}}, not {files!r:.60}")
    for path in files:
        if PurePosixPath(path).is_absolute() or ".." in PurePosixPath(path).parts:
            raise ValueError(f"a path must stay inside the node's dir, not {path!r}")


def config_directives(
    config: Mapping[str, Any] | None, password: str | None = None
) -> dict[str, str]:
    """Validate redis.conf directives and convert them to strings for a `NodeSpec`.

    Args:
        config: The directives by name.
        password: The value of `requirepass`, if the lab was given one.

    Raises:
        TypeError: The config is not a mapping.
        ValueError: A directive exceeds a lab limit, or `requirepass` contradicts the password.
    """
    directives: Any = {} if config is None else config
    if not isinstance(directives, Mapping):
        raise TypeError(f"config must be a mapping, {{'maxmemory': '10mb'}}, not {directives!r}")
    check_config(directives)
    texts = {str(name): str(value) for name, value in directives.items()}
    if password:
        if texts.get("requirepass", password) != password:
            raise ValueError("password= and requirepass in config differ: pass only one of them")
        texts["requirepass"] = Word(password)
    return texts
