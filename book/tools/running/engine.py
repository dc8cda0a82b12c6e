"""Custom papermill engine that runs the lessons' notebooks.

It differs from the default engine in two ways. A kernel's working directory and environment are
arguments rather than process state, so several notebooks can run in parallel threads. And anything
that ends a run early is recorded as an error of the running cell: papermill writes nothing when a
cell hangs or its kernel dies, but the page should show the earlier outputs and the failing cell.

With a `ForkServer`, the kernel is forked instead of started from scratch.
"""

import logging
import sys
import threading
from collections.abc import Mapping
from pathlib import Path
from typing import Any, cast

from jupyter_client.connect import KernelConnectionInfo
from jupyter_client.provisioning.local_provisioner import LocalProvisioner
from jupyter_core.utils import ensure_event_loop
from nbclient.exceptions import CellTimeoutError, DeadKernelError
from nbformat.v4 import new_output
from papermill.clientwrap import PapermillNotebookClient
from papermill.engines import Engine, papermill_engines

from book.tools.running.kernels import ForkServer

ENGINE_NAME = "redislab"


class LessonEngine(Engine):  # type: ignore[misc]
    """Runs a notebook's cells until one fails, hangs or kills the kernel."""

    @classmethod
    def execute_managed_notebook(
        cls,
        nb_man: Any,
        kernel_name: str,
        *,
        folder: Path,
        variables: Mapping[str, str],
        start_timeout: float,
        execution_timeout: float,
        fork_server: ForkServer | None = None,
        niceness: int = 0,
        **_: Any,
    ) -> None:
        """Run the notebook of `nb_man` in `folder`, with `variables` as the environment."""
        client = PapermillNotebookClient(
            nb_man,
            timeout=execution_timeout,
            startup_timeout=start_timeout,
            kernel_name=kernel_name,
            log=logging.getLogger("papermill"),
        )
        if fork_server:
            manager = client.create_kernel_manager()
            manager.provisioner = _ForkProvisioner(kernel_spec=manager.kernel_spec, parent=manager)
            manager.provisioner.server = fork_server
            manager.provisioner.niceness = niceness
        try:
            client.execute(cwd=str(folder), env=dict(variables))
        except CellTimeoutError:
            message = f"the cell timed out after {execution_timeout} s"
            _record_cell_error(nb_man.nb, "TimeoutError", message)
        except DeadKernelError:
            _record_cell_error(
                nb_man.nb, "DeadKernelError", "the notebook's process ended while the cell ran"
            )
        except RuntimeError as problem:
            _record_cell_error(nb_man.nb, "RuntimeError", str(problem))  # the kernel did not start
        finally:
            # Jupyter creates an event loop for each thread and never closes it.
            if threading.current_thread() is not threading.main_thread():
                ensure_event_loop().close()


class _ForkProvisioner(LocalProvisioner):
    """Gets a kernel from the fork server, or starts an ordinary one if that is not possible."""

    server: ForkServer
    niceness: int

    async def launch_kernel(self, cmd: list[str], **kwargs: Any) -> KernelConnectionInfo:
        """Start the kernel, and return how to connect to it."""
        is_ours = cmd[:3] == [sys.executable, "-m", "ipykernel_launcher"]
        kernel = (
            self.server.fork(cmd[3:], kwargs["cwd"], kwargs["env"], self.niceness)
            if is_ours
            else None
        )
        if kernel is None:
            return await super().launch_kernel(cmd, **kwargs)
        self.process, self.pid, self.pgid = cast("Any", (kernel, kernel.pid, kernel.pid))
        return self.connection_info


papermill_engines.register(ENGINE_NAME, LessonEngine)
# Silence papermill's log, because the run's result already reports errors.
logging.getLogger("papermill").addHandler(logging.NullHandler())


def _record_cell_error(notebook: Any, name: str, message: str) -> None:
    """Add an error output to the last cell that started, or to the first if none did."""
    code = [cell for cell in notebook.cells if cell.cell_type == "code"]
    started = [cell for cell in code if cell.metadata.get("papermill", {}).get("start_time")]
    cell = started[-1] if started else code[0]
    error = new_output("error", ename=name, evalue=message, traceback=[])  # type: ignore[no-untyped-call]
    # Replace the error that a hanging cell got when it was interrupted.
    cell.outputs = [output for output in cell.outputs if output.output_type != "error"] + [error]
