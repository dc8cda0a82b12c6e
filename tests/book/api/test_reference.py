"""The references of the API and the command line are complete, and their examples work."""

import inspect
import re
import shutil
import subprocess
import sys
import textwrap

import pytest

import redislab
from book.tools.api import command_reference, docstrings, public, reference
from book.tools.lessons import GENERATED_PAGES, pages
from redislab import cli
from tests.conventions.source_files import ROOT, project_files, relative_name

LABS = ["SingleLab", "ReplicationLab", "SentinelLab", "ClusterLab", "RingLab", "StackLab"]


def python_blocks(text):
    blocks = re.findall(r"(?ms)^( *)```python\n(.*?)^\1```", text)
    return [textwrap.dedent(code) for _, code in blocks]


def lab_examples(name):
    """Return the code blocks in the Example section of a lab class's docstring."""
    return python_blocks(inspect.getdoc(getattr(redislab, name)).partition("\nExample:\n")[2])


@pytest.fixture(scope="module")
def entries():
    """Return the text of each entry of the reference, by its module and name."""
    found, module = {}, None
    text = "\n".join(reference.reference_pages().values())
    for match in re.finditer(r"(?ms)^(`{4,})\{py:(\w+)\} ([\w.]+)(.*?)^\1$", text):
        if match[2] == "module":
            module = match[3]
        else:
            stated = re.search(r"(?m)^:module: (\S+)", match[4])
            found[stated[1] if stated else module, match[3]] = match[4]
    return found


@pytest.fixture(scope="module")
def objects():
    """Return every public object by its module and name."""
    found = {(cls.__module__, cls.__name__): cls for cls in public.result_types()}
    for module, names in public.public_modules().items():
        found |= {(module, name): value for name, value in names.items()}
    assert len(found) > 200
    return found


def listed_members(entry):
    return set(re.findall(r"(?m)(?:\{py:(?:method|property)\} |^- `|\{py:obj\}`)(\w+)", entry))


def test_every_public_name_has_an_entry(entries, objects):
    assert set(entries) <= set(objects)
    described = [objects[key] for key in entries]
    missing = [
        key
        for key, value in objects.items()
        if key not in entries and not (callable(value) and value in described)
    ]
    assert missing == []


def test_every_member_of_a_public_class_is_listed(entries, objects):
    missing, count = [], 0
    for key, entry in entries.items():
        cls = objects[key]
        if not inspect.isclass(cls):
            continue
        foreign = [base for base in cls.__mro__ if not base.__module__.startswith("redislab")]
        names = {name for name in dir(cls) if not name.startswith("_")}
        names -= {name for base in foreign for name in dir(base)}
        count += len(names)
        missing += [(*key, name) for name in sorted(names - listed_members(entry))]
    assert count > 1000
    assert missing == []


def test_every_public_class_function_and_method_has_a_docstring(objects):
    missing = []
    for key, value in objects.items():
        if inspect.isfunction(value) and not value.__doc__:
            missing.append(key)
        if inspect.isclass(value):
            # A dataclass without a docstring gets its signature as one.
            if not value.__doc__ or value.__doc__.startswith(f"{value.__name__}("):
                missing.append(key)
            missing += [
                (*key, member.name)
                for member in public.members(value)
                if member.function and not inspect.getdoc(getattr(value, member.name))
            ]
    assert missing == []


def test_every_public_attribute_has_a_description(entries, objects):
    missing, count = [], 0
    for key, entry in entries.items():
        if not inspect.isclass(objects[key]):
            continue
        # A constructor's parameter of the same name does not count as a description.
        section = entry.partition("**Attributes**\n\n")[2].partition("\n\n")[0]
        described = re.findall(r"(?m)^- `(\w+)`(?: \(`[^`]*`\))?: \S", section)
        names = [each.name for each in public.members(objects[key]) if each.function is None]
        count += len(names)
        missing += [(*key, name) for name in names if name not in described]
    assert count > 500
    assert missing == []


@pytest.mark.parametrize("name", ["NodeRef", "RealNodes", "WorldName"])
def test_signatures_link_to_a_described_type_alias(name, entries):
    assert entries["redislab.labs", name].partition("\n\n")[2].strip()
    assert f"{{py:class}} {name}\n" in reference.reference_pages()["book/api-labs"]
    assert any(f"~redislab.labs.{name}" in entry for entry in entries.values())


def test_no_literal_is_left_in_prose_where_sphinx_would_curl_its_quotes():
    found = []
    for text in reference.reference_pages().values():
        prose = re.sub(r"(?ms)^```\w+$.*?^```$|^(?:````|:[\w-]+:)[^\n]*", "", text)
        found += re.findall(r'.*(?:"|--\w).*', re.sub(r"`[^`]*`", "", prose))
    assert found == []
    assert docstrings.to_myst('As {"maxmemory": "10mb"}.') == 'As `{"maxmemory": "10mb"}`.'


def test_the_first_page_lists_the_public_packages():
    text = (ROOT / "book" / "api.md").read_text(encoding="utf-8")
    assert tuple(re.findall(r"(?m)^\| \{py:mod\}`(\S+)`", text)) == reference.PACKAGES


def test_every_reference_page_is_in_the_table_of_contents():
    assert {*reference.PAGES, command_reference.PAGE} <= set(GENERATED_PAGES) & set(pages(ROOT))


def test_the_command_reference_has_the_help_of_every_command():
    page = command_reference.command_page()
    subcommands = re.findall(r"\w+", unknown_sheets_subcommand_stderr().partition("choose from")[2])
    assert len(subcommands) >= 4
    for words in [*([name] for name in cli.COMMANDS), *(["sheets", name] for name in subcommands)]:
        assert f"# redislab {' '.join(words)}\n" in page
        assert command_reference.help_text(words).rstrip() in page


def unknown_sheets_subcommand_stderr():
    command = [sys.executable, "-m", "redislab", "sheets", "?"]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stderr


def test_docstring_sections_and_code_become_myst():
    docstring = """Send <name> a `<key>`.

        send(1)

    Args:
        name: The first line,
            and the second.

    Attributes:
        low, high: The bounds.

    Example:
        ```python
        if 1 < 2:
            send(2)
        ```
    """
    assert docstrings.to_myst(docstring) == (
        "Send \\<name> a `<key>`.\n\n```python\nsend(1)\n```\n\n"
        "**Parameters**\n\n- `name`: The first line, and the second.\n\n"
        "**Example**\n\n```python\nif 1 < 2:\n    send(2)\n```"
    )
    assert docstrings.attributes(docstring) == {"low": "The bounds.", "high": "The bounds."}


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", LABS)
def test_each_lab_shows_an_example_that_runs(name, entries, capsys):
    examples = lab_examples(name)
    assert examples
    for example in examples:
        assert example in entries["redislab", name]
        exec(example, {})
        assert capsys.readouterr().out


@pytest.mark.end_to_end
def test_the_example_of_the_first_page_runs(capsys):
    [example] = python_blocks((ROOT / "book" / "api.md").read_text(encoding="utf-8"))
    exec(example, {})
    assert capsys.readouterr().out in {"redis-2\n", "redis-3\n"}


@pytest.mark.end_to_end
@pytest.mark.timeout(600)
def test_mypy_accepts_every_example(tmp_path):
    examples = {name: lab_examples(name) for name in LABS}
    # The cache module is quoted method by method, so check its whole files.
    excerpt = r"(?s)<!-- quote: examples/(?:cache|flask|django)/\S+ -->\n```python\n.*?```"
    shutil.copytree(ROOT / "examples/cache", tmp_path, dirs_exist_ok=True)
    for path in [ROOT / "README.md", *project_files(".md", under="book")]:
        blocks = python_blocks(re.sub(excerpt, "", path.read_text(encoding="utf-8")))
        # Tests have no annotations. The next test runs them instead.
        examples[relative_name(path)] = [each for each in blocks if "def test_" not in each]
    assert sum(map(len, examples.values())) > 10
    for name, blocks in examples.items():
        program = ""
        for number, block in enumerate(blocks, 1):
            # An example that does not import redislab continues the one before it.
            program = block if re.search(r"(from|import) redislab", block) else program + block
            file = tmp_path / f"example_{re.sub(r'[^A-Za-z]', '_', name)}_{number}.py"
            file.write_text(program, encoding="utf-8")
    command = [sys.executable, "-m", "mypy", "--pretty", *map(str, sorted(tmp_path.glob("*.py")))]
    # redis-py has no annotations for these.
    command += [f"--untyped-calls-exclude=redis.{x}" for x in ("sentinel", "cluster.ClusterNode")]
    command += ["--cache-dir", tmp_path / "cache"]  # other options would void the linter's cache
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.integration
def test_every_pytest_example_passes(tmp_path):
    pages = [ROOT / "README.md", *project_files(".md", under="book")]
    blocks = [each for page in pages for each in python_blocks(page.read_text(encoding="utf-8"))]
    examples = [each for each in blocks if "def test_" in each]
    assert examples
    (tmp_path / "test_examples.py").write_text("\n\n".join(examples), encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-p", "redislab.testing"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
