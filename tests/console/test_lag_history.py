"""Brokers sample lags before anybody opens a console."""

import time

from tests.console import scene
from tests.console.api import Api
from tests.lib.harness import expect, thorough

# kUnwatchedLagPeriod, and time for one reading. The test cannot ask whether there is a sample,
# because asking takes one.
QUIET_SECONDS = 40


@thorough
def test_the_chart_begins_before_the_first_look(folder):
    with scene.cluster_of(folder, ("", "")) as cluster:
        # Each broker leads a partition, so the coordinator has to ask the other.
        cluster.create_topic("orders", 2, "-r", 1)
        scene.produce(cluster, "orders", [{"value": "a", "partition": n % 2} for n in range(10)])
        cluster.run("group", "reset", "reports", "--topic", "orders", "--to", "beginning",
                    "--execute")
        time.sleep(QUIET_SECONDS)
        first_look = time.time() * 1000
        history = Api(cluster[1].http).get("/v1/groups/reports")["history"]
        earlier = [sample for sample in history if sample["time"] < first_look]
        expect(earlier and earlier[-1]["lag"] == 10 and earlier[-1]["lag_ms"] > 0, history)
