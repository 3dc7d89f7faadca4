#!/usr/bin/env -S PYTHONPATH=. python3 -B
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

from tests.runner import budgets, changed, jobs, main, plan, repeats, report, results, scheduler
from tests.runner.costs import Cost, Costs
from tests.runner.jobs import Job, Level, Load, Step

INCONCLUSIVE = "echo INCONCLUSIVE a: the client has died; exit 75"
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
        self.costs = Costs(self.folder / "costs.json")

    def run_jobs(self, *made, minute=None, continues=False, yields=True):
        """The lines that were printed. They end with the count, which the status must match."""
        began = None if minute is None else time.time() - 60 * minute
        with contextlib.redirect_stdout(io.StringIO()) as output:
            told = report.Report(continues)
            ended = scheduler.Scheduler(told, self.costs, 2, began, yields).run(made)
            is_green = told.close(ended, [])
        self.output = output.getvalue()
        count = results.count(self.output, 0)
        self.assertEqual(is_green, count.passed > 0 and count.failed == 0, self.output)
        return self.output.splitlines()

    def expect(self, count, *made, **options):
        lines = self.run_jobs(*made, **options)
        self.assertEqual(lines[-2 if lines[-1].startswith("LEFT OUT") else -1], count, self.output)

    def python(self, name, text, *arguments, **more):
        (self.folder / f"{name}.py").write_text(text)
        return Job("made", name, [sys.executable, f"{name}.py", *arguments], **more)

    def test_counts_add_up(self):
        self.expect("5 passed, 1 failed, 2 skipped", job("a", "echo 3 passed, 0 failed, 2 skipped"),
                    job("b", "echo the cause; yes ok passed | head -n 50; false"),
                    job("c", "echo 2 passed, 0 failed"))
        self.assertIn("the cause", self.output.rpartition("FAIL made/b")[2])
        self.assertEqual(self.output.splitlines()[-2], "FAILED: made/b")

    def test_a_program_that_is_absent_fails(self):
        self.expect("0 passed, 2 failed, 0 skipped", Job("made", "a", ["./nowhere"]),
                    Job("made", "b", ["./nowhere"], load=Load.IDLE))

    def test_an_idle_job_that_uses_up_its_cpu_time_says_so(self):
        self.expect("0 passed, 1 failed, 0 skipped",
                    job("a", "ulimit -c 0; while :; do :; done", load=Load.IDLE, seconds_max=1))
        self.assertIn("did not end within 1 s of CPU time", self.output)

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

    def test_recorded_shares_say_how_many_jobs_run(self):
        meet = "touch here-{}; until [ $(ls here-* | wc -l) = 8 ]; do sleep 0.05; done"
        made = [job(str(number), meet.format(number), seconds_max=120) for number in range(8)]
        self.costs.known = {each.title: Cost(1, 0.1) for each in made}
        self.expect("8 passed, 0 failed, 0 skipped", *made)
        two = "for at in a b; do mkdir $at && sleep 0.2 && exec rmdir $at; done; false"
        self.costs.known = {each.title: Cost(1, 1.9) for each in made}
        self.expect("4 passed, 0 failed, 0 skipped", *(job(name, two) for name in "0123"))

    def test_costs_outlive_a_run_and_a_damaged_file_counts_as_none(self):
        self.run_jobs(job("a", "true"), job("b", "false"))
        self.costs.save()
        self.assertEqual(list(Costs(self.costs.file).known), ["made/a"])
        for text in "", "[]", '{"made/a": 1}', '{"made/a": ["x", 1]}':
            self.costs.file.write_text(text)
            self.assertEqual(Costs(self.costs.file).known, {})

    def test_idle_priority_only_in_a_run_that_yields(self):
        for yields, policy in (True, "IDLE"), (False, "OTHER"):
            self.expect("1 passed, 0 failed, 0 skipped",
                        job("a", f"chrt -p $BASHPID | grep {policy}", load=Load.IDLE),
                        yields=yields)

    def test_a_forked_program_is_like_a_started_one(self):
        (self.folder / "plan.py").write_text("WHOSE = 'its own'")
        self.expect("3 passed, 0 failed, 0 skipped", self.python(
            "a", "import os, plan, sys\n"
            "assert (plan.WHOSE, os.environ['A'], sys.argv[1:]) == ('its own', 'b', ['c'])\n"
            "if __name__ == '__main__': print('3 passed, 0 failed')", "c", environment={"A": "b"}))
        handler = "import atexit, os, sys, time\natexit.register(os.mkdir, 'ended')\n"
        for end in "sys.exit(3)", "sys.exit('why')", "1 / 0", "os.kill(0, 2); time.sleep(600)":
            self.expect("0 passed, 1 failed, 0 skipped", self.python("b", handler + end))
            (self.folder / "ended").rmdir()

    def test_an_inconclusive_job_runs_once_more_and_alone(self):
        self.expect("2 passed, 0 failed, 0 skipped",
                    job("a", f"if mkdir once; then {INCONCLUSIVE}; fi; test -e ended"),
                    job("b", "sleep 0.5; touch ended"))
        self.assertIn("INCONCLUSIVE made/a: a: the client has died", self.output)
        self.assertIn("has died", (self.folder / "made/a.inconclusive.log").read_text())

    def test_nothing_else_runs_again(self):
        for script, runs in [(INCONCLUSIVE, 2), ("false", 1), ("exit 75", 1),
                             ("echo INCONCLUSIVE a; exit 1", 1),
                             (f"echo FAIL b; {INCONCLUSIVE}", 1),
                             (f"echo 0 passed, 1 failed; {INCONCLUSIVE}", 1)]:
            (self.folder / "runs").write_text("")
            self.expect("0 passed, 1 failed, 0 skipped", job("a", f"echo >>runs; {script}"))
            self.assertEqual((self.folder / "runs").read_text(), runs * "\n", script)

    def test_the_fourth_inconclusive_job_of_both_commands_fails_the_run(self):
        made = [job(name, f"if mkdir {name}; then {INCONCLUSIVE}; fi") for name in "abcde"]
        self.expect("3 passed, 0 failed, 0 skipped", *made[:3])
        self.expect("1 passed, 1 failed, 0 skipped", made[3], continues=True)
        self.assertEqual((self.folder / "times.tsv").read_text().count("made/"), 8)
        self.expect("1 passed, 0 failed, 0 skipped", made[4])

    def test_a_function_that_is_inconclusive_keeps_its_folder(self):
        (self.folder / "test_made.py").write_text(
            "import os\nfrom tests.lib import outcomes\ndef test_it(folder):\n"
            "    if not os.path.exists(f'{folder}.inconclusive'): raise outcomes.Inconclusive('x')")
        self.expect("1 passed, 0 failed, 0 skipped", Job("made", "a", [
            "env", f"PYTHONPATH=.:{plan.ROOT}", sys.executable, plan.ROOT / "tests/cluster/run.py",
            "logs", "--folder", "."]))
        self.assertIn("INCONCLUSIVE made/a", self.output)

    def test_the_second_pass_waits_for_the_first_to_start(self):
        for load in Load.WAITS, Load.IDLE:
            step = job("step", f"sleep 0.3; touch {load}", step=Step.BUILDS)
            self.expect("2 passed, 0 failed, 0 skipped",
                        job("a", f"test -e {load}", Level.SECOND, load=load),
                        job("b", "true", needs=[step], load=load))

    def test_only_the_second_pass_gives_way_to_the_clock(self):
        step = job("step", "true", step=Step.BUILDS)
        made = job("a", "true"), job("b", "true", Level.SECOND, [step])
        self.expect("2 passed, 0 failed, 0 skipped", *made, minute=50)
        self.assertNotIn("LEFT OUT", self.output)
        self.expect("1 passed, 0 failed, 1 skipped", *made, minute=61)
        self.assertRegex(self.output, r"\nLEFT OUT, .*: made/b\n$")
        self.expect("0 passed, 1 failed, 1 skipped", *made, minute=89.5)
        self.costs.known = {each.title: Cost(11 * 60, 1) for each in made}
        self.expect("1 passed, 0 failed, 1 skipped", *made, minute=50)
        self.expect("2 passed, 0 failed, 0 skipped", *made)

    def test_what_still_runs_at_the_end_of_the_time(self):
        def is_past(_, minute):
            return (self.folder / "late").exists()

        self.enterContext(mock.patch.object(scheduler.Scheduler, "is_past", is_past))
        for level, said, last_line in [(Level.SECOND, "ok", "0 passed, 0 failed, 1 skipped"),
                                       (Level.SECOND, "FAIL a", "0 passed, 1 failed, 0 skipped"),
                                       (Level.FIRST, "ok", "0 passed, 1 failed, 0 skipped")]:
            script = f"trap 'echo FAIL b; exit 1' INT; echo {said}; touch late; sleep 600 & wait"
            self.expect(last_line, job("a", script, level, load=Load.IDLE))
            (self.folder / "late").unlink()

    def test_a_job_that_waits_for_room_keeps_its_turn_at_what_it_holds(self):
        others = [job(str(number), "sleep 0.3") for number in range(5)]
        self.expect("7 passed, 0 failed, 0 skipped", *others,
                    job("first", "touch first", load=Load.BUSY, holds=["it"]),
                    job("second", "test -e first", load=Load.IDLE, holds=["it"]))

    def test_later_seeds_are_judged_with_the_marks_of_the_first(self):
        def missing(mark):
            return f"mark of s, {mark}: NEVER REACHED"

        def later(seeds, script, began=0):
            return Job("made", "a", [sys.executable, plan.ROOT / "tests/runner/seeds.py", "first",
                                     "bash", "-c", f"[ $1 = {seeds} ] && {script}"],
                       environment={"CI_BEGAN": str(began)})

        first = f"{missing('a')}\ns needs 9 worlds to reach all its marks, and\n3 worlds\n"
        (self.folder / "first").write_text(first + "3 passed, 0 failed\n")
        self.expect("1 passed, 0 failed, 0 skipped", later("4..9", f"echo {missing('b')}"))
        self.expect("0 passed, 1 failed, 0 skipped", later("4..9", f"echo {missing('a')}"))
        self.expect("0 passed, 1 failed, 0 skipped", later("4..9", "false"))
        self.expect("1 passed, 0 failed, 0 skipped", later("marks", "true", time.time() + 9))
        (self.folder / "first").write_text(first + "2 passed, 1 failed\n")
        self.expect("1 passed, 0 failed, 0 skipped", later("marks", "true"))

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
        for level in Level.SECOND, Level.ALL:
            self.assertRaisesRegex(AssertionError, "CI would skip", job, "a", "true", level,
                                   guards=["crash"])

    def test_the_first_pass_has_every_guard_and_the_linters(self):
        first = self.chosen("", "first")
        self.assertLessEqual({test.name for job in self.jobs for test in job.tests
                              if test.promises}, {test.name for job in first for test in job.tests})
        self.assertEqual({job.name for job in first if job.tier == "lint"},
                         {"lint_test", "ruff", "mypy", "shellcheck", "clang-tidy"})

    def test_each_group_of_ci_has_a_row_of_budgets(self):
        rows = {line.split()[0] for line in budgets.FILE.read_text().splitlines()} - {"#"}
        self.assertEqual(rows, {job.tier for job in self.chosen("", "ci")})

    def test_a_group_is_warned_of_at_a_tenth_over_its_budget(self):
        yardstick = results.Result(is_usable=True, cpu_seconds=100 / budgets.YARDSTICKS_A_BUILD)
        for factor, is_warned in (1.09, False), (1.11, True):
            spent = results.Result(seconds=1, cpu_seconds=factor * budgets.read()["network", 1])
            *_, row = budgets.lines({budgets.YARDSTICK: yardstick, Job("network", "a", []): spent})
            self.assertEqual("WARNING" in row, is_warned, row)

    def test_each_round_has_its_own_logs(self):
        once = [job for job in self.chosen("") if job.tier in ("links", "network")]
        every = [*once, *repeats.later_rounds(once, 20)]
        self.assertEqual(len({job.log for job in every}), 20 * len(once))
        self.assertEqual(len({tuple(job.command) for job in every}), 20 * len(once))

    def test_a_test_changes_with_what_it_uses(self):
        text = "N = 1\ndef aid(): return N\ndef test_a(): aid()\ndef test_b(): pass\n"
        for after, expected in [(f"import os\n# why\n{text}", set()),
                                (text.replace("1", "2"), {"test_a"}),
                                (text.replace("pass", "1"), {"test_b"}),
                                (text + "def test_c(): pass", {"test_c"}),
                                (text + "prepare()", {"test_a", "test_b"})]:
            names = changed.changed_names(text, after)
            self.assertEqual({name for name in names if "test_" in name}, expected, after)

    def test_a_changed_file_chooses_its_jobs(self):
        def titles(path):
            # The commit has no such file, so all of it is new.
            with mock.patch.object(changed, "git", return_value=""):
                return {job.title for job in changed.choose(self.jobs, [path], "commit")}

        self.assertEqual(titles("tests/commands/sql.py"), {"commands/sql"})
        self.assertEqual(titles("tests/links/test_bank.py"),
                         {job.title for job in self.jobs if job.title.startswith("links/bank.")})
        self.assertRegex(str(titles("tests/clients/java/Teller.java")), r"links/(bank|advice)\.")
        self.assertEqual(titles("tests/packages/admission.py"), {"kubernetes/admission"})
        self.assertIn("network/hung-disk", titles("tests/network/faults.py"))
        self.assertEqual(len(titles("tests/lib/harness.py")), changed.USERS_OF_A_FILE_MAX)
        # tests/commands has a client.py too.
        self.assertNotRegex(str(titles("tests/lib/client.py")), "commands/")
        self.assertFalse(titles("tests/README.md") | titles("tests/links/test_deleted.py"))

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
                [sys.executable, "-Bc", script], cwd=plan.ROOT / "tests/lib", text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            self.addCleanup(program.kill)
            given += program.stdout.readline().split()
        self.assertEqual(len(set(given)), 6)


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    failed = len(result.failures) + len(result.errors)
    print(f"{result.testsRun - failed} passed, {failed} failed, 0 skipped")
    sys.exit(bool(failed))
