"""The checkers and figures of lesson 8.3, Sentinel in Containers."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from ipaddress import IPv4Address
from itertools import product
from typing import Literal

from redislab import SentinelLab
from redislab.experiments.pods import (
    PUBLISHED_PORTS,
    SCRIPT_TIMEOUT_SECONDS,
    STRANGER,
    Attempt,
    Pod,
    StartScript,
    connect_from_outside,
    published_ports,
    restart_pod,
    reuse_address,
    start_pods,
)
from redislab.i18n import join_list, join_sentences, tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process_per_call
from redislab.lessons._servers import print_server
from redislab.sentinel.configfile import DEFAULT_PORT, SentinelConfig
from redislab.server.configuration.file import ConfigError
from redislab.views import (
    Bar,
    Boxes,
    Figure,
    Outcome,
    SentinelView,
    Slider,
    exercise,
    expect,
    require,
)
from redislab.views.sliders import Color, Link, Network, Node
from redislab.views.topologies.sentinel_containers import (
    RESCHEDULE_MASTER_LABEL,
    ContainerControls,
)
from redislab.worlds.address_plans import DOCUMENTATION, LOOPBACK, AddressPlan
from redislab.worlds.sim.containers import PUBLIC_IP

__all__ = [
    "check_majority",
    "check_sentinel_conf",
    "check_start_script",
    "connect_from_outside",
    "empty_master_figure",
    "first_pod_figure",
    "ghosts_figure",
    "opening_view",
    "published_ports_figure",
    "restart_empty",
    "restart_pod",
    "reuse_address",
    "slow_dns_figure",
    "stale_address_figure",
]

Addressing = Literal["names", "ips"]
ORDERS = 100
SAVED_ORDERS = 60
DOWN_AFTER_SECONDS = 5
SLOW_DNS_SECONDS = 10
_SERVERS = ("redis-1", "redis-2", "redis-3")
# These name files in the container, which the parser would look for on the reader's machine.
_FILE_DIRECTIVES = {"dir", "include", "logfile"}


def opening_view(seed: int) -> SentinelView:
    """Show a master that returns empty after two seconds, and wipes its replica."""
    lab = _pods(seed, "names", DOWN_AFTER_SECONDS, replicas=1)
    view = lab.view()
    writer = view.watch.start_writer(rate=10)
    view.watch.run_for(2.5)
    ContainerControls(view).reschedule("redis-1")
    returned = _keys(lab)
    view.watch.run_for(4)
    view.open_at(lab.now)
    view.recorder.set_meta(
        opening={"omit": ["lanes", "routine", "legend"], "flags": ["kill", "start"]}
    )
    # The lesson's text says that there is no failover, and that the replica loses its keys.
    expect(lab.master.name == "redis-1")
    expect(returned["redis-1"] == 0 < returned["redis-2"])
    expect(max(_keys(lab).values()) <= len(writer.acknowledged) - returned["redis-2"])
    view.feature(RESCHEDULE_MASTER_LABEL, "kill the master")
    view.suggest(
        ("redis-2", "DBSIZE"),
        ("sentinel-1", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"),
        ("sentinel-1", "SENTINEL CKQUORUM mymaster"),
    )
    return view


def empty_master_figure(seed: int) -> Figure:
    """Show what each server holds after the master's pod was away for a while."""
    no_volume, snapshot = tr("no volume"), tr("an older snapshot")

    def draw(away: int, volume: str) -> Outcome:
        with _shop(seed) as lab:
            lab.kill("redis-1")
            lab.run_for(away)
            lab.faults.reschedule("redis-1", keep_volume=volume == snapshot)
            lab.run_for(2)
            master, keys, follows = lab.master.name, _keys(lab), _follows(lab)
        if master == "redis-1":
            sentence = tr(
                "The Sentinels saw no reason to act, so the replicas copied redis-1, and {lost} of "
                "{total} orders are gone.",
                lost=ORDERS - max(keys.values()),
                total=ORDERS,
            )
        else:
            sentence = tr(
                "The Sentinels promoted {master} in time, with {count} orders. redis-1 will copy "
                "it once they have demoted it.",
                master=master,
                count=keys[master],
            )
        kept = max(keys.values())
        bars = [Bar(name, count, color="teal") for name, count in keys.items()]
        bars.append(Bar(tr("lost"), ORDERS - kept, color="red", start=kept))
        story = tr("returned with {count} orders", count=SAVED_ORDERS if volume == snapshot else 0)
        arrows: Color = "teal" if keys[master] == ORDERS else "red"
        network = _servers_network(sentence, follows, arrows, first_status=story)
        return Outcome(sentence, network, *bars, good=keys[master] == ORDERS)

    return Figure(
        tr("How many orders does each server have?"),
        draw,
        Slider(tr("the master is away for"), [2, 8], unit="s"),
        Slider(tr("it returns with"), [no_volume, snapshot], start=snapshot),
        unit=tr("orders"),
        source=tr("Simulated, two seconds after its return. down-after-milliseconds is 5,000."),
    )


def first_pod_figure(seed: int, by_number: StartScript, ask_sentinels: StartScript) -> Figure:
    """Show the roles after the first pod has returned. The scripts are those of the lesson."""
    scripts = {"by_number": by_number, "ask_sentinels": ask_sentinels}

    @cache
    def roles_over_time(script: str) -> dict[int, dict[str, str]]:
        """Return whom each server follows, some seconds after the start."""
        with _shop(seed) as lab:
            lab.faults.failover()
            start_pods(lab, {"redis-1": False}, scripts[script])
            began, roles = lab.now, {}
            for seconds in moments:
                lab.run_until(began + seconds)
                roles[seconds] = _follows(lab)
            return roles

    def draw(script: str, seconds: int) -> Outcome:
        follows = roles_over_time(script)[seconds]
        masters = [name for name, master in follows.items() if not master]
        sentence = (
            tr("{masters} both accept writes.", masters=join_list(masters))
            if len(masters) > 1
            else tr("Only {master} accepts writes.", master=join_list(masters))
        )
        return Outcome(sentence, _servers_network(sentence, follows), good=len(masters) == 1)

    moments = (1, 4, 7, 15, 25)
    return Figure(
        tr("Who is the master when the first pod returns?"),
        draw,
        Slider(tr("start script"), list(scripts)),
        Slider(tr("time since its start"), moments, unit="s"),
        source=tr("Simulated, after a failover. An arrow leads from a master to its replica."),
    )


def ghosts_figure(seed: int) -> Figure:
    """Show whether two Sentinels can still fail over, after the third has restarted some times."""
    reset, kept = tr("is reset"), tr("is kept")

    @cache
    def lose_first_pod(restarts: int, keep_config: bool) -> tuple[int, bool]:
        with _shop(seed, "ips", down_after=1) as lab:
            for _ in range(restarts):
                lab.faults.reschedule("sentinel-1", keep_config=keep_config)
                lab.run_for(2.5)
            known = lab.topology().sentinel("sentinel-2").others + 1
            lab.kill("redis-1")
            lab.kill("sentinel-1")
            # After a split vote, the second attempt comes within this time.
            replaced = lab.roles.poll(lambda: lab.master.name != "redis-1", 12, every=1)
            return known, replaced

    def draw(restarts: int, file: str) -> Outcome:
        known, replaced = lose_first_pod(restarts, file == kept and restarts > 0)
        values = {"needed": known // 2 + 1, "known": known}
        boxes: list[tuple[str, Color]] = [("sentinel-2", "teal"), ("sentinel-3", "teal")]
        boxes += [("sentinel-1", "gray")]
        boxes += [(tr("ghost"), "red")] * (known - len(boxes))
        sentence = (
            tr("A leader needs {needed} of {known} votes, and the master is replaced.", **values)
            if replaced
            else tr("A leader needs {needed} of {known} votes, so nobody is elected.", **values)
        )
        text = tr("2 of {known} are alive", known=known)
        candidate = Node("sentinel-2", "sentinel", 0.5, 0)
        voter = Node("sentinel-3", "sentinel", 0.88, 1)
        silent = [Node("sentinel-1", "sentinel", 0.62, 1, trc("process", "killed"), "gray")]
        places = (0.4, 0.24, 0.08)[: known - 3]
        silent += [Node(tr("ghost"), "sentinel", x, 1, tr("old ID"), "red") for x in places]
        links = [Link(each, candidate, each.color or "gray", "broken") for each in silent]
        links.append(Link(voter, candidate, "teal", "arrow"))
        return Outcome(
            sentence,
            Network(sentence, [candidate, voter, *silent], links),
            Boxes(tr("known to sentinel-2"), boxes, text),
            good=replaced,
        )

    return Figure(
        tr("Can the two Sentinels that are left elect a leader?"),
        draw,
        Slider(tr("earlier restarts of sentinel-1"), [0, 1, 2, 3], start=1),
        Slider("sentinel.conf", [reset, kept]),
        source=tr("Simulated with IP addresses. redis-1 and sentinel-1 die together."),
    )


def stale_address_figure(seed: int) -> Figure:
    """Show what happens to an unrelated server that gets a replica's old address."""
    nothing, names, password = tr("no defense"), tr("names"), tr("its own password")

    def draw(defense: str) -> Outcome:
        with _shop(seed, "names" if defense == names else "ips") as lab:
            billing = reuse_address(lab, "redis-3", "secret" if defense == password else None)
            billing.set("invoice:1", "paid")
            lab.run_for(25)
            is_intact = bool(billing.exists("invoice:1"))
            is_taken = billing.info("replication")["role"] == "slave"
            is_visited = billing.info("clients")["connected_clients"] > 1
        sentinel = Node("sentinel-1", "sentinel", 0.5, 0)
        master = Node("redis-1", "master", 0.5, 1)
        moved = Node("redis-3", "replica", 0.12, 1, tr("new address"))
        role: Literal["master", "replica"] = "replica" if is_taken else "master"
        stranger = Node(STRANGER, role, 0.88, 1, tr("old address"), "teal" if is_intact else "red")
        links = [
            Link(sentinel, master),
            Link(sentinel, moved),
            Link(master, moved, "teal", "arrow"),
        ]
        if is_taken:
            sentence = tr("The Sentinels made billing a replica of redis-1, which erased its data.")
            links += [Link(sentinel, stranger, "red"), Link(master, stranger, "red", "arrow")]
        elif is_visited:
            sentence = tr("The Sentinels call the old address, but billing rejects their commands.")
            links += [Link(sentinel, stranger, "amber", "broken")]
        else:
            sentence = tr("The Sentinels look up redis-3 again, and leave the old address alone.")
        network = Network(sentence, [sentinel, master, moved, stranger], links)
        return Outcome(sentence, network, good=is_intact)

    return Figure(
        tr("What happens to the server that gets the old address?"),
        draw,
        Slider(tr("defense"), [nothing, names, password]),
        source=tr("Simulated, 25 seconds after the move. Only one of three Sentinels is drawn."),
    )


def slow_dns_figure(seed: int) -> Figure:
    """Show how long a failover takes if the master dies while DNS is slow."""
    names, ips = tr("names"), tr("IP addresses")

    def draw(stall: int, addressing: str) -> Outcome:
        with _shop(seed, "names" if addressing == names else "ips") as lab:
            began = lab.now
            with lab.faults.slow_dns(stall):
                lab.kill("redis-1")
                lab.run_for(SLOW_DNS_SECONDS)
            lab.roles.poll(lambda: bool(_moments(lab, "+promoted-slave")), 120, every=2)
            outage = _moments(lab, "+promoted-slave")[0] - began
            tilts, ends = _moments(lab, "+tilt"), _moments(lab, "-tilt")
        first, tilt = (tilts[0] - began, ends[0] - tilts[0]) if tilts else (0.0, 0.0)
        sentence = (
            tr("The Sentinels enter TILT, and replace the master after {s:.0f} s.", s=outage)
            if tilts
            else tr("There is no TILT, and the master is replaced after {s:.0f} s.", s=outage)
        )
        sentinel = Node("sentinel-1", "sentinel", 0.5, 0, "TILT" if tilts else "")
        master = Node("redis-1", "master", 0.2, 1, trc("process", "killed"), "gray")
        replica = Node("redis-2", "replica", 0.8, 1, tr("waits") if tilts else tr("replica"))
        links = [
            Link(sentinel, master, "gray", "broken"),
            Link(sentinel, replica) if tilts else Link(sentinel, replica, "teal", "arrow"),
        ]
        return Outcome(
            sentence,
            Network(sentence, [sentinel, master, replica], links),
            Bar(tr("slow DNS"), SLOW_DNS_SECONDS, f"{SLOW_DNS_SECONDS} s", "amber"),
            Bar("TILT", tilt, f"{tilt:.0f} s", "violet", start=first),
            Bar(tr("no master"), outage, f"{outage:.0f} s", "red"),
            good=not tilts,
        )

    return Figure(
        tr("How long is the shop without a master?"),
        draw,
        Slider(tr("each stall lasts"), [1, 3], start=3, unit="s"),
        Slider(tr("the Sentinels use"), [names, ips]),
        unit="s",
        source=tr("Simulated. The master dies just as DNS becomes slow."),
    )


def published_ports_figure() -> Figure:
    """Show which addresses a client outside the host is given, and whether it reaches them."""
    public = f"{PUBLIC_IP} 7001"
    announced = {"replica-announce-ip": PUBLIC_IP, "replica-announce-port": 7002}
    setups: dict[str, tuple[str, dict[str, object]]] = {
        tr("nowhere"): (f"{_container_ip('redis-1')} 6379", {}),
        tr("for the master"): (public, {}),
        tr("for both servers"): (public, announced),
    }

    def row(label: str, attempt: Attempt) -> Boxes:
        text = tr("times out") if attempt.error else tr("answers")
        return Boxes(label, [(attempt.address, "red" if attempt.error else "teal")], text)

    def network(sentence: str, attempts: dict[str, Attempt]) -> Network:
        client = Node(tr("client"), "client", 0.5, 0)
        nodes, links = [client], []
        for name, x in (("redis-1", 0.16), ("sentinel-1", 0.5), ("redis-2", 0.84)):
            _, outer = PUBLISHED_PORTS[name]
            port = Node(f":{outer}", "proxy", x, 1)
            container = Node(name, "sentinel", x, 2.1, _container_ip(name))
            if name in attempts:
                container = replace(container, role="master" if name == "redis-1" else "replica")
            is_direct = name in attempts and attempts[name].error
            nodes += [port, container]
            links += [
                Link(port, container, style="arrow"),
                Link(client, container, "red", "broken")
                if is_direct
                else Link(client, port, "teal", "arrow"),
            ]
        host = tr("containers on the host {address}", address=PUBLIC_IP)
        return Network(sentence, nodes, links, box=host)

    def draw(setup: str) -> Outcome:
        before, after = connect_from_outside(*setups[setup])
        if before.error:
            sentence = tr("The client reaches the Sentinel, but not the address that it gets.")
        elif after.error:
            sentence = tr(
                "Everything works until the first failover. Then the client is sent to the "
                "address of redis-2's container, which it can't reach."
            )
        else:
            sentence = tr("The client reaches the master, before and after a failover.")
        rows = row(tr("at first"), before), row(tr("after a failover"), after)
        picture = network(sentence, {"redis-1": before, "redis-2": after})
        return Outcome(sentence, picture, *rows, good=not (before.error or after.error))

    return Figure(
        tr("Where does Sentinel send a client?"),
        draw,
        Slider(tr("published addresses are set"), list(setups), start=tr("for the master")),
        source=tr("Simulated. The client can reach only the host's published ports."),
    )


def restart_empty(world: WorldName, orders: Callable[[SentinelLab], object]) -> None:
    """Restart a master without its data, and print the servers' `orders` before and after."""
    print_server(world)
    with SentinelLab(world) as lab:
        lab.client().mset({f"order:{n}": "paid" for n in range(100)})
        lab.wait_until(lambda now: all(node.keys == 100 for node in now.nodes), 60)
        print(trc("restart", "before:"), orders(lab))
        lab.restart("redis-1", wipe=True)
        lab.wait_until(lambda now: all(node.up and not node.keys for node in now.nodes), 60)
        print(trc("restart", "after:") + " ", orders(lab), trc("restart", "master:"), lab.master)
        expect(
            lab.master.name == "redis-1",
            tr("There is no failover, so the replicas copy the empty master."),
        )


@exercise
def check_majority(can_elect: Callable[[int, int, int], object]) -> str:
    """Check a function that says whether the Sentinels that are alive can elect a leader."""
    for alive, dead, quorum in product((2, 3, 1, 4, 5), range(6), (2, 1, 3, 4)):
        needed = max(quorum, (alive + dead) // 2 + 1)
        values = {"alive": alive, "dead": dead, "quorum": quorum, "needed": needed}
        if alive >= needed:
            problem = tr(
                "With {alive} alive, {dead} dead and quorum {quorum}, a leader needs {needed} "
                "votes and can get them, but you said no.",
                **values,
            )
        elif alive < quorum:
            problem = tr(
                "With {alive} alive, {dead} dead and quorum {quorum}, you said yes. But a leader "
                "also needs at least as many votes as the quorum.",
                **values,
            )
        else:
            problem = tr(
                "With {alive} alive, {dead} dead and quorum {quorum}, you said yes. But a leader "
                "needs more than half of all known Sentinels, which is {needed}.",
                **values,
            )
        require(bool(can_elect(alive, dead, quorum)) == (alive >= needed), problem)
    return tr("The dead count toward the majority, and a lower quorum doesn't change that.")


@exercise
def check_sentinel_conf(text: str) -> str:
    """Check the configuration of a Sentinel whose port is published."""
    require(isinstance(text, str), tr("Give the lines of sentinel.conf as one string."))
    config = _parse_sentinel_conf(text)
    _require_published_port(config)
    directives = [each.line.split(None, 1)[1].decode() for each in config.sentinel_lines]
    master = config.initial_state(0).masters.get("mymaster")
    require(
        master and master.quorum == 2,
        tr("The Sentinel has to monitor mymaster, with an address, a port and a quorum of 2."),
    )
    with published_ports(directives, {}) as host:
        attempt = host.connect()
        require(
            attempt.address == f"{PUBLIC_IP}:7001",
            tr(
                "Clients are sent to {address}, but from outside, the master isn't there.",
                address=attempt.address,
            ),
        )
        peers = host.peers_seen_from_outside()
    require(
        peers,
        tr("A Sentinel on another host can't use what yours announces. Is it a plain address?"),
    )
    require(
        peers == {f"{PUBLIC_IP}:7101": True},
        tr(
            "A Sentinel on another host looks for yours at {address}, and doesn't find it there.",
            address=join_list(list(peers)),
        ),
    )
    return tr("Clients reach the master, and a Sentinel on another host reaches yours.")


@exercise
@new_process_per_call
def check_start_script(script: StartScript) -> str:
    """Check a start script in several restarts of a simulated deployment."""

    def start(volumes: dict[str, bool], timeout: int = SCRIPT_TIMEOUT_SECONDS) -> list[str]:
        return start_pods(lab, volumes, partial(_run_script, script, story), timeout)

    for keep_volume in (False, True):
        story = (
            tr("The master's pod returned with an older snapshot, while its replicas ran.")
            if keep_volume
            else tr("The master's pod returned without its volume.")
        )
        with _shop(down_after=2) as lab:
            lab.kill("redis-1")
            _require_recovery(lab, start({"redis-1": keep_volume}), story)
    with _shop(down_after=2) as lab:
        lab.faults.failover()
        story = tr("The first pod returned after a failover.")
        _require_recovery(lab, start({"redis-1": False}), story)
        for replica in (name for name in _SERVERS if name != lab.master.name):
            lab.kill(replica)
            story = tr("A replica's pod returned after a failover.")
            _require_recovery(lab, start({replica: True}), story)
    with _shop(down_after=2) as lab:
        _stop_servers(lab)
        story = tr("All servers stopped, and then all pods returned with their data.")
        _require_recovery(lab, start(dict.fromkeys(_SERVERS, True)), story)
    with _shop(down_after=2) as lab:
        _stop_servers(lab)
        story = tr("All servers stopped, and the master's pod returned first, without its volume.")
        volumes = {name: name != "redis-1" for name in _SERVERS}
        if len(start(volumes, timeout=15)) < len(_SERVERS):  # all may wait
            _require_recovery(lab, [], story)
    for keep_volume in (True, False):
        story = (
            tr("All servers stopped, and a pod with old data returned long before the others.")
            if keep_volume
            else tr("All servers stopped, and an empty replica returned long before the others.")
        )
        with _shop(down_after=2) as lab:
            lab.faults.failover()
            _stop_servers(lab)
            waiting = start({"redis-1": keep_volume}, timeout=1)
            lab.run_for(15)
            volumes = dict.fromkeys(waiting, keep_volume) | {"redis-2": True, "redis-3": True}
            _require_recovery(lab, start(volumes), story)
    return tr("None of the restarts loses an order, or leaves two masters.")


def _container_ip(name: str, plan: AddressPlan = DOCUMENTATION) -> str:
    """Return the address of a container of `published_ports`, which starts them in order."""
    return str(IPv4Address(plan.containers) + 1 + list(PUBLISHED_PORTS).index(name))


def _parse_sentinel_conf(text: str) -> SentinelConfig:
    """Read a configuration with the Sentinel's own parser, and require that it accepts it."""
    lines = []
    for line in text.splitlines():
        first, *rest = line.split() or ["#"]
        require(
            first.startswith("#") or not any(word.startswith("#") for word in rest),
            tr("Redis refuses a comment after a directive. Give it a line of its own."),
        )
        lines.append("" if first.strip("\"'").lower() in _FILE_DIRECTIVES else line)
    try:
        return SentinelConfig.from_text("\n".join(lines).encode())
    except ConfigError as error:
        reason = " ".join(str(error).strip().splitlines()[-2:]).removeprefix(">>> ")
        require(False, tr("The Sentinel refuses to start: {reason}", reason=reason))
        raise


def _require_published_port(config: SentinelConfig) -> None:
    """Require that a Sentinel accepts the connections that the host forwards to its container."""
    require(
        config.port == DEFAULT_PORT,
        tr("The host forwards to port 26379, so the Sentinel has to keep listening there."),
    )
    # A reader's stored answer may have the container's address from the other plan.
    reachable = {"0.0.0.0", _container_ip("sentinel-1"), _container_ip("sentinel-1", LOOPBACK)}
    own = {*reachable, "::", "::1", "127.0.0.1", "localhost"}
    # Without the directive, Redis listens everywhere, unlike our own server.
    addresses = config.listen_addresses if "bind" in config.given else [("0.0.0.0", True)]
    require(
        any(host in reachable for host, _ in addresses)
        and all(host in own for host, is_required in addresses if is_required),
        tr(
            "The host forwards to the container's own address, which is neither the host's nor "
            "loopback. Use bind 0.0.0.0, or leave bind out."
        ),
    )
    require(
        not config.protected_mode or config.requirepass or config.users,
        tr("In protected mode and without a password, the Sentinel refuses other hosts."),
    )


def _run_script(script: StartScript, story: str, pod: Pod) -> str | None:
    """Run a start script, and require that a replica follows the master that the Sentinels name.

    They would correct a wrong choice within seconds, so the end of a restart doesn't show it.
    """
    chosen = script(pod)
    problem = tr(
        "Then {pod} started as a replica of {chosen}, but the Sentinels named {master}.",
        pod=pod.name,
        chosen=chosen,
        master=pod.master,
    )
    is_wrong = chosen in _SERVERS and chosen not in {pod.name, pod.master}
    require(not is_wrong, join_sentences([story, problem]))
    return chosen


def _require_recovery(lab: SentinelLab, waiting: list[str], story: str) -> None:
    """Require that no pod still waits, and that the servers follow a master with all orders."""

    def expect(condition: object, problem: str) -> None:
        require(condition, join_sentences([story, problem]))

    expect(not waiting, tr("Your script never started {pods}.", pods=join_list(waiting)))
    lab.run_for(2)
    if not lab.snapshot().masters:  # the Sentinels may still promote one
        lab.roles.poll(lambda: bool(lab.snapshot().masters), 20, every=2)
    now = lab.snapshot()
    expect(now.masters, tr("Then no server was a master."))
    pods = join_list(list(now.masters))
    expect(len(now.masters) == 1, tr("Then {pods} were masters at the same time.", pods=pods))
    lost = ORDERS - now.node(now.masters[0]).keys
    expect(not lost, tr("Then {count} orders were lost.", count=lost))


def _pods(seed: int, containers: Addressing, down_after: int, replicas: int = 2) -> SentinelLab:
    return SentinelLab(
        replicas=replicas,
        containers=containers,
        seed=seed,
        down_after_ms=down_after * 1000,
        failover_timeout_ms=down_after * 3000,
    )


def _shop(
    seed: int = 1, containers: Addressing = "names", down_after: int = DOWN_AFTER_SECONDS
) -> SentinelLab:
    """Return a lab like the lesson's `shop`, whose master saved a snapshot of its first orders."""
    lab = _pods(seed, containers, down_after)
    for numbers in (range(SAVED_ORDERS), range(SAVED_ORDERS, ORDERS)):
        lab.cli("MSET " + " ".join(f"order:{number} paid" for number in numbers), "redis-1")
        if numbers.start == 0:
            lab.cli("SAVE", "redis-1")
    lab.run_for(0.1)
    return lab


def _stop_servers(lab: SentinelLab) -> None:
    """Stop the servers that are running, with their data saved."""
    for name in filter(lab.roles.is_running, _SERVERS):
        lab.cli("SAVE", name)
        lab.kill(name)


def _follows(lab: SentinelLab) -> dict[str, str]:
    """Return whom each running server follows; "" for a master."""
    now = lab.snapshot()
    follows = {each.name: each.master for each in now.followers}
    return {each.name: follows.get(each.name, "") for each in now.nodes if each.up}


def _servers_network(
    label: str, follows: dict[str, str], arrows: Color = "teal", first_status: str = ""
) -> Network:
    """Draw the three servers, with an arrow from each master to its replicas.

    If there are two masters, the first pod is the one too many.
    """
    masters = [name for name, master in follows.items() if not master]
    nodes = {
        name: Node(name, "master", x, y, tr("master"), "red" if name in masters[:-1] else None)
        if name in masters
        else Node(name, "replica", x, y, tr("replica") if name in follows else tr("waits"))
        for name, (x, y) in zip(_SERVERS, ((0.5, 0), (0.2, 1), (0.8, 1)), strict=True)
    }
    if first_status:
        nodes["redis-1"] = replace(nodes["redis-1"], status=first_status)
    links = [
        Link(nodes[master], nodes[name], arrows, "arrow")
        for name, master in follows.items()
        if master in nodes
    ]
    return Network(label, list(nodes.values()), links)


def _keys(lab: SentinelLab) -> dict[str, int]:
    return {each.name: each.keys for each in lab.snapshot().nodes}


def _moments(lab: SentinelLab, kind: str) -> list[float]:
    """Return when any Sentinel has logged an event of this kind."""
    return sorted(event.time for event in lab.log_events() if event.kind == kind)
