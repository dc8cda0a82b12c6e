"""Read the parameters of a user's function without evaluating its annotations."""

import inspect
from annotationlib import Format
from collections.abc import Callable


def signature_of(function: Callable[..., object]) -> inspect.Signature:
    """Return a callable's signature, whatever its annotations name.

    By default, `inspect.signature` evaluates them, and so raises NameError for a type that is
    imported under `TYPE_CHECKING`.
    """
    return inspect.signature(function, annotation_format=Format.FORWARDREF)
