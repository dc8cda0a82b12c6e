"""The values that a view's controls accept, and the changes that they report."""

import pytest

from redislab.views.core.controls import Control, Panel


@pytest.mark.parametrize(("raw", "value"), [(-1, 0), (0, 0), (3.0, 3), (9, 9), (10, 9)])
def test_number_is_clamped_to_its_bounds(raw, value):
    assert repr(Control("number", "n", minimum=0, maximum=9).accept(raw)) == repr(value)


@pytest.mark.parametrize(
    ("kind", "raw"), [("number", 1.5), ("number", True), ("check", 1), ("text", 1), ("choice", "c")]
)
def test_rejected_value_is_replaced_in_the_readers_field(kind, raw):
    panel, changes = Panel([[Control(kind, "x", options="ab")]]), []
    panel.listen(changes.append)
    with pytest.raises(ValueError, match="x cannot be"):
        panel.handle_command({"type": "set", "control": "x", "value": raw})
    assert changes == [{"type": "control", "control": "x", "value": "a"}]


def test_field_acts_only_when_its_value_changes():
    calls, changes = [], []
    field = Control("number", "n", lambda: calls.append(field.value), value=1, maximum=9)
    panel = Panel([[field]])
    panel.listen(changes.append)
    for value in (1, 9, 10):
        panel.handle_command({"type": "set", "control": "n", "value": value})
    assert (calls, [each["value"] for each in changes]) == ([9], [9, 9])


@pytest.mark.parametrize(("options", "value"), [([2, 0], 0), ([3, 2], 3), ([], None)])
def test_selection_survives_new_options_if_it_is_among_them(options, value):
    control = Control("choice", "c", options=[1, 0], value=0)
    control.set_options(options)
    assert control.value == value


def test_bound_of_zero_reaches_the_front_end():
    plain = Control("number", "n", value=0, minimum=0).to_plain()
    assert plain == {"name": "n", "kind": "number", "label": "n", "value": 0, "least": 0}
