#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Asks Apache Kafka and Moldau the same few thousand things and compares the answers.

usage: run.py MOLDAU DIFFERENTIAL KAFKA_HOME LOG_FOLDER [--seed N]

Both brokers start on empty directories with the same server.properties. Without --seed all of the
usual worlds run, and the list of allowed differences has to be exact. Closes with
`N passed, N failed`.
"""

import argparse
import pathlib
import shutil
import subprocess
import sys

from tests.kafka import pair

HERE = pathlib.Path(__file__).resolve().parent


def compare(options, folder):
    with pair.running(options.moldau, options.kafka_home, folder) as (kafka, moldau):
        command = [options.differential, HERE / "allowed.txt"]
        for broker in (kafka, moldau):
            command += [str(broker.port), broker.folder / "data"]
        if options.seed is not None:
            command.append(str(options.seed))
        return subprocess.run(command, check=False).returncode


def main():
    parser = argparse.ArgumentParser(description="Compares Moldau's answers with Apache Kafka's.")
    parser.add_argument("moldau", type=pathlib.Path)
    parser.add_argument("differential", type=pathlib.Path)
    parser.add_argument("kafka_home", type=pathlib.Path)
    parser.add_argument("logs", type=pathlib.Path)
    parser.add_argument("--seed", type=int, help="one world only, the one that a report names")
    options = parser.parse_args()
    folder = options.logs.resolve() / "differential"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    try:
        return compare(options, folder)
    except pair.PairError as error:
        print(error)
        print("0 passed, 1 failed")
        return 1


if __name__ == "__main__":
    sys.exit(main())
