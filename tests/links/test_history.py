"""A link takes no record twice, and nothing old, from a cluster that has gone back."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region, numbered
from tests.links.test_continuity import EAGER, KEYED, back_up, earliest, names, restart, restore
from tests.links.test_producers import NONE, Producer, same
from tests.links.test_standby import Guarded, pass_marker


def ends_with(region, topic, last, values):
    region.wait(f"{region.name} has {last}", lambda: last in region.values(topic))
    found = region.values(topic)
    expect(sorted(found) == sorted([*values, last]), f"{region.name} has {found}")


@guards("access", "link-source")
def test_a_source_that_has_gone_back_revives_no_user_password_or_acl(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.create_topic("t", 1)
        for name in ("leaver", "ann"):
            main.set_user(name, "old")
        main.run("acl", "allow", "leaver", "read", "topic:t")
        back_up(main)
        main.run("user", "delete", "leaver")
        main.run("acl", "remove", "leaver", "read", "topic:t")
        main.set_user("ann", "new")
        standby.link_from(main, "t", "--copy", "acls,users")
        standby.wait("ann is copied", lambda: standby.has("user", "ann"))
        restore(main)
        for kind in ("users", "acls"):
            standby.told("main", kind, "problem", "has gone back")
        restart(standby)
        pass_marker(main, standby, "later")
        expect(not standby.has("user", "leaver") and not standby.has("acl", "leaver"), "it is back")
        expect(standby.admits("ann", "new"), "the old password is back")

        main.run("user", "delete", "leaver")
        main.set_user("ann", "newer")
        standby.wait("the problem ends",
                     lambda: not standby.link("main")["copy"]["users"]["problem"])
        # The link may have looked between the requests that set the two mechanisms.
        standby.wait("the later password is copied", lambda: standby.admits("ann", "newer"))


@guards("link-source")
def test_a_mirror_gets_back_what_it_compacted_before_its_source_was_restored(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", settings=EAGER) as us:
        def is_thinned():
            eu.write("t", ["a:lost"], *KEYED)
            return "first" not in us.values("t")

        eu.create_topic("t", 1)
        eu.write("t", ["a:first"], *KEYED)
        eu.write("t", numbered("kept", 0, 100), *KEYED)
        back_up(eu)
        eu.run("config", "set", "topic", "t", "cleanup.policy=compact", "segment.ms=1",
               "min.cleanable.dirty.ratio=0")
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        us.wait("the mirror has compacted", is_thinned)
        # The link then knows a leader epoch that the restored source does not reach.
        restart(eu)
        eu.write("t", ["c:newest"], *KEYED)
        us.wait("the link goes on", lambda: "newest" in us.values("t"))
        restore(eu)
        us.wait("the stop is stored", lambda: us.link("eu")["topics"][0]["stops"])
        us.wait("compaction is off", lambda: "compact" not in [
            each["value"] for each in us.query("config", "describe", "topic", "t")])
        us.run("link", "rejoin", "eu")
        eu.write("t", ["d:later"], *KEYED)
        us.wait_for_no_lag("eu", "t")
        ends_with(us, "t", "later", ["first", *names("kept", 100)])
        expect(any(us[1].data.glob("t-0.0-*.dropped")), "what the side topic lacks will expire")


@guards("one-writer")
def test_a_deleted_topic_does_not_return_through_an_earlier_writer(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk, Region(folder, "us") as us:
        uk.create_topic("t", 1)
        eu.link_from(uk, "t")
        eu.wait_for_no_lag("uk", "t")
        eu.run("link", "pause", "uk")
        eu.run("link", "failover", "uk")
        eu.write("t", ["deleted"])
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        eu.run("topic", "delete", "t")
        eu.run("link", "resume", "uk")
        eu.wait_for_state("uk", "t", "refused", "moldau link undelete uk --topic t")
        expect(not eu.query("topic", "list"), "the topic is back")


@guards("one-writer")
def test_a_switchover_does_not_pass_over_an_earlier_topic_that_is_still_written(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk:
        for topic in "tu":
            uk.create_topic(topic, 1)
        eu.link_from(uk, "t|u")
        eu.wait_for_no_lag("uk", "t", "u")
        eu.run("link", "pause", "uk")
        eu.run("link", "failover", "uk", "--topic", "t")
        eu.run("topic", "delete", "t")
        eu.create_topic("t", 1)
        eu.run("link", "resume", "uk")
        eu.wait_for_state("uk", "t", "refused", "which was deleted here")
        uk.write("t", ["paid"])
        eu.refuses("Topic t is left out", "link", "switchover", "uk")
        uk.run("topic", "delete", "t")
        eu.run("link", "switchover", "uk")


@guards("link-source")
def test_a_former_writer_gets_back_what_a_default_of_its_brokers_has_compacted(folder):
    compacts = {**EAGER, "log.cleanup.policy": "compact"}
    with Region(folder, "eu", settings=compacts) as eu, Region(folder, "us") as us:
        def is_thinned():
            eu.write("t", ["a:tail"], *KEYED)
            return "first" not in eu.values("t")

        eu.create_topic("t", 1, "-c", "segment.ms=1", "-c", "min.cleanable.dirty.ratio=0")
        eu.write("t", ["a:first", "b:second"], *KEYED)
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu", "--take-over")
        us.run("config", "set", "topic", "t", "cleanup.policy=delete")
        us.write("t", ["c:later"], *KEYED)
        eu.wait("the former writer has compacted", is_thinned)
        eu[1].settings["log.cleanup.policy"] = "delete"
        restart(eu)
        eu.link_from(us, "t")
        ends_with(eu, "t", "later", ["first", "second"])


@guards("link-source")
def test_a_former_writer_gets_back_what_it_compacted_without_a_note(folder):
    """The default compacts the topic only while no link runs."""
    with Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us") as us:
        def is_thinned():
            eu.write("t", ["a:tail"], *KEYED)
            return "first" not in eu.values("t")

        def restart_with(policy):
            eu[1].settings["log.cleanup.policy"] = policy
            restart(eu)

        eu.create_topic("t", 1, "-c", "segment.ms=1", "-c", "min.cleanable.dirty.ratio=0")
        eu.write("t", ["a:first", "b:second"], *KEYED)
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu", "--take-over")
        us.write("t", ["c:later"], *KEYED)
        restart_with("compact")
        eu.wait("the former writer has compacted", is_thinned)
        restart_with("delete")
        eu.link_from(us, "t")
        ends_with(eu, "t", "later", ["first", "second"])
        side = eu.values(eu.wait_for_state("us", "t", "mirroring")["side_topic"])
        expect(set(side) == {"tail"}, side)


@guards("link-source")
def test_a_failback_mends_holes_that_were_copied_by_a_link_that_began_late(folder):
    with (Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us") as us,
          Region(folder, "uk") as uk):
        def is_thinned():
            eu.write("t", ["a:tail"], *KEYED)
            return "first" not in eu.values("t")

        eu.create_topic("t", 1, "-c", "segment.ms=1", "-c", "min.cleanable.dirty.ratio=0")
        for record in ("x:trimmed", "b:second", "a:first", "c:third"):
            eu.write("t", [record], *KEYED)
        eu.run("topic", "trim", "t", "--before", 1, "--execute")
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu", "--take-over")
        us.write("t", ["d:later"], *KEYED)
        eu.run("config", "set", "topic", "t", "cleanup.policy=compact")
        eu.wait("the former writer has compacted", is_thinned)
        eu.run("config", "set", "topic", "t", "cleanup.policy=delete")
        uk.link_from(eu, "t")
        uk.wait_for_no_lag("eu", "t")
        uk.run("link", "delete", "eu")
        uk.link_from(us, "t")
        ends_with(uk, "t", "later", ["first", "second", "third"])


@guards("link-source")
def test_a_mirror_that_retention_has_emptied_notices_a_restore(folder):
    prompt = {"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0}
    with Region(folder, "eu") as eu, Region(folder, "us", settings=prompt) as us:
        eu.create_topic("t", 1)
        back_up(eu)
        eu.write("t", ["lost"])
        us.link_from(eu, "t", "--own-settings", "retention.ms")
        us.wait_for_no_lag("eu", "t")
        us.run("config", "set", "topic", "t", "retention.ms=1")
        us.wait("the mirror is empty", lambda: earliest(us, "t") == 1)
        us.run("config", "set", "topic", "t", "retention.ms=-1")
        us.wait("the last batch is noted", lambda: any(
            b" l1:" in log.read_bytes() for log in us[1].data.glob("__cluster_metadata-0/*.log")))
        us[1].stop()
        restore(eu)
        for value in "reused", "later":
            eu.write("t", [value])
        us.start()
        us.wait("it stops or goes on", lambda: "later" in us.values("t") or any(
            each["stops"] for each in us.link("eu")["topics"]))
        us.run("link", "rejoin", "eu")
        ends_with(us, "t", "later", ["reused"])


@guards("running-clients")
def test_a_promoted_mirror_of_a_fork_takes_no_new_batch_for_a_repeat(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        producer, early = Producer(eu), Producer(eu)
        same(early.send(eu, "x"), NONE)
        same([producer.send(eu, "a"), producer.send(eu, "b")], [NONE, NONE])
        eu.run("topic", "fork", "orders", "kept")
        eu.run("topic", "delete", "orders")
        eu.run("topic", "fork", "kept", "orders")
        producer.sequence = early.sequence = 0
        same(producer.send(eu, "c"), NONE)
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        us.run("link", "failover", "eu")
        producer.sequence = 0  # It repeats its batch.
        same([producer.send(us, "c"), producer.send(us, "d"), early.send(us, "y")], [NONE] * 3)
        same(us.values("orders"), list("xabcdy"))
