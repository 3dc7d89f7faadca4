#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Plays one day on Apache Kafka and on Moldau, and compares each metric that they share.

usage: tests/kafka/metrics/run.py LOG_FOLDER KAFKA_VERSION [--kafka FILE]

--kafka takes Kafka's side from the kafka.json of an earlier run. MOLDAU=PATH chooses the binary.
"""

import argparse
import json
import pathlib
import shutil
import signal
import sys

from tests.kafka.metrics import sides
from tests.kafka.metrics.compare import Comparison
from tests.kafka.metrics.day import falling_counters

TESTS = pathlib.Path(__file__).resolve().parents[2]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", type=pathlib.Path)
    parser.add_argument("version")
    parser.add_argument("--kafka", type=pathlib.Path)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    folder = options.logs.resolve() / "metrics"
    recorded = options.kafka and json.loads(options.kafka.read_text())
    shutil.rmtree(folder, ignore_errors=True)
    (folder / "kafka").mkdir(parents=True)
    beans = recorded or sides.kafka_day(folder / "kafka", options.version)
    (folder / "kafka.json").write_text(json.dumps(beans))
    pages = sides.moldau_day(folder / "moldau")
    (folder / "moldau.json").write_text(json.dumps(pages))
    comparison = Comparison(beans, pages)
    manual = (TESTS.parent / "docs/reference/metrics.md").read_text(encoding="utf-8")
    faults = [*comparison.faults(), *falling_counters(pages), *comparison.faults_of_list(manual)]
    print(*faults, sep="\n")
    print(f"     {len(comparison.moldau)} names with {comparison.compared} series, at "
          f"{len(pages)} steps: {len(faults)} faults")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
