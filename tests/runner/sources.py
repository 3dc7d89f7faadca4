"""Jobs for the tests that the source defines: functions in Python, and GoogleTest's binaries."""

import sys

from tests.runner.jobs import LOGS, ROOT, Job, Level, Load
from tests.runner.steps import moldau
from tidylib import claims


def read(*patterns):
    paths = sorted(path for pattern in patterns for path in ROOT.glob(pattern))
    return [test for path in paths for test in claims.read_tests(ROOT, str(path.relative_to(ROOT)))]


def level_of(test):
    if "thorough" in test.marks:
        return Level.ALL
    return Level.SHORT if test.is_short else Level.FIRST


def python_job(tier, test, needs, python=sys.executable, variant="", **more):
    """A process for one function. A variant is the same test in other conditions: it has a folder
    of its own, is not in CI and so claims nothing."""
    path, function = test.name.split(":")
    folder, _, file = path.removesuffix(".py").rpartition("/")
    name = f"{file}.{function}"
    shown = f"{file.removeprefix('test_')}.{function.removeprefix('test_')}"
    if "alone" in test.marks:
        more["load"] = Load.ALONE
    return Job(tier, f"{variant}/{shown}" if variant else shown,
               [python, "tests/cluster/run.py", LOGS / tier / variant, "--folder", folder,
                "--only", name],
               Level.ALL if variant else level_of(test), needs=[moldau(), *needs], shows=True,
               tests=[claims.Test(f"{test.name}@{variant}") if variant else test], **more)


def python_jobs(tier, needs=(), short=(), thorough=(), **more):
    """For each function of tests/TIER/test_*.py. The short ones need only `short`, so that plain
    ./test installs little, and the thorough ones need `thorough` too."""
    for test in read(f"tests/{tier}/test_*.py"):
        by_level = {Level.SHORT: short, Level.ALL: [*needs, *thorough]}
        yield python_job(tier, test, by_level.get(level_of(test), needs), **more)


def binaries(preset, kind):
    """The name and the arguments of each program that CMake has registered as that kind of test."""
    lines = (ROOT / "build" / preset / "tests.list").read_text().splitlines()
    return [line.split()[1:] for line in lines if line.startswith(f"{kind} ")]


def unit_tests(tier, preset, built, level):
    def parts():
        found = binaries(preset, "unit")
        # The largest binaries have the most tests.
        found.sort(key=lambda words: -(ROOT / "build" / preset / words[0]).stat().st_size)
        return [Job(tier, name, [f"build/{preset}/{name}", *arguments], level, load=Load.BUSY,
                    is_long=True) for name, *arguments in found]

    tests = read("src/**/*_test.cc", "cmd/**/*_test.cc", "tests/**/*_test.cc")
    return Job(tier, "unit-tests", [], level, needs=[built], tests=tests, parts=parts)
