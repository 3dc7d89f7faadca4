"""One record stops no other, for the share consumers of Java and librdkafka."""

import concurrent.futures
import json
import subprocess
import time

from tests.cluster.share_wire import Member, Queue, port_of
from tests.lib.harness import MOLDAU, Cluster, expect, guards
from tests.queues.workers import SETTINGS, Worker, produce, set_group, wait_until_finished

HOUR_MS = 3_600_000
LOCKS = 100


def get_done(cluster, worker, topic, prefix, count):
    names = {f"{prefix}{number}" for number in range(count)}
    produce(cluster, topic, (f"{name}:{name} accept" for name in names), "-K", ":",
            "--batch-bytes", 1000)
    cluster.wait(f"{worker.client} does the jobs {prefix}", lambda: names <= {
        name for event, name, _ in worker.events() if event == "accept"})


def a_marker_comes_alone(cluster, worker, name):
    with subprocess.Popen([MOLDAU, "produce", name, "--transactional-id", name, "-b",
                           cluster.bootstrap], stdin=subprocess.PIPE) as producer:
        producer.stdin.write(b"paid accept\n")
        producer.stdin.flush()
        cluster.wait(f"{name} is paid", lambda: worker.story("paid") == "got 1, accept 1")
    expect(producer.returncode == 0, "the transaction has failed")
    cluster.wait(f"{name} passes the marker", lambda: cluster.query(
        "group", "describe", name)[0]["partitions"][0]["committed"] == 2)


def last_deliveries_are_alone(cluster, worker, name):
    """A worker prints all records of a poll before its verdicts."""
    set_group(cluster, name, share_delivery_count_limit=2)
    produce(cluster, name, (f"twice{number} release,accept" for number in range(5)))
    wait_until_finished(cluster, name)
    cluster.wait("the verdicts", lambda: "accept" in worker.story("twice4"))
    last = [event for event, its, count in worker.events() if count == 2 and "twice" in its]
    expect(last == ["got", "accept"] * 5, f"{name}: {last}")


def waiting_records_hold_up_none(cluster, worker, name):
    set_group(cluster, name, moldau_share_order="key", moldau_share_delay_ms=0,
              moldau_share_backoff_ms=HOUR_MS, moldau_share_backoff_max_ms=HOUR_MS)
    later = time.time_ns() // 1_000_000 + HOUR_MS // 2
    jobs = [{"key": "acme", "value": f"acme{number} release"} for number in range(5 * LOCKS)]
    jobs += [{"value": f"failing{number} release"} for number in range(2 * LOCKS)]
    jobs += [{"value": f"later{number} accept", "timestamp": later + number}
             for number in range(5 * LOCKS)]
    produce(cluster, name, map(json.dumps, jobs), "--json-lines")
    get_done(cluster, worker, name, "other", 3 * LOCKS)
    wanted = {"backoff": 2 * LOCKS + 1, "delay": 5 * LOCKS, "key": 5 * LOCKS - 1}
    cluster.wait(f"{name} says {wanted}", lambda: cluster.query(
        "group", "describe", name)[0]["partitions"][0]["waiting"] == wanted)


def a_slow_record_holds_up_none(folder, cluster, client):
    queue = Queue(cluster, f"slow-{client}", 1, f"share.partition.max.record.locks={LOCKS}",
                  "share.record.lock.duration.ms=60000")
    produce(cluster, queue.name, ["slow accept"])
    slow = Member(queue, port_of(cluster[1]), "slow")
    expect(slow.fetch() == [(0, 0, 1)], "the slow member has no record")
    with Worker(folder, client, cluster.bootstrap, queue.name, queue.name) as worker:
        get_done(cluster, worker, queue.name, "quick", 5 * LOCKS)
        expect(not worker.story("slow"), "the lock has ended first")
    slow.hang_up()


@guards("queue")
def test_no_marker_and_no_slow_failing_or_waiting_record_stops_another(folder):
    def try_client(client):
        cluster.create_topic(client, 1)
        set_group(cluster, client, share_partition_max_record_locks=LOCKS)
        with Worker(folder, client, cluster.bootstrap, client, client) as worker:
            a_marker_comes_alone(cluster, worker, client)
            last_deliveries_are_alone(cluster, worker, client)
            waiting_records_hold_up_none(cluster, worker, client)
        a_slow_record_holds_up_none(folder, cluster, client)

    with Cluster(folder, 1, SETTINGS) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(try_client, ("java", "python")))
        gaps = cluster[1].metric('moldau_share_acknowledgements_total{type="gap"}')
        expect(gaps == 0, f"members had to finish {gaps} offsets without a record")
