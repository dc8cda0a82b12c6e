"""The timelines of lock trials and overload runs fit a phone, also after a reader's edit."""

import pytest

from tests.book.conftest import PHONE_SIZE
from tests.website.lesson_page import LessonPage

pytestmark = pytest.mark.browser

# For each timeline, the texts that leave its frame or cover another text.
MISPLACED_SCRIPT = """
return [...document.querySelectorAll('.lab-timeline')].map((timeline) => {
  const frame = timeline.getBoundingClientRect();
  const texts = [...timeline.querySelectorAll('text')];
  const boxes = texts.map((text) => text.getBoundingClientRect());
  const covers = (a, b) =>
    a !== b && a.left < b.right && b.left < a.right && Math.abs(a.top - b.top) < 10;
  const isMisplaced = (box) => box.left < frame.left
    || box.right > Math.min(frame.right, innerWidth) || boxes.some((other) => covers(box, other));
  return texts.filter((_, at) => isMisplaced(boxes[at])).map((text) => text.textContent);
});
"""


def check_timelines_fit(reader):
    reader.run("document.querySelectorAll('.lab-cover button').forEach((one) => one.click())")
    misplaced = reader.run(MISPLACED_SCRIPT)
    assert misplaced
    assert not any(misplaced)


def test_timelines_of_overload_runs_fit_a_phone(reader):
    reader.open("notebooks/07-caching/stampede.html", size=PHONE_SIZE)
    check_timelines_fit(reader)


@pytest.mark.usefixtures("labs")
def test_timelines_of_locks_fit_a_phone_and_an_edited_cell_draws_the_readers_own(reader):
    reader.open("notebooks/07-caching/locks.html", size=PHONE_SIZE)
    check_timelines_fit(reader)
    page = LessonPage(reader.browser)
    cell = page.find("async def acquire(")
    page.edit(cell, page.cells()[cell]["code"].replace(", px=2000", ""))
    page.run_cell(cell)
    shown = page.run("return cells[arguments[0]].querySelector('.lab-timeline').innerText", cell)
    assert "the workers got stuck" in shown
    assert not any(reader.run(MISPLACED_SCRIPT))
