"""How a cluster takes cuts."""

import concurrent.futures
import json
import subprocess

from tests.cluster.cut_wire import Transactions, take_cut
from tests.lib.harness import MOLDAU, Cluster, CommandError, expect, guards

SINGLE = {"default.replication.factor": 1, "min.insync.replicas": 1,
          "offsets.topic.replication.factor": 1, "transaction.state.log.num.partitions": 4,
          "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
NODES = ["broker,controller", "broker"]


def next_cut(cluster, node, pattern, known=0):
    return cluster.wait("a cut is taken", lambda: take_cut(node, pattern, known))


@guards("restore")
def test_two_takers_get_whole_transactions_under_load(folder):
    with Cluster(folder, NODES, SINGLE) as cluster:
        cluster.create_topic("t", 4)

        def take_many(node):
            found, stamp = set(), 0
            while len(found) < 25:
                cut = next_cut(cluster, node, "t", stamp)
                found.add(tuple(cut["topics"]["t"]["ends"]))
                stamp = cut["stamp"]
            return found

        # Each transaction writes one record to each partition.
        with subprocess.Popen([MOLDAU, "bench", "txn", "-t", "t", "-n", "4", "-s", "1", "--clients",
                               "4", "--seconds", "600", "-b", cluster.bootstrap]) as load:
            try:
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    cuts = set().union(*pool.map(take_many, cluster))
            finally:
                load.kill()
        read = cluster.run("consume", "t", "--from", "beginning", "--exit", "--json",
                           "--isolation", "read_uncommitted").stdout
        offsets = [[], [], [], []]
        for record in map(json.loads, read.splitlines()):
            offsets[record["partition"]].append(record["offset"])
        for ends in cuts:
            markers = {end - sum(offset < end for offset in offsets[index])
                       for index, end in enumerate(ends)}
            expect(len(markers) == 1, f"below {ends} the partitions have {markers} markers")


@guards("restore")
def test_a_half_marked_transaction_holds_back_only_the_cuts_of_its_topics(folder):
    with Cluster(folder, NODES, SINGLE) as cluster:
        first, second = cluster
        second.stop()
        for topic in ("near", "input", "other"):
            cluster.create_topic(topic, 1)
        job = Transactions(cluster, "job")
        job.send("near", "a")
        job.send_offset("g", "input", 0)
        cluster.start()
        cluster.create_topic("far", 1, "--replication-factor", 2,
                             "--config", "min.insync.replicas=2")
        job.send("far", "a")
        second.stop()
        job.end()
        for coordinator in ("the first", "one that has loaded it"):
            cut = next_cut(cluster, first, "near|input")
            expect(cut["topics"]["near"]["commit_ends"][0] >= 2, f"{coordinator}: {cut}")
            expect(cut["groups"][0]["offsets"][0]["transactional"], cut)
            try:
                expect(False, f"{coordinator} gave {take_cut(first, 'near|far')}")
            except CommandError:
                first.stop()
                cluster.start(first)
        cluster.start()
        topics = next_cut(cluster, second, ".*")["topics"]
        expect(topics["far"]["commit_ends"][0] >= 2, topics)
        expect(topics["near"]["tie"] == topics["far"]["tie"] == topics["input"]["tie"] >= 0, topics)
        expect(topics["other"]["tie"] == -1, topics)


@guards("access")
def test_a_cut_has_only_what_the_asker_may_see_and_comes_only_after_a_commit(folder):
    with Cluster(folder, 1, SINGLE | {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"}) as cluster:
        job = Transactions(cluster, "job")
        for topic in ("open", "secret", "other"):
            cluster.create_topic(topic, 1)
            job.send_offset("seen", topic, 0)
            job.send_offset("hidden", topic, 0)
        job.end()
        cluster.run("acl", "allow", "ann", "read", "topic:secret")
        cluster.run("acl", "allow", "ann", "read", "group:hidden")
        cut = next_cut(cluster, cluster[1], "open|secret")
        expect(list(cut["topics"]) == ["open"], cut)
        expect([(each["group_id"], len(each["offsets"])) for each in cut["groups"]]
               == [("seen", 1)], cut)
        job.send("other", "a")
        job.end()
        expect(take_cut(cluster[1], "open|secret", cut["stamp"]) is None, "a cut without need")
        job.send("open", "a")
        job.end()
        newer = next_cut(cluster, cluster[1], "open|secret", cut["stamp"])
        expect(newer["topics"]["open"]["ends"] == [2], newer)
