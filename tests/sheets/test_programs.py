"""Student functions: correct variants get full marks, and near misses get partial credit."""

import time
from contextlib import suppress

import pytest
import redis

from tests.sheets.students import sheet_of


def survivor(*, port=int, pause=0.5, tries=10**6, value="paid", confirm=False):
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


def never_asks_again(orders, ask_sentinel, connect):
    client = connect(ask_sentinel())
    for order in orders:
        while True:
            with suppress(redis.RedisError):
                client.set(order, "paid")
                break


def skips_the_failed_order(orders, ask_sentinel, connect):
    for order in orders:
        try:
            connect(ask_sentinel()).set(order, "paid")
        except redis.RedisError:
            time.sleep(10)


def router(port_type=int, value="x"):
    def program(send, port, command):
        command = command.removesuffix("x") + value
        reply = send(port, command)
        if "MOVED" in reply:
            send(port_type(reply.strip().split(":")[-1]), command)

    return program


def asks_everybody(send, port, command):
    for each in range(6379, 6382):
        send(each, command)


def reads_the_master(master, replica, item, show):
    master.rpush("basket", item)
    show(master.lrange("basket", 0, -1))


def sleeps_too_long(master, replica, item, show):
    master.rpush("basket", item)
    time.sleep(2)
    show(replica.lrange("basket", 0, -1))


def shows_without_storing(master, replica, item, show):
    show([*master.lrange("basket", 0, -1), item])


def payments(record, *, retries=True):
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


def push(client, number):
    client.rpush("paid", number)


def push_if_missing(client, number):
    if number.encode() not in client.lrange("paid", 0, -1):
        push(client, number)


CORRECT = {
    "port as text": ("3", "survivor", survivor(port=str)),
    "confirms with WAIT": ("3", "survivor", survivor(confirm=True)),
    "retries without sleeping": ("3", "survivor", survivor(pause=0)),
    "redirect's port as text": ("4", "router", router(str)),
    "reads the master": ("2", "basket", reads_the_master),
    "hash": ("final", "payments", payments(lambda client, n: client.hset("paid", n, 1))),
    "checks before it pushes": ("final", "payments", payments(push_if_missing)),
}
FLAWED = {
    "gives up": ("3", "survivor", survivor(tries=2, pause=0), 0.25),
    "skips an order": ("3", "survivor", skips_the_failed_order, 0.5),
    "stores another value": ("3", "survivor", survivor(value="x"), 0.25),
    "never asks again": ("3", "survivor", never_asks_again, 0),
    "routes another value": ("4", "router", router(value="y"), 0),
    "asks everybody": ("4", "router", asks_everybody, 0.5),
    "sleeps too long": ("2", "basket", sleeps_too_long, 0.5),
    "shows without storing": ("2", "basket", shows_without_storing, 0),
    "pushes twice": ("final", "payments", payments(push), 0),
    "crashes": ("final", "payments", lambda client, numbers: client.rpush("paid", *numbers), 0),
    "never retries": ("final", "payments", payments(push, retries=False), 0.5),
}


@pytest.mark.parametrize("edition", [1, 2])
@pytest.mark.parametrize("case", CORRECT)
def test_a_correct_variant_gets_full_marks(case, edition):
    name, question, program = CORRECT[case]
    verdict = sheet_of(name, 0, edition).judge(question, program)
    assert verdict.share == 1, verdict.words


@pytest.mark.parametrize("case", FLAWED)
def test_flawed_function_gets_the_expected_partial_credit(case):
    name, question, program, share = FLAWED[case]
    verdict = sheet_of(name, 0).judge(question, program)
    assert verdict.share == share, verdict.words
