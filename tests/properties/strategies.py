"""Hypothesis strategies for parser input.

Random bytes rarely get past the first check, so most inputs are corrupted samples.
"""

from hypothesis import strategies as st

EDGE_CASE_WORDS = [
    *(b"", b"0", b"1", b"-1", b"+7", b"65536", b"16384", b"0x10", b"1.5", b"1e999", b"nan", b"5gb"),
    *(b"%d" % 2**64, b"9" * 5000, "٣".encode(), "²".encode(), b"yes", b"no", b"word", b"a" * 300),
    *(b"\0", b"\xff", b"\xff\xfe", b"\xef\xbb\xbf", b'"', b"'", b'""', b'"a b"', b"\\", b"#"),
    *(b'"\\x00"', b'"\\n"', b'"\\xff"', "“a”".encode(), "\u00a0".encode(), b"\r", b"\t", b"\x0b"),
    *(b":", b",", b"-", b"*", b"[", b"{", b"(", b"%"),
]
words = st.sampled_from(EDGE_CASE_WORDS) | st.binary(max_size=6)


@st.composite
def damaged(draw, samples):
    """A sample with up to three byte ranges replaced, removed or inserted."""
    data = draw(samples)
    for _ in range(draw(st.integers(1, 3))):
        start = draw(st.integers(0, len(data)))
        removed = draw(st.sampled_from([0, 1, 2, 8, len(data)]))
        data = data[:start] + draw(words) + data[start + removed :]
    return data


@st.composite
def edited(draw, samples):
    """A text with up to three words replaced, or lines repeated or removed."""
    lines = [line.split(b" ") for line in draw(samples).split(b"\n")]
    for _ in range(draw(st.integers(1, 3))):
        line = draw(st.sampled_from(lines))
        match draw(st.sampled_from(["word", "word", "word", "repeat", "remove"])):
            case "word":
                line[draw(st.integers(0, len(line) - 1))] = draw(words)
            case "repeat":
                lines.append(list(line))
            case "remove":
                line[:] = [b""]
    return b"\n".join(b" ".join(line) for line in lines)


def any_input(samples):
    """Edited samples, corrupted samples and random bytes, all of which a parser must survive."""
    return edited(samples) | damaged(samples) | st.binary(max_size=50)
