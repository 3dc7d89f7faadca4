"""The records of Kafka's own topics outlive their compaction by Moldau."""

import io
import subprocess
import time

from tests.kafka.directory.place import Failure

TOPICS = ("__consumer_offsets", "__share_group_state", "__transaction_state")
COMPACTION_SECONDS_MAX = 30


def configure(place, *settings):
    for topic in TOPICS:
        place.command([place.moldau, "config", "set", "topic", topic, *settings,
                       "--bootstrap", f"127.0.0.1:{place.port}"])


def records(place, topic):
    """(key, value) of each, those of one key in their order; a tombstone's value is None."""
    out = io.BytesIO(subprocess.check_output(
        ["kcat", "-q", "-b", f"127.0.0.1:{place.port}", "-C", "-t", topic, "-e",
         "-X", "fetch.wait.max.ms=10", "-f", "%K %S\n%k%s"], timeout=COMPACTION_SECONDS_MAX))
    return [tuple(out.read(size) if size >= 0 else None for size in map(int, sizes.split()))
            for sizes in out]


def records_when_fewer(place, topic, count):
    until = time.monotonic() + COMPACTION_SECONDS_MAX
    while time.monotonic() < until:
        found = records(place, topic)
        if len(found) < count:
            return found
    raise Failure(f"{topic} still has its {count} records: nothing compacted it")


def compact_own_topics(journey):
    """Apache Kafka runs, before and after. It rolls their segments and leaves them dirty."""
    place = journey.place
    configure(place, "segment.ms=1", "min.compaction.lag.ms=86400000", "cleanup.policy=compact")
    journey.write()
    place.stop()
    journey.start("moldau")
    before = {topic: records(place, topic) for topic in TOPICS}
    configure(place, "min.cleanable.dirty.ratio=0", "min.compaction.lag.ms=0")
    # The updates of a share partition have one key, so that topic ignores the stored policy.
    updates = before.pop("__share_group_state")
    for topic, dirty in before.items():
        clean = records_when_fewer(place, topic, len(dirty))
        changed = dict(dirty).items() ^ dict(clean).items()
        if changed:
            raise Failure(f"compaction changed the newest values of {topic}: {changed}")
    if records(place, "__share_group_state")[:len(updates)] != updates:
        raise Failure("__share_group_state has lost records")
    place.stop()
    journey.start("kafka")
    journey.write()
