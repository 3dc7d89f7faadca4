"""A mirror has lost a record that its source still has."""

from harness import expect, guards
from regions import Region


@guards("different-damage")
def test_a_switchover_names_the_damaged_mirrors(folder):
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
                said = region.query("link", "switchover", "eu", *options)
                doubted = [each["topic"] for each in said["doubts"]]
                expect(doubted == [topic] and not said.get("nothing_lost"), said)
