"""Installs what is missing, builds, and runs tests side by side.

  ./test             unit tests, the simulator, real clients and a short test of each promise
  ./test ci          the rest of what CI runs: all other guards, sanitizers, linters, breadth
  ./test all         everything, also older releases and whole outside suites: many hours
  ./test quick       unit tests, each scenario and a live cluster
  ./test unit sim    all of some tiers
  ./test --list      the tiers
  ./test ci --list   each test that CI runs, with the promises that it claims; runs nothing

It closes with `N passed, N failed, N skipped`. tests/README.md says more.
"""

import argparse
import collections
import fcntl
import os
import shutil
import signal
import subprocess
import sys

import plan
from jobs import LOGS, ROOT, Level, with_needs
from report import Report
from scheduler import Scheduler

COMMANDS = {
    "quick": {Level.QUICK},
    "": {Level.QUICK, Level.SHORT},
    "ci": {Level.CI, Level.BREADTH},
    "all": set(Level),
}
# The first word of a listed line; tools/tidylib/promises.py reads it.
WHEN = {Level.QUICK: "test", Level.SHORT: "test", Level.CI: "ci", Level.BREADTH: "breadth",
        Level.ALL: "all"}
SANITIZER_OPTIONS = {
    "ASAN_OPTIONS": ":".join([
        "detect_stack_use_after_return=1", "strict_string_checks=1",
        # Memory that is given back has to be faulted in again at once.
        "allocator_release_to_os_interval_ms=-1",
        # A sixth of the tests' time is for remembering who allocated. The default is 30 callers.
        "malloc_context_size=8",
        # Where UndefinedBehaviorSanitizer only stops the program (cmake/toolchain.cmake).
        "handle_sigill=1"]),
    "UBSAN_OPTIONS": "print_stacktrace=1",
    "TSAN_OPTIONS": "halt_on_error=1:second_deadlock_stack=1",
}


def choose(jobs, words):
    levels = set().union(*(COMMANDS.get(word, ()) for word in words))
    chosen = [job for job in jobs if job.level in levels or job.tier in words]
    replaced = {job.replaces for job in chosen}
    return [job for job in chosen if job not in replaced]


def left_out(jobs, chosen, words):
    """For each larger command a line with what it adds."""
    if not COMMANDS.keys() & words:
        return []
    taken = {*chosen, *(job.replaces for job in chosen)}
    lines = []
    for command, levels in (("./test", COMMANDS[""]), ("./test ci", COMMANDS["ci"]),
                            ("./test all", {Level.ALL})):
        tiers = collections.Counter()
        for job in jobs:
            if job.level in levels and job not in taken:
                tiers[job.tier] += len(job.tests)
        if tiers:
            counts = ", ".join(f"{tier} {count}" for tier, count in tiers.items())
            lines.append(f"Left out, and run by {command}: {tiers.total()} tests ({counts})")
    return lines


def print_list(jobs):
    for job in sorted(jobs, key=lambda job: max(job.level, Level.SHORT)):
        for test in job.tests:
            print(f"{WHEN[job.level]:8}{job.tier:11}{test.name}  {' '.join(test.promises)}".strip())


def wait_for_other_runs():
    """Runs share their logs and what they install. The lock ends with this process."""
    LOGS.mkdir(parents=True, exist_ok=True)
    lock = os.open(LOGS / "lock", os.O_CREAT | os.O_RDWR, 0o666)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print("Another ./test runs in this folder. This one waits until it has ended.")
        fcntl.flock(lock, fcntl.LOCK_EX)


def end_on_signals():
    def end(number, _):
        # A second Ctrl-C must not keep the scheduler from ending the jobs.
        for each in numbers:
            signal.signal(each, signal.SIG_IGN)
        sys.exit(128 + number)

    numbers = [signal.SIGINT, signal.SIGTERM]
    if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:  # as under nohup
        numbers.append(signal.SIGHUP)
    for number in numbers:
        signal.signal(number, end)


def run(jobs, chosen, words):
    wait_for_other_runs()
    # MOLDAU is for tests that are run by hand. These run on the binary that is built here.
    os.environ.update(SANITIZER_OPTIONS, MOLDAU=str(plan.MOLDAU))
    needed = with_needs(chosen)
    for tier in {job.tier for job in needed}:
        shutil.rmtree(LOGS / tier, ignore_errors=True)
        (LOGS / tier).mkdir(parents=True)
    # One call of apt, before any build: a later package might change headers under the compiler.
    groups = sorted({job.group for job in needed if job.group})
    if subprocess.run(["bash", "-c", 'source tools/setup.sh && install_packages "$@"', "bash",
                       *groups], cwd=ROOT, check=False).returncode != 0:
        print("0 passed, 1 failed, 0 skipped")
        return 1
    # Only the build server has a time limit: .ci/run says when it began.
    began = float(os.environ["CI_BEGAN"]) if "CI_BEGAN" in os.environ else None
    report = Report()
    ended = Scheduler(chosen, report, len(os.sched_getaffinity(0)), began).run()
    return 0 if report.close(ended, left_out(jobs, chosen, words)) else 1


def main():
    parser = argparse.ArgumentParser(prog="./test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", metavar="COMMAND|TIER")
    parser.add_argument("--list", action="store_true", help="run nothing")
    options = parser.parse_intermixed_args()
    for word in options.words:
        if word not in plan.TIERS and word not in COMMANDS:
            parser.error(f"no tier '{word}' (./test --list)")
    if options.list and not options.words:
        for name, tier in plan.TIERS.items():
            print(f"{name:14}{tier.__doc__}")
        return 0
    words = options.words or [""]
    jobs = [job for tier in plan.TIERS.values() for job in tier()]
    if options.list:
        # CI is ./test and then ./test ci.
        print_list(choose(jobs, [*words, ""] if "ci" in words else words))
        return 0
    sys.stdout.reconfigure(line_buffering=True)
    end_on_signals()
    return run(jobs, choose(jobs, words), words)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except BrokenPipeError:
        # Its reader has gone, as `head` does. The jobs are ended by now.
        os._exit(128 + signal.SIGPIPE)
