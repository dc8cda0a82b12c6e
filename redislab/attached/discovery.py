"""Discover the nodes of a deployment, and verify each one before `redislab.attach` uses it.

There is a finder for each kind of deployment. All follow the same rules: an address that the user
gave wins over an announced one; a server at an announced address joins only if it has the expected
ID; and a server that answers at several addresses is one node.
"""

import asyncio
import time
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import redis

from redislab.attached.addresses import format_address
from redislab.attached.directory import Endpoint, Node
from redislab.attached.identity import DeploymentKind, ServerFingerprint, as_text, unrelated_reason
from redislab.attached.probing import Identity, ProbeFailure, Prober, mode_of
from redislab.attached.topology import Member, Topology, with_last_known_roles
from redislab.attached.world import ExternalWorld
from redislab.labs.cluster.snapshot import NodeView, parse_cluster_nodes
from redislab.worlds.base import Address

RETRY_SECONDS = 2.0
"""The interval between attempts at an address where nothing answers."""
RETRY_DENIED_SECONDS = 30.0
"""The interval between attempts if a different server answers, or the login is refused."""

NOT_FOLLOWED_REASON = "was announced, but the lab was attached with follow=False"

ProbeResult = Identity | ProbeFailure


class NoAnswerError(ConnectionError):
    """None of the servers answers."""


class Finder(ABC):
    """The base class that repeatedly discovers the nodes of one kind of deployment.

    Args:
        world: The world whose directory it fills.
        prober: Sends the queries.
        given: The probe result for each endpoint that the user supplied.
        follow: Whether it may connect to announced addresses.
    """

    kind: DeploymentKind

    def __init__(
        self,
        world: ExternalWorld,
        prober: Prober,
        given: Mapping[Endpoint, ProbeResult],
        *,
        follow: bool,
    ) -> None:
        self._world, self._prober, self._follow = world, prober, follow
        self._members = world.members
        self._given = dict(given)
        self._failures: dict[tuple[Endpoint, str], tuple[float, ProbeFailure]] = {}
        self._unverified: dict[str, str] = {}
        self._abandoned: dict[str, str] = {}  # given addresses whose node has moved to another
        self._last: Topology = {}

    @property
    def unreachable(self) -> dict[str, str]:
        """The addresses that the lab cannot use, each with the reason."""
        given = {
            str(at): item.reason
            for at, item in self._given.items()
            if isinstance(item, ProbeFailure)
        }
        nodes = {str(node.endpoint): node.problem for node in self._last if node.problem}
        return given | self._abandoned | self._unverified | nodes

    async def discover(self) -> Topology:
        """Query the nodes and return the current topology.

        Raises:
            NoAnswerError: If no node answers.
            LookupError: If the Sentinels monitor no such master, or several; or, on the first call,
                if the given servers are unrelated.
            redis.ResponseError: If a command is forbidden.
        """
        if self._last:
            await asyncio.gather(*(self._retry_seed(each) for each in self._given))
        self._last = await self._discover()
        return self._last

    @abstractmethod
    async def _discover(self) -> Topology:
        """Return the topology as the nodes report it."""

    @property
    def _responding_seeds(self) -> list[Identity]:
        return [each for each in self._given.values() if isinstance(each, Identity)]

    async def _retry_seed(self, endpoint: Endpoint) -> None:
        if isinstance(self._given[endpoint], ProbeFailure) and not self._recent_failure(
            endpoint, ""
        ):
            found = self._given[endpoint] = await self._prober.identify_given(endpoint)
            if isinstance(found, ProbeFailure):
                self._record_failure(endpoint, "", found)

    def _recent_failure(self, endpoint: Endpoint, expected: str) -> ProbeFailure | None:
        """Return an endpoint's last probe failure, or None if a retry is due."""
        due, failure = self._failures.get((endpoint, expected), (0.0, None))
        return failure if self._world.now < due else None

    def _record_failure(self, endpoint: Endpoint, expected: str, failure: ProbeFailure) -> None:
        pause = RETRY_DENIED_SECONDS if failure.is_denied else RETRY_SECONDS
        self._failures[endpoint, expected] = self._world.now + pause, failure

    async def _verify(
        self, endpoint: Endpoint, expected: str, *, is_sentinel: bool = False
    ) -> ProbeResult:
        """Identify the server at an endpoint if `expected` is its ID or its replication ID."""
        if not self._follow and endpoint not in self._given:
            return ProbeFailure(f"{endpoint} {NOT_FOLLOWED_REASON}")
        if not expected:
            return ProbeFailure(f"{endpoint} was announced without an ID, so it cannot be verified")
        if failure := self._recent_failure(endpoint, expected):
            return failure
        world = self._world
        await self._prober.disconnect(
            endpoint
        )  # an old connection may lead elsewhere than a new one
        found = await self._prober.identify(
            endpoint, world.sentinel_access if is_sentinel else world.access
        )
        if isinstance(found, Identity):
            is_nameless_sentinel = is_sentinel and found.kind == "sentinel" and not found.id
            if expected in {found.id, found.replication_id} or is_nameless_sentinel:
                return found
            await self._prober.disconnect(endpoint)
            self._record_failure(
                endpoint,
                expected,
                ProbeFailure(unrelated_reason(endpoint), is_denied=endpoint not in self._given),
            )
            return ProbeFailure(unrelated_reason(endpoint))
        self._record_failure(endpoint, expected, found)
        return found

    def _admit(self, found: Identity, node: Node | None = None) -> Node:
        """Record that a server has proved its identity, and return its node."""
        node = self._members.with_id(found.run_id) or self._members.with_id(found.id) or node
        is_given = found.endpoint in self._given
        if node is None:
            node = self._members.add(Node(found.endpoint, found.kind == "sentinel"))
        if node.problem or not node.run_id or (is_given and not node.is_given):
            if node.problem and node.is_given:
                self._abandoned[str(node.endpoint)] = node.problem
            node.endpoint, node.is_given = found.endpoint, is_given
        self._abandoned.pop(str(found.endpoint), None)
        self._record(node, found)
        return node

    def _record(self, node: Node, found: Identity) -> None:
        """Record a node's current process, so that new connections can verify it."""
        info, old = as_text(found.info), node.evidence
        offset = int(info.get("master_repl_offset", 0))
        if old is not None and old.info.get("master_replid") == info.get("master_replid"):
            offset = old.first_offset
        needs_peer = self.kind == "servers" and not node.is_given
        node.evidence = ServerFingerprint(found.kind, info, found.asked_at, offset, needs_peer)
        node.id, node.run_id = found.id or node.id, found.run_id
        node.server, node.problem = found.server, ""

    async def _locate(
        self,
        node_id: str,
        announced: Sequence[Address],
        *,
        is_sentinel: bool = False,
        replication_id: str = "",
    ) -> Node:
        """Return the node that peers announce. If it cannot be verified, it has a `problem`."""
        members = self._members
        node = members.with_id(node_id)
        if node is None and not members.is_cluster:  # a restart changes the run ID
            node = members.aliases.get(announced[0])
        given = next(
            (each for each in self._responding_seeds if node_id and each.id == node_id), None
        )
        if given is not None and (node is None or not node.is_given):
            found: ProbeResult = given
            if self._last:  # another server may have taken over the address
                found = await self._verify(given.endpoint, node_id, is_sentinel=is_sentinel)
            if isinstance(found, Identity):
                node = self._admit(found, node)
        if node is None or node.problem or node_id not in {"", node.id}:
            candidates = [node.endpoint] if node is not None and node.is_given else []
            candidates += [Endpoint.at(each) for each in announced if each[0]]
            reasons = []
            for endpoint in dict.fromkeys(candidates):
                expected = node_id or replication_id
                found = await self._verify(endpoint, expected, is_sentinel=is_sentinel)
                if isinstance(found, Identity):
                    if node is not None and members.with_id(found.run_id) is None:
                        node.run_id = ""  # so that it moves to this endpoint
                    node = self._admit(found, node)
                    break
                reasons.append(found.reason)
            else:
                node = node or members.with_id(node_id)
                node = node or members.add(Node(Endpoint.at(announced[0]), is_sentinel))
                node.problem = "; ".join(reasons) or "it has announced no address"
            node.id = node_id or node.id
        node.announced = announced[0]
        members.aliases |= dict.fromkeys(announced, node)
        return node

    async def _ask_any(self, nodes: Sequence[Node], *words: str) -> tuple[Node, Any]:
        """Return the first reply of any of the nodes; healthy ones are asked first."""
        refusal = None
        for node in sorted(nodes, key=lambda each: bool(self._last.get(each, Member()).trouble)):
            try:
                return node, await self._ask(node, *words)
            except redis.ResponseError as failure:
                refusal = failure
            except redis.RedisError, OSError:
                continue
        raise refusal or NoAnswerError(_no_answer_message(nodes))

    async def _ask(self, node: Node, *words: str) -> Any:
        """Send a command to a node with that node's login, and return the reply."""
        return await self._prober.ask(node, self._world.access_of(node), *words)


class ReplicationFinder(Finder):
    """Discovers one server, or a master and its replicas, by their replication ID.

    Attributes:
        has_peers: Whether any of them has announced another server.
        is_sharded: Whether they belong to a cluster that refuses CLUSTER NODES.
    """

    kind = "servers"
    has_peers = False
    is_sharded = False
    _replaced: frozenset[Node] = frozenset()

    async def _discover(self) -> Topology:
        answers = await self._ask_members() if self._last else self._admit_seeds()
        if not answers:
            raise NoAnswerError(_no_answer_message(self._members.nodes))
        replication_ids = {each.replication_id for each in answers.values()} - {""}
        for late in self._responding_seeds:
            node = self._members.with_id(late.run_id)
            is_used = any(each.endpoint == late.endpoint for each in self._members.nodes)
            if (
                not is_used
                and late.replication_id in replication_ids
                and not (node and node.is_given)
            ):
                answers.setdefault(self._admit(late), late)
        outside: dict[str, str] = {}
        tried = {node.endpoint for node in self._members.nodes}
        while expected_ids := {
            at: item for at, item in self._missing(answers).items() if at not in tried
        }:
            tried |= expected_ids.keys()
            found = await asyncio.gather(*(self._verify(*each) for each in expected_ids.items()))
            for endpoint, each in zip(expected_ids, found, strict=True):
                if isinstance(each, Identity):
                    answers.setdefault(self._admit(each), each)
                else:
                    outside[str(endpoint)] = each.reason
        self._unverified = outside
        members = {node: self._to_member(node, answers) for node in self._members.nodes}
        masters_first = sorted(members, key=lambda node: members[node].role != "master")
        return with_last_known_roles(self._last, {node: members[node] for node in masters_first})

    def _admit_seeds(self) -> dict[Node, Identity]:
        """Register the responding seed servers; raise LookupError if they are unrelated."""
        first, *others = self._responding_seeds
        self.is_sharded = mode_of(first.info) == "cluster"
        for each in others:
            if not (_are_related(first, each) or self.is_sharded):
                raise LookupError(
                    f"{each.endpoint} is unrelated to the other servers: attach it separately"
                )
        answers: dict[Node, Identity] = {}
        for each in self._responding_seeds:
            answers.setdefault(self._admit(each), each)
        return answers

    async def _ask_members(self) -> dict[Node, Identity]:
        """Query every node. A new run ID must be backed by the node's own INFO or by a peer's."""
        nodes, access = list(self._members.nodes), self._world.access
        for node in nodes:
            if node.problem and node not in self._replaced:  # a new connection has noticed it
                await self._prober.disconnect(node.endpoint)
        found = await asyncio.gather(*(self._prober.identify(n.endpoint, access) for n in nodes))
        answers = {
            n: item for n, item in zip(nodes, found, strict=True) if isinstance(item, Identity)
        }
        trusted = [
            n
            for n, item in answers.items()
            if n.evidence and n.evidence.accepts(as_text(item.info))
        ]
        replication_ids = {answers[node].replication_id for node in trusted} - {""}
        for node, each in list(answers.items()):
            if node in trusted or each.replication_id in replication_ids:
                self._record(node, each)
            else:
                node.problem = unrelated_reason(node.endpoint)
                del answers[node]
        self._replaced = frozenset(node for node in nodes if node.problem)
        return answers

    def _missing(self, answers: Mapping[Node, Identity]) -> dict[Endpoint, str]:
        """Return the announced endpoints that match no known node, with the ID to expect."""
        expected_ids = {}
        masters = [_master_of(node, answers) for node in answers]
        for node, each in answers.items():
            upstream, replicas = _upstream(each), _replicas(each)
            self.has_peers |= bool(upstream or replicas)
            if upstream is not None and _master_of(node, answers) is None:
                expected_ids[Endpoint.at(upstream)] = each.replication_id
            if masters.count(node) < len(replicas):
                # One that is still syncing has a replication ID of its own.
                online = [at for at, state in replicas if state == "online"]
                expected_ids |= {Endpoint.at(at): each.replication_id for at in online}
        return expected_ids

    def _to_member(self, node: Node, answers: Mapping[Node, Identity]) -> Member:
        """Derive a node's role and master from the servers' INFO replies."""
        if node not in answers:
            return Member(trouble="silent")
        upstream = _upstream(answers[node])
        if upstream is None:
            return Member("master")
        aliases = self._members.aliases
        if (master := _master_of(node, answers)) is not None:
            aliases[upstream] = master
        return Member("replica", master or aliases.get(upstream) or format_address(upstream))


class SentinelFinder(Finder):
    """Discovers a master, its replicas and their Sentinels from one Sentinel's run ID lists.

    Attributes:
        service: The master's name. If omitted, the first discovery fills in the only master.
        watches_others: Whether the Sentinels also monitor other masters.
    """

    kind = "sentinel"
    service = ""
    watches_others = False

    async def _discover(self) -> Topology:
        if not self._last:
            self._admit(next(each for each in self._responding_seeds if each.kind == "sentinel"))
        sentinels = [node for node in self._members.nodes if node.is_sentinel]
        asked_at = time.time()
        sentinel, rows = await self._ask_any(sentinels, "SENTINEL", "MASTERS")
        row = self._select_master([_pairs_to_dict(each) for each in rows])
        replicas, others = [
            [
                _pairs_to_dict(each)
                for each in await self._ask(sentinel, "SENTINEL", word, self.service)
            ]
            for word in ("SLAVES", "SENTINELS")
        ]
        master = await self._locate(row["runid"], [_address_of(row)])
        replication_id = ""
        if not self._last and not master.problem:  # for replicas that no Sentinel has queried yet
            found = await self._prober.identify(master.endpoint, self._world.access)
            replication_id = found.replication_id if isinstance(found, Identity) else ""
        nodes = await asyncio.gather(
            *(
                self._locate(item["runid"], [_address_of(item)], replication_id=replication_id)
                for item in replicas
            ),
            *(
                self._locate(item["runid"], [_address_of(item)], is_sentinel=True)
                for item in others
            ),
        )
        for node, item in zip([master, *nodes], [row, *replicas], strict=False):
            if node.evidence is not None and node.run_id == item["runid"]:
                alive_at = max(node.evidence.alive_at, asked_at - int(item["info-refresh"]) / 1000)
                node.evidence = replace(node.evidence, alive_at=alive_at)
        listed = [
            (master, Member("master", trouble=_down_flag(row))),
            *zip(
                nodes,
                (Member("replica", master, _down_flag(item)) for item in replicas),
                strict=False,
            ),
            (sentinel, Member("sentinel")),
            *zip(
                nodes[len(replicas) :],
                (Member("sentinel", trouble=_down_flag(item)) for item in others),
                strict=True,
            ),
        ]
        members: dict[Node, Member] = {}
        for node, member in listed:  # a server may be listed under two addresses
            if node not in members or (members[node].trouble and node is not master):
                members[node] = member
        return with_last_known_roles(self._last, members)

    def _select_master(self, watched: Sequence[dict[str, str]]) -> dict[str, str]:
        """Return the row of the requested master, or of the only one; else raise LookupError."""
        names = [row["name"] for row in watched]
        self.watches_others = len(names) > 1
        if not self.service and len(names) == 1:
            self.service = names[0]
        if self.service not in names:
            which = f"no master {self.service!r}" if self.service else "several masters"
            if not names:
                raise LookupError("the Sentinels do not monitor any master")
            raise LookupError(
                f"the Sentinels monitor {which}: pass service=...; available: {', '.join(names)}"
            )
        return watched[names.index(self.service)]


class ClusterFinder(Finder):
    """Discovers the nodes of a cluster from one node's CLUSTER NODES."""

    kind = "cluster"

    async def _discover(self) -> Topology:
        members = self._members
        if not self._last:
            members.is_cluster = True
            self._admit(next(each for each in self._responding_seeds if each.kind == "cluster"))
        _, text = await self._ask_any(list(self._last or members.nodes), "CLUSTER", "NODES")
        announced = {words[0]: _parse_announced(words[1]) for words in _split_rows(text)}
        views = [
            view
            for view in node_views_by_id(text, {}).values()
            if "handshake" not in view.flags
            and ("noaddr" not in view.flags or members.with_id(view.id))
        ]
        views.sort(key=lambda each: ("master" not in each.flags, announced[each.id][-1]))
        nodes = await asyncio.gather(*(self._locate(item.id, announced[item.id]) for item in views))
        found = {}
        for node, view in zip(nodes, views, strict=True):
            if "noaddr" in view.flags:
                node.problem = unrelated_reason(node.endpoint)
            found[node] = Member(
                "master" if "master" in view.flags else "replica",
                members.with_id(view.master),
                next((flag for flag in ("fail", "fail?") if flag in view.flags), ""),
                view.count,
            )
        for node in self._last.keys() - found.keys():
            node.problem = f"{node.endpoint} has left the cluster"
        return found


def node_views_by_id(text: str, names: Mapping[str, str]) -> dict[str, NodeView]:
    """Parse CLUSTER NODES, naming each node by `names[id]`, or else by its ID."""
    lines = (" ".join([row[0], names.get(row[0], row[0]), *row[2:]]) for row in _split_rows(text))
    return parse_cluster_nodes("\n".join(lines), {})


def _split_rows(text: str) -> list[list[str]]:
    """Split CLUSTER NODES into the fields of each line, skipping incomplete lines."""
    return [words for words in map(str.split, str(text).splitlines()) if len(words) >= 8]


def _parse_announced(field: str) -> list[Address]:
    """Parse "ip:port@bus,hostname". A host name is meant for clients, so it comes first."""
    numeric, hostname, *_ = (*field.split(","), "")
    ip, _, port = numeric.partition("@")[0].rpartition(":")
    return [(host, int(port)) for host in ([hostname, ip] if hostname else [ip])]


def _no_answer_message(nodes: Sequence[Node]) -> str:
    return f"no response from {', '.join(str(node.endpoint) for node in nodes)}"


def _upstream(server: Identity) -> Address | None:
    """Return the address that a replica announces for its master, or None for a master."""
    info = server.info
    if info.get("role") != "slave":
        return None
    return str(info.get("master_host", "")), int(info.get("master_port", 0))


def _replicas(server: Identity) -> list[tuple[Address, str]]:
    """Return the addresses that a server announces for its replicas, each with its state."""
    info = server.info
    rows = [info.get(f"slave{index}") for index in range(int(info.get("connected_slaves", 0)))]
    return [
        ((str(row["ip"]), int(row["port"])), str(row.get("state", "online")))
        for row in rows
        if isinstance(row, dict) and {"ip", "port"} <= row.keys()
    ]


def _master_of(node: Node, answers: Mapping[Node, Identity]) -> Node | None:
    """Find a replica's master by its replication ID. In a chain, the address breaks the tie."""
    own = answers[node]
    upstream = _upstream(own)
    if upstream is None or not own.replication_id:
        return None

    def upstream_match_rank(other: Node) -> tuple[bool, bool, bool]:
        info = answers[other].info
        return (
            (other.endpoint.host, other.endpoint.port) == upstream and not other.is_given,
            info.get("tcp_port") == upstream[1] and bool(info.get("connected_slaves")),
            info.get("role") == "master",
        )

    same = [n for n, item in answers.items() if item.replication_id == own.replication_id]
    return max(
        (n for n in same if n is not node and any(upstream_match_rank(n))),
        key=upstream_match_rank,
        default=None,
    )


def _are_related(one: Identity, other: Identity) -> bool:
    """Whether two servers that the user gave belong together."""
    if one.run_id == other.run_id or not (one.replication_id and other.replication_id):
        return True
    # Before its first sync a replica has a replication ID of its own.
    return one.replication_id == other.replication_id or any(
        replica.info.get("master_link_status") == "down"
        and replica.info.get("master_port") == master.info.get("tcp_port")
        for replica, master in ((one, other), (other, one))
    )


def _pairs_to_dict(row: Sequence[str]) -> dict[str, str]:
    return dict(zip(row[::2], row[1::2], strict=True))


def _address_of(row: Mapping[str, str]) -> Address:
    return row["ip"], int(row["port"])


def _down_flag(row: Mapping[str, str]) -> str:
    """Return "o_down", "s_down" or "" from the flags in a Sentinel's reply."""
    flags = row["flags"].split(",")
    return next((flag for flag in ("o_down", "s_down") if flag in flags), "")
