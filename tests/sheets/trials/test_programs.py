"""Functions in exercise sheets: correct variants get full marks, near misses partial credit."""

import time
from contextlib import suppress

import pytest
import redis

from tests.sheets.students import sheet_of

pytestmark = pytest.mark.end_to_end


def make_failover_client(*, port=int, pause=0.5, tries=10**6, value="paid", confirm=False):
    """Return a student answer that retries each write, asking Sentinel for the master."""

    def program(orders, ask_sentinel, connect):
        client = connect(port(ask_sentinel()))
        for order in orders:
            for _ in range(tries):
                try:
                    client.set(order, value)
                    if not confirm or client.wait(1, 500) >= 1:
                        break
                except redis.RedisError:
                    if pause:
                        time.sleep(pause)
                    client = connect(port(ask_sentinel()))
            else:
                raise TimeoutError("no master")

    return program


def ignores_master_changes(orders, ask_sentinel, connect):
    """A flawed answer that retries forever on the first master."""
    client = connect(ask_sentinel())
    for order in orders:
        while True:
            with suppress(redis.RedisError):
                client.set(order, "paid")
                break


def skips_the_failed_order(orders, ask_sentinel, connect):
    """A flawed answer that never retries a failed write."""
    for order in orders:
        try:
            connect(ask_sentinel()).set(order, "paid")
        except redis.RedisError:
            time.sleep(10)


def make_redirect_client(port_type=int, value="x"):
    """Return a student answer that follows one MOVED redirect."""

    def program(send, port, command):
        command = command.removesuffix("x") + value
        reply = send(port, command)
        if "MOVED" in reply:
            send(port_type(reply.strip().split(":")[-1]), command)

    return program


def sends_to_every_node(send, port, command):
    """A flawed answer that sends the command to all nodes instead of following MOVED."""
    for each in range(6379, 6382):
        send(each, command)


def reads_the_master(master, replica, item, show):
    """A correct answer that avoids a stale read by reading from the master."""
    master.rpush("basket", item)
    show(master.lrange("basket", 0, -1))


def sleeps_too_long(master, replica, item, show):
    """A flawed answer that sleeps two seconds before it reads from the replica."""
    master.rpush("basket", item)
    time.sleep(2)
    show(replica.lrange("basket", 0, -1))


def shows_without_storing(master, replica, item, show):
    """A flawed answer that displays the new item but never writes it."""
    show([*master.lrange("basket", 0, -1), item])


def make_payment_client(record, *, retries=True):
    """Return a student answer that stores each payment with `record`, retrying on errors."""

    def program(client, numbers):
        for number in list(numbers):
            while True:
                try:
                    record(client, number)
                    break
                except redis.RedisError:
                    time.sleep(1.5)
                    if not retries:
                        break

    return program


def push_payment(client, number):
    """Append a payment to the list, so that a retry can duplicate it."""
    client.rpush("paid", number)


def push_if_missing(client, number):
    """Append a payment unless the list already has it, so that a retry is safe."""
    if number.encode() not in client.lrange("paid", 0, -1):
        push_payment(client, number)


CORRECT_PROGRAMS = {
    "port as text": ("3", "survivor", make_failover_client(port=str)),
    "confirms with WAIT": ("3", "survivor", make_failover_client(confirm=True)),
    "retries without sleeping": ("3", "survivor", make_failover_client(pause=0)),
    "redirect's port as text": ("4", "router", make_redirect_client(str)),
    "reads the master": ("2", "basket", reads_the_master),
    "hash": ("final", "payments", make_payment_client(lambda client, n: client.hset("paid", n, 1))),
    "checks before it pushes": ("final", "payments", make_payment_client(push_if_missing)),
}
FLAWED_PROGRAMS = {
    "gives up": ("3", "survivor", make_failover_client(tries=2, pause=0), 0.25),
    "skips an order": ("3", "survivor", skips_the_failed_order, 0.5),
    "stores another value": ("3", "survivor", make_failover_client(value="x"), 0.25),
    "never asks again": ("3", "survivor", ignores_master_changes, 0),
    "routes another value": ("4", "router", make_redirect_client(value="y"), 0),
    "asks everybody": ("4", "router", sends_to_every_node, 0.5),
    "sleeps too long": ("2", "basket", sleeps_too_long, 0.5),
    "shows without storing": ("2", "basket", shows_without_storing, 0),
    "pushes twice": ("final", "payments", make_payment_client(push_payment), 0),
    "crashes": ("final", "payments", lambda client, numbers: client.rpush("paid", *numbers), 0),
    "never retries": ("final", "payments", make_payment_client(push_payment, retries=False), 0.5),
}


@pytest.mark.parametrize("edition", [1, 2])
@pytest.mark.parametrize("case", CORRECT_PROGRAMS)
def test_a_correct_variant_gets_full_marks(case, edition):
    name, question, program = CORRECT_PROGRAMS[case]
    verdict = sheet_of(name, 0, edition).judge(question, program)
    assert verdict.share == 1, verdict.words


@pytest.mark.parametrize("case", FLAWED_PROGRAMS)
def test_flawed_function_gets_the_expected_partial_credit(case):
    name, question, program, share = FLAWED_PROGRAMS[case]
    verdict = sheet_of(name, 0).judge(question, program)
    assert verdict.share == share, verdict.words
