"""Test helpers that hand out an instructor's sheet and mark it, without the commands."""

from redislab.sheets.grader.own_marks import mark_own
from redislab.sheets.handout import notebooks
from redislab.sheets.roster.classlist import Student
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.sheet import sheet_for
from redislab.sheets.submissions import submission
from redislab.sheets.submissions.records import Task


def handed_out(own):
    return notebooks.for_student(own, sheet_for(own, student="4711", seed="abc"))


def marks_of(own, notebook):
    """Return each question's mark, and why it is held."""
    path = own.path.with_name("in.ipynb")
    path.write_text(notebooks.dumps(notebook), "utf-8")
    task = Task(submission.read(path), Student("4711"), "abc", own=own)
    return [(each.mark, each.doubt) for each in mark_own(own, task, Limits())]
