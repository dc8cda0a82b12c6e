"""A hook sees what a client is about to send, and nothing else patches clients for that."""

import re

from redislab import ClusterLab, SingleLab
from redislab.caching.interception import intercept_calls, intercept_writes
from tests.conventions.source_files import project_files, relative_name

NAMES = r"(\w*execute_command|pipeline|send_packed_command|read_response|(get|make)_connection)"
PATCH = re.compile(rf'\.({NAMES}|connection_class)(, [\w.]+)? = |(setattr|object)\(.*"{NAMES}"')


def test_a_call_hook_runs_before_each_call_until_it_is_removed():
    with SingleLab() as lab:
        client, other, seen = lab.client(), lab.client(), []

        def hook(call, send):
            seen.append((*call, other.get("a")))
            return send()

        with intercept_calls(client, hook), intercept_calls(client, None):
            client.set("a", 1)
            assert client.transaction(lambda pipe: (pipe.multi(), pipe.incr("a")), "a") == [2]
        client.get("a")
    assert seen == [
        ("SET", "a", 1, None),
        ("WATCH", "a", b"1"),
        ("PIPELINE", ("INCRBY", "a", 1), b"1"),
    ]


def test_a_call_hook_sees_a_split_command_instead_of_its_pipeline():
    with ClusterLab(replicas=0) as lab:
        client, seen = lab.async_client(), []
        intercept_calls(client, lambda call, send: seen.append(call) or send())
        lab.run(client.pipeline().incr("a").execute())
        assert lab.run(client.delete("a", "b")) == 1
    assert seen == [("PIPELINE", ("INCRBY", "a", 1)), ("DEL", "a", "b")]


def test_a_write_hook_lets_a_write_pass_or_supplies_its_replies():
    async def send_twice(commands, exchange):
        return (await exchange(commands * 2))[2:] if commands[0][0] == b"INCRBY" else None

    with SingleLab() as lab:
        client = lab.async_client()
        intercept_writes(client, send_twice)
        pipeline = client.pipeline(transaction=False).incr("a").lpop("a")
        count, error = lab.run(pipeline.execute(raise_on_error=False))
        assert (count, str(error)[:9]) == (2, "WRONGTYPE")
        assert lab.run(client.get("a")) == b"2"


def test_no_other_module_patches_a_client():
    """Labs and worlds create the clients, so they may choose how those connect."""
    found = [
        f"{relative_name(path)}: {match[0]}"
        for path in project_files(".py", under="redislab")
        if not relative_name(path).startswith(("redislab/labs/", "redislab/worlds/"))
        and path.name != "interception.py"
        for match in PATCH.finditer(path.read_text("utf-8"))
    ]
    assert found == [  # neither holds a command
        "redislab/experiments/flash_sale/actor.py: .get_connection = ",
        "redislab/lessons/sentinel/clients_and_passwords.py: .read_response = ",
    ]
