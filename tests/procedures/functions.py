"""The shell functions that the guide installs and the runbooks load."""

from tests.conventions.source_files import ROOT

FUNCTIONS = (ROOT / "book/redis-functions.sh").read_text(encoding="utf-8")
