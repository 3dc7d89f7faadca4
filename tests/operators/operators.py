"""A cluster with records and groups, and the monitors that watch it."""

import contextlib
import re
import urllib.request

from tests.lib import ports
from tests.lib.balancers import Balanced, Process

PARTITIONS, RECORDS = 6, 60
GROUPS = ["a", "b", "c"]  # one for each partition of __consumer_offsets


@contextlib.contextmanager
def both_ways(folder):
    """A cluster, and its addresses by the name of the way."""
    with Balanced(folder) as front:
        front.wait_until_served()
        yield front.cluster, {"direct": front.cluster[1].bootstrap, "haproxy": front.bootstrap}


def fill(cluster):
    """The topic `orders`, of which each group has read nothing."""
    cluster.create_topic("orders", PARTITIONS)
    cluster.run("produce", "orders", "-K", ":", text="".join(f"{n}:v\n" for n in range(RECORDS)))
    for group in GROUPS:
        cluster.run("group", "reset", group, "--topic", "orders", "--to", "beginning", "--execute")


class Monitor(Process):
    """A program that serves metrics for Prometheus at `port`."""

    def __init__(self, folder, name):
        super().__init__(folder / f"{name}.log")
        self.port = ports.free_ports(1)[0]
        self.address = f"127.0.0.1:{self.port}"

    def series(self, metric, **wanted):
        """Pairs of labels and a value. None of them if the scrape fails, as it does with status
        500 when a series comes twice."""
        try:
            with urllib.request.urlopen(f"http://{self.address}/metrics", timeout=60) as page:
                lines = re.findall(rf"^{metric}(?:{{(.*)}})? (\S+)$", page.read().decode(), re.M)
        except OSError:
            return []
        found = [(dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value))
                 for labels, value in lines]
        return [each for each in found if wanted.items() <= each[0].items()]

    def wait_for_values(self, values, metric, **wanted):
        self.wait(f"{self.log.stem} has {values} for {metric}",
                  lambda: [value for _, value in self.series(metric, **wanted)] == values)
