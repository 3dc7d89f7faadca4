#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Prepares the last release's tree in build/compatibility.

usage: tests/compatibility/tree.py                  unpacks it, and writes tests.list there
       tests/compatibility/tree.py java|go|python   gives it these clients
"""

import os
import pathlib
import shutil
import subprocess
import sys

from tests.runner.steps import releases
from tidylib import claims

ROOT = pathlib.Path(__file__).resolve().parents[2]

TREE = ROOT / "build/compatibility"
# A line for each test: its name, and then its marks.
TESTS = TREE / "tests.list"
# The console's other files drive its pages, on which no program relies.
FILES = ("registry/test_*.py", "intake/test_*.py", "console/test_api.py", "console/test_facts.py",
         "console/test_secured.py", "links/test_*.py", "tier/test_*.py")
# These need Apache Kafka or ThreadSanitizer, or check nothing.
OTHER_PROGRAMS = ("on_kafka.py", "races.py", "every_metric.py")
# What each part of build/clients is made from, under tests/.
CLIENT_SOURCES = {"java": ["clients/java", "kafka/home.sh"], "go": ["clients/go"],
                  "python": ["clients/python/requirements.txt"]}


def find_tests():
    tests = TREE / "tests"
    for path in sorted(tests.glob("commands/**/*.py")):
        if os.access(path, os.X_OK) and path.name not in OTHER_PROGRAMS:
            yield str(path.relative_to(tests))
    for pattern in FILES:
        if not (paths := sorted(tests.glob(pattern))):
            sys.exit(f"the last release has no tests/{pattern}: name their new place in {__file__}")
        for path in paths:
            for test in claims.read_tests(TREE, str(path.relative_to(TREE))):
                yield " ".join([test.name.removeprefix("tests/").replace(".py:", "."), *test.marks])


def unpack():
    version, commit = releases()[0]
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE,
                             check=False)
    if archive.returncode != 0:
        sys.exit(f"git cannot read release {version} (commit {commit[:8]}). These tests need a "
                 "clone with its history: in a shallow one, run git fetch --unshallow")
    shutil.rmtree(TREE, ignore_errors=True)
    (TREE / "build/clients").mkdir(parents=True)
    subprocess.run(["tar", "-x", "-C", TREE], input=archive.stdout, check=True)
    (TREE / "build/release").symlink_to(ROOT / "build/release")
    TESTS.write_text("".join(f"{line}\n" for line in find_tests()))


def provide_clients(part):
    """A client whose source has changed may no longer understand the release's tests."""
    built = list((ROOT / "build/clients").glob(f"{part}*"))
    is_same = all(subprocess.call(["diff", "-rq", ROOT / "tests" / path, TREE / "tests" / path])
                  == 0 for path in CLIENT_SOURCES[part])
    # Through a link, the release's build would overwrite this checkout's clients.
    subprocess.run(["rm", "-rf", *(TREE / "build/clients").glob(f"{part}*")], check=True)
    if built and is_same:
        for path in built:
            (TREE / "build/clients" / path.name).symlink_to(path)
    else:
        subprocess.run([TREE / "tests/clients/build.sh", part], check=True)


if __name__ == "__main__":
    match sys.argv[1:]:
        case []:
            unpack()
        case [part] if part in CLIENT_SOURCES:
            provide_clients(part)
        case _:
            sys.exit(__doc__)
