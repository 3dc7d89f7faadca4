"""Which results are as expected: a test passes, or it is on the suite's left-out list.

A line of the list is `TEST KIND [reason]`; a * in TEST stands for anything. The list may only
shrink: a test on it that passes, and a line that no test of a whole run matches, are failures.
"""

import collections
import re
from dataclasses import dataclass

KINDS = {
    "security": "need a secured broker that their own tools set up",
    "kafka": "fails on Apache Kafka too",
    "sometimes": "fails on Apache Kafka too, now and then",
}


class ListError(ValueError):
    pass


@dataclass
class LeftOut:
    test: str
    kind: str
    reason: str
    used: bool = False

    def matches(self, name):
        return re.fullmatch(re.escape(self.test).replace(r"\*", ".*"), name) is not None


def read_list(path):
    """Lines of a list file without comments."""
    if not path.exists():
        return []
    lines = (line.strip() for line in path.read_text(encoding="utf-8").splitlines())
    return [line for line in lines if line and not line.startswith("#")]


def read_left_out(lines):
    entries = []
    for line in lines:
        test, kind, reason = [*line.split(None, 2), "", ""][:3]
        if kind not in KINDS:
            raise ListError(f"`{line}`: the second word must be one of {', '.join(KINDS)}")
        if kind in ("kafka", "sometimes") and not reason:
            raise ListError(f"`{line}`: say why")
        entries.append(LeftOut(test, kind, reason))
    return entries


def is_part(name, test):
    """A test's name may stand for its parts: TestConn/read, test_a.py::test_x, 0001_multiobj."""
    return re.match(re.escape(test) + r"(?![0-9A-Za-z])", name) is not None


class Judge:
    def __init__(self, left_out):
        self.left_out = left_out
        self.passed = 0
        self.kinds = collections.Counter()
        self.names = []
        self.failures = []

    def add(self, status, name):
        """The line to print about a result."""
        self.names.append(name)
        entry = next((entry for entry in self.left_out if entry.matches(name)), None)
        if entry:
            entry.used = True
        if status == "PASS":
            if entry and entry.kind != "sometimes":
                return self.fail(f"{name}: passes now, take it off the left-out list")
            self.passed += 1
            return f"ok   {name}"
        if entry:
            self.kinds[entry.kind] += 1
            return f"left {name}: {entry.reason or KINDS[entry.kind]}"
        return self.fail(name if status == "FAIL" else f"{name}: skipped itself")

    @property
    def skipped(self):
        return self.kinds.total()

    def summary(self):
        """A row of the table that the tier shows: what did not pass, by the reason."""
        left = [f"{count} ({KINDS[kind]})" for kind, count in self.kinds.most_common()]
        return f"{self.passed} passed; left out: {', '.join(left) or 'none'}"

    def end(self, asked, whole):
        """After the last result: the tests that were asked for, and whether those are all."""
        if not self.names:
            self.fail("no test ran")
            return
        for test in asked:
            if not any(is_part(name, test) for name in self.names):
                self.fail(f"{test}: has no result")
        for entry in self.left_out:
            if whole and not entry.used:
                self.fail(f"{entry.test}: on the left-out list, but no test has that name")

    def fail(self, what):
        self.failures.append(what)
        return f"FAIL {what}"
