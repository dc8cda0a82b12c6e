"""The grader's rules don't depend on the command line, and its tests don't depend on imports."""

import ast

from tests.conventions.source_files import ROOT, project_files, relative_name, syntax_tree


def imported_names(module: ast.Module) -> dict[str, str]:
    """Return the dotted name behind each name that a module imports."""
    names = {}
    for node in ast.walk(module):
        if isinstance(node, ast.Import):
            names |= {each.asname or each.name: each.name for each in node.names}
        elif isinstance(node, ast.ImportFrom):
            names |= {x.asname or x.name: f"{node.module}.{x.name}" for x in node.names}
    return names


def patched_imports(test: ast.Module) -> list[str]:
    """Return the names that a test replaces in a module of ours that only imports them."""
    known, found = imported_names(test), []
    for node in ast.walk(test):
        if not isinstance(node, ast.Call):
            continue
        if not ast.unparse(node.func).endswith(("setattr", "patch", "patch.object")):
            continue
        match node.args:
            case [ast.Constant(str(target)), *_]:
                module, _, name = target.rpartition(".")
            case [ast.Name(owner), ast.Constant(str(name)), *_]:
                module = known.get(owner, owner)
            case _:
                continue
        path = ROOT / f"{module.replace('.', '/')}.py"
        if path.is_file() and name in imported_names(syntax_tree(path)):
            found.append(f"{module}.{name}")
    return found


def test_the_check_tells_an_imported_name_from_a_defined_one():
    test = ast.parse(
        "from redislab import textfiles as files\n"
        "monkeypatch.setattr(files, 'tr', str); monkeypatch.setattr(files, 'decode', str)\n"
        "mock.patch('redislab.textfiles.suppress')"
    )
    assert patched_imports(test) == ["redislab.textfiles.tr", "redislab.textfiles.suppress"]


def test_no_test_of_the_sheets_patches_an_imported_name():
    found = [
        f"{relative_name(path)} patches {name}"
        for path in project_files(".py", under="tests/sheets")
        for name in patched_imports(syntax_tree(path))
    ]
    assert found == []


def test_only_the_command_line_knows_argparse():
    folders = {
        relative_name(path.parent)
        for path in project_files(".py", under="redislab/sheets")
        for name in imported_names(syntax_tree(path)).values()
        if name.partition(".")[0] == "argparse"
    }
    assert folders == {"redislab/sheets/cli"}
