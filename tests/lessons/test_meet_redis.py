"""The prompts of the first lesson."""

import pytest

from redislab.lessons.measure.meet_redis import expiry_prompt, types_prompt
from tests.views.link_samples import lab_of


@pytest.mark.parametrize("make", [expiry_prompt, types_prompt])
def test_prompt_opens_without_the_clients_of_its_setup(make):
    view = make(1)
    with lab_of(view):
        assert view.recording.frames[0].state["clients"] == 0
