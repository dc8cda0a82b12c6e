"""Property tests of the redis:// URL parser: round trips, error types, and no leaked password."""

from urllib.parse import quote

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from redislab import attach
from redislab.attached.addresses import TLS_OPTIONS, AddressError, format_address, parse_addresses
from tests.attached.servers import exception_chain_text, url

PASSWORD_MARKER = "zq7"
"""Placed between a password's special characters, so that any leaked piece is detected."""

SPECIAL_PIECES = [*"/?#@:,;&=%+ []\\'\"\n\té", "://", "%40", "password=", "db=", ",ssl=True"]
passwords = st.builds(
    lambda start, odd, end: (
        start + "".join(f"{PASSWORD_MARKER}{each}" for each in odd) + PASSWORD_MARKER + end
    ),
    st.sampled_from(["", "", "12/", "6379,", "/", "@", "?"]),
    st.lists(st.sampled_from(SPECIAL_PIECES), max_size=4),
    st.sampled_from(["", "=", "==", "/", ":1"]),
)
hosts = st.from_regex(r"[a-z][a-z0-9.-]{0,9}", fullmatch=True) | st.ip_addresses().map(str)
addresses = st.lists(st.tuples(hosts, st.integers(1, 65535)), min_size=1, max_size=3, unique=True)
optional_texts = st.none() | st.text(st.characters(codec="utf-8"), min_size=1)

# Ways to write a password into an address, right and wrong. Port 1 is never connected to, because
# the test's resolver does not know the host.
ADDRESS_TEMPLATES = [
    "redis://:{}@nowhere.test:1",
    "rediss://ops:{}@nowhere.test:1/2",
    ":{}@nowhere.test",
    "redis://:{}@nowhere.test:port",
    "redis://:{}@nowhere.test:99999",
    "redis://:{}@[nowhere.test",
    "redis://:{}@nowhere.test/x",
    "http://:{}@nowhere.test",
    "redis:/:{}@nowhere.test",
    "redis://:{0}@nowhere.test,redis://:{0}@nowhere.test:2",
    "redis://nowhere.test?password={}",
    "redis://nowhere.test:port?password={}",
    "redis://nowhere.test?password={}&db=x",
    "redis://nowhere.test?pasword={}",
    "redis://nowhere.test&password={}",
    "redis://nowhere.test:1/0&password={}",
    "nowhere.test:6380,password={},ssl=True,abortConnect=False",
    "nowhere.test,password={}",
    "nowhere.test:6380;Password={}",
    "password={},nowhere.test:6380",
    "nowhere.test:6380 -a {}",
]


@given(addresses, optional_texts, optional_texts, st.integers(0, 99), st.booleans(), st.booleans())
def test_round_trip(expected, user, password, db, secure, in_query):
    name, secret = (quote(each or "", safe="") for each in (user, password))
    location = f"{','.join(map(format_address, expected))}/{db}"
    rest = (
        f"{location}?username={name}&password={secret}"
        if in_query
        else f"{name}:{secret}@{location}"
    )
    found, access = parse_addresses([f"redis{'s' * secure}://{rest}"], {})
    assert found == expected
    assert (access.username, access.password, access.db) == (user, password, db)
    assert (access.tls is not None) == secure


@given(st.text("ab+/=~._-!$*", min_size=1))
@example("//")
@example("//ab+=")
def test_a_generated_password_needs_no_escapes_before_the_host(password):
    assert parse_addresses([f"redis://:{password}@cache"], {})[1].password == password


address_fragments = st.sampled_from(
    [*SPECIAL_PIECES, *TLS_OPTIONS, "redis://", "rediss://", "a", "1", "::1", "\ud800"]
)


@settings(max_examples=400)
@given(st.text() | st.lists(address_fragments, max_size=10).map("".join))
@example("a:" + "9" * 5000)
@example("a/" + "9" * 5000)
@example("rediss://a?ssl_min_version=x")
@example("redis://:\ud800@a")
def test_any_text_gives_addresses_or_an_address_error(text):
    try:
        found, _ = parse_addresses([text], {})
    except AddressError:
        return
    assert parse_addresses(map(format_address, found), {})[0] == found


@settings(max_examples=80)
@given(passwords)
def test_the_parser_never_shows_a_password_or_takes_it_for_a_host(password):
    for form in ADDRESS_TEMPLATES:
        try:
            shown = repr(parse_addresses([form.format(password)], {}))
        except AddressError as error:
            shown = exception_chain_text(error)
        assert PASSWORD_MARKER not in shown, form


few_examples = settings(max_examples=15, suppress_health_check=list(HealthCheck))


@pytest.mark.integration
@few_examples
@given(password=passwords)
def test_attach_never_resolves_a_password_as_a_host(lookups, password):
    for form in ADDRESS_TEMPLATES:
        with pytest.raises((AddressError, ConnectionError)) as caught:
            attach(form.format(password))
        assert PASSWORD_MARKER not in exception_chain_text(caught.value)
    assert set(lookups) == {"nowhere.test"}


@pytest.mark.redis
@few_examples
@given(password=passwords)
def test_a_working_or_wrong_password_is_never_shown(single, add_user, password):
    server = single.entry
    add_user(server, "~*", "+@all", "resetpass", f">{password}")
    login = f"eye:{quote(password, safe='')}"
    with attach(url(server.port, login=login)) as lab:
        shown = [repr(lab), repr(lab.client()), repr(lab.async_client()), str(lab.events)]
        shown += [lab.view().recording.to_json(), str(lab.snapshot().to_dict()), lab.cli("PING")]
    with pytest.raises(ConnectionError, match="does not accept") as caught:
        attach(url(server.port, login=f"{login}x"))
    assert PASSWORD_MARKER not in "".join(shown) + exception_chain_text(caught.value)


@pytest.mark.redis
@pytest.mark.parametrize(
    "password", [PASSWORD_MARKER, PASSWORD_MARKER * 60], ids=["short", "cut off by Redis"]
)
def test_password_is_hidden_if_server_quotes_unknown_auth_command(start, password):
    server = start('rename-command AUTH ""', password=None)
    with pytest.raises(ConnectionError, match="unknown command") as caught:
        attach(server.url, password=password)
    assert PASSWORD_MARKER not in exception_chain_text(caught.value)
