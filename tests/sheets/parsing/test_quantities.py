"""Numbers and units in the answers to exercise sheets."""

import pytest

from redislab.sheets.parsing.quantities import parse_quantity


@pytest.mark.parametrize(
    ("text", "unit", "value"),
    [
        ("t = 2 * 3 = 6 s", "s", 6),
        ("6 s (2 * 3)", "s", 6),
        ("7,3 s", "s", 7.3),
        ("0,250", "s", 0.25),
        ("1.5 min", "s", 90),
        ("2 hours", "s", 7200),
        ("250 µs", "ms", 0.25),
        ("\u22121e3 ms", "s", -1),
        ("1,250", "ms", 1250),
        ("about 1,250 writes", "writes", 1250),
        ("1.250.000", "keys", 1_250_000),
        ("1.250,5", "ms", 1250.5),
        ("1 250", "keys", 1250),
        ("2k", "keys", 2000),
        ("2 million bytes", "kB", 2000),
        ("2 MB", "bytes", 2_000_000),
        ("2mb", "bytes", 2 * 1024**2),  # as in redis.conf
        ("2 KiB", "bytes", 2048),
        ("500 MB", "GB", 0.5),
        *((each, "GB", 10) for each in ("10 G", "10g", "10个G", "十个G", "ten gigs", "10000M")),
        *(
            (each, "hits", 12)
            for each in ("十二", "一十二次", "共十二次", "Twelve hits.", "约十二个")
        ),
        ("两个副本", "replicas", 2),
        ("零", "writes", 0),
        ("一百零五", "keys", 105),
        ("三千五百二十万", "keys", 35_200_000),
        ("1万2千", "keys", 12_000),
        ("一点五万左右", "keys", 15_000),
        ("三秒", "ms", 3000),
        ("about twenty-one seconds", "s", 21),
        ("two point five", "s", 2.5),
        ("a hundred and five thousand two hundred", "keys", 105_200),
        ("(1,000 + 250) * 2 = 2,500", "keys", 2500),
        ("40 /s", "writes a second", 40),
        ("127.0.0.1:7001", "port", 7001),
    ],
)
def test_answer_is_converted_to_the_unit(text, unit, value):
    assert parse_quantity(text, unit, whole=False) == pytest.approx(value)


@pytest.mark.parametrize(
    ("text", "unit", "message"),
    [
        ("1,250", "s", "write 1.250 or 1250"),
        ("1,250 MB", "bytes", "two ways"),
        ("5 m", "s", "must be in s"),
        ("5 s", "writes", "must be in writes"),
        ("5 kB", "ms", "must be in ms"),
        ("5 or 6", "s", "not a number"),
        ("1.2.3", "s", "not a number"),
    ],
)
def test_ambiguous_answer_or_wrong_unit_is_rejected(text, unit, message):
    with pytest.raises(ValueError, match=message):
        parse_quantity(text, unit, whole=False)


@pytest.mark.parametrize(
    ("bound", "texts"),
    [
        (
            "lower",
            ["≥3", ">= 3", "At least three", "至少要三秒", "需要至少3秒", "3 or more", "3秒以上"],
        ),
        ("upper", ["≤3", "<=3 s", "at most 3", "不超过3秒", "3 or less", "三秒以内"]),
    ],
)
def test_a_bound_is_read_only_if_the_question_asks_for_it(bound, texts):
    for text in texts:
        assert parse_quantity(text, "s", whole=True, bound=bound) == 3
        for other in {"", "lower", "upper"} - {bound}:
            with pytest.raises(ValueError, match=r"not a number|must be in"):
                parse_quantity(text, "s", whole=True, bound=other)


def test_comma_in_a_whole_number_separates_thousands():
    assert parse_quantity("1,250", "s", whole=True) == 1250
