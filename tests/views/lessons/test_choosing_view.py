"""Tests of `ChoosingView`, the lesson widget for choosing a Redis deployment mode."""

import shutil

import pytest

from redislab.choosing import choose
from redislab.views import ChoosingView
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html, recording_html


def test_fallback_shows_the_plans_as_a_table():
    view = ChoosingView(outage_s=3600)
    restored = Recording.from_json(view.recording.to_json())
    page = recording_html(restored)
    assert f"<td>{view.choice['single'].ruled_out or 'fits'}</td>" in page
    assert "Sentinel" in view.text()


def test_slider_message_updates_the_choice():
    view = ChoosingView()
    view.receive({"type": "needs", "needs": {**view.needs, "outage_s": 3}})
    assert view.choice == choose(outage_s=3)
    assert view.recording.meta["needs"]["outage_s"] == 3


@pytest.mark.browser
@pytest.mark.skipif(shutil.which("chromedriver") is None, reason="no chromedriver")
def test_page_replans_when_a_slider_moves(show):
    from selenium.webdriver.common.keys import Keys

    view = ChoosingView()
    driver = show(page_html(view.recording), width=390)
    assert driver.execute_script("return document.documentElement.scrollWidth") <= 390

    def find_column(name):
        for each in driver.find_elements("css selector", ".rl-modes section"):
            if each.find_element("css selector", "h4").text == name:
                return each.text
        raise AssertionError(name)

    assert view.choice["single"].ruled_out in find_column("Single server")
    assert "down-after-milliseconds" in find_column("Sentinel")
    slider = driver.find_element("css selector", "[data-need=outage_s]")
    slider.send_keys(Keys.END)
    assert slider.get_attribute("aria-valuetext") == "24 hours"
    assert "Single server" not in driver.find_element("css selector", "[role=status]").text, (
        "it still loses what came after the last backup"
    )
    lost = driver.find_element("css selector", "[data-need=lost_writes]")
    lost.send_keys(Keys.END)
    assert lost.get_attribute("aria-valuetext") == "any number of writes"
    fits = choose(outage_s=86_400, lost_writes=1e12)
    names = ", ".join(plan.name for plan in fits.plans if plan.fits)
    assert driver.find_element("css selector", "[role=status]").text.endswith(f": {names}.")
