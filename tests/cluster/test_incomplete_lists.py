"""Commands that go by a list which ACLs filter, or which a dead broker leaves incomplete."""

from tests.cluster.test_failed_records import ONE_COORDINATOR
from tests.cluster.test_txn_commands import left_open, values
from tests.lib.harness import Cluster, expect, guards

# The tests' user may do all that it has not denied itself.
OPEN_ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
             "allow.everyone.if.no.acl.found": "true"}


def deny(cluster, resource):
    cluster.run("acl", "deny", "ANONYMOUS", "all", resource)
    name = resource.split(":")[1]
    cluster.wait("the ACL holds", lambda: name in cluster.run("acl", "list").stdout)


def says(cluster, words, *command, status=1):
    done = cluster.run(*command, status=status)
    expect(words in done.stderr if words else not done.stderr, f"{done}")
    expect("patients" not in done.stderr, f"{done}")
    return done.stdout


@guards("access")
def test_what_acls_hide_is_no_finished_job(folder):
    with Cluster(folder, 1, {**OPEN_ACLS, **ONE_COORDINATOR,
                             "share.coordinator.state.topic.num.partitions": 1,
                             "share.coordinator.state.topic.replication.factor": 1,
                             "share.coordinator.state.topic.min.isr": 1}) as cluster:
        reset = ["--to", "beginning", "--execute"]
        for topic in "orders", "patients":
            cluster.create_topic(topic, 1)
            cluster.run("group", "reset", "both", "--topic", topic, *reset)
            cluster.run("group", "reset", "workers", "--share", "--topic", topic, *reset)
            cluster.run("group", "reset", f"of-{len(topic)}", "--topic", topic, *reset)
        says(cluster, "", "topic", "fork", "orders", "first", "--groups", status=0)
        says(cluster, "", "link", "rehearse", "any", "--end", status=0)

        deny(cluster, "topic:patients")
        for group in "both", "workers", "of-8":
            says(cluster, "ACLs hide topics", "group", "reset", group, *reset)
            says(cluster, "ACLs hide topics", "group", "export", group)
            says(cluster, "ACLs hide topics", "group", "describe", group, status=0)
        for command in (["reset", "of-6", *reset], ["export", "of-6"], ["describe", "of-6"],
                        ["reset", "both", "--topic", "orders", *reset], ["list"]):
            says(cluster, "", "group", *command, status=0)
        says(cluster, "", "topic", "list", status=0)
        says(cluster, "may belong to the rehearsal", "link", "rehearse", "any", "--end")

        with left_open(cluster, "secret", "open") as producer:
            deny(cluster, "transactional-id:secret")
            shown = says(cluster, "ACLs hide transactional ids", "txn", "describe")
            expect("(not seen)" in shown and "hangs" not in shown, shown)
            says(cluster, "may not hang", "txn", "abort", "--topic", "orders", "--partition", 0,
                 "--offset", 0)
            cluster.run("acl", "remove", "ANONYMOUS", "all", "transactional-id:secret")
            cluster.wait("the id is seen", lambda: cluster.query("txn", "list"))
            producer.communicate()
        cluster.wait("the transaction is whole", lambda: values(cluster) == ["open"])

        deny(cluster, "group:of-6")
        cluster.run("acl", "allow", "ANONYMOUS", "all", "cluster")
        cluster.run("acl", "deny", "ANONYMOUS", "describe", "cluster")
        cluster.wait("it is hidden", lambda: "of-6" not in cluster.run("group", "list").stdout)
        says(cluster, "ACLs hide groups", "topic", "fork", "orders", "second", "--groups")
        says(cluster, "may have left forks", "link", "rehearse", "any", "--end")


def test_a_list_without_some_coordinators_says_so(folder):
    settings = {**ONE_COORDINATOR, "transaction.state.log.num.partitions": 2,
                "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 2,
                "default.replication.factor": 1, "min.insync.replicas": 1}
    with Cluster(folder, ["broker,controller", "broker"], settings) as cluster:
        cluster.create_topic("orders", 2)
        cluster.run("produce", "orders", "--transactional-id", "load", text="a\n")
        for group in "a", "b":
            cluster.run("group", "reset", group, "--topic", "orders", "--to", "end", "--execute")
        for kind in "group", "txn":
            says(cluster, "", kind, "list", status=0)
        cluster[2].stop()
        cluster.wait("the broker is gone", lambda: cluster.brokers() == {1})
        (left,) = says(cluster, "may leave out groups", "group", "list").splitlines()[1:]
        says(cluster, "may leave out transactions", "txn", "list")
        says(cluster, "may leave out groups", "link", "rehearse", "any", "--end")
        says(cluster, "not seen: the lag", "group", "describe", left.split()[0], status=0)
        says(cluster, "not seen", "topic", "describe", "orders", "--offsets", status=0)
