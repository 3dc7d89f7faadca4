"""A row of the comparison that lives in a file of its own, with its targets.

`compare` takes the list ROWS of every file rows_*.py beside it.
"""

import dataclasses
import importlib
import pathlib
from collections.abc import Callable


@dataclasses.dataclass(frozen=True)
class Target:
    """Bounds for the median of Moldau's figure by Kafka's, or of Moldau's own figure."""

    figure: str
    at_most: float | None = None
    at_least: float | None = None
    by_kafka: bool = True

    def text(self):
        bound = f"at most {self.at_most}" if self.at_least is None else f"at least {self.at_least}"
        whose = ", by Kafka's" if self.by_kafka else ""
        return f"{self.figure}{whose}, {bound}"

    def is_met(self, figure):
        return figure <= self.at_most if self.at_least is None else figure >= self.at_least


@dataclasses.dataclass(frozen=True)
class Load:
    """A load of franz-go (tests/clients/go/load), and the topic for it."""

    key: str
    load: str = "produce"
    size: int = 1024
    partitions: int = 16
    options: dict = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class FeatureRow:
    key: str
    name: str
    # Gets the Bench of `compare` and this row, and adds figures by bench.add(row, name, value).
    # A plain function is one round, on new brokers. A generator keeps its brokers: it sets up and
    # warms them until its first `yield`, and then runs one round from each `yield` to the next.
    measure: Callable
    targets: tuple[Target, ...] = ()
    three_nodes: bool = False
    moldau_alone: bool = False
    # It leaves nothing behind, so such rows follow each other on brokers that are warm already.
    # Rows that give a name here share brokers only with each other, and may leave a topic there.
    shares_brokers: bool | str = False
    # Gets the list of the nodes before they are formatted, to call configure() on them.
    prepare: Callable | None = None


def keep_little(nodes):
    """For a row whose topics stay while it writes more than a disk holds."""
    for node in nodes:
        node.configure([f"log.retention.bytes={128 << 20}", f"log.segment.bytes={128 << 20}",
                        "log.retention.check.interval.ms=5000"])


def all_rows():
    files = sorted(pathlib.Path(__file__).resolve().parent.glob("rows_*.py"))
    # Writes warm the brokers for the others, and a failover starts one anew.
    files.sort(key=lambda file: {"rows_writes": -1, "rows_failover": 1}.get(file.stem, 0))
    return [row for file in files
            for row in importlib.import_module(f"tests.bench.{file.stem}").ROWS]
