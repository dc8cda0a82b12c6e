"""Tests of `ChoosingView`, the lesson widget for choosing a Redis deployment mode."""

import json

import pytest
from selenium.webdriver import Keys

from redislab.choosing import RULES, recommend
from redislab.views import ChoosingView
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html, recording_html

PLAN = ".rl-planner-plan"


def test_next_years_data_defaults_to_at_least_todays():
    assert ChoosingView(data_gb="40 GB").needs["data_year_gb"] == 40
    assert ChoosingView(data_gb=40, data_year_gb=10).needs["data_year_gb"] == 10
    assert ChoosingView(data_gb=1).needs["data_year_gb"] == 5


def test_fallback_shows_the_plans_as_a_table():
    view = ChoosingView(outage_s=3600)
    restored = Recording.from_json(view.recording.to_json())
    page = recording_html(restored)
    assert f"<td>{view.choice['single'].ruled_out or 'fits'}</td>" in page
    assert "Sentinel" in view.text()


def test_form_message_updates_the_choice():
    view = ChoosingView()
    view.receive({"type": "needs", "needs": {**view.needs, "outage_s": 3}})
    assert view.choice == recommend(outage_s=3)
    assert view.recording.meta["needs"]["outage_s"] == 3


def text_of(driver, selector):
    return driver.find_element("css selector", selector).text


def type_into(driver, need, text):
    field = driver.find_element("css selector", f"[data-need={need}]")
    field.clear()
    field.send_keys(text)
    return field


@pytest.mark.browser
def test_phone_shows_the_verdict_with_the_form_and_replans_while_typing(show):
    view = ChoosingView(budget=500)
    driver = show(page_html(view.recording), width=390)
    assert driver.execute_script("return document.documentElement.scrollWidth") <= 390
    verdict = driver.find_element("css selector", ".rl-planner-verdict")
    last_field = driver.find_element("css selector", "[data-need=lost_writes]")
    assert verdict.rect["y"] < last_field.rect["y"] < 600
    assert verdict.text.startswith("Recommended: Sentinel")
    driver.find_element("css selector", ".rl-planner-form summary").click()
    driver.find_element("css selector", "[data-mode=sentinel] input").click()
    for line in view.choice.best.config_text().splitlines():
        assert line.removeprefix("# ") in text_of(driver, PLAN)
    driver.find_element("css selector", "[data-mode=single] input").click()
    assert view.choice["single"].ruled_out in text_of(driver, PLAN)

    type_into(driver, "data_gb", "64 GB")
    assert verdict.text.startswith("No mode meets all your limits")
    cost = recommend(data_gb=64, budget=5000).best["cost"]
    assert f"Cluster would fit if “Monthly budget” were {cost:,.0f}." in verdict.text
    type_into(driver, "budget", "$5,000")
    assert recommend(data_gb=64, budget=5000).best.layout in text_of(driver, PLAN)
    assert verdict.text.startswith("Recommended: Cluster")
    type_into(driver, "lost_writes", "50")
    assert verdict.text.endswith("Only one failure exceeds your limit: network partition.")

    growth = type_into(driver, "data_year_gb", "2x")
    note = f"#{growth.get_attribute('aria-describedby')}"
    assert text_of(driver, note) == "= 128 GB"
    type_into(driver, "data_gb", "10")
    assert text_of(driver, note) == "= 20 GB"

    for text, cause in (("30 GB", '"gb" isn\'t a unit'), ("0", "more than zero")):
        field = type_into(driver, "outage_s", text)
        assert field.get_attribute("aria-invalid") == "true"
        assert cause in text_of(driver, f"#{field.get_attribute('aria-describedby')}")
        assert "Longest outage" in verdict.text


@pytest.mark.browser
def test_laptop_shows_all_modes_in_one_row_and_arrow_keys_choose_one(show):
    view = ChoosingView()
    driver = show(page_html(view.recording), width=1000)
    cards = driver.find_elements("css selector", ".rl-planner-mode")
    assert len({card.rect["y"] for card in cards}) == 1
    fields = driver.find_elements("css selector", "[data-need]")
    shown = [field.get_attribute("data-need") for field in fields if field.is_displayed()]
    assert shown == ["data_gb", "writes", "outage_s", "lost_writes"]
    # At 1440 x 900, the lesson's heading leaves about 700 px of the first screen.
    assert driver.find_element("css selector", ".redislab-view").rect["height"] < 700
    for card, plan in zip(cards, view.choice.plans, strict=True):
        assert card.text.startswith(plan.name)
        assert ("Ruled out" in card.text) != plan.fits
    driver.find_element("css selector", ".rl-planner-mode :checked").send_keys(Keys.RIGHT)
    assert view.choice["cluster"].layout in text_of(driver, PLAN)


@pytest.mark.browser
def test_recording_without_failures_config_and_notes_is_drawn(show):
    plain = json.loads(ChoosingView(rules=RULES).recording.to_json())
    del plain["meta"]["rules"]["failures"]
    for mode in plain["meta"]["rules"]["modes"]:
        del mode["config"], mode["notes"]
    driver = show(page_html(Recording.from_json(json.dumps(plain))))
    driver.find_element("css selector", ".rl-stage > details > summary").click()
    assert "down-after-milliseconds 30000" in text_of(driver, PLAN)
    assert "32 seconds" in text_of(driver, "[data-mode=sentinel] table")
