#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The judge, on the output of this checkout's runners: they will be the last release's next."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.compatibility import judge

TESTS = pathlib.Path(__file__).resolve().parents[1]
PROGRAM, FUNCTION = "commands/sql.py", "links/test_a.test_b"
PROGRAM_SOURCE = """
from tests.commands.client import expect, run_checks
def sums(_): expect(False, "port 20417 says\\n  that the sum is 3")
def joins(_): pass
def dates(_): expect(False, "no date")
sys.exit(run_checks([sums, joins, dates], None, []))
"""
FUNCTION_SOURCE = """from tests.lib.harness import expect
def check(): expect(False, "the link\\nis paused")
def test_b(folder):
    try:
        raise KeyError("earlier")
    except KeyError:
        check()
"""
SUMS, DATES = "sums: port ... says that the sum is 3", "dates: no date"


def python(*arguments):
    done = subprocess.run([sys.executable, "-B", *arguments], cwd=TESTS, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.stdout, done.returncode


def entries(*failures, test=PROGRAM, reason='hole = "why"'):
    return judge.read_entries("".join(
        f"[[correction]]\ntest = {test!r}\nfailure = {each!r}\n{reason}\n" for each in failures))


def counts(*arguments):
    verdict = judge.judge(*arguments)
    return verdict.passed, len(verdict.problems), len(verdict.excused)


class JudgeTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.output, cls.status = python("-c", PROGRAM_SOURCE)

    def judged(self, *failures, **more):
        return counts(PROGRAM, self.output, self.status, entries(*failures, **more))

    def test_each_failure_needs_its_entry(self):
        self.assertEqual(self.judged(), (1, 2, 0))
        self.assertEqual(self.judged(SUMS), (1, 1, 1))
        self.assertEqual(self.judged(SUMS, DATES), (1, 0, 2))

    def test_an_entry_is_for_one_test_check_and_text(self):
        self.assertEqual(self.judged(SUMS, DATES, test="commands/run.py"), (1, 2, 0))
        for other in "joins: no date", "dates: no", "dates: no dat.":
            self.assertEqual(self.judged(SUMS, other), (1, 2, 1))

    def test_an_entry_excuses_one_failure(self):
        output = f"FAIL  {DATES}\nFAIL  {DATES}\n0 passed, 2 failed, 0 skipped\n"
        self.assertEqual(counts(PROGRAM, output, 1, entries(DATES)), (0, 1, 1))

    def test_an_entry_whose_test_passes_fails(self):
        output = "3 passed, 0 failed, 0 skipped\n"
        self.assertEqual(counts(PROGRAM, output, 0, []), (3, 0, 0))
        self.assertEqual(counts(PROGRAM, output, 0, entries(DATES)), (3, 1, 0))

    def test_an_entry_whose_test_does_not_exist_fails(self):
        self.assertFalse(judge.without_test(entries(DATES), {PROGRAM}))
        self.assertTrue(judge.without_test(entries(DATES), {FUNCTION}))

    def test_nothing_excuses_a_program_that_breaks(self):
        for output, status in ((self.output, -9), (self.output + "Traceback\n", 1),
                               (self.output.partition("1 passed")[0], 1),
                               (self.output.replace("2 failed", "3 failed"), 1)):
            self.assertEqual(counts(PROGRAM, output, status, entries(SUMS, DATES))[1], 1)

    def test_a_program_without_checks_fails(self):
        self.assertEqual(counts(PROGRAM, "0 passed, 0 failed, 0 skipped\n", 0, []), (0, 1, 0))

    def test_a_function_fails_with_its_last_exception_and_its_lines(self):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "test_a.py").write_text(FUNCTION_SOURCE)
            ended = python("cluster/run.py", folder, "--folder", folder, "--only", "test_a.test_b")
        for lines, wanted in ("7,2", (0, 0, 1)), ("5", (0, 2, 0)):
            listed = entries(f"Failure at line {lines}: the link is paused", test=FUNCTION)
            self.assertEqual(counts(FUNCTION, *ended, listed), wanted, ended[0])

    def test_a_wide_entry_is_refused(self):
        for failure in "", "...", "sums: ...", "sums: ...is...", "...: that the sum is 3":
            self.assertRaises(judge.ListError, entries, failure)

    def test_an_entry_has_one_known_reason(self):
        for reason in "", 'hole = ""', 'flaky = "a"', 'hole = "a"\nwrong-result = "b"', "hole":
            self.assertRaises(judge.ListError, entries, DATES, reason=reason)

    def test_the_list_is_well_formed(self):
        text = (TESTS / "compatibility/corrections.toml").read_text()
        self.assertEqual(len(judge.read_entries(text)), text.count("\n[[correction]]"))


if __name__ == "__main__":
    unittest.main()
