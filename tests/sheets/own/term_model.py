"""The rules of the instructors' page for the quiz of `test_term.py`, without any of our code."""

from collections import defaultdict

HELD = "held"
WORK = {
    "short": {"x": "x = 1", "why": "Too little."},
    "long": {"x": "x = 2", "why": '=SUM(1;2), "really"\n+ 为什么'},
    "silent": {"x": "x = 2"},
}


class Term:
    """What an instructor can see. A file is a student and the name of their work."""

    def __init__(self):
        self.files = set()
        self.upload_numbers = defaultdict(int)  # the highest of each file; 0 if it came by email
        self.overrides = {}  # by student: "total", "question", "late", or the work that gets 1
        self.words = {}
        self.cells = {}
        self.edition = "first"

    def receive(self, student, work, number):
        self.files.add((student, work))
        self.upload_numbers[student, work] = max(number, self.upload_numbers[student, work])

    def merge(self, other):
        for file, number in other.upload_numbers.items():
            self.upload_numbers[file] = max(number, self.upload_numbers[file])
        self.files |= other.files

    def may_be_last(self, student):
        numbers = {work: self.upload_numbers[x, work] for x, work in self.files if x == student}
        return {work for work in numbers if numbers[work] in {0, max(numbers.values())}}

    def earned(self, student, work):
        points = 3 if work == "short" or self.edition == "corrected" else 0
        if self.overrides.get(student) == "question":
            points = 2
        if work == "silent" or self.edition == "cut":
            return points
        if (student, work) not in self.words:
            return HELD
        return points + self.words[student, work]

    def grade(self, student):
        """Return the points as text, HELD, or "" if there is nothing to grade."""
        versions, override = self.may_be_last(student), self.overrides.get(student)
        if override == "total":
            return "3"
        if versions == {override}:
            return "1"
        if not versions:
            return "2" if override == "question" else ""
        points, *others = {self.earned(student, work) for work in versions}
        if others or points == HELD:
            return HELD
        return str(max(0, points - 1) if override == "late" else points)

    def expected(self, student, options):
        """Return what the table of grades shows, and the student's cell after the import."""
        grade, cell = self.grade(student), self.cells.get(student, "")
        if grade == "" and "--missing-zero" in options and cell in {"", "0"}:
            return "0", "0"
        if grade in {"", HELD}:
            return grade, cell
        if cell in {"", "Needs Grading"} or (cell.isdigit() and "--replace-grades" in options):
            return grade, grade
        return grade, cell
