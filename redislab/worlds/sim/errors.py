"""Socket errors for the simulation, with the same message on every platform.

Error numbers differ between Linux, Windows and the browser. Clients print them, and that output is
part of a run. So the message uses Linux's number and text, while `errno`, which programs compare,
has the platform's value.
"""

import errno

_LINUX_ERRNOS = {
    errno.EAGAIN: (11, "Resource temporarily unavailable"),
    errno.EPIPE: (32, "Broken pipe"),
    errno.ECONNRESET: (104, "Connection reset by peer"),
    errno.ETIMEDOUT: (110, "Connection timed out"),
    errno.ECONNREFUSED: (111, "Connection refused"),
}


def os_error[Failure: OSError](kind: type[Failure], code: int, text: str = "") -> Failure:
    """Create an OSError with Linux's number and text in its message.

    Args:
        kind: The exception class.
        code: The platform's `errno`.
        text: The message; "" uses Linux's text.
    """
    number, default_text = _LINUX_ERRNOS[code]
    failure = kind(number, text or default_text)
    failure.errno = code
    return failure
