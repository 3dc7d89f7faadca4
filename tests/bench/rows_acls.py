"""What 10,000 ACLs cost a produce: the same node with them, and without an authorizer, by turns."""

import types

from tests.bench.feature_row import FeatureRow, Target

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
SECONDS, TURNS = 3, 2
# Small batches on many partitions: many decisions for each byte.
LOAD = types.SimpleNamespace(key="acls", load="produce", size=100, partitions=16,
                             options={"--spread": "round-robin", "--batch-bytes": 2048})
COST = "CPU a record with ACLs, by that without an authorizer"


def add_acls(bench, topic):
    """A tenth is about the topic and the client, which is no super user."""
    hosts = [word for n in range(999) for word in ("--host", f"10.0.{n // 256}.{n % 256}")]
    bench.client(["acl", "deny", "ANONYMOUS", "write", f"topic:{topic}", *hosts], 60)
    bench.client(["acl", "allow", "ANONYMOUS", "all", "topic:bench-*"], 60)
    for user in range(9):
        names = [f"topic:bench-{n}{'*' * (n % 2)}" for n in range(500)]
        bench.client(["acl", "allow", f"user-{user}", "read,write", *names], 60)


def measure(bench, row):
    topic = bench.create_topic(LOAD)
    add_acls(bench, topic)
    cpu, records = {"": 0, AUTHORIZER: 0}, {"": 0, AUTHORIZER: 0}
    for authorizer in ("", AUTHORIZER, AUTHORIZER, "") * (1 if bench.chosen.seconds else TURNS):
        bench.broker.stop()
        bench.broker.configure([f"authorizer.class.name={authorizer}"])
        bench.broker.start()
        done = bench.checked_load(LOAD, topic, bench.chosen.seconds or SECONDS)
        cpu[authorizer] += done.costs.broker
        records[authorizer] += done.written
    without, with_acls = (cpu[each] / records[each] * 1e6 for each in cpu)
    bench.add(row, "broker CPU without an authorizer, us a record", without)
    bench.add(row, "broker CPU with ACLs, us a record", with_acls)
    bench.add(row, COST, with_acls / without)


def with_authorizer(nodes):
    for node in nodes:
        node.configure([f"authorizer.class.name={AUTHORIZER}",
                        "allow.everyone.if.no.acl.found=true"])


ROWS = [FeatureRow("acls", "produce with 10,000 ACLs", measure, moldau_alone=True,
                   prepare=with_authorizer, targets=(Target(COST, at_most=1.05, by_kafka=False),))]
