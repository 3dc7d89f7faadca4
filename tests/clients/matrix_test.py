#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What makes a cell of the matrix red: what a client says, against what matrix.txt says of it."""

import pathlib
import tempfile
import types
import unittest

from tests.clients import matrix
from tests.lib import segments


def client_that_said(*lines, beyond=""):
    client = matrix.Client(f"made | {beyond} | true")
    for line in lines:
        client.hear(line, None, None)
    return client


def all_but(*names):
    return [f"ok {check}" for check in matrix.CHECKS if check not in names]


class Verdict(unittest.TestCase):
    def words(self, client, check):
        word, detail = client.verdict(check)
        self.assertEqual(bool(detail), word != "ok")
        self.assertEqual([name for name, _ in client.failures()], [check] * (word == "FAIL"))
        self.assertEqual(client.row().count("FAIL"), word == "FAIL")
        return word

    def test_what_passed_is_green(self):
        self.assertEqual(self.words(client_that_said(*all_but()), "time"), "ok")

    def test_what_failed_is_red_whatever_the_list_says(self):
        for beyond in ("", "time"):
            client = client_that_said(*all_but("time"), "FAIL time: 501", beyond=beyond)
            self.assertEqual(self.words(client, "time"), "FAIL")
            self.assertEqual(client.verdict("time")[1], "501")

    def test_what_was_left_out_is_red(self):
        for beyond in ("", "time"):
            client = client_that_said(*all_but("time"), beyond=beyond)
            self.assertEqual(self.words(client, "time"), "FAIL")

    def test_none_is_for_what_the_list_names(self):
        said = *all_but("time"), "none time: no such call"
        self.assertEqual(self.words(client_that_said(*said), "time"), "FAIL")
        self.assertEqual(self.words(client_that_said(*said, beyond="time"), "time"), "none")

    def test_the_list_only_shrinks(self):
        self.assertEqual(self.words(client_that_said(*all_but(), beyond="time"), "time"), "FAIL")

    def test_the_last_word_counts(self):
        client = client_that_said(*all_but(), "FAIL time: late")
        self.assertEqual(self.words(client, "time"), "FAIL")

    def test_talk_is_no_result(self):
        client = client_that_said(*all_but("time"), "ok time, nearly", " ok time", "OK time")
        self.assertEqual(self.words(client, "time"), "FAIL")

    def test_failures_beside_the_checks_count(self):
        client = client_that_said(*all_but())
        client.results["end"] = ("FAIL", "status 1")
        self.assertEqual(client.failures(), [("end", "status 1")])


class Codecs(unittest.TestCase):
    def stored(self, *codecs):
        """The verdict of a client that called gzip right, when its topic's segment has these."""
        client = client_that_said(*all_but(*matrix.CODECS), "ok gzip")
        with tempfile.TemporaryDirectory() as folder:
            log = pathlib.Path(folder) / "gzip-0" / "00000000000000000000.log"
            log.parent.mkdir()
            size = segments.START.size - segments.OFFSET_AND_LENGTH_BYTES
            log.write_bytes(b"".join(
                segments.START.pack(0, size, 0, segments.MAGIC, 0, matrix.CODECS.index(codec))
                for codec in codecs))
            client.look_at_codecs(types.SimpleNamespace(data=pathlib.Path(folder)))
        return client.verdict("gzip")

    def test_only_what_was_asked_for_is_right(self):
        self.assertEqual(self.stored("gzip", "gzip"), ("ok", ""))
        self.assertEqual(self.stored("gzip", "none"), ("FAIL", "stored with ['gzip', 'none']"))
        self.assertEqual(self.stored("zstd"), ("FAIL", "stored with ['zstd']"))
        self.assertEqual(self.stored(), ("FAIL", "stored with nothing"))


if __name__ == "__main__":
    unittest.main()
