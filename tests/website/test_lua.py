"""Lua scripts on the built site: in cells, checks, sheets, prompts and replays, online or not."""

import json

import pytest
from selenium.webdriver.common.keys import Keys

from redislab.views.core.channel import Channel
from redislab.views.lessons.failover_demo import record_failover
from redislab.views.resume import resume_recording
from tests.waiting import TIMEOUT_SCALE, until
from tests.website.lesson_page import LessonPage
from tests.website.sheet_page import SHEET_PAGE, SheetPage
from tests.website.test_offline import disconnect
from tests.website.test_sheets import make_sheet
from tests.website.visitor import HOW_TO_RUN_PAGE, LAB_TIMEOUT_SECONDS, WELCOME_PAGE, Visitor

pytestmark = [pytest.mark.site, pytest.mark.browser, pytest.mark.timeout(600)]

LESSON = "notebooks/04-cluster/slots-and-redirection.html"
NEW_CLIENT = "from redislab import SingleLab\nlab = SingleLab()\nclient = lab.client()\n"
USE_LOCK = NEW_CLIENT + "with client.lock('a'): print('held', client.exists('a'), end=' ')\n"
USE_LOCK += "print('then', client.exists('a'))"
# Each script is killed after a while, so this starts the next one until the reader presses Stop.
ENDLESS_SCRIPTS = NEW_CLIENT + "print('looping')\n"
ENDLESS_SCRIPTS += "while True: client.pipeline().eval('while true do end', 0).execute(False)"

# Resumes a recording as `page.mjs` does, and returns the prompt's transcript after one command.
RESUME_SCRIPT = """
const [recording, node, line, done] = arguments;
(async () => {
  const page = await redislabLabs.load(await redislabLabs.whatThereIs());
  page.ask({ do: "open", view: "replay", recording, time: 1e6 }, (news) => {
    if (news.type === "failed") done(news.text);
    else if (news.message.type === "cli") done(JSON.stringify(news.message));
    else if (news.message.type === "open") {
      page.ask({ do: "tell", view: "replay", message: { type: "cli", node, line } });
    }
  });
})();
"""


def enter(visitor, line, expected):
    """Type a command at the running lab's prompt, and wait for its reply."""
    prompt = visitor.wait("return document.querySelector('.lab-living .rl-cli input')")
    visitor.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", prompt)
    prompt.send_keys(line, Keys.ENTER)
    visitor.wait_for_text(expected, ".lab-living .rl-cli")


def recording_with_a_script():
    """Return a failover recording in which a script sets a key, and the name of the master."""
    failover = record_failover()
    view = resume_recording(failover, failover.frames[failover.meta["open"]].time)
    with view.watch.lab as lab:
        master = lab.find().name
        entry = "redis.call('xadd', 'stream', 6 * 7, 'a', 1)"  # the first stream imports fakeredis
        line = f"EVAL \"redis.call('set', 'answer', 'is ' .. {entry})\" 0"
        Channel(view, lambda _: None).take({"type": "cli", "node": master, "line": line})
        view.pass_time(1)
        return view.recording.to_json(), master


def test_a_prompt_downloads_lua_for_its_first_script_and_a_replay_runs_scripts(
    nginx, chromium, labs
):
    interpreter = f"alive/{labs['files']['lua']}"
    visitor = Visitor(chromium, nginx.address())
    visitor.go(LESSON)
    visitor.take_over()
    enter(visitor, "PING", "PONG")
    assert interpreter not in nginx.downloads()
    enter(visitor, "EVAL \"return _VERSION .. ' \\xff'\" 0", '"Lua 5.1 \\xff"')
    assert interpreter in nginx.downloads()

    recording, master = recording_with_a_script()
    assert json.loads(recording)["kind"] == "failover"
    visitor.go(WELCOME_PAGE)
    chromium.set_script_timeout(LAB_TIMEOUT_SECONDS * TIMEOUT_SCALE)
    assert "is 42" in chromium.execute_async_script(RESUME_SCRIPT, recording, master, "GET answer")
    assert [path for path in nginx.downloads() if path.startswith("alive/more-")] == []
    assert visitor.browser_errors() == []


def test_the_kept_book_runs_and_stops_scripts_offline(nginx, chromium, labs, tmp_path):
    nginx.shorten(HOW_TO_RUN_PAGE, LESSON, SHEET_PAGE)
    visitor = Visitor(chromium, nginx.address())
    visitor.save_for_offline()
    disconnect(visitor, nginx)
    visitor.go(LESSON)
    page = LessonPage(chromium)
    cell = page.first_answer_index()
    page.edit(cell, USE_LOCK)
    shown = page.run_cell(cell)
    assert "held 1 then 0" in shown["text"], shown
    page.edit(cell, ENDLESS_SCRIPTS)
    page.press(cell, "Check")
    until(lambda: "looping" in page.cells()[cell]["text"], lambda: str(page.cells()[cell]), 120)
    page.press(cell, "Stop")
    assert page.finish(cell)["error"] == "You stopped this cell."

    sheet = SheetPage(chromium, nginx.address(), tmp_path / "downloads")
    sheet.open_sheet(make_sheet(tmp_path, "1"))
    answer = sheet.answer_cell("request")
    sheet.write(answer, USE_LOCK)
    assert "held 1 then 0" in sheet.execute(answer)
