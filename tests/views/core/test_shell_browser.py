"""The frame around a live picture in Chromium, connected to a lab in this process."""

import json

import pytest

from redislab import ClusterLab, ReplicationLab, SingleLab, Work
from redislab.views import ApplicationView, BenchmarkDashboard, GossipView, RingView
from redislab.views.core.assets import LINKER_SCRIPT, asset, modules
from redislab.views.core.channel import Channel
from redislab.views.core.links import Link
from redislab.views.core.static_html import page_html
from tests.book.generated.test_playground import BY_TITLE, opened
from tests.views.conftest import console_errors
from tests.waiting import until

pytestmark = pytest.mark.browser

MASTER = "redis-6379"
ENTER, ESCAPE, HOME, UP, DOWN = "\ue007", "\ue00c", "\ue011", "\ue013", "\ue015"
MOUNT_SCRIPT = """
const [linker, files, recording, live, opens_rewound, done] = arguments;
import(URL.createObjectURL(new Blob([linker], {type: "text/javascript"}))).then(async ({link}) => {
  const module = await link(files);
  const el = document.body.appendChild(document.createElement("div"));
  window.outbox = [];
  if (live) {
    const get = (name) => ({recording, live, opens_rewound})[name];
    const on = (_, listener) => { window.deliver = listener; };
    const model = {get, on, send: (command) => outbox.push(command)};
    window.view = (await module.connect({el, model})).view;
  } else {
    window.view = await module.mount(el, JSON.parse(recording), {resumable: true});
    view.shell.offer({takeOver: (commands) => { window.takenOverWith = commands; }});
  }
  done();
});
"""
EXCHANGE_SCRIPT = """
for (const text of arguments[0]) deliver(JSON.parse(text));
return outbox.splice(0);
"""
VISIBLE_TEXTS_SCRIPT = """
return [...document.querySelectorAll(arguments[0])]
  .filter((element) => (element.closest("select") ?? element).checkVisibility())
  .map((element) => element.innerText.trim());
"""


class Page:
    """A view in the browser. Messages travel only during `wait`."""

    def __init__(self, browser, view, *, live):
        self.browser, self.view, self.run, self.inbox = browser, view, browser.execute_script, []
        self.channel = Channel(view, lambda message: self.inbox.append(json.dumps(message)))
        recording = view.recording
        linker, files = asset(LINKER_SCRIPT), modules(recording.kind)
        browser.execute_async_script(
            MOUNT_SCRIPT, linker, files, recording.to_json(), live, view.opens_rewound
        )
        self.wait("document.querySelector('.rl-primary')")

    def wait(self, condition):
        """Exchange messages until a JavaScript expression or a Python function is true."""

        def holds():
            messages, self.inbox = self.inbox, []
            for command in self.run(EXCHANGE_SCRIPT, messages):
                self.channel.take(command)
            return condition() if callable(condition) else self.run(f"return {condition}")

        until(holds, seconds=60)  # a command may rebuild a whole cluster

    def find(self, selector):
        return self.browser.find_element("css selector", selector)

    def texts(self, selector):
        return self.run(VISIBLE_TEXTS_SCRIPT, selector)

    def open_menu(self, target):
        self.run("view.shell.pick(arguments[0], {anchor: arguments[1]})", target, self.anchor)

    @property
    def anchor(self):
        return self.find(".rl-slider")

    def type(self, *keys):
        for key in keys:
            self.browser.switch_to.active_element.send_keys(key)


@pytest.fixture
def open_view(browser, tmp_path):
    with ReplicationLab(replicas=1) as lab:
        view = lab.view()
        view.watch.advance_time(2)
        view.suggest((MASTER, "DBSIZE"))

        def open_page(*, live=True, width=1280):
            blank = tmp_path / "blank.html"
            blank.write_text("<!doctype html><meta charset=utf-8><body>")
            size = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False}
            browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
            browser.get(blank.as_uri())
            return Page(browser, view, live=live)

        yield open_page
    assert console_errors(browser) == []


def test_the_player_runs_and_pauses_the_simulation(open_view):
    page = open_view()
    lab, began = page.view.lab, page.view.lab.now
    assert page.texts(".rl-controls button[data-control]") == ["Write 1,000 keys", "Heal all links"]
    page.find(".rl-more-button").click()
    page.find(".rl-speed option[value='2']").click()
    page.find(".rl-play").click()
    page.wait(f"view.player.now > {began + 1}")
    assert page.view.panel["speed"].value == 2
    page.find(".rl-play").click()
    page.wait(lambda: page.view.greeting()["turn"] is None)
    # The paused player trails the lab a little, which must not count as going back in time.
    page.find(".rl-primary").click()
    page.wait("view.player.playing")
    assert page.view.lab is lab


@pytest.mark.parametrize("live", [False, True])
def test_the_slider_of_a_ring_follows_playback(browser, open_view, live):
    open_view(width=420)  # where each node adds a row below the ring
    ring = RingView(sample=100)
    ring.set_points(8)
    ring.set_points(40)
    browser.refresh()
    page = Page(browser, ring, live=live)
    for index, points in ((0, "1"), (2, "40"), (1, "8")):
        page.run("view.player.seek(arguments[0])", index)
        assert page.texts("[data-control=points] output") == [points]
    if live:
        page.find("[data-control=points] input").send_keys(UP)
        page.wait("view.player.index === 3")
        assert page.texts("[data-control=points] output") == ["16"]
        assert ring.ring.points_per_weight == 16
        check_add_a_node_stays_under_the_pointer(page)


def check_add_a_node_stays_under_the_pointer(page):
    button = "document.querySelector('button[data-control=add]')"
    page.run("document.body.style.paddingBottom = '100vh'")
    page.run(f"{button}.scrollIntoView({{block: 'center'}}); {button}.focus()")
    top = page.run(f"return {button}.getBoundingClientRect().top")
    place = page.run(f"return {button}.getBoundingClientRect().top + scrollY")
    page.type(ENTER)
    page.wait(f"{button}.getBoundingClientRect().top + scrollY > {place} + 1")
    assert page.run(f"return {button}.getBoundingClientRect().top") == pytest.approx(top, abs=1)


def test_a_slider_among_the_controls_keeps_its_keys(open_view):
    page = open_view()
    page.find("[data-control=writes] input").send_keys(HOME)
    page.wait(lambda: page.view.panel["writes"].value == 0)
    assert page.run("return view.player.following")


def test_acting_in_the_past_forks_and_runs(open_view):
    page = open_view()
    original = page.view.lab
    page.anchor.send_keys(HOME)
    page.open_menu(MASTER)
    page.type(DOWN, ENTER)
    page.wait(lambda: page.view.lab.backend.state(MASTER) == "paused")
    assert original.backend.state(MASTER) == "running"
    assert page.view.lab.now < original.now
    page.wait("view.player.playing && view.player.following")


def test_the_menu_offers_what_applies_and_returns_the_focus(open_view):
    page = open_view()
    page.open_menu(MASTER)
    assert page.texts(".rl-menu b") == [
        "Kill",
        "Freeze",
        "Restart",
        "Fill disk",
        "Open redis-cli",
        "Show the log",
    ]
    page.type(ESCAPE)
    assert (page.texts(".rl-menu"), page.browser.switch_to.active_element) == ([], page.anchor)
    page.view.watch.kill(MASTER)
    page.view.watch.cut(MASTER, "redis-6380")
    page.wait("view.player.recording.frames[view.player.index].state.cuts.length")
    for target, actions in {
        MASTER: ["Restart", "Show the log"],
        f"redis-6380 - {MASTER}": ["Heal"],
    }.items():
        page.open_menu(target)
        assert page.texts(".rl-menu b") == actions


def test_the_prompt_has_suggestions_history_and_red_errors(open_view):
    page = open_view()
    page.find(".rl-suggestions button").click()
    page.type(ENTER, "NOPE", ENTER)
    page.wait("document.querySelector('.rl-cli-error')")
    assert page.texts(".rl-cli-reply") == ["(integer) 0"]
    assert page.texts(".rl-cli-error")[0].startswith("(error) ERR unknown command")
    page.type("draft", UP, UP)
    assert page.find(".rl-cli input").get_property("value") == "DBSIZE"
    page.type(DOWN, DOWN)
    assert page.find(".rl-cli input").get_property("value") == "draft"


def test_the_prompt_starts_on_the_node_of_the_first_suggestion(open_view):
    open_view().view.suggest(("redis-6380", "ROLE"))
    assert open_view().texts(".rl-cli option:checked") == ["redis-6380>"]


def test_the_card_of_a_message_leads_to_the_menu_of_its_link(open_view):
    page = open_view()
    page.find(".rl-primary").click()
    mark = "document.querySelector('.rl-net-message[data-category=replication]')"
    page.wait(f"{mark}?.dispatchEvent(new Event('pointerdown'))")
    page.find(".rl-net-card button").click()
    assert page.texts(".rl-menu p") == [f"{MASTER} ↔ redis-6380"]
    assert page.texts(".rl-menu b")[0] == "Cut"


def test_a_recording_hands_buttons_menus_and_commands_to_its_page(open_view):
    page = open_view(live=False)
    page.find(".rl-primary").click()
    assert page.run("return takenOverWith") == [{"type": "press", "control": "write 1,000 keys"}]
    page.open_menu(MASTER)
    page.type(ENTER)
    assert page.run("return takenOverWith") == [{"type": "act", "target": MASTER, "action": "kill"}]
    page.find(".rl-cli input").send_keys("PING", ENTER)
    assert page.run("return takenOverWith") == [{"type": "cli", "node": MASTER, "line": "PING"}]


def test_the_shell_is_low_on_a_laptop_and_unclipped_on_a_phone(open_view):
    page = open_view()
    height = page.find(".redislab-view").size["height"] - page.find(".rl-stage").size["height"]
    assert height + 380 <= 800 - 64  # the picture's allowance, and the website's header
    page = open_view(width=390)
    page.find(".rl-more-button").click()
    assert "Freeze" in page.texts(".rl-more button")
    assert page.run("return document.documentElement.scrollWidth") <= 390
    clipped = "(button) => button.scrollWidth > button.clientWidth"
    assert page.run(f"return [...document.querySelectorAll('button')].filter({clipped})") == []


def test_a_recording_opens_at_its_beginning_and_prints_its_end(show):
    with ReplicationLab(replicas=1) as lab:
        view = lab.view()
        view.watch.advance_time(1)
        view.watch.kill(MASTER)
    driver = show(page_html(view.recording), as_opened=True)
    stage = driver.find_element("css selector", ".rl-stage")
    for event, is_end in [("none", False), ("beforeprint", True), ("afterprint", False)]:
        driver.execute_script("dispatchEvent(new Event(arguments[0]))", event)
        assert ("killed" in stage.text) == is_end


def test_a_long_run_is_thinned_and_the_player_keeps_its_position(open_view):
    page = open_view()
    page.wait(lambda: not page.inbox)
    counts, drift, is_right_frame, span = page.run(
        """const {player} = view, start = player.zero + player.seconds, counts = [];
        const send = (from) => {
          const frames = Array.from(
            {length: 100}, (_, index) => ({time: start + (from + index + 1) / 4, state: {}}));
          const old = player.recording.frames;
          const kept = [...old.filter((_, at) => old.length < 1100 || at % 2 === 0), ...frames];
          deliver({type: "grow", frames, kept: kept.map(({time}) => time)});
        };
        for (let from = 0; from < 1000; from += 100) send(from);
        player.pause();
        player.seek(901);
        const before = player.now;
        for (let from = 1000; from < 5000; from += 100) {
          send(from);
          counts.push(player.last + 1);
        }
        const [shown, next] = player.times.slice(player.index);
        return [counts, player.now - before, shown <= player.clock && player.clock < next,
          player.zero + player.seconds - start];"""
    )
    assert max(counts) <= 1200
    assert (drift, is_right_frame, span) == (0, True, pytest.approx(1250))


def test_a_detached_view_ignores_frames_and_catches_up_when_it_returns(open_view):
    page = open_view()
    page.wait(lambda: not page.inbox)
    last = page.run("return view.player.last")
    page.run("window.detached = document.querySelector('.redislab-view'); detached.remove()")
    page.view.watch.advance_time(2)
    page.wait(lambda: not page.inbox)
    assert page.run("return view.player.last") == last
    page.run("document.body.append(detached)")
    page.wait(f"view.player.last === {len(page.view.recording.frames) - 1}")


def test_a_slow_click_reaches_a_node_that_is_redrawn_on_every_frame(open_view):
    browser = open_view().browser
    browser.refresh()
    page = Page(browser, GossipView(6, 5.0, seed=4), live=True)
    page.find(".rl-play").click()
    page.wait("view.player.playing")
    box = page.run("return document.querySelector('.rl-pick').getBoundingClientRect()")
    mouse = {"x": box["x"] + 9, "y": box["y"] + 9, "button": "left", "clickCount": 1}
    # A press counts as a click for a limited time, which a busy machine would exceed.
    page.run("""
        addEventListener("pointerdown", () => { performance.now = () => Infinity; }, true);
        addEventListener("pointerdown", () => { delete performance.now; });
    """)
    browser.execute_cdp_cmd("Input.dispatchMouseEvent", {"type": "mousePressed", **mouse})
    page.wait(f"view.player.index > {page.run('return view.player.index') + 1}")
    browser.execute_cdp_cmd("Input.dispatchMouseEvent", {"type": "mouseReleased", **mouse})
    assert "Freeze" in page.texts(".rl-menu b")


def test_nodes_and_links_are_one_tab_stop_with_arrow_keys(open_view):
    page = open_view()
    stops = "return [...document.querySelectorAll('.rl-pick[data-name][tabindex=\"0\"]')]"
    [first] = page.run(stops)
    targets = page.browser.find_elements("css selector", ".rl-pick[data-name]")
    page.run("arguments[0].focus()", first)
    visited = []
    for _ in targets:
        page.type(DOWN)
        visited.append(page.browser.switch_to.active_element)
        assert page.run(stops) == visited[-1:]
    assert len(targets) > 2
    assert set(visited) == set(targets)


def open_blank(browser, tmp_path, view):
    blank = tmp_path / "blank.html"
    blank.write_text("<!doctype html><meta charset=utf-8><body>")
    browser.get(blank.as_uri())
    page = Page(browser, view, live=True)
    assert view.widget.children[0].opens_rewound == view.opens_rewound
    return page


def test_a_finished_cluster_opens_as_strangers_and_is_rebuilt_from_there(browser, tmp_path):
    with ClusterLab(ready=False) as lab:
        view = lab.view()
        view.watch.run_for(0.5)
        first, *others = lab.nodes.values()
        for node in others:
            lab.cli(f"CLUSTER MEET {first.host} {first.port}", node)
        view.watch.run_for(3)
        view.feature("start a client")
        view.guide()
        view.open_at(0)
    page = open_blank(browser, tmp_path, view)

    def suggested():
        return " ".join(page.texts(".rl-suggestions button"))

    assert page.run("return view.player.index") == 0
    assert suggested().count("MEET") == 3
    page.run("view.player.seek(view.player.last)")
    assert suggested().count("ADDSLOTSRANGE") == 3
    page.run("view.player.seek(0)")
    page.find(".rl-suggestions button").click()
    page.type(ENTER)
    page.wait(lambda: view.lab is not lab and "redis-5>" in suggested())
    assert "redis-2>" not in suggested()
    assert suggested().count("MEET") == 3
    view.lab.close()


def test_the_ring_opens_at_its_first_step_and_plays_slowly_enough_to_read(browser, tmp_path):
    ring = RingView(["A", "B", "C"])
    ring.add("D")
    ring.remove("B")
    ring.open_at(0)
    page = open_blank(browser, tmp_path, ring)
    assert page.run("return [view.player.index, 1 / view.player.rate]") == [0, 4]
    page.find(".rl-primary").click()
    page.wait("view.player.following && view.player.last === 1")  # the two later steps are gone
    assert len(ring.ring.nodes) == 4
    assert "B" in ring.ring.nodes
    assert console_errors(browser) == []


def test_a_field_that_changes_the_lab_starts_time(browser, tmp_path):
    with SingleLab() as lab:
        view = ApplicationView.start(lab, "cache-aside", "no cache", warm=False)
        page = open_blank(browser, tmp_path, view)
        page.find("[data-control=strategy] label:last-child input").click()
        page.wait("view.player.playing && view.player.now > 0.2")
        assert view.watch.strategy == "no cache"


def test_a_lab_without_forks_says_that_a_setting_missed_its_server(browser, tmp_path):
    with SingleLab() as lab:
        view = lab.view()
        page = open_blank(browser, tmp_path, view)
        lab.kill(lab.node)
        view.take({"type": "set", "control": "appendonly", "value": "yes"})
        page.wait("view.shell.element.innerText.includes('No answer from')")
        assert f"No answer from {MASTER}, which will keep the old value." in page.find("body").text


def test_independent_caches_are_not_called_masters(browser, tmp_path):
    with opened(BY_TITLE["Independent caches"], nodes=2) as view:
        page = open_blank(browser, tmp_path, view)
        lines = page.find(".rl-stage").text.splitlines()
        statuses = [lines[lines.index(name) + 1] for name in ("cache-1", "cache-2")]
        assert [each.split(" · ")[0] for each in statuses] == ["cache", "cache"]


def test_a_field_that_only_selects_leaves_time_alone(open_view):
    page = open_view()
    page.find(".rl-more-button").click()
    page.find("[data-control=node] option:last-child").click()
    page.wait(lambda: page.view.node == "redis-6380")
    assert page.view.greeting()["turn"] is None


def test_the_clock_can_leave_out_the_setup(show):
    with SingleLab() as lab:
        lab.run_for(5)
        view = ApplicationView.start(lab, warm=False)
        view.watch.zero_clock()
        view.watch.run_for(2)
    driver = show(page_html(view.recording), as_opened=True)
    assert driver.find_element("css selector", ".rl-clock").text == "0.0 s / 2.0 s"


@pytest.mark.parametrize(("p50", "p99"), [(1.5, 9.87), (9.12, 9.87), (0.101, 0.102)])
def test_the_labels_of_a_histogram_stay_apart_and_in_the_picture(show, p50, p99):
    with SingleLab(work=Work()) as lab:
        dashboard = BenchmarkDashboard.of(lab, seconds=0.002)
        dashboard.start("GET", clients=1)
    recording = dashboard.recording
    for frame in recording.frames:
        frame.state["histogram"] = [[20, 1], [39, 1]]  # 0.1 to 10 ms
        frame.state["total"].update(p50=p50, p99=p99)
    edges = show(page_html(recording), width=390).execute_script(
        """const texts = [...document.querySelectorAll('.rl-stage svg text')];
        const labels = texts.filter((text) => /^p\\d\\d /.test(text.textContent));
        const [picture, median, tail] = [labels[0].ownerSVGElement, ...labels]
          .map((each) => each.getBoundingClientRect());
        return [picture.left, median.left, median.right, tail.left, tail.right, picture.right];"""
    )
    assert edges == sorted(edges)


def test_start_keeps_its_place_among_the_controls_of_a_benchmark(browser, open_view):
    place = """
      const [row, start] = ['.rl-actions', '.rl-primary']
        .map((each) => document.querySelector(each).getBoundingClientRect());
      return [start.left - row.left, start.top - row.top];"""
    open_view(width=860)
    browser.execute_script("document.body.replaceChildren()")
    with SingleLab(work=Work()) as lab:
        dashboard = BenchmarkDashboard.of(lab, seconds=0.002)
        dashboard.feature("payload (bytes)", "pipeline", "Start", "Stop")
        dashboard.start("GET")
        page = Page(browser, dashboard, live=True)
        before = page.run(place)
        page.find(".rl-primary").click()
        page.wait("view.player.recording.meta.runs.length === 2")
        page.run("document.querySelector('.rl-clock').append(' and longer')")
        assert page.run(place) == before


def test_the_card_of_a_message_offers_a_link_that_it_only_crosses(open_view):
    page = open_view()
    page.find(".rl-primary").click()
    mark = "document.querySelector('.rl-net-message[data-category=request]')"
    page.wait(f"(window.mark = {mark}) && (view.player.pause(), true)")
    page.run("""
      const line = document.querySelector('.rl-net-link[aria-label*="redis-6380"] .rl-net-line');
      const {x, y} = line.getPointAtLength(line.getTotalLength() / 2);
      mark.setAttribute('transform', `translate(${x},${y})`);
      view.player.pause = () => {};  // a redraw would move the mark back
      mark.dispatchEvent(new Event('click'));
    """)
    assert f"Link {MASTER} ↔ redis-6380…" in page.texts(".rl-net-card button")


def test_the_prompt_shows_its_latest_reply_after_a_resize(open_view):
    page = open_view()
    for _ in range(4):
        page.find(".rl-cli input").send_keys(f"EXISTS {'key ' * 15}", ENTER)
    page.wait("document.querySelectorAll('.rl-cli-reply').length === 4")
    page.run("document.querySelector('.rl-cli').style.width = '300px'")
    page.wait(
        """(log => log.scrollTop + log.clientHeight + 1 >= log.lastChild.offsetTop
          + log.lastChild.offsetHeight)(document.querySelector('.rl-transcript'))"""
    )
    assert page.run("return document.querySelector('.rl-transcript').scrollTop") > 0


def test_copy_link_asks_for_the_website_in_a_notebook(open_view):
    page = open_view()
    page.run("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
    page.run("view.player.step(-2)")
    page.find(".rl-more-button").click()
    page.find(".rl-copy-link").click()
    page.wait("document.activeElement.type === 'url'")
    page.type("https://example.org/course/book/welcome.html", ENTER)
    page.wait("window.copied")
    link = page.run("return copied")
    assert link.startswith("https://example.org/course/book/run.html#v2-")
    assert Link.parse(link).time == pytest.approx(page.view.recording.frames[-3].time)


def test_copy_link_names_the_shown_frame_of_a_lab_that_is_ahead(open_view):
    page = open_view()
    page.run("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
    # Pause leaves the player where it was: following the lab, but between two earlier frames.
    page.run("const p = view.player; p.seekTime((p.times.at(-3) + p.times.at(-2)) / 2); p.follow()")
    page.find(".rl-more-button").click()
    page.find(".rl-copy-link").click()
    page.wait("document.querySelector('.rl-link input')")
    page.run("const e = document.querySelector('.rl-link input'); e.value = 'https://example.org/'")
    page.find(".rl-link button").click()
    page.wait("window.copied")
    shown = pytest.approx(page.view.recording.frames[-3].time)
    assert Link.parse(page.run("return copied")).time == shown
    assert page.run("return view.player.now") == shown


def test_the_resharding_button_of_a_recording_follows_playback(browser, open_view):
    open_view()
    with ClusterLab(replicas=0) as lab:
        view = lab.view()
        view.watch.run_for(0.2)
        view.watch.start_reshard("redis-1", 100)
        view.watch.run_for(0.2)
        view.feature("stop, fix or resume")
        browser.refresh()
        page = Page(browser, view, live=False)
    for seconds, label in ((0, "Start resharding"), (60, "Stop resharding")):
        page.run("view.player.pause(); view.player.seekTime(arguments[0])", seconds)
        page.wait(lambda label=label: page.texts(".rl-primary") == [label])
    assert page.texts(".rl-primary") == ["Stop resharding"]
