"""Execute a submitted exercise sheet's statements, with replacements for Jupyter features.

IPython is never used, so a grade does not depend on whether it is installed. Anything that the
grader cannot provide (a missing package, the output of a shell command) becomes an `Unavailable`,
which is harmless until a result depends on it.
"""

import __future__

import ast
import builtins
import inspect
import re
import sys
from collections.abc import Iterable
from pathlib import Path
from types import ModuleType
from typing import Any, NoReturn

from redislab.i18n import tr, trc
from redislab.sheets.bridge.messages import describe_missing
from redislab.sheets.disclosure import disclose


class UnavailableError(Exception):
    """A result depends on something that the grader does not have."""


class Unavailable:
    """A placeholder that accepts any call or attribute, and raises when used as a value.

    Args:
        feature: A description of the missing thing, such as "the package seaborn".
    """

    def __init__(self, feature: str) -> None:
        self._what = feature

    def fail(self, *_: Any) -> NoReturn:
        """Raise UnavailableError."""
        raise UnavailableError(describe_missing(self._what))

    def __getattr__(self, name: str) -> Any:
        if name == "__all__":
            return []
        if name.startswith("__"):
            raise AttributeError(name)
        return self

    def __call__(self, *_: Any, **__: Any) -> Unavailable:
        """Do nothing."""
        return self

    __getitem__ = __setitem__ = __enter__ = __call__

    def __exit__(self, *_: object) -> None:
        pass

    def __format__(self, _: str) -> str:
        return str(self)

    def __repr__(self) -> str:
        return f"<{self._what} is not available>"


for _name in (
    "bool",
    "iter",
    "len",
    "int",
    "float",
    "index",
    "round",
    "neg",
    "lt",
    "le",
    "gt",
    "ge",
):
    setattr(Unavailable, f"__{_name}__", Unavailable.fail)
for _name in ("add", "sub", "mul", "truediv", "floordiv", "mod", "pow"):
    setattr(Unavailable, f"__{_name}__", Unavailable.fail)
    setattr(Unavailable, f"__r{_name}__", Unavailable.fail)


class Interpreter:
    """The `__main__` module of a notebook, and the object that its `get_ipython()` returns.

    Args:
        statements: All statements that will be run.

    Attributes:
        names: The notebook's globals.
    """

    def __init__(self, statements: Iterable[ast.stmt]) -> None:
        self._optional = {name for each in statements for name in _imported_in_try(each)}
        self._flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
        self._loop: Any = None
        sys.modules["__main__"] = module = ModuleType("__main__")
        self.names = vars(module)
        self.names["__builtins__"] = vars(builtins) | {
            "__import__": self._import,
            "display": Unavailable(trc("missing feature", "a display")),
            "get_ipython": lambda: self,
        }

    def run(self, statement: ast.stmt) -> None:
        """Execute a statement; raises whatever it raises."""
        module = ast.Module([statement], type_ignores=[])
        code = compile(module, "<cell>", "exec", self._flags, dont_inherit=True)
        self._flags |= code.co_flags & __future__.annotations.compiler_flag
        result = eval(code, self.names)  # noqa: S307 - running the notebook is the purpose
        if code.co_flags & inspect.CO_COROUTINE:
            import asyncio

            self._loop = self._loop or asyncio.new_event_loop()
            self._loop.run_until_complete(result)

    def system(self, command: str) -> Unavailable:
        """Skip a shell command."""
        return Unavailable(tr("the output of a shell command"))

    getoutput = system

    def run_line_magic(self, name: str, line: str) -> Unavailable:
        """Run `%redis`, which can change a lab, and skip any other magic."""
        if name == "redis":
            from redislab.labs.prompt.magic import find_lab, run_command

            run_command(find_lab(self.names), self._expanded(line))
        return Unavailable(tr("the result of %{magic}", magic=name))

    def run_cell_magic(self, name: str, line: str, body: str) -> None:
        """Run `%%redis` and `%%writefile`, whose effects an answer can use, and skip the others."""
        line = self._expanded(line)
        if name == "redis":
            from redislab.labs.prompt.magic import find_lab, run_session

            list(run_session(find_lab(self.names), line.strip(), body))
        elif name in {"writefile", "file"}:
            *options, path = line.split()
            mode = "a" if {"-a", "--append"} & set(options) else "w"
            with Path(path.strip("'\"")).open(mode, encoding="utf-8") as file:
                file.write(body.removesuffix("\n") + "\n")

    def _expanded(self, line: str) -> str:
        """Replace `$name` and `{name}` by the variable's value, as IPython does in a magic."""
        return re.sub(
            r"\$(\w+)|\{(\w+)\}", lambda use: str(self.names.get(use[1] or use[2], use[0])), line
        )

    def _import(self, name: str, *args: Any, **kwargs: Any) -> Any:
        """Import a module for the notebook, with a placeholder for a missing package."""
        members = (args[2] if len(args) > 2 else kwargs.get("fromlist")) or ("",)
        if any(f"{name}.{each}".startswith("redislab.sheets.edition") for each in members):
            disclose("the module that solves the questions")
        package = name.partition(".")[0]
        if package == "IPython":
            return _IPython(self)
        try:
            return builtins.__import__(name, *args, **kwargs)
        except ModuleNotFoundError as missing:
            if package in self._optional:
                raise
            return Unavailable(tr("the package {name}", name=missing.name or name))


class _IPython(Unavailable):
    """A stub for the IPython package that provides only `get_ipython`."""

    def __init__(self, interpreter: Interpreter) -> None:
        super().__init__(tr("the package {name}", name="IPython"))
        self.get_ipython = lambda: interpreter


def _imported_in_try(statement: ast.stmt) -> set[str]:
    """Return the packages whose absence the notebook handles by itself."""
    found = set()
    for block in ast.walk(statement):
        for node in block.body if isinstance(block, ast.Try) else ():
            if isinstance(node, ast.Import):
                found |= {each.name.partition(".")[0] for each in node.names}
            elif isinstance(node, ast.ImportFrom):
                found.add((node.module or "").partition(".")[0])
    return found
