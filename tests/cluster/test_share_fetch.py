"""ShareFetch and ShareAcknowledge on the wire: locks, sessions, crashes, one address, letters."""

import concurrent.futures
import shutil

from tests.cluster.share_wire import (
    ACCEPT, FAST, INVALID_RECORD_STATE, INVALID_SESSION_EPOCH, NOT_LEADER, POLICY_VIOLATION,
    REJECT, RELEASE, RENEW, SESSION_LIMIT_REACHED, SESSION_NOT_FOUND, Member, Queue, batches_in,
    port_of,
)
from tests.lib.balancers import Edge, add_listener
from tests.lib.batches import batch
from tests.lib.harness import Cluster, expect, guards
from tests.lib.messages import ask


def same(found, expected):
    expect(found == expected, f"{found} instead of {expected}")


def members(queue, node, *names):
    return [Member(queue, port_of(node), name) for name in names]


def check_locks(cluster):
    queue = Queue(cluster, "locks")
    ann, bob = members(queue, cluster[1], "ann", "bob")
    for _ in range(3):
        queue.produce(10)
    same(ann.fetch(5), [(0, 9, 1)])
    same(bob.fetch(12, strict=True), [(10, 21, 1)])
    same(batches_in(bob.entries[0]["records"]), [10, 20])
    same(bob.acknowledge([(9, 10, ACCEPT)]), INVALID_RECORD_STATE)
    # franz-go would go to broker 0, the field's default, and get no record again.
    same(bob.entries[0]["current_leader"]["leader_id"], -1)
    same(bob.acknowledge([(10, 10, ACCEPT)], epoch=7), INVALID_SESSION_EPOCH)
    same(ann.fetch(acks=[(0, 3, ACCEPT), (4, 5, RELEASE), (6, 9, REJECT)]),
         [(4, 5, 2), (22, 29, 1)])
    same(batches_in(ann.entries[0]["records"]), [0, 20])
    same(queue.start_offset(), 4)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(ann.fetch, acks=[(4, 5, ACCEPT), (22, 29, ACCEPT)])
        bob.hang_up()
        same(waiting.result(), [(10, 21, 2)])
    same(bob.acknowledge([(10, 10, ACCEPT)], epoch=2), SESSION_NOT_FOUND)
    queue.set("share.record.lock.duration.ms=1000")
    same(ann.acknowledge([(10, 12, RENEW)], is_renew_ack=True), 0)
    queue.set("share.record.lock.duration.ms=30000")  # Only the renewed locks shall expire.
    same(bob.fetch(), [(10, 12, 3)])
    same(bob.acknowledge([(10, 12, ACCEPT)], epoch=-1), 0)
    same(ann.acknowledge([(13, 21, ACCEPT)], epoch=-1), 0)
    same(queue.start_offset(), 30)
    return queue


def check_admin_changes(queue):
    """The leader still has the state of before each change."""
    ann, = members(queue, queue.cluster[1], "ann")
    altered = queue.coordinate("AlterShareGroupOffsets", 0, topic_name=queue.name,
                               partition_index=0, start_offset=25)
    same(altered["responses"][0]["partitions"][0]["error_code"], 0)
    same(ann.fetch(), [(25, 29, 1)])
    same(ann.acknowledge([(25, 29, ACCEPT)], epoch=-1), 0)
    queue.cluster.run("group", "delete", queue.name)
    queue.set("share.auto.offset.reset=earliest")
    queue.initialize()
    same(ann.fetch(1), [(0, 9, 1)])
    ask(queue.cluster[1], "DeleteRecords", 2, name=queue.name, partition_index=0, offset=15)
    same(ann.fetch(1, acks=[(0, 9, RELEASE)]), [(15, 19, 1)])
    ann.hang_up()


def reset(queue):
    queue.cluster.run("group", "reset", queue.name, "--share", "--topic", queue.name, "--to",
                      "beginning", "--execute")


def make_anew(queue):
    """Each such group has the same state epoch."""
    queue.cluster.run("group", "delete", queue.name)
    reset(queue)


def check_a_group_that_is_made_anew(cluster):
    queue = Queue(cluster, "anew")
    queue.produce(10)
    ann, = members(queue, cluster[1], "ann")
    for _ in range(2):
        make_anew(queue)
        same(ann.fetch(), [(0, 9, 1)])
        same(ann.acknowledge([(1, 9, ACCEPT)], epoch=-1), 0)


def check_transactions(cluster):
    queue = Queue(cluster, "committed", 1, "share.isolation.level=read_committed")
    node = cluster[1]
    ask(node, "FindCoordinator", 3, key="t", key_type=1)
    for committed in False, True:
        producer = cluster.wait("a producer id", lambda: (
            made := ask(node, "InitProducerId", 2, transactional_id="t")) and made[
                "error_code"] == 0 and made)
        ids = {"transactional_id": "t", "producer_id": producer["producer_id"],
               "producer_epoch": producer["producer_epoch"]}
        ask(node, "AddPartitionsToTxn", 3, name=queue.name, partitions=[0],
            **{f"v3_and_below_{key}": value for key, value in ids.items()})
        records = batch(b"a", b"b", producer=(ids["producer_id"], ids["producer_epoch"], 0),
                        transactional=True)
        ask(node, "Produce", 9, transactional_id="t", acks=-1, name=queue.name, index=0,
            records=records)
        same(ask(node, "EndTxn", 3, committed=committed, **ids)["error_code"], 0)
    ann, = members(queue, node, "ann")
    same(ann.fetch(), [(3, 4, 1)])
    same(batches_in(ann.entries[0]["records"]), [3])
    same(ann.acknowledge([(3, 4, ACCEPT)], epoch=-1), 0)
    cluster.wait("the last marker is passed",
                 lambda: not ann.fetch(wait=0) and queue.start_offset() == 6)
    ann.hang_up()


def check_last_deliveries(cluster):
    queue = Queue(cluster, "last", 2, "share.delivery.count.limit=2")
    ann, = members(queue, cluster[1], "ann")
    for partition in range(2):
        queue.produce(2, partition)
        same(fetch_until_records(cluster, ann), {partition: [(0, 1, 1)]})
    same(ann.acknowledge({partition: [(0, 1, RELEASE)] for partition in range(2)}), 0)
    same(sorted(list(ann.fetch_all().items()) for _ in range(4)),
         [[(partition, [(offset, offset, 2)])] for partition in range(2) for offset in range(2)])
    ann.hang_up()


def check_starts_and_limits(cluster):
    queue = Queue(cluster, "starts", 4)
    queue.set("share.auto.offset.reset=latest")
    queue.produce(3)
    ann, *others = members(queue, cluster[1], "ann", "b", "c", "d")
    same(ann.fetch_all(wait=0), {})
    # Such a fetch waits only half a second for the states to load.
    cluster.wait("each partition has its start", lambda: queue.start_offset() >= 0 and cluster.run(
        "group", "describe", "starts").stdout.count("starts ") == 5)
    same(queue.start_offset(), 3)
    # As in Kafka a partition that has never had a record has no start offset. Our commands know it.
    same(queue.start_offset(1), -1)
    for partition in range(4):
        queue.produce(3, partition, size=10_000)
    same(sum(last - first + 1 for ranges in ann.fetch_all(7, strict=True).values()
             for first, last, _ in ranges), 7)
    same(len(ann.fetch_all(max_bytes=1)), 1)
    for other in others:
        other.fetch(0, wait=0)
    same([other.response["error_code"] for other in others], [0, 0, SESSION_LIMIT_REACHED])
    for member in ann, *others:
        member.hang_up()
    cluster.wait("the sessions end", lambda: cluster[1].metric("moldau_share_sessions") == 0)
    queue = Queue(cluster, "recent", 1, "share.auto.offset.reset=by_duration:PT1H")
    queue.produce(2, age=7_200_000)
    queue.produce(2)
    same(members(queue, cluster[1], "ann")[0].fetch(), [(2, 3, 1)])


@guards("queue")
def test_one_node(folder):
    with Cluster(folder, 1, FAST | {"group.share.max.share.sessions": 3}) as cluster:
        check_admin_changes(check_locks(cluster))
        check_a_group_that_is_made_anew(cluster)
        check_transactions(cluster)
        check_last_deliveries(cluster)
        check_starts_and_limits(cluster)
        cluster[1].stop()


def fetch_until_records(cluster, member, **given):
    return cluster.wait("records come", lambda: member.fetch_all(wait=500, **given))


@guards("queue")
def test_a_reset_after_changes_of_leader(folder):
    with Cluster(folder, 3, FAST) as cluster:
        queue = Queue(cluster, "work")
        queue.produce(10)
        for _ in range(2):
            cluster.leader("work").stop()
            ann, = members(queue, cluster.leader("work"), "ann")
            same(fetch_until_records(cluster, ann), {0: [(0, 9, 1)]})
            same(ann.acknowledge([(0, 9, ACCEPT)], epoch=-1), 0)
            cluster.start()
            cluster.wait_for_full_isr("work")
            reset(queue)


@guards("queue")
def test_a_state_that_stays_loaded_follows_the_admin(folder):
    with Cluster(folder, 1, FAST) as cluster:
        node = cluster[1]
        idle, anew, late = (Queue(cluster, name) for name in ("idle", "anew", "late"))
        gone = Queue(cluster, "gone", 1, "errors.deadletterqueue.topic.name=dlq.gone")
        make_anew(late)
        member = {queue: members(queue, node, "ann")[0] for queue in (idle, anew, late, gone)}
        make_anew(anew)
        anew.set("share.record.lock.duration.ms=8000")
        for queue, ann in member.items():
            queue.produce(10)
            same(ann.fetch(), [(0, 9, 1)])
        same(member[idle].acknowledge([(0, 9, ACCEPT)]), 0)
        same(member[anew].acknowledge([(0, 8, ACCEPT)]), 0)
        same(member[gone].acknowledge([(0, 9, REJECT)], epoch=-1), 0)
        make_anew(anew)  # The lock of offset 9 expires in the new group's time.
        make_anew(late)
        reset(idle)
        cluster.wait("the letters wait", lambda: node.metric("moldau_share_dead_letters_waiting"))
        cluster.run("group", "delete", "gone")
        same(fetch_until_records(cluster, member[idle]), {0: [(0, 9, 1)]})
        expect(member[late].acknowledge([(0, 9, ACCEPT)]) != 0, "the new group has accepted them")
        same([anew.start_offset(), late.start_offset()], [0, 0])
        cluster.wait("the deleted group's letters are no finding", lambda: (
            "dead-letters" not in cluster.run("check", "--json", status=None).stdout))


@guards("queue")
def test_letters_stay_due_when_the_level_falls(folder):
    with Cluster(folder, 1, FAST) as cluster:
        queue = Queue(cluster, "work", 1, "errors.deadletterqueue.topic.name=dlq.work")
        queue.produce(2)
        ann, = members(queue, cluster[1], "ann")
        same(ann.fetch(), [(0, 1, 1)])
        same(ann.acknowledge([(0, 1, REJECT)]), 0)
        cluster.run("cluster", "features", "downgrade", "share.version=1")
        cluster.create_topic("dlq.work", 1, "--config", "errors.deadletterqueue.group.enable=true")
        cluster.wait("the records are archived", lambda: queue.start_offset() == 2)
        same(len(queue.letters("dlq.work")), 2)


@guards("queue")
def test_one_address_and_a_killed_leader(folder):
    cluster = Cluster(folder, 3, FAST)
    ports = add_listener(cluster, "ANY", settings={"moldau.routing": "any"})
    with cluster:
        queue = Queue(cluster, "work", 3)
        leader = cluster.leader("work")
        entry = next(node for node in cluster if node is not leader)
        direct, = members(queue, entry, "direct")
        direct.fetch(wait=0)
        same((direct.entries[0]["error_code"], direct.entries[0]["current_leader"]["leader_id"]),
             (NOT_LEADER, leader.id))
        direct.hang_up()
        ann, bob = (Member(queue, ports[entry.id], name) for name in ("ann", "bob"))
        for partition in range(3):
            queue.produce(10, partition)
            same(ann.fetch_all(), {partition: [(0, 9, 1)]})
        same(ann.acknowledge({0: [(0, 1, ACCEPT)]}, epoch=9), INVALID_SESSION_EPOCH)
        same(ann.acknowledge({n: [(0, 1, ACCEPT), (5, 9, ACCEPT)] for n in range(3)}), 0)
        ann.hang_up()
        cluster.wait("the leaders close the sessions", lambda: all(
            node.metric("moldau_share_sessions") == 0 for node in cluster))
        taken = {}
        while len(taken) < 3:
            got = fetch_until_records(cluster, bob, records=1, strict=True)
            (partition, [(first, last, count)]), = got.items()
            same((last, count), (first, 2))
            taken.setdefault(partition, first)
        same(bob.acknowledge({0: [(2, 2, REJECT)]}), 0)
        leader.kill()
        taken = []
        while len(taken) < 2:
            for first, last, _ in fetch_until_records(cluster, bob).get(0, ()):
                taken += range(first, last + 1)
        same(taken, [3, 4])
        same(bob.acknowledge([(3, 4, ACCEPT)], epoch=-1), 0)
        same(queue.start_offset(), 10)


@guards("access", "residency")
def test_a_fetch_that_waits_obeys_a_new_rule(folder):
    settings = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "allow.everyone.if.no.acl.found": "true", "broker.rack": "eu/a", "moldau.cores": 1}
    with (concurrent.futures.ThreadPoolExecutor() as pool,
          Cluster(folder, 1, FAST | settings) as cluster):
        node = cluster[1]

        def fetch(topic, offset, wait=0):
            return ask(node, "Fetch", 12, replica_id=-1, topic=topic, partition=0, min_bytes=1,
                       max_wait_ms=wait, session_id=0, session_epoch=-1, forgotten_topics_data=[],
                       fetch_offset=offset, current_leader_epoch=-1, last_fetched_epoch=-1,
                       )["responses"][0]["partitions"][0]

        def check(topic, *rule):
            queue = Queue(cluster, topic)
            cluster.run("config", "set", "topic", topic, "moldau.residency=eu")
            queue.produce(1)
            ann, = members(queue, node, "ann")
            fetch_until_records(cluster, ann)
            plain = pool.submit(fetch, topic, 1, 60_000)
            shared = pool.submit(ann.fetch, wait=60_000)
            cluster.wait("both wait", lambda: node.metric('moldau_requests_parked{loop="0"}') >= 2)
            cluster.run(*rule)
            error = cluster.wait("the rule holds", lambda: fetch(topic, 0)["error_code"])
            queue.produce(1)
            same((plain.result()["error_code"], bool(plain.result()["records"]), shared.result()),
                 (error, False, []))

        check("closed", "acl", "allow", "ANONYMOUS", "write,describe-configs", "topic:closed")
        check("local", "config", "set", "broker", "all",
              "moldau.residency.principals=User:ANONYMOUS=us")


@guards("residency")
def test_no_record_is_acquired_through_a_broker_of_another_region(folder):
    cluster = Cluster(folder, ["broker,controller", "broker"], FAST | {
        "offsets.topic.replication.factor": 1, "min.insync.replicas": 1,
        "share.coordinator.state.topic.replication.factor": 1,
        "share.coordinator.state.topic.min.isr": 1})
    cluster[1].settings["broker.rack"], cluster[2].settings["broker.rack"] = "eu/a", "us/a"
    ports = add_listener(cluster, "ANY", settings={"moldau.routing": "any"})
    with cluster:
        cluster.create_topic("work", 1, "-r", 1, "--config", "moldau.residency=eu")
        queue = Queue(cluster, "work", is_new=False)
        queue.produce(3)
        abroad = Member(queue, ports[2], "abroad")
        same(abroad.fetch(), [])
        entry = abroad.entries[0]
        expect(entry["error_code"] == POLICY_VIOLATION and not entry["records"], entry)
        expect("broker 2" in entry["error_message"], entry)
        # A delivery count of 1 shows that the refused fetch has locked nothing.
        same(fetch_until_records(cluster, Member(queue, ports[1], "home")), {0: [(0, 2, 1)]})


@guards("queue")
def test_dead_letters_wait_for_their_topic_across_a_crash(folder):
    with Cluster(folder, 1, FAST | {"broker.rack": "eu/1"}) as cluster:
        node = cluster[1]
        queue = Queue(cluster, "work", 1, "errors.deadletterqueue.topic.name=dlq.work",
                      "errors.deadletterqueue.copy.record.enable=true",
                      "share.delivery.count.limit=2")
        cluster.run("config", "set", "topic", "work", "moldau.residency=eu")
        queue.produce(4, size=600)
        ann, = members(queue, node, "ann")
        same(ann.fetch(), [(0, 3, 1)])
        same(ann.fetch(acks=[(0, 1, REJECT), (2, 2, ACCEPT), (3, 3, RELEASE)]), [(3, 3, 2)])
        same(ann.acknowledge([(3, 3, RELEASE)]), 0)
        node.kill()
        ann.hang_up()
        cluster.start()
        same(ann.fetch(wait=0), [])

        def is_told(cause):
            cluster.wait(f"the check names {cause}",
                         lambda: cause in cluster.run("check", status=None).stdout)
            same(node.metric("moldau_share_dead_letters_waiting"), 3)

        is_told("dlq.work does not exist")
        cluster.create_topic("dlq.work", 1, "--config", "max.message.bytes=1200")
        is_told("lacks errors.deadletterqueue.group.enable")
        cluster.run("config", "set", "topic", "dlq.work",
                    "errors.deadletterqueue.group.enable=true")
        is_told("moldau.residency=eu")
        same(queue.start_offset(), 0)
        cluster.run("config", "set", "topic", "dlq.work", "moldau.residency=eu")
        cluster.wait("the records are archived", lambda: queue.start_offset() == 4)
        rejected, exceeded = ("Offset rejected by client.",
                              "Offset delivery count exceeded the threshold.")
        same(queue.letters("dlq.work"), [
            ["v" * 600, "work", "0", offset, "work", count, message] for offset, count, message in
            [("0", "1", rejected), ("1", "1", rejected), ("3", "2", exceeded)]])
        expect("dead-letters" not in cluster.run("check", "--json", status=None).stdout, "stays")


@guards("queue")
def test_dead_letters_go_to_a_new_topic_on_other_brokers(folder):
    with Cluster(folder, 3, FAST) as cluster:
        cluster.run("config", "set", "broker", "all",
                    "errors.deadletterqueue.auto.create.topics.enable=true",
                    "errors.deadletterqueue.topic.name.prefix=dead-")
        queue = Queue(cluster, "work", 3, "errors.deadletterqueue.topic.name=dead-work")
        for partition in range(3):
            queue.produce(2, partition)
            ann, = members(queue, cluster.leader("work", partition), "ann")
            same(fetch_until_records(cluster, ann), {partition: [(0, 1, 1)]})
            same(ann.acknowledge({partition: [(0, 1, REJECT)]}, epoch=-1), 0)
            cluster.wait("they are archived", lambda n=partition: queue.start_offset(n) == 2)
        same([letter[:4] for letter in queue.letters("dead-work")],
             [[None, "work", partition, offset] for partition in "012" for offset in "01"])


@guards("queue")
def test_an_unclean_leader_delivers_the_offsets_that_it_gives_again(folder):
    with Cluster(folder, ["broker,controller"] * 3 + ["broker"] * 2, FAST) as cluster:
        first, second = cluster[4], cluster[5]
        for node in first, second:  # so that the coordinators' topics lie elsewhere
            node.stop()
        Queue(cluster, "other")
        cluster.start()
        ask(first, "CreateTopics", 7, name="work", num_partitions=-1, replication_factor=-1,
            assignments=[{"broker_ids": [4, 5]}], configs=[
                {"name": "min.insync.replicas", "value": "1"},
                {"name": "unclean.leader.election.enable", "value": "true"}])
        cluster.wait_for_full_isr("work")
        first.stop()  # so that the state is of a later leader epoch than 0
        cluster.start()
        cluster.wait_for_full_isr("work")
        queue = Queue(cluster, "work", is_new=False)
        queue.produce(5)
        second.stop()
        queue.produce(5)
        ann, bob = Member(queue, port_of(first), "ann"), Member(queue, port_of(second), "bob")
        same(fetch_until_records(cluster, ann), {0: [(0, 9, 1)]})
        same(ann.acknowledge([(0, 9, ACCEPT)]), 0)
        first.kill()
        cluster.start(second)
        queue.produce(20)
        same(fetch_until_records(cluster, bob), {0: [(5, 24, 1)]})


@guards("older-copy")
def test_a_leader_on_an_older_copy_takes_back_no_acknowledgement(folder):
    roles = ["broker,controller"] * 3 + ["broker"] * 2
    with Cluster(folder, roles, FAST, start=False) as cluster:
        first, second = cluster[4], cluster[5]
        data, backup = first.data / "data", folder / "backup"
        first.settings |= {"log.dirs": data, "metadata.log.dir": first.data / "meta"}
        cluster.format()
        cluster.start(cluster[1], cluster[2], cluster[3])
        Queue(cluster, "other")  # so that the coordinators' topics lie elsewhere
        cluster.start()
        ask(first, "CreateTopics", 7, name="work", num_partitions=-1, replication_factor=-1,
            assignments=[{"broker_ids": [4, 5]}],
            configs=[{"name": "min.insync.replicas", "value": "2"}])
        cluster.wait_for_full_isr("work")
        queue = Queue(cluster, "work", is_new=False)
        queue.produce(5)
        first.pause()
        shutil.copytree(data, backup)
        first.resume()
        cluster.wait_for_full_isr("work")
        queue.produce(5)
        ann = Member(queue, port_of(cluster.leader("work")), "ann")
        same(fetch_until_records(cluster, ann), {0: [(0, 9, 1)]})
        same(ann.acknowledge([(0, 9, ACCEPT)]), 0)
        second.stop()
        first.kill()
        shutil.rmtree(data)
        backup.rename(data)
        cluster.start(first)
        same(cluster.leader("work"), first)
        same(Member(queue, port_of(first), "bob").fetch_all(wait=2000), {})
        cluster.start(second)
        cluster.wait_for_full_isr("work")
        queue.produce(1)
        carl = Member(queue, port_of(cluster.leader("work")), "carl")
        same(fetch_until_records(cluster, carl), {0: [(10, 10, 1)]})


@guards("queue")
def test_an_edge_a_large_batch_and_a_quota(folder):
    cluster = Cluster(folder, 1, FAST | {"message.max.bytes": 10_000_000})
    ports = add_listener(cluster, "EDGES", settings={"moldau.edge.principals": "User:ANONYMOUS"})
    with cluster, Edge(folder, ports.values()).start() as edge:
        queue = Queue(cluster, "work")
        cluster.run("produce", "work", "--batch-bytes", 8_000_000, text="v" * 900_000 + "\n")
        ann, bob = (Member(queue, edge.port, name) for name in ("ann", "bob"))
        same(ann.fetch(max_bytes=1000), [(0, 0, 1)])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(bob.fetch)
            ann.hang_up()
            same(waiting.result(), [(0, 0, 2)])
            same(bob.acknowledge([(0, 0, ACCEPT)]), 0)
            queue.produce(1, size=100)
            waiting = pool.submit(bob.fetch, min_bytes=5000)
            queue.produce(100, size=100)
            same(waiting.result(), [(1, 101, 1)])
        same(bob.acknowledge([(1, 101, ACCEPT)]), 0)
        cluster.run("quota", "set", "--client", "test", "consume=1000")
        for _ in range(2):
            queue.produce(10, size=800)
        same(bob.fetch(), [(102, 111, 1)])
        same(bob.fetch(acks=[(102, 111, ACCEPT)]), [])
        expect(bob.response["throttle_time_ms"] > 0, bob.response)
        same(queue.start_offset(), 112)
        cluster.run("quota", "remove", "--client", "test")
        same(fetch_until_records(cluster, ann), {0: [(112, 121, 1)]})
        # The leader keeps the session of this connection, and must look at the state all the same.
        queue.coordinate("AlterShareGroupOffsets", 0, topic_name="work", partition_index=0,
                         start_offset=120)
        ann.epoch = 0
        same(ann.fetch(), [(120, 121, 1)])
