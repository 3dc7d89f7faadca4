"""The node copies and tells only what the caller may read."""

import json
import struct
import types

from tests.cluster.share_wire import FAST, REJECT, Member
from tests.lib.batches import batch
from tests.lib.harness import guards
from tests.lib.messages import Connection, Names
from tests.lib.node import ports
from tests.sasl.place import CLUSTER_ID, PLAIN, expect, moldau, until
from tests.sasl.test_rights import ACLS, BROKER, errors_in, jaas_key

# Each has all rights on what begins with "own" or "dlq.".
USERS = {"stranger": "may not read", "abroad": "is bound to a region", "reader": None}
GROUP = 32
AUTHOR_TAG = 19863
TOPIC_KEY = "errors.deadletterqueue.topic.name"
COPY_KEY = "errors.deadletterqueue.copy.record.enable"


class Site:
    def __init__(self, place):
        users = " ".join(f'user_{name}="secret"' for name in USERS)
        self.place = place
        self.tier = f"moldau.tier.url=file://{place.folder}/disclosure-tier"
        (place.folder / "disclosure-tier").mkdir()
        self.node = place.started("disclosure", [
            self.tier, "remote.log.storage.system.enable=true",
            *ACLS, *(f"{key}={value}" for key, value in FAST.items()), "broker.rack=eu/1",
            "inter.broker.listener.name=OPEN", f"{jaas_key('sasl')}={PLAIN} {users};",
            "moldau.residency.principals=User:abroad=us", "offsets.topic.num.partitions=1",
            f"moldau.registry.listener=127.0.0.1:{ports.free_ports(1)[0]}"])
        self.admin = Connection(self.node.open)
        port = int(self.node.bootstrap.split(":")[1])
        self.users = {name: Connection(port, name, "secret") for name in USERS}
        self.run("acl", "allow", "*", "all", "topic:own*", "topic:dlq.*", "group:own*")
        for name in ("abroad", "reader"):
            self.run("acl", "allow", name, "read", "topic:patients")
        self.run("topic", "create", "patients", "--config", "moldau.residency=eu")
        self.run("produce", "patients", given="diagnosis\n")
        self.topic_id = self.admin.ask("Metadata", 12, name="patients")["topics"][0]["topic_id"]

    def run(self, *arguments, **options):
        return moldau(*arguments, "-b", self.node.open, **options)

    def reject_the_record(self, group):
        self.admin.ask("FindCoordinator", 3, key=group)
        until(lambda: (self.admin.ask(
            "ShareGroupHeartbeat", 1, group_id=group, member_id="m",
            subscribed_topic_names=["patients"])["assignment"] or {}).get("topic_partitions"),
            "the group has its partition")
        member = Member(types.SimpleNamespace(name=group, topic_id=self.topic_id, partitions=1),
                        self.admin.port, "m")
        until(member.fetch, "the member has the record")
        expect(member.acknowledge([(0, 0, REJECT)]) == 0, "the record is not rejected")

    def has_letter(self, group):
        return "diagnosis" in self.run("consume", f"dlq.{group}", "--from", "beginning", "--exit")


def check_dead_letters(site):
    groups = {f"own-{user}-{api}": (user, api) for user in USERS
              for api in ("AlterConfigs", "IncrementalAlterConfigs")}
    for group, (user, api) in groups.items():
        site.run("topic", "create", f"dlq.{group}", "--config", "moldau.residency=eu",
                 "--config", "errors.deadletterqueue.group.enable=true")
        settings = {"share.auto.offset.reset": "earliest", TOPIC_KEY: f"dlq.{group}",
                    COPY_KEY: "true"}
        about = {"resource_type": GROUP, "resource_name": group}
        told = site.users[user].ask(api, 1, **about, configs=[
            {"name": name, "value": value, "unknown_tags": {AUTHOR_TAG: b"User:node@::1"}}
            for name, value in settings.items()])
        expect(not errors_in(told), told)
        if api == "IncrementalAlterConfigs":
            # The admin does not vouch for a topic that somebody else has chosen.
            site.run("config", "set", "group", group, f"{COPY_KEY}=true")
        site.reject_the_record(group)
    for group, (user, _) in groups.items():
        def waits(group=group, why=f"User:{user} has ordered them, and {USERS[user]}"):
            return any(group in line and why in line
                       for line in site.node.log.read_text().splitlines())

        until(lambda group=group: waits() or site.has_letter(group), f"a verdict on {group}")
        expect(site.has_letter(group) == (user == "reader"), f"the letters of {group}")
    group = next(iter(groups))
    site.run("config", "set", "group", group, f"{TOPIC_KEY}=dlq.{group}", f"{COPY_KEY}=true")
    until(lambda: site.has_letter(group), "the letter that the admin has ordered")


def check_carried_orders(site):
    """A restore and a link store a setting with their own rights, and bring its author along."""
    other = site.place.node("disclosure-other", [
        *ACLS, site.tier, "remote.log.storage.system.enable=true", "broker.rack=eu/2",
        "offsets.topic.num.partitions=1"])
    other.start()

    def order(group, topic="dlq.own"):
        site.users["stranger"].ask("IncrementalAlterConfigs", 1, resource_type=GROUP,
                                   resource_name=group, name=TOPIC_KEY, value=topic)

    def wait_for_author(group, change):
        line = f"dead letters of group {group}: {TOPIC_KEY}{change}"
        until(lambda: line in other.log.read_text(), line)

    order("own-restored")
    site.run("tier", "sync")
    moldau("tier", "restore", "--from", CLUSTER_ID, "-b", other.open)
    wait_for_author("own-restored", "=User:stranger@")
    order("own-linked", "dlq.first")
    site.run("topic", "create", "jobs")
    moldau("link", "create", "main", "--source", site.node.open, "--topics", "jobs",
           "-b", other.open)
    wait_for_author("own-linked", "=User:stranger@")
    order("own-linked")
    until(lambda: f"own-linked: {TOPIC_KEY}=dlq.own" in other.log.read_text(), "the second order")
    expect(f"{TOPIC_KEY} removed" not in other.log.read_text(), "it has become the link's own")
    site.run("config", "set", "group", "own-linked", f"{TOPIC_KEY}=dlq.own")
    order("own-linked")  # It only repeats the admin's order.
    moldau("link", "switchover", "main", "-b", other.open)
    wait_for_author("own-linked", " removed")
    other.kill()


def check_other_copies(site):
    names = Names(topic_name="patients", topic_id=site.topic_id)
    copies = {"StageFork": {"broker_id": 1, "name": "own-fork"},
              "ManageTier": {"command": 5, "fork": {"name": "own-fork"}},
              "ReadSource": {}, "Fetch": {"forgotten_topics_data": [], "max_wait_ms": 0}}
    for user, error in (("stranger", 29), ("abroad", 44)):
        for api, given in copies.items():
            told = site.users[user].ask(api, 12 * (api == "Fetch"), names, **given)
            expect(errors_in(told) == {error}, f"{api} of {user}: {told}")
    told = site.users["reader"].ask("CompactLogs", 0, names, broker_id=1)
    expect(errors_in(told) == {29} and not told["brokers"], f"an erasure without Delete: {told}")


def register(connection, subject, name, fields=(), references=()):
    schema = json.dumps({"type": "record", "name": name, "fields": fields})
    told = connection.ask("ChangeSchemas", 0, method="POST", target=f"/subjects/{subject}/versions",
                          body=json.dumps({"schema": schema, "references": references}))
    return json.loads(told["body"])["id"]


def join_streams(connection, epoch, source):
    return connection.ask(
        "StreamsGroupHeartbeat", 0, group_id="own-streams", member_id=f"m{epoch}", process_id="p",
        rebalance_timeout_ms=60_000, active_tasks=[], standby_tasks=[], warmup_tasks=[],
        topology={"epoch": epoch, "source_topics": [source], "state_changelog_topics": [],
                  "repartition_source_topics": [], "copartition_groups": []})


def check_texts(site):
    stranger = site.users["stranger"]
    site.run("topic", "create", "dlq_hidden")
    site.run("topic", "create", "own-checked", "--config", "moldau.schema.value=full",
             "--config", "moldau.schema.subject=record")
    register(stranger, "own-value", "Money")
    site.admin.ask("ChangeSchemas", 0, method="POST", target="/moldau/skip-ids")
    pay = register(site.admin, "pay-value", "HiddenType", [{"name": "sum", "type": "Money"}],
                   [{"name": "Money", "subject": "own-value", "version": 1}])
    named = register(site.admin, "Named", "Named", [{"name": "hidden_field", "type": "long"}])
    expect("hidden-source" in str(join_streams(site.admin, 1, "hidden-source")), "no such status")

    def produce(schema):
        return stranger.ask("Produce", 9, acks=-1, name="own-checked",
                            records=batch(struct.pack(">bi", 0, schema)))

    # What is hidden, a sign of the right refusal, and the response.
    texts = [
        (str(pay), "refers to", stranger.ask("ChangeSchemas", 0, method="DELETE",
                                             target="/subjects/own-value")),
        ("HiddenType", "no version", produce(pay)),
        ("hidden_field", "does not fit", produce(named)),
        ("dlq_hidden", "collides", stranger.ask("CreateTopics", 7, name="dlq.hidden", configs=[],
                                                assignments=[])),
        ("hidden-source", "is behind", join_streams(stranger, 0, "own-checked")),
        ("CONTROLLER", "authorization failed", stranger.ask(
            "IncrementalAlterConfigs", 1, resource_type=BROKER, resource_name="1",
            name="listener.security.protocol.map", value="SASL:SASL_PLAINTEXT"))]
    wrong = [told for hidden, sign, told in texts if hidden in str(told) or sign not in str(told)]
    expect(not wrong, f"{len(wrong)} responses tell too much, or something else: {wrong}")


@guards("access", "residency")
def test_the_node_copies_and_tells_only_what_the_caller_may_read(place):
    site = Site(place)
    for check in (check_dead_letters, check_carried_orders, check_other_copies, check_texts):
        check(site)
    site.node.stop()
