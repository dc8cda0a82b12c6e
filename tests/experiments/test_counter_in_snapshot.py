"""Reading the durability experiment's counter from an RDB file."""

from redislab import SingleLab
from redislab.experiments.durability import COUNTER_KEY, _counter_in_file

LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"


def test_counter_is_found_after_a_function_library():
    with SingleLab() as lab:
        client = lab.client()
        client.function_load(LIBRARY)
        client.set(COUNTER_KEY, 42)
        client.save()
        assert _counter_in_file(lab._world.files("redis-6379")["dump.rdb"]) == 42
