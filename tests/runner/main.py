"""Installs what is missing, builds, and runs tests side by side.

  ./test             unit tests, the simulator, real clients and a short test of each promise
  ./test ci          the rest of what CI runs, which is these two passes:
  ./test first       all other guards, all seeds, the rolling upgrade, and lint of changed files
  ./test second      sanitizers, the other fuzzers, lint of all files, and breadth
  ./test all         everything, also older releases and whole outside suites: many hours
  ./test changed --repeat 20
                     new and changed tests of real processes, 20 times and under load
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

from tests.runner import budgets, changed, plan, repeats, steps
from tests.runner.costs import Costs
from tests.runner.jobs import LOGS, ROOT, Level, with_needs
from tests.runner.report import Report
from tests.runner.scheduler import Scheduler

COMMANDS = {
    "quick": {Level.QUICK},
    "": {Level.QUICK, Level.SHORT},
    "first": {Level.FIRST},
    "second": {Level.SECOND},
    "ci": {Level.FIRST, Level.SECOND},
    "all": set(Level),
}
# The first word of a listed line; tools/tidylib/promises.py reads it.
WHEN = {Level.QUICK: "test", Level.SHORT: "test", Level.FIRST: "ci", Level.SECOND: "second",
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
            print(f"{WHEN[job.level]:8}{job.tier:14}{test.name}  {' '.join(test.promises)}".strip())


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


def clear_logs(tiers, words, continues):
    if not {"ci", "first", "second"} & set(words):
        (LOGS / "times.tsv").unlink(missing_ok=True)
    for tier in tiers:
        if not continues:
            shutil.rmtree(LOGS / tier, ignore_errors=True)
        (LOGS / tier).mkdir(parents=True, exist_ok=True)


def schedule(chosen, report, began, rounds):
    costs, cores = Costs(steps.CACHE / "job-costs.json"), len(os.sched_getaffinity(0))
    if rounds:
        scheduler = Scheduler(report, costs, cores, yields=False)
        scheduler.run([job for job in with_needs(chosen) if job.step])
        with repeats.busy_processes(cores):
            return scheduler.run([*chosen, *repeats.later_rounds(chosen, rounds)])
    # Plain ./test has to end on a busy laptop too.
    yields = began is not None or any(job.level > Level.SHORT for job in chosen)
    try:
        return Scheduler(report, costs, cores, began, yields).run(chosen)
    finally:
        costs.save()


def run(jobs, chosen, words, rounds):
    wait_for_other_runs()
    # MOLDAU is for tests that are run by hand. These run on the binary that is built here.
    os.environ.update(SANITIZER_OPTIONS, MOLDAU=str(plan.MOLDAU))
    # Only the build server has a time limit: .ci/run says when it began.
    began = float(os.environ["CI_BEGAN"]) if "CI_BEGAN" in os.environ else None
    continues = began is not None and words == ["ci"]
    if not rounds:
        chosen = [*chosen, budgets.YARDSTICK]
    needed = with_needs(chosen)
    clear_logs({job.tier for job in needed}, words, continues)
    # One call of apt, before any build: a later package might change headers under the compiler.
    groups = sorted({job.group for job in needed if job.group})
    if subprocess.run(["bash", "-c", 'source tools/setup.sh && install_packages "$@"', "bash",
                       *groups], cwd=ROOT, check=False).returncode != 0:
        print("0 passed, 1 failed, 0 skipped")
        return 1
    report = Report(continues)
    ended = schedule(chosen, report, began, rounds)
    return 0 if report.close(ended, left_out(jobs, chosen, words)) else 1


def changed_jobs(jobs, commit):
    try:
        paths = changed.files_since(commit)
    except subprocess.CalledProcessError as error:
        sys.exit(f"./test: git cannot compare this folder with {commit}: {error.stderr.strip()}\n"
                 "Name a commit of this clone with --since.")
    linked = [plan.fuzzers_link()] if changed.can_break_a_link(paths) else []
    return [*changed.choose(jobs, paths, commit), *linked]


def parse():
    parser = argparse.ArgumentParser(prog="./test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", metavar="COMMAND|TIER")
    parser.add_argument("--list", action="store_true", help="run nothing")
    parser.add_argument("--repeat", type=int, metavar="N",
                        help="run each test N times, beside one busy process for each core")
    parser.add_argument("--since", metavar="COMMIT", default=steps.releases()[0][1],
                        help="what `changed` compares with; by default the last release")
    options = parser.parse_intermixed_args()
    for word in options.words:
        if word not in (*plan.TIERS, *COMMANDS, "changed"):
            parser.error(f"no tier '{word}' (./test --list)")
    if options.repeat is not None and options.repeat < 1:
        parser.error("--repeat needs a number of 1 or more")
    return options


def main():
    options = parse()
    if options.list and not options.words:
        for name, tier in plan.TIERS.items():
            print(f"{name:14}{tier.__doc__}")
        return 0
    words = options.words or [""]
    jobs = [job for tier in plan.TIERS.values() for job in tier()]
    # CI is ./test and then ./test ci.
    chosen = choose(jobs, [*words, ""] if options.list and "ci" in words else words)
    if "changed" in words:
        chosen += [job for job in changed_jobs(jobs, options.since) if job not in chosen]
    if options.list:
        print_list(chosen)
        return 0
    if not chosen:
        print(f"No test has changed since {options.since}.\n0 passed, 0 failed, 0 skipped")
        return 0
    sys.stdout.reconfigure(line_buffering=True)
    end_on_signals()
    return run(jobs, chosen, words, options.repeat)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except BrokenPipeError:
        # Its reader has gone, as `head` does. The jobs are ended by now.
        os._exit(128 + signal.SIGPIPE)
