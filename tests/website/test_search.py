"""Searching for pasted errors and for the course's words, and the excerpts of results."""

from urllib.parse import quote

import pytest
from docutils.nodes import make_id

from tests.book.content.error_page import SECTIONS, pasted_messages
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE

pytestmark = [pytest.mark.browser, pytest.mark.site]

# Messages that the page doesn't quote: fragments, older servers, and errors inside others.
OTHER_MESSAGES = {
    "MISCONF ...": "MISCONF",
    "misconf": "MISCONF",
    "MISCONF Redis is configured to save RDB snapshots, but is currently not able to": "MISCONF",
    "stop-writes-on-bgsave-error": "MISCONF",
    "You can't write against a read only slave.": "READONLY",
    "redis.exceptions.ReadOnlyError": "READONLY",
    "server:OutOfMemoryError": "OOM",
    "12182 10.1.2.3:7002": "MOVED",
    "ERR Error running script (call to f_1): @user_script:1: -OOM command not allowed": "OOM",
    "ERR Target instance replied with error: BUSYKEY Target key name already exists.": "BUSYKEY",
    "Unable to connect to Redis\nCaused by: NOAUTH Authentication required.": "NOAUTH",
    "(error) ERR value is not a valid float": "Not a number",
    "(error) ERR increment or decrement would overflow": "ERR",
    "QueryTimeoutException: Redis command timed out": "Timed out",
    "i/o timeout": "Timed out",
    "Connection refused": "Connection refused",
    "ECONNREFUSED": "Connection refused",
    "ECONNRESET": "Connection closed",
}
COURSE_WORDS = {
    "benchmark": "Redis性能测试 响应时间 吞吐量TPS 每秒查询率QPS",
    "read-write-split": "Redis读写分离",
    "how-replicas-sync": "Redis同步原理 完整重同步 部分重同步",
    "persistence": "冷备 冷备和热备",
    "manual-failover": "高可用介绍 手动主从切换",
    "automatic-failover": "故障迁移 自动故障迁移 Sentinel介绍 Sentinel实现高可用",
    "passwords": "设置Redis密码",
    "appendix-spring-boot": "整合SpringBoot Sentinel整合SpringBoot SpringDataRedis",
    "build-a-cluster": "Redis内置集群 搭建集群 集群原理",
    "slots-and-redirection": "集群的数据分配 哈希槽的使用",
    "failure-and-consistency": "Redis一致性保证",
    "maintenance": "集群维护 分片重哈希 移除节点 添加节点",
    "limits-of-gossip": "Gossip的缺陷",
    "consistent-hashing": "一致性哈希算法 传统哈希方案 虚拟节点",
    "ring-proxy": "twemproxy介绍 twemproxy实现hash分片 twemproxy安装",
}
# The lesson that answers a common question, and the question in English and in Chinese.
QUESTIONS = [
    ("benchmark", "Why is Redis fast?", "Redis 为什么快"),
    ("benchmark", "I/O multiplexing", "I/O 多路复用"),
    ("benchmark", "Redis 6.0 I/O threads", "Redis 6.0 多线程"),
    ("inside-a-key", "SDS, listpack and quicklist", "SDS、listpack 和 quicklist"),
    ("inside-a-key", "Why is a sorted set a skip list?", "有序集合为什么用跳表"),
    ("inside-a-key", "incremental rehashing", "渐进式 rehash"),
    ("inside-a-key", "string or hash for an object", "对象用 String 还是 Hash"),
    ("inside-a-key", "bitmap, HyperLogLog and GEO", "位图、HyperLogLog 和 GEO"),
    ("inside-a-key", "Redis vs Memcached", "Redis 和 Memcached 的区别"),
    ("queues", "message queue: list or stream?", "Redis 如何实现消息队列"),
    ("queues", "delayed jobs", "延迟队列"),
    ("limits-of-gossip", "Why 16384 slots?", "为什么是 16384 个槽"),
    ("persistence", "What is hybrid persistence?", "什么是混合持久化"),
    ("read-write-split", "How do keys expire on a replica?", "从节点如何处理过期 key"),
]


def first_results(reader, edition, queries):
    """Return the address of each query's first result, which Sphinx displays synchronously."""
    reader.open(f"{edition}search.html?q=zzzz")
    script = """
        DOCUMENTATION_OPTIONS.SHOW_SEARCH_SUMMARY = false;
        window.setTimeout = () => {};  // which would display the other results
        return arguments[0].map((query) => {
          Search.output.replaceChildren();
          Search.query(query);
          return Search.output.querySelector('a')?.getAttribute('href') ?? '';
        });
    """
    reader.browser.set_script_timeout(120 * TIMEOUT_SCALE)
    return dict(zip(queries, reader.run(script, list(queries)), strict=True))


@pytest.mark.parametrize("edition", sweep(["", "zh/"], always=["zh/"]))
def test_every_pasted_error_finds_its_section_first(reader, edition):
    taught = {"MOVED", "ASK", "CROSSSLOT"}  # alone, these words find their lesson first
    codes = {title: title for title in SECTIONS if title.isupper() and title not in taught}
    titles = pasted_messages() | OTHER_MESSAGES | codes
    found = first_results(reader, edition, titles)
    expected = {query: f"book/errors.html#{make_id(title)}" for query, title in titles.items()}
    assert {query: page for query, page in found.items() if page != expected[query]} == {}


def test_ordinary_words_are_not_taken_for_errors(reader):
    queries = ["failover", "timeout", "slots moved", "hash slot", "connection pool", "MOVED"]
    found = first_results(reader, "", queries)
    assert [query for query in queries if not found[query].startswith("notebooks/")] == []


def test_a_typo_is_corrected_and_a_comparison_finds_its_lesson(reader):
    expected = {
        "redlok": "locks",
        "Twemproxxy": "ring-proxy",
        "qourum": "how-sentinels-agree",
        "consistent hasjing": "consistent-hashing",
        "Sentinel vs. Cluster": "which-mode",
        "sentinel vs clustr": "which-mode",
    }
    found = first_results(reader, "", expected)
    assert {word: page for word, page in found.items() if f"/{expected[word]}." not in page} == {}
    shown = "return document.querySelector('#search-results').innerText"
    assert "Showing results for “sentinel vs cluster”." in reader.run(shown)
    reader.run("Search.query('zzzz')")
    assert "No page has all of these words." in reader.run(shown)
    assert "Showing results" not in reader.run(shown)


@pytest.mark.translated
def test_the_words_of_the_course_find_their_lessons(reader):
    expected = {word: page for page, words in COURSE_WORDS.items() for word in words.split()}
    found = first_results(reader, "zh/", expected)
    assert {word: page for word, page in found.items() if f"/{expected[word]}." not in page} == {}


@pytest.mark.parametrize("edition", ["", pytest.param("zh/", marks=pytest.mark.translated)])
def test_common_questions_find_their_lessons(reader, edition):
    expected = {chinese if edition else english: page for page, english, chinese in QUESTIONS}
    if edition:
        expected |= dict.fromkeys(["多级缓存", "二级缓存"], "two-level-caches")
    found = first_results(reader, edition, expected)
    assert {word: page for word, page in found.items() if f"/{expected[word]}." not in page} == {}


@pytest.mark.parametrize(
    ("edition", "query", "word"),
    [("", "ReplyError: MISCONF Errors writing", "misconf"), ("zh/", "脑裂", "脑裂")],
)
def test_each_excerpt_shows_the_word_and_leads_to_its_section(reader, edition, query, word):
    reader.open(f"{edition}search.html?q={quote(query)}")
    reader.wait(
        "return document.querySelector('.search-summary').textContent"
        " && !document.querySelector('.search li:not(:has(.context))')"
    )
    icon, field = reader.browser.find_elements("css selector", "main .bd-search > :is(i, input)")
    assert icon.rect["x"] + icon.rect["width"] <= field.rect["x"]
    results = reader.run("""
        return Promise.all([...document.querySelectorAll('.search li')].map(async (item) => {
          const {href, hash} = item.querySelector('a');
          const html = await (await fetch(href)).text();
          const page = new DOMParser().parseFromString(html, 'text/html');
          const target = page.getElementById(hash.slice(1)) ?? page.querySelector('article');
          if (!hash) target.querySelectorAll('section section').forEach((each) => each.remove());
          return [href, item.querySelector('.highlighted')?.textContent ?? '', target.textContent];
        }));
    """)
    assert len({href for href, *_ in results}) == len(results) > 2
    assert [href for href, *texts in results if not all(word in x.lower() for x in texts)] == []
    assert reader.browser_errors() == []


@pytest.mark.parametrize(("link", "count"), [(".search li a", 1), (".bd-links a.internal", 0)])
def test_only_a_result_highlights_the_query(reader, link, count):
    reader.open("search.html?q=replica")
    reader.wait("return document.querySelector('.search li a')")
    reader.run("document.querySelector(arguments[0]).click()", link)
    reader.wait("return !location.pathname.endsWith('search.html')")
    reader.wait_until_drawn()
    assert reader.run("return document.querySelectorAll('.highlight-link').length") == count
