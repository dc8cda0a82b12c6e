"""The shell functions that the guide installs and the runbooks load."""

from tests.conventions.source_files import ROOT

FUNCTIONS = "".join(
    path.read_text(encoding="utf-8")
    for path in sorted(ROOT.glob("book/redis-functions*.sh"), key=lambda path: len(path.name))
)
