"""The scale and the colors of a slider figure in Chromium."""

import colorsys
import re
import shutil

import pytest

from redislab.views import Bar, Boxes, Figure, Outcome, Slider, Ticks, page_html

pytestmark = [
    pytest.mark.browser,
    pytest.mark.skipif(shutil.which("chromedriver") is None, reason="no chromedriver"),
]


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
    ("largest", "unit", "end"),
    [(14, "%", "14%"), (0.07, "s", "0.07 s"), (12_345, "bytes", "13,000 bytes"), (3, "", "3")],
)
def test_scale_ends_at_the_largest_value_rounded_up(show, browser, largest, unit, end):
    show(page(largest, unit))
    assert find(browser, ".rl-scale").text.splitlines() == ["0", end]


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
