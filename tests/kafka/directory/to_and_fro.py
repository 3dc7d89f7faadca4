#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Directories of Apache Kafka, in each of its versions, and of an earlier Moldau: to us and back.

usage: to_and_fro.py MOLDAU LOG_FOLDER KAFKA_HOMES [WORDS...]     closes with `N passed, N failed`

The homes are joined by colons, the newest is the last; the client library is its own. With words,
only the cases whose name has one of them.
"""

import functools
import json
import pathlib
import sys

from tests.kafka.directory import cases, earlier
from tests.kafka.directory.client import Client
from tests.kafka.directory.journey import PROPERTIES, Journey
from tests.kafka.directory.kept import compact_own_topics
from tests.kafka.directory.place import METADATA, Failure, Place
from tests.kafka.directory.streams import move_groups


def check_metadata(place, static_quorum):
    metadata = place.data / METADATA
    if not any(int(path.stem.split("-")[0]) > 0 for path in metadata.glob("*.checkpoint")):
        raise Failure("there is no snapshot of the metadata")
    state = json.loads((metadata / "quorum-state").read_text())
    if state["data_version"] != (0 if static_quorum else 1):
        raise Failure(f"quorum-state has another version: {state}")


def hand_over(journey, static_quorum):
    """Each of the two takes over from the other, once after a clean stop and once after a kill."""
    place = journey.place
    for who, end in (("kafka", place.stop), ("moldau", place.kill),
                     ("kafka", place.kill), ("moldau", place.stop)):
        journey.start(who)
        journey.write()
        end()
        check_metadata(place, static_quorum)
    unwritten = place.data / f"round-{journey.round - 1}-0"
    if unwritten.exists():
        raise Failure(f"{unwritten.name} has a directory, although nobody wrote to it")
    journey.start("kafka")
    if not unwritten.exists():
        raise Failure(f"Apache Kafka has not made {unwritten.name} anew")


def hand_over_open_transactions(journey):
    """Each of the two ends what the other has begun. Apache Kafka runs, before and after."""
    place, client = journey.place, journey.client
    for who in ("moldau", "kafka"):
        client.ask(place, "leave_open", id=f"for-{who}")
        place.stop()
        place.start(who)
        client.ask(place, "end", id=f"for-{who}")


def of_version(moldau, client, logs, homes, number):
    """The second version's quorum is one that the settings name."""
    home, static_quorum = homes[number], number == 1
    with Place(moldau, home, logs / home.name, PROPERTIES, "kafka", static_quorum) as place:
        journey = Journey(place, client)
        hand_over(journey, static_quorum)
        if number == len(homes) - 1:
            compact_own_topics(journey)
            hand_over_open_transactions(journey)
        client.ask(place, "forget")


def main():
    moldau, logs = sys.argv[1], pathlib.Path(sys.argv[2]).resolve() / "directory"
    logs.mkdir(parents=True, exist_ok=True)
    homes = [pathlib.Path(home) for home in sys.argv[3].split(":")]
    client = Client(homes[-1], logs)
    try:
        return cases.run(
            [(home.name, functools.partial(of_version, moldau, client, logs, homes, number))
             for number, home in enumerate(homes)] +
            [("streams groups", functools.partial(move_groups, moldau, homes[-1], logs))] +
            [(f"earlier Moldau, {archive.name}",
              functools.partial(earlier.upgrade, moldau, client, logs, archive))
             for archive in earlier.ARCHIVES], sys.argv[4:])
    finally:
        client.close()


if __name__ == "__main__":
    sys.exit(main())
