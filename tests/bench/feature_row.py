"""A row of the comparison that lives in a file of its own, with its targets.

`compare` takes the list ROWS of every file rows_*.py beside it. Such a row has its brokers to
itself.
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
class FeatureRow:
    key: str
    name: str
    # Gets the Bench of `compare` and this row, and adds figures by bench.add(row, name, value).
    measure: Callable
    targets: tuple[Target, ...]
    three_nodes: bool = False
    moldau_alone: bool = False
    # Gets the list of the nodes before they are formatted, to call configure() on them.
    prepare: Callable | None = None
    load: str = "feature"


def all_rows():
    files = sorted(pathlib.Path(__file__).resolve().parent.glob("rows_*.py"))
    return [row for file in files for row in importlib.import_module(file.stem).ROWS]
