#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs Kafka's command-line tools on Apache Kafka and on Moldau, and compares what they print.

usage: run.py MOLDAU KAFKA_HOME TOOLS_HOME LOG_FOLDER

KAFKA_HOME has the broker and TOOLS_HOME the tools; tests/kafka/home.sh makes both. table.txt has
the commands. Closes with `N passed, N failed`.
"""

import argparse
import pathlib
import shutil
import subprocess
import sys
from concurrent import futures

from tests.kafka import pair
from tests.kafka.tools.judge import judge, summary
from tests.kafka.tools.side import Side, ToolError
from tests.kafka.tools.table import read_table

HERE = pathlib.Path(__file__).resolve().parent

# The tools are those of Kafka 4.3, whose metadata shell loads no later level.
LEVELS = ["--release-version", "4.3"]
# A snapshot of the metadata after each change, for the metadata shell.
PROPERTIES = ["metadata.log.max.record.bytes.between.snapshots=1"]


def run_table(kafka, moldau, rows):
    judged = []
    with futures.ThreadPoolExecutor(2) as both:
        for row in rows:
            theirs, ours = both.map(lambda side, row=row: side.run(row), (kafka, moldau))
            wrong = judge(row, theirs, ours)
            judged.append((row, wrong))
            print("FAIL" if wrong else "ok  ", row.text)
            for line in wrong:
                print("   ", line)
            sys.stdout.flush()
    # Set in as the lines that the tier shows.
    for line in summary(judged):
        print("    ", line)
    return sum(bool(wrong) for _, wrong in judged)


def compare(options, folder):
    rows = read_table(HERE / "table.txt")
    classes = folder / "classes"
    subprocess.run([f"{options.tools_home}/bin/javac.sh", "-d", classes, HERE / "Tools.java"],
                   check=True)
    with pair.running(options.moldau, options.kafka_home, folder, PROPERTIES, LEVELS) as brokers:
        sides = [Side(broker, options.tools_home, classes) for broker in brokers]
        try:
            return len(rows), run_table(*sides, rows)
        finally:
            for side in sides:
                side.close()


def main():
    parser = argparse.ArgumentParser(description="Compares what Kafka's tools print.")
    for name in "moldau", "kafka_home", "tools_home", "logs":
        parser.add_argument(name, type=pathlib.Path)
    options = parser.parse_args()
    folder = options.logs.resolve() / "tools"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    try:
        count, failed = compare(options, folder)
    except (pair.PairError, ToolError) as error:
        print("FAIL", error)
        count, failed = 1, 1
    print(f"{count - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
