"""What the regions of a merge must have, by the writes that they took and the logs they showed."""

import collections
import dataclasses
import time

from tests.lib.harness import expect

PARTITIONS = 2


@dataclasses.dataclass
class Write:
    number: int  # counts all writes of a run, and travels in a header
    region: str
    key: str
    partition: int
    value: str | None
    began: float
    # In a table, the number of the key's last record in the region's log before the write.
    knew: int = -1


def number_of(record):
    return int(record["headers"][0]["value"])


class TopicModel:
    def __init__(self, name, retention=None):
        self.name, self.retention = name, retention
        self.writes = {}
        # By region: the number of each record that its log has ever shown, by partition and offset.
        self.logs = collections.defaultdict(dict)
        self.trimmed = collections.Counter()  # the log start offset, by region and partition
        # By region: the numbers in the last look, and when a look has first shown each.
        self.kept, self.shown_at = {}, collections.defaultdict(dict)
        # The numbers of records that some region has trimmed, and of those that a region may lack
        # if no other can bring them.
        self.deleted, self.gone = set(), collections.defaultdict(set)
        self.rebuilt_after = collections.defaultdict(list)  # the last numbers before, by region

    def look(self, region):
        # A read fails if retention overtakes it.
        (records,) = region.wait(f"a read of {self.name}", lambda: [region.records(self.name)])
        for each in records:
            self.logs[region.name][each["partition"], each["offset"]] = number_of(each)
            self.shown_at[region.name].setdefault(number_of(each), time.time())
        self.kept[region.name] = set(map(number_of, records))
        return records

    def has_expired(self, write, at):
        return self.retention and write.began + self.retention < at

    def rebuilds_since(self, write):
        """Each topic that replaces a lost one is a new origin."""
        return sum(write.number <= last for last in self.rebuilt_after[write.region])

    def is_trimmed_in(self, region, number):
        return any(each == number and offset < self.trimmed[region, partition]
                   for (partition, offset), each in self.logs[region].items())

    def log_of(self, region):
        return [self.writes[number] for _, number in sorted(self.logs[region].items())]

    def numbers_in(self, region, span):
        """Of the records in a range of the region's log that `link describe` shows."""
        return {number for (partition, offset), number in self.logs[region].items()
                if partition == span["partition"]
                and span["first_offset"] <= offset <= span["last_offset"]}

    def trim(self, region, partition, start):
        self.trimmed[region, partition] = start
        self.deleted |= self.numbers_in(
            region, {"partition": partition, "first_offset": 0, "last_offset": start - 1})

    def rebuild(self, region):
        """Its topic is empty, and no link will list what was trimmed before."""
        self.logs[region].clear()
        self.shown_at[region].clear()
        self.gone[region] |= self.deleted
        self.rebuilt_after[region].append(max(self.writes, default=0))
        for partition in range(PARTITIONS):
            self.trimmed[region, partition] = 0

    def check_union(self, region, sources, skipped):
        """Call it after a look at the sources, and at a region that has caught up with them.
        `skipped`: numbers of records."""
        last, seen = collections.Counter(), set()
        for write in self.log_of(region):
            place = write.region, self.rebuilds_since(write), write.partition
            expect(write.number not in seen, f"{self.name} in {region} repeats {write}")
            # Only a record that some region has deleted may come late, by another way.
            expect(last[place] < write.number or write.number in self.deleted
                   or self.has_expired(write, self.shown_at[region][write.number]),
                   f"{self.name} in {region} moves {write}")
            last[place] = max(last[place], write.number)
            seen.add(write.number)
        for write in self.writes.values():
            if write.number in seen or self.has_expired(write, time.time()):
                continue
            said = f"{self.name} in {region} lacks {write}"
            expect(write.number in skipped, f"{said}, and its link does not say so")
            # A log that has deleted records takes a late one for one of those.
            expect(self.retention or self.trimmed[region, write.partition]
                   or not any(write.number in self.kept[each] for each in sources),
                   f"{said}, which one of {sources} has")

    def table(self):
        """All regions have one clock, and the writes come one after another."""
        newest = {write.key: write.value for write in self.writes.values()}
        return {key: value for key, value in newest.items() if value is not None}

    def overwritten_unseen(self, regions):
        """The conflicts of a table that compaction has not touched: the writes that a region's own
        write has passed over."""
        found = set()
        for region in regions:
            before = collections.Counter()
            for write in self.log_of(region):
                if write.region == region:
                    found |= {each.number for each in self.writes.values() if each.key == write.key
                              and before[write.key] < each.number < write.number}
                before[write.key] = write.number
        return found

    def may_be_kept(self, number, region):
        """In a table that is being compacted. A region that has overwritten the key itself may have
        lost the evidence that it knew of the write."""
        key = self.writes[number].key
        return any(each.knew < number or each.region == region for each in self.writes.values()
                   if each.key == key and each.number > number)
