"""A leader that is not the active controller fails, and then the active controller."""

import functools
import json
import signal

from tests.bench import table, three_nodes
from tests.bench.feature_row import FeatureRow, Load


def measure(number, bench, row):
    trio = bench.broker
    while True:
        yield
        # A new topic has a leader on each node.
        with bench.new_topic(Load(row.key, partitions=three_nodes.FAILOVER_PARTITIONS)) as topic:
            for metric in table.LEADER, table.CONTROLLER:
                controller = json.loads(bench.client(["quorum", "--json"], 60)[0])["leader"]
                victim = (trio.other_leader(topic, controller) if metric == table.LEADER
                          else trio.nodes[controller])
                bench.add(row, metric, trio.failover_seconds(topic, victim, number) * 1000)


ROWS = [FeatureRow(key, name, functools.partial(measure, number), three_nodes=True,
                   shares_brokers=True)
        for key, name, number in (("failover-stop", table.AFTER_STOP, signal.SIGSTOP),
                                  ("failover-kill", table.AFTER_KILL, signal.SIGKILL))]
