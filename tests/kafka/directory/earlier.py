#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Directories that an earlier Moldau wrote: served by this one, and left so that it can go on.

usage: earlier.py MOLDAU KAFKA_HOME COMMIT     writes them anew, with the binary of that commit
"""

import os
import pathlib
import shutil
import sys
import tarfile
import tempfile

from tests.kafka.directory.client import Client
from tests.kafka.directory.formats import formats
from tests.kafka.directory.journey import PROPERTIES, Journey
from tests.kafka.directory.place import HERE, RESERVE, Failure, Place
from tests.kafka.directory.tail import cut_tail, write_to_journal

FOLDER = HERE / "earlier"
COMMIT, FORMATS = FOLDER / "commit", FOLDER / "formats.txt"
ARCHIVES = sorted(FOLDER.glob("*.tar.xz"))
SEEN, STOPPED = "seen", "stopped"
ROUNDS = 3
# Producers are forgotten after a day.
PASSING = ("producer of ",)
# What the earlier version did not write, and why it can go on all the same.
NEW = {
    "metadata frame 1 record 17 v3": "it knows all versions of Apache Kafka 4.4's records",
    "quorum-state ['crc32c', 'data_version', 'leaderEpoch', 'leaderId', 'votedDirectoryId', "
    "'votedId']": "it passes over fields that it does not know",
    "file N.purged": "it passes over files that it does not know",
    "file moldau.ends": "it passes over files that it does not know",
    f"file {RESERVE}": "it passes over files that it does not know",
    "file moldau.committed": "it passes over files that it does not know",
    **dict.fromkeys(
        ("__transaction_state record 0 v0", "control record 0 v0", "control record 1 v0",
         ".txnindex v0", "file N.txnindex"),
        "it keeps the records of ended transactions, as it does in Apache Kafka's directories"),
}


def write(moldau, client, name):
    """An archive with a directory that was stopped or killed, and what the client saw. Gives the
    formats in it."""
    with tempfile.TemporaryDirectory() as folder:
        place = Place(moldau, None, pathlib.Path(folder) / name,
                      PROPERTIES + "moldau.journal.bytes=1048576\n")
        journey = Journey(place, client)
        journey.start("moldau")
        journey.write()
        place.stop()
        journey.start("moldau")
        while journey.round < ROUNDS:
            journey.write()
        if name == STOPPED:
            place.stop()
        else:
            write_to_journal(place)
            journey.seen = journey.portray()
            place.kill()
            cut_tail(place.data, place.segment(), 1)
        client.ask(place, "forget")
        (place.data / RESERVE).unlink(missing_ok=True)
        found = formats(place.data)
        (place.folder / SEEN).write_text("\n".join(journey.seen), encoding="utf-8")
        with tarfile.open(FOLDER / f"{name}.tar.xz", "w:xz") as archive:
            for each in "data", SEEN:
                archive.add(place.folder / each, each)
        return found


def check_formats(place):
    new = sorted(formats(place.data) - set(FORMATS.read_text().splitlines()) - NEW.keys())
    if new:
        raise Failure(f"an earlier version may not know {new}; see earlier.py")


def upgrade(moldau, client, logs, archive):
    """And back: by what lies there, and with the earlier version's binary where there is one."""
    with Place(moldau, None, logs / archive.name.split(".")[0], PROPERTIES) as place:
        shutil.rmtree(place.data)
        with tarfile.open(archive) as packed:
            packed.extractall(place.folder)
        journey = Journey(place, client, PASSING)
        journey.seen = [line for line in (place.folder / SEEN).read_text().splitlines()
                        if not line.startswith(PASSING)]
        journey.round = ROUNDS
        for end in place.kill, place.stop:
            journey.start("moldau")
            journey.write()
            end()
            check_formats(place)
        old = os.environ.get("MOLDAU_EARLIER")
        for binary in (old, moldau) if old else ():
            place.moldau = binary
            journey.start("moldau")
            journey.write()
            place.stop()
        client.ask(place, "forget")


def main():
    moldau, home, commit = sys.argv[1:]
    FOLDER.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        client = Client(home, pathlib.Path(folder))
        try:
            found = write(moldau, client, STOPPED) | write(moldau, client, "killed")
        finally:
            client.close()
    FORMATS.write_text("\n".join(sorted(found)) + "\n")
    COMMIT.write_text(commit + "\n")


if __name__ == "__main__":
    main()
