"""The rules that all incidents share: the prompts, the check, the clock and the debrief."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab.incidents import Clue, DrillError, Game, console, drill
from redislab.incidents import game as game_module
from redislab.incidents.catalog.readonly import Readonly
from redislab.incidents.hosts import HostError
from tests.tiers import sweep


@pytest.fixture
def game():
    with Game("readonly", seed=1) as game:
        yield game


def repair(game):
    game.incident.reconnect_on_readonly(game)
    assert game.wait_until_quiet(30)


@pytest.mark.end_to_end
@pytest.mark.parametrize("seconds", sweep(range(10), always=[4]))
def test_check_waits_for_a_repair_which_wins_in_any_phase_of_the_servers_timers(seconds):
    with Game("readonly", seed=1362) as game:
        assert game.run("ops", "check").startswith("Not yet.")
        assert game.verdict is None
        repair(game)
        game.run_for(seconds + 0.4)
        assert game.run("ops", "check").startswith("Resolved\n")


def test_stopping_the_shop_does_not_clear_the_alert(game):
    game.run("ops", "stop shop")
    assert not game.wait_until_quiet(20)
    assert game.alert == "The shop serves no requests."


@pytest.mark.end_to_end
def test_check_counts_lost_orders_and_runs_every_drill():
    class TwoDrills(Readonly):
        @drill
        def last(self, _game):
            """The last drill."""
            raise DrillError("It ran.")

    with Game(TwoDrills, seed=1) as game:
        repair(game)
        game.run(game.hosts.dns, "DEL " + " ".join(f"order:{n}" for n in range(2, 11)))
        game.run(game.hosts.dns, "SET order:1 forged")
        game.check()
        _, orders, first, last = game.verdict.results
    owed = orders.detail.split()
    assert int(owed[5].rstrip(".")) - int(owed[3]) == 10
    assert (orders.passed, first.passed, last.detail) == (True, True, "It ran.")
    assert game.verdict.outcome == "failed"


@pytest.mark.end_to_end
def test_same_commands_at_the_same_times_give_the_same_game(game):
    for line in ("restart shop", "conf shop set max-connection-age 10s", "restart shop"):
        game.type("ops", line)
        game.type(game.hosts.dns, "BLPOP queue 0.7")
        for _ in range(17):
            game.run_for(0.23)
    game.type("ops", "check")
    with Game("readonly", seed=1) as replay:
        for time, entry in game.commands:
            replay.advance_to(time)
            replay.type(entry.node, entry.line)
        assert game.verdict.is_won
        assert replay.debrief == game.debrief
        assert replay.samples == game.samples


def test_debrief_says_which_evidence_the_player_has_seen(game):
    game.run_for(3)
    game.run("ops", "LOG  shop")
    game.run(game.incident.new, "CLIENT SETNAME shop")
    assert "name=shop" in game.run(game.incident.new, "CLIENT LIST")  # but on another node
    game.run("ops", "hint")
    game.run("ops", "give up")
    seen = {each.clue.line: each.seen_at for each in game.debrief.evidence}
    assert seen == {"log shop": game.paged_at + 3, "dns": None, "CLIENT LIST": None}
    assert "You took 1 of 3 hints." in str(game.debrief)
    assert game.run("ops", "check") == "Gave up"


def test_game_ends_when_the_time_is_up(game, monkeypatch):
    monkeypatch.setattr(game_module, "TIME_LIMIT_SECONDS", 5)
    game.run_for(6)
    assert game.verdict.outcome == "out of time"


@pytest.mark.end_to_end
def test_node_with_a_bad_configuration_fails_to_start_until_it_is_corrected(game):
    node = game.incident.old
    game.run("ops", f"conf {node} set maxmemory plenty")
    assert game.run("ops", f"restart {node}").startswith(f"Error: {node} failed to start")
    game.run("ops", f"conf {node} set MAXMEMORY 5mb")
    assert game.run("ops", f"start {node}") == f"{node} is running."
    assert str(5 << 20) in game.run(node, "CONFIG GET maxmemory")
    assert game.run("ops", f"conf {node} delete slaveof").startswith("Deleted 1 line.")
    assert game.run("ops", f"conf {node} set dir /") == "Error: the lab needs dir as it is"


@pytest.mark.end_to_end
def test_only_listed_files_can_be_removed(game):
    node = game.incident.old
    game.run(node, "SAVE")
    for path in ("../data/dump.rdb", "redis.conf"):
        assert game.run("ops", f"rm {node} {path}").startswith(f"Error: {node} has no file")
    assert game.run("ops", f"rm {node} *.rdb") == "removed dump.rdb"
    assert game.run("ops", f"ls {node}") == "(no files)"


def test_every_host_command_names_an_unknown_node_or_a_lost_machine(game):
    node = game.incident.old
    game.hosts.lose(node)
    with_node = [x.usage for x in console.COMMANDS if {"NAME", "NODE"} & {*x.usage.split()}]
    assert len(with_node) == 12
    for usage in with_node:
        line = usage.replace("NODE", "NAME").replace("...", " value")
        assert "available: " in game.run("ops", line.replace("NAME", "nobody"))
        if not usage.startswith("dns"):  # it doesn't need the machine
            assert "No route to host" in game.run("ops", line.replace("NAME", node))


@pytest.mark.end_to_end
def test_verdict_lists_the_changes_that_no_check_knows(game):
    node = game.incident.old
    game.run(node, "CONFIG SET slowlog-max-len 1")
    game.run("ops", f"conf {node} set tcp-keepalive 0")
    game.run(node, "SAVE")
    game.run("ops", f"rm {node} dump.rdb")
    repair(game)
    assert "note  Deleted on" in game.check()
    assert "settings and files without judging them" in str(game.verdict)
    assert game.verdict.changes == (
        f'slowlog-max-len is "1" instead of "128" in {node}.',
        f'tcp-keepalive is "0" instead of "300" in {node}\'s file.',
        'reconnect-on-readonly is "yes" instead of "no" in shop and shop\'s file.',
        f"Deleted on {node}: dump.rdb.",
    )


def test_clue_with_a_bad_pattern_is_named():
    with pytest.raises(ValueError, match=r"the clue `log shop` at ops has a bad pattern '\('"):
        Clue("ops", "log shop", "(", "It is unbalanced.")


@given(st.lists(st.sampled_from(["conf", "set", "DNS", "give", "up", "rm"]) | st.text()))
def test_any_line_is_a_command_or_an_error(words):
    try:
        command, arguments = console.parse(" ".join(words))
    except HostError as error:
        assert str(error).startswith(("usage: ", "no command "))  # noqa: PT017
    else:
        assert len(arguments) == sum(part.isupper() for part in command.usage.split())


@pytest.mark.end_to_end
@pytest.mark.parametrize(("seconds", "clock", "costs"), [(60, "1:00", 0), (61, "1:01", 1)])
def test_stopped_shop_is_reported_although_no_request_fails(game, seconds, clock, costs):
    game.closed_seconds = seconds - 2  # simulating all of them would take longer
    game.run("ops", "stop shop")
    game.run_for(2)
    repair(game)
    game.check()
    assert game.verdict.is_won
    assert f"The shop was stopped for {clock}," in game.debrief.summary
    assert game.verdict.costs == (f"You kept the shop stopped for {seconds} seconds.",) * costs
