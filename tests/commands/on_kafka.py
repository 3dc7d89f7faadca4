#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The client commands of the moldau binary against Apache Kafka.

usage: tests/commands/on_kafka.py LOG_FOLDER KAFKA_HOME [NAME...]
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys

from tests.commands import admin, data, run, sql
from tests.commands.client import end_on_sigterm, KafkaClient, run_checks
from tests.lib import ports

HERE = pathlib.Path(__file__).resolve().parent

CHECKS = (run.first_steps, run.topics, run.keys_headers_partitions, run.where_to_begin, run.groups,
          run.codecs, run.acks, *data.CHECKS, *admin.KAFKA_TOO, *sql.KAFKA_TOO)
# Groups begin at once, as in the nodes of the other checks; records with old dates stay.
PROPERTIES = ("group.initial.rebalance.delay.ms=0", "log.initial.task.delay.ms=3600000")


def main():
    end_on_sigterm()
    logs, home = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2]
    folder = logs / "on-kafka"
    shutil.rmtree(folder, ignore_errors=True)
    port, _ = ports.free_ports(2)
    try:
        subprocess.run([HERE.parent / "kafka" / "start.sh", home, folder, str(port), *PROPERTIES],
                       check=True, env={**os.environ, "HEAP": "512m", "BRIEF": "1"})
        client = KafkaClient(folder / "files", f"127.0.0.1:{port}")
        client.data = folder / "data"
        return run_checks(CHECKS, client, sys.argv[3:])
    finally:
        if (folder / "pid").exists():
            os.killpg(int((folder / "pid").read_text(encoding="ascii")), signal.SIGKILL)
        shutil.rmtree(folder / "data", ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
