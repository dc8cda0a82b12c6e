"""The AOF manifest's format, with the error messages of Redis 7.0."""

import pytest

from redislab.server.persistence.manifest import ManifestError, parse

BASE, INCREMENT = b"file a seq 3 type b\n", b"file b seq 7 type i\n"


@pytest.mark.parametrize(
    ("text", "reason", "number"),
    [
        (b"", "Found an empty AOF manifest", 0),
        (BASE[:-1], "The AOF manifest file contains too long line", 1),
        (BASE + b"\n", "Invalid AOF manifest file format", 2),
        (b"file a seq 0 type b\n", "Invalid AOF manifest file format", 1),
        (b"file a seq 1 type b extra\n", "Invalid AOF manifest file format", 1),
        (b"file a/b seq 1 type b\n", "File can't be a path, just a filename", 1),
        (b"file a seq 1 type x\n", "Unknown AOF file type", 1),
        (BASE + b"# comment\n" + BASE, "Found duplicate base file information", 3),
        (INCREMENT + INCREMENT, "Found a non-monotonic sequence number", 2),
    ],
)
def test_invalid_manifest_is_rejected_with_its_line(text, reason, number):
    with pytest.raises(ManifestError) as raised:
        parse(text)
    assert (str(raised.value), raised.value.number) == (reason, number)


def test_new_files_continue_the_numbers_of_a_loaded_manifest():
    loaded = parse(INCREMENT + BASE)
    assert [file.name for file in loaded.data_files] == ["a", "b"]
    rewritten = loaded.with_increment("x y").with_base("x", "rdb").rewritten(keep_last=True)
    assert rewritten.text().splitlines() == [
        "file x.4.base.rdb seq 4 type b",
        "file b seq 7 type h",
        "file a seq 3 type h",
        'file "x y.8.incr.aof" seq 8 type i',
    ]
    assert parse(rewritten.text().encode()) == rewritten
