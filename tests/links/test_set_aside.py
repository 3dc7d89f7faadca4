"""What ordinary clients see of links: diverged records, deleted mirrors, and their settings."""

import json

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards
from tests.lib.messages import ask
from tests.lib.regions import Region
from tests.links.test_standby import Guarded


def listed(region):
    topics = ask(region[1], "Metadata", 12, topics=None)["topics"]
    return {each["name"] for each in topics if not each["name"].startswith("__")}


def assigned_by_pattern(region, pattern):
    def probe():
        ask(region[1], "FindCoordinator", 3, key="sink", key_type=0)
        told = ask(region[1], "ConsumerGroupHeartbeat", 1, group_id="sink", member_id="first",
                   member_epoch=0, instance_id=None, rack_id=None, rebalance_timeout_ms=60000,
                   subscribed_topic_names=[], subscribed_topic_regex=pattern, server_assignor=None,
                   topic_partitions=[])
        return (told["assignment"] or {}).get("topic_partitions")

    return region.wait("the member has partitions", probe)


def may_read(region, topic):
    done = region.run("consume", topic, "--from", "beginning", "--exit",
                      *region.login("ann", "secret"), status=None)
    expect(done.returncode == 0 or "AUTHORIZATION" in done.stderr, done)
    return done.returncode == 0


@guards("access", "link-cut")
def test_diverged_records_reach_only_who_names_them_and_may_read_their_topic(folder):
    with (Guarded(folder, "eu", {"allow.everyone.if.no.acl.found": "true"}) as eu,
          Region(folder, "us") as us):
        eu.create_topic("pay", 1)
        eu.set_user("ann", "secret")
        us.link_from(eu, "pay|pay.diverged-.*")
        us.wait_for_no_lag("eu", "pay")
        us[1].stop()
        eu.write("pay", ["lost"])
        eu[1].stop()
        us.start()
        us.run("link", "failover", "eu")
        eu.start()
        eu.link_from(us, "pay")
        side = eu.wait_for_state("us", "pay", "mirroring")["side_topic"]
        us.wait_for_no_lag("eu", side)
        for region in (eu, us):
            expect(listed(region) == {"pay"}, f"{region.name} lists {listed(region)}")
            expect(side in region.run("topic", "list").stdout, "the operator does not find it")
        expect(len(assigned_by_pattern(eu, "pay.*")) == 1, "the coordinator assigns it")
        expect(eu.values(side) == ["lost"], "it cannot be read by its name")

        for verb, user, name, allowed in (
                ("allow", "bob", "pay", False), ("allow", "ann", "pay", True),
                ("remove", "ann", "pay", False), ("allow", "ann", "pay.*", False),
                ("allow", "ann", side, True), ("deny", "ann", "pay", False)):
            eu.run("acl", verb, user, "read", f"topic:{name}")
            eu.wait(f"{verb} {user} {name} holds", lambda to=allowed: may_read(eu, side) == to)
            eu.run("acl", "explain", "ann", "read", f"topic:{side}", status=0 if allowed else 1)


def test_a_deleted_mirror_keeps_its_name_and_a_promoted_one_has_no_override_of_its_link(folder):
    def is_created_on_demand(name):
        for _ in range(2):
            (told,) = ask(us[1], "Metadata", 9, topics=[{"name": name}],
                          allow_auto_topic_creation=True)["topics"]
        return told["error_code"] == 0

    with (Region(folder, "eu") as eu,
          Region(folder, "us", settings={"auto.create.topics.enable": "true"}) as us):
        for topic in ("rates", "retired"):
            eu.create_topic(topic, 1)
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "rates", "retired")
        us.run("link", "pause", "eu")
        eu.run("topic", "delete", "retired")
        us[1].stop()
        us.start()
        us.run("topic", "delete", "rates", "retired")
        expect(not is_created_on_demand("rates"), "a consumer has taken the name")
        us.wait("another name is free", lambda: is_created_on_demand("own"))
        us.run("link", "resume", "eu")
        us.wait_for_no_lag("eu", "rates")
        us.run("link", "switchover", "eu")
        us.wait("the link frees its names", lambda: is_created_on_demand("retired"))

        for region, key in ((us, "moldau.link.name"), (eu, "moldau.link.state")):
            (told,) = ask(region[1], "DescribeConfigs", 4, resource_type=2, resource_name="rates",
                          configuration_keys=[key])["results"][0]["configs"]
            expect(told["read_only"] and told["config_source"] != 1, told)
            for command in (("topic", "describe"), ("config", "describe", "topic")):
                expect(key in region.run(*command, "rates").stdout, f"{command} lacks {key}")
            shown = json.loads(region[1].get("/v1/topics/rates/settings")[1])["items"]
            expect(any(one["name"] == key and one["differs"] for one in shown), shown)


@guards("access")
def test_a_topic_that_a_rehearsal_creates_has_the_rights_of_its_original(folder):
    with Guarded(folder, "us") as us:
        us.set_user("ann", "secret")
        us.run("acl", "allow", "ann", "create,read", "topic:app-*")
        us.wait("ann creates it", lambda: us.run(
            "topic", "create", "__rehearsal.app-sums", *us.login("ann", "secret")))
        expect(may_read(us, "__rehearsal.app-sums"), "ann cannot read it")
        us.refuses("AUTHORIZATION", "topic", "create", "__rehearsal.pay",
                   *us.login("ann", "secret"))


@guards("access")
def test_denials_hold_for_conflicts_merged_rescues_and_forks_as_acl_explain_says(folder):
    with Region(folder, "eu") as eu, Guarded(folder, "us") as us:
        for region in (eu, us):
            region.create_topic("pay", 1, "-c", "cleanup.policy=compact")
            region.create_topic("pay.rescued-0-1", 1)
        for topic in ("git.conflicts", "__rehearsal.news.diverged-1"):
            us.create_topic(topic, 1)
        us.link_from(eu, "pay.*", "--conflicts", mode="merge")
        us.wait_for_no_lag("eu", "pay", "pay.rescued-0-1")
        us.set_user("ann", "secret")
        us.run("acl", "deny", "ann", "read", "topic:pay", "topic:git", "topic:news.diverged-1")
        us.run("acl", "allow", "ann", "read", "topic:*")
        us.wait("the ACLs hold", lambda: us.run(
            "consume", "git.conflicts", "--exit", *us.login("ann", "secret")))
        us.run("acl", "explain", "ann", "read", "topic:git.conflicts")
        for topic in ("pay.conflicts", "pay.rescued-0-1", "__rehearsal.news.diverged-1"):
            us.write(topic, ["key:value"], "-K", ":")
            expect(not may_read(us, topic), f"ann reads {topic}")
            us.run("acl", "explain", "ann", "read", f"topic:{topic}", status=1)
        expect(listed(us) == {"pay", "git.conflicts"}, listed(us))


def test_an_open_transaction_of_the_source_does_not_hang_at_the_mirror(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("t", 1)
        Transactions(eu, "open").send("t", "a")
        us.link_from(eu, "t")
        us.wait("it is copied", lambda: us.query("txn", "describe", "--topic", "t")["open"])
        (told,) = us.query("txn", "describe")["open"]
        said = us.run("txn", "describe").stdout
        expect(not told["hanging"] and "source" in said and "hangs" not in said, (told, said))
        said = us.run("check", "--json", status=None).stdout
        expect(said and "transaction-hangs" not in said, said)
        us.refuses("is a mirror", "txn", "abort", "--topic", "t", "--partition", 0, "--offset", 0)
