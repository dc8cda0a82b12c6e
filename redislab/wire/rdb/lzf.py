"""LZF compression of RDB strings (`src/lzf_c.c` and `lzf_d.c` of Redis 7.0).

A compressed string is a sequence of instructions. A control byte n below 32 is followed by n + 1
literal bytes. Any other byte is a back-reference: its top three bits are the length minus two (7
means that the next byte is added), and the remaining bits and the following byte are the distance
minus one.

An instruction yields about seven bytes and takes Python 0.2 microseconds, so the C function of
`python-neo-lzf` (the `lzf` extra) is used if it is installed. Compressing in Python would be
slower still, at 0.1 microseconds per byte or more, so it is done in C or not at all.
"""

from collections.abc import Callable

_MAX_EXPANSION = 88  # a three-byte instruction yields at most 264 bytes
_MIN_SAVING = 4  # bytes that compression must save


def decompress_in_python(data: bytes, length: int) -> bytes | None:
    """Return the decompressed string, or None if the data is invalid or the length is wrong."""
    out = bytearray()
    at, end = 0, len(data)
    size = 0  # the output size according to the instructions
    try:
        while at < end:
            control = data[at]
            at += 1
            if control < 32:
                stop = at + control + 1
                out += data[at:stop]
                size += control + 1
                if stop >= end:
                    at = stop
                    break
                control = data[stop]  # a back-reference usually follows
                at = stop + 1
                if control < 32:
                    at = stop
                    continue
            if control < 224:
                count = (control >> 5) + 2
                begin = size - ((control & 31) << 8 | data[at]) - 1
                at += 1
            else:
                count = data[at] + 9
                begin = size - ((control & 31) << 8 | data[at + 1]) - 1
                at += 2
            if begin < 0:
                return None
            stop = begin + count
            if stop <= size:
                out += out[begin:stop]
            else:  # the copy overlaps its own output
                out += (out[begin:] * (count // (size - begin) + 1))[:count]
            size += count
    except IndexError:
        return None
    return bytes(out) if at == end and len(out) == size == length else None


def _choose_decompression() -> Callable[[bytes, int], bytes | None]:
    """Return the C decompressor of the `lzf` package if installed, otherwise the Python one."""
    try:
        from lzf import decompress as in_c
    except ImportError:
        return decompress_in_python

    def checked_decompress(data: bytes, length: int) -> bytes | None:
        if not data or length > _MAX_EXPANSION * len(data):  # do not even allocate that much
            return None if length else b""
        try:
            out: bytes | None = in_c(data, length)
        except ValueError:
            return None
        return out if out is not None and len(out) == length else None

    return checked_decompress


def _choose_compression() -> Callable[[bytes], bytes | None] | None:
    """Return the C compressor of the `lzf` package, or None if it is not installed."""
    try:
        from lzf import compress as in_c
    except ImportError:
        return None

    def checked_compress(data: bytes) -> bytes | None:
        """Compress a string of at least six bytes; return None if that saves fewer than four."""
        # The C function allows one more byte of output than the limit it is given.
        out: bytes | None = in_c(data, len(data) - _MIN_SAVING - 1)
        return out

    return checked_compress


decompress = _choose_decompression()

# None if the package is not installed. As in Redis, its hash table is not cleared between strings,
# so the output for a given string is always valid but not deterministic.
compress = _choose_compression()
