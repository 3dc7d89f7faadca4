"""Keys are looked up with `moldau get` and over HTTP."""

import json
import subprocess
import time
import urllib.parse
import urllib.request

from tests.cluster.test_txn_commands import SETTINGS, left_open
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards

LOOKUP = ("--config", "moldau.lookup=true")
COMPACTED = ("--config", "cleanup.policy=compact", "--config", "internal.segment.bytes=4096",
             "--config", "min.cleanable.dirty.ratio=0.01")
QUICK_CLEANER = {"log.cleaner.backoff.ms": 100}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "allow.everyone.if.no.acl.found": "true"}


def put(cluster, topic, *records):
    """Each record is a key, a value and, if given, a timestamp."""
    lines = [json.dumps(dict(zip(("key", "value", "timestamp"), each, strict=False)))
             for each in records]
    cluster.run("produce", topic, "--json-lines", "--batch-bytes", 2000,
                text="\n".join(lines) + "\n")


def get(cluster, *words, status=0):
    done = cluster.run("get", *words, status=status)
    return done.stdout if status == 0 else done.stderr


def page(topic, key, **query):
    return (f"/v1/topics/{topic}/keys/{urllib.parse.quote(key, safe='')}?"
            f"{urllib.parse.urlencode(query)}")


def wait_for_compaction(cluster, topic):
    cluster.wait("compaction has run", lambda: f"/{topic}-0 up to offset" in
                 cluster.leader(topic).log.read_text())


@guards("deposed-leader")
def test_every_node_has_each_acknowledged_value_also_after_a_failover(folder):
    with Cluster(folder) as cluster:
        cluster.create_topic("users", 3, "--config", "internal.segment.bytes=8192")
        put(cluster, "users", *((f"user-{n % 500}", f"old-{n}") for n in range(3000)))
        expect("moldau.lookup=true" in get(cluster, "users", "a", status=1), "no remedy is named")
        expect(cluster[1].get(page("users", "a"))[0] == 409, "a topic without an index")
        cluster.run("config", "set", "topic", "users", "moldau.lookup=true")
        cluster.wait("all leaders have heard of it", lambda: get(cluster, "users", "user-0"))
        expect(get(cluster, "users", "user-0", "user-499") == "old-2500\nold-2999\n", "old records")
        for number in range(6):
            put(cluster, "users", ("a/b c", f"new-{number}"))
            said = cluster[1 + number % 3].get(page("users", "a/b c"))
            expect(said == (200, f"new-{number}"), said)
        # librdkafka's partitioner is not Java's, so some of these keys are in two partitions now.
        subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", "users", "-K:",
                        "-H", "by=kcat"],
                       input="".join(f"user-{n}:kcat-{n}\n" for n in range(20)), text=True,
                       check=True, timeout=WAIT_SECONDS_MAX)
        put(cluster, "users", ("user-20", None))
        keys = [f"user-{n}" for n in range(500) if n != 20]
        wanted = [f"kcat-{n}" if n < 20 else f"old-{2500 + n}" for n in range(500) if n != 20]
        record = json.loads(get(cluster, "users", "user-3", "--json"))
        expect(record["headers"] == [{"name": "by", "value": "kcat"}] and record["offset"] > 0,
               record)
        expect("was deleted" in get(cluster, "users", "user-20", status=1), "a tombstone")
        expect("is not in topic" in get(cluster, "users", "user-1", "nobody", status=1), "absent")
        expect("did you mean" in get(cluster, "user", "a", status=1), "no similar topic")
        for path, status in ((page("users", "user-20"), 404), (page("users", "nobody"), 404),
                             (page("none", "a"), 404), (page("users", "a", at="noon"), 400)):
            expect(cluster[2].get(path)[0] == status, f"{path}: {cluster[2].get(path)}")

        victim = cluster.leader("users")
        victim.stop()
        expect(get(cluster, "users", *keys).split() == wanted, "after a failover")
        runs = sorted(victim.data.glob("users-*/*.keys"))
        runs[0].write_bytes(b"\xff" * 50 + runs[0].read_bytes()[50:])
        runs[-1].unlink()
        cluster.start()
        cluster.wait_for_full_isr("users")
        for node in cluster:
            if node is not victim:
                node.stop()
                expect(get(cluster, "users", *keys).split() == wanted, f"without node {node.id}")
                cluster.start()
                cluster.wait_for_full_isr("users")
        cluster.run("config", "unset", "topic", "users", "moldau.lookup")
        cluster.wait("the index is gone", lambda: not list(folder.glob("**/users-*/*.keys")))


@guards("access")
def test_only_committed_values_count_and_the_past_ends_at_compaction(folder):
    with Cluster(folder, 1, {**SETTINGS, **QUICK_CLEANER, **AUTHORIZER,
                             "transaction.state.log.replication.factor": 1,
                             "transaction.state.log.min.isr": 1}) as cluster:
        node = cluster[1]
        cluster.create_topic("orders", 1, *LOOKUP)
        cluster.run("produce", "orders", "--transactional-id", "one", "-k", "k", text="first\n")
        expect(get(cluster, "orders", "k") == "first\n", "a commit is not seen at once")
        with left_open(cluster, "slow", "open", "-k", "k"):
            put(cluster, "orders", ("other", "plain"))
            expect(get(cluster, "orders", "k", "other") == "first\nplain\n", "an open transaction")
            cluster.run("txn", "abort", "slow")
        expect(get(cluster, "orders", "k") == "first\n", "an aborted transaction")

        cluster.create_topic("prices", 1, *LOOKUP)
        then = int(time.time() * 1000) - 60_000
        put(cluster, "prices", ("tea", "1", then), ("tea", None, then + 10),
            ("tea", "3", then + 20))
        for at, value in (then, "1\n"), (then + 9, "1\n"), (then + 20, "3\n"):
            expect(get(cluster, "prices", "tea", "--at", f"@{at}") == value, f"as of {at - then}")
        expect("deleted" in get(cluster, "prices", "tea", "--at", f"@{then + 15}", status=1),
               "gone")
        expect(node.get(page("prices", "tea", at=then + 5)) == (200, "1"), "the past over HTTP")
        expect(node.get(page("prices", "tea", at=then - 1))[0] == 404, "before the first record")
        cluster.run("config", "set", "topic", "prices", *COMPACTED[1::2])
        put(cluster, "prices", *((f"filler-{n % 9}", "x" * 100) for n in range(100)))
        wait_for_compaction(cluster, "prices")
        said = get(cluster, "prices", "tea", "--at", f"@{then + 5}", status=1)
        expect("compaction" in said and node.get(page("prices", "tea", at=then))[0] == 410, said)
        expect(get(cluster, "prices", "tea", "--at", f"@{then + 20}") == "3\n", "what is left")
        expect(node.get(page("prices", "none", at="now"))[0] == 404, "the present is not removed")

        cluster.create_topic("trimmed", 1, *LOOKUP)
        put(cluster, "trimmed", ("a", "1", then), ("b", "2", then + 10))
        cluster.run("topic", "trim", "trimmed", "--before", f"@{then + 5}", "--execute")
        expect(node.get(page("trimmed", "a", at=then + 20))[0] == 410, "it had a value then")

        binary = bytes(range(256))
        (folder / "binary").write_bytes(binary)
        cluster.run("produce", "prices", "-k", "\x01é", "--file", folder / "binary")
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http}/v1/topics/prices/keys/%01%C3%A9",
                                    timeout=30) as reply:
            expect(reply.read() == binary and int(reply.headers["Kafka-Offset"]) == 103, "bytes")
        expect(get(cluster, "prices", "--hex", "01c3a9", "--format", "%S") == "256", "--hex")

        cluster.run("acl", "allow", "ANONYMOUS", "describe,write", "topic:prices")
        expect("AUTHORIZATION" in get(cluster, "prices", "tea", status=1), "Read is not needed")
        expect(node.get(page("prices", "tea"))[0] in (401, 403), "Read is not needed over HTTP")
        said = cluster.run("topic", "fork", "prices", "stolen", status=1).stderr
        expect("AUTHORIZATION" in said, said)


@guards("deposed-leader", short=True)
def test_a_leader_that_is_cut_off_gives_no_old_value(folder):
    with Cluster(folder) as cluster:
        cluster.create_topic("users", 1, *LOOKUP)
        put(cluster, "users", ("a", "old"))
        leader = cluster.leader("users")
        expect(leader.get(page("users", "a")) == (200, "old"), "before")
        leader.pause()
        cluster.wait_until_out_of_isr(leader, "users")
        put(cluster, "users", ("a", "new"))
        for node in cluster:
            if node is not leader:
                node.pause()
        leader.resume()
        said = leader.get(page("users", "a"))
        expect(said[0] == 503, said)
