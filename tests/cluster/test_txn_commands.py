"""What an operator sees of transactions, and does about them: commands, metrics and `check`."""

import contextlib
import json
import struct
import subprocess

from tests.lib.client import Client
from tests.lib.harness import MOLDAU, Cluster, expect, guards, thorough

SETTINGS = {"transaction.state.log.num.partitions": 3}


def values(cluster, *options, topic="orders", isolation="read_committed"):
    return cluster.run(
        "consume", topic, "--from", "beginning", "--exit", "--isolation", isolation, *options
    ).stdout.split()


def settle(cluster):
    """A commit is confirmed before its markers are written."""
    cluster.wait(
        "all transactions have ended",
        lambda: not any(txn["open_since"] for txn in cluster.query("txn", "list")),
    )


@contextlib.contextmanager
def left_open(cluster, name, value, *options, timeout=600):
    """A producer that has sent a record and waits for more input."""
    with subprocess.Popen(
        [
            MOLDAU,
            "produce",
            "orders",
            "--transactional-id",
            name,
            "--bootstrap",
            cluster.bootstrap,
            "--transaction-timeout",
            str(timeout),
            *options,
        ],
        text=True,
        stdin=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as producer:
        try:
            producer.stdin.write(f"{value}\n")
            producer.stdin.flush()
            cluster.wait(
                "the record is there",
                lambda: value in values(cluster, isolation="read_uncommitted"),
            )
            yield producer
        finally:
            producer.kill()


def samples(cluster, name):
    """Labels and value of the metric, on all nodes."""
    return [
        tuple(line.removeprefix(name).rsplit(" ", 1))
        for node in cluster
        for line in node.get("/metrics?names=both")[1].splitlines()
        if line.startswith(name + "{")
    ]


def test_an_open_transaction_is_named_and_aborted(folder):
    with Cluster(folder, settings=SETTINGS) as cluster:
        cluster.create_topic("orders", 1)
        cluster.run("produce", "orders", "--transactional-id", "first", text="a\nb\n")
        settle(cluster)
        with left_open(cluster, "slow", "lost") as slow:
            cluster.run("produce", "orders", text="c\n")
            expect(values(cluster) == ["a", "b"], "read_committed has passed an open transaction")
            (txn,) = cluster.query("txn", "list", "--state", "ongoing")
            (held,) = cluster.query("txn", "describe")["open"]
            expect(
                (held["transactional_id"], held["first_offset"], held["end"], held["since"])
                == ("slow", 3, 5, txn["open_since"]),
                f"{held}, {txn}",
            )
            expect("slow" in cluster.run("txn", "describe", "--topic", "orders").stdout, "no table")
            ((labels, age),) = samples(cluster, "moldau_stable_offset_held_seconds")
            expect(f'producer_id="{txn["producer_id"]}"' in labels and float(age) > 0, labels)
            lags = samples(cluster, "kafka_cluster_partition_laststableoffsetlag")
            expect([lag for labels, lag in lags if "orders" in labels] == ["2"], lags)
            said = cluster.run("txn", "abort", "-t", "orders", "-p", 0, "--offset", 3, status=1)
            expect("does not hang" in said.stderr, said.stderr)
            cluster.run("txn", "abort", "slow")
            _, error = slow.communicate("more\n")
            expect(slow.returncode == 1 and "nothing of the last transaction" in error, error)
        expect(values(cluster) == ["a", "b", "c"], values(cluster))
        expect(not samples(cluster, "moldau_stable_offset_held_seconds"), "the metric stays")
        cluster.run("txn", "abort", "slow", status=1)
        said = cluster.run("txn", "describe", "nobody", status=1)
        expect("TRANSACTIONAL_ID_NOT_FOUND" in said.stderr, said.stderr)
        cluster.leader("orders").kill()
        cluster.leader("orders")
        expect(values(cluster) == ["a", "b", "c"], "the next leader serves aborted records")


def test_lag_leaves_out_markers_and_aborted_records(folder):
    with Cluster(folder, settings=SETTINGS) as cluster:
        # The group's coordinator leads one of these, and has to ask for the others.
        cluster.create_topic("orders", 3)
        for partition in range(3):
            options = ("-p", str(partition))
            cluster.run("produce", "orders", "--transactional-id", "t", *options, text="a\n")
            with left_open(cluster, "t", f"lost-{partition}", *options):
                cluster.run("txn", "abort", "t")
        expect(values(cluster, "--group", "g") == ["a"] * 3, "the group reads something else")

        def standing():
            partitions = cluster.query("group", "describe", "g")[0]["partitions"]
            metric = [int(lag) for _, lag in sorted(samples(cluster, "moldau_group_lag_records"))]
            expect([each["lag"] for each in partitions] == metric, f"{partitions}, {metric}")
            return [(each["committed"], each["lag"]) for each in partitions]

        expect(standing() == [(4, 0)] * 3, standing())
        cluster.run("group", "reset", "g", "--to", 1, "--execute")
        expect(standing() == [(1, 0)] * 3, standing())
        for partition in range(3):
            cluster.run("produce", "orders", "-p", partition, text="b\n")
        expect(standing() == [(1, 1)] * 3, standing())


@guards("crash")
def test_input_is_committed_in_whole_transactions(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        lines = "".join(json.dumps({"value": f"{n:0>200}"}) + "\n" for n in range(5))
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            cluster.create_topic(codec, 1)
            produce = ("produce", codec, "-J", "--codec", codec, "--transactional-id", "import")
            done = cluster.run(
                *produce, "--commit-every", 2, "--json", text=lines + "{\n", status=1
            )
            expect(json.loads(done.stdout)["delivered"] == 4, done.stdout)
            with subprocess.Popen(
                [MOLDAU, *produce, "--bootstrap", cluster.bootstrap],
                text=True,
                stdin=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
            ) as producer:
                producer.stdin.write('{"value": "aborted"}\n')
                producer.stdin.flush()
                cluster.wait(
                    "the record is there",
                    lambda codec=codec: (
                        "aborted" in values(cluster, topic=codec, isolation="read_uncommitted")
                    ),
                )
                producer.communicate("{\n")
            cluster.run(*produce, text=lines)
        settle(cluster)
        cluster[1].kill()
        cluster.start()
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            read = [int(value) for value in values(cluster, topic=codec)]
            expect(read == [*range(4), *range(5)], f"{codec}: {read}")
        said = cluster.run(
            "produce",
            "none",
            "--transactional-id",
            "t",
            "--transaction-timeout",
            100000,
            text="a\n",
            status=1,
        ).stderr
        expect("transaction.max.timeout.ms" in said, said)


def send_unverified(node, batch):
    """With a transactional id that nobody has."""
    with Client(node.bootstrap) as client:
        return client.produce("orders", batch, transactional_id="ghost")


def make_hang(cluster):
    """A late batch, behind its marker: what version 1 of the protocol lets in without
    verification. It is a copy of a transactional batch from another topic."""
    for topic in ("orders", "other"):
        cluster.create_topic(topic, 1)
    cluster.run("produce", "other", "--transactional-id", "gone", text="late\n")
    settle(cluster)
    stored = next(cluster[1].data.glob("other-0/*.log")).read_bytes()
    batch = stored[: 12 + struct.unpack_from(">i", stored, 8)[0]]
    expect(send_unverified(cluster[1], batch) != 0, "verification lets a stray batch in")
    cluster.run("config", "set", "broker", "all", "transaction.partition.verification.enable=false")
    cluster.wait("verification is off", lambda: send_unverified(cluster[1], batch) == 0)
    cluster.run("produce", "orders", text="behind\n")
    expect(values(cluster) == [], "nothing hangs")


def test_a_hanging_transaction_is_found_and_ended(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        make_hang(cluster)
        fix = "moldau txn abort --topic orders --partition 0 --offset 0"
        expect(fix in cluster.run("txn", "describe").stdout, "describe does not name the remedy")
        said = cluster.run("check", "--json", status=1).stdout
        expect("transaction-hangs" in said and fix in said, said)
        cluster.run(*fix.split()[1:-1], 1, status=1)
        cluster.run(*fix.split()[1:])
        expect(values(cluster) == ["behind"], values(cluster))
        expect("transaction-" not in cluster.run("check", "--json", status=None).stdout, "it stays")


def test_retention_inside_an_open_transaction(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        cluster.create_topic("orders", 1)
        with left_open(cluster, "t", "early") as producer:
            cluster.run("produce", "orders", text="plain\n")
            cluster.run("topic", "trim", "orders", "--before", "end", "--execute")
            (held,) = samples(cluster, "moldau_stable_offset_held_seconds")
            expect("orders" in held[0] and values(cluster) == [], held)
            lags = samples(cluster, "kafka_cluster_partition_laststableoffsetlag")
            expect({lag for _, lag in lags} == {"0"}, f"below the log start: {lags}")
            producer.stdin.write("late\n")
            producer.stdin.flush()
            cluster.wait("it is there", lambda: values(cluster, isolation="read_uncommitted"))
            cluster.run("txn", "abort", "t")
        cluster.run("produce", "orders", text="last\n")
        expect(values(cluster) == ["last"], values(cluster))


@thorough
def test_kafka_transactions_tool(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        make_hang(cluster)
        where = ("--topic", "orders", "--partition", 0)
        said = cluster.kafka("transactions", "find-hanging", *where, "--max-transaction-timeout", 0)
        expect("\norders" in said, said)
        said = cluster.kafka("transactions", "describe-producers", *where)
        expect(said.splitlines()[1].split()[-1] == "0", said)
        cluster.kafka("transactions", "abort", *where, "--start-offset", 0)
        expect(values(cluster) == ["behind"], values(cluster))
        with left_open(cluster, "slow", "lost"):
            said = cluster.kafka("transactions", "list")
            expect("slow" in said and "Ongoing" in said, said)
            said = cluster.kafka("transactions", "describe", "--transactional-id", "slow")
            expect("orders-0" in said, said)
            cluster.kafka("transactions", "forceTerminateTransaction", "--transactionalId", "slow")
            settle(cluster)
