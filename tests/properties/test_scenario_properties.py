"""Saved lab runs and fault schedules round-trip, and any JSON gives one or a `ValueError`."""

import json
from dataclasses import fields

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab.chaos.schedule import ClusterSetup, Schedule, Setup
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.kinds import DATACLASS_ARGUMENTS, LAB_KIND_BY_NAME, WORLD_OPTION_TYPES
from redislab.labs.scenarios.scenario import Scenario
from tests.properties.strategies import any_input

pytestmark = pytest.mark.filterwarnings(r"ignore:.*has no option.*\(ignored\)")

EDGE_CASE_VALUES = [
    *(None, True, 0, -1, 3, 1e9, 1e308, 10**9, 10**400, float("nan"), float("inf")),
    *("", "redis-1", "\ud800", "\0", "a\nb", [], [[]], ["redis-1"], {}, {"a": {}}, {"packed": "?"}),
]
json_values = st.sampled_from(EDGE_CASE_VALUES) | st.recursive(
    st.none() | st.integers() | st.floats() | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=3), inner),
    max_leaves=4,
)
action_times = st.floats(0, 1000)


@st.composite
def fault_actions(draw, nodes):
    node, at = st.sampled_from(nodes), action_times
    action = (
        st.builds(Action, at, st.sampled_from(["kill", "pause", "resume"]), node)
        | st.builds(Action, at, st.just("restart"), node, wipe=st.booleans())
        | st.builds(Action, at, st.just("power_off"), node, kept=st.none() | st.floats(0, 1))
        | st.builds(Action, at, st.just("drift"), node, rate=st.floats(0.5, 2))
        | st.builds(Action, at, st.just("jump"), node, seconds=st.floats(-100, 100))
        | st.builds(Action, at, st.just("heal"))
    )
    return tuple(sorted(draw(st.lists(action, min_size=1, max_size=4)), key=lambda each: each.at))


@st.composite
def scenarios(draw):
    kind = LAB_KIND_BY_NAME[draw(st.sampled_from(sorted(LAB_KIND_BY_NAME)))]
    config = st.dictionaries(st.sampled_from(["masterauth", "save"]), st.text(max_size=8))
    setup = draw(st.fixed_dictionaries({}, optional={"config": config}))
    actions = draw(fault_actions(kind.nodes(kind.default_arguments())))
    seed = draw(st.integers(-(2**63), 2**63))
    return Scenario(seed, actions[-1].at + draw(action_times), setup, actions, kind.name)


@st.composite
def schedules(draw):
    setup = draw(st.sampled_from([Setup(), ClusterSetup(), Setup(lab="stack", proxies=2)]))
    actions = draw(fault_actions(setup.nodes))
    return Schedule(
        draw(st.integers(0, 2**32)), actions[-1].at + draw(action_times), setup, actions
    )


def setup_names(original):
    """Return the names of the settings that a scenario's or schedule's setup can have."""
    if isinstance(original, Schedule):
        return [each.name for each in fields(original.setup)]
    return [
        *LAB_KIND_BY_NAME[original.lab].default_arguments(),
        *DATACLASS_ARGUMENTS,
        *WORLD_OPTION_TYPES,
    ]


def check_rejected_or_round_trips(reader, text):
    """Check that the text is rejected with a short error, or round-trips and renders as code."""
    try:
        read = reader.from_json(text)
    except ValueError as error:
        assert type(error) is ValueError  # noqa: PT017 - only if it is refused
        assert 0 < len(str(error)) < 1000  # noqa: PT017
        return
    assert reader.from_json(read.to_json()).to_json() == read.to_json()
    assert "lab = " in read.code()


@pytest.mark.end_to_end
@given(scenarios() | schedules())
def test_json_round_trips(original):
    assert type(original).from_json(original.to_json()) == original


@pytest.mark.end_to_end
@given(scenarios() | schedules(), st.data())
def test_any_value_in_any_field_is_read_or_refused(original, data):
    document = json.loads(original.to_json())
    action = document["actions"][0]
    allowed = (
        original.setup.allowed_actions
        if isinstance(original, Schedule)
        else LAB_KIND_BY_NAME[original.lab].supported_actions
    )
    action["do"] = data.draw(st.sampled_from([action["do"], *allowed]))
    places = [
        *((document, name) for name in document),
        *((document["setup"], name) for name in setup_names(original)),
        *((action, each.name) for each in fields(Action)),
    ]
    holder, name = places[data.draw(st.integers(0, len(places) - 1))]
    holder[name] = data.draw(json_values)
    check_rejected_or_round_trips(type(original), json.dumps(document))


@pytest.mark.parametrize(
    "original",
    [
        *(Scenario(lab=name) for name in LAB_KIND_BY_NAME),
        *(Schedule(1, 1.0, setup) for setup in (Setup(), ClusterSetup())),
    ],
    ids=[*LAB_KIND_BY_NAME, "schedule", "cluster schedule"],
)
def test_every_awkward_value_in_every_setting_is_read_or_refused(original):
    document = json.loads(original.to_json())
    for value in EDGE_CASE_VALUES:
        for name in document:
            check_rejected_or_round_trips(type(original), json.dumps(document | {name: value}))
        for name in setup_names(original):
            check_rejected_or_round_trips(
                type(original), json.dumps(document | {"setup": document["setup"] | {name: value}})
            )


@pytest.mark.end_to_end
@given(st.data())
def test_any_bytes_are_read_or_refused(data):
    original = data.draw(scenarios() | schedules())
    check_rejected_or_round_trips(
        type(original), data.draw(any_input(st.just(original.to_json().encode())))
    )
