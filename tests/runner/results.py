"""What a job has come to, read from its log and its exit status."""

import dataclasses
import re

from tests.lib.outcomes import INCONCLUSIVE_STATUS

COUNT = re.compile(r"^(?:\w+: )?(\d+) passed, (\d+) failed(?:, (\d+) skipped)?", re.MULTILINE)
NOT_RUN = "!!!! NOT RUN: "
FAILURE = re.compile(r"^(FAIL\b|\[  FAILED  \])|\w+Sanitizer: |^\S+:\d+:\d+: error: ", re.MULTILINE)
EXCERPT_LINES = 30


@dataclasses.dataclass
class Result:
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    # Whether the jobs that need this one can run. A build with a warning fails, and is usable.
    is_usable: bool = False
    # Why a job has not run, or has not run to its end.
    reason: str = ""
    # Which foreign process has failed, in a job whose records were all accounted for.
    inconclusive: str = ""
    seconds: float = 0
    cpu_seconds: float = 0


def gtest_count(kind, text):
    found = re.findall(rf"^\[  {kind} *\] (\d+) tests?[.,]", text, re.MULTILINE)
    return int(found[-1]) if found else 0


def count(text, status, is_step=False):
    """By the last line `N passed, N failed[, N skipped]`, or by GoogleTest's summary. A program
    without either is one test. One that fails without a failed test counts one failure."""
    if lines := COUNT.findall(text):
        passed, failed, skipped = (int(number or 0) for number in lines[-1])
    elif re.search(r"^\[==========\]", text, re.MULTILINE):
        passed, failed, skipped = (gtest_count(kind, text)
                                   for kind in ("PASSED", "FAILED", "SKIPPED"))
    else:
        passed, failed, skipped = int(status == 0 and not is_step), 0, 0
    # A test program that counts nothing has tested nothing, whatever its status says.
    if not failed and (status != 0 or not (passed or skipped or is_step)):
        failed = 1
    return Result(passed, failed, skipped, is_usable=status == 0)


def why_inconclusive(text, status):
    """The reason, if the status and the log both say that, and no test of the job has failed."""
    said = re.search(r"^INCONCLUSIVE (.+)", text, re.MULTILINE)
    has_failed = FAILURE.search(text) or any(int(failed) for _, failed, _ in COUNT.findall(text))
    return said[1][:300] if said and status == INCONCLUSIVE_STATUS and not has_failed else ""


def not_run(text):
    """The reasons for which a program has left out tests of its own."""
    reasons = re.findall(r"\.cc:\d+: Skipped\n(.*)", text) + re.findall(f"{NOT_RUN}(.*)", text)
    return sorted(set(reasons))


def tables(text):
    return [line[5:] for line in text.splitlines()
            if line.startswith("     ") and NOT_RUN not in line]


def excerpt(text):
    """The lines of a log that tell most about a failure."""
    lines = text.splitlines()
    # GoogleTest names a failed test behind its messages, and the simulator before them.
    for pattern, before, after in (r"^\[  FAILED  \]", 12, 0), (r"FAILED$|NEVER REACHED", 0, 4):
        near = {number for at, line in enumerate(lines) if re.search(pattern, line)
                for number in range(max(0, at - before), min(len(lines), at + after + 1))}
        if near:
            return [lines[number][:300] for number in sorted(near)[:EXCERPT_LINES]]
    # The lines of the tests that have passed would push the failure out.
    return [line[:300] for line in lines
            if not line.startswith(("     ", "ok "))][-EXCERPT_LINES:]
