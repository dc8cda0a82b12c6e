"""`nodes.conf`: files survive a round trip, and any bytes give a cluster or `CorruptError`."""

from hypothesis import given
from hypothesis import strategies as st

from redislab.cluster import nodesfile
from redislab.wire.bus import SLOTS, Header, Message, MessageType, encode
from tests.properties.strategies import any_input

epochs = st.integers(0, 2**64 - 1)
ports = st.integers(0, 65535)


@st.composite
def files(draw):
    """A valid `nodes.conf`, as a node writes it."""
    names = [letter * 40 for letter in "abcde"[: draw(st.integers(1, 5))]]
    masters = names[: draw(st.integers(1, len(names)))]
    myself = draw(st.sampled_from(names))
    epoch_of = {name: draw(epochs) for name in masters}
    # Even numbers only, so that two ranges never touch and become one.
    ends = sorted(2 * n for n in draw(st.sets(st.integers(0, SLOTS // 2 - 1), max_size=8)))
    slots_of = {name: [] for name in names}
    for pair in (ends[at : at + 2] for at in range(0, len(ends), 2)):
        slots_of[draw(st.sampled_from(masters))].append("-".join(map(str, pair)))
    for slot in sorted(draw(st.sets(st.integers(0, SLOTS - 1), max_size=2))):
        direction, other = draw(st.sampled_from("<>")), draw(st.sampled_from(masters))
        slots_of[myself].append(f"[{slot}-{direction}-{other}]")
    lines = []
    for name in names:
        master = "-" if name in masters else draw(st.sampled_from(masters))
        host = draw(st.sampled_from(["", "127.0.0.1", "::1"]))
        hostname = draw(st.sampled_from(["", ",cache-1.example"]))
        flags = ("myself," if name == myself else "") + ("master" if master == "-" else "slave")
        flags += draw(st.sampled_from(["", ",fail?", ",fail", ",noaddr", ",nofailover"]))
        link = "connected" if name == myself else "disconnected"
        address = f"{host}:{draw(ports)}@{draw(ports)}{hostname}"
        epoch = epoch_of[name if name in masters else master]
        lines.append(
            " ".join([name, address, flags, master, f"0 0 {epoch}", link, *slots_of[name]])
        )
    lines.append(f"vars currentEpoch {max(epoch_of.values())} lastVoteEpoch {draw(epochs)}\n")
    return "\n".join(lines).encode()


@given(files(), st.sampled_from([b"", b"\n\n", b"\0", b"\0" * 4096, b"\0\0rest of a block\n"]))
def test_nodes_file_round_trips_without_its_padding(text, padding):
    assert nodesfile.write(nodesfile.read(text + padding, now=1)) == text


@given(any_input(files()))
def test_any_bytes_give_a_cluster_that_can_be_saved_or_a_corrupt_error(text):
    try:
        cluster = nodesfile.read(text, now=1)
    except nodesfile.CorruptError:
        return
    assert nodesfile.read(nodesfile.write(cluster), now=1).myself.name == cluster.myself.name
    for node in cluster.members.values():
        epochs = {"current_epoch": cluster.current_epoch, "config_epoch": node.config_epoch}
        header = Header(node.name, node.flags, port=node.port, bus_port=node.bus_port, **epochs)
        encode(Message(MessageType.PING, header))  # raises if a number doesn't fit its field
