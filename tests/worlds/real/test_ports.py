"""Allocated ports never collide with other processes' ports or the kernel's ephemeral range."""

import contextlib
import os
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from redislab.worlds.real import ports
from redislab.worlds.real.ports import BUS_PORT_OFFSET, LOCALHOST, PortAllocator, PortBlocks

PROCESS_COUNT, ALLOCATION_COUNT = 8, 250
PORTS_USED = 6
ALLOCATE_SCRIPT = """
import sys
from redislab.worlds.real.ports import free_port, source_port
print("ready", flush=True)
sys.stdin.readline()
for number in range(int(sys.argv[1])):
    print(source_port() if number % 5 == 0 else free_port(with_bus=number % 5 == 1))
print("done", flush=True)
sys.stdin.readline()
"""


@pytest.fixture
def make_allocator():
    """A factory for a `PortAllocator` whose small blocks lie inside one reserved block.

    A block that was just released may still have connections closing, so such blocks are skipped.
    """
    with contextlib.ExitStack() as stack:
        block = stack.enter_context(ports.port_block())
        while not all(ports.can_bind(port) for port in block[:PORTS_USED]):
            block = stack.enter_context(ports.port_block())
        allocators = []

        def make_allocator(size, count):
            allocators.append(PortAllocator(PortBlocks(block[0], size, count), 1))
            return allocators[0], block[0]

        yield make_allocator
        allocators[0].reset()


def ephemeral_ports():
    """Return the kernel's port range for outgoing connections."""
    setting = Path("/proc/sys/net/ipv4/ip_local_port_range")
    if setting.exists():
        first, last = setting.read_text().split()
        return range(int(first), int(last) + 1)
    return range(32_768, 65_536)


@pytest.mark.integration
def test_concurrent_processes_never_allocate_the_same_port():
    started = [
        subprocess.Popen(
            [sys.executable, "-c", ALLOCATE_SCRIPT, str(ALLOCATION_COUNT)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        for _ in range(PROCESS_COUNT)
    ]
    allocated = []
    for process in started:
        assert process.stdout.readline() == "ready\n"
    for process in started:
        process.stdin.write("go\n")
        process.stdin.flush()
    for process in started:
        allocated += [int(line) for line in iter(process.stdout.readline, "done\n")]
    for process in started:
        process.communicate("end\n")
        assert process.returncode == 0
    buses = [port + BUS_PORT_OFFSET for port in allocated]
    assert len({*allocated, *buses}) == 2 * PROCESS_COUNT * ALLOCATION_COUNT
    assert not {*allocated, *buses} & {*ephemeral_ports()}


FORK_SCRIPT = """
import os
from redislab.worlds.real.ports import free_port
print(free_port(), flush=True)
child = os.fork()
os.write(1, b"".join(b"%d " % free_port() for _ in range(150)))
if child:
    os.wait()
"""


@pytest.mark.skipif(not hasattr(os, "fork"), reason="no fork")
def test_forked_child_allocates_different_ports_than_parent():
    # In a new process, because this one has threads, with which a fork isn't safe.
    allocated = subprocess.check_output([sys.executable, "-c", FORK_SCRIPT]).split()
    assert len(set(allocated)) == len(allocated) == 301


def listen_on(port):
    return socket.create_server((LOCALHOST, port))


def test_port_in_use_is_skipped(make_allocator):
    allocator, first = make_allocator(5, 1)
    with listen_on(first + 2):
        assert [allocator.allocate() - first for _ in range(3)] == [1, 3, 4]
    assert [allocator.allocate() - first for _ in range(2)] == [1, 2]
    with listen_on(first + 3 + BUS_PORT_OFFSET):
        assert allocator.allocate(with_bus=True) - first == 4


def test_extra_blocks_are_claimed_only_if_all_ports_are_in_use(make_allocator):
    allocator, first = make_allocator(3, 2)
    with contextlib.ExitStack() as stack:
        allocated = [allocator.allocate() for _ in range(4)]
        assert allocated[:2] == allocated[2:]
        for port in allocated[:2]:
            stack.enter_context(listen_on(port))
        more = [allocator.allocate() for _ in range(2)]
        assert {*allocated, *more} == {first + at for at in (1, 2, 4, 5)}
        stack.enter_context(listen_on(more[0]))
        with listen_on(more[1]), pytest.raises(OSError, match="in use"):
            allocator.allocate()
        assert allocator.allocate() == more[1]


def test_released_block_can_be_claimed_again():
    with ports.port_block() as block:
        assert len(block) == 99
        with pytest.raises(OSError, match="in use"), socket.socket() as probe:
            probe.bind((LOCALHOST, block[0] - 1))
    with socket.socket() as probe:
        probe.bind((LOCALHOST, block[0] - 1))


def test_a_reused_port_is_never_given_to_another_node():
    known = {}
    with ports.reusing_ports(known):
        first = ports.node_port("redis-1")
        others = {
            ports.free_port() for _ in range(2 * ports.SERVER_PORT_BLOCKS * ports.PORTS_PER_BLOCK)
        }
        assert first not in others
        assert ports.node_port("redis-1") == first != ports.node_port("redis-1", is_retry=True)
