"""`call_and_locate` names the function that an exercise's checker has called."""

import cProfile
import sys

from redislab import SingleLab
from redislab.testing.mistakes import call_and_locate


def double(number):
    return 2 * number


def test_call_is_located_under_a_profiler():
    with SingleLab() as lab, cProfile.Profile():
        profiler = sys.getprofile()
        outcome = call_and_locate(lab, double, 21)
        assert sys.getprofile() is profiler
    assert outcome == (42, f"double() in line {double.__code__.co_firstlineno} returned 42")
