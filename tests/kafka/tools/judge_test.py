#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What makes a row of table.txt fail, and what the closing table says."""

import pathlib
import tempfile
import unittest

from tests.kafka.tools.judge import judge, summary
from tests.kafka.tools.output import Output
from tests.kafka.tools.table import read_table


def rows_of(text):
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder) / "table.txt"
        path.write_text(text, encoding="utf-8")
        return read_table(path)


def judged(text, theirs, ours):
    """What is wrong with the only row, for what the two printed and their status."""
    (row,) = rows_of(text)
    return judge(row, *(Output(out, err, status) for out, err, status in (theirs, ours)))


class Judge(unittest.TestCase):
    def test_the_same_is_right(self):
        self.assertEqual(judged("topics --list", ("a\nb\n", "", 0), ("a\nb\n", "", 0)), [])

    def test_every_line_that_differs_is_wrong(self):
        self.assertEqual(judged("topics --list", ("a\nb\n", "", 0), ("a\nc\n", "", 0)),
                         ["- b", "+ c"])
        self.assertEqual(judged("topics --list", ("a\n", "", 0), ("a\na\n", "", 0)), ["+ a"])
        self.assertEqual(judged("topics --list", ("a\n", "x\n", 0), ("a\n", "", 0)),
                         ["- stderr: x"])

    def test_the_status_is_compared(self):
        self.assertEqual(judged("topics --list", ("", "", 0), ("", "", 1)),
                         ["- exit 0", "+ exit 1"])

    def test_kafka_has_to_end_as_the_row_says(self):
        for text, status in (("topics --list", 1), ("! topics --list", 0)):
            same = ("", "", status)
            self.assertEqual(judged(text, same, same),
                             [f"Apache Kafka's tool ends with status {status}"])
        self.assertEqual(judged("! topics --list", ("", "", 1), ("", "", 1)), [])

    def test_the_order_counts_unless_it_is_chance(self):
        printed = ("a\nb\n", "", 0), ("b\na\n", "", 0)
        self.assertNotEqual(judged("topics --list", *printed), [])
        self.assertEqual(judged("sorted topics --list", *printed), [])

    def test_what_is_allowed_is_allowed_to_one_side(self):
        text = "topics --list\n- size * | ours: smaller\n+ size * | ours: the same"
        self.assertEqual(judged(text, ("size 2\n", "", 0), ("size 1\n", "", 0)), [])
        self.assertEqual(judged(text, ("size 2\n", "", 0), ("sized\n", "", 0)),
                         ["+ sized", "no longer differs: + size * | ours: the same"])

    def test_the_list_only_shrinks(self):
        same = ("size 1\n", "", 0)
        self.assertEqual(judged("topics --list\n- size * | later: sizes", same, same),
                         ["no longer differs: - size * | later: sizes"])


class Summary(unittest.TestCase):
    def test_has_a_line_a_tool_and_what_may_differ(self):
        rows = rows_of("topics --list\ntopics --describe\n- a | later: ids\n+ b | later: the same\n"
                       "file x\nstart ready console-consumer --topic a\nstop\ntopics --delete")
        wrong = [[], [], [], [], ["+ a"], ["- b"]]
        head, *lines = summary(zip(rows, wrong))
        self.assertEqual(head.split(), ["Kafka", "tool", "same", "as", "allowed", "wrong"])
        self.assertEqual([line.split() for line in lines[:2]],
                         [["console-consumer", "0", "0", "1"], ["topics", "1", "1", "1"]])
        self.assertEqual(lines[2:], ["as allowed: topics --describe: later: ids"])


if __name__ == "__main__":
    unittest.main()
