"""A trace is read in every format, encoding and compression, or refused with the line and cause."""

import bz2
import csv
import gzip
import io
import json
import lzma
import struct
import tarfile
import zipfile
from compression import zstd
from contextlib import suppress
from itertools import product
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab import SingleLab
from redislab.caching import TraceError, parse_trace, read_trace
from redislab.caching.eviction import streams
from redislab.caching.eviction import trace as trace_module
from redislab.cli import main
from redislab.wire.clitext import quote

NAMES = ["user:1", "café", "{tag}:2", "cafè", "a" * 40 + "1", "a" * 40 + "2"]
NUMBERS = [0, 1, 0, 2, 3, 1, 4, 5, 4, 0]
KEYS = [NAMES[number] for number in NUMBERS]
STAMP = "1700000000.000001"


def table(separator, *, header=True):
    text = io.StringIO()
    writer = csv.writer(text, delimiter=separator, lineterminator="\n")
    writer.writerows([["time", "Cache Key", "note"]] * header)
    writer.writerows([at, key, 'a, "b"; c'] for at, key in enumerate(KEYS))
    return text.getvalue()


def zipped(*contents):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("__MACOSX/._trace", b"metadata")
        for at, data in enumerate(contents):
            archive.writestr(f"trace-{at}", data)
    return buffer.getvalue()


def tarred(*contents):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w:gz") as archive:
        for at, data in enumerate(contents):
            member = tarfile.TarInfo(f"trace-{at}")
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return buffer.getvalue()


TEXTS = {
    "lines": ("".join(f"{key}\n" for key in KEYS), None),
    "lines with a header": ("key\n" + "\n\n".join(f" {key} " for key in KEYS), None),
    "monitor": (
        "OK\n" + "".join(f'{STAMP} [0 [::1]:5] "GET" {quote(key.encode())}\n' for key in KEYS),
        None,
    ),
    "json": ("".join(json.dumps({"t": 1, "key": key}) + "\n" for key in KEYS), None),
    "title and comment": ("# exported\nRequests of May\n\n" + table(";") + ";;\n", None),
    **{f"header {each!r}": (table(each), None) for each in ",;\t| "},
    **{f"no header {each!r}": (table(each, header=False), 2) for each in ",;\t| "},
}
ENCODINGS = ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "latin-1"]
PACKERS = {
    "gzip": gzip.compress,
    "bz2": bz2.compress,
    "xz": lambda data: lzma.compress(data, preset=0),
    "zstd": zstd.compress,
    "zip": zipped,
    "tar.gz": tarred,
    "tar.zst": lambda data: zstd.compress(gzip.decompress(tarred(data))),
}


@pytest.mark.parametrize("name", TEXTS)
def test_text_is_read_in_every_encoding_line_end_and_compression(name):
    text, column = TEXTS[name]
    plain = product(ENCODINGS, ["\n", "\r\n", "\r"], [bytes])
    for encoding, end, pack in [*plain, *product(["utf-16"], ["\r\n"], PACKERS.values())]:
        trace = parse_trace(pack(text.replace("\n", end).encode(encoding)), column=column)
        assert list(trace) == NUMBERS, (encoding, end, pack)


CONTROLS = [chr(code) for code in range(32) if chr(code) not in "\t\n\r\x1a\x1b"]


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_every_control_character_can_separate_keys_or_columns(encoding):
    texts = [(each.join(KEYS) + end, None) for each in CONTROLS for end in ("", each, "\n")]
    texts += [(table(each), None) for each in CONTROLS[1:]]
    texts += [(table(each, header=False), 2) for each in CONTROLS[1:]]
    texts += [(table("\x1f").replace("\n", end), None) for end in "\0\x1e\x1d\f"]
    for text, column in texts:
        assert list(parse_trace(text.encode(encoding), column=column)) == NUMBERS, text
    # Without a byte-order mark, digits between NULs in UTF-16 are as good as binary keys.
    named = encoding if encoding.startswith("utf-16-") else None
    for step in (1, 7, 99):
        text = "\0".join(str(number * step) for number in NUMBERS)
        assert list(parse_trace(text.encode(encoding), encoding=named)) == NUMBERS, text


def test_nul_separated_keys_are_read_across_blocks():
    trace = parse_trace("".join(f"user:{number % 500:06}\0" for number in range(15_000)))
    assert (len(trace), trace.distinct_keys) == (15_000, 500)


@pytest.mark.parametrize("code", [">I", "<I", ">Q", "<Q"])
def test_binary_keys_of_any_magnitude_are_not_taken_for_separated_text(code):
    for first, count in product([0, 1, 65, 1000, 0x412000, 0x1010101, 0x41424300], [3, 300]):
        if count > 3 or first < 0x10000:  # a few large numbers can be text in every respect
            data = b"".join(struct.pack(code, first + at % count) for at in range(600))
            trace = parse_trace(data)
            assert (len(trace), trace.distinct_keys) == (600, count), first


@pytest.mark.parametrize("code", [">I", "<I", ">Q", "<Q"])
def test_binary_keys_are_read_in_both_widths_and_byte_orders(code):
    assert list(parse_trace(b"".join(struct.pack(code, each) for each in NUMBERS))) == NUMBERS


@pytest.mark.parametrize("prefix", [b"", b"\xc0\xa8"], ids=["hashes", "IP addresses"])
def test_binary_keys_without_zero_bytes_are_not_taken_for_text(prefix):
    keys = [(prefix + Random(number).randbytes(4))[:4] for number in range(500)]
    trace = parse_trace(b"".join(keys * 2))
    assert (len(trace), trace.distinct_keys) == (1000, len(set(keys)))


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_reads_in_a_servers_monitor_output_are_those_that_it_counts(world):
    odd = b'a "b" \\ \n\xff] "'
    with SingleLab(world) as lab:
        client, monitor = lab.client(), lab.client().connection_pool.get_connection()
        monitor.send_command("MONITOR")
        lines = [monitor.read_response()]
        client.set(odd, '"GET" "x"')
        client.get(odd)
        client.mget("a", odd, "")
        client.pipeline().hget("h", "a").incr("n").execute()
        client.eval("return redis.call('get', KEYS[1])", 1, "a")
        client.zunion(["h", "z"])
        lab.client(db=3).get("a")
        client.echo("done")
        while b"done" not in lines[-1]:
            lines.append(monitor.read_response())
        stats = client.info("stats")
    trace = parse_trace(b"\n".join(lines))
    assert list(trace) == [0, 1, 0, 2, 3, 1, 3, 4, 5]
    assert len(trace) == stats["keyspace_hits"] + stats["keyspace_misses"]
    assert "Skipped commands that aren't reads" in str(trace)


def test_cut_off_last_line_of_monitor_output_is_skipped_with_a_note():
    trace = parse_trace(f'$ redis-cli monitor\nOK\n{STAMP} [0 lua] "get" "a"\n{STAMP} [0 lua] "ge')
    assert len(trace) == 1
    assert trace.notes == ("Skipped line 4, the last one, because it is cut off.",)


def test_options_override_detection():
    assert len(parse_trace("a,1\na,2\n", format="lines")) == 2
    assert len(parse_trace("key\nkey\n", header=False)) == 2
    assert len(parse_trace("page\na\n", header=True)) == 1
    assert list(parse_trace("who,what\nx,a\ny,a\n", column="What")) == [0, 0]


def test_concatenated_tables_lose_their_repeated_header():
    assert list(parse_trace(table(",").encode("utf-8-sig") * 2)) == NUMBERS * 2


GET = f'{STAMP} [0 lua] "GET" "a"\n'


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        ("", "no requests"),
        ("OK\n", "no requests"),
        ("time,key\n", "no requests"),
        (f'{STAMP} [0 lua] "SET" "a" "1"\n', "no requests. Skipped .* 1 SET"),
        (GET + "hello\n" + GET, 'line 2: "hello" is not a line of MONITOR'),
        (GET + GET[:-2] + "\n" + GET, "line 2: the quotes"),
        (GET + GET[:-5] + "\n", "line 2: GET has the wrong number"),
        ("1,a\n2,b\n", 'line 1: which column has the keys. Choose one of 1 "1", 2 "a"'),
        ("key,n\na,1\nb\nc,3\n", "line 3: expected 2 columns, but found 1"),
        ("key,n\na,1\nb,c,2\nc,3\n", "line 3: expected 2 columns, but found 3"),
        ("key,n\na,1\n,2\n", "line 3: the key in column 1 is empty"),
        ('key,n\na,1\n"b,2\nc,3\n', "line 3: a bad quote"),
        ('{"key": 1}\n{"kay": 2}\n', 'line 2: the field "key" is missing'),
        ('["a", "b"]', "line 1: expected one JSON object per line"),
        ("user:1\n".encode("cp037") * 50, "one long key"),
        ("user:1/" * 50, "one long key"),
        ("1\0a\n2\0b\n", "line 1: a NUL byte"),
        ("key\na\x1eb\x1ea", "line 2: the separator '.x1e' is in this line"),
        ("a\n" * 50 + "b\0\n", "line 51: a NUL byte"),
        ("a\nb\n".encode("utf-16")[:-1], "line 2: not valid UTF-16"),
        (bytes(9), "9 bytes aren't a whole number"),
        (Random(1).randbytes(4000), "never repeats"),
        (b"REDIS0010\xfa\x09redis-ver", "RDB snapshot"),
        (zipped(b"a", b"b"), "must hold one file, but has 2"),
        (tarred(b"a", b"b"), 'also has "trace-1"'),
        (gzip.compress(zipped(b"a")), "another archive inside"),
        (zipped(gzip.compress(b"a")), "another archive inside"),
    ],
    ids=lambda each: each[:30] if isinstance(each, str) else "bytes",
)
def test_bad_trace_is_refused_with_the_line_and_the_cause(data, cause):
    with pytest.raises(TraceError, match=cause):
        parse_trace(data)


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize("line", [1, 501, 1001])
def test_text_with_a_run_of_nuls_is_not_taken_for_binary_keys(line, encoding):
    lines = [f"user:{number % 50}\n" for number in range(1000)]
    lines.insert(line - 1, "\0" * (8192 - len("".join(lines))))
    with pytest.raises(TraceError, match=f"line {line}: a NUL byte; the file is damaged"):
        parse_trace("".join(lines).encode(encoding))


@pytest.mark.parametrize("code", [">Q", "<Q"])  # with 32 bits, they would be UTF-32
def test_binary_keys_whose_bytes_are_letters_and_line_ends_stay_binary(code):
    trace = parse_trace(b"".join(struct.pack(code, each) for each in b"user:1\n" * 50))
    assert (len(trace), trace.distinct_keys) == (350, 7)


@pytest.mark.parametrize("name", PACKERS)
def test_cut_off_archive_is_refused(name):
    data = PACKERS[name]("\n".join(map(str, range(30_000))).encode())
    with pytest.raises(TraceError, match="damaged or cut off"):
        parse_trace(data[: len(data) * 3 // 4])


@pytest.mark.parametrize(
    ("module", "limit"),
    [
        (streams, "LINE_LENGTH_MAX"),
        (streams, "UNPACKED_BYTES_MAX"),
        (trace_module, "REQUESTS_MAX"),
        (trace_module, "DISTINCT_KEYS_MAX"),
    ],
)
def test_limits_are_enforced(monkeypatch, module, limit):
    monkeypatch.setattr(module, limit, 5)
    with pytest.raises(TraceError, match="the limit of"):
        parse_trace(TEXTS["lines"][0])


PIECES = [GET, STAMP, "key", "a", "1", '{"key":', *'\n\r,;\t| "\\#}\0\x01\x1e\f\ufeff\ud800']


@given(
    st.binary() | st.lists(st.sampled_from(PIECES)).map("".join), st.sampled_from([None, 2, "a"])
)
def test_any_input_gives_a_trace_or_a_trace_error(data, column):
    with suppress(TraceError):
        assert str(parse_trace(data, column=column)).encode()


def test_command_prints_the_table_and_the_size_for_a_target(tmp_path, capsys):
    path = tmp_path / "trace.zip"
    path.write_bytes(zipped(table("\t", header=False)))
    assert list(read_trace(path, column=2)) == NUMBERS
    options = ["--column", "2", "--sizes", "2", "--compare", "--target", "30%"]
    assert main(["cache-size", str(path), *options]) == 0
    *_, row, _, target = capsys.readouterr().out.splitlines()
    assert row.split() == ["2", "20.00%", "80.00%", "2", "2", "3"]
    assert target == "Keys needed for 30% hits with LRU: 4"


@pytest.mark.parametrize(
    ("name", "options", "code", "cause"),
    [
        ("missing", [], 2, "missing: No such file"),
        ("trace", ["--column", "url"], 2, 'trace: line 1: there is no column "url"'),
        ("trace", ["--target", "90"], 1, "40.0% at best"),
    ],
)
def test_command_reports_problems(tmp_path, capsys, name, options, code, cause):
    (tmp_path / "trace").write_text(table(","), encoding="utf-8")
    assert main(["cache-size", str(tmp_path / name), *options]) == code
    assert cause in capsys.readouterr().err
