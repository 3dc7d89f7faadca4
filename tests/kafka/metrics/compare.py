"""Compares what the two products have reported after each step of the day."""

import collections
import fnmatch
import re

from tests.kafka.metrics import samples
from tests.kafka.metrics.differences import DIFFERENCES, LACKING, Judge

# One side may have up to so many times as much as the other.
FACTOR_MAX = 1.4


def sign(number):
    return (number > 0) - (number < 0)


def is_near(one, other):
    return sign(one) == sign(other) and max(abs(one), abs(other)) <= FACTOR_MAX * min(
        abs(one), abs(other))


def sums(steps, is_counter):
    """`steps` has each node's values at each step. A node that dies takes no gains with it."""
    found, last, gained = collections.defaultdict(collections.Counter), {}, collections.Counter()
    for step, of_nodes in steps.items():
        for node, values in of_nodes.items():
            for key, value in values.items():
                found[key][step] += value
                gained[key] += max(0, value - last.get(node, {}).get(key, 0))
            last[node] = values
        if is_counter:
            for key, value in gained.items():
                found[key][step] = value
    return found


class Comparison:
    def __init__(self, beans, pages):
        self.steps, self.titles = list(beans), {}
        self.kafka = collections.defaultdict(lambda: {step: {} for step in self.steps})
        self.moldau = collections.defaultdict(lambda: {step: {} for step in self.steps})
        self.counters, self.compared = set(), 0
        for step in self.steps:
            for node, lines in beans[step].items():
                values, titles = samples.of_kafka(lines)
                self.titles |= titles
                for (name, labels), value in values.items():
                    self.kafka[name][step].setdefault(int(node), {})[labels] = (
                        0 if re.search(LACKING, labels) else value)
            for node, page in pages[step].items():
                for name, (is_counter, values) in samples.of_moldau(page).items():
                    self.counters |= {name} if is_counter else set()
                    self.moldau[name][step][int(node)] = {
                        labels: value for (_, labels), value in values.items()}

    def faults(self):
        for name, ours in sorted(self.moldau.items()):
            if samples.plain(name) not in self.kafka:
                yield f"{name}: Kafka has no such metric"
                continue
            theirs = self.kafka[samples.plain(name)]
            yield from self.faults_of_nodes(name, theirs, ours)
            is_counter = name in self.counters
            theirs, ours = sums(theirs, is_counter), sums(ours, is_counter)
            for labels in sorted(theirs.keys() | ours.keys()):
                self.compared += 1
                series = f"{self.titles[samples.plain(name)]}{{{labels}}}"
                if fault := self.first_fault(series, theirs[labels], ours[labels], is_counter):
                    yield f"{name}{{{labels}}}: {fault}"

    def faults_of_nodes(self, name, theirs, ours):
        """Kafka makes some series at their first use, and has zeros for followers."""
        def nodes(steps, test):
            return {node for of_nodes in steps.values() for node, values in of_nodes.items()
                    if any(map(test, values.values()))}

        if extra := nodes(ours, lambda _: True) - nodes(theirs, lambda _: True):
            yield f"{name}: Kafka does not have it on the nodes {sorted(extra)}"
        if missing := nodes(theirs, bool) - nodes(ours, lambda _: True):
            yield f"{name}: the nodes {sorted(missing)} lack it"

    def first_fault(self, series, theirs, ours, is_counter):
        for before, step in zip([None, *self.steps], self.steps, strict=False):
            judge = next((each.judge for each in DIFFERENCES if re.match(each.series, series)
                          and re.fullmatch(each.steps, step)), Judge.NEAR)
            values = theirs[step], ours[step]
            moves = values[0] - theirs[before], values[1] - ours[before]
            is_right = {
                Judge.NEAR: is_near(*moves) if is_counter else (
                    is_near(*values) and sign(moves[0]) == sign(moves[1])),
                Judge.LEVEL: is_near(*values),
                Judge.DIRECTION: sign(moves[0]) == sign(moves[1]),
                Judge.ZERO: sign(values[0]) == sign(values[1]),
                Judge.NONE: True,
            }[judge]
            if not is_right:
                return (f"at {step} Kafka goes from {theirs[before]:g} to {values[0]:g}, and "
                        f"Moldau from {ours[before]:g} to {values[1]:g}")
        return None

    def lacking(self):
        """The `type:name` of each metric that only Kafka has."""
        shared = {self.titles.get(samples.plain(name)) for name in self.moldau}
        return set(self.titles.values()) - shared

    def faults_of_list(self, page):
        """The first cell of each row has `type:name` patterns. Those with `*` cover the rest."""
        table = page.partition("## Metrics of Kafka that Moldau lacks")[2]
        patterns = [pattern for cell in re.findall(r"^\| (`.*?) \|", table, re.M)
                    for pattern in re.findall("`(.*?)`", cell)]
        lacking = self.lacking()
        for title in sorted(lacking):
            if not any(fnmatch.fnmatchcase(title, pattern) for pattern in patterns):
                yield f"the manual does not say that we lack {title}"
        for pattern in patterns:
            if not fnmatch.filter(lacking, pattern):
                yield f"the manual lists {pattern}, which we have or Kafka has not"
