"""Tests of the TCP relay that injects network faults between a lab's nodes on real ports.

It must cut and delay links while preserving byte order, half-close, resets and backpressure.
"""

import asyncio
import contextlib
import socket
import struct
import time
from random import Random

import pytest

from redislab.worlds.real import relay as relays
from redislab.worlds.real.loop_thread import OwnedLoop
from redislab.worlds.real.relay import Link, Relay
from tests.waiting import TIMEOUT_SCALE

LOCALHOST = "127.0.0.1"
LOOP_FACTORIES = {
    "asyncio": asyncio.SelectorEventLoop,
    "ours": OwnedLoop,
}  # "ours" uses uvloop if it is installed


@pytest.fixture(params=LOOP_FACTORIES)
def run_with_relay(request):
    """A function that runs a test coroutine with a new `RelayRig`, on each kind of loop."""

    def run_scenario(scenario):
        async def run():
            rig = await RelayRig().open()
            try:
                async with asyncio.timeout(60 * TIMEOUT_SCALE):
                    return await scenario(rig)
            finally:
                await rig.close()

        with asyncio.Runner(loop_factory=LOOP_FACTORIES[request.param]) as runner:
            return runner.run(run())

    return run_scenario


class RelayRig:
    """A server behind a relay, which records the relay's callbacks."""

    def __init__(self):
        self.there = Link(Random(1))
        self.back = Link(Random(2))
        self.peers = []
        self.refusals = 0
        self.accepted = asyncio.Queue()
        self.writers = []

    async def open(self):
        self.server = await asyncio.start_server(self.serve, LOCALHOST, 0)
        target = self.server.sockets[0].getsockname()
        self.relay = Relay(target, self.find_path, on_refused=self.on_refused)
        await self.relay.listen()
        return self

    async def close(self):
        self.relay.stop()
        self.server.close()
        for writer in self.writers:
            writer.transport.abort()
        await asyncio.sleep(0.01)

    def find_path(self, peer):
        """Record a new peer, and return the relay's paths for both directions."""
        self.peers.append(peer)
        return self.there, self.back

    def on_refused(self):
        self.refusals += 1

    async def serve(self, reader, writer):
        """Queue an accepted connection's streams for the test to use."""
        self.writers.append(writer)
        await self.accepted.put((reader, writer))

    async def connect(self):
        reader, writer = await asyncio.open_connection(*self.relay.address)
        self.writers.append(writer)
        return reader, writer


async def stays_silent(reader, seconds=0.1):
    """Return whether neither data nor EOF arrives within `seconds`."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            return await reader.read(1) == "never"
    return True


def reset(writer):
    """Abort a connection with RST."""
    sock = writer.get_extra_info("socket")
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    writer.transport.abort()


def test_bytes_pass_both_ways_in_order(run_with_relay):
    async def scenario(rig):
        near_reader, near = await rig.connect()
        far_reader, far = await rig.accepted.get()
        sent = bytes(range(256)) * 8000

        async def send_all(writer):
            writer.write(sent)
            await writer.drain()

        await asyncio.gather(send_all(near), send_all(far))
        return [
            sent == await far_reader.readexactly(len(sent)),
            sent == await near_reader.readexactly(len(sent)),
            rig.peers == [near.get_extra_info("sockname")],
        ]

    assert run_with_relay(scenario) == [True, True, True]


def test_half_close_leaves_the_other_direction_open(run_with_relay):
    async def scenario(rig):
        near_reader, near = await rig.connect()
        far_reader, far = await rig.accepted.get()
        near.write(b"question")
        near.write_eof()
        question = await far_reader.read()
        far.write(question.upper())
        far.close()
        answer = await near_reader.read()
        await asyncio.sleep(0.05)
        return answer, len(rig.relay.connections)

    assert run_with_relay(scenario) == (b"QUESTION", 0)


@pytest.mark.parametrize("resetting_side", ["near", "far"])
def test_reset_is_forwarded_to_the_other_side(run_with_relay, resetting_side):
    async def scenario(rig):
        near_reader, near = await rig.connect()
        far_reader, far = await rig.accepted.get()
        near.write(b"x")
        await far_reader.readexactly(1)
        resetting_writer, peer_reader = (
            (near, far_reader) if resetting_side == "near" else (far, near_reader)
        )
        reset(resetting_writer)
        with pytest.raises(ConnectionResetError):
            await peer_reader.read(1)
        await asyncio.sleep(0.05)
        return len(rig.relay.connections)

    assert run_with_relay(scenario) == 0


def test_cut_blocks_data_and_heal_delivers_it_in_order(run_with_relay):
    async def scenario(rig):
        near_reader, near = await rig.connect()
        far_reader, far = await rig.accepted.get()
        rig.there.cut()
        rig.back.cut()
        near.write(b"one")
        far.write(b"two")
        quiet = [await stays_silent(far_reader), await stays_silent(near_reader)]
        near.write(b" more")
        near.write_eof()
        rig.there.heal()
        rig.back.heal()
        return quiet, await far_reader.read(), await near_reader.readexactly(3)

    assert run_with_relay(scenario) == ([True, True], b"one more", b"two")


def test_one_way_cut_leaves_the_other_direction_open(run_with_relay):
    async def scenario(rig):
        near_reader, near = await rig.connect()
        far_reader, far = await rig.accepted.get()
        rig.back.cut()
        near.write(b"question")
        question = await far_reader.readexactly(8)
        far.write(b"answer")
        quiet = await stays_silent(near_reader)
        rig.back.heal()
        return question, quiet, await near_reader.readexactly(6)

    assert run_with_relay(scenario) == (b"question", True, b"answer")


def test_reset_is_not_delivered_through_a_cut(run_with_relay):
    async def scenario(rig):
        near_reader, _ = await rig.connect()
        _, far = await rig.accepted.get()
        rig.back.cut()
        reset(far)
        quiet = await stays_silent(near_reader, 0.2)
        rig.back.heal()
        with pytest.raises(ConnectionResetError):
            await near_reader.read(1)
        return quiet

    assert run_with_relay(scenario)


@pytest.mark.parametrize("direction", ["there", "back"])
def test_a_connection_opened_through_a_cut_reaches_the_node_when_it_heals(
    run_with_relay, direction
):
    async def scenario(rig):
        getattr(rig, direction).cut()
        _, near = await rig.connect()
        near.write(b"early")
        await asyncio.sleep(0.1)
        before = rig.accepted.qsize()
        getattr(rig, direction).heal()
        far_reader, _ = await rig.accepted.get()
        return before, await far_reader.readexactly(5)

    assert run_with_relay(scenario) == (0, b"early")


def test_delay_applies_to_all_data_and_jitter_does_not_reorder(run_with_relay):
    async def scenario(rig):
        _, near = await rig.connect()
        far_reader, _ = await rig.accepted.get()
        rig.there.delay_seconds, rig.there.jitter_seconds = 0.05, 0.05
        began = time.monotonic()
        for number in range(50):
            near.write(b"%02d" % number)
            await asyncio.sleep(0.001)
        near.write_eof()
        first = await far_reader.readexactly(2)
        took = time.monotonic() - began
        return first + await far_reader.read(), took

    received, took = run_with_relay(scenario)
    assert received == b"".join(b"%02d" % number for number in range(50))
    assert took >= 0.05


def test_data_sent_after_heal_waits_for_delayed_data(run_with_relay):
    async def scenario(rig):
        _, near = await rig.connect()
        far_reader, _ = await rig.accepted.get()
        rig.there.delay_seconds = 0.2
        began = time.monotonic()
        near.write(b"slow")
        await asyncio.sleep(0.05)
        rig.there.heal()
        near.write(b"fast")
        received = await far_reader.readexactly(8)
        return received, time.monotonic() - began

    received, took = run_with_relay(scenario)
    assert received == b"slowfast"
    assert took >= 0.2  # data in flight keeps its delay, and later data waits for it


@pytest.mark.integration
@pytest.mark.parametrize("is_cut", [True, False])
def test_blocked_reader_applies_backpressure(run_with_relay, is_cut, monkeypatch):
    """The relay queues a bounded number of bytes behind a cut or a stalled reader."""
    monkeypatch.setattr(relays, "HELD_BYTES_MAX", 64 * 1024)

    async def scenario(rig):
        _, near = await rig.connect()
        far_reader, far = await rig.accepted.get()
        if is_cut:
            rig.there.cut()
        else:
            far.transport.pause_reading()
        size = 64 * 1024 * 1024
        near.write(b"x" * size)
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.5):
                await near.drain()
        (connection,) = rig.relay.connections
        held = connection.client_end.out._queued_bytes
        if is_cut:
            rig.there.heal()
        else:
            far.transport.resume_reading()
        received = 0
        while received < size:
            received += len(await far_reader.read(1 << 20))
        await near.drain()
        return held, received == size

    held, is_all = run_with_relay(scenario)
    assert is_all
    assert held < 1024 * 1024


def test_refusal_by_the_node_resets_the_client_and_calls_back(run_with_relay):
    async def scenario(rig):
        rig.server.close()
        await rig.server.wait_closed()
        near_reader, _ = await rig.connect()
        with pytest.raises(ConnectionResetError):
            await near_reader.read(1)
        return rig.refusals, len(rig.relay.connections)

    assert run_with_relay(scenario) == (1, 0)


def test_a_relay_that_refuses_keeps_its_port_and_its_connections(run_with_relay):
    async def scenario(rig):
        _, near = await rig.connect()
        far_reader, _ = await rig.accepted.get()
        before = rig.relay.address
        rig.relay.refuse()
        with pytest.raises(ConnectionRefusedError):
            await rig.connect()
        near.write(b"still here")
        still = await far_reader.readexactly(10)
        await rig.relay.listen()
        await rig.connect()
        return still, rig.relay.address == before

    assert run_with_relay(scenario) == (b"still here", True)


def test_listening_on_a_port_in_use_raises(run_with_relay):
    async def scenario(rig):
        taken = Relay(("127.0.0.1", 1), rig.find_path, address=rig.relay.address)
        with pytest.raises(OSError, match="in use"):
            await taken.listen()
        taken.stop()
        return True

    assert run_with_relay(scenario)


def test_stop_closes_the_port_and_all_connections(run_with_relay):
    async def scenario(rig):
        near_reader, _ = await rig.connect()
        far_reader, _ = await rig.accepted.get()
        rig.there.cut()
        await rig.connect()
        rig.relay.stop()
        with contextlib.suppress(ConnectionResetError):
            assert await near_reader.read(1) == b""
        with contextlib.suppress(ConnectionResetError):
            assert await far_reader.read(1) == b""
        with pytest.raises(ConnectionRefusedError):
            await rig.connect()
        return len(rig.relay.connections)

    assert run_with_relay(scenario) == 0


def test_connection_accepted_during_stop_is_closed(run_with_relay):
    async def scenario(rig):
        with socket.create_connection(rig.relay.address) as client:
            await asyncio.sleep(0)  # uvloop has accepted it, and notifies the relay next
            rig.relay.stop()
            client.setblocking(False)
            with contextlib.suppress(ConnectionResetError):
                assert await asyncio.get_running_loop().sock_recv(client, 1) == b""
        assert not rig.relay.connections

    run_with_relay(scenario)
