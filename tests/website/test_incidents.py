"""A visitor plays an incident to its debrief, and can open all the others."""

import pytest

from redislab.incidents import incidents
from tests.tiers import sweep
from tests.waiting import until

pytestmark = [pytest.mark.site, pytest.mark.browser, pytest.mark.usefixtures("labs")]

PHONE = (390, 800)
LAB_SECONDS = 90


def click(reader, selector):
    element = reader.browser.find_element("css selector", selector)
    reader.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", element)
    element.click()


def wait_for_text(reader, selector, text):
    script = f"return document.querySelector({selector!r})?.textContent.includes({text!r})"
    reader.wait(script, LAB_SECONDS)


def wait_for_game(reader, name):
    reader.wait("return document.querySelector('#incident-page[data-state=running]')", LAB_SECONDS)
    wait_for_text(reader, ".incident-game .rl-title", incidents()[name].title)


def enter(reader, line):
    reader.browser.find_element("css selector", ".rl-cli input").send_keys(f"{line}\n")
    wait_for_text(reader, ".rl-transcript", line)


def test_play_an_incident_to_its_debrief(reader):
    reader.open("book/incidents.html#readonly", PHONE)
    wait_for_game(reader, "readonly")
    check_game_is_saved_like_other_work(reader)
    wait_for_text(reader, ".rl-incident-clock", "20:00left, paused")
    click(reader, '[aria-label="log of shop"]')
    wait_for_text(reader, ".rl-transcript", "ReadOnlyError")
    enter(reader, "conf shop set reconnect-on-readonly yes")
    reader.browser.find_element("css selector", ".rl-cli input").send_keys("rest\tsh\t\n")
    wait_for_text(reader, ".rl-transcript", "ops> restart shop")
    click(reader, '[data-control="run 10 s"]')
    wait_for_text(reader, ".rl-call-banner", "ends the game")
    click(reader, '[data-control="check"]')

    wait_for_text(reader, ".rl-call-headline", "Resolved. Your repair passed the drills.")
    assert not reader.run("return document.querySelector('[data-control=check]').checkVisibility()")
    wait_for_text(reader, ".rl-incident-evidence", "You looked here at 0:00.")
    wait_for_text(reader, ".rl-clock", "paused")
    wait_for_text(reader, '[data-incident="readonly"]', "✓ resolved")
    links = reader.run(
        "return [...document.querySelectorAll('.rl-incident-debrief a')].map((a) => a.href)"
    )
    incident = incidents()["readonly"]
    lesson = f"{reader.address}/{incident.lesson}.html"
    assert links == [lesson, *(report.url for report in incident.reports)]
    click(reader, '.rl-incident-timeline [data-kind="command"]')
    wait_for_text(reader, ".rl-call-banner", "requests fail")
    assert reader.run("return document.documentElement.scrollWidth") <= PHONE[0]
    assert reader.browser_errors() == []

    reader.browser.get("about:blank")
    reader.browser.get(f"{reader.address}/book/incidents.html")
    wait_for_text(reader, '[data-incident="readonly"]', "✓ resolved")


def check_game_is_saved_like_other_work(reader):
    """Play, resume in another tab, and start the book over, which leaves a new game open."""
    browser = reader.browser
    briefing = "return document.querySelector('.rl-incident-briefing').textContent"
    saved = "return [...redislabGames.all().values()].map(({commands}) => commands.length)"
    with_seed, address, first_tab = (
        reader.run(briefing),
        browser.current_url,
        browser.current_window_handle,
    )
    assert reader.run(saved) == []
    enter(reader, "status")
    until(lambda: reader.run(saved) == [1], "the game is saved")
    assert reader.run("return dispatchEvent(new Event('beforeunload', {cancelable: true}))")

    browser.switch_to.new_window("tab")
    browser.get(address)
    wait_for_text(reader, ".incident-offer", "Resume the game")
    click(reader, ".incident-offer button")
    wait_for_game(reader, "readonly")
    wait_for_text(reader, ".rl-transcript", "status")
    assert reader.run(briefing) == with_seed
    enter(reader, "hint")
    until(lambda: reader.run(saved) == [2], "the game that goes on has replaced the earlier one")
    reader.run(
        "window.confirm = () => true;"
        "document.querySelector('.lab-progress button:last-of-type').click()"
    )
    until(lambda: reader.run(saved) == [], "the book has started over")
    browser.close()

    browser.switch_to.window(first_tab)
    wait_for_text(reader, ".incident-status", "no saved game")
    click(reader, ".incident-offer button")
    wait_for_game(reader, "readonly")
    assert reader.run("return document.querySelector('.rl-transcript').textContent") == ""
    assert reader.run(saved) == []


@pytest.mark.exhaustive
@pytest.mark.timeout(900)
def test_every_incident_opens_and_has_a_debrief(reader):
    reader.open("book/incidents.html")
    for name in incidents():
        reader.run("location.hash = arguments[0]", name)
        wait_for_game(reader, name)
        click(reader, '[data-control="give up"]')
        click(reader, ".rl-confirm button")
        wait_for_text(reader, ".rl-call-headline", "You handed over the pager.")
        assert reader.run("return document.querySelectorAll('.redislab-view').length") == 1
        assert reader.run("return document.querySelector('.rl-incident-evidence li')"), name
    assert "✓" not in reader.run("return document.querySelector('.incident-list').textContent")
    assert reader.browser_errors() == []


@pytest.mark.parametrize("edition", sweep(["", "zh/"], always=["zh/"]))
def test_help_and_hints_are_readable_on_a_small_phone(reader, edition):
    def boxes(selector):
        return [each.rect for each in reader.browser.find_elements("css selector", selector)]

    reader.open(f"{edition}book/incidents.html#readonly", (360, 740))
    reader.wait("return document.querySelector('#incident-page[data-state=running]')", LAB_SECONDS)
    for line in ("hint", "hint", "hint", "help"):
        enter(reader, line)
    assert boxes(".rl-transcript code")
    assert "`" not in reader.run("return document.querySelector('.rl-transcript').textContent")
    (log,), (expand,) = boxes(".rl-transcript"), boxes(".rl-cli-expand")
    assert expand["y"] >= log["y"] + log["height"] - 1
    assert max(each["x"] for each in boxes(".rl-cli-meaning")) < log["x"] + 30
