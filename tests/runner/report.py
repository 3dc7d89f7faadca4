"""What ./test prints: a line for each job that ends, and a summary."""

import collections
import re
import time

from tests.runner import budgets, results
from tests.runner.jobs import LOGS, ROOT
from tests.runner.scheduler import NO_TIME

SILENCE_SECONDS_MAX = 30
LONGEST_SHOWN = 8
FAILURES_REPEATED_MAX = 10
INCONCLUSIVE_MAX = 3


def clock(seconds):
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def text_of(job):
    return job.log.read_text(errors="replace") if job.log.exists() else ""


def print_failure(job, result):
    if result.reason:
        print(f"        {result.reason}")
    if result.seconds:
        for line in results.excerpt(text_of(job)):
            print(f"        {line}")
        print(f"        whole log: {job.log.relative_to(ROOT)}")


class Report:
    """`continues`: this is ./test ci in .ci/run, and what plain ./test has noted counts too."""

    def __init__(self, continues=False):
        self.times, self.doubts = LOGS / "times.tsv", LOGS / "inconclusive.txt"
        if not continues or not self.doubts.exists():
            self.doubts.write_text("")
        self.began = self.spoke_at = time.monotonic()
        # The number of tests for each reason.
        self.not_run = collections.Counter()

    def say(self, scheduler, text):
        self.spoke_at = time.monotonic()
        done = len(scheduler.results)
        total = done + len(scheduler.running) + len(scheduler.waiting)
        print(f"{clock(self.spoke_at - self.began):>6} {done:3}/{total} {text}")

    def tick(self, scheduler):
        if time.monotonic() - self.spoke_at < SILENCE_SECONDS_MAX:
            return
        names = []
        for job in scheduler.running:
            progress = re.findall(r"building \w+: (\d+ of \d+)", text_of(job) if job.step else "")
            names.append(job.title + (f" ({progress[-1]})" if progress else ""))
        self.say(scheduler, "running: " + ", ".join(names))

    def note_time(self, job, result):
        with open(self.times, "a") as times:
            if times.tell() == 0:
                times.write("job\tseconds\tCPU seconds\n")
            times.write(f"{job.title}\t{result.seconds:.1f}\t{result.cpu_seconds:.1f}\n")

    def inconclusive(self, scheduler, job, result):
        self.note_time(job, result)
        first = job.log.rename(job.log.with_suffix(".inconclusive.log"))
        with open(self.doubts, "a") as doubts:
            doubts.write(f"{job.title}: {result.inconclusive} (logs: {first.relative_to(ROOT)}, "
                         f"{job.log.relative_to(ROOT)})\n")
        self.say(scheduler, f"{job.title} is inconclusive, and will run once more, alone")

    def ended(self, scheduler, job, result):
        if result.reason and not result.failed:
            self.not_run[result.reason] += result.skipped
        if not result.seconds:
            if result.failed:
                self.say(scheduler, f"FAIL {job.title}: {result.reason}")
            return
        self.note_time(job, result)
        verdict = "FAIL" if result.failed else "ok  " if result.passed else "skip"
        if job.step and result.is_usable and not result.failed:
            verdict = "done"
        counts = f"{result.passed} passed, " if result.passed > 1 else ""
        self.say(scheduler, f"{verdict} {job.title}  ({counts}{result.seconds:.0f} s)")
        text = text_of(job)
        if result.skipped and not result.reason:
            reasons = "; ".join(results.not_run(text)) or f"{job.title} leaves them out"
            self.not_run[reasons] += result.skipped
        if result.failed:
            print_failure(job, result)
        elif job.shows:
            for line in results.tables(text):
                print(f"        {line}")

    def print_times(self, ended):
        """The longest jobs. times.tsv has all, to find out where the time goes."""
        longest = sorted(ended.items(), key=lambda each: -each[1].cpu_seconds)
        print(f"\n{'wall':>6} {'CPU':>6}  the jobs that cost most; {LOGS.relative_to(ROOT)}/ "
              "has all logs, and times.tsv")
        for job, result in longest[:LONGEST_SHOWN]:
            print(f"{clock(result.seconds):>6} {clock(result.cpu_seconds):>6}  {job.title}")
        cpu_seconds = sum(result.cpu_seconds for result in ended.values())
        print(f"{clock(time.monotonic() - self.began):>6} {clock(cpu_seconds):>6}  all together")

    def close(self, ended, left_out):
        """Prints the summary, and returns whether the run is green."""
        self.print_times(ended)
        for line in budgets.lines(ended):
            print(line)
        # A build server may keep only the end of the output.
        failures = [(job, result) for job, result in ended.items()
                    if result.failed and result.seconds]
        for number, (job, result) in enumerate(failures):
            print(f"\nFAIL {job.title}")
            if number < FAILURES_REPEATED_MAX:
                print_failure(job, result)
        print()
        for reason, count in self.not_run.items():
            if count:
                print(f"{results.NOT_RUN}{count} {'test' if count == 1 else 'tests'}: {reason}")
        for line in left_out:
            print(line)
        passed, failed, skipped = (sum(getattr(result, name) for result in ended.values())
                                   for name in ("passed", "failed", "skipped"))
        doubts = self.doubts.read_text().splitlines()
        for line in doubts:
            print(f"INCONCLUSIVE {line}")
        if len(doubts) > INCONCLUSIVE_MAX:
            print(f"FAIL more than {INCONCLUSIVE_MAX} jobs were inconclusive: find their cause")
            failed += 1
        if titles := [job.title for job, result in ended.items() if result.failed]:
            print(f"FAILED: {', '.join(titles)}")
        print(f"{passed} passed, {failed} failed, {skipped} skipped")
        if late := [job.title for job, result in ended.items()
                    if result.reason == NO_TIME and not job.step and not result.failed]:
            print(f"LEFT OUT, because {NO_TIME} (./test second runs it): {', '.join(late)}")
        return failed == 0 and passed > 0
