"""A topic whose stored state of links cannot be read."""

import re

from tests.kafka.directory.journal import crc32c
from tests.lib.harness import expect, guards, thorough
from tests.lib.regions import Region, segments
from tests.links.test_cut import wait_for_committed

CHECKSUM_AT = slice(17, 21)
# An unknown tag fills it.
REWINDING_WITHOUT_A_CUT = b"\x12moldau.link.state\x0arewinding\x01\x63\x03pad"


def replace_in_metadata(node, pattern, replacement):
    """Of a stopped node, and by as many bytes. Yields how often."""
    (path,) = node.data.glob("__cluster_metadata-0/*.log")
    content, count = re.subn(pattern, replacement, path.read_bytes())
    content = bytearray(content)
    for each in segments.batches(path):
        batch = memoryview(content)[each.position:each.position + each.size]
        batch[CHECKSUM_AT] = crc32c(batch[CHECKSUM_AT.stop:]).to_bytes(4, "big")
    path.write_bytes(content)
    return count


def replace_synced(node, topic, record):
    """Turns one ConfigRecord of a stopped node into another of the same length."""
    count = replace_in_metadata(node, topic + rb"\x13moldau.link.synced\x0e\d{13}\x00",
                                topic + record)
    expect(count == 1, count)


@guards("link-source")
def test_a_missing_cut_stops_its_topic_and_truncates_nothing(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in "orders", "prices":
            eu.create_topic(topic, 1)
            eu.write(topic, ["first"])
        us.link_from(eu, "orders|prices")
        us.wait_for_no_lag("eu", "orders", "prices")
        us[1].stop()
        replace_synced(us[1], b"orders", REWINDING_WITHOUT_A_CUT)
        for topic in "orders", "prices":
            eu.write(topic, ["second"])
        us.start()
        us.wait_for_no_lag("eu", "prices")
        us.wait_for_state("eu", "orders", "stopped", "moldau link forget unreadable --topic orders")
        us.wait("the log names the setting",
                lambda: "setting moldau.link.cut" in us[1].log.read_text())
        expect(us.values("orders") == ["first"], us.values("orders"))

        us.run("link", "forget", "unreadable", "--topic", "orders")
        us.wait_for_no_lag("eu", "orders")
        expect(us.values("orders") == ["first", "second"], us.values("orders"))
        side_topic = us.wait_for_state("eu", "orders", "mirroring")["side_topic"]
        expect(us.values(side_topic) == ["first"], us.values(side_topic))


@thorough
def test_a_failover_names_the_unreadable_setting_and_promotes_the_other_topics(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in "orders", "prices":
            eu.create_topic(topic, 1)
            eu.write(topic, ["first"], "--transactional-id", topic)
        us.link_from(eu, "orders|prices")
        for topic in "orders", "prices":
            wait_for_committed(us, topic, 1)
        eu[1].kill()
        us[1].stop()
        replace_synced(us[1], b"orders", b"\x13moldau.link.synced\x0enot a number!\x00")
        us.start()
        us.refuses("moldau link forget unreadable --topic orders", "link", "failover", "eu")
        us.wait_for_state("eu", "prices", "promoted")
        us.run("link", "forget", "unreadable", "--topic", "orders")
        us.wait_for_state("eu", "orders", "promoted")
        us.write("orders", ["second"])
        expect(us.values("orders") == ["first", "second"], us.values("orders"))
