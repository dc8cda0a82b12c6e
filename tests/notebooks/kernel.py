"""Run a lesson's cells one by one in a Jupyter kernel, in any order, as a reader does."""

import ast
import os
import queue
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from jupyter_client.manager import start_new_kernel

from book.tools.lessons import Lesson
from book.tools.running.execute import CELL_SECONDS_MAX, KERNEL_SECONDS_MAX
from tests.conventions.source_files import ROOT

_LAB_CLOCKS = """{
    id(lab): lab.now
    for lab in __import__("redislab.labs.core.registry", fromlist=["*"]).registered()
    if not getattr(lab, "closed", True) and hasattr(lab, "now")
}"""


@dataclass
class CellRun:
    """What one run of a cell showed.

    Attributes:
        error: The exception's name and message, or "".
        notes: The advice that `explain_errors` displayed.
        text: All other output, as plain text.
        lab_seconds: How far the cell advanced the clock of a lab that is still open.
    """

    error: str = ""
    notes: list[str] = field(default_factory=list)
    text: str = ""
    lab_seconds: float = 0.0


class Kernel:
    """A kernel that knows cells by their IDs, as JupyterLab's does."""

    def __init__(self, client: Any) -> None:
        self._client = client
        self._clocks: dict[int, float] = {}

    def run(self, source: str, cell_id: str | None = None) -> CellRun:
        """Run a cell. Raise TimeoutError if it hangs."""
        run = CellRun()
        for kind, content in self._execute(source, cell_id):
            data = content.get("data", {})
            if kind == "error":
                run.error = f"{content['ename']}: {content['evalue']}"
            elif kind == "display_data" and data.get("text/html", "").startswith('<p role="alert"'):
                run.notes.append(data["text/plain"])
            elif kind in ("stream", "display_data", "execute_result"):
                run.text += content.get("text") or data.get("text/plain", "")
        printed = self._execute(f"print({_LAB_CLOCKS})", silent=True)
        clocks = ast.literal_eval(
            "".join(each["text"] for kind, each in printed if kind == "stream")
        )
        advances = (now - self._clocks.get(lab, 0) for lab, now in clocks.items())
        run.lab_seconds, self._clocks = max(advances, default=0), clocks
        return run

    def _execute(
        self, source: str, cell_id: str | None = None, *, silent: bool = False
    ) -> Iterator[tuple[str, Any]]:
        content = {"code": source, "silent": silent, "allow_stdin": False, "stop_on_error": False}
        request = self._client.session.msg("execute_request", content, metadata={"cellId": cell_id})
        self._client.shell_channel.send(request)
        deadline = time.monotonic() + CELL_SECONDS_MAX / 3
        while True:
            try:
                message = self._client.get_iopub_msg(timeout=max(0, deadline - time.monotonic()))
            except queue.Empty:
                message = None
            if message is None or time.monotonic() > deadline:
                raise TimeoutError(f"this cell doesn't end:\n{source}")
            if message["parent_header"].get("msg_id") == request["header"]["msg_id"]:
                if message["content"].get("execution_state") == "idle":
                    return
                yield message["msg_type"], message["content"]


@contextmanager
def kernel_for(lesson: Lesson, folder: Path) -> Iterator[Kernel]:
    """Start a kernel for a lesson in an empty folder."""
    variables = {
        "JPY_SESSION_NAME": str(lesson.path),
        "IPYTHONDIR": str(folder / "ipython"),
        "PLOTLY_RENDERER": "plotly_mimetype",
        "PYTHONPATH": str(ROOT),
    }
    manager, client = start_new_kernel(
        startup_timeout=KERNEL_SECONDS_MAX, cwd=str(folder), env=os.environ | variables
    )
    try:
        yield Kernel(client)
    finally:
        client.stop_channels()
        manager.shutdown_kernel()
