"""The slot state machine, checked against redislab and real Redis nodes."""

from itertools import product

import pytest
import redis

from redislab import ClusterLab
from redislab.cluster.migration import TABLE, SetSlot, SlotState


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_every_form_of_setslot_leads_where_the_table_says(world):
    with ClusterLab(masters=2, replicas=0, world=world) as lab:
        myself, other = lab.id_of("redis-1"), lab.id_of("redis-2")
        lab.kill("redis-2")  # or its pings would take slots back
        words = {
            SetSlot.IMPORTING: ("IMPORTING", other),
            SetSlot.MIGRATING: ("MIGRATING", other),
            SetSlot.STABLE: ("STABLE",),
            SetSlot.NODE_MYSELF: ("NODE", myself),
            SetSlot.NODE_OTHER: ("NODE", other),
        }
        ways = {
            SlotState.OWNED: [],
            SlotState.MIGRATING: [SetSlot.MIGRATING],
            SlotState.ELSEWHERE: [SetSlot.NODE_OTHER],
            SlotState.IMPORTING: [SetSlot.NODE_OTHER, SetSlot.IMPORTING],
        }

        def after(slot, forms):
            for form in forms:
                lab.tell("redis-1", "SETSLOT", slot, *words[form])
            now = lab.ask()
            is_open = any(each == slot for each, _, _ in now.moving())
            if now.owner(slot):
                return SlotState.MIGRATING if is_open else SlotState.OWNED
            return SlotState.IMPORTING if is_open else SlotState.ELSEWHERE

        for slot, (state, form) in enumerate(product(SlotState, SetSlot)):
            assert after(slot, ways[state]) is state
            if form in TABLE[state]:
                assert after(slot, [form]) is TABLE[state][form], (state, form)
            else:
                with pytest.raises(redis.ResponseError, match=f"the owner of hash slot {slot}"):
                    after(slot, [form])
