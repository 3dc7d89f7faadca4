#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""One random log, compacted by Apache Kafka and by Moldau: readers must see the same.

usage: cleaners.py MOLDAU KAFKA_HOME LOG_FOLDER [--seed N]     closes with `N passed, N failed`

Apache Kafka writes the log (RandomLog.java) and does not compact it. Then each of the two goes on
with a copy of the directory: a first run, and a second one, in which tombstones and markers go if
their time is over. After each, all that consumers get is compared, and at the end the batches as
well, whose headers carry what producers, transactions and later runs need. Between the two, Moldau
makes a run of its own for the tombstones that have expired. Kafka gets a third one to match that.
"""

import argparse
import functools
import pathlib
import random
import re
import shutil
import struct
import sys
import time

from tests.kafka.directory import cases
from tests.kafka.directory.client import Client
from tests.kafka.directory.journey import PROPERTIES
from tests.kafka.directory.place import Failure, Place
from tests.lib import segments

OFF = "log.cleaner.enable=false\n"
ON = "log.cleaner.min.cleanable.ratio=0.01\n"
TRIMMED = "trimmed-log"
WAIT_SECONDS_MAX = 60
LINES_SHOWN = 10
# Of a batch from the attributes on: these, last offset delta, two times, producer id and epoch,
# first sequence, count. The first time may be that of a run, which is not the same.
HEADER = struct.Struct(">hi8xqqhii")
HEADER_POSITION = 21
CONTROL = 0x20


class Log:
    """What one of the two makes of the directory."""

    def __init__(self, place, client, random_ends):
        self.place, self.client, self.random_ends = place, client, random_ends

    def cleaned_upto(self):
        """By the checkpoint that both write."""
        path = self.place.data / "cleaner-offset-checkpoint"
        found = re.findall(r"^(\S+) 0 (\d+)$", path.read_text() if path.exists() else "", re.M)
        return {topic: int(offset) for topic, offset in found}

    def wait_until_cleaned(self, ends):
        until = time.monotonic() + WAIT_SECONDS_MAX
        while True:
            upto = self.cleaned_upto()
            if all(upto.get(topic, 0) >= end for topic, end in ends.items()):
                return
            if time.monotonic() > until:
                raise Failure(f"{self.place.who} has compacted up to {upto} in {WAIT_SECONDS_MAX} "
                              f"s, not to {ends}")
            time.sleep(0.1)

    def seen(self):
        path = self.place.folder / f"{self.place.starts}.seen"
        self.client.ask(self.place, "read", to=str(path))
        return path.read_text(encoding="utf-8").splitlines()

    def seen_once_purged(self):
        until = time.monotonic() + WAIT_SECONDS_MAX
        while any(map(is_expired_tombstone, lines := self.seen())):
            if time.monotonic() > until:
                raise Failure(f"{self.place.who} keeps tombstones whose time is over")
        return lines

    def compact_once_more(self):
        upto = self.cleaned_upto()
        self.client.ask(self.place, "push")
        self.wait_until_cleaned({topic: upto[topic] + 1 for topic in self.random_ends})

    def batches(self):
        """Of the random part, once the node is stopped. When the segments of deleted records go,
        and what the cleaners make of those that are still there, is not the same. Of batches that
        have lost all records Kafka keeps a producer's last, and Moldau its last five."""
        lines, later = [], set()
        for topic, end in self.random_ends.items():
            if topic == TRIMMED:
                continue
            for path in sorted((self.place.data / f"{topic}-0").glob("*.log"), reverse=True):
                content = path.read_bytes()
                for batch in reversed(list(segments.batches(path))):
                    header = HEADER.unpack_from(content, batch.position + HEADER_POSITION)
                    attributes, *_, producer, _, _, count = header
                    if attributes & CONTROL == 0:
                        if count == 0 and (topic, producer) in later:
                            continue
                        later.add((topic, producer))
                    if batch.base_offset < end:
                        lines.append(f"{topic} {batch.base_offset} {batch.codec} {header}")
        return lines[::-1]


def is_expired_tombstone(line):
    return line.endswith(" null") and not line.startswith("kept-log ")


def compare(what, kafka, moldau):
    lines = ([f"only Kafka: {line[:200]}" for line in sorted(set(kafka) - set(moldau))] +
             [f"only Moldau: {line[:200]}" for line in sorted(set(moldau) - set(kafka))])
    if kafka != moldau:
        raise Failure(f"{what}: {len(kafka)} and {len(moldau)} lines, {len(lines)} differ:\n  " +
                      "\n  ".join(lines[:LINES_SHOWN]))


def check_something_went(before, after):
    """Of so few keys little stays; what was removed stays for a while where it should, alone."""
    kept, dropped = ([line for line in after if line.startswith(f"{topic} read_committed")]
                     for topic in ("kept-log", "dropped-log"))
    tombstones = [sum(line.endswith(" null") for line in lines) for lines in (kept, dropped)]
    if len(after) > len(before) / 2 or tombstones[0] == 0 or tombstones[1] > 0:
        raise Failure(f"nothing is proved: {len(after)} of {len(before)} records are left, "
                      f"{tombstones} of them tombstones")


def start(place, who, settings, common):
    place.properties.write_text(common + settings)
    place.start(who)


def twice_compacted(moldau, client, home, logs, seed):
    with Place(moldau, home, logs / "cleaners", PROPERTIES, "kafka") as place:
        common = place.properties.read_text()
        start(place, "kafka", OFF, common)
        path = place.folder / "ends"
        client.ask(place, "fill", seed=seed, to=str(path))
        ends = [line.split() for line in path.read_text().splitlines()]
        random_ends = {topic: int(end) for topic, end, _ in ends}
        first_ends = {topic: int(end) for topic, _, end in ends}
        log = Log(place, client, random_ends)
        before = log.seen()
        place.stop()
        saved = place.folder / "saved"
        shutil.copytree(place.data, saved)
        found = []
        for who in "kafka", "moldau":
            shutil.rmtree(place.data)
            shutil.copytree(saved, place.data)
            start(place, who, ON, common)
            log.wait_until_cleaned(random_ends)
            first = log.seen_once_purged() if who == "moldau" else [
                line for line in log.seen() if not is_expired_tombstone(line)]
            client.ask(place, "push")
            log.wait_until_cleaned(first_ends)
            second = log.seen()
            if who == "kafka":
                log.compact_once_more()
            place.stop()
            found.append((first, second, log.batches()))
        for what, kafka, ours in zip(("after a run", "after two", "batches"), *found):
            compare(what, kafka, ours)
        check_something_went(before, found[0][1])


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("moldau")
    parser.add_argument("kafka_home", type=pathlib.Path)
    parser.add_argument("logs", type=pathlib.Path)
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000))
    options = parser.parse_args()
    logs = options.logs.resolve() / "compaction"
    logs.mkdir(parents=True, exist_ok=True)
    client = Client(options.kafka_home, logs)
    try:
        return cases.run([(f"a random log and two who compact it, --seed {options.seed}",
                           functools.partial(twice_compacted, options.moldau, client,
                                             options.kafka_home, logs, options.seed))], [])
    finally:
        client.close()


if __name__ == "__main__":
    sys.exit(main())
