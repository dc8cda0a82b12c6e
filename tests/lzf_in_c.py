"""The optional C version of LZF, which `make test` doesn't install because it needs a compiler."""

from redislab.wire.rdb import lzf
from tests.prerequisites import skip_or_fail


def compressor():
    """Return the compression function, or end the calling test if the extra `lzf` is missing."""
    if lzf.compress is None:
        skip_or_fail("python-neo-lzf is not installed", "python-neo-lzf")
    return lzf.compress
