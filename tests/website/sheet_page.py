"""Page object for the exercise sheet page, which drives it as a student would."""

import json

from selenium.webdriver.common.keys import Keys

from tests.waiting import until
from tests.website.visitor import Visitor

SHEET_PAGE = "book/solve-a-sheet.html"
# The timeout for running cells to finish.
RUN_SECONDS = 120

PASTE_SCRIPT = """
const clipboardData = new DataTransfer();
clipboardData.setData('text/plain', arguments[1]);
arguments[0].dispatchEvent(new ClipboardEvent('paste', {clipboardData}));
"""

DROP_FILE_SCRIPT = """
const dataTransfer = new DataTransfer();
dataTransfer.items.add(new File([arguments[1]], arguments[0]));
document.querySelector('article h1')
  .dispatchEvent(new DragEvent('drop', {dataTransfer, bubbles: true, cancelable: true}));
"""


class SheetPage(Visitor):
    """The exercise sheet page, in a browser that saves downloads to a folder."""

    def __init__(self, browser, address, downloads):
        super().__init__(browser, address)
        self._downloads = downloads
        behavior = {"behavior": "allow", "downloadPath": str(downloads)}
        browser.execute_cdp_cmd("Browser.setDownloadBehavior", behavior)
        self.open(SHEET_PAGE)
        self._wait_for_page()

    def reload(self):
        self.browser.refresh()
        self._wait_for_page()

    def find(self, selector, within=None):
        script = "return (arguments[1] ?? document).querySelector(arguments[0])"
        return until(lambda: self.run(script, selector, within), f"there is no {selector}", 60)

    def count(self, selector):
        return self.run("return document.querySelectorAll(arguments[0]).length", selector)

    def choose(self, path):
        """Select a file in the file input, without waiting for the result."""
        self.find("#sheet-page input[type=file]").send_keys(str(path))

    def drop(self, path):
        """Drag and drop a file onto the page."""
        self.run(DROP_FILE_SCRIPT, path.name, path.read_text(encoding="utf-8"))

    def open_sheet(self, path):
        self.choose(path)
        self.wait_for_text(path.name, ".sheet-name")

    def answer_cell(self, question):
        return self.find(f".sheet-answer[data-question={question}]")

    def code(self, cell):
        """Return the code in a cell's editor."""
        lines = "[...arguments[0].querySelectorAll('.cm-line')].map((line) => line.textContent)"
        return "\n".join(self.run(f"return {lines}", self._editor(cell)))

    def write(self, cell, code):
        """Replace the code of a cell. It is pasted, because the editor indents what is typed."""
        editor = self._editor(cell)
        editor.send_keys(Keys.CONTROL, "a")
        self.run(PASTE_SCRIPT, editor, code)

    def finish(self):
        """Wait until no cell is running."""
        self.wait("return !findButton('Stop')", RUN_SECONDS)

    def execute(self, cell):
        """Run a cell, and return its output and errors."""
        self.press("Run", cell)
        self.finish()
        parts = "[...arguments[0].querySelectorAll('.lab-report, .cell_output')]"
        return "".join(self.run(f"return {parts}.map((one) => one.textContent)", cell))

    def answer(self, question, code):
        """Answer a question, and return the output of its check."""
        cell = self.answer_cell(question)
        self.write(cell, code)
        output = self.execute(cell)
        return self.verdict(question) or output or self._status_texts()

    def verdict(self, question):
        """Return the report and output of a question's check."""
        check = f".sheet-check[data-question={question}]"
        return self.text(f"{check} .lab-report") + self.text(f"{check} .cell_output")

    def add_scratch(self, question):
        """Add a scratch cell above an answer, and return it."""
        cell = self.answer_cell(question)
        self.press("Add a scratch cell", cell)
        return self.run("return arguments[0].previousElementSibling", cell)

    def check_all(self):
        """Press "Check all", and return each question's state."""
        self.press("Check all")
        self.finish()
        items = "[...document.querySelectorAll('.sheet-summary li')]"
        return dict(self.run(f"return {items}.map((item) => item.textContent.split(': '))"))

    def download(self, name, folder):
        """Download the open sheet, expect this file name, and move the file into a folder."""
        self.press("Download")
        path = self._downloads / name
        until(
            lambda: list(self._downloads.iterdir()) == [path] and path.stat().st_size,
            lambda: f"{name} is not among {list(self._downloads.iterdir())}",
        )
        folder.mkdir(exist_ok=True)
        return path.rename(folder / name)

    def storage(self):
        """Return the browser's local and session storage as JSON."""
        return json.dumps(self.run("return {...localStorage, ...sessionStorage}"))

    def _editor(self, cell):
        editor = self.find(".cm-content", cell)
        self.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", editor)
        return editor

    def _wait_for_page(self):
        self.wait("return document.querySelector('.sheet-start')")
