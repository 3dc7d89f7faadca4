"""Debezium on PostgreSQL into Iceberg's sink for Kafka Connect: examples/lakehouse."""

import json
import shutil
import subprocess

from tests.applications.stage import WAIT_SECONDS, Stage, audit
from tests.lib import ports
from tests.lib.harness import ROOT, expect, thorough

EXAMPLE = ROOT / "examples/lakehouse"
PIPELINE = EXAMPLE / "pipeline"
SNAPSHOT_ROWS = 100


def flight(number):
    return number, f"from-{number % 7}", f"to-{number % 11}", number % 60


def insert(number):
    return f"INSERT INTO flights VALUES {flight(number)};"


@thorough
def test_each_row_reaches_iceberg_once_while_each_node_is_killed(folder):
    def pipeline(*arguments):
        return subprocess.run([PIPELINE, *map(str, arguments)], cwd=folder, check=True, text=True,
                              stdout=subprocess.PIPE, timeout=WAIT_SECONDS).stdout

    def streamed():
        return int(pipeline("count")) - SNAPSHOT_ROWS

    with Stage(folder) as stage:
        pipeline("prepare", stage.admin, stage.logins, stage.authority.pem, *ports.free_ports(2))
        stage.launch("postgres", PIPELINE, "postgres")
        stage.launch("connect", PIPELINE, "worker")
        stage.wait("PostgreSQL is ready", lambda: "ready to accept" in stage.output("postgres"))
        pipeline("psql", "-f", EXAMPLE / "flights.sql",
                 "-c", "".join(map(insert, range(SNAPSHOT_ROWS))))
        stage.wait("Connect is ready", lambda: "Kafka Connect started" in stage.output("connect"))
        pipeline("connectors")
        stage.wait("the snapshot has arrived", lambda: streamed() >= 0)
        with stage.feeding([PIPELINE, "psql"], lambda n: insert(SNAPSHOT_ROWS + n)) as fed:
            stage.wait_for_news(fed, streamed)
            stage.kill_each_node(lambda _: stage.wait_for_news(fed, streamed))
        stage.wait(f"{len(fed)} new rows have arrived", lambda: streamed() >= len(fed))

        flights = [flight(number) for number in range(SNAPSHOT_ROWS + len(fed))]
        audit("records of Debezium", flights, (tuple(json.loads(value)["payload"].values())
                                               for value in stage.values("travel.public.flights")))
        audit("rows of Iceberg", (",".join(map(str, row)) for row in flights),
              pipeline("rows").splitlines())


@thorough
def test_one_command_runs_the_example(folder):
    subprocess.run([EXAMPLE / "run", "--folder", folder, "--port", str(ports.free_ports(17)[0])],
                   check=True)
    source, copy = ((folder / f"in-{name}.csv").read_text().splitlines()
                    for name in ("postgres", "iceberg"))
    expect(len(source) == 2000, f"PostgreSQL has {len(source)} flights")
    audit("rows of Iceberg", source, copy)
    shutil.rmtree(folder / "nodes")
