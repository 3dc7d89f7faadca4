"""One queue for the jobs of all tiers.

Tests of real processes mostly wait, so several run on each core. Compilers, linters and the
simulator run at idle priority, in the time that those tests leave.
"""

import contextlib
import dataclasses
import math
import os
import re
import signal
import string
import subprocess
import time

import results
from jobs import ROOT, Level, Load, Step, with_needs
from results import Result

SLOTS_OF = {Load.WAITS: 1, Load.BUSY: 2}
SLOTS_MAX = 17
# An idle job may have to wait for a core for as long as the others run, so its own limit counts
# CPU time.
IDLE_SECONDS_MAX = 5400
# A Python program then says where it was, and ends its servers, which have their own sessions.
END = signal.SIGINT
GRACE_SECONDS = 10
POLL_SECONDS = 0.05
# The build server ends a run after 90 minutes.
BREADTH_SHARES_UNTIL_MINUTE = 55
BREADTH_STARTS_UNTIL_MINUTE = 75
BREADTH_ENDS_AT_MINUTE = 86
ALL_ENDS_AT_MINUTE = 89


@dataclasses.dataclass
class Running:
    process: subprocess.Popen
    began: float
    ended_at: float | None = None  # when the scheduler told it to end
    reason: str = ""
    is_dropped: bool = False


def signal_group(process, number):
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, number)


class Scheduler:
    """`began` is the start of a run that has a time limit, by time.time()."""

    def __init__(self, jobs, report, cores, began=None):
        self.report, self.cores, self.began = report, cores, began
        self.slots = min(SLOTS_MAX, 2 * cores + 1)
        self.levels = with_needs(jobs)
        self.waiting = sorted(self.levels, key=self.rank)
        self.running, self.results = {}, {}
        self.environment = dict(os.environ)

    def rank(self, job):
        return max(self.levels[job], Level.CI), not job.step, not job.is_long

    def run(self):
        try:
            while self.waiting or self.running:
                self.start_some()
                self.report.tick(self)
                while self.running and not self.collect():
                    time.sleep(POLL_SECONDS)
                    self.report.tick(self)
        finally:
            self.end_all()
        return self.results

    def is_past(self, minute):
        return self.began is not None and time.time() - self.began > 60 * minute

    def start_some(self):
        # A job that lacks only room keeps its place. Otherwise small jobs would take each slot
        # before it has two, and idle jobs what it is to hold.
        is_full, reserved = False, set()
        for job in list(self.waiting):
            if not all(needed in self.results for needed in job.needs):
                continue
            if lacking := self.why_not(job):
                self.waiting.remove(job)
                self.finish(job, lacking)
            elif job.parts:
                self.expand(job)
            elif not self.is_blocked(job) and reserved.isdisjoint(job.holds):
                if self.has_room(job) and (job.load is Load.IDLE or not is_full):
                    self.start(job)
                elif job.load in SLOTS_OF:
                    is_full = True
                    reserved.update(job.holds)

    def why_not(self, job):
        """The result of a job that will not run."""
        count = len(job.tests)
        for needed in job.needs:
            result = self.results[needed]
            if result.is_usable:
                continue
            reason = result.reason or f"{needed.title} has failed"
            if result.failed:
                return Result(failed=max(count, 1), reason=reason)
            return Result(skipped=count, reason=reason)
        minute = job.last_minute
        if self.levels[job] is Level.BREADTH:
            minute = BREADTH_STARTS_UNTIL_MINUTE
        if minute is not None and self.is_past(minute):
            return Result(skipped=count, reason=f"no time was left after minute {minute}")
        if self.is_past(ALL_ENDS_AT_MINUTE):
            return Result(failed=1, reason=f"it had not started by minute {ALL_ENDS_AT_MINUTE}")
        return None

    def expand(self, job):
        parts = job.parts()
        assert parts, f"{job.title} has no programs"
        self.waiting.remove(job)
        self.levels.update(dict.fromkeys(parts, self.levels[job]))
        self.waiting = sorted([*self.waiting, *parts], key=self.rank)

    def is_blocked(self, job):
        if any(set(job.holds) & set(other.holds) for other in self.running):
            return True
        # Breadth would take the cores from the builds that the guards wait for, and late in the run
        # from idle jobs that have to end.
        before = [self.waiting[0]]
        if self.is_past(BREADTH_SHARES_UNTIL_MINUTE):
            before += self.running
        return self.levels[job] is Level.BREADTH and any(
            self.levels[other] < Level.BREADTH for other in before)

    def has_room(self, job):
        loads = [other.load for other in self.running]
        if job.load is Load.IDLE:
            # A build starts even when the idle jobs are at their limit, because tests wait for it.
            return "compiler" in job.holds or loads.count(Load.IDLE) < self.cores
        taken = sum(SLOTS_OF.get(load, 0) for load in loads)
        if Load.ALONE in loads:
            return False
        return taken == 0 if job.load is Load.ALONE else taken + SLOTS_OF[job.load] <= self.slots

    def start(self, job):
        self.waiting.remove(job)
        environment = {**self.environment, **job.environment}
        command = [string.Template(str(word)).safe_substitute(environment) for word in job.command]
        if job.load is Load.IDLE:
            limit = [] if job.step else ["prlimit", f"--cpu={math.ceil(job.seconds_max)}"]
            command = ["chrt", "--idle", "0", *limit, *command]
        job.log.parent.mkdir(parents=True, exist_ok=True)
        with open(job.log, "wb") as log:
            try:
                process = subprocess.Popen(command, cwd=ROOT, env=environment, process_group=0,
                                           stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            except OSError as error:
                self.finish(job, Result(failed=1, reason=f"{job.title} does not start: {error}"))
                return
        self.running[job] = Running(process, time.monotonic())

    def collect(self):
        """Whether a job has ended."""
        before = len(self.running)
        for job, running in list(self.running.items()):
            pid, status, usage = os.wait4(running.process.pid, os.WNOHANG)
            if pid == 0:
                self.watch(job, running)
                continue
            running.process.returncode = os.waitstatus_to_exitcode(status)
            signal_group(running.process, signal.SIGKILL)
            del self.running[job]
            result = self.judge(job, running)
            result.seconds = time.monotonic() - running.began
            result.cpu_seconds = usage.ru_utime + usage.ru_stime
            self.finish(job, result)
        return len(self.running) < before

    def seconds_max(self, job):
        return max(job.seconds_max, IDLE_SECONDS_MAX) if job.load is Load.IDLE else job.seconds_max

    def watch(self, job, running):
        now = time.monotonic()
        if running.ended_at is not None:
            if now - running.ended_at > GRACE_SECONDS:
                signal_group(running.process, signal.SIGKILL)
            return
        if self.levels[job] is Level.BREADTH and self.is_past(BREADTH_ENDS_AT_MINUTE):
            running.reason = f"no time was left after minute {BREADTH_ENDS_AT_MINUTE}"
            running.is_dropped = True
        elif self.is_past(ALL_ENDS_AT_MINUTE):
            running.reason = f"{job.title} had not ended by minute {ALL_ENDS_AT_MINUTE}"
        elif now - running.began > self.seconds_max(job):
            running.reason = f"{job.title} did not end within {self.seconds_max(job):g} s"
        else:
            return
        running.ended_at = now
        signal_group(running.process, END)

    def judge(self, job, running):
        text = job.log.read_text(errors="replace")
        if running.is_dropped and not re.search(r"^FAIL\b", text, re.MULTILINE):
            return Result(skipped=len(job.tests), reason=running.reason)
        if running.reason:
            return dataclasses.replace(results.count(text, 1), reason=running.reason)
        status = running.process.returncode
        is_excused = job.step is Step.PROBES or (
            job.step is Step.FETCHES and self.environment.get("CI") != "true")
        if status != 0 and is_excused:
            last = text.strip().rpartition("\n")[2][:200]
            return Result(reason=f"{job.title} says: {last}")
        if status == 0 and job.group:
            self.take_variables(job)
        return results.count(text, status, is_step=bool(job.step))

    def take_variables(self, job):
        """Those that tools/setup.sh has exported. Several groups may put a folder on PATH."""
        file = job.log.with_suffix(".variables")
        for entry in filter(None, os.fsdecode(file.read_bytes()).split("\0")):
            name, _, value = entry.partition("=")
            if name == "PATH":
                known = self.environment[name].split(":")
                value = ":".join([each for each in value.split(":") if each not in known] + known)
            if value != os.environ.get(name):
                self.environment[name] = value
        # The environment may hold secrets, and people pass logs on.
        file.unlink()

    def finish(self, job, result):
        self.results[job] = result
        self.report.ended(self, job, result)

    def end_all(self):
        """After Ctrl-C, which the jobs do not hear in their own process groups."""
        for running in self.running.values():
            signal_group(running.process, END)
        deadline = time.monotonic() + GRACE_SECONDS
        for running in self.running.values():
            with contextlib.suppress(subprocess.TimeoutExpired):
                running.process.wait(max(0, deadline - time.monotonic()))
            signal_group(running.process, signal.SIGKILL)
