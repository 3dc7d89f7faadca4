"""A mirror has lost a record that its source still has."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region


@guards("different-damage")
def test_a_switchover_is_refused_for_damaged_mirrors(folder):
    settings = {"min.insync.replicas": 1, "default.replication.factor": 2}
    with (Region(folder, "eu") as eu, Region(folder, "us", 2, settings) as us,
          Region(folder, "ap") as ap):
        for topic in "lost", "mended", "single":
            eu.create_topic(topic, 1)
            for value in "first", "second", "third":
                eu.write(topic, [value])
        for region, topics in (us, ["lost", "mended"]), (ap, ["single"]):
            region.link_from(eu, "|".join(topics))
            region.wait_for_no_lag("eu", *topics)
        for node in *us, *ap:
            node.stop()
        for node, topic in (us[1], "lost"), (us[2], "lost"), (us[2], "mended"), (ap[1], "single"):
            segment = node.data / f"{topic}-0/{0:020}.log"
            segment.write_bytes(segment.read_bytes().replace(b"second", b"damage"))
        for region, topic in (us, "lost"), (ap, "single"):
            region.start()
            region.wait("the leader goes on", lambda region=region, topic=topic: (
                region.values(topic) == ["first", "third"]))
        us.wait("the other replica has the record", lambda: "second" in us.values("mended"))
        us.wait("no replica asks any more", lambda: not any(
            path.suffix in (".wanted", ".lost") for node in us for path in node.data.glob("*/*")))
        for node in us:
            node.kill()
        us.start()
        for region, topic in (us, "lost"), (ap, "single"):
            region.wait_for_no_lag("eu", topic)
            # The second command has only what the first one has stored.
            for options in ["--dry-run"], [], []:
                region.refuses("records to damage", "link", "switchover", "eu", *options)
                said = region.query("link", "switchover", "eu", "--accept-loss", *options)
                doubted = [each["topic"] for each in said["doubts"]]
                expect(doubted == [topic] and not said.get("nothing_lost"), said)


@guards("different-damage")
def test_damage_that_nobody_has_read_is_found_and_the_good_copy_stays(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        eu.create_topic("table", 1, "-c", "cleanup.policy=compact")
        for topic in "orders", "table":
            for line in "a:first", "b:second", "c:third":
                eu.write(topic, [line], "-K", ":")
        us.link_from(eu, "orders|table")
        us.wait_for_no_lag("eu", "orders", "table")
        us[1].stop()
        us.start()
        us.wait_for_no_lag("eu", "orders", "table")
        for topic in "orders", "table":
            with (us[1].data / f"{topic}-0/{0:020}.log").open("r+b") as segment:
                segment.seek(segment.read().index(b"second"))
                segment.write(b"damage")
        said = us.query("link", "switchover", "eu", "--topic", "orders", "--accept-loss")
        # A loaded machine may not have had the time to read.
        expect(not said["nothing_lost"] or said.get("topics_unread") == ["orders"], said)
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu", "--take-over")
        eu.write("table", ["d:tail"], "-K", ":")
        eu.link_from(us, "orders|table")
        eu.wait_for_no_lag("us", "orders", "table")
        expect("second" in eu.values("orders"), "the former writer has given the record up")
        side = eu.wait_for_state("us", "table", "mirroring")["side_topic"]
        expect("second" in eu.values(side), "the table was copied afresh without the record")
        # They do not expire, and do not depend on a trace of the damage.
        kept = {file.name.split(".")[0]: file.read_bytes() for file in eu[1].data.glob("*.dropped")}
        expect(list(kept) == ["table-0"] and b"first" in kept["table-0"], list(kept))
