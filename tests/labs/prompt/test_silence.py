"""`lab.cli` names the cause when a command never gets a reply."""

import pytest

from redislab import SingleLab
from redislab.labs.prompt import silence
from redislab.worlds.sim import DeadlockError

FOREVER = [
    *("BLPOP q 0", "BRPOP q 0", "BRPOPLPUSH q r 0", "BLMOVE q r LEFT LEFT 0", "BLMPOP 0 1 q LEFT"),
    *("BZPOPMIN q 0", "BZPOPMAX q 0", "BZMPOP 0 1 q MIN", "XREAD BLOCK 0 STREAMS q $", "WAIT 1 0"),
    "XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
]


@pytest.fixture
def lab(monkeypatch):
    monkeypatch.setattr(silence, "PATIENCE_SECONDS", 2.0)
    with SingleLab() as lab:
        yield lab


@pytest.mark.parametrize("command", FOREVER)
def test_command_that_blocks_forever_is_named_and_leaves_no_client_behind(lab, command):
    lab.cli("XGROUP CREATE s g $ MKSTREAM")
    with pytest.raises(DeadlockError, match=f"^{command.split()[0]} with a timeout of 0 blocks"):
        lab.cli(command)
    assert lab.now < 3
    lab.run_for(0.1)
    assert "blocked_clients:0" in lab.cli("INFO clients")


def test_other_causes_are_told_apart(lab):
    with pytest.raises(DeadlockError, match="tells the server not to reply"):
        lab.cli("CLIENT REPLY OFF")
    lab.cut("client", lab.node)
    with pytest.raises(DeadlockError, match="is cut"):
        lab.cli("PING")
    lab.heal()
    lab.pause(lab.node)
    with pytest.raises(DeadlockError, match="is frozen"):
        lab.cli("PING")


def test_every_blocking_command_of_the_server_is_tried(lab):
    blocking = {
        name.upper() for name, x in lab.client().command().items() if "blocking" in x["flags"]
    }
    assert {"BLPOP"} <= blocking <= {each.split()[0] for each in FOREVER}


def test_wait_goes_on_while_something_can_end_it(lab):
    assert lab.cli("BLPOP q 7") == "(nil)"
    lab.after(7, lambda: lab.client().rpush("q", "job"))
    assert "job" in lab.cli("BLPOP q 0")
