"""The real trace, whose license and size keep it out of the repository."""

import os

import pytest

from redislab.caching import read_trace
from tests.conventions.source_files import ROOT
from tests.prerequisites import skip_or_fail

# A REDISLAB_ prefix would invalidate cached lesson runs.
TRACE_ENV_VAR = "TESTS_WEB07_TRACE"
DEFAULT_TRACE = ROOT.parent / "shared" / "traces" / "web07.trace.xz"
# By headissue GmbH, Jens Wilke, under CC BY 4.0.
TRACE_URL = (
    "https://github.com/ben-manes/caffeine/raw/700ca90d1307980fc32945bb73a475f2763c9c23/simulator"
    "/src/main/resources/com/github/benmanes/caffeine/cache/simulator/parser/cache2k/web07.trace.xz"
)


@pytest.fixture(scope="session")
def web07():
    named = os.environ.get(TRACE_ENV_VAR)
    if not (named or DEFAULT_TRACE.exists()):
        advice = f"download {TRACE_URL} and set {TRACE_ENV_VAR} to its path"
        skip_or_fail(f"there is no trace at {DEFAULT_TRACE}: {advice}", "trace")
    return read_trace(named or DEFAULT_TRACE)
