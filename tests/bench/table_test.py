#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What performance.md is made of: ratios within a round, medians, promises, complete pairs."""

import collections
import json
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

from tests.bench import chart, machine, rows_jump, rows_production, table, warming

HERE = pathlib.Path(__file__).resolve().parent

ROW, METRIC = "produce 1 KiB on 1", "records/s"
EXIT_MISSED = 3  # as docs/reference/performance.md says


def figures_of(*rounds, row=ROW, metric=METRIC):
    """Rounds of (Kafka's, Moldau's) figure; None is one that a system does not have."""
    figures = table.Figures()
    for pair in rounds:
        figures.begin_round()
        for system, value in zip(table.SYSTEMS, pair):
            if value is not None:
                figures.add(row, metric, system, value)
    return figures


def promised(ready=50, memory=30, cpu=(10, 5), p99=(2, 1.9)):
    """One round that has a figure for each promise, all of them just kept."""
    figures = table.Figures()
    figures.begin_round()
    figures.add("start", "first answer, ms", "Moldau", ready)
    figures.add("start", "idle memory, MB", "Moldau", memory)
    for row, metric, pair in ((ROW, table.CPU, cpu), ("end to end", "p99, ms", p99)):
        for system, value in zip(table.SYSTEMS, pair):
            figures.add(row, metric, system, value)
    return figures


class Ratio(unittest.TestCase):
    def test_is_made_within_each_round(self):
        figures = figures_of((100, 20), (10, 30), (1000, 2000))
        self.assertEqual(figures.ratios(ROW, METRIC), [0.2, 3, 2])
        # By the medians of both it would be 0.3, and by the means 1.85.
        self.assertEqual(figures.ratio(ROW, METRIC), 2)

    def test_needs_both_systems_in_the_round(self):
        figures = figures_of((100, None), (None, 30), (10, 40))
        self.assertEqual(figures.ratios(ROW, METRIC), [4])

    def test_is_absent_without_a_pair_or_by_zero(self):
        self.assertIsNone(figures_of((100, None), (None, 30)).ratio(ROW, METRIC))
        self.assertIsNone(figures_of((0, 30)).ratio(ROW, METRIC))
        self.assertIsNone(figures_of((100, 30)).ratio(ROW, "MB/s"))


class FurtherSystem(unittest.TestCase):
    def test_has_ratios_of_its_own_after_a_file(self):
        figures = figures_of((100, 20))
        figures.add(ROW, METRIC, "0.11.0", 10)
        with tempfile.TemporaryDirectory() as folder:
            table.save(f"{folder}/figures", figures, [])
            figures, _ = table.load(f"{folder}/figures")
        self.assertEqual(figures.further_systems(), ["0.11.0"])
        self.assertEqual([line[6] for line in figures.cells("0.11.0")], ["Moldau / 0.11.0", "2"])
        self.assertEqual(figures.ratio(ROW, METRIC), 0.2)


class Base(unittest.TestCase):
    def test_each_system_that_ran_is_divided_by_it(self):
        figures = table.Figures()
        figures.begin_round()
        for system, value in ("Moldau", 30), ("old", 10), ("two loops", 5):
            figures.add(ROW, METRIC, system, value)
        lines = figures.cells_by("old")
        self.assertEqual(lines, [["row", "figure", "old", "Moldau", "/ old", "two loops", "/ old"],
                                 [ROW, METRIC, "10", "30", "3", "5", "0.5"]])
        self.assertEqual({line.count("|") for line in table.as_markdown(lines).splitlines()}, {8})


class Jump(unittest.TestCase):
    def until_second_thread(self, second_ran):
        """In ms, beside a first thread that always runs."""
        samples = [rows_jump.Sample(ms / 1000, collections.Counter(
            first=7 + ms / 1000, second=second_ran(ms) / 1000)) for ms in range(0, 1001, 5)]
        return round(rows_jump.seconds_until(samples, rows_jump.has_second_thread) * 1000)

    def test_a_second_thread_is_seen_soon_after_it_begins(self):
        self.assertEqual(self.until_second_thread(lambda ms: max(0, ms - 300)), 310)

    def test_a_thread_with_little_to_do_is_not_at_work(self):
        self.assertEqual(self.until_second_thread(lambda ms: 50 + ms / 5), 1000)


class HighestRate(unittest.TestCase):
    def test_is_within_a_tenth_below_the_limit(self):
        for limit in (700, 9_999, 10_000, 33_333, 200_000):
            found = rows_production.highest_rate(10_000, limit.__ge__)
            self.assertTrue(limit / 1.1 <= found <= limit, f"{found} for {limit}")

    def test_is_zero_if_no_rate_holds(self):
        self.assertEqual(rows_production.highest_rate(10_000, lambda _: False), 0)


class Rounds(unittest.TestCase):
    def test_a_later_row_fills_the_same_rounds(self):
        figures = figures_of((100, 20), (10, 30))
        for number, value in enumerate((7, 8)):
            figures.current = number
            figures.add("later", METRIC, "Moldau", value)
        self.assertEqual([each["later", METRIC] for each in figures.rounds],
                         [{"Moldau": 7}, {"Moldau": 8}])


class Median(unittest.TestCase):
    def test_is_of_what_one_system_has(self):
        figures = figures_of((1, None), (None, 9), (5, None), (100, 7))
        self.assertEqual(figures.median(ROW, METRIC, "Kafka"), 5)
        self.assertEqual(figures.median(ROW, METRIC, "Moldau"), 8)

    def test_is_absent_without_a_figure(self):
        self.assertIsNone(figures_of((1, None)).median(ROW, METRIC, "Moldau"))


class Cells(unittest.TestCase):
    def test_a_line_has_medians_spreads_and_the_ratio(self):
        lines = figures_of((100, 20), (10, 30), (1000, 2000)).cells()
        self.assertEqual(lines[1:], [[ROW, METRIC, "100", "10 - 1,000", "30", "20 - 2,000", "2",
                                      "0.2 - 3"]])

    def test_a_missing_round_is_said(self):
        line = figures_of((100, 20), (None, 30), (300, 40)).cells()[1]
        self.assertEqual(line[2:], ["200", "100 - 300 (2 of 3)", "30", "20 - 40", "0.167",
                                    "0.133 - 0.2 (2 of 3)"])

    def test_nothing_is_a_dash(self):
        self.assertEqual(figures_of((100, None)).cells()[1][4:], ["-", "-", "-", "-"])

    def test_rows_stay_together_in_the_order_of_their_coming(self):
        figures = table.Figures()
        figures.begin_round()
        for row, metric in (("b", "y"), ("a", "x"), ("b", "x")):
            figures.add(row, metric, "Kafka", 1)
        self.assertEqual(figures.keys(), [("b", "y"), ("b", "x"), ("a", "x")])

    def test_markdown_has_a_column_for_each_cell(self):
        lines = table.as_markdown(figures_of((100, 20)).cells()).splitlines()
        self.assertEqual(len(lines), 3)
        self.assertEqual({line.count("|") for line in lines}, {9})


class Notes(unittest.TestCase):
    def test_a_busy_client_and_a_busy_machine_are_said(self):
        limits = ((table.CLIENT_CORE, table.CLIENT_BOUND_PERCENT),
                  (table.OTHERS, table.QUIET_PERCENT))
        for metric, limit in limits:
            self.assertEqual(figures_of((limit, limit), metric=metric).notes(), [])
            found = figures_of((limit, limit + 1), (limit, limit), metric=metric).notes()
            self.assertEqual([f"{ROW} on Moldau" in note for note in found], [True], metric)


class Promises(unittest.TestCase):
    def met(self, figures):
        return [met for _, _, met in table.targets(figures)]

    def test_at_the_limit_they_are_met(self):
        self.assertEqual(self.met(promised()), [True] * 4)

    def test_each_can_be_missed(self):
        for place, beyond in enumerate(({"ready": 50.1}, {"memory": 30.1}, {"cpu": (10, 5.01)},
                                        {"p99": (2, 2)})):
            expected = [at != place for at in range(4)]
            self.assertEqual(self.met(promised(**beyond)), expected, beyond)

    def test_a_row_of_moldau_alone_is_kept_and_judged(self):
        for files, met in (0, True), (1, False):
            figures = figures_of((None, files), row="idle partitions",
                                 metric="open files of theirs")
            figures.keep_pairs()
            self.assertEqual(self.met(figures), [met])

    def test_a_figure_of_moldau_alone_is_kept_in_a_row_of_both(self):
        figures = figures_of((1, 2))
        figures.add(ROW, "through the balancer", "Moldau", 3)
        figures.keep_pairs()
        self.assertEqual(figures.median(ROW, "through the balancer", "Moldau"), 3)

    def test_what_did_not_run_is_not_judged(self):
        self.assertEqual(self.met(figures_of((1, 1))), [])
        self.assertEqual(self.met(figures_of((None, 5), metric=table.CPU)), [])

    def test_every_produce_row_is_judged(self):
        figures = promised()
        for system, value in zip(table.SYSTEMS, (10, 6)):
            figures.add("produce 100 B on 16", table.CPU, system, value)
        self.assertEqual(sorted(self.met(figures)), [False] + [True] * 4)

    def test_a_ratio_is_the_median_of_the_rounds(self):
        figures = figures_of((10, 4), (10, 9), (10, 4.5), metric=table.CPU)
        self.assertEqual([figure for _, figure, _ in table.targets(figures)], [0.45])


class File(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.path = self.folder / "figures.json"

    def save(self, figures):
        table.save(self.path, figures, [{"conditions": "c", "machine": "m"}])

    def test_what_was_saved_is_loaded(self):
        figures = figures_of((100, 20), (10, 30))
        figures.fail(ROW, "Kafka", "why")
        self.save(figures)
        loaded, sessions = table.load(self.path)
        self.assertEqual(loaded.rounds, figures.rounds)
        self.assertEqual(loaded.failures, [{"round": 2, "row": ROW, "system": "Kafka",
                                            "message": "why"}])
        self.assertEqual(sessions, [{"conditions": "c", "machine": "m"}])
        self.assertEqual([path.name for path in self.folder.iterdir()], [self.path.name])

    def test_only_complete_pairs_are_kept(self):
        figures = figures_of((100, None), (10, 30), (None, 20))
        figures.add("start", METRIC, "Kafka", 1)
        figures.add("end to end", METRIC, "Kafka", 2)
        figures.add("end to end", METRIC, "Moldau", 3)
        self.save(figures)
        loaded, _ = table.load(self.path)
        kept = [{(ROW, METRIC): {"Kafka": 10, "Moldau": 30}},
                {("end to end", METRIC): {"Kafka": 2, "Moldau": 3}}]
        self.assertEqual(loaded.rounds, kept)
        figures.keep_pairs()
        self.assertEqual(figures.rounds, kept)

    def test_another_file_is_refused(self):
        for text in ("", "[]", "{}", '{"sessions": [], "failures": [], "rounds": [[{}]]}'):
            self.path.write_text(text, encoding="utf-8")
            with self.assertRaises(table.FileError, msg=text):
                table.load(self.path)
        with self.assertRaises(table.FileError):
            table.load(self.folder / "absent")

    def compare(self, *options):
        """The status of a call that only makes the table; it never runs what it takes for us."""
        done = subprocess.run([HERE / "compare", "--table", "--append", self.path, "--moldau",
                               __file__, "--folder", self.folder / "data", *options],
                              stdout=subprocess.PIPE, text=True, check=False)
        return done.returncode, done.stdout

    def test_check_tells_by_the_exit_status(self):
        for cpu, status, word in (((10, 5), 0, "met"), ((10, 6), EXIT_MISSED, "MISSED")):
            self.save(figures_of((1, None), cpu, metric=table.CPU))
            found, out = self.compare("--check")
            self.assertEqual(found, status, out)
            self.assertIn(f"{word}: {ROW}: broker CPU a record", out)
            self.assertIn("Conditions: 1 rounds;", out)
            self.assertEqual(self.compare()[0], 0)

    def test_the_table_is_no_run(self):
        self.save(figures_of((1, None), (10, 5)))
        before = json.loads(self.path.read_text("utf-8"))
        self.assertEqual(self.compare()[0], 0)
        self.assertEqual(json.loads(self.path.read_text("utf-8")), before)


class Activity(unittest.TestCase):
    def test_a_kernel_thread_that_has_ended_is_no_negative_time(self):
        samples = [{"wall": wall, "busy": busy, "steal": 0, "own": 0, "kernel": kernel,
                    "returned": returned}
                   for wall, busy, kernel, returned in ((0, 0, {"7": 30, "8": 1}, 500),
                                                        (100, 3, {"8": 2, "9": 2}, 540))]
        with mock.patch.object(machine.Activity, "sample", side_effect=samples):
            self.assertEqual(machine.Activity().ended(0),
                             {"wall": 100, "kernel": 3, "disturbed": 0, "returned": 40})


class Warming(unittest.TestCase):
    def test_goes_on_while_the_cost_falls(self):
        self.assertFalse(warming.has_settled([9, 5, 5.1, 5.2, 4.8], 0))
        self.assertTrue(warming.has_settled([9, 5, 5.1, 5.2, 4.95], 0))

    def test_a_few_steps_or_a_busy_compiler_prove_nothing(self):
        self.assertFalse(warming.has_settled([5, 5, 5], 0))
        self.assertFalse(warming.has_settled([5, 5, 5, 5], 0.2))


class Chart(unittest.TestCase):
    def test_the_chart_of_the_manual_is_that_of_its_table(self):
        docs = pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference"
        cells = chart.table_of((docs / "performance.md").read_text("utf-8"))
        self.assertEqual(chart.draw(cells), (docs / "performance.svg").read_text("utf-8"),
                         "run tests/bench/chart.py docs/reference/performance.md "
                         ">docs/reference/performance.svg")

    def test_a_bar_is_the_ratio_of_a_pair(self):
        figures = table.Figures()
        for kafka, moldau in (4, 1), (4, 2), (4, 3):
            figures.begin_round()
            figures.add("both", table.CPU, "Kafka", kafka)
            figures.add("both", table.CPU, "Moldau", moldau)
            figures.add("alone", table.CPU, "Moldau", moldau)
        self.assertEqual(list(chart.ratios(figures.cells(), table.CPU)),
                         [("both", 0.5, 0.25, 0.75)])
        self.assertIn('width="200"', chart.draw(figures.cells()))


if __name__ == "__main__":
    unittest.main()
