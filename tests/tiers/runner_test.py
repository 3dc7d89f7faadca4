#!/usr/bin/env python3
"""Tests ./test with made-up jobs: counts, failures, crashes and left-out tests must show."""

import contextlib
import io
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

sys.dont_write_bytecode = True

import jobs
import main
import plan
import report
import results
import scheduler
from jobs import Job, Level, Load, Step

BANNER = "[==========] 9 tests ran.\n"


def job(name, script, *arguments, **more):
    return Job("made", name, ["bash", "-c", script], *arguments, **more)


class Counts(unittest.TestCase):
    def test_each_kind_of_log(self):
        for text, status, expected in [
            ("3 passed, 0 failed, 2 skipped", 0, (3, 0, 2)),
            ("client: 9 passed, 0 failed\n3 passed, 1 failed", 0, (3, 1, 0)),
            ("", 0, (1, 0, 0)),
            ("", 1, (0, 1, 0)),
            ("3 passed, 0 failed", 3, (3, 1, 0)),
            ("0 passed, 0 failed", 0, (0, 1, 0)),
            (BANNER + "[  PASSED  ] 9 tests.", 0, (9, 0, 0)),
            (BANNER + "[  PASSED  ] 7 tests.\n[  FAILED  ] 2 tests, listed below:", 1, (7, 2, 0)),
            (BANNER + "[  PASSED  ] 8 tests.\n[  SKIPPED ] 1 test, listed below:", 0, (8, 0, 1)),
            ("[==========] Running 9 tests", -11, (0, 1, 0)),
        ]:
            result = results.count(text, status)
            self.assertEqual((result.passed, result.failed, result.skipped), expected, text)


class Runs(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for module in jobs, report, scheduler:
            self.enterContext(mock.patch.object(module, "ROOT", self.folder))
        for module in jobs, report:
            self.enterContext(mock.patch.object(module, "LOGS", self.folder))
        self.enterContext(mock.patch.dict(os.environ, CI=""))

    def run_jobs(self, *made, minute=None):
        """The lines that were printed. They end with the count, which the status must match."""
        began = None if minute is None else time.time() - 60 * minute
        with contextlib.redirect_stdout(io.StringIO()) as output:
            told = report.Report()
            is_green = told.close(scheduler.Scheduler(made, told, 2, began).run(), [])
        self.output = output.getvalue()
        count = results.count(self.output, 0)
        self.assertEqual(is_green, count.passed > 0 and count.failed == 0, self.output)
        return self.output.splitlines()

    def expect(self, last_line, *made, **options):
        self.assertEqual(self.run_jobs(*made, **options)[-1], last_line, self.output)

    def test_counts_add_up(self):
        self.expect("5 passed, 1 failed, 2 skipped", job("a", "echo 3 passed, 0 failed, 2 skipped"),
                    job("b", "echo the cause; false"), job("c", "echo 2 passed, 0 failed"))
        self.assertIn("the cause", self.output.rpartition("FAIL made/b")[2])

    def test_a_program_that_is_absent_fails(self):
        self.expect("0 passed, 2 failed, 0 skipped", Job("made", "a", ["./nowhere"]),
                    Job("made", "b", ["./nowhere"], load=Load.IDLE))

    def test_a_program_that_hangs_fails_and_leaves_nothing_behind(self):
        self.expect("0 passed, 1 failed, 0 skipped",
                    job("a", "trap 'exit 0' INT; sleep 600 & wait", seconds_max=0.3))
        self.expect("1 passed, 0 failed, 0 skipped",
                    job("b", "exec 9>lock; flock 9; (trap '' TERM; sleep 600) & true"))
        subprocess.run(["flock", "--wait", "60", self.folder / "lock", "true"], check=True)

    def test_what_a_program_leaves_out_is_said(self):
        skip = r"a.cc:1: Skipped\nio_uring is refused\n"
        self.expect("8 passed, 0 failed, 2 skipped", job(
            "a", rf"printf '{BANNER}{skip}{skip}[  PASSED  ] 8 tests.\n[  SKIPPED ] 2 tests,'"))
        self.assertIn("!!!! NOT RUN: 2 tests: io_uring is refused", self.output)

    def test_a_step_that_fails(self):
        for kind, in_ci, last_line in [(Step.BUILDS, "", "1 passed, 2 failed, 0 skipped"),
                                       (Step.FETCHES, "", "1 passed, 0 failed, 1 skipped"),
                                       (Step.FETCHES, "true", "1 passed, 2 failed, 0 skipped"),
                                       (Step.PROBES, "true", "1 passed, 0 failed, 1 skipped")]:
            os.environ["CI"] = in_ci
            step = job("step", "echo no way; false", step=kind)
            self.expect(last_line, job("a", "touch ran", needs=[step]), job("b", "true"))
            self.assertIn("no way", self.output)
            self.assertFalse((self.folder / "ran").exists())

    def test_a_warning_fails_and_lets_the_tests_run(self):
        step = job("step", "echo 0 passed, 1 failed", step=Step.BUILDS)
        self.expect("1 passed, 1 failed, 0 skipped", job("a", "true", needs=[step]))

    def test_jobs_get_the_variables_of_all_groups(self):
        steps = [job(name, f"export PATH=/{name}:$PATH {name}=set; env -0 >made/{name}.variables",
                     step=Step.FETCHES, group=name) for name in ("one", "two")]
        self.expect("2 passed, 0 failed, 0 skipped",
                    Job("made", "a", ["test", "${one}${two}", "=", "setset"], needs=steps),
                    job("b", "[[ $PATH = */one:* && $PATH = */two:* ]]", needs=steps))

    def test_jobs_run_side_by_side(self):
        meet = "touch {}; until [ $(ls here-* | wc -l) = 7 ]; do sleep 0.05; done"
        loads = 5 * [Load.WAITS] + 2 * [Load.IDLE]
        self.expect("7 passed, 0 failed, 0 skipped", *(
            job(str(number), meet.format(f"here-{number}"), load=load, seconds_max=120)
            for number, load in enumerate(loads)))

    def test_some_jobs_never_meet(self):
        script = "mkdir taken && sleep 0.2 && rmdir taken"
        self.expect("2 passed, 0 failed, 0 skipped",
                    *(job(name, script, holds=["it"]) for name in "ab"))
        for loads in (Load.ALONE, Load.WAITS), (Load.WAITS, Load.ALONE):
            self.expect("2 passed, 0 failed, 0 skipped",
                        *(job(load.name, script, load=load) for load in loads))

    def test_breadth_waits_for_the_guards_to_start(self):
        step = job("step", "sleep 0.3; touch built", step=Step.BUILDS)
        self.expect("2 passed, 0 failed, 0 skipped", job("a", "test -e built", Level.BREADTH),
                    job("b", "true", needs=[step]))

    def test_late_breadth_waits_for_the_guards_to_end(self):
        self.expect("2 passed, 0 failed, 0 skipped", job("a", "test -e linted", Level.BREADTH),
                    job("b", "sleep 0.3; touch linted", load=Load.IDLE), minute=60)

    def test_only_breadth_gives_way_to_the_clock(self):
        made = job("a", "true"), job("b", "true", Level.BREADTH)
        self.expect("2 passed, 0 failed, 0 skipped", *made, minute=70)
        self.expect("1 passed, 0 failed, 1 skipped", *made, minute=76)
        self.assertIn("NOT RUN: 1 test: no time was left", self.output)
        self.expect("0 passed, 1 failed, 1 skipped", *made, minute=89.5)

    def test_what_still_runs_at_the_end_of_the_time(self):
        def is_past(_, minute):
            return (self.folder / "late").exists()

        self.enterContext(mock.patch.object(scheduler.Scheduler, "is_past", is_past))
        for level, said, last_line in [(Level.BREADTH, "ok", "0 passed, 0 failed, 1 skipped"),
                                       (Level.BREADTH, "FAIL a", "0 passed, 1 failed, 0 skipped"),
                                       (Level.CI, "ok", "0 passed, 1 failed, 0 skipped")]:
            self.expect(last_line, job("a", f"echo {said}; touch late; sleep 600", level,
                                       load=Load.IDLE))
            (self.folder / "late").unlink()

    def test_a_job_that_waits_for_room_keeps_its_turn_at_what_it_holds(self):
        others = [job(str(number), "sleep 0.3") for number in range(5)]
        self.expect("7 passed, 0 failed, 0 skipped", *others,
                    job("first", "touch first", load=Load.BUSY, holds=["it"]),
                    job("second", "test -e first", load=Load.IDLE, holds=["it"]))

    def test_the_last_line_names_a_release_that_was_not_built(self):
        step = job("old", "true", step=Step.BUILDS, last_minute=55)
        made = job("a", "true"), job("b", "true", needs=[step])
        self.expect("2 passed, 0 failed, 0 skipped", *made, minute=50)
        lines = self.run_jobs(*made, minute=56)
        self.assertEqual(lines[-2], "1 passed, 0 failed, 1 skipped")
        self.assertRegex(lines[-1], "^LEFT OUT: made/old")

    def test_parts_run_in_the_place_of_their_job(self):
        self.expect("1 passed, 1 failed, 0 skipped",
                    job("whole", "false", parts=lambda: [job("a", "true"), job("b", "false")]))


class Commands(unittest.TestCase):
    jobs = [job for tier in plan.TIERS.values() for job in tier()]

    def chosen(self, *words):
        return set(main.choose(self.jobs, words))

    def test_each_job_has_a_log_of_its_own(self):
        every = jobs.with_needs(self.jobs)
        self.assertEqual(len({job.log for job in every}), len(every))

    def test_plain_test_builds_no_second_tree(self):
        builds = [job for job in jobs.with_needs(self.chosen("")) if "compiler" in job.holds]
        self.assertEqual({job.command[1] for job in builds}, {"release"})

    def test_ci_runs_each_job_once_and_all_runs_the_rest(self):
        plain, ci, every = self.chosen(""), self.chosen("ci"), self.chosen("all")
        self.assertLess(self.chosen("quick"), plain)
        self.assertFalse(plain & ci)
        self.assertEqual((plain | ci) - every, {job.replaces for job in every} - {None})
        self.assertEqual(every, self.chosen(*plan.TIERS))

    def test_no_program_that_claims_a_promise_can_be_left_out(self):
        for level in Level.BREADTH, Level.ALL:
            self.assertRaisesRegex(AssertionError, "CI would skip", job, "a", "true", level,
                                   guards=["crash"])

    def test_what_is_left_out_is_said_with_its_command(self):
        lines = main.left_out(self.jobs, self.chosen(""), [""])
        self.assertEqual([line.partition(":")[0] for line in lines],
                         ["Left out, and run by ./test ci", "Left out, and run by ./test all"])
        self.assertIn("run by ./test:", main.left_out(self.jobs, self.chosen("ci"), ["ci"])[0])
        self.assertEqual(main.left_out(self.jobs, self.chosen("all"), ["all"]), [])


class Ports(unittest.TestCase):
    def test_a_port_is_given_to_one_running_program(self):
        # Both begin to look at the same port, and neither binds what it gets.
        script = "import ports; ports.STRETCH = 0; print(*ports.free_ports(3), flush=True); input()"
        given = []
        for _ in range(2):
            program = self.enterContext(subprocess.Popen(
                [sys.executable, "-Bc", script], cwd=plan.ROOT / "tests", text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            self.addCleanup(program.kill)
            given += program.stdout.readline().split()
        self.assertEqual(len(set(given)), 6)


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    failed = len(result.failures) + len(result.errors)
    print(f"{result.testsRun - failed} passed, {failed} failed, 0 skipped")
    sys.exit(bool(failed))
