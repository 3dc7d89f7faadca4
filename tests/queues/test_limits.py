"""ACLs, quotas and limits of share groups, as clients meet them."""

import contextlib

from tests.lib.balancers import log_in_to_controllers
from tests.lib.harness import Cluster, expect, guards
from tests.queues.workers import COMMANDS, SETTINGS, Worker, produce, set_group, wait_until_finished


def take(cluster, *options, status=0):
    return cluster.run("consume", "jobs", "--share-group", "workers", *options, status=status)


@guards("access")
def test_a_member_needs_read_on_its_group_and_its_topic(folder):
    acls = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"}
    with Cluster(folder, 1, SETTINGS | acls, start=False) as cluster:
        log_in_to_controllers(cluster)
        cluster.format()
        cluster.start()
        cluster.create_topic("jobs", 1)
        set_group(cluster, "workers")
        produce(cluster, "jobs", ["secret accept"])
        for resource, error in (("group:workers", "GROUP"), ("topic:jobs", "TOPIC")):
            cluster.run("acl", "allow", "ANONYMOUS", "describe", resource)
            refused = take(cluster, "-n", 1, status=1)
            expect(f"{error}_AUTHORIZATION_FAILED" in refused.stderr, refused.stderr)
            # franz-go takes a partition's error for a move to broker 0, and reports nothing.
            for client in COMMANDS.keys() - ({"go"} if error == "TOPIC" else set()):
                with Worker(folder, client, cluster.bootstrap, "workers", "jobs") as worker:
                    cluster.wait(f"{client} is refused", lambda worker=worker:
                                 "authoriz" in worker.log.read_text().lower())
                    expect("worker got" not in worker.log.read_text(), f"{client} got a record")
            cluster.run("acl", "allow", "ANONYMOUS", "read", resource)
        expect(take(cluster, "-n", 1).stdout == "secret accept\n", "the record is gone")
        said = cluster.run("group", "delete", "workers", status=1).stderr
        expect("GROUP_AUTHORIZATION_FAILED" in said, said)


def test_the_quota_for_fetches_holds_members_back(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        cluster.create_topic("jobs", 1)
        set_group(cluster, "workers")
        produce(cluster, "jobs", (f"n{number} accept {'x' * 1000}" for number in range(1500)))
        cluster.run("quota", "set", "--client", "java", "consume=100KiB")
        with Worker(folder, "java", cluster.bootstrap, "workers", "jobs"):
            wait_until_finished(cluster, "workers")
        expect(cluster[1].metric('moldau_throttled_requests_total{api="ShareFetch"}') > 0,
               "no fetch was throttled")


def test_the_size_of_a_group(folder):
    with (Cluster(folder, 1, SETTINGS | {"group.share.max.size": 2}) as cluster,
          contextlib.ExitStack() as running):
        cluster.create_topic("jobs", 1)
        set_group(cluster, "workers")
        for client in "python", "go":
            running.enter_context(Worker(folder, client, cluster.bootstrap, "workers", "jobs"))
        produce(cluster, "jobs", ["first accept"])
        cluster.wait("the group exists", lambda: cluster.query("group", "list"))
        cluster.wait("two members", lambda: len(
            cluster.query("group", "describe", "workers")[0]["members"]) == 2)
        said = take(cluster, status=1).stderr
        expect("GROUP_MAX_SIZE_REACHED" in said, said)
        wait_until_finished(cluster, "workers")
