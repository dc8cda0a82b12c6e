"""`RecordedLab`, which earlier releases had, and whose old member names must keep resolving.

They can't move to `Lab`, where they would capture attributes of users' subclasses, such as `done`.
"""

from redislab.labs.direct import DirectLab
from redislab.labs.lab import Lab
from redislab.labs.proxy.base import ProxyLab


class RecordedLab(Lab):
    """The labs that have scenarios, for `isinstance`. No lab inherits from it."""


RecordedLab.register(DirectLab)  # type: ignore[type-abstract]
RecordedLab.register(ProxyLab)  # type: ignore[type-abstract]
