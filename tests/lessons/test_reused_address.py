"""Test of lesson 8.2's figure of a reused address."""

from redislab.lessons.on_call import changing_a_running_system


def test_reused_address_erases_the_replicas_keys_and_then_the_masters():
    outcomes = changing_a_running_system.reused_address_figure().outcomes.values()
    wrong = [
        [row.label for row in outcome.marks[1:] if "instead" in row.text] for outcome in outcomes
    ]
    assert wrong == [[], ["redis-4"], ["redis-4"], ["redis-1", "redis-4"]]
