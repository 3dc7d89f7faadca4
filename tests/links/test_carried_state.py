"""What belongs to topics beside their records: share groups, settings, groups that are hidden."""

import json

from tests.lib.harness import expect, guards
from tests.lib.ports import free_ports
from tests.lib.regions import Region
from tests.links.test_absence import EAGER
from tests.links.test_cut import hold_the_cut, wait_for_committed
from tests.links.test_promotion import fill, named, reset
from tests.queues.accounts import Accounts
from tests.queues.workers import SETTINGS

SHARES = {"share.coordinator.state.topic.num.partitions": 1,
          "share.coordinator.state.topic.replication.factor": 1,
          "share.coordinator.state.topic.min.isr": 1}


def setting(region, kind, name, key):
    described = region.query("config", "describe", kind, name, "--all")
    return next(each["value"] for each in described if each["key"] == key)


def wait_for_setting(region, kind, name, key, value):
    region.wait(f"{name} has {key}={value}", lambda: setting(region, kind, name, key) == value)


def start_at(region, offset):
    region.run("group", "reset", "workers", "--share", "--topic", "jobs", "--to", offset,
               "--execute")


def work(region, *options):
    return sorted(region.run("consume", "jobs", "--share-group", "workers", "-q",
                             *options).stdout.split())


def reasons(remarks):
    return " ".join(each["reason"] for each in remarks)


@guards("links", "queue")
def test_a_queue_keeps_its_order_on_a_mirror(folder):
    with Region(folder, "eu", 1, SETTINGS) as eu, Region(folder, "us", 1, SETTINGS) as us:
        accounts = Accounts(eu, "entries")
        accounts.leave_to("tellers", 50)
        us.link_from(eu, "entries")
        us.wait_for_no_lag("eu", "entries")
        told = us.query("link", "switchover", "eu")
        expect(told["offsets_carried"] and not told["state_left_out"], told)
        accounts.take_over(folder, us, "tellers", 50)


@guards("links")
def test_waiting_jobs_outlast_a_switchover_a_failover_and_the_way_back(folder):
    narrow = {**SHARES, "group.share.max.delivery.count.limit": 6}
    with Region(folder, "eu", 1, SHARES) as eu, Region(folder, "us", 1, narrow) as us:
        fill(eu, "jobs")
        start_at(eu, 4)
        eu.run("topic", "alter", "jobs", "--partitions", 2)
        eu.write("jobs", ["added"], "--partition", 1)
        us.link_from(eu, "jobs")
        us.wait_for_no_lag("eu", "jobs")
        eu.run("config", "set", "group", "later", "share.auto.offset.reset=earliest")
        eu.run("config", "set", "group", "workers", "share.delivery.count.limit=9",
               "errors.deadletterqueue.topic.name=dlq.jobs")
        us.refuses("share.delivery.count.limit", "link", "switchover", "eu", "--dry-run")
        wait_for_setting(us, "group", "workers", "errors.deadletterqueue.topic.name", "dlq.jobs")
        eu.run("config", "set", "group", "workers", "share.delivery.count.limit=6")
        us.refuses("dead-letter topic dlq.jobs", "link", "switchover", "eu")
        told = us.query("link", "switchover", "eu", "--accept-loss")
        expect(told["offsets_carried"] and "dlq.jobs" in reasons(told["state_left_out"]), told)
        wait_for_setting(us, "group", "later", "share.auto.offset.reset", "earliest")
        expect(work(us, "--exit") == [*"456789", "added"], "the waiting jobs come, and no others")

        us.run("config", "set", "group", "workers", "share.delivery.count.limit=3")
        us.write("jobs", ["waits"], "--partition", 0)
        eu.link_from(us, "jobs")
        eu.wait_for_no_lag("us", "jobs")
        wait_for_setting(eu, "group", "workers", "share.delivery.count.limit", "3")
        eu.wait("the start offsets are back",
                lambda: eu.committed("workers") == us.committed("workers"))
        eu.run("link", "pause", "us")
        us.run("link", "delete", "eu")
        eu.run("link", "failover", "us")
        expect(work(eu, "--exit") == ["waits"], "a failover keeps the waiting job")

        # The former writer's group starts behind its tail, where the new writer has other jobs.
        us.write("jobs", range(20), "--partition", 0)
        start_at(us, "end")
        eu.write("jobs", ["new"], "--partition", 0)
        us.link_from(eu, "jobs", "--groups", "")
        us.wait_for_no_lag("eu", "jobs")
        us.refuses("group workers reads it", "link", "switchover", "eu")
        told = us.query("link", "switchover", "eu", "--accept-loss")
        expect("group workers reads it" in reasons(told["state_left_out"]), told)
        expect(work(us, "--exit") == ["new"], "the group has moved back")


@guards("links")
def test_a_change_of_direction_shortens_nothing_and_leaves_each_cluster_its_own(folder):
    defaults = {"message.max.bytes": 5000, "log.segment.bytes": 2000000}
    with Region(folder, "eu") as eu, Region(folder, "us", 1, defaults) as us:
        eu.create_topic("orders", 1, "-c", "retention.ms=-1")
        us.link_from(eu, "orders", "--own-settings", "retention.ms")
        us.wait_for_no_lag("eu", "orders")
        told = us.query("link", "switchover", "eu", "--accept-loss")
        us.run("config", "set", "topic", "orders", "retention.bytes=1000", "segment.ms=77777")
        eu.link_from(us, "orders")
        wait_for_setting(eu, "topic", "orders", "segment.ms", "77777")
        for key, value in (("retention.ms", "-1"), ("retention.bytes", "-1"),
                           ("segment.bytes", "1073741824"), ("max.message.bytes", "1048588")):
            expect(setting(eu, "topic", "orders", key) == value, f"{key} has travelled back")
        expect("retention.ms is 604800000 here" in reasons(told["state_left_out"]), told)
        us.write("orders", ["x" * 9000])
        eu.wait_for_state("us", "orders", "mirroring", "orders retention.bytes=1000")
        eu.run("config", "set", "topic", "orders", "retention.bytes=1000")
        eu.run("link", "switchover", "us", "--dry-run")
        us.run("config", "set", "topic", "orders", "retention.bytes=500", "retention.ms=1h")
        wait_for_setting(eu, "topic", "orders", "retention.bytes", "500")
        expect(setting(eu, "topic", "orders", "retention.ms") == "-1", "it is the standby's own")


@guards("links")
def test_a_switchover_is_refused_for_hidden_groups_and_schema_checks(folder):
    secured = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "SCRAM-SHA-512"}
    with Region(folder, "eu", 1, secured, start=False) as eu, Region(folder, "us") as us:
        address = f"127.0.0.1:{free_ports(1)[0]}"
        eu[1].settings["listeners"] += f",LINKS://{address}"
        eu[1].settings["listener.security.protocol.map"] += ",LINKS:SASL_PLAINTEXT"
        eu.format()
        eu.start()
        fill(eu, "orders", "bills")
        reset(eu, "audit", "orders", 4)
        reset(eu, "billing", "bills", 7)
        eu.run("config", "set", "topic", "bills", "moldau.schema.value=id")
        eu.run("config", "set", "group", "billing", "consumer.session.timeout.ms=50001")
        eu.run("user", "set", "link", text="secret\n")
        eu.run("acl", "allow", "link", "read,describe-configs,alter-configs", "topic:*")
        eu.run("acl", "allow", "link", "describe", "group:billing")
        (folder / "password").write_text("secret")
        us.link_from(eu, "orders|bills", "--source-sasl-user", "link",
                     "--source-sasl-password-file", folder / "password", address=address)
        us.wait_for_no_lag("eu", "orders", "bills")
        us.refuses("may not see read it", "link", "switchover", "eu", "--topic", "orders")
        look = us.query("link", "switchover", "eu", "--dry-run", "--accept-loss")
        expect(named(look["groups_left_out"]) == ["orders"], look)
        expect("audit" not in json.dumps(look) and "50001" not in json.dumps(look), look)
        for word in "moldau.schema.value=id", "_schemas", "billing does not get its settings":
            expect(word in reasons(look["state_left_out"]), look)
        for topic, carried in ("orders", False), ("bills", True):
            told = us.query("link", "switchover", "eu", "--topic", topic, "--accept-loss")
            expect(told["offsets_carried"] == carried, told)


@guards("links")
def test_a_share_group_keeps_its_work_on_the_mirror_through_a_restart(folder):
    with Region(folder, "eu", 1, SHARES) as eu, Region(folder, "us", 1, SHARES) as us:
        def is_named():
            look = us.run("link", "switchover", "eu", "--dry-run", "--json", status=None)
            return "read further" in look.stdout

        fill(eu, "jobs")
        start_at(eu, 4)
        us.link_from(eu, "jobs")
        us.wait("the copy", lambda: us.committed("workers") == {("jobs", 0): 4})
        us.wait_for_no_lag("eu", "jobs")
        expect(work(us, "--exit") == [*"456789"], "the waiting jobs come")
        us.wait("the link sees the work", is_named)
        us[1].stop()
        start_at(eu, 6)
        us.start()
        us.wait("the new manager knows of it", is_named)
        expect(us.committed("workers") == {("jobs", 0): 10}, us.committed("workers"))
        us[1].stop()
        start_at(eu, 2)
        us.start()
        us.wait("jobs that it has not got", lambda: us.committed("workers") == {("jobs", 0): 2})


@guards("links")
def test_a_change_of_direction_compacts_no_archive(folder):
    with Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us", settings=EAGER) as us:
        def is_thinned(region):
            us.write("prices", ["a:later"], "-K", ":")
            return "first" not in region.values("prices")

        eu.create_topic("prices", 1, "-c", "segment.ms=1", "-c", "min.cleanable.dirty.ratio=0")
        eu.write("prices", ["a:first"], "-K", ":")
        us.link_from(eu, "prices")
        us.wait_for_no_lag("eu", "prices")
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu", "--take-over")
        eu.write("prices", ["b:tail"], "-K", ":")
        us.run("config", "set", "topic", "prices", "cleanup.policy=compact",
               "max.compaction.lag.ms=1h")
        us.wait("the new writer has compacted", lambda: is_thinned(us))
        eu.link_from(us, "prices")
        wait_for_setting(eu, "topic", "prices", "cleanup.policy", "compact")
        eu.wait_for_no_lag("us", "prices")
        expect("first" in eu.values("prices"), "the archive is gone")
        eu.wait_for_state("us", "prices", "mirroring", "prices min.compaction.lag.ms=0")
        eu.run("config", "set", "topic", "prices", "min.compaction.lag.ms=0")
        wait_for_setting(eu, "topic", "prices", "max.compaction.lag.ms", "3600000")
        eu.wait("it compacts once that is accepted", lambda: is_thinned(eu))


@guards("link-cut")
def test_a_failover_moves_a_share_group_back_to_its_cut(folder):
    with Region(folder, "eu", 1, SHARES) as eu, Region(folder, "us", 1, SHARES) as us:
        for topic in "jobs", "slow":
            eu.create_topic(topic, 1)
        us.link_from(eu, "jobs|slow")
        eu.write("jobs", ["done"], "--transactional-id", "jobs")
        wait_for_committed(us, "jobs", 1)
        hold_the_cut(eu, us, ["jobs"])
        eu.write("jobs", range(5), "--transactional-id", "jobs")
        wait_for_committed(eu, "jobs", 6)
        start_at(eu, 8)
        us.wait("the copy", lambda: us.committed("workers") == {("jobs", 0): 8})
        said = us.run("link", "failover", "eu").stderr
        expect("lacks the offsets of the group workers" in said, said)
        us.write("jobs", "abcdefgh")
        expect(work(us, "--exit") == [*"abcdefgh"], "the group has skipped new jobs")
