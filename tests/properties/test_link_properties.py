"""Links round-trip, and any text, damage or content gives a link or a `LinkError`."""

import json
from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from redislab.views.core.link_limits import SECONDS_MAX, LinkError
from redislab.views.core.links import Link
from tests.properties.test_scenario_properties import json_values
from tests.views.link_samples import STORED, packed

fragments = st.sampled_from([each["link"] for each in STORED])
times = st.floats(0, SECONDS_MAX).map(lambda time: round(time, 6))


def containers(value):
    """Return the lists and objects in JSON data that are not empty."""
    if not isinstance(value, dict | list) or not value:
        return []
    inner = value.values() if isinstance(value, dict) else value
    return [value, *(found for each in inner for found in containers(each))]


@given(fragments, times, st.lists(st.text(), min_size=1, max_size=4))
def test_link_round_trips(fragment, time, featured):
    link = replace(Link.parse(fragment), time=time, controls={"featured": featured})
    assert Link.parse(link.fragment()) == link
    assert link.fragment()[-1].isalnum()


@given(st.text() | st.text().map("v1-2.5-{}".format) | st.binary().map(packed))
def test_arbitrary_text_is_refused(text):
    with pytest.raises(LinkError):
        Link.parse(text)


@given(fragments, st.data())
def test_truncated_link_is_called_incomplete(fragment, data):
    with pytest.raises(LinkError, match="incomplete"):
        Link.parse(fragment[: data.draw(st.integers(len("v1-"), len(fragment) - 1))])


@given(fragments, st.data())
def test_changed_character_never_opens_another_run(fragment, data):
    at = data.draw(st.integers(0, len(fragment) - 1))
    changed = fragment[:at] + data.draw(st.text("Aa0-_.%# é", max_size=2)) + fragment[at + 1 :]
    with suppress(LinkError):
        assert Link.parse(changed).run == Link.parse(fragment).run


@settings(max_examples=max(100, settings().max_examples))
@given(fragments, json_values, st.data())
def test_any_value_anywhere_gives_a_link_or_a_link_error(fragment, value, data):
    content = json.loads(json.dumps(vars(Link.parse(fragment))))
    part = data.draw(st.sampled_from(containers(content)))
    part[data.draw(st.sampled_from(list(part) if isinstance(part, dict) else range(len(part))))] = (
        value
    )
    try:
        link = Link.parse(packed(content))
    except LinkError as error:
        message = str(error)
    else:
        message = ""
        assert Link.parse(link.fragment()) == link
    assert len(message) < 400
