"""The list of the public API has what readers are shown, with its types, and nothing else."""

import inspect
import re
from importlib import import_module

import pytest
import redis

from book.tools.api import public
from tests.book.api import shown_names
from tests.conventions.source_files import project_files

LISTED = {
    (module, name): value
    for module, names in public.public_modules().items()
    for name, value in names.items()
}


def is_lesson_helper(module):
    return module.startswith("redislab.lessons.")


@pytest.fixture(scope="module")
def imports():
    return shown_names.shown_imports()


def test_readers_import_only_listed_names(imports):
    assert len(imports) > 200
    unlisted = [name for name in imports if name not in LISTED and not is_lesson_helper(name[0])]
    assert [f"{imports[name]}: {'.'.join(name)}" for name in unlisted] == []


def test_only_notebooks_import_the_helpers_of_lessons():
    for path in shown_names.READER_FILES:
        for module, name in shown_names.imported_names(shown_names.text_of(path)):
            if is_lesson_helper(module):
                assert path.suffix == ".ipynb" or "notebooks" in path.parts, path
                assert name in import_module(module).__all__


def test_every_exception_and_warning_that_a_guide_names_is_listed():
    source = "".join(x.read_text(encoding="utf-8") for x in project_files(".py", under="redislab"))
    ours = set(re.findall(r"(?m)^class (\w+(?:Error|Warning))\b", source))
    named = ours & shown_names.words_in_guides()
    assert len(named) > 4
    assert named - {name for _, name in LISTED} - set(dir(redis.exceptions)) == set()


def test_every_type_that_a_public_name_takes_or_returns_is_listed():
    listed = [*LISTED.values(), *public.result_types()]
    assert [cls for cls in shown_names.related_types(listed) if cls not in listed] == []


def test_every_listed_name_is_shown_or_needed_by_one_that_is(imports):
    words = {*shown_names.words_in_guides(), "__version__"}
    shown = [value for key, value in LISTED.items() if key in imports or key[1] in words]
    needed = shown + shown_names.related_types(shown)
    # Type aliases appear only in signatures, and exceptions only in docstrings.
    source = "\n".join(
        inspect.getsource(inspect.unwrap(x)) for x in needed if callable(x) and _has_source(x)
    )
    mentioned = set(re.findall(r"\w+", source))
    unexplained = [
        name
        for (_, name), value in LISTED.items()
        if value not in needed and not (name in mentioned and _is_alias_or_exception(value))
    ]
    assert unexplained + [cls for cls in public.result_types() if cls not in needed] == []


def _has_source(value):
    return inspect.isclass(value) or inspect.isfunction(inspect.unwrap(value))


def _is_alias_or_exception(value):
    return issubclass(value, Exception) if inspect.isclass(value) else not _has_source(value)


@pytest.mark.parametrize(
    ("code", "name"),
    [
        ("from redislab.labs.single import SingleLab", "redislab.labs.single.SingleLab"),
        ("import redislab\nredislab.views.Table()", "redislab.views.Table"),
        (
            "from redislab.views.diagrams import figures as charts\ncharts.GRID_COLOR",
            "redislab.views.diagrams.figures.GRID_COLOR",
        ),
    ],
)
def test_internal_name_is_found_however_it_is_imported(code, name):
    [found] = shown_names.imported_names(code)
    assert ".".join(found) == name
    assert found not in LISTED
