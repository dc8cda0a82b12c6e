"""Parse and evaluate the spreadsheet-style formulas in the rules for choosing a deployment mode.

    parse_formula("max(3, data / room)")    ["max", 3, ["/", "data", "room"]]

A tree is a number, a name, or a list of an operation and its arguments, so it can be sent as JSON.
The views' `static/choosing-plans.js` evaluates the same trees in a browser, and a test compares the
two. Nothing is ever executed as Python.
"""

import ast
import math
from collections.abc import Callable, Mapping

type Tree = float | str | list[Tree]
"""A parsed formula: a number, a variable name, or a list `[operation, *arguments]`."""


class FormulaError(ValueError):
    """A formula is invalid; the message quotes it and says what is wrong."""


def _divide(a: float, b: float) -> float:
    """Divide, with 0 / 0 defined as 0 and any other division by zero as infinity."""
    if b == 0:
        return 0.0 if a == 0 else math.copysign(math.inf, a)
    return a / b


def _infinity_safe_rounder(rounded: Callable[[float], int]) -> Callable[[float], float]:
    """Wrap `math.ceil` or `math.floor` so that infinity passes through instead of raising."""
    return lambda value: value if math.isinf(value) else float(rounded(value))


_OPERATIONS: dict[str, Callable[..., float]] = {
    "+": lambda a, b: a + b,
    "-": lambda a, b: a - b,
    "*": lambda a, b: a * b,
    "/": _divide,
    ">": lambda a, b: float(a > b),
    "<": lambda a, b: float(a < b),
    "min": min,
    "max": max,
    "ceil": _infinity_safe_rounder(math.ceil),
    "floor": _infinity_safe_rounder(math.floor),
    "sqrt": lambda a: math.sqrt(max(0, a)),
}
"""The function for each operation in a tree, except "if". Comparisons return 1.0 or 0.0."""
_OPERATORS: dict[type[ast.AST], str] = {
    ast.Add: "+",
    ast.Sub: "-",
    ast.Mult: "*",
    ast.Div: "/",
    ast.Gt: ">",
    ast.Lt: "<",
}
"""The operation name for each Python operator that a formula may use."""
_ARITY = {"min": 2, "max": 2, "ceil": 1, "floor": 1, "sqrt": 1}
"""The number of arguments of each function: a minimum for min and max, exact for the others."""
_SYNTAX_HINT = (
    "use only numbers, names, + - * / ( ), min, max, ceil, floor, sqrt, and `a if b > c else d`"
)
"""The summary of the formula syntax that ends each parse error message."""


def parse_formula(formula: str | float) -> Tree:
    """Parse a formula into a tree; raise FormulaError if it is invalid."""
    if not isinstance(formula, str):
        return _require_number(formula, str(formula))
    try:
        parsed = ast.parse(formula.strip(), mode="eval")
    except (SyntaxError, ValueError) as error:
        raise FormulaError(f"cannot parse the formula {formula!r}: {_SYNTAX_HINT}") from error
    return _convert_node(parsed.body, formula)


def variable_names(branch: Tree) -> set[str]:
    """Return the variable names that a tree refers to."""
    if isinstance(branch, str):
        return {branch}
    if isinstance(branch, list):
        return set().union(*(variable_names(each) for each in branch[1:]))
    return set()


def evaluate(branch: Tree, variables: Mapping[str, float]) -> float:
    """Evaluate a tree with the given variables; raise KeyError for an unknown name."""
    if isinstance(branch, str):
        return variables[branch]
    if not isinstance(branch, list):
        return float(branch)
    operation, *arguments = branch
    if operation == "if":
        condition, then, otherwise = arguments
        return evaluate(then if evaluate(condition, variables) else otherwise, variables)
    return _OPERATIONS[str(operation)](*(evaluate(each, variables) for each in arguments))


def _require_number(number: object, formula: str) -> float:
    """Return a finite int or float unchanged; raise FormulaError for anything else."""
    if isinstance(number, bool) or not isinstance(number, int | float) or not math.isfinite(number):
        raise FormulaError(f"{number!r} in {formula!r} is not a number: {_SYNTAX_HINT}")
    return number


def _convert_node(node: ast.expr, formula: str) -> Tree:
    """Convert a Python AST node to a tree; `formula` is the source text for error messages."""

    def convert_all(*nodes: ast.expr) -> list[Tree]:
        """Convert the operands of `node`."""
        return [_convert_node(each, formula) for each in nodes]

    match node:
        case ast.Constant(value=number):
            return _require_number(number, formula)
        case ast.Name(id=name):
            return name
        case ast.UnaryOp(op=ast.USub(), operand=operand):
            return ["-", 0, *convert_all(operand)]
        case ast.BinOp(left=left, op=sign, right=right) if type(sign) in _OPERATORS:
            return [_OPERATORS[type(sign)], *convert_all(left, right)]
        case ast.Compare(left=left, ops=[sign], comparators=[right]) if type(sign) in _OPERATORS:
            return [_OPERATORS[type(sign)], *convert_all(left, right)]
        case ast.IfExp(test=test, body=body, orelse=orelse):
            return ["if", *convert_all(test, body, orelse)]
        case ast.Call(func=ast.Name(id=name), args=arguments, keywords=[]) if name in _ARITY:
            arity = _ARITY[name]
            if len(arguments) >= arity and (arity > 1 or len(arguments) == 1):
                return [name, *convert_all(*arguments)]
    raise FormulaError(f"{ast.unparse(node)!r} in {formula!r} is not allowed: {_SYNTAX_HINT}")
