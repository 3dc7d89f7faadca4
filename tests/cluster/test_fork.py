"""`moldau topic fork` on live clusters."""

import collections
import json
import subprocess
import time

from tests.cluster.cut_wire import Transactions
from tests.cluster.test_lookup import (
    COMPACTED, LOOKUP, QUICK_CLEANER, get, put, wait_for_compaction,
)
from tests.cluster.test_txn_commands import SETTINGS, left_open
from tests.lib.harness import MOLDAU, Cluster, expect, guards

SMALL_SEGMENTS = ("--config", "internal.segment.bytes=8192")


def records(cluster, topic):
    return sorted(cluster.run("consume", topic, "--from", "beginning", "--exit", "--isolation",
                              "read_committed", "--format",
                              "%p %o %T %k %s\\n").stdout.splitlines())


def fork(cluster, *words, status=0):
    return json.loads(cluster.run("topic", "fork", *words, "--json", status=status).stdout)


def test_a_bad_deployment_is_undone(folder):
    with Cluster(folder, settings=SETTINGS) as cluster:
        cluster.create_topic("orders", 3, *SMALL_SEGMENTS, *LOOKUP)
        then = int(time.time() * 1000) - 60_000
        put(cluster, "orders", *((f"k{n % 50}", f"{'good' if n <= 2000 else 'bad'}-{n}", then + n)
                                 for n in range(3000)))
        cluster.run("group", "reset", "billing", "--topic", "orders", "--to", "end", "--execute")
        cluster.run("group", "reset", "slow", "--topic", "orders", "--to", 5, "--execute")
        away = cluster.leader("orders")
        away.stop()
        whole = records(cluster, "orders")
        good = [line for line in whole if " good-" in line]

        made = fork(cluster, "orders", "before", "--at", f"@{then + 2000}", "--groups")
        expect(records(cluster, "before") == good, "the fork has other records")
        expect(made["shared_bytes"] > made["copied_bytes"] > 0, made)
        expect(all(each["copying_replicas"] == [away.id] for each in made["partitions"]), made)
        expect(get(cluster, "before", "k0") == "good-2000\n", "settings are inherited")
        for old, new in zip(cluster.partitions("orders"), cluster.partitions("before"),
                            strict=True):
            expect(new["leader_epoch"] > old["leader_epoch"], f"{old}, {new}")
        for group, count in ("billing", 0), ("slow", len(good) - 15):
            read = cluster.run("consume", "before", "--group", group, "--from", "beginning",
                               "--exit")
            expect(len(read.stdout.split()) == count, f"{group} reads {len(read.stdout.split())}")
        again = cluster.run("topic", "fork", "orders", "before", status=1)
        expect("already exists" in again.stderr,
               "a name that is taken")

        cluster.start()
        cluster.wait_for_full_isr("orders", "before")
        put(cluster, "before", ("k0", "mended"))
        expect(records(cluster, "orders") == whole, "the source has changed")
        cluster.wait_for_equal_replicas("before")
        cluster.run("topic", "delete", "orders")
        for node in cluster:
            node.kill()
        cluster.start()
        expect([line for line in records(cluster, "before") if "mended" not in line] == good,
               "lost")
        expect(get(cluster, "before", "k0") == "mended\n", "the fork takes no records")
        expect(not list(folder.glob("**/*-fork-*")), "staged files are left")


def test_open_transactions_and_compaction(folder):
    with Cluster(folder, 1, {**SETTINGS, **QUICK_CLEANER, "transaction.state.log.min.isr": 1,
                             "transaction.state.log.replication.factor": 1}) as cluster:
        cluster.create_topic("orders", 1)
        cluster.run("produce", "orders", "--transactional-id", "one", text="a\n")
        with left_open(cluster, "slow", "late") as slow:
            cluster.run("produce", "orders", text="b\n")
            made = fork(cluster, "orders", "now")
            slow.communicate("")
        expect(made["partitions"][0]["aborted_transactions"] == 1, made)
        cluster.run("produce", "now", "--transactional-id", "slow", text="c\n")
        cluster.wait("the fork has all but the open transaction", lambda: [
            line.split()[-1] for line in records(cluster, "now")] == ["a", "b", "c"])

        cluster.create_topic("table", 1, *COMPACTED)
        then = int(time.time() * 1000) - 60_000
        put(cluster, "table", *((f"k{n % 9}", "x" * 100, then + n) for n in range(200)))
        wait_for_compaction(cluster, "table")
        said = cluster.run("topic", "fork", "table", "old", "--at", f"@{then + 5}", status=1).stderr
        expect("compaction" in said and "--force" in said, said)
        made = fork(cluster, "table", "old", "--at", f"@{then + 5}", "--force")
        expect(made["partitions"][0]["compacted"], made)
        fork(cluster, "table", "new", "--config", "moldau.lookup=true")
        cluster[1].kill()
        cluster.start()
        expect(get(cluster, "new", *(f"k{n}" for n in range(9))).count("x") == 900, "keys are lost")

        cluster.create_topic("empty", 2)
        expect(not fork(cluster, "empty", "never", "--dry-run")["done"], "a dry run")
        fork(cluster, "empty", "never")
        for wrong, status in ((("none", "x"), 1), (("empty", "a/b"), 1),
                              (("empty", "x", "--at", "?"), 2)):
            cluster.run("topic", "fork", *wrong, status=status)
        expect(not list(folder.glob("**/*-fork-*")), "staged files are left")


def torn_transfers(cluster, topic):
    counts = collections.Counter(line.split()[-1] for line in records(cluster, topic))
    return {transfer: count for transfer, count in counts.items() if count != 10}


def test_a_fork_of_a_busy_topic_has_whole_transactions(folder):
    with Cluster(folder, 1, {**SETTINGS, "moldau.cores": 2, "transaction.state.log.min.isr": 1,
                             "transaction.state.log.replication.factor": 1}) as cluster:
        cluster.create_topic("ledger", 16)
        entries = folder / "entries"
        entries.write_text("".join(f"{n}:{n // 10}\n" for n in range(200_000)))
        with subprocess.Popen([MOLDAU, "produce", "ledger", entries, "-q", "-K", ":", "--rate",
                               "1000", "--transactional-id", "teller", "--commit-every", "10",
                               "-b", cluster.bootstrap]) as teller:
            try:
                cluster.wait("some transfers", lambda: records(cluster, "ledger"))
                for number in range(12):
                    at = ("--at", f"@{int(time.time() * 1000) - 20}") if number % 2 else ()
                    expect(fork(cluster, "ledger", f"fork{number}", *at)["at_cut"], "no cut")
                    torn = torn_transfers(cluster, f"fork{number}")
                    expect(not torn, f"fork {number} has a part of the transfers {torn}")
                expect(records(cluster, "fork10"), "the fork is empty")
            finally:
                teller.kill()


def test_a_partition_that_ends_early_takes_its_transactions_out_of_the_others(folder):
    with Cluster(folder, 1, {**SETTINGS, "transaction.state.log.min.isr": 1,
                             "transaction.state.log.replication.factor": 1}) as cluster:
        cluster.create_topic("ledger", 2)
        teller = Transactions(cluster, "teller")  # It speaks the older protocol.

        def transfer(name):
            for partition in 0, 1:
                teller.send("ledger", name, partition)
            teller.end()
            cluster.wait("its markers", lambda: sum(
                line.endswith(name) for line in records(cluster, "ledger")) == 2)

        transfer("first")
        early = {"value": "early", "timestamp": int(time.time() * 1000) + 600_000}
        cluster.run("produce", "ledger", "--partition", 1, "--json-lines", text=json.dumps(early))
        transfer("second")
        fork(cluster, "ledger", "then", "--at", f"@{int(time.time() * 1000) + 1}")
        kept = [line.split()[-1] for line in records(cluster, "then")]
        expect(kept == ["first", "first"], kept)
        fork(cluster, "ledger", "now")
        expect(len(records(cluster, "now")) == 5, records(cluster, "now"))


@guards("crash")
def test_a_crash_leaves_a_fork_whole_or_absent(folder):
    with Cluster(folder) as cluster:
        cluster.create_topic("orders", 6, *SMALL_SEGMENTS)
        put(cluster, "orders", *((f"k{n}", "x" * 100) for n in range(5000)))
        whole = records(cluster, "orders")
        for number, pattern in enumerate(("*-fork-delete", "*-fork-stray", "fork2-?")):
            name = f"fork{number}"
            with subprocess.Popen([MOLDAU, "topic", "fork", "orders", name,
                                   "-b", cluster.bootstrap],
                                  stdout=subprocess.DEVNULL) as command:
                before = set(cluster[1].data.glob(pattern))
                while command.poll() is None and set(cluster[1].data.glob(pattern)) <= before:
                    time.sleep(0.001)
                command.kill()
                for node in cluster:
                    node.kill()
            cluster.start()
            exists = name in [topic["topic"] for topic in cluster.query("topic", "list")]
            expect(exists or number < 2, "a fork whose directories were there is absent")
            if not exists:
                fork(cluster, "orders", name)
            expect(records(cluster, name) == whole, f"{name} is not whole")
