"""Tests that text saved by editors and shells is normalized, or rejected with the reason."""

# ruff: noqa: RUF001

import codecs

import pytest

from redislab.wire.plaintext import TextError, find_smart_quotes, first_smart_quote, normalize_text

SAMPLE_TEXT = "# Übergröße, 上\nport 7000\nrequirepass gehéim\n"
UTF8_BYTES = SAMPLE_TEXT.encode()
UTF16_BYTES = SAMPLE_TEXT.encode("utf-16-le")


@pytest.mark.parametrize(
    "data",
    [
        UTF8_BYTES,
        codecs.BOM_UTF8 + UTF8_BYTES,
        UTF8_BYTES.replace(b"\n", b"\r\n"),
        UTF8_BYTES.replace(b"\n", b"\r"),
        SAMPLE_TEXT,
        "\ufeff" + SAMPLE_TEXT,
        "\u200e" + SAMPLE_TEXT.replace(" ", "\u00a0").replace("\n", "\u2028"),
        SAMPLE_TEXT.replace(" 7000", "\u20097000\u200b"),
    ],
    ids=repr,
)
def test_all_forms_of_utf8_normalize_to_the_same_text(data: bytes | str) -> None:
    assert normalize_text(data) == UTF8_BYTES


def test_text_in_straight_quotes_is_unchanged() -> None:
    text = "a '\u3000“' \"\\\"\u00a0\" it's \u00a0x"
    assert normalize_text(text).decode() == "a '\u3000“' \"\\\"\u00a0\" it's  x"
    assert normalize_text(b"requirepass \xff\xe9") == b"requirepass \xff\xe9"


@pytest.mark.parametrize(
    ("data", "line"),
    [
        (UTF16_BYTES, 1),
        (SAMPLE_TEXT.encode("utf-16"), 1),
        (SAMPLE_TEXT.encode("utf-32"), 1),
        (b"hz 20\n" + "port 7\n".encode("utf-16-le"), 2),  # as PowerShell's >> appends it
        (b"hz 20\nport 7\0000\ntimeout 5\nrequirepass x\n", 2),
        (b"REDIS0011\xfa\x00\x00\x00\xd8\xd8", 1),
    ],
)
def test_wide_encodings_and_nuls_are_rejected_with_the_line(data: bytes, line: int) -> None:
    with pytest.raises(TextError, match="save it with UTF-8 encoding") as caught:
        normalize_text(data)
    assert caught.value.line == line


@pytest.mark.parametrize(
    ("line", "value", "char"),
    [
        ("requirepass “secret”", "secret", "“"),
        ("requirepass „my secret“", "my secret", "„"),
        ("requirepass ‘secret’ ", "secret", "‘"),
        ("requirepass «secret»", "secret", "«"),
        ('requirepass “secret"', "secret", "“"),
        ("requirepass 'secret’", "secret", "’"),
        ("user amy on >“pw” ~*", "pw", "“"),
        ("user 'x' on >“pw” ~*", "pw", "“"),
    ],
)
def test_smart_quotes_around_a_value_are_found(line: str, value: str, char: str) -> None:
    found = find_smart_quotes(line.encode())
    assert found is not None
    assert (found.value, found.reason[0]) == (value, char)
    assert line[found.column - 1] in "“„‘«'"
    assert f"(U+{ord(char):04X})" in found.reason
    assert first_smart_quote(line)


@pytest.mark.parametrize(
    "line",
    ['requirepass "“secret”"', "requirepass it’s", "requirepass ’tis", "a \"b\" 'c'", "a é b"],
)
def test_other_smart_quotes_are_not_reported(line: str) -> None:
    assert find_smart_quotes(line.encode()) is None
