"""The search in a browser: typing, the keyboard, highlights, pasted errors, and failures."""

from urllib.parse import quote

import pytest
from docutils.nodes import make_id
from selenium.webdriver import ActionChains, Keys

from tests.book.content.error_page import SECTIONS, pasted_messages
from tests.waiting import TIMEOUT_SCALE

pytestmark = [pytest.mark.browser, pytest.mark.site]

UNKNOWN_ERROR = "redis.exceptions.DataError: Invalid flavor of the replica's timeout"

LINKS = "return [...document.querySelectorAll('.search li > a')].map((link) => link.href)"
STATUS = "return document.querySelector('#search-results [role=status]').textContent"
MARKS = "return [...document.querySelectorAll('.search mark')].map((mark) => mark.textContent)"
DOWNLOADS = "return performance.getEntriesByType('resource').map(({name}) => name).join(' ')"
# Each highlighted word of the page, with the character before it and the one after it.
HIGHLIGHTS = """
return [...CSS.highlights.get('search') ?? []].map(({startContainer: {data}, startOffset: start,
  endOffset: end}) => [data[start - 1] ?? '', data.slice(start, end), data[end] ?? '']);
"""
SUBMIT_EACH = """
const field = document.querySelector('main input[name=q]');
return (async () => {
  const found = [];
  for (const query of arguments[0]) {
    field.value = query.replaceAll('\\n', ' ');
    field.form.requestSubmit();
    await new Promise((resolve) => setTimeout(resolve));
    found.push(document.querySelector('.search a')?.hash ?? '');
  }
  return found;
})();
"""
WITHOUT_LABS = """{
  const { fetch } = window;
  window.fetch = async (address, options) =>
    String(address).endsWith('/alive.json') ? new Response('{}') : fetch(address, options);
}"""


def press(reader, *keys):
    ActionChains(reader.browser).send_keys(*keys).perform()


def search(reader, query, edition=""):
    """Open a link to a search, and return the addresses of its results."""
    reader.open(f"{edition}search.html?q={quote(query)}")
    return reader.wait(LINKS)


def test_a_reader_searches_with_the_keyboard(reader):
    reader.open("search.html")
    assert "search.bin" not in reader.run(DOWNLOADS)
    press(reader, "how do i promote a replica")
    reader.wait("return location.search === '?q=how+do+i+promote+a+replica'")
    links = reader.wait(LINKS)
    assert reader.run(STATUS) == f"{len(set(links))} results."
    assert {"replica"} == {"replica", "i", "a"} & set(map(str.lower, reader.run(MARKS)))
    press(reader, Keys.DOWN, Keys.DOWN, Keys.DOWN, Keys.UP, Keys.ENTER)
    highlights = reader.wait(HIGHLIGHTS)
    assert reader.browser.current_url == links[1]
    assert [each for each in highlights if (each[0] + each[2]).strip().isalpha()] == []
    press(reader, Keys.ESCAPE)
    assert reader.run(HIGHLIGHTS) == []

    # Every other page has the search in a dialog.
    assert "search.bin" not in reader.run(DOWNLOADS)
    reader.run("document.querySelector('.search-button__button').click()")
    press(reader, "how do i promote a replica")
    reader.wait(f"{LINKS}.join() === '{','.join(links)}'")
    press(reader, Keys.DOWN, Keys.DOWN, Keys.ENTER)
    assert reader.wait(HIGHLIGHTS)
    assert reader.run("return document.querySelector('dialog[open]')") is None
    assert reader.browser_errors() == []


def test_a_result_opens_its_folded_question(reader):
    question = "How does a hash table grow without blocking the server?"
    search(reader, question)
    reader.run("document.querySelector('.search a[href*=review-measure]').click()")
    top = "document.querySelector('article details[open] summary')?.getBoundingClientRect().top"
    reader.wait(f"return {top} > 0 && {top} < innerHeight")
    assert (
        reader.run("return document.querySelector('article [open] summary').innerText") == question
    )


def test_a_pasted_error_finds_its_entry_first_or_none(reader):
    links = search(reader, UNKNOWN_ERROR)
    assert reader.run(STATUS).startswith("Redis Errors has no entry for this message.")
    assert {make_id(title) for title in SECTIONS}.isdisjoint(
        link.partition("errors.html#")[2] for link in links
    )
    one_for_each = {title: message for message, title in pasted_messages().items()}
    titles = {message: title for title, message in one_for_each.items()}
    reader.browser.set_script_timeout(120 * TIMEOUT_SCALE)
    found = dict(zip(titles, reader.run(SUBMIT_EACH, list(titles)), strict=True))
    assert found == {query: f"#{make_id(title)}" for query, title in titles.items()}


@pytest.mark.translated
def test_a_chinese_query_is_composed_and_then_carried_to_the_english_edition(reader):
    search(reader, "lock", "zh/")
    reader.run("document.querySelector('main input[name=q]').select()")
    composing = {"text": "nao'lie", "selectionStart": 7, "selectionEnd": 7}
    reader.browser.execute_cdp_cmd("Input.imeSetComposition", composing)
    press(reader, Keys.DOWN)  # which chooses a candidate
    assert reader.run("return document.activeElement.name") == "q"
    reader.browser.execute_cdp_cmd("Input.insertText", {"text": "脑裂"})
    reader.wait(f"{MARKS}.includes('脑裂')")
    assert all("/zh/" in link for link in reader.run(LINKS))
    reader.run("document.querySelector('.lab-language').click()")
    reader.wait("return !location.href.includes('/zh/') && document.querySelector('.search li')")
    assert reader.browser.current_url.endswith("/search.html?q=split+brain")


@pytest.mark.parametrize(
    ("edition", "query", "word"),
    [
        ("", "what is a quorum", "quorum"),
        pytest.param("zh/", "什么是脑裂", "脑裂", marks=pytest.mark.translated),
    ],
)
def test_a_build_without_node_has_a_search(reader, edition, query, word):
    script = {"source": WITHOUT_LABS}
    reader.browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", script)
    search(reader, query, edition)
    assert word in reader.run("return document.querySelector('.search li').innerText").lower()
    assert "/alive/" not in reader.run(DOWNLOADS)
    assert search(reader, "ReplyError: MISCONF Errors writing", edition)[0].endswith("#misconf")
    assert reader.browser_errors() == []


def test_a_failed_load_is_reported_and_the_next_query_tries_again(reader):
    reader.browser.execute_cdp_cmd("Network.setBypassServiceWorker", {"bypass": True})
    reader.browser.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/search.bin"]})
    reader.open("search.html?q=replica")
    reader.wait(f"{STATUS}.includes('be loaded')")
    reader.browser.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
    press(reader, Keys.ENTER)
    assert reader.wait(LINKS)
