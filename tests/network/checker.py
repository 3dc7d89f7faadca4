"""What the clients' histories must satisfy, and how long their progress stopped."""

import collections
import itertools

from tests.cluster.verifiable import account
from tests.lib.harness import expect

PARTITIONS = 3
COMMITTED, ABORTED, UNKNOWN = "committed", "aborted", "unknown"


def check_writes(acknowledged, log):
    """Both are lists of (partition, offset, number)."""
    # librdkafka reports no offset for a batch that only the response to a later one confirmed.
    offsets = {number: offset for _, offset, number in log}
    account([(partition, offsets.get(number) if offset is None else offset, number)
             for partition, offset, number in acknowledged], log)


def check_transactions(outcomes, log, offset):
    """Transaction N wrote the number N to each partition, and committed the offset N for a group.
    `log` is what read_committed gives, and `offset` is the group's offset at the end."""
    found = collections.defaultdict(list)
    for partition, _, number in sorted(log):
        found[number].append(partition)
    for number, partitions in found.items():
        expect(outcomes.get(number, ABORTED) != ABORTED, f"aborted transaction {number} was read")
        expect(partitions == list(range(PARTITIONS)),
               f"transaction {number} has its records in the partitions {partitions}")
    for number, outcome in outcomes.items():
        expect(outcome != COMMITTED or number in found, f"committed transaction {number} is lost")
    for before, after in itertools.pairwise(sorted(log)):
        expect(before[0] != after[0] or before[2] < after[2],
               f"partition {after[0]}: transaction {after[2]} follows {before[2]}")
    expect(offset == max(found), f"the last transaction is {max(found)}, and the offset {offset}")


def check_reads(seen, log):
    """A group that read during the fault saw the final log. It may have read a record again."""
    gone, skipped = set(seen) - set(log), set(log) - set(seen)
    expect(not gone, f"the group read records that are not in the log: {sorted(gone)[:5]}")
    expect(not skipped, f"the group skipped records: {sorted(skipped)[:5]}")


def check_offsets(fetches, timed_out):
    """`fetches` has pairs of the last acknowledged offset and the one that was fetched after it.
    A commit whose request timed out may arrive after later ones: the protocol allows that."""
    for acknowledged, fetched in fetches:
        expect(fetched == acknowledged or (fetched < acknowledged and fetched in timed_out),
               f"offset {acknowledged} was committed, and then {fetched} was fetched")


def longest_stop(lanes, start, end):
    """(from, to) of the longest time without a success in any one of these lists of times."""
    return max((gap for lane in lanes for gap in itertools.pairwise(
        [start, *(time for time in lane if start < time < end), end])),
        key=lambda gap: gap[1] - gap[0])
