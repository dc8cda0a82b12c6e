"""A page stands still from its first paint, its links land, and its opening lab fits a phone."""

import re
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from selenium.webdriver import ActionChains, Keys

from book.tools.lessons import lessons
from tests.book.conftest import LAPTOP_SIZE, ROOT, Reader, start_chromium
from tests.tiers import sweep
from tests.waiting import until
from tests.website.other_browsers import start_firefox, start_webkit
from tests.website.visitor import WELCOME_PAGE, Visitor

pytestmark = [pytest.mark.site, pytest.mark.browser, pytest.mark.usefixtures("labs")]

LESSONS = [f"{lesson.name}.html" for lesson in lessons(ROOT)]
LESSON = "notebooks/03-sentinel/automatic-failover.html"
TALL_PICTURES_LESSON = "notebooks/03-sentinel/how-sentinels-agree.html"
CI_PAGES = [WELCOME_PAGE, LESSON, "notebooks/07-caching/test-your-code.html"]
SHORT_PHONE_SIZE = (390, 664)
BROWSERS = {"chromium": start_chromium, "firefox": start_firefox, "webkit": start_webkit}
SLOW_LINE = {"offline": False, "latency": 60, "downloadThroughput": 1e6, "uploadThroughput": 1e6}
IS_DRAWN = "return document.readyState === 'complete' && !document.documentElement.dataset.drawing"

# Add up all layout shifts, and note each view's height in the first frame that shows any of it.
WATCH_SCRIPT = """
addEventListener('redislab:drawn', ({target, detail}) => { target.player = detail.view.player; });
window.shifts = [];
new PerformanceObserver((list) => shifts.push(...list.getEntries().map(
  ({value, sources}) => [value, sources.map(({node}) => node?.className)])))
  .observe({type: 'layout-shift', buffered: true});
window.firstHeights = new Map();
(function watch() {
  for (const view of document.querySelectorAll('.redislab-view')) {
    const isShown = [...view.children].some((x) => x.checkVisibility({opacityProperty: true}));
    if (isShown && !firstHeights.has(view)) firstHeights.set(view, view.offsetHeight);
  }
  requestAnimationFrame(watch);
})();
"""

# Go to each picture, since some are drawn or played only when they are in sight.
SCROLL_SCRIPT = """
for (const picture of document.querySelectorAll('.redislab-view, .lab-chart')) {
  picture.scrollIntoView({block: 'center', behavior: 'instant'});
  await new Promise(requestAnimationFrame);
}
scrollTo({top: 0, behavior: 'instant'});
// Unless the page sees this position, it takes the next one for a scroll up, and shows its header.
await new Promise(requestAnimationFrame);
"""

IS_SEEN = """
const isSeen = (part) => {
  const {left, right, top, bottom} = part.getBoundingClientRect();
  return [top + 2, bottom - 2].every((y) =>
    part.contains(document.elementFromPoint((left + right) / 2, y)));
};
"""

# Return the parts of the opening lab that are cut off or covered at any of 21 moments of its run.
# In a lesson, what is below the picture may need scrolling, except for an application's charts.
# Those must also fit below the site's header, which returns when the reader scrolls up.
UNSEEN_PARTS_SCRIPT = """
const view = document.querySelector('.redislab-view:not([data-act][hidden] *)');
const find = (selector) => [...view.querySelectorAll(selector)]
  .find((x) => x.checkVisibility({visibilityProperty: true}));
const slider = find('.rl-slider');
const unseen = new Set();
for (let step = 0; step <= 20; step += 1) {
  const first = find('.rl-stage > *');
  const picture = find('.rl-net') ?? find('.rl-stage > :is(svg, .rl-timeline, .rl-talk)');
  const top = first.getBoundingClientRect().top - (view.matches('.rl-kind-application') ? 64 : 0);
  if (arguments[0]) scrollBy({top, behavior: 'instant'});
  const others = ['.rl-caption', '.rl-play', '.rl-primary', '.rl-next-step', '.rl-next-act'];
  others.push('.rl-kind-application .rl-chart', '.rl-kind-failover .rl-net-legend');
  for (const part of [first, picture, ...others.map(find)]) {
    if (part && !isSeen(part)) unseen.add(`${part.tagName}.${part.classList}`);
  }
  if (!slider) break;
  slider.value = slider.max * (step + 1) / 20;
  slider.dispatchEvent(new Event('input', {bubbles: true}));
}
return [...unseen];
"""

# Scroll to the lower edge of each picture that has a caption and a player, also behind predictions.
# Return the kind of each view, and whether its caption and its play button are still in sight.
LOWER_EDGES_SCRIPT = """
document.querySelectorAll('.lab-cover button').forEach((one) => one.click());
const results = [];
for (const view of document.querySelectorAll('.redislab-view')) {
  const selectors = ['.rl-stage > :is(.rl-net, svg, .rl-timeline)', '.rl-caption', '.rl-play'];
  const [picture, ...parts] = selectors.map((selector) => view.querySelector(selector));
  if (![picture, ...parts].every((part) => part?.checkVisibility())) continue;
  scrollBy({top: picture.getBoundingClientRect().bottom - innerHeight + 50, behavior: 'instant'});
  results.push([view.className, parts.every(isSeen)]);
}
return results;
"""

# Seek through the opening lab. Return the parts whose height changes, and the messages' labels
# that cover a node's label.
STORY_SCRIPT = """
const view = document.querySelector('.redislab-view:not([data-act][hidden] *)');
const all = (selector) => [...view.querySelectorAll(selector)];
const box = (part) => part.getBoundingClientRect();
const overlap = (a, b) => a.left < b.right && b.left < a.right
  && a.top < b.bottom - 2 && b.top < a.bottom - 2;
const heights = all('.rl-stage > *, .rl-cli').map((part) => [part, box(part).height]);
const {player} = view;
const moments = player.story.flatMap(({from, to}) => [from, to]);
const {motion, zero} = player;
for (let time = zero; motion.at && time < zero + player.seconds; time = motion.advance(time, 0.1)) {
  if (motion.at(time).some(({message}) => message.label)) moments.push(time - zero);
}
const [resized, covering] = [new Set(), new Set()];
player.pause();
for (const seconds of moments) {
  player.seekTime(seconds);
  for (const label of all('.rl-net-message text:not(:empty)')) {
    const covers = all('.rl-net-backing').some((each) => overlap(box(label), box(each)));
    if (covers) covering.add(label.textContent);
  }
  for (const [part, height] of heights) {
    if (Math.abs(box(part).height - height) > 1) resized.add(part.classList[0] ?? part.tagName);
  }
}
return {resized: [...resized], covering: [...covering]};
"""

# Return the outputs that have only short words and no columns, and still scroll sideways.
OVERFLOWING_SENTENCES_SCRIPT = r"""
return [...document.querySelectorAll('.output.stream pre')]
  .filter((each) => each.scrollWidth > each.clientWidth + 1)
  .map((each) => each.textContent).filter((text) => !/ {2}|\S{30}/.test(text));
"""

DROP_DOWNS_SCRIPT = """
return [...document.querySelectorAll('.rl-featured select')]
  .map((each) => each.closest('[data-control]').dataset.control);
"""
NODE_AND_AMOUNT_FIELDS = {"node", "chosen", "traffic"}  # other choices are labeled buttons

LOOK_SCRIPT = """
const shown = (selector) => [...document.querySelectorAll(selector)]
  .filter((each) => each.checkVisibility({opacityProperty: true})).length;
return {
  background: getComputedStyle(document.body).backgroundColor,
  logos: shown('.logo__image'),
  question: shown('.lab-question') > 0,
  answer: shown('.redislab-view table') > 0,
  text: shown('.lab-start') > 0,
};
"""

# How far a section is from where a link should put it.
MISS_SCRIPT = """
const before = scrollY;
document.getElementById(arguments[0]).scrollIntoView({behavior: 'instant'});
return Math.abs(scrollY - before);
"""


@pytest.mark.browser(full=True, newcomer=True)  # it has to see every frame
@pytest.mark.parametrize("page", sweep([WELCOME_PAGE, *LESSONS], always=CI_PAGES))
def test_page_stands_still_on_a_slow_line_and_its_opening_lab_fits_a_phone(site, reader, page):
    command = reader.browser.execute_cdp_cmd
    command("Page.addScriptToEvaluateOnNewDocument", {"source": WATCH_SCRIPT})
    command("Network.emulateNetworkConditions", SLOW_LINE)
    for size in (LAPTOP_SIZE, SHORT_PHONE_SIZE):
        reader.browser.get("about:blank")
        command("Network.clearBrowserCache", {})
        reader.open(page, size)
        heights = reader.run("return [...firstHeights].map(([x, was]) => [was, x.offsetHeight])")
        assert heights
        assert [first for first, _ in heights] == [final for _, final in heights], size
        reader.run(SCROLL_SCRIPT)
        shifts = reader.run("return shifts")
        assert sum(value for value, _ in shifts) < 0.1, (size, shifts)
    assert set(reader.run(DROP_DOWNS_SCRIPT)) <= NODE_AND_AMOUNT_FIELDS
    may_scroll = page != WELCOME_PAGE
    assert reader.run(IS_SEEN + UNSEEN_PARTS_SCRIPT, may_scroll) == []
    assert reader.run(STORY_SCRIPT) == {"resized": [], "covering": []}
    assert reader.run(OVERFLOWING_SENTENCES_SCRIPT) == []
    reader.run("document.querySelector('[data-opening] .rl-more-button')?.click()")
    assert reader.run(IS_SEEN + UNSEEN_PARTS_SCRIPT, may_scroll) == []
    assert reader.run(STORY_SCRIPT) == {"resized": [], "covering": []}
    if page == LESSON:
        check_phone_navigation(reader)
        reader.run("document.querySelector('.rl-story > button').click()")
        box = "return document.querySelector(arguments[0]).getBoundingClientRect()"
        assert reader.run(box, ".rl-story > ol")["top"] >= reader.run(box, ".rl-cli")["bottom"]
    if page == WELCOME_PAGE:
        reader.run("document.querySelector('.rl-next-act').click()")
        reader.run("for (const _ of [1, 2]) await new Promise(requestAnimationFrame)")  # it resizes
        assert reader.run(STORY_SCRIPT)["resized"] == []
        # The second act's partition takes the room of the legend.
        unseen = reader.run(IS_SEEN + UNSEEN_PARTS_SCRIPT, may_scroll)
        assert {each.split()[0] for each in unseen} <= {"DIV.rl-net-legend"}
    if page == WELCOME_PAGE and (site / "zh").exists():
        reader.open(f"zh/{page}", SHORT_PHONE_SIZE)
        assert reader.run(IS_SEEN + UNSEEN_PARTS_SCRIPT, may_scroll) == []
        assert reader.run(STORY_SCRIPT) == {"resized": [], "covering": []}


@pytest.mark.parametrize("page", sweep(CI_PAGES, always=[WELCOME_PAGE]))
def test_phone_shows_that_a_lab_has_failed_to_start(reader, page):
    reader.open(page, SHORT_PHONE_SIZE)
    reader.browser.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/alive/page*"]})
    reader.run("document.querySelector('.rl-stage').scrollIntoView({behavior: 'instant'})")
    reader.run("arguments[0].click()", reader.wait("return document.querySelector('.rl-primary')"))
    status = reader.wait(
        "return document.querySelector('.rl-status:has(.lab-alive-retry:not([hidden]))')"
    )
    assert "does not run here" in status.text
    assert reader.run(f"{IS_SEEN} return isSeen(arguments[0])", status)


@pytest.mark.parametrize("page", sweep(LESSONS, always=[TALL_PICTURES_LESSON]))
def test_phone_keeps_the_caption_in_sight_down_to_the_end_of_each_picture(reader, page):
    reader.open(page, SHORT_PHONE_SIZE)
    if page == TALL_PICTURES_LESSON:
        check_phone_opens_the_election_at_its_result_with_whole_labels(reader)
    views = reader.run(IS_SEEN + LOWER_EDGES_SCRIPT)
    assert [kind for kind, is_seen in views if not is_seen] == []
    if page == TALL_PICTURES_LESSON:
        assert len(views) >= 3
        check_caption_does_not_cover_a_picture_that_fits(reader)


def check_caption_does_not_cover_a_picture_that_fits(reader):
    resize = {"width": 390, "height": 844, "deviceScaleFactor": 1, "mobile": True}
    reader.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", resize)
    script = """
    const box = (selector) => document.querySelector(selector).getBoundingClientRect();
    scrollBy({top: box('.rl-net').top, behavior: 'instant'});
    return box('.rl-net').top - box('.rl-caption').bottom;
    """
    assert reader.run(script) >= 0


def check_phone_opens_the_election_at_its_result_with_whole_labels(reader):
    reader.run("document.querySelectorAll('.lab-cover button').forEach((one) => one.click())")
    view = "document.querySelector('[aria-label^=\"The master is dead\"]')"
    reader.wait(f"return {view}.querySelector('.rl-timeline').scrollTop > 0")
    assert reader.run(f"return {view}.querySelector('.rl-caption').textContent").endswith("leads.")
    labels = reader.run(f"return [...{view}.querySelectorAll('text')].map((x) => x.textContent)")
    assert "Down. I vote for sentinel-1 in epoch 1" in labels


def test_phone_shows_the_current_state_of_a_tall_state_diagram(reader):
    reader.open("notebooks/02-replication/how-replicas-sync.html", SHORT_PHONE_SIZE)
    reader.browser.execute_async_script(  # the diagram is drawn again once it has a width
        """document.querySelectorAll('.lab-output-fold').forEach((one) => { one.open = true; });
        requestAnimationFrame(() => requestAnimationFrame(arguments[0]))"""
    )
    script = """
    document.querySelectorAll('.lab-cover button').forEach((one) => one.click());
    const find = (selector) => document.querySelector(`.rl-kind-states ${selector}`);
    find('.rl-stage').scrollIntoView({behavior: 'instant'});
    const slider = find('.rl-slider');
    return Array.from({length: Number(slider.max) + 1}, (_, step) => {
      slider.value = step;
      slider.dispatchEvent(new Event('input', {bubbles: true}));
      return [find('.rl-caption').textContent, isSeen(find('rect[style*="--rl-blue"]'))];
    });
    """
    steps = dict(reader.run(IS_SEEN + script))
    assert list(steps.values()) == [True] * 9
    assert not any("Trigger" in caption for caption in steps)


@pytest.mark.browser(newcomer=True)
def test_first_lesson_guides_the_first_click_and_the_first_answer(chromium, address):
    page = Visitor(chromium, address)
    page.open("notebooks/01-measure/meet-redis.html", SHORT_PHONE_SIZE)
    check_flush_is_offered_only_once_there_is_a_cache(page)
    check_typing_fills_the_first_blank_of_an_exercise(page)


def check_flush_is_offered_only_once_there_is_a_cache(page):
    button = page.wait("return document.querySelector('[data-control=\"flush the cache\"]')")
    slider = page.browser.find_element("css selector", ".rl-slider")
    slider.send_keys(Keys.HOME)
    assert not button.is_displayed()
    slider.send_keys(Keys.END)
    assert button.text == "Flush the cache"


def check_typing_fills_the_first_blank_of_an_exercise(page):
    cells = page.run("return document.querySelectorAll('.lab-answer')")
    for cell, line in zip(cells, ['command = "42"', 'query = "42"', "    42"], strict=True):
        page.press("Write your answer", cell)
        until(lambda cell=cell: cell.find_elements("css selector", ".cm-content:focus"))
        ActionChains(page.browser).send_keys("42").perform()
        assert line in cell.find_element("css selector", ".cm-content").text.splitlines()


def test_slider_ignores_a_finger_that_scrolls_but_follows_a_tap_and_a_drag(reader):
    command = reader.browser.execute_cdp_cmd
    reader.open("notebooks/07-caching/stampede.html", SHORT_PHONE_SIZE)
    command("Emulation.setTouchEmulationEnabled", {"enabled": True})
    slider = reader.run("return document.querySelector('.rl-slider')")

    def clock_after(right, up):
        script = """
        arguments[0].scrollIntoView({block: 'center', behavior: 'instant'});
        window.isLifted = false;
        addEventListener('touchend', () => { isLifted = true; }, {once: true});
        for (const _ of [1, 2]) await new Promise(requestAnimationFrame);
        return arguments[0].getBoundingClientRect();
        """
        box = reader.run(script, slider)
        x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
        for step in range(6 if right or up else 1):
            point = {"x": x + right * step, "y": y - up * step}
            kind = "touchMove" if step else "touchStart"
            command("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [point]})
        command("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})
        reader.wait("return isLifted")
        return clock()

    def clock():
        return float(
            reader.run("return document.querySelector('.rl-clock').textContent").split()[0]
        )

    start = clock()
    assert start < clock_after(0, 0) < (dragged := clock_after(20, 0))
    assert clock_after(0, 30) == dragged


def test_changing_alert_does_not_scroll_the_page(reader):
    reader.browser.execute_cdp_cmd(
        "Page.addScriptToEvaluateOnNewDocument", {"source": WATCH_SCRIPT}
    )
    reader.open("notebooks/07-caching/on-call.html", SHORT_PHONE_SIZE)
    script = """
    const view = document.querySelector('.redislab-view');
    const {top} = view.querySelector('.rl-stage').getBoundingClientRect();
    scrollBy({top, behavior: 'instant'});
    const places = [];
    for (const index of [view.player.last, 0, view.player.last]) {
      view.player.seek(index);
      for (const _ of [1, 2]) await new Promise(requestAnimationFrame);
      places.push(scrollY);
    }
    return places;
    """
    assert len(set(reader.run(script))) == 1


def test_live_lock_lab_keeps_its_height_and_its_notice_in_sight_on_a_phone(chromium, address):
    page = Visitor(chromium, address)
    page.open("notebooks/07-caching/locks.html", SHORT_PHONE_SIZE)
    height = page.run("return document.querySelector('.rl-stage').offsetHeight")
    page.take_over("Fail over")
    lab = page.run("return document.querySelector('.lab-living')")
    page.wait_for_text("failover", ".lab-living .rl-strip")
    page.press("Freeze", lab)
    page.wait_for_text("1 lost", ".lab-living .rl-tally")
    assert page.run("return arguments[0].querySelector('.rl-stage').offsetHeight", lab) == height

    lab.find_element("css selector", ".rl-slider").send_keys(Keys.HOME)
    toast = page.run(
        """
        const [lab] = arguments;
        lab.scrollIntoView({behavior: 'instant'});
        findButton('Freeze', lab).click();
        const {content, position} = getComputedStyle(lab.querySelector('.rl-status'), '::after');
        return position === 'fixed' && content;
        """,
        lab,
    )
    assert "jumped to the present" in toast
    page.wait("return !document.querySelector('[data-toast]')")


def test_step_button_stays_under_the_finger_after_starting_over(chromium, address):
    page = Visitor(chromium, address)
    page.open("notebooks/07-caching/cache-aside.html", SHORT_PHONE_SIZE)
    page.take_over("Start over")
    button = page.button(
        "Step the reader", page.run("return document.querySelector('.lab-living')")
    )
    page.wait_for_text("step 1 of 1", ".lab-living .rl-clock")
    before = button.rect
    button.click()
    page.wait_for_text("step 2 of 2", ".lab-living .rl-clock")
    assert button.rect == before


def check_phone_navigation(reader):
    """Check that scrolling up recalls the header, and that its drawer leads to a section."""
    header = "document.querySelector('.bd-header-article').getBoundingClientRect()"
    scroll = "scrollTo({top: arguments[0], behavior: 'instant'});"
    reader.run(f"{scroll} await new Promise(requestAnimationFrame)", 2000)
    assert reader.run(f"return {header}.bottom") <= 0
    reader.run(scroll, 1900)
    reader.wait(f"return {header}.top === 0")
    reader.browser.find_element("css selector", ".bd-header-article .secondary-toggle").click()
    reader.run("document.querySelector('dialog[open] [href=\"#exercises\"]').click()")
    reader.wait("return Math.abs(exercises.getBoundingClientRect().top) < 100")
    assert not reader.run("return document.querySelector('dialog[open]')")


@pytest.mark.timeout(900)
@pytest.mark.filterwarnings("ignore:setting remote_server_addr::selenium.webdriver.*")  # WebKit
@pytest.mark.parametrize(
    ("name", "scope"), sweep([("chromium", "one"), *((name, "all") for name in BROWSERS)])
)
def test_link_lands_on_its_section_and_a_reload_keeps_the_readers_place(site, address, name, scope):
    with BROWSERS[name]() as browser:
        browser.set_window_size(*LAPTOP_SIZE)
        reader, misses = Reader(browser, address), {}
        for page in LESSONS if scope == "all" else [LESSON]:
            sections = re.findall(r'<section id="([^"]+)"', (site / page).read_text("utf-8"))
            section = sections[len(sections) // 2]
            browser.get(f"{address}/{page}#{section}")
            reader.wait(f"{IS_DRAWN} && location.pathname === '/{page}'")
            misses[page] = reader.run(MISS_SCRIPT, section)
        reader.run(MISS_SCRIPT, "exercises")
        reader.run("window.isOld = true; setTimeout(() => location.reload())")
        reader.wait(f"{IS_DRAWN} && !window.isOld")
        misses["reload"] = reader.run(MISS_SCRIPT, "exercises")
    assert {page: miss for page, miss in misses.items() if miss > 2} == {}


@pytest.fixture
def stalled(site, chromium):
    """Return a reader for whom the views' code hangs, and the event that makes it fail instead."""
    gives_up = threading.Event()

    class Handler(SimpleHTTPRequestHandler):
        def do_GET(self):
            if "/kind-" in self.path:
                gives_up.wait()
                self.send_error(503)
            else:
                super().do_GET()

    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=site)) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield Reader(chromium, f"http://127.0.0.1:{server.server_port}"), gives_up
        gives_up.set()
        server.shutdown()
        thread.join()


def test_page_that_waits_for_scripts_is_dark_and_tells_only_screen_readers_the_answer(stalled):
    reader, gives_up = stalled
    command = reader.browser.execute_cdp_cmd
    dark = {"name": "prefers-color-scheme", "value": "dark"}
    command("Emulation.setEmulatedMedia", {"features": [dark]})
    command("Network.setBlockedURLs", {"urls": ["*/pydata-sphinx-theme.js*"]})
    reader.browser.set_window_size(*LAPTOP_SIZE)
    reader.browser.get(f"{reader.address}/{WELCOME_PAGE}")
    look = {"background": "rgb(18, 18, 18)", "logos": 1, "question": True, "answer": False}
    assert reader.run(LOOK_SCRIPT).items() >= look.items()
    last_cell = reader.run(
        "return document.querySelector('.redislab-view tr:last-child td:last-child').textContent"
    )
    spoken = command("Accessibility.getFullAXTree", {})["nodes"]
    assert last_cell
    assert last_cell in [node.get("name", {}).get("value") for node in spoken]
    # A browser may also paint before it has parsed the contents column.
    title_box = "return document.querySelector('.bd-article h1').getBoundingClientRect()"
    final_box = reader.run(title_box)
    reader.run("document.querySelector('.bd-sidebar-secondary').remove()")
    assert reader.run(title_box) == final_box

    reader.wait("return document.documentElement.dataset.drawing === 'late'")
    assert reader.run(LOOK_SCRIPT) == look | {"text": True}
    gives_up.set()
    reader.wait(IS_DRAWN)
    assert reader.run(LOOK_SCRIPT) == look | {"text": True, "answer": True}


def test_title_keeps_its_width_while_too_little_is_parsed_for_a_scrollbar(stalled):
    reader, _ = stalled
    reader.browser.set_window_size(*LAPTOP_SIZE)
    reader.browser.get(f"{reader.address}/{LESSON}")
    script = """
    const title = document.querySelector('.bd-article h1');
    const measure = () => [title.offsetWidth, document.documentElement.scrollHeight > innerHeight];
    const whole = measure();
    const rest = new Range();
    rest.setStartAfter(title);
    rest.setEndAfter(document.body.lastChild);
    rest.deleteContents();
    return [whole, measure()];
    """
    whole, beginning = reader.run(script)
    assert (whole[1], beginning[1]) == (True, False)
    assert beginning[0] == whole[0]


def test_page_without_scripts_has_colors_and_all_of_its_text(reader):
    reader.browser.execute_cdp_cmd("Emulation.setScriptExecutionDisabled", {"value": True})
    reader.browser.set_window_size(*LAPTOP_SIZE)
    reader.browser.get(f"{reader.address}/{WELCOME_PAGE}")
    texts = {"question": True, "answer": True, "text": True}
    assert reader.run(LOOK_SCRIPT) == {"background": "rgb(255, 255, 255)", "logos": 1, **texts}
