"""Prepare Pyodide for running cells: the lesson's files, optional packages, and no real sockets.

Only this module and `lua.py` of the worker's Python side need a browser.
"""

import builtins
import gzip
import importlib
import io
import os
import socket
import sys
import sysconfig
from collections.abc import Callable
from importlib.abc import MetaPathFinder
from pathlib import Path
from typing import Any, NoReturn
from zipfile import ZipFile

from book.alive.failures import NeedsMachineError
from redislab.i18n import tr, tr_label

BUNDLE_PATH = "/redislab.zip"
LIBRARY_PATH = "/lib/python314.zip"
UNPACKED_PATH = "/lib/unpacked"


def set_up(folder: str, optional: list[dict[str, Any]], report: Callable[[str], None]) -> None:
    """Set up this interpreter like a notebook kernel that was started in the lesson's folder.

    Args:
        folder: The lesson's folder, such as "notebooks/04-cluster".
        optional: For each optional package, its "title", the "address" of its archive, and the
            top-level "modules" in that.
        report: Callback that shows the reader what the cell is waiting for.
    """
    with ZipFile(BUNDLE_PATH) as bundle:
        bundle.extractall(
            "/", [name for name in bundle.namelist() if name.startswith("notebooks/")]
        )
    # fakeredis's own client opens a data file by its path, which fails inside an archive.
    with ZipFile(LIBRARY_PATH) as library:
        library.extractall(
            UNPACKED_PATH, [name for name in library.namelist() if name.startswith("fakeredis/")]
        )
    sys.path.insert(0, UNPACKED_PATH)
    Path("/", folder).mkdir(parents=True, exist_ok=True)
    os.chdir(Path("/", folder))
    sys.meta_path.insert(0, _OnDemandInstaller(optional, report))
    # Pyodide always reports one CPU, but lessons want the CPU count of the reader's machine.
    os.cpu_count = lambda: int(importlib.import_module("js").navigator.hardwareConcurrency)
    builtins.input = _reject_input
    # Emscripten would open a WebSocket to whatever address the code names.
    for method in ("connect", "connect_ex", "bind", "sendto"):
        setattr(socket.socket, method, _reject_socket_call)


def _reject_input(_prompt: object = "", /) -> NoReturn:
    raise EOFError(tr("a cell on this page cannot ask for input; put the value into the code"))


def _reject_socket_call(*_: object) -> NoReturn:
    raise NeedsMachineError("a browser has no sockets")


class _OnDemandInstaller(MetaPathFinder):
    """Import hook that installs an archive when one of its modules is first imported."""

    def __init__(self, packages: list[dict[str, Any]], report: Callable[[str], None]) -> None:
        self._missing = {module: package for package in packages for module in package["modules"]}
        self._report = report

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if name not in self._missing:
            return
        package = self._missing[name]
        title = tr_label(package["title"])
        self._report(tr("Loading {package}", package=title))
        # Extract the archive, because plotly opens its data files by path.
        try:
            packed = download(package["address"])
        except ConnectionError:
            raise ImportError(
                tr(
                    "{package} could not be loaded; check your connection and run the cell again",
                    package=title,
                )
            ) from None
        with ZipFile(io.BytesIO(gzip.decompress(packed))) as archive:
            archive.extractall(sysconfig.get_path("purelib"))
        # A dependency that two archives share must not fetch the other one.
        for module in package["modules"]:
            self._missing.pop(module, None)
        sys.path_importer_cache.pop(sysconfig.get_path("purelib"), None)
        importlib.invalidate_caches()


def download(address: str) -> bytes:
    """Fetch a file synchronously, which an import or a command requires and a worker allows.

    Raises:
        ConnectionError: The file could not be fetched.
    """
    request = importlib.import_module("js").XMLHttpRequest.new()
    request.open("GET", address, False)
    request.responseType = "arraybuffer"
    try:
        request.send()
    except Exception:
        raise ConnectionError(address) from None
    if request.status != 200:
        raise ConnectionError(address)
    return bytes(request.response.to_py())
