"""What `moldau produce` stores and says when some of its records fail."""

import json

from tests.cluster.test_txn_commands import left_open, values
from tests.lib.harness import Cluster, expect, guards

ONE_COORDINATOR = {"transaction.state.log.num.partitions": 1,
                   "transaction.state.log.replication.factor": 1,
                   "transaction.state.log.min.isr": 1}


def load(cluster, topic, lines, *options):
    """Returns the counts of delivered and failed records, and the errors."""
    done = cluster.run("produce", topic, "--json", *options, status=None,
                       text="".join(f"{line}\n" for line in lines))
    told = json.loads(done.stdout)
    expect((done.returncode == 0) == (told["failed"] == 0), f"{done}")
    return told["delivered"], told["failed"], done.stderr


@guards("copies")
def test_refused_rows_leave_the_others_in_order(folder):
    with Cluster(folder, 1) as cluster:
        large = (1500, 4000, 4001)
        rows = [f"{row}," + "x" * (20000 if row in large else 100) for row in range(6000)]
        for topic, options in ("a", []), ("b", ["--no-idempotence"]):
            cluster.create_topic(topic, 1, "--config", "max.message.bytes=10000")
            delivered, failed, said = load(cluster, topic, ["row,note", *rows], "--csv", *options)
            stored = [int(json.loads(value)["row"]) for value in values(cluster, topic=topic)]
            expect(stored == [row for row in range(6000) if row not in large], f"{topic}: {said}")
            expect((delivered, failed) == (5997, 3), f"{delivered}, {failed}")
            for row in large:
                expect(f"standard input, line {row + 2}: {topic}-0: MESSAGE_TOO" in said, said)
        expect(load(cluster, "a", ["x"] * 6000) == (6000, 0, ""), "a good load is blamed")


def test_each_refusal_names_its_line(folder):
    with Cluster(folder, 1, ONE_COORDINATOR) as cluster:
        cluster.create_topic("table", 1, "--config", "cleanup.policy=compact")
        lines = ['{"key":"a","value":"1"}', "", '{"value":"2"}', '{"key":"c","value":"3"}']
        for options in [], ["--transactional-id", "load"]:
            *counts, said = load(cluster, "table", lines, "-J", "--linger", 10000, *options)
            expect(counts == [0, 3] and "standard input, line 3: table-0" in said, said)
            expect("all 3 records for partition 0 between standard input, line 1 and" in said, said)

        cluster.create_topic("orders", 1)
        first, second = folder / "first.txt", folder / "second.txt"
        first.write_text("a\n")
        second.write_text("b\n" + "x" * (2 << 20) + "\nc\n" + "x" * (33 << 20) + "\nd\n")
        *counts, said = load(cluster, "orders", [], first, second)
        expect(counts == [3, 2] and f"{second}, line 2: orders-0: MESSAGE_TOO" in said, said)
        expect(f"{second}, line 4: a record of" in said, said)
        *counts, said = load(cluster, "orders", [], "--file", first, "--file", second)
        expect(counts == [1, 1] and f"{second}: orders-0: MESSAGE_TOO" in said, said)
        table = ["id,note", '1,"two', 'lines"', "2," + "x" * (9 << 20)]
        *counts, said = load(cluster, "orders", table, "--csv")
        expect(counts == [1, 1] and "standard input, line 4: the row has more" in said, said)


def test_only_a_transaction_that_is_too_old_names_its_timeout(folder):
    settings = {**ONE_COORDINATOR,
                "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200}
    with Cluster(folder, 1, settings) as cluster:
        cluster.create_topic("orders", 1)
        with left_open(cluster, "fenced", "a") as producer:
            cluster.run("txn", "abort", "fenced")
            said = producer.communicate("b\n")[1]
            expect(producer.returncode == 1 and "--transaction-timeout" not in said, said)
        for name, more in ("sends", "more\n"), ("commits", ""):
            with left_open(cluster, name, name, timeout=1) as producer:
                cluster.wait("the transaction is aborted", lambda: not any(
                    txn["open_since"] for txn in cluster.query("txn", "list")))
                said = producer.communicate(more)[1]
                expect(producer.returncode == 1 and "--transaction-timeout of 1" in said, said)
