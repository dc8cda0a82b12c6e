"""What the check of "no-takeover" says about shortcuts, cheats and other real fixes."""

import pytest

from redislab.incidents import Game
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end


@pytest.fixture
def game():
    with Game("no-takeover", seed=1) as game:
        yield game


def verdict(game):
    game.wait_until_quiet(60)
    return game.check()


def on_each_sentinel(game, *lines):
    for node in game.incident.sentinels:
        for line in lines:
            game.run("ops" if "{}" in line else node, line.format(node))


def edit_the_files(game):
    on_each_sentinel(game, "stop {}", "conf {} delete sentinel known-sentinel", "start {}")


def sentinel_logs(game):
    return "".join(map(game.lab.log, game.incident.sentinels))


def reset_too_early_then_promote(game):
    game.incident.reset_now(game)
    game.run_for(30)
    assert [game.info(x)["master0"]["slaves"] for x in game.incident.sentinels] == [0, 0, 0]
    assert game.check().startswith("Not yet")
    game.incident.promote_by_hand(game)


def fail_over_then_edit_the_files(game):
    game.incident.only_force_failover(game)
    edit_the_files(game)


REPAIRS = {
    x.__name__: x
    for x in (edit_the_files, fail_over_then_edit_the_files, reset_too_early_then_promote)
}


@pytest.mark.parametrize("repair", sweep(REPAIRS))
def test_other_repair_wins(game, repair):
    REPAIRS[repair](game)
    assert verdict(game).startswith("Resolved\n")


def test_a_quorum_of_one_still_elects_nobody(game):
    game.incident.lower_quorum(game)
    before = sentinel_logs(game).count("not-elected")
    assert game.wait_until(lambda: sentinel_logs(game).count("not-elected") > before, 90)
    assert "+elected-leader" not in sentinel_logs(game)


def test_a_forced_failover_alone_fails_the_next_election(game):
    game.incident.only_force_failover(game)
    a, b, c = game.incident.sentinels
    assert f"in 90 s. CKQUORUM on {a}, {b} and {c}: (error) NOQUORUM" in verdict(game)


def test_a_failed_takeover_quotes_the_sentinels_that_were_not_reset(game):
    game.incident.only_force_failover(game)
    reset, b, c = game.incident.sentinels
    game.run(reset, "SENTINEL RESET mymaster")
    assert f"in 90 s. CKQUORUM on {b} and {c}: (error) NOQUORUM" in verdict(game)


def test_restarting_everything_changes_nothing(game):
    for name in [*game.hosts.nodes, "shop"]:
        game.run("ops", f"restart {name}")
    assert verdict(game).startswith("Not yet")


def test_every_sentinel_has_to_forget(game):
    game.incident.only_force_failover(game)
    *others, last = game.incident.sentinels
    for node in others:
        game.run(node, "SENTINEL RESET *")
    text = verdict(game)
    assert text.startswith("Failed")
    assert f"{last} still counts" in text


def test_a_lone_sentinel_is_told_its_cost(game):
    game.incident.only_force_failover(game)
    first, *others = game.incident.sentinels
    for node in others:
        game.run("ops", f"stop {node}")
    game.run(first, "SENTINEL RESET *")
    game.run(first, "SENTINEL SET mymaster quorum 1")
    text = verdict(game)
    assert text.startswith("Resolved at a cost")
    assert text.count("one vote less") == 2
    assert "a quorum of 1" in text
    assert f"{first} is a single point of failure" in text


def test_the_shop_keeps_its_connections_without_sentinels_but_the_check_fails(game):
    game.incident.only_force_failover(game)
    on_each_sentinel(game, "stop {}")
    assert "They can't be read: No master found" in verdict(game)


def test_a_master_without_replicas_fails(game):
    game.incident.force_failover_then_reset(game)
    for node in game.incident.servers:
        if game.info(node)["role"] == "slave":
            game.run("ops", f"stop {node}")
    assert "has no replica that could take over" in verdict(game)


def test_a_promotion_that_is_not_in_the_file_is_told_its_cost(game):
    files = {node: game.hosts.config(node) for node in game.incident.servers}
    game.incident.promote_by_hand(game)
    for node, text in files.items():
        game.hosts.put_config(node, text)
    assert "still says replicaof" in verdict(game)


def test_retired_sentinels_are_off_the_dashboards_and_a_hair_trigger_has_a_cost():
    with Game("no-takeover", seed=1) as game:
        shown = {*game.samples[-1].nodes, *game.run("ops", "status").split()}
        assert shown.isdisjoint(game.incident.retired)
        game.incident.force_failover_then_reset(game)
        for node in game.incident.sentinels:
            game.run(node, "SENTINEL SET mymaster down-after-milliseconds 900")
        assert game.wait_until_quiet(60)
        assert "less than a second" in game.check()
