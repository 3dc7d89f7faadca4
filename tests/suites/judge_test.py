#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What runners print and what becomes of it: read, compared with the left-out list, counted."""

import io
import json
import unittest

from tests.suites import judge, runners


def read(reader, text):
    return [f"{status} {name}" for status, name in reader(io.StringIO(text), io.StringIO())]


def go_events(*events):
    return "\n".join(json.dumps({"Action": action, "Test": name}) for action, name in events)


class RunnersTest(unittest.TestCase):
    def test_go_gives_leaves_and_what_failed_by_itself(self):
        text = go_events(("run", "A"), ("run", "A/x"), ("pass", "A/x"), ("pass", "A"),
                         ("run", "B"), ("run", "B/x"), ("pass", "B/x"), ("fail", "B"),
                         ("run", "C"), ("run", "C/x"), ("fail", "C/x"), ("fail", "C"),
                         ("run", "D"), ("skip", "D"))
        self.assertEqual(read(runners.go, text),
                         ["PASS A/x", "PASS B/x", "FAIL B", "FAIL C/x", "SKIP D"])

    def test_go_that_panics(self):
        text = "panic: oh\n" + go_events(("run", "A"), ("pass", "A"), ("run", "B"))
        self.assertEqual(read(runners.go, text), ["PASS A", "FAIL B"])

    def test_pytest(self):
        text = ("test/integration/test_a.py::test_x[a b] PASSED   [ 33%]\n"
                "test/integration/test_a.py::test_x[a b] ERROR    [ 33%]\n"
                "test/integration/test_a.py::test_y SKIPPED (no) [100%]Done!\n"
                "FAILED test/integration/test_a.py::test_z - oh\n")
        self.assertEqual(read(runners.pytest, text),
                         ["FAIL test_a.py::test_x[a b]", "SKIP test_a.py::test_y"])

    def test_cargo_with_output_before_the_result(self):
        text = ("test a ... ok\ntest b ... sent 3\nok\ntest c ... %3|FAIL| x\nFAILED\n"
                "test d ... ignored\ntest e ... \n")
        self.assertEqual(read(runners.cargo, text),
                         ["PASS a", "PASS b", "FAIL c", "SKIP d", "FAIL e"])

    def test_librdkafka_with_a_process_that_died(self):
        row = "|\x1b[32m {:40} | {:>10} |   0.1s \x1b[0m|{}\n"
        text = ("number 0001\n" + row.format("0001_multiobj", "PASSED", "") + "number 0002\nsegv\n"
                "number 0031\n" + row.format("<MAIN>", "RUNNING", "")
                + row.format("0031_get_offsets", "FAILED", " oh")
                + row.format("0031_mock", "SKIPPED", " Filtered due to negative test flags"))
        self.assertEqual(read(runners.librdkafka, text),
                         ["PASS 0001_multiobj", "FAIL 0002", "FAIL 0031_get_offsets"])


class JudgeTest(unittest.TestCase):
    LEFT_OUT = ["txn* security", "slow sometimes gives up early", "x[1] kafka wants a thing"]

    def judged(self, *results, asked=(), whole=False):
        verdict = judge.Judge(judge.read_left_out(self.LEFT_OUT))
        for status, name in results:
            verdict.add(status, name)
        verdict.end(asked, whole)
        return verdict.passed, len(verdict.failures), verdict.skipped

    def test_the_summary_says_why_tests_are_left_out(self):
        verdict = judge.Judge(judge.read_left_out(self.LEFT_OUT))
        self.assertEqual(verdict.summary(), "0 passed; left out: none")
        for status, name in (("PASS", "a"), ("FAIL", "x[1]"), ("FAIL", "txn_a"), ("SKIP", "txn_b")):
            verdict.add(status, name)
        self.assertEqual(verdict.summary(),
                         "1 passed; left out: 2 (need a secured broker that their own tools set "
                         "up), "
                         "1 (fails on Apache Kafka too)")

    def test_what_is_listed_may_fail_and_nothing_else(self):
        self.assertEqual(self.judged(("PASS", "a"), ("FAIL", "txn1"), ("SKIP", "txn2")), (1, 0, 2))
        self.assertEqual(self.judged(("FAIL", "a"), ("SKIP", "b")), (0, 2, 0))

    def test_the_list_only_shrinks(self):
        self.assertEqual(self.judged(("PASS", "txn1"), ("FAIL", "txn2")), (0, 1, 1))
        self.assertEqual(self.judged(("PASS", "slow")), (1, 0, 0))

    def test_a_line_without_a_test_fails_a_whole_run(self):
        results = ("FAIL", "txn1"), ("PASS", "slow")
        self.assertEqual(self.judged(*results, whole=False), (1, 0, 1))
        self.assertEqual(self.judged(*results, whole=True), (1, 1, 1))

    def test_what_was_asked_for_has_a_result(self):
        results = ("PASS", "0001_multiobj"), ("PASS", "a.py::x"), ("PASS", "TestA/x")
        self.assertEqual(self.judged(*results, asked=("0001", "a.py", "TestA")), (3, 0, 0))
        self.assertEqual(self.judged(*results, asked=("0002", "TestA", "Test")), (3, 2, 0))

    def test_only_a_star_is_special(self):
        self.assertEqual(self.judged(("FAIL", "x[1]"), ("FAIL", "x1")), (0, 1, 1))

    def test_a_run_without_tests_fails(self):
        self.assertEqual(self.judged(), (0, 1, 0))

    def test_a_line_says_why(self):
        for line in ("a", "a because", "a kafka", "a sometimes"):
            with self.assertRaises(judge.ListError):
                judge.read_left_out([line])


if __name__ == "__main__":
    unittest.main()
