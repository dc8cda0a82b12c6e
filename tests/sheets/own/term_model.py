"""The rules of the instructors' page for the quiz of `test_term.py`, without any of our code.

1. A final grade needs the last thing that the student handed in.
2. A decision holds until the instructor takes it back.
3. Every change is shown.

`Term.grades` has the first two rules, and `Term.changes` the third.
"""

from collections import defaultdict
from itertools import product
from typing import NamedTuple

HELD = "held"
CLASS = "all"
WORK = {
    "short": {"x": "x = 1", "why": "Too little."},
    "long": {"x": "x = 2", "why": '=SUM(1;2), "really"\n+ 为什么'},
    "silent": {"x": "x = 2"},
}


class Row(NamedTuple):
    """An override. It sets the "total", sets the first "question", or has points to "add"."""

    action: str
    points: int
    work: str = ""  # that of the file that it names


class Term:
    """What an instructor can see. A file is a student and the name of its content."""

    def __init__(self):
        self.files, self.dropped = set(), set()
        self.attempts = defaultdict(set)  # those that each file came in; 0 is an email
        self.untimed = set()  # students with a Moodle file that came after a later upload
        self.worksheet = {}  # by student: the number and the status of the last attempt on Moodle
        self.tables = defaultdict(dict)  # each has a row by student, or for the class
        self.words = {}
        self.cells = {}
        self.edition = "first"
        self.missing_zero = {False}  # `cp -R` may leave the choice of either copy
        self.once_dropped = set()  # the files that any run has found dropped
        self.final = {}  # the final grades of the last run

    def receive(self, file, attempt):
        student, _ = file
        last, _ = self.worksheet.get(student, (0, ""))
        if 0 < attempt < last and attempt not in self.attempts[file]:
            self.untimed.add(student)
        self.files.add(file)
        self.attempts[file].add(attempt)

    def choose(self, options):
        if "--missing-zero" in options or "--no-missing-zero" in options:
            self.missing_zero = {"--missing-zero" in options}

    def copy_hand_ins(self, other):
        self._receive_all(other)
        self.dropped |= other.dropped
        self.once_dropped |= other.once_dropped
        self.missing_zero |= other.missing_zero

    def _receive_all(self, other):
        for file, attempts in other.attempts.items():
            self.attempts[file] |= attempts
        self.files |= other.files
        self.untimed |= other.untimed

    @property
    def named(self):
        """The files that rows name."""
        return {(x, row.work) for rows in self.tables.values() for x, row in rows.items()}

    def merge(self, other):
        self._receive_all(other)
        # Moving a file back is a decision too, and so is a row that names it.
        self.dropped |= other.dropped - self.once_dropped - self.named
        self.words = other.words | self.words
        for name, rows in other.tables.items():
            self.tables[f"their {name}"] = dict(rows)

    def grades(self, student):
        """Return the points as text, HELD, or "" for no grade; several if the rules allow each."""
        found = set()
        for versions in self._last_versions(student):
            found |= self._with_overrides(student, versions)
        return found

    def _last_versions(self, student):
        """Yield each set of works that may be taken as the last. HELD is one that we don't have."""
        counted = {work for x, work in self.files - self.dropped if x == student}
        number = {work: max(self.attempts[student, work]) for work in counted}
        notebooks = counted & WORK.keys()
        newest = max((number[work] for work in notebooks), default=0)
        versions = {work for work in notebooks if number[work] in {0, newest}}
        received = {n for (x, _), numbers in self.attempts.items() if x == student for n in numbers}
        last, status = self.worksheet.get(student, (0, "submitted"))
        is_ours = not last or last in received or status == "removed"
        if status != "submitted" or not is_ours:
            yield {HELD}
            # A row that names the file is how an instructor accepts a draft or a removed file.
            named = {self._answers(row.work) for row in self._rows(student) if row.work}
            is_accepted = is_ours and notebooks and {*map(self._answers, versions)} <= named
            if status != "submitted" and (is_accepted or not counted):
                yield versions
            return
        later = {number[work] for work in counted - notebooks if number[work] > newest}
        with_notebook = {n for work in WORK for n in self.attempts[student, work]}
        # A zero beside a damaged notebook may be held, even if that is from an earlier attempt.
        has_zero = any(self._earned(student, work, None) == 0 for work in versions)
        is_doubtful = has_zero and any(work.startswith("damaged") for work in counted)
        if later or is_doubtful or student in self.untimed:
            yield {HELD}
        # An email may be later still, and a PDF may have lost its notebook to the instructor.
        if later <= with_notebook or any(0 in self.attempts[student, x] for x in notebooks):
            yield versions

    def _with_overrides(self, student, versions):
        # A row for the class needs a notebook, so that it gives no points to an absent student.
        has_notebook = any((student, work) in self.files - self.dropped for work in WORK)
        own, shared = self._rows(student), self._rows(CLASS) if has_notebook else []
        answers = {self._answers(work) for work in versions}
        own = [row for row in own if not row.work or answers == {self._answers(row.work)}]
        if not versions and all(row.action == "add" for row in own):
            return {""} | ({HELD} if _is_conflict(own) else set())
        # Whether a student's row is an exception to the class's, or contradicts it, is open.
        replaced = {row.action for row in own} - {"add"}
        rows = [*own, *(row for row in shared if row.action not in replaced)]
        found = {HELD} if _is_conflict([*own, *shared]) else set()
        return found if _is_conflict(rows) else found | {self._points(student, versions, rows)}

    def _rows(self, student):
        return [rows[student] for rows in self.tables.values() if student in rows]

    def _answers(self, work):
        return WORK[work]["x"] if self.edition == "cut" and work in WORK else work

    def _points(self, student, versions, rows):
        given = {row.action: row.points for row in rows}
        if "total" in given:
            points = given["total"]
        else:
            earned = {self._earned(student, work, given.get("question")) for work in versions}
            points, *others = earned or {given["question"]}
            if others or points == HELD:
                return HELD
        for change in sorted((row.points for row in rows if row.action == "add"), reverse=True):
            points = max(0, min(points + change, self.maximum))
        return str(points)

    def _earned(self, student, work, points):
        if work == HELD:
            return HELD
        if points is None:
            points = 3 if work == "short" or self.edition == "corrected" else 0
        if work == "silent" or self.edition == "cut":
            return points
        if (student, work) not in self.words:
            return HELD
        return points + self.words[student, work]

    @property
    def maximum(self):
        return 3 if self.edition == "cut" else 5

    def expected(self, student, options):
        """Return what the table of grades may show, each with the cell after the import."""
        cases = product(self.grades(student), self.missing_zero)
        return {self._imported(student, grade, zero, options) for grade, zero in cases}

    def _imported(self, student, grade, missing_zero, options):
        cell = self.cells.get(student, "")
        if grade == "" and missing_zero and cell in {"", "0"}:
            return "0", "0"
        if grade in {"", HELD}:
            return grade, cell
        if cell in {"", "Needs Grading"} or (cell.isdigit() and "--replace-grades" in options):
            return grade, grade
        return grade, cell

    def changes(self, found):
        """Yield each student, old grade and new grade that a run with these results must show."""
        for student, (grade, _) in found.items():
            if self.final.get(student, grade) != grade:
                yield student, self.final[student], grade

    def replacements(self, found):
        """Yield the same for the numbers in the gradebook that an import would replace."""
        for student, (_, cell) in found.items():
            if (old := self.cells.get(student, "")).isdigit() and old != cell:
                yield student, old, cell

    def needs_attention(self, found):
        """Return whether a run has changed a grade, holds one, or can't import one."""
        is_open = any(grade not in {"", cell} for grade, cell in found.values())
        return is_open or any(self.changes(found)) or any(self.replacements(found))

    def remember(self, found):
        self.once_dropped |= self.dropped
        self.final = {student: grade for student, (grade, _) in found.items() if grade.isdigit()}


def _is_conflict(rows):
    """Return whether rows of different tables set other points, or repeat a penalty or a bonus."""
    added = [row.points for row in rows if row.action == "add"]
    given = {(row.action, row.points) for row in rows if row.action != "add"}
    return len(set(added)) < len(added) or len(dict(given)) < len(given)
