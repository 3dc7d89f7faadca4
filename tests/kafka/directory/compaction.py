"""Compacted topics in a directory that Moldau and Apache Kafka hand to each other."""

import shutil
import time

from tests.kafka.directory import dump
from tests.kafka.directory.place import Failure

TABLE = "table"
KEYS = 500
RECORDS = 40_000  # some segments of 1 MiB
REMOVED = 50
WAIT_SECONDS_MAX = 60
LOOKS_PER_ROUND = 300
SEGMENT_FILES = (".log", ".index", ".timeindex")

QUICK = ("log.cleaner.backoff.ms=100\nlog.cleaner.min.cleanable.ratio=0.01\n"
         "log.segment.delete.delay.ms=0\n")
# Kafka reads all that is dirty at this rate before it writes anything.
SLOW = {who: f"{QUICK}log.cleaner.io.max.bytes.per.second={rate}\n"
        for who, rate in (("moldau", 400_000), ("kafka", 4_000_000))}
OFF = "log.cleaner.enable=false\n"


class Table:
    """What a compacted topic must hold: the newest value of each key."""

    def __init__(self, place):
        self.place, self.common = place, place.properties.read_text()
        self.folder = place.data / f"{TABLE}-0"
        self.newest, self.written, self.who = {}, 0, None

    def start(self, who, settings):
        self.place.properties.write_text(self.common + settings)
        self.place.start(who)
        self.who = who

    def put(self, count):
        values = [(f"k{n % KEYS}", f"v{n}{'.' * 100}")
                  for n in range(self.written, self.written + count)]
        self.produce([f"{key} {value}" for key, value in values])
        self.newest.update(values)
        self.written += count

    def remove(self, count):
        """Tombstones for the first keys."""
        keys = [f"k{n}" for n in range(count)]
        self.produce([f"{key} " for key in keys])
        self.newest.update(dict.fromkeys(keys, "NULL"))

    def produce(self, lines):
        self.place.kcat(["-P", "-t", TABLE, "-p", "0", "-K", " ", "-Z", "-X", "acks=all"],
                        "".join(f"{line}\n" for line in lines))

    def read(self):
        # Kafka closes the connection when its cleaner deletes a segment that it is sending.
        reconnect = ["-E"] if self.who == "kafka" else []
        text = self.place.kcat(["-C", "-t", TABLE, "-p", "0", "-o", "beginning", "-e", "-Z",
                                "-f", "%o %k %s\n", *reconnect])
        return [line.split(" ", 2) for line in text.splitlines()]

    def check(self, where):
        records = self.read()
        offsets = [int(offset) for offset, _, _ in records]
        if offsets != sorted(set(offsets)):
            raise Failure(f"{where}: offsets do not grow")
        found = {key: value for _, key, value in records}
        wrong = [key for key, value in self.newest.items() if found.get(key, "NULL") != value]
        if wrong or not found.keys() <= self.newest.keys():
            raise Failure(f"{where}: {len(wrong)} of {len(self.newest)} keys are not as they were "
                          f"written, {wrong[:3]} for instance")
        return len(records)

    def wait_compacted(self, where):
        """Until the log has little more than its newest records and the segment in use."""
        until = time.monotonic() + WAIT_SECONDS_MAX
        while self.check(where) > KEYS + RECORDS // 3:
            if time.monotonic() > until:
                raise Failure(f"{where}: the log was not compacted in {WAIT_SECONDS_MAX} s")
            time.sleep(0.2)

    def segments(self):
        return sorted(self.folder.glob("*.log"))


def filled(place, settings, count=RECORDS):
    table = Table(place)
    table.start("moldau", settings)
    place.create(TABLE, "cleanup.policy=compact")
    table.put(count)
    table.remove(REMOVED)
    return table


def hand_over(place):
    """Each goes on with what the other has compacted; Kafka's tool finds no fault in our files."""
    table = filled(place, QUICK)
    table.wait_compacted("moldau")
    place.stop()
    for suffix in (*SEGMENT_FILES, ".snapshot"):
        dump.run_tool(place, f"compacted {suffix}", sorted(table.folder.glob(f"*{suffix}")), [])
    for who in ("kafka", "moldau"):
        table.start(who, QUICK)
        table.check(f"{who} on the other's directory")
        table.put(RECORDS)
        table.wait_compacted(who)
        place.stop()


def kill_amid_compaction(table, who):
    """Whoever is done before we have looked gets more to do: how fast that is, is chance."""
    until = time.monotonic() + WAIT_SECONDS_MAX
    while time.monotonic() < until:
        for _ in range(LOOKS_PER_ROUND):
            if list(table.folder.glob("*.cleaned")):
                table.place.kill()
                if list(table.folder.glob("*.cleaned")):
                    return
                table.start(who, SLOW[who])
            time.sleep(0.01)
        table.put(RECORDS)
    raise Failure(f"{who} was at no *.cleaned whenever we looked, for {WAIT_SECONDS_MAX} s")


def killed_on_the_way(place):
    """Killed while a new segment is written: the next one begins anew. Kafka slows down only after
    a while, so that there must be more than it compacts until then."""
    table = filled(place, SLOW["moldau"], 5 * RECORDS)
    for who, other in (("moldau", "kafka"), ("kafka", "moldau")):
        kill_amid_compaction(table, who)
        table.start(other, SLOW[other])
        table.check(f"{other} after {who} was killed")
    place.kill()
    table.start("moldau", QUICK)
    table.wait_compacted("moldau")
    place.stop()


def put_back(table, old):
    """The directory as it is when a new segment is complete and about to take its place."""
    new = table.segments()
    first, following = new[0], new[1]
    for file in [first.with_suffix(suffix) for suffix in SEGMENT_FILES]:
        file.rename(f"{file}.swap")
    for file in old.iterdir():
        if file.suffix in SEGMENT_FILES and first.stem <= file.stem < following.stem:
            shutil.copy(file, table.folder)


def killed_when_decided(place):
    """Killed before the new segment has the old ones' names: whoever is next gives them to it."""
    table = filled(place, OFF)
    for who in ("kafka", "moldau"):
        place.kill()
        old = place.folder / f"old-{who}"
        shutil.copytree(table.folder, old)
        table.start("moldau", QUICK)
        table.wait_compacted("moldau")
        place.kill()
        put_back(table, old)
        table.start(who, OFF)
        table.check(f"{who} with a new segment beside the old ones")
        if list(table.folder.glob("*.swap")):
            raise Failure(f"{who} left the new segment where it was")
        table.put(RECORDS)
    place.stop()
