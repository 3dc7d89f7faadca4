"""A data directory on its way through several hands, each of which must serve what the last did."""

from tests.kafka.directory.place import Failure

# Beside what every place has: compaction and snapshots of the metadata come soon, groups wait for
# nobody, and nothing goes by time.
PROPERTIES = """\
group.initial.rebalance.delay.ms=0
group.share.heartbeat.interval.ms=500
group.share.min.heartbeat.interval.ms=500
log.cleaner.backoff.ms=100
log.retention.ms=-1
metadata.log.max.record.bytes.between.snapshots=4000
offsets.retention.minutes=2000000000
offsets.topic.num.partitions=3
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=3
share.coordinator.state.topic.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=3
transaction.state.log.replication.factor=1
"""
LINES_SHOWN = 10


class Journey:
    def __init__(self, place, client, passing=()):
        """Lines that begin with one of `passing` need not stay."""
        self.place, self.client, self.passing = place, client, passing
        self.round = 0
        self.seen = None  # by the client, of the last one: a line for each thing that must stay

    def portray(self):
        path = self.place.folder / f"{self.place.starts}-{self.place.who}-{self.round}.seen"
        self.client.ask(self.place, "portray", to=str(path))
        return [line for line in path.read_text(encoding="utf-8").splitlines()
                if not line.startswith(self.passing)]

    def start(self, who):
        self.place.start(who)
        if self.seen is None:
            return
        before, now = set(self.seen), set(self.portray())
        lines = [f"- {line}" for line in before - now] + [f"+ {line}" for line in now - before]
        if lines:
            shown = "\n  ".join(sorted(lines, key=lambda line: line[2:])[:LINES_SHOWN])
            raise Failure(f"{who}, start {self.place.starts}: {len(lines)} lines of {len(now)} "
                          f"differ from the last one's:\n  {shown}")

    def write(self):
        self.client.ask(self.place, "write", round=self.round, on_kafka=self.place.who == "kafka")
        self.round += 1
        self.seen = self.portray()
