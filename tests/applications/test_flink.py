"""Real Flink with its exactly-once sink: Numbering.java."""

import collections
import re
import shutil

from tests.applications.stage import WAIT_SECONDS, Stage, audit
from tests.lib.harness import MOLDAU, ROOT, expect, thorough

FLINK = ROOT / "tests/applications/flink.sh"
FREEZE = "freeze 0"


def admit_flink(stage):
    """Grants the rights that docs/using/applications.md names, and gives the client's settings."""
    stage.run("user", "set", "flink", text="flink-secret\n")
    stage.run("acl", "allow", "flink", "read", "topic:orders", "group:numbering")
    stage.run("acl", "allow", "flink", "write", "topic:numbered", "transactional-id:numbering-*")
    profile = stage.write_profile("flink", {
        "bootstrap.servers": stage.logins, "security.protocol": "SASL_SSL",
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required "
                            'username="flink" password="flink-secret";'})
    stage.wait("Flink's user logs in, and may not write its input", lambda: re.search(
        "(?i)authoriz", stage.run("produce", "orders", text="forbidden 0\n", status=1,
                                  flags=["--profile", profile, "-b", stage.logins]).stderr))
    return profile


def kill_before_a_commit(stage):
    """Gives the checkpoint. Flink leaves a transaction to commit, and a later one to abort."""
    stage.run("produce", "orders", text=f"{FREEZE}\n")
    number = stage.wait("a subtask freezes", lambda: re.search(
        r"frozen after checkpoint (\d+)\.", stage.output("flink")))[1]
    [metadata] = stage.wait(f"checkpoint {number} is complete", lambda: list(
        stage.folder.glob(f"flink/checkpoints/*/chk-{number}/_metadata")))
    written = stage.values("numbered", "read_uncommitted")
    stage.wait("the other subtask writes behind the checkpoint",
               lambda: len(stage.values("numbered", "read_uncommitted")) > len(written))
    stage.kill_program("flink")
    expect(f"{FREEZE} 1" in set(written) - set(stage.values("numbered")),
           "the transaction of the checkpoint is not open")
    return metadata.parent


@thorough
def test_flink_outlives_each_node_and_recovers_from_a_checkpoint(folder):
    with Stage(folder) as stage:
        stage.create_topic("orders")
        stage.create_topic("numbered")
        flink = [FLINK, admit_flink(stage), folder / "flink"]
        stage.launch("flink", *flink)
        produce = [MOLDAU, "produce", "orders", "--profile", stage.admin, "-b", stage.bootstrap,
                   "-K", ":", "--timeout", str(WAIT_SECONDS)]

        def count():
            return len(stage.values("numbered"))

        with stage.feeding(produce, lambda order: f"{order}:customer-{order % 10} {order}") as fed:
            stage.wait_for_news(fed, count)
            stage.kill_each_node(lambda _: stage.wait_for_news(fed, count))
            checkpoint = kill_before_a_commit(stage)
        # The coordinator that gets the commit has then read the transaction from its log.
        stage.kill_each_node(lambda node: stage.wait_until_out_of_isr(node, "__transaction_state"))
        stage.launch("restored", *flink, checkpoint)
        orders = [FREEZE, *(line.partition(":")[2] for line in fed)]
        stage.wait(f"{len(orders)} orders have arrived", lambda: count() >= len(orders))
        stage.wait("Flink has committed the offsets of all orders", lambda: len(orders) == sum(
            each["committed"]
            for each in stage.query("group", "describe", "numbering")[0]["partitions"]))

        found = [value.split() for value in stage.values("numbered")]
        audit("orders", orders, (f"{customer} {order}" for customer, order, _ in found))
        totals = collections.Counter(order.split()[0] for order in orders)
        audit("numbers from Flink's state",
              ((customer, n + 1) for customer, total in totals.items() for n in range(total)),
              ((customer, int(number)) for customer, _, number in found))
        expect(len(stage.values("numbered", "read_uncommitted")) > len(found),
               "the recovery has aborted no record")
    shutil.rmtree(folder / "flink")
