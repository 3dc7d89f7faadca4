"""Kafka Streams counts words with each guarantee. Each region has an instance and a state folder.

The methods that are named after a promotion do what failover.md tells.
"""

import collections
import itertools
import shutil

from tests.lib.harness import WAIT_SECONDS_MAX, expect
from tests.links.bank import JAVA, BankClient

AT_LEAST_ONCE, EXACTLY_ONCE = GUARANTEES = ("at_least_once", "exactly_once_v2")


class Tallies:
    """`properties_of(region)` is the file of an instance's settings. With `prefix` it rehearses."""

    def __init__(self, folder, supervisor, properties_of, prefix=""):
        self.state, self.prefix = folder / f"{prefix}tally-state", prefix
        self.supervisor, self.properties_of = supervisor, properties_of
        self.marks = (f"{prefix}mark-{number}" for number in itertools.count())
        self.last_marks = {}
        # What at_least_once has counted twice at a failover. None stands for not yet known.
        self.repeats = collections.Counter()

    def open(self, region):
        for topic in ("words", *(f"tally-{guarantee}" for guarantee in GUARANTEES)):
            region.create_topic(topic, 1)
        self.start(region)

    def start(self, region):
        self.instance = BankClient(
            self.supervisor, self.state.with_name(f"{self.prefix}tally.log"),
            [JAVA, "Tally", self.properties_of(region), self.state / region.name, *GUARANTEES])

    def before_switchover(self):
        self.instance.stop()

    def before_failover(self):
        # Only an instance that has closed trusts its state folder with exactly_once_v2.
        self.instance.stop()
        shutil.rmtree(self.state)
        self.repeats = None

    def counts(self, region, guarantee, mark):
        """Once the application has come to the word `mark`."""
        def has_mark():
            self.supervisor.look()
            found = {each["key"]: int(each["value"]) for each in region.records(
                f"{self.prefix}tally-{guarantee}", "--isolation", "read_committed")}
            return mark in found and collections.Counter(found)

        return region.wait(f"{guarantee} has counted {mark}", has_mark, 3 * WAIT_SECONDS_MAX)

    def audit(self, region, words=10):
        """A region gets its last mark again. If a failover has lost that word, no count of the
        other region has corrected what an old state folder says of it."""
        mark = next(self.marks)
        again, self.last_marks[region] = self.last_marks.get(region, "first"), mark
        topic = f"{self.prefix}words"
        region.write(topic, [again, *(f"word-{n}" for n in range(words)), mark])
        wanted = collections.Counter(region.values(topic))
        found = {guarantee: self.counts(region, guarantee, mark) for guarantee in GUARANTEES}
        if self.repeats is None:
            self.repeats = found[AT_LEAST_ONCE] - wanted
        for guarantee, counts in ((AT_LEAST_ONCE, wanted + self.repeats), (EXACTLY_ONCE, wanted)):
            expect(found[guarantee] == counts,
                   f"{guarantee} in {region.name} has counted {dict(found[guarantee] - counts)} "
                   f"too often, and lacks {dict(counts - found[guarantee])}")
