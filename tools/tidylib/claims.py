"""Reads the promises of docs/guarantees.md, and the tests that claim them, from the source alone.

A Python test or a network fault claims with @guards("name"). A suite of C++ tests or a scenario
claims with a line `// Guards: name, name` above it.
"""

import ast
import dataclasses
import pathlib
import re
from collections.abc import Iterator

PAGE = "docs/guarantees.md"
FAULTS = "tests/network/faults.py"
SCENARIOS = "sim/scenario/scenario.cc"
PYTHON_TESTS = re.compile(r"tests/(.+/)?test_\w+\.py")
COMMENT = re.compile(r"^ *// Guards: (.*)\n", re.MULTILINE)
CPP_TEST = re.compile(
    r"^(?:// Guards: (.*)\n)?(?:TYPED_)?TEST(?:_[FP])?\(\s*(\w+),\s*(\w+)\)", re.MULTILINE)
SCENARIO = re.compile(
    r'^(?: +// Guards: (.*)\n)? +(?:of_\w+\(\s*|\{\.name = )"([\w-]+)"', re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    promises: tuple[str, ...] = ()
    line: int = 1
    # The decorators of a Python function, with those of their arguments that are literals.
    marks: dict[str, dict[int | str, object]] = dataclasses.field(default_factory=dict)

    @property
    def is_short(self) -> bool:
        return self.marks.get("guards", {}).get("short") is True


def promise_rows(page: str) -> Iterator[tuple[int, str | None]]:
    """The line and the name of each promise. None is a row that lacks its name."""
    lines = page.partition("\n## Not promised")[0].splitlines()
    for number, (line, following) in enumerate(zip(lines, [*lines[1:], ""], strict=False), 1):
        if line.startswith("| ") and not following.startswith("|-"):
            named = re.match(r"\| `([a-z0-9-]+)` \|", line)
            yield number, named[1] if named else None


def marks_of(function: ast.FunctionDef) -> dict[str, dict[int | str, object]]:
    marks: dict[str, dict[int | str, object]] = {}
    for decorator in function.decorator_list:
        given: dict[int | str, ast.expr] = {}
        if isinstance(decorator, ast.Call):
            given.update(enumerate(decorator.args))
            given.update((each.arg or "", each.value) for each in decorator.keywords)
            decorator = decorator.func
        marks[ast.unparse(decorator).rpartition(".")[2]] = {
            key: value.value for key, value in given.items() if isinstance(value, ast.Constant)}
    return marks


def functions(text: str) -> Iterator[Test]:
    for node in ast.parse(text).body:
        if isinstance(node, ast.FunctionDef):
            marks = marks_of(node)
            promises = [value for key, value in marks.get("guards", {}).items() if key != "short"]
            yield Test(node.name, tuple(map(str, promises)), node.lineno, marks)


def names_in(claim: str | None) -> tuple[str, ...]:
    return tuple(name.strip() for name in claim.split(",")) if claim else ()


def line_of(text: str, found: re.Match[str]) -> int:
    return text.count("\n", 0, found.start()) + 1


def cpp_tests(text: str) -> Iterator[Test]:
    tests = list(CPP_TEST.finditer(text))
    claimed: dict[str, tuple[str, ...]] = {}
    for found in tests:
        claimed[found[2]] = claimed.get(found[2], ()) + names_in(found[1])
    for found in tests:
        yield Test(f"{found[2]}.{found[3]}", claimed[found[2]], line_of(text, found))


def tests_in(path: str, text: str) -> list[Test]:
    """The tests of a file, under the names that `./test --list` gives them."""
    if path == FAULTS:
        return [dataclasses.replace(each, name="fault:" + each.name.replace("_", "-"))
                for each in functions(text) if "fault" in each.marks]
    if path == SCENARIOS:
        return [Test("scenario:" + found[2], names_in(found[1]), line_of(text, found))
                for found in SCENARIO.finditer(text)]
    if PYTHON_TESTS.fullmatch(path):
        tests = [each for each in functions(text) if each.name.startswith("test_")]
    elif path.endswith("_test.cc"):
        tests = list(cpp_tests(text))
    else:
        return []
    return [dataclasses.replace(each, name=f"{path}:{each.name}") for each in tests]


def read_tests(root: pathlib.Path, path: str) -> list[Test]:
    return tests_in(path, (root / path).read_text(encoding="utf-8"))


def hidden_tests(text: str) -> list[int]:
    """The lines of a Python file that make a test, or claim a promise, where functions() does not
    look. Such a test would never run."""
    tree = ast.parse(text)
    # Of two functions with one name only the last is left.
    found = {node.name: node for node in tree.body
             if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")}.values()
    seen = {inner for node in found for each in node.decorator_list for inner in ast.walk(each)}

    def is_hidden(node: ast.Name | ast.FunctionDef) -> bool:
        if isinstance(node, ast.FunctionDef):
            return node.name.startswith("test_") and node not in found
        if isinstance(node.ctx, ast.Store):
            return node.id.startswith("test_")
        return node.id in ("guards", "globals") and node not in seen

    return [node.lineno for node in ast.walk(tree)
            if isinstance(node, ast.Name | ast.FunctionDef) and is_hidden(node)]


def unattached_claims(path: str, text: str) -> list[int]:
    """The lines of the comments that claim a promise and stand above no test or scenario."""
    pattern = SCENARIO if path == SCENARIOS else CPP_TEST
    attached = {found.start() for found in pattern.finditer(text)}
    return [line_of(text, found) for found in COMMENT.finditer(text)
            if found.start() not in attached]
