"""Find the global names that a cell reads and binds, following Python's scoping rules."""

import ast
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)


@dataclass
class NameUsage:
    """The global names of one cell.

    Attributes:
        read: The names whose values it may take from earlier cells.
        bound: The names that it may bind.
        replaced: The names that it always binds.
        fixed: The names that it binds only by an import, a definition, or a constant.
        captured: For a bound name, the globals that are looked up later, when its value is called.
        assigned_by_functions: The names in its `global` statements.
    """

    read: set[str] = field(default_factory=set)
    bound: set[str] = field(default_factory=set)
    replaced: set[str] = field(default_factory=set)
    fixed: set[str] = field(default_factory=set)
    captured: dict[str, set[str]] = field(default_factory=dict)
    assigned_by_functions: set[str] = field(default_factory=set)


def name_usage(tree: ast.Module) -> NameUsage:
    """Return the global names that a cell reads and binds."""
    usage = NameUsage(assigned_by_functions=_declared_global(tree))
    usage.read = _read_by_block(tree.body, usage.replaced)
    variables = set[str]()
    for statement in tree.body:
        bound = _bound([statement])
        usage.bound |= bound
        match statement:
            case ast.Import() | ast.ImportFrom() | ast.Assign([ast.Name()], ast.Constant()):
                continue
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                pass
            case _:
                variables |= bound
        lazy = (*_FUNCTIONS, ast.GeneratorExp)
        captured = _read(node for node in ast.walk(statement) if isinstance(node, lazy))
        if isinstance(statement, _DEFINITIONS):
            captured &= _read([statement])  # not the locals of an enclosing function
        for name in bound:
            usage.captured.setdefault(name, set()).update(captured)
    usage.fixed = usage.bound - variables
    return usage


def _read_by_block(statements: Iterable[ast.stmt], known: set[str]) -> set[str]:
    """Return what statements read before they bind it; add what they always bind to `known`."""
    read = set[str]()
    for statement in statements:
        match statement:
            case ast.For(target, values, body, otherwise):
                read |= _read([values, target]) - known
                read |= _read_by_block(body, known | _bound([target]))
                read |= _read_by_block(otherwise, set(known))
            case ast.If(test, body, otherwise) | ast.While(test, body, otherwise):
                read |= _read([test]) - known
                read |= _read_by_block(body, set(known)) | _read_by_block(otherwise, set(known))
            case ast.With(items, body):
                for item in items:
                    read |= _read([item]) - known
                    known |= _bound([item.optional_vars] if item.optional_vars else [])
                read |= _read_by_block(body, set(known))  # a context manager may suppress an error
            case ast.Try(body, handlers, otherwise, final):
                read |= _read_by_block([*body, *otherwise], set(known))
                for handler in handlers:
                    read |= _read([handler.type] if handler.type else []) - known
                    read |= _read_by_block(handler.body, known | {handler.name or ""})
                read |= _read_by_block(final, known)
            case _:
                read |= _read([statement]) - known
                known |= _always_bound(statement)
    return read


def _always_bound(statement: ast.stmt) -> set[str]:
    match statement:
        case ast.Assign(targets):
            return _bound(targets)
        case ast.AnnAssign(target, value=ast.expr()):
            return _bound([target])
        case ast.Import(names) | ast.ImportFrom(names=names):
            # `import a.b` adds to the package `a`, so an earlier `import a.c` still matters.
            return _bound(each for each in names if each.asname or "." not in each.name)
    return {statement.name} if isinstance(statement, _DEFINITIONS) else set()


def _read(nodes: Iterable[ast.AST]) -> set[str]:
    """Return the names that some code looks up in the scope around it."""
    read = set[str]()
    for node in nodes:
        children = list(ast.iter_child_nodes(node))
        if isinstance(node, _FUNCTIONS):
            body: list[ast.AST] = [node.body] if isinstance(node, ast.Lambda) else [*node.body]
            local = _bound(body) | {
                each.arg for each in ast.iter_child_nodes(node.args) if isinstance(each, ast.arg)
            }
            read |= (_read(body) - local) | _declared_global(node)
            children = [each for each in children if each not in body]
        elif isinstance(node, _COMPREHENSIONS):
            read |= _read(children) - _bound(each.target for each in node.generators)
            children = [node.generators[0].iter]
        elif isinstance(node, ast.AugAssign) and isinstance(node.target, ast.Name):
            read.add(node.target.id)
        elif isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Store):
            read.add(node.id)
        read |= _read(children)
    return read


def _bound(nodes: Iterable[ast.AST]) -> set[str]:
    """Return the names that some code may bind in its own scope."""
    return {name for node in nodes for name in _bindings(node)}


def _bindings(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.FunctionDef(name) | ast.AsyncFunctionDef(name) | ast.ClassDef(name):
            yield name
            return
        case ast.Lambda():
            return
        case ast.comprehension(ifs=conditions):  # its target is local, but `:=` is not
            yield from _bound(conditions)
            return
        case ast.Name(name, ast.Store() | ast.Del()) | ast.ExceptHandler(name=str(name)):
            yield name
        case ast.MatchAs(name=str(name)) | ast.MatchStar(str(name)):
            yield name
        case ast.MatchMapping(rest=str(name)):
            yield name
        case ast.alias(name, alias):
            yield (alias or name).partition(".")[0]
    yield from _bound(ast.iter_child_nodes(node))


def _declared_global(tree: ast.AST) -> set[str]:
    return {name for node in ast.walk(tree) if isinstance(node, ast.Global) for name in node.names}
