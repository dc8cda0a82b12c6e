"""In another language, readers get translations, and programs the same errors and identifiers."""

from dataclasses import replace

import pytest

from redislab import ReplicationLab
from redislab.i18n import use_language
from redislab.labs.core.lost_writes import LostWrite, describe_losses
from redislab.labs.core.refusals import reason_of
from redislab.labs.prompt.sessions import CliEntry

UNREPLICATED = LostWrite("a", 1.0, "redis-1", "asynchronous replication", "redis-2", 2.0)
LOSSES = [
    UNREPLICATED,
    replace(UNREPLICATED, node="redis-3"),  # its clause doesn't name the node
    replace(UNREPLICATED, reason="moved slot"),
    replace(UNREPLICATED, reason="unexplained"),
]


@pytest.mark.translated
def test_losses_with_the_same_clause_are_counted_together_in_every_language():
    assert describe_losses(LOSSES) == (
        "2 hadn't reached redis-2 when it took over, 1 stayed behind when a slot moved, and 1 can't"
        " be traced to a failover or a restart."
    )
    with use_language("zh"):
        sentence = describe_losses(LOSSES)
    assert [word for word in sentence.split() if word.isascii()] == ["2", "redis-2", "1", "1"]


@pytest.mark.translated
def test_only_the_reason_of_a_refusal_is_translated():
    with ReplicationLab(replicas=1) as lab, use_language("zh"):
        with pytest.raises(ValueError, match="is the master, and only a replica") as caught:
            lab.remove(lab.master)
        assert "主节点" in reason_of(caught.value)


@pytest.mark.translated
def test_a_translated_error_at_the_prompt_still_counts_as_a_failure():
    with ReplicationLab(replicas=1) as lab, use_language("zh"):
        reply = lab.cli("help nothing", lab.master)
    assert not reply.isascii()
    assert CliEntry(node="redis-1", line="help nothing", reply=reply).failed
