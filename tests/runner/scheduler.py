"""One queue for the jobs of all tiers.

Tests of real processes mostly wait, so several run on each core. Compilers, linters and the
simulator run at idle priority, in the time that those tests leave.
"""

import dataclasses
import math
import os
import signal
import string
import time

from tests.runner import processes, results
from tests.runner.jobs import ROOT, Level, Load, Step, with_needs
from tests.runner.processes import signal_group
from tests.runner.results import Result

# Jobs that have timeouts start while their shares of a core add up to less than this for each core.
# A share leaves out the kernel's threads and the wait for a core, so that nearly fills the cores.
SHARE_OF_A_CORE_MAX = 0.65
# Beyond that the disk is the limit.
CORES_USED_MAX = 7
# An idle job may have to wait for a core for as long as the others run, so its own limit counts
# CPU time.
IDLE_SECONDS_MAX = 3 * 3600
# A Python program then says where it was, and ends its servers, which have their own sessions.
END = signal.SIGINT
GRACE_SECONDS = 10
POLL_SECONDS = 0.05
SECOND_PASS_ENDS_AT_MINUTE = 60
NO_TIME = f"the second pass ends at minute {SECOND_PASS_ENDS_AT_MINUTE}"
# The build server ends a run after 90 minutes.
ALL_ENDS_AT_MINUTE = 89


@dataclasses.dataclass
class Running:
    pid: int
    began: float
    ended_at: float | None = None  # when the scheduler told it to end
    reason: str = ""
    said: str = ""  # its log until then


class Scheduler:
    """`began` is the start of a run that has a time limit, by time.time(). Without `yields` no job
    has idle priority, at which it would never end beside other people's busy programs."""

    def __init__(self, report, costs, cores, began=None, yields=True):
        self.report, self.costs, self.cores = report, costs, cores
        self.began, self.yields = began, yields
        self.levels, self.waiting, self.running, self.results = {}, [], {}, {}
        self.repeated = set()
        self.environment = dict(os.environ)

    def rank(self, job):
        return max(self.levels[job], Level.FIRST), not job.step, not self.costs.is_long(job)

    def enqueue(self, levels):
        self.levels.update(levels)
        self.waiting = sorted([*self.waiting, *levels], key=self.rank)

    def run(self, jobs):
        """The results of these jobs, of what they need, and of earlier calls."""
        self.enqueue({job: level for job, level in with_needs(jobs).items()
                      if job not in self.levels})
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
        # A job that lacks only room keeps its place. Otherwise small jobs would take all room
        # that comes free, and idle jobs what it is to hold.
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
                if (job.load is Load.IDLE or not is_full) and self.has_room(job):
                    self.start(job)
                elif job.load in (Load.WAITS, Load.BUSY):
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
        if self.levels[job] is Level.SECOND and self.is_past(
                SECOND_PASS_ENDS_AT_MINUTE - self.costs.seconds(job) / 60):
            return Result(skipped=count, reason=NO_TIME)
        if self.is_past(ALL_ENDS_AT_MINUTE):
            return Result(failed=1, reason=f"it had not started by minute {ALL_ENDS_AT_MINUTE}")
        return None

    def expand(self, job):
        parts = job.parts()
        assert parts, f"{job.title} has no programs"
        self.waiting.remove(job)
        self.enqueue(dict.fromkeys(parts, self.levels[job]))

    def is_blocked(self, job):
        if job.holds and any(set(job.holds) & set(other.holds) for other in self.running):
            return True
        if self.levels[job] is not Level.SECOND:
            return False
        # The second pass takes only what the first has no more use for: idle time when all its
        # steps and idle jobs have started, and room when all its jobs have.
        return any(self.levels[other] < Level.SECOND
                   and (job.load is not Load.IDLE or other.load is Load.IDLE or other.step)
                   for other in self.waiting)

    def has_room(self, job):
        timed = [other for other in self.running if other.load is not Load.IDLE]
        if job.load is Load.IDLE:
            # A build starts even when the idle jobs are at their limit, because tests wait for it.
            return "compiler" in job.holds or len(self.running) - len(timed) < self.cores
        if any(each.load is Load.ALONE for each in (job, *timed)):
            return not timed
        shares = sum(map(self.costs.share, (job, *timed)))
        return shares <= SHARE_OF_A_CORE_MAX * min(self.cores, CORES_USED_MAX)

    def start(self, job):
        self.waiting.remove(job)
        environment = {**self.environment, **job.environment}
        command = [string.Template(str(word)).safe_substitute(environment) for word in job.command]
        if job.load is Load.IDLE:
            # The soft limit sends SIGXCPU, by which judge() knows the cause.
            soft = math.ceil(job.seconds_max)
            limit = [] if job.step else ["prlimit", f"--cpu={soft}:{soft + GRACE_SECONDS}"]
            command = [*(["chrt", "--idle", "0"] if self.yields else []), *limit, *command]
        job.log.parent.mkdir(parents=True, exist_ok=True)
        with open(job.log, "wb") as log:
            pid = processes.start(command, environment, ROOT, log)
        self.running[job] = Running(pid, time.monotonic())

    def collect(self):
        """Whether a job has ended."""
        before = len(self.running)
        for job, running in list(self.running.items()):
            pid, status, usage = os.wait4(running.pid, os.WNOHANG)
            if pid == 0:
                self.watch(job, running)
                continue
            del self.running[job]
            signal_group(running.pid, signal.SIGKILL)
            result = self.judge(job, running, os.waitstatus_to_exitcode(status))
            result.seconds = time.monotonic() - running.began
            result.cpu_seconds = usage.ru_utime + usage.ru_stime
            if result.inconclusive and job not in self.repeated:
                self.repeat(job, result)
            else:
                self.finish(job, result)
        return len(self.running) < before

    def repeat(self, job, result):
        """Once and alone. It must then pass, so it no longer gives way to the clock."""
        self.report.inconclusive(self, job, result)
        self.repeated.add(job)
        job.load = Load.ALONE
        self.enqueue({job: Level.FIRST})

    def seconds_max(self, job):
        return max(job.seconds_max, IDLE_SECONDS_MAX) if job.load is Load.IDLE else job.seconds_max

    def watch(self, job, running):
        now = time.monotonic()
        if running.ended_at is not None:
            if now - running.ended_at > GRACE_SECONDS:
                signal_group(running.pid, signal.SIGKILL)
            return
        if self.levels[job] is Level.SECOND and self.is_past(SECOND_PASS_ENDS_AT_MINUTE):
            running.reason = NO_TIME
        elif self.is_past(ALL_ENDS_AT_MINUTE):
            running.reason = f"{job.title} had not ended by minute {ALL_ENDS_AT_MINUTE}"
        elif now - running.began > self.seconds_max(job):
            running.reason = f"{job.title} did not end within {self.seconds_max(job):g} s"
        else:
            return
        running.ended_at, running.said = now, job.log.read_text(errors="replace")
        signal_group(running.pid, END)

    def judge(self, job, running, status):
        text = job.log.read_text(errors="replace")
        # The signal also ends a test's clients, so what fails after it is no finding. The linter
        # prints its findings only then.
        findings = text if job.resumes else running.said
        if running.reason == NO_TIME and not results.FAILURE.search(findings):
            return Result(skipped=len(job.tests), reason=running.reason)
        if status == -signal.SIGXCPU:
            running.reason = f"{job.title} did not end within {job.seconds_max:g} s of CPU time"
        if running.reason:
            return dataclasses.replace(results.count(text, 1), reason=running.reason)
        if why := results.why_inconclusive(text, status):
            return Result(failed=1, inconclusive=why)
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
        self.costs.record(job, result)
        self.report.ended(self, job, result)

    def end_all(self):
        """After Ctrl-C, which the jobs do not hear in their own process groups."""
        for running in self.running.values():
            signal_group(running.pid, END)
        deadline = time.monotonic() + GRACE_SECONDS
        for running in self.running.values():
            while os.waitpid(running.pid, os.WNOHANG)[0] == 0 and time.monotonic() < deadline:
                time.sleep(POLL_SECONDS)
            signal_group(running.pid, signal.SIGKILL)
