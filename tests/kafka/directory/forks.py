"""Apache Kafka starts on a directory with a key index, a fork, and one that is only staged."""

import shutil

from tests.kafka.directory.place import TOPIC, Failure


def hand_over(place):
    def moldau(*words, text=None):
        return place.command([place.moldau, *words, "-b", f"127.0.0.1:{place.port}"], text)

    def expect_both(where):
        place.check(where)
        read = place.kcat(["-C", "-t", "fork", "-o", "beginning", "-e"]).split()
        if read != forked:
            raise Failure(f"{where}: the fork has {len(read)} records, not {len(forked)}")

    place.start("moldau")
    place.create(TOPIC, "moldau.lookup=true", "internal.segment.bytes=20000")
    place.write(5000, "-k", "key", "-X", "batch.size=4000")
    forked = list(place.expected)
    moldau("topic", "fork", TOPIC, "fork")
    moldau("get", "fork", "key")
    place.stop()
    fork = place.data / "fork-0"
    if not list(fork.glob("*.keys")) or min(fork.glob("*.log")).stat().st_nlink != 2:
        raise Failure("the fork has no index, or shares no segment")
    staged = place.data / f"never-0.{'1' * 32}-fork-stray"
    shutil.copytree(fork, staged)
    (fork / f"{1:020}.compacting").touch()
    (fork / f"{1:020}.purged").touch()
    place.start("kafka")
    place.write(100, "-k", "key")
    place.kcat(["-P", "-t", "fork", "-k", "key"], "more\n")
    forked.append("more")
    expect_both("Kafka")
    place.stop()
    place.start("moldau")
    expect_both("Moldau after Kafka")
    # Apache Kafka leaves settings that it does not know out of its snapshots.
    for topic in (TOPIC, "fork"):
        moldau("config", "set", "topic", topic, "moldau.lookup=true")
    values = moldau("get", TOPIC, "key") + moldau("get", "fork", "key")
    if values.split() != [place.expected[-1], "more"] or not staged.exists():
        raise Failure(f"after Kafka the keys have the values {values.split()}")
