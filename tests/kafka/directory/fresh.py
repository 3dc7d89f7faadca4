#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""A directory that `moldau storage format` has made is that of Apache Kafka's own storage tool: the
same files, byte for byte but for what no two formats have in common.

usage: fresh.py MOLDAU KAFKA_HOME LOG_FOLDER [WORDS...]     closes with `N passed, N failed`

With words, only the cases whose name has one of them.
"""

import base64
import functools
import pathlib
import shutil
import subprocess
import sys
import time

from tests.kafka import pair
from tests.kafka.directory import cases
from tests.kafka.directory.place import Failure
from tests.lib import segments

SECONDS_MAX = 120
# Nobody listens there.
PROPERTIES = """\
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
"""
VOTERS_IN_THE_LOG = "controller.quorum.bootstrap.servers=127.0.0.1:9093"
CASES = [  # name, how the settings name the quorum, options of both tools
    ("standalone", VOTERS_IN_THE_LOG, ["--standalone"]),
    ("fixed voters", "controller.quorum.voters=1@127.0.0.1:9093", []),
    ("no initial controllers", VOTERS_IN_THE_LOG, ["--no-initial-controllers"]),
]
# Moldau keeps the layout of this release: 4.4 puts the first records into another file.
RELEASE = ["--release-version", "4.3"]
# We keep others out while we format, as a node that runs does. A node leaves the file, too.
OURS_ALONE = {".lock"}
CHECKSUM_AT, CHECKSUM_BYTES = 17, 4  # in a batch
ID_MARK, TIME_MARK = b"<directory.id>\0\0", b"<a time>"


def settings(path):
    """Their order and the comments are those of a hash table and of a clock."""
    return dict(line.split("=", 1) for line in path.read_text(encoding="utf-8").splitlines()
                if not line.startswith("#"))


def checkpoint(path, directory_id, since):
    """With marks in place of the directory's id and of each time since the format began."""
    content = bytearray(path.read_bytes())
    for batch in segments.batches(path):
        checksum = batch.position + CHECKSUM_AT
        content[checksum:checksum + CHECKSUM_BYTES] = bytes(CHECKSUM_BYTES)
    now = time.time_ns() // 1_000_000
    for at in range(len(content) - len(TIME_MARK) + 1):
        if since <= int.from_bytes(content[at:at + len(TIME_MARK)], "big") <= now:
            content[at:at + len(TIME_MARK)] = TIME_MARK
    return bytes(content).replace(directory_id, ID_MARK)


def contents(directory, since):
    found = {}
    meta = settings(directory / "meta.properties")
    directory_id = base64.urlsafe_b64decode(meta["directory.id"] + "==")
    meta["directory.id"] = len(directory_id)
    for path in directory.rglob("*"):
        name = str(path.relative_to(directory))
        if path.name == "meta.properties":
            found[name] = meta
        elif path.suffix == ".checkpoint":
            found[name] = checkpoint(path, directory_id, since)
        else:
            found[name] = path.read_bytes() if path.is_file() else "a folder"
    return found


def formatted(tool, folder, quorum, options):
    """What is in each of the node's two directories."""
    directories = [folder / "first", folder / "second"]
    folder.mkdir(parents=True)
    file = folder / "server.properties"
    file.write_text(f"{PROPERTIES}{quorum}\nlog.dirs={','.join(map(str, directories))}\n",
                    encoding="utf-8")
    since = time.time_ns() // 1_000_000
    done = subprocess.run([*tool, "format", "-t", pair.CLUSTER_ID, "-c", file, *options],
                          capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
    if done.returncode != 0:
        raise Failure(f"{tool}: exit {done.returncode}: {done.stdout}{done.stderr}")
    return {f"{directory.name}/{name}": content for directory in directories
            for name, content in contents(directory, since).items()}


def compare(moldau, kafka_home, folder, quorum, options):
    shutil.rmtree(folder, ignore_errors=True)
    theirs = formatted([f"{kafka_home}/bin/kafka-storage.sh"], folder / "kafka", quorum,
                       [*options, *RELEASE])
    ours = formatted([moldau, "storage"], folder / "moldau", quorum, [*options, *RELEASE])
    ours = {name: content for name, content in ours.items()
            if pathlib.Path(name).name not in OURS_ALONE}
    different = [f"\n  {name}:\n    Kafka  {theirs.get(name)}\n    Moldau {ours.get(name)}"
                 for name in sorted(theirs.keys() | ours.keys())
                 if theirs.get(name) != ours.get(name)]
    if different:
        raise Failure("".join(different))
    shutil.rmtree(folder)


def main():
    moldau, kafka_home, logs = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3]).resolve()
    return cases.run(
        [(name, functools.partial(compare, moldau, kafka_home,
                                  logs / f"fresh-{name.replace(' ', '-')}", quorum, options))
         for name, quorum, options in CASES], sys.argv[4:])


if __name__ == "__main__":
    sys.exit(main())
