#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What a crash leaves to whoever comes next, Moldau or Apache Kafka, and what each file holds.

usage: crashes.py MOLDAU KAFKA_HOME LOG_FOLDER [WORDS...]     closes with `N passed, N failed`

With words, only the cases whose name has one of them.

Each case starts with an empty directory and a topic that Moldau fills. Records are written and read
with kcat; after each change of hands every record that was ever acknowledged must be served again,
once, in order, but for what a case takes away by force. Whatever Moldau stops on holds Kafka's
files and nothing else that counts; Kafka's own dump tool reads every kind of them.
"""

import functools
import json
import pathlib
import re
import sys

from tests.kafka.directory import cases, compaction, dump, forks
from tests.kafka.directory.place import METADATA, START_SECONDS_MAX, TOPIC, Failure, Place
from tests.kafka.directory.tail import cut_tail, last_batches, write_to_journal
from tests.lib import segments


def killed_then(place, end_kafka, part):
    """Moldau is killed, and its log loses a tail that only the journal has; Kafka runs and appends;
    the journal must not be replayed. A replay would put the first lost batch over the beginning of
    a larger one of Kafka's: within the length of its own batch it sees no other that is whole.
    """
    place.start("moldau")
    place.write(1000)
    write_to_journal(place)
    place.write(1)
    place.kill()
    lost = cut_tail(place.data, place.segment(), 2, part)
    del place.expected[lost.base_offset:]
    place.start("kafka")
    place.check("kafka after moldau was killed")
    place.write(700, "-X", "linger.ms=1000")
    end_kafka(place)
    over = [batch for batch in segments.batches(place.segment())
            if batch.position == lost.position and batch.size > lost.size]
    if not over:
        raise Failure(f"no larger batch of Kafka's lies where {lost} was")
    content = place.segment().read_bytes()
    log = place.start("moldau")
    if place.segment().read_bytes() != content:
        raise Failure("moldau's start changed the log that Kafka left")
    place.check("moldau after kafka")
    if "not replayed" not in log.read_text():
        raise Failure("the journal from before Kafka ran was not set aside")
    place.write(100)
    place.check("moldau after kafka and writing")
    place.stop()


def killed_then_refused(place):
    """Kafka halts at moldau.version, but only after it has raised the quorum's epoch. It has
    changed no partition, so the journal must be replayed."""
    def epoch():
        return json.loads((place.data / METADATA / "quorum-state").read_text())["leaderEpoch"]

    def partition():
        return {path.name: path.read_bytes() for path in place.segment().parent.iterdir()}

    place.start("moldau")
    place.command([place.moldau, "cluster", "features", "upgrade", "moldau.version=9",
                   "--bootstrap", f"127.0.0.1:{place.port}"])
    write_to_journal(place)  # So small a segment defers nothing, and the cut is certain.
    place.write(1)
    place.kill()
    cut_tail(place.data, place.segment(), 2)
    known, files = epoch(), partition()
    log = place.launch("kafka")
    place.process.wait(timeout=START_SECONDS_MAX)
    said = log.read_text(errors="replace")
    if "moldau.version" not in said or epoch() <= known:
        raise Failure(f"Kafka ended at epoch {epoch()}, after {known}: {said[-1500:]}")
    if partition() != files:
        raise Failure("Kafka changed the partition before it halted")
    place.start("moldau")
    place.check("moldau after Kafka halted")


def killed_again_and_again(place):
    """What the log lost comes back from the journal, byte for byte: what killed_then() cuts is
    indeed what a replay writes."""
    place.start("moldau")
    for number in range(6):
        write_to_journal(place)
        place.write(200)
        place.kill()
        content = place.segment().read_bytes()
        if number > 0:
            cut_tail(place.data, place.segment(), 1, 0 if number % 2 == 1 else 0.5)
        log = place.start("moldau")
        if not re.search(r"replayed [1-9]\d* entries", log.read_text()):
            raise Failure("no word of a replay")
        place.check("moldau after kill -9")
        if place.segment().read_bytes() != content:
            raise Failure("the replay made another log")
    place.stop()


def end_of_batches(place):
    last = last_batches(place.segment(), 1)[0][0]
    return last.position + last.size


def killed_with_zeros(place):
    """A log that grew by small appends has zeros behind it when we are killed; Kafka, and we, cut
    them off and lose nothing, and a clean stop leaves none."""
    place.start("moldau")
    place.create(TOPIC, f"segment.bytes={16 << 20}")
    write_to_journal(place)
    for next_one in ("kafka", "moldau"):
        place.write(250_000, "-X", "batch.size=16000", "-X", "linger.ms=1")
        place.kill()
        end = end_of_batches(place)
        if place.segment().stat().st_size <= end:
            raise Failure(f"nothing lies behind the log's {end} bytes")
        place.start(next_one)
        place.check(f"{next_one} on zeros")
        place.write(100)
        place.stop()
        place.start("moldau")
        place.check("moldau after it")
    place.write(50_000, "-X", "batch.size=16000", "-X", "linger.ms=1")
    place.stop()
    if place.segment().stat().st_size != end_of_batches(place):
        raise Failure("a clean stop left something behind the log")


# Snapshots of the metadata come soon.
SNAPSHOTS = "metadata.log.max.record.bytes.between.snapshots=1000\n"
CASES = [
    ("killed, then Kafka stopped", lambda p: killed_then(p, Place.stop, part=0)),
    ("killed, then Kafka killed", lambda p: killed_then(p, Place.kill, part=0.5)),
    ("killed, then Kafka refused moldau.version", killed_then_refused),
    ("killed again and again", killed_again_and_again),
    ("killed with zeros behind the log", killed_with_zeros),
    ("Kafka's dump tool", dump.each_kind_of_file),
    ("compacted, handed over and back", compaction.hand_over),
    ("killed while a log is compacted", compaction.killed_on_the_way),
    ("killed when a new segment is complete", compaction.killed_when_decided),
    ("key indexes and forks, handed over and back", forks.hand_over),
]


def main():
    moldau, kafka_home, logs = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3]).resolve()

    def run_case(number, case):
        with Place(moldau, kafka_home, logs / f"crash-{number}", SNAPSHOTS) as place:
            case(place)

    return cases.run([(name, functools.partial(run_case, number, case))
                      for number, (name, case) in enumerate(CASES)], sys.argv[4:])


if __name__ == "__main__":
    sys.exit(main())
