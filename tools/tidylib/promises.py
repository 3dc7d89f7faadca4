"""Each promise of docs/guarantees.md has a name and tests that claim it, and CI runs them all.

What CI runs is what `./test ci --list` says, so a test that no tier takes is found too.
"""

import pathlib
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

from tidylib import claims
from tidylib.source import Finding, Source

RULE = "promise"
# The first word of a listed line. CI drops `second` when its time runs out.
PLAIN, ALWAYS = "test", ("test", "ci")

# The marks of a Python test that CI may leave out.
NOT_IN_CI = {"thorough", "before"}


class Listed(NamedTuple):
    when: str
    name: str
    promises: tuple[str, ...]


def listed_by_ci(root: pathlib.Path) -> list[Listed]:
    done = subprocess.run([str(root / "test"), "ci", "--list"], check=True, text=True,
                          stdout=subprocess.PIPE)
    rows = (line.split() for line in done.stdout.splitlines())
    return [Listed(words[0], words[2], tuple(words[3:])) for words in rows]


def check_rows(rows: list[tuple[int, str | None]], listed: list[Listed]) -> Iterator[Finding]:
    seen = set()
    for line, name in rows:
        claimed = {each.when for each in listed if name in each.promises}
        if name is None:
            problem = "the row has no name: begin it with a cell such as `crash`"
        elif name in seen:
            problem = f"two rows have the name `{name}`"
        elif claimed.isdisjoint(ALWAYS):
            problem = f'no test in CI claims `{name}`: mark one with @guards("{name}")'
        elif PLAIN not in claimed:
            problem = f"plain ./test has no test of `{name}`: give a quick one short=True"
        else:
            problem = ""
        seen.add(name)
        if problem:
            yield Finding(claims.PAGE, line, RULE, problem)


def check_source(source: Source, always: set[str]) -> Iterator[Finding]:
    if source.suffix == ".cc":
        for line in claims.unattached_claims(source.path, source.text):
            yield Finding(source.path, line, RULE, "a claim stands directly above its test")
    is_python_test = claims.PYTHON_TESTS.fullmatch(source.path)
    for line in claims.hidden_tests(source.text) if is_python_test else ():
        yield Finding(source.path, line, RULE,
                      "./test finds only `def test_*` at the top of a file, each name once")
    for test in claims.tests_in(source.path, source.text):
        if "guards" in test.marks and not test.promises:
            yield Finding(source.path, test.line, RULE, "@guards takes names as literal strings")
        if test.promises and (test.name not in always or "DISABLED_" in test.name):
            yield Finding(source.path, test.line, RULE,
                          f"CI would skip this test, which claims `{test.promises[0]}`")
        elif is_python_test and test.name not in always and not test.marks.keys() & NOT_IN_CI:
            yield Finding(source.path, test.line, RULE, "no tier runs this test in CI")


def check(root: pathlib.Path, sources: dict[str, Source]) -> Iterator[Finding]:
    if claims.PAGE not in sources:
        return
    rows = list(claims.promise_rows(sources[claims.PAGE].text))
    try:
        listed = listed_by_ci(root)
    except subprocess.CalledProcessError:
        yield Finding("test", 1, RULE, "./test ci --list fails")
        return
    yield from check_rows(rows, listed)
    names = {name for _, name in rows}
    unknown = {promise: each.name for each in listed for promise in each.promises
               if promise not in names}
    for promise, test in unknown.items():
        yield Finding(claims.PAGE, 1, RULE, f"no row has the name `{promise}`, which {test} claims")
    always = {each.name for each in listed if each.when in ALWAYS}
    for source in sources.values():
        yield from check_source(source, always)
