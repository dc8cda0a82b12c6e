"""Run pytest on test functions that were defined in a notebook, or in the cells of a page.

pytest explains a failed `assert` only in a file that it has imported, so the functions' source goes
into a temporary file, which sees the notebook's other names as they are at that moment.
"""

import inspect
import io
import linecache
import os
import re
import shlex
import sys
import textwrap
import traceback
from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import chdir, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from types import FrameType, FunctionType, ModuleType
from typing import Any

import pytest

from redislab.i18n import tr
from redislab.testing.options import FOLDER_VARIABLE

_TEST_MODULE = "test_cell"
_NAMES_MODULE = "_redislab_notebook"
_COLUMNS = 78
# A browser has no file descriptors to capture, and the notebook's own plugins are not wanted.
_SETTINGS = """\
[pytest]
addopts = -q -rN --capture=sys --import-mode=importlib --color=no -p redislab.testing
    -p no:cacheprovider -p no:faulthandler -p no:debugging
console_output_style = classic
# From inside redis-py, whenever its asyncio cluster client connects.
filterwarnings =
    ignore:'asyncio.iscoroutinefunction' is deprecated:DeprecationWarning:redis.asyncio.connection
"""
_ENVIRONMENT = {
    "COLUMNS": str(_COLUMNS),
    "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    **dict.fromkeys(("PYTEST_ADDOPTS", "PYTEST_PLUGINS", "PYTEST_CURRENT_TEST")),
    **dict.fromkeys(("CI", "BUILD_NUMBER")),  # they change how pytest explains a failure
}
_DURATION = re.compile(r" in \d+\.\d+s( \(\d+:\d\d:\d\d\))?(?=[ =]*\Z)")
_ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+")
_CLIENT_DUMP = re.compile(r"[ :]*<redis\..*")  # MasterNotFoundError lists every Sentinel's settings


@dataclass(frozen=True, repr=False)
class PytestRun:
    """The result of `run_pytest`. It displays as pytest's output.

    Attributes:
        output: What pytest printed, without durations and temporary paths.
        passed: The names of the tests that passed.
        failed: The error message of each test that failed or had an error, by the test's name.
        located: The same messages, each after the notebook's function and line that it came from.
        failed_in: The name of that function, for each of these tests.
    """

    output: str
    passed: tuple[str, ...]
    failed: Mapping[str, str]
    located: Mapping[str, str] = field(default_factory=dict)
    failed_in: Mapping[str, str] = field(default_factory=dict)

    def __repr__(self) -> str:
        return self.output


def run_pytest(*arguments: FunctionType | str) -> PytestRun:
    """Run pytest, with redislab's fixtures, on test functions from a notebook's cells.

    A test sees the notebook's current functions and fixtures, so you can fix your code and run the
    same test again. Tracebacks show only your own lines.

    Args:
        arguments: Test functions, and strings with options, such as `"--redislab-seeds=20"`.

    Raises:
        TypeError: There is no test function, or an argument is something else.
        ValueError: A function's name doesn't begin with "test", or its source is unavailable.
    """
    tests = [each for each in arguments if not isinstance(each, str)]
    options = [word for each in arguments if isinstance(each, str) for word in shlex.split(each)]
    if not tests:
        raise TypeError("pass a test function, as in `run_pytest(test_failover)`")
    source = "\n\n".join([f"from {_NAMES_MODULE} import *", *map(_source_of, tests)])
    namespace = inspect.unwrap(tests[0]).__globals__
    results, output = _Results(namespace, tests), io.StringIO()
    with TemporaryDirectory() as folder, _isolated(namespace), chdir(folder):
        Path("pytest.ini").write_text(_SETTINGS, encoding="utf-8")
        Path(f"{_TEST_MODULE}.py").write_text(source, encoding="utf-8")
        with redirect_stdout(output), redirect_stderr(output):
            pytest.main(options, plugins=[results])
        text = output.getvalue().replace(f"{Path.cwd()}{os.sep}", "").strip()
    if results.is_interrupted:
        raise KeyboardInterrupt
    text = _DURATION.sub("", text)
    return PytestRun(
        text, tuple(results.passed), results.failed, results.located, results.failed_in
    )


def _source_of(test: object) -> str:
    if not inspect.isfunction(test):
        raise TypeError(f"expected a test function or a string of options, not {test!r}")
    if not test.__name__.startswith("test"):
        raise ValueError(f'pytest would skip {test.__name__}(): its name must begin with "test"')
    try:
        return textwrap.dedent(inspect.getsource(test))
    except OSError:
        raise ValueError(f"the source of {test.__name__}() is unavailable") from None


@contextmanager
def _isolated(namespace: Mapping[str, Any]) -> Iterator[None]:
    """Offer the notebook's names as a module, and leave nothing behind for the next run."""
    names = {
        name: value
        for name, value in namespace.items()
        if not name.startswith(("__", "@")) and not _is_test(name, value)
    }
    module = ModuleType(_NAMES_MODULE)
    vars(module).update(names, __all__=list(names))
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, _NAMES_MODULE, module)
        patch.setattr(sys, "dont_write_bytecode", True)
        patch.setenv(FOLDER_VARIABLE, str(Path.cwd()))
        for name, value in _ENVIRONMENT.items():
            patch.setenv(name, value or "")  # so that it is restored, even if pytest sets it
            if value is None:
                patch.delenv(name)
        try:
            yield
        finally:
            sys.modules.pop(_TEST_MODULE, None)


def _is_test(name: str, value: object) -> bool:
    return name.startswith(("test", "Test")) and (
        inspect.isfunction(value) or inspect.isclass(value)
    )


class _Results:
    """A plugin that collects the outcomes, and shortens tracebacks to the notebook's own lines."""

    def __init__(self, namespace: Mapping[str, Any], tests: Iterable[FunctionType]) -> None:
        self._namespace = namespace
        self._first_lines = {each.__name__: _first_line(each) for each in tests}
        self.located: dict[str, str] = {}
        self.failed_in: dict[str, str] = {}
        self.passed: list[str] = []
        self.failed: dict[str, str] = {}
        self.is_interrupted = False

    def pytest_keyboard_interrupt(self, excinfo: pytest.ExceptionInfo[BaseException]) -> None:
        # pytest raises subclasses for its own reasons, such as an error during collection.
        self.is_interrupted = excinfo.type is KeyboardInterrupt

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.failed:
            message, places = str(report.longrepr), []
            if call.excinfo is not None:
                message = _message_of(call.excinfo.value)
                lines = textwrap.wrap(message, _COLUMNS - len("E   "), max_lines=6)
                places = list(self._own_places(call.excinfo.value))
                own_lines = [f"in {f.f_code.co_name}:\n    {_source_line(f, n)}" for f, n in places]
                report.longrepr = "\n".join([*own_lines, *(f"E   {line}" for line in lines)])
            self.failed.setdefault(item.name, message)
            if isinstance(item, pytest.Function):
                function = places[-1][0].f_code.co_name if places else item.originalname
                place = self._locate(item, function, places)
                self.failed_in.setdefault(item.name, function)
                self.located.setdefault(
                    item.name, tr("{failure}: {detail}", failure=place, detail=message)
                )
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        name = report.nodeid.partition("::")[2]
        if report.failed:  # the verdict over a test's cases comes only now
            self.failed.setdefault(name, report.longreprtext.partition("\n")[0])
            self.located.setdefault(name, self.failed[name])
            self.failed_in.setdefault(name, name.partition("[")[0])
        elif report.passed and report.when == "call":
            self.passed.append(name)

    def _locate(
        self, item: pytest.Function, function: str, places: list[tuple[FrameType, int]]
    ) -> str:
        """Name the innermost function and its line, which is counted as in the cell."""
        in_cell = self._first_lines.get(item.originalname, 1)
        if not places:
            return tr("{function}() in line {line} could not run", function=function, line=in_cell)
        frame, line = places[-1]
        source = _source_line(frame, line)
        if frame.f_globals is not self._namespace:
            line += in_cell - _first_line(item.function)
        return tr(
            "{function}() failed in line {line} (`{source}`)",
            function=function,
            line=line,
            source=source,
        )

    def _own_places(self, error: BaseException) -> Iterator[tuple[FrameType, int]]:
        for frame, line in traceback.walk_tb(error.__traceback__):
            names = frame.f_globals
            is_own = names is self._namespace or names.get("__name__") == _TEST_MODULE
            if is_own and not frame.f_locals.get("__tracebackhide__"):
                yield frame, line


def _first_line(test: FunctionType) -> int:
    return int(inspect.unwrap(test).__code__.co_firstlineno)


def _source_line(frame: FrameType, line: int) -> str:
    return linecache.getline(frame.f_code.co_filename, line).strip()


def _message_of(error: BaseException) -> str:
    """Return the first line of an error's message, without memory addresses."""
    if isinstance(error, pytest.FixtureLookupError):
        return error.msg or f"fixture {error.argname!r} not found"
    text = _ADDRESS.sub("", _CLIENT_DUMP.sub("", str(error).partition("\n")[0]))
    if isinstance(error, AssertionError) and text.startswith("assert "):
        return text
    return f"{type(error).__name__}: {text}".removesuffix(": ")
