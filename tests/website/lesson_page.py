"""Page object for a lesson's cells. It uses only standard WebDriver, so any browser works."""

from tests.waiting import until

# The timeout for a running cell to finish.
RUN_SECONDS = 300

# JavaScript that defines the globals `cells` and `button` for the other scripts.
HELPERS_SCRIPT = """
window.cells = [...document.querySelectorAll('.bd-article .cell:has(.lab-cell-bar, .lab-source)')];
window.button = (cell, words) => [...cell.querySelectorAll('.lab-cell-bar button')]
  .find((one) => one.textContent === words && !one.hidden);
"""

READ_CELLS_SCRIPT = """
return cells.map((cell) => {
  const text = (selector) => cell.querySelector(selector)?.textContent ?? '';
  const stale = cell.querySelector('.lab-stale');
  const code = [...cell.querySelectorAll('.cell_input .highlight:not([hidden]) > pre, .cm-line')];
  return {
    code: cell.querySelector('.lab-source')?.dataset.code
      ?? code.map((one) => one.textContent).join('\\n').replace(/\\n$/, ''),
    hidden: cell.matches('.lab-hidden-code'),
    standalone: cell.matches('.tag_standalone'),
    outcome: cell.querySelector('.lab-feedback')?.dataset.outcome ?? '',
    answer: cell.matches('.lab-answer'),
    solution: cell.matches('.tag_hide-cell'),
    error: text('.lab-error'),
    report: text('.lab-report'),
    needs_machine: text('.lab-needs-machine'),
    stale: stale.hidden ? '' : stale.textContent,
    status: text('.lab-cell-bar span'),
    html: [...cell.querySelectorAll('.cell_output > :not(.lab-cover)')]
      .map((one) => one.outerHTML).join(''),
    text: [...cell.querySelectorAll('.cell_output pre')].map((one) => one.textContent).join(''),
  };
});
"""


class LessonPage:
    """The lesson that a browser has open. Cells are numbered from 0, hidden ones included."""

    def __init__(self, browser):
        self.browser = browser
        self.run = browser.execute_script
        self.wait("return document.querySelector('.lab-cell-bar')")
        self.wait("return !document.documentElement.dataset.drawing")
        self.run(HELPERS_SCRIPT)

    def wait(self, script, *arguments, seconds=60):
        """Poll a JavaScript snippet until it returns a true value, and return that value."""
        return until(lambda: self.run(script, *arguments), script, seconds)

    def reload(self):
        self.browser.refresh()
        return LessonPage(self.browser)

    def cells(self):
        """Return what a reader sees of each cell."""
        return self.run(READ_CELLS_SCRIPT)

    def find(self, code):
        """Return the number of the first cell whose code contains this text."""
        return next(index for index, cell in enumerate(self.cells()) if code in cell["code"])

    def first_answer_index(self):
        return next(index for index, cell in enumerate(self.cells()) if cell["answer"])

    def run_label(self, cell):
        """Return the label of the button that runs a cell."""
        is_answer = self.run("return cells[arguments[0]].matches('.lab-answer')", cell)
        return "Check" if is_answer else "Run"

    def press(self, cell, label):
        """Press a cell's button, and agree if it asks."""
        self.run(
            "window.confirm = () => true;"
            "const found = button(cells[arguments[0]], arguments[1]);"
            "found.scrollIntoView({block: 'center', behavior: 'instant'}); found.click()",
            cell,
            label,
        )

    def run_cell(self, cell):
        """Press Run or Check, wait until it is done, and return the cell."""
        self.press(cell, self.run_label(cell))
        return self.finish(cell)

    def finish(self, cell):
        """Wait until a cell has stopped running, and return what it shows."""
        script = "return button(cells[arguments[0]], arguments[1])"
        self.wait(script, cell, self.run_label(cell), seconds=RUN_SECONDS)
        return self.cells()[cell]

    def add_comment(self, cell):
        self.edit(cell, f"{self.cells()[cell]['code']}\n# a comment")

    def edit(self, cell, code):
        """Replace the code of a cell in its editor, as pasting does."""
        self.run(
            "const cell = cells[arguments[0]];"
            "cell.closest('details')?.setAttribute('open', '');"
            "(button(cell, 'Edit') ?? button(cell, 'Write your answer'))?.click()",
            cell,
        )
        editor = self.wait("return cells[arguments[0]].querySelector('.cm-content')", cell)
        self.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", editor)
        editor.send_keys("\ue009a")  # Ctrl+A
        self.run(
            "const clipboardData = new DataTransfer();"
            "clipboardData.setData('text/plain', arguments[1]);"
            "arguments[0].dispatchEvent(new ClipboardEvent('paste', {clipboardData}))",
            editor,
            code,
        )
