"""Start `jupyter lab`, and drive its front end in a browser."""

import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

import psutil
import pytest

from redislab.worlds.real.ports import free_port
from tests.waiting import TIMEOUT_SCALE, until

OWN_SERVER = (str(Path(sys.executable).parent / "jupyter"), "lab")
# An environment variable that the server's descendants inherit, which identifies them.
MARKER_ENV_VAR = "REDISLAB_TEST_MARK"
NO_NOTIFICATIONS = {"fetchNews": "false", "checkForUpdates": False}  # no pop-up over the page
# It queries each new kernel on a channel of its own, and logs errors if the kernel ends first.
NO_DEBUGGER = {"disabledExtensions": {"@jupyterlab/debugger-extension": True}}


class JupyterLab:
    """A running `jupyter lab` server, with its address and its descendant processes.

    By default, the tests' own JupyterLab serves `folder / "notebooks"`. Another installation passes
    the command that starts its server, the folder to start it in, and its environment.
    """

    def __init__(self, folder, command=OWN_SERVER, root=None, environment=None):
        self.folder = folder
        self.mark = secrets.token_hex(8)
        self.token = secrets.token_hex(16)
        self.port = free_port()
        self.origin = f"http://127.0.0.1:{self.port}"
        files = {
            "settings/@jupyterlab/apputils-extension/notification.jupyterlab-settings": (
                NO_NOTIFICATIONS
            ),
            "config/labconfig/page_config.json": NO_DEBUGGER,
            "config/jupyter_server_config.json": self.server_settings(),
        }
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(json.dumps(content))
        (folder / "home").mkdir()
        with (folder / "log").open("w") as log:
            self.process = subprocess.Popen(
                command,
                cwd=root or folder / "notebooks",
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=self.env(environment),
            )

    def server_settings(self):
        """Return the server's configuration, so that any command can start it."""
        return {
            "ServerApp": {"allow_root": True, "port": self.port, "port_retries": 0},
            "IdentityProvider": {"token": self.token},
            "LabApp": {"open_browser": False, "expose_app_in_browser": True},
        }

    def env(self, environment):
        """Return the server's environment, which keeps its state in private folders."""
        folders = {
            "JUPYTER_CONFIG_DIR": "config",
            "JUPYTER_DATA_DIR": "data",
            "JUPYTER_RUNTIME_DIR": "runtime",
            "JUPYTERLAB_SETTINGS_DIR": "settings",
            "JUPYTERLAB_WORKSPACES_DIR": "workspaces",
        }
        folder_variables = {
            name: str(self.folder / subfolder) for name, subfolder in folders.items()
        }
        return {
            **(environment or {**os.environ, "HOME": str(self.folder / "home")}),
            **folder_variables,
            MARKER_ENV_VAR: self.mark,
            "TMPDIR": str(self.folder),
        }

    def wait_until_it_listens(self, seconds=60):
        deadline = time.monotonic() + seconds * TIMEOUT_SCALE
        while time.monotonic() < deadline and self.process.poll() is None:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", self.port)) == 0:
                    return
            time.sleep(0.1)
        pytest.fail((self.folder / "log").read_text())

    def request(self, method, path):
        """Call the server's REST API, and return the decoded reply."""
        headers = {"Authorization": f"token {self.token}"}
        request = Request(f"{self.origin}/api/{path}", headers=headers, method=method)
        with build_opener(ProxyHandler({})).open(request) as reply:
            return json.loads(reply.read() or "null")

    def shut_down_kernels(self):
        for session in self.request("GET", "sessions"):
            self.request("DELETE", f"sessions/{session['id']}")

    def processes(self, *words):
        """Return the command lines of its running processes that contain all of these words."""
        found = []
        for process in psutil.process_iter():
            try:
                command = " ".join(process.cmdline())
                if process.environ().get(MARKER_ENV_VAR) == self.mark and all(
                    w in command for w in words
                ):
                    found.append(command)
            except psutil.NoSuchProcess, psutil.AccessDenied, psutil.ZombieProcess:
                continue
        return found

    def stop(self):
        """Send SIGTERM, wait for the exit, and return any leftover processes."""
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(30)
        deadline = time.monotonic() + 10 * TIMEOUT_SCALE
        while self.processes() and time.monotonic() < deadline:
            time.sleep(0.1)
        return self.processes()


def external_requests(browser, port):
    """Return what the browser has asked of other servers since the last call, even in vain."""
    messages = [json.loads(each["message"])["message"] for each in browser.get_log("performance")]
    sent = [each["params"] for each in messages if each["method"] == "Network.requestWillBeSent"]
    urls = [each["request"]["url"] for each in sent]
    local = (f"http://127.0.0.1:{port}/", "data:", "blob:", "about:")
    return [url for url in urls if not url.startswith(local)]


class JupyterLabDriver:
    """Drives JupyterLab in a browser, as a reader would."""

    def __init__(self, browser, lab):
        self.browser = browser
        self.lab = lab

    def run(self, script, *arguments):
        """Run a script in the page; `book` is the notebook's widget, `cells` are its cells."""
        return self.browser.execute_script(
            "const book = window.jupyterapp?.shell.currentWidget; "
            f"const cells = book?.content?.widgets ?? []; {script}",
            *arguments,
        )

    def wait(self, script, *arguments, seconds=60):
        """Wait until a script in the page returns a true value, and return that value."""

        def describe():
            self.browser.save_screenshot(str(self.lab.folder / "late.png"))
            return script

        return until(lambda: self.run(script, *arguments), describe, seconds)

    def command(self, name, seconds=120):
        """Run a JupyterLab command and wait for it to finish."""
        self.run(
            "window.done = null; window.jupyterapp.commands.execute(arguments[0])"
            ".then(() => { window.done = 'yes'; }, (e) => { window.done = String(e); })",
            name,
        )
        assert self.wait("return window.done", seconds=seconds) == "yes"

    def open(self, path, min_cells=10):
        """Open a copy of a notebook, and wait for its kernel.

        Also wait until more than `min_cells` cells have loaded. Return the copy's path.
        """
        # Use a fresh copy and workspace. Otherwise JupyterLab restores what another test ran or
        # opened, and logs errors about widgets that no longer exist.
        token = secrets.token_hex(4)
        notebooks = self.lab.folder / "notebooks"
        original, path = path, path.replace(".ipynb", f"-{token}.ipynb")
        shutil.copyfile(notebooks / original, notebooks / path)
        self.load(path, min_cells)
        return path

    def load(self, path, min_cells=0):
        """Open a notebook itself in a new page, and wait for its kernel."""
        workspace_url = f"{self.lab.origin}/lab/workspaces/{secrets.token_hex(4)}"
        self.browser.get(f"{workspace_url}/tree/{path}?token={self.lab.token}")
        self.wait(
            "return cells.length > arguments[1] && book.context.path === arguments[0]"
            " && book.sessionContext.session?.kernel?.status === 'idle'",
            path,
            min_cells,
        )

    def choose(self, text):
        """Select and scroll to the code cell that contains this text; return its index."""
        cell_index = self.run(
            "return cells.findIndex((cell) => cell.model.type === 'code'"
            " && cell.model.sharedModel.source.includes(arguments[0]))",
            text,
        )
        assert cell_index >= 0, text
        return self.select(cell_index)

    def select(self, cell_index):
        """Select and scroll to a cell; return its index."""
        self.run("book.content.activeCellIndex = arguments[0]", cell_index)
        self.run("book.content.scrollToItem(arguments[0], 'start')", cell_index)
        self.wait("return cells[arguments[0]].node.isConnected", cell_index)
        return cell_index

    def end_kernel(self, how):
        """Call the session's "restartKernel" or "shutdown", as the menu does after its dialog."""
        self.run(
            "window.done = null;"
            "book.sessionContext[arguments[0]]().then(() => { window.done = true; })",
            how,
        )
        self.wait("return window.done")
        if how == "restartKernel":
            self.wait("return book.sessionContext.session.kernel.status === 'idle'")
            self.python("None")  # the kernel has now answered JupyterLab's earlier requests

    def cells_with(self, mime_type):
        """Return the indexes of the cells that have an output of this type."""
        return self.run(
            "return cells.flatMap((cell, at) => cell.model.outputs?.toJSON()"
            ".some((one) => one.data?.[arguments[0]]) ? [at] : [])",
            mime_type,
        )

    def visible_text(self, cell_index):
        """Scroll to a cell, and return the text that a reader sees in it."""
        self.select(cell_index)
        return self.run("return cells[arguments[0]].node.innerText", cell_index)

    def within(self, cell_index, selector, match_index=0):
        """Wait for an element in a cell's output, scroll it into view, and return it."""
        script = "return cells[arguments[0]].node.querySelectorAll(arguments[1])[arguments[2]]"
        found = self.wait(script, cell_index, selector, match_index)
        self.run("arguments[0].scrollIntoView({block: 'center'})", found)
        return found

    def button(self, cell_index, name):
        """Return the button with this label in a cell's output."""
        script = (
            "return [...cells[arguments[0]].node.querySelectorAll('button')]"
            ".find((one) => one.textContent.trim() === arguments[1])"
        )
        found = self.wait(script, cell_index, name)
        self.run("arguments[0].scrollIntoView({block: 'center'})", found)
        return found

    def control(self, cell_index, name):
        """Return a view's control by its name, after opening "Explore" if it is hidden there."""
        found = self.within(cell_index, f'[data-control="{name}"]')
        if not found.is_displayed():
            self.within(cell_index, ".rl-more-button").click()
        return self.within(cell_index, f'[data-control="{name}"]')

    def text(self, cell_index, selector):
        """Return the text and the aria-label of an element in a cell's output."""
        return self.run(
            "const one = cells[arguments[0]].node.querySelector(arguments[1]);"
            "return one ? one.textContent + ' ' + (one.getAttribute('aria-label') ?? '') : ''",
            cell_index,
            selector,
        )

    def wait_for_text(self, cell_index, selector, text, seconds=30):
        """Wait until an element in a cell's output has this text in its content or label."""
        until(
            lambda: text in self.text(cell_index, selector),
            lambda: f"{text!r} is not in {self.text(cell_index, selector)!r}",
            seconds,
        )

    def outputs(self):
        """Return [cell index, type, text] for every output."""
        return self.run(
            "return cells.flatMap((cell, at) => cell.model.type !== 'code' ? [] :"
            " [...Array(cell.model.outputs.length).keys()].map((i) =>"
            " cell.model.outputs.get(i)).map((one) => [at, one.type,"
            " String(one.data['text/plain'] ?? one.data['application/vnd.jupyter.error'] ?? '')]))"
        )

    def python(self, expression):
        """Evaluate an expression in the notebook's kernel; return its repr."""
        return self.browser.execute_async_script(
            """
            const [expression, done] = arguments;
            const { kernel } = window.jupyterapp.shell.currentWidget.sessionContext.session;
            kernel.requestExecute({ code: "", silent: true, user_expressions: { it: expression } })
              .done.then(({ content }) => done(content.user_expressions.it.data["text/plain"]));
            """,
            expression,
        )

    def browser_errors(self):
        """Return console errors and external requests."""
        found = [
            entry["message"]
            for entry in self.browser.get_log("browser")
            if entry["level"] == "SEVERE"
        ]
        external = external_requests(self.browser, self.lab.port)
        return found + [f"external request: {url}" for url in external]
