#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs a test of the last release against this build, and judges it by corrections.toml.

usage: tests/compatibility/run.py LOG_FOLDER TEST   a name of build/compatibility/tests.list
       tests/compatibility/run.py --entries         checks that each entry's test exists

MOLDAU=PATH chooses the binary.
"""

import os
import pathlib
import signal
import subprocess
import sys

from tests.compatibility import judge
from tests.compatibility.tree import ROOT, TESTS, TREE
from tests.lib.outcomes import INCONCLUSIVE_STATUS

CORRECTIONS = pathlib.Path(__file__).with_name("corrections.toml")


def run(logs, test):
    """The output and the exit status."""
    folder, _, name = test.partition("/")
    command = [f"tests/{test}", logs / folder] if test.endswith(".py") else [
        "tests/cluster/run.py", logs / folder, "--folder", f"tests/{folder}", "--only", name]
    binary = os.path.abspath(os.environ.get("MOLDAU", ROOT / "build/release/moldau"))
    # A file, because a server that outlives the test would keep a pipe open.
    output = logs / f"{test}.output"
    output.parent.mkdir(parents=True, exist_ok=True)
    with output.open("wb") as file, subprocess.Popen(
            [sys.executable, "-u", *command], cwd=TREE, env={**os.environ, "MOLDAU": binary},
            stdout=file, stderr=file) as process:
        # SIGINT comes to the whole process group, and the test needs time to end its servers.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    return output.read_text(errors="replace"), process.returncode


def known_tests():
    if not TESTS.exists():
        sys.exit("the last release is not unpacked: run tests/compatibility/tree.py")
    return {line.split()[0] for line in TESTS.read_text().splitlines()}


def main():
    try:
        entries = judge.read_entries(CORRECTIONS.read_text())
    except judge.ListError as error:
        sys.exit(f"{CORRECTIONS}: {error}")
    match sys.argv[1:]:
        case ["--entries"]:
            problems = judge.without_test(entries, known_tests())
            verdict = judge.Verdict(passed=int(not problems), problems=problems)
        case [logs, test] if test in known_tests():
            output, status = run(pathlib.Path(logs).resolve(), test)
            print(output)
            if status == INCONCLUSIVE_STATUS:
                return status
            verdict = judge.judge(test, output, status, entries)
        case _:
            sys.exit(__doc__)
    for entry in verdict.excused:
        print(f"!!!! NOT RUN: {entry.test} stops at a correction: {entry.reason}")
    for problem in verdict.problems:
        print(f"FAIL  {problem}")
    print(f"{verdict.passed} passed, {len(verdict.problems)} failed, "
          f"{verdict.skipped + len(verdict.excused)} skipped")
    return 1 if verdict.problems else 0


if __name__ == "__main__":
    sys.exit(main())
