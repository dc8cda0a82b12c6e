"""The scale and the colors of a slider figure in Chromium."""

import colorsys
import re

import pytest

from redislab.views import Bar, Boxes, Figure, Outcome, Slider, Ticks, page_html

pytestmark = pytest.mark.browser

# For each row, what its marks look like apart from their colors.
SHAPES_SCRIPT = """
return [...document.querySelectorAll('.rl-mark:not(.rl-scale) > div')].map((row) =>
  [...row.children].map((mark) => {
    const { backgroundImage, borderStyle, scale } = getComputedStyle(mark);
    const { content } = getComputedStyle(mark, '::before');
    return [backgroundImage === 'none', borderStyle, scale, content].join();
  }));
"""


def page(largest=14, unit="%"):
    def outcome(value):
        return Outcome(
            f"It is {value}.",
            Bar("bar", value, color="amber"),
            Ticks("ticks", [(value, "red")], "one"),
            Boxes("boxes", [("one", "red")], "one"),
        )

    slider = Slider("value", [largest / 2, largest])
    return page_html(Figure("A scale", outcome, slider, unit=unit).recording)


def find(browser, selector):
    return browser.find_element("css selector", selector)


@pytest.mark.parametrize(
    ("largest", "unit", "labels"),
    [
        (27, "%", "0|5|10|15|20|25%"),
        (0.3, "s", "0|0.05|0.1|0.15|0.2|0.25|0.3 s"),
        (23_456, "bytes", "0|5,000|10,000|15,000|20,000|bytes"),
        (4.3, "", "0|1|2|3|4"),
    ],
)
def test_scale_has_round_ticks_at_their_values(show, browser, largest, unit, labels):
    show(page(largest, unit))
    assert find(browser, ".rl-scale").text.splitlines() == labels.split("|")
    scale, tick = find(browser, ".rl-scale > div").rect, find(browser, ".rl-scale span + span")
    share = float(labels.split("|")[1].replace(",", "")) / largest
    assert tick.rect["x"] == pytest.approx(scale["x"] + share * scale["width"], abs=1.5)


def test_good_failed_and_absent_marks_differ_in_more_than_color(show, browser):
    colors = ("teal", "red", "gray")
    marks = (
        *(Bar(color, 1, color=color) for color in colors[:2]),
        Ticks("ticks", list(enumerate(colors)), "three"),
        Boxes("squares", [("", color) for color in colors], "three"),
        Boxes("boxes", [("box", color) for color in colors], "three"),
    )
    figure = Figure("Shapes", lambda _: Outcome("They differ.", *marks), Slider("n", [1, 2]))
    show(page_html(figure.recording))
    bars_and_rows = browser.execute_script(SHAPES_SCRIPT)
    rows = [bars_and_rows[0] + bars_and_rows[1], *bars_and_rows[2:]]
    assert [len(set(shapes)) for shapes in rows] == [2, 3, 3, 3]


@pytest.mark.parametrize(("width", "media"), [(900, ""), (390, ""), (700, "print")])
def test_bars_and_ticks_are_on_the_scale_and_boxes_below_it(show, browser, width, media):
    show(page(), width=width)
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": media})
    assert find(browser, ".rl-printed").is_displayed() == (media == "print")
    selectors = (".rl-scale > div", ".rl-mark-bar i", ".rl-mark-ticks i", ".rl-mark-boxes")
    scale, bar, tick, boxes = (find(browser, each).rect for each in selectors)
    middle = scale["x"] + scale["width"] / 2
    assert [bar["x"], bar["x"] + bar["width"]] == pytest.approx([scale["x"], middle], abs=1.5)
    assert tick["x"] + tick["width"] / 2 == pytest.approx(middle, abs=1.5)
    assert tick["y"] < scale["y"] < boxes["y"]


def test_amber_is_bright_and_its_edge_has_contrast_on_white(show, browser):
    show(page())
    bar = find(browser, ".rl-mark-bar i")
    fill, edge = (
        [int(part) / 255 for part in re.findall(r"\d+", bar.value_of_css_property(name))[:3]]
        for name in ("background-color", "box-shadow")
    )
    hue, _, brightness = colorsys.rgb_to_hsv(*fill)
    assert 35 < 360 * hue < 50
    assert brightness > 0.9  # brown is the same hue, but dark
    red, green, blue = (((part + 0.055) / 1.055) ** 2.4 for part in edge)
    assert 1.05 / (0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05) >= 3
