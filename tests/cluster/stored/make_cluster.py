#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Writes a cluster for test_stored.py, with the binary of a release and named after its commit.

usage: MOLDAU=$(tests/upgrade/released.sh 0.21.0) tests/cluster/stored/make_cluster.py 65fd3122

Three nodes, and one more that is the source of their link. Node 3 stops in order and misses the
last records. The others get kill -9 while a transaction is open.
"""

import base64
import contextlib
import fcntl
import pathlib
import subprocess
import sys
import tempfile

from tests.cluster.stored.rules import add_rules, values
from tests.lib.harness import MOLDAU, Cluster, expect
from tests.lib.regions import Region

HERE = pathlib.Path(__file__).resolve().parent

# The metadata holds the addresses of voters, brokers and the link's source, so they are fixed.
HOST, FIRST_PORT, FIRST_REGISTRY_PORT = "127.0.3.1", 7310, 7330
BET = '{"type":"record","name":"Bet","fields":[{"name":"stake","type":"long"}]}'
SETTINGS = {
    "moldau.cores": 1, "moldau.journal.bytes": 1 << 20, "moldau.disk.reserve.bytes": 1 << 20,
    "log.retention.ms": -1, "offsets.retention.minutes": 100_000_000,
    "log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 0,
    "share.coordinator.state.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1, "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "inter.broker.listener.name": "PLAINTEXT", "listener.security.protocol.map":
        "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
}


def archive_of(commit):
    return HERE / f"{commit}-cluster.tar.gz"


@contextlib.contextmanager
def clusters(folder):
    """The cluster and its link's source, neither formatted nor started."""
    cluster = Cluster(folder, 3, SETTINGS, dynamic=True, start=False)
    source = Region(folder, "source", 1, SETTINGS, start=False)
    for number, node in enumerate([*cluster, *source]):
        node.bootstrap, node.controller, node.users = (
            f"{HOST}:{FIRST_PORT + 3 * number + each}" for each in range(3))
        node.settings["listeners"] = (
            f"PLAINTEXT://{node.bootstrap},CONTROLLER://{node.controller},USERS://{node.users}")
    (folder / "links.key").write_bytes(base64.b64encode(bytes(range(32))))
    for number, node in enumerate(cluster):
        node.settings["moldau.links.key.file"] = folder / "links.key"
        node.settings["moldau.registry.listener"] = f"{HOST}:{FIRST_REGISTRY_PORT + number}"
    source[1].settings["controller.quorum.voters"] = f"1@{source[1].controller}"
    for node in cluster:
        node.settings["controller.quorum.bootstrap.servers"] = ",".join(
            each.controller for each in cluster)
    with open(pathlib.Path(tempfile.gettempdir()) / f"moldau-{HOST}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with cluster, source:
            yield cluster, source


def lines(first, end):
    return "".join(f"{number}\n" for number in range(first, end))


def leave_open(cluster, value):
    command = [MOLDAU, "produce", "payments", "--transactional-id", "payer", "-b",
               cluster[1].bootstrap]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as producer:
        print(value, file=producer.stdin, flush=True)
        cluster.wait(f"{value} is written", lambda: value in values(cluster, "payments"))
        producer.kill()


def add_checked_topic(cluster, folder):
    (folder / "bet.avsc").write_text(BET)
    cluster.run("schema", "add", "bets-value", folder / "bet.avsc")
    cluster.create_topic("bets", 1, "--config", "moldau.schema.value=full")
    cluster.run("produce", "bets", "--schema", "bets-value", text='{"stake":5}\n')


def set_a_record_aside(cluster):
    """An unclean election makes the first leader drop it."""
    cluster.create_topic("drafts", 1, "--replication-factor", 2, "--config",
                         "min.insync.replicas=1", "--config", "unclean.leader.election.enable=true")
    cluster.run("produce", "drafts", text="common\n")
    leader = cluster.leader("drafts")
    (follower,) = (cluster[each] for each in cluster.partitions("drafts")[0]["replicas"]
                   if each != leader.id)
    follower.stop()
    cluster.run("produce", "drafts", text="set-aside\n")
    leader.kill()
    cluster.start(follower)
    cluster.leader("drafts")
    cluster.start(leader)
    cluster.wait_for_full_isr("drafts")
    expect(any(leader.data.glob("*.dropped")), "the first leader has no .dropped file")


def compact_a_table(cluster):
    def has_ends():
        cluster.run("produce", "rates", "-K", ":", text="usd:new\n")
        return all(any(node.data.glob("rates-0/moldau.ends")) for node in cluster)

    cluster.create_topic("rates", 1, "--config", "cleanup.policy=compact", "--config",
                         "segment.ms=100")
    cluster.run("produce", "rates", "-K", ":", text="eur:kept\nusd:old\n")
    cluster.wait("each replica has noted where its compacted segments end", has_ends)


def add_link(cluster, source):
    """With encrypted credentials, a mirror that has its source's hold, and a promoted one."""
    password = cluster.folder / "password"
    password.write_text("link-secret")
    source.run("user", "set", "link", text="link-secret\n")
    source.create_topic("prices", 1)
    source.run("topic", "hold", "prices", "case-4")
    source.write("prices", range(20), "--transactional-id", "pricer")
    source.create_topic("stock", 1)
    source.write("stock", range(5))
    source.run("group", "reset", "pickers", "--topic", "stock", "--to", 3, "--execute")
    cluster.run("link", "create", "source", "--source", source[1].users, "--topics", "prices|stock",
                "--source-sasl-user", "link", "--source-sasl-password-file", password)
    cluster.wait("the mirror's cut has all",
                 lambda: len(values(cluster, "prices", "--isolation", "read_committed")) == 20)
    cluster.wait("stock is mirrored", lambda: len(values(cluster, "stock")) == 5)
    cluster.run("link", "switchover", "source", "--topic", "stock")
    cluster.run("produce", "stock", text=lines(5, 8))


def fill(cluster, source):
    add_rules(cluster)
    compact_a_table(cluster)
    cluster.run("user", "set", "alice", text="alice-secret\n")
    cluster.create_topic("orders", 1)
    cluster.run("produce", "orders", text=lines(0, 50))
    cluster.run("consume", "orders", "--group", "billing", "--from", "beginning", "--count", 50)
    cluster.run("topic", "fork", "orders", "orders-before")
    cluster.run("produce", "orders-before", text="forked\n")
    cluster.create_topic("plans", 1, "--config", "moldau.lookup=true", "--config",
                         "segment.bytes=1048576")
    # An index writes its first file when it covers a segment's worth of bytes.
    padding = f"padding:{'x' * 100_000}\n" * 12
    cluster.run("produce", "plans", "-K", ":", text=f"alice:silver\nbob:free\n{padding}")
    cluster.wait("each key index has a file",
                 lambda: all(any(node.data.glob("plans-0/*.keys")) for node in cluster))
    cluster.run("produce", "plans", "-K", ":", text="alice:gold\n")
    add_link(cluster, source)
    cluster.create_topic("payments", 1)
    leave_open(cluster, "aborted")
    cluster.run("produce", "payments", "--transactional-id", "payer", text="committed\n")
    cluster[3].stop()
    cluster.run("produce", "orders", text=lines(50, 60))
    leave_open(cluster, "open")


def make(folder, archive):
    with clusters(folder) as (cluster, source):
        for each in (cluster, source):
            each.format()
            each.start()
        set_a_record_aside(cluster)
        add_checked_topic(cluster, folder)
        fill(cluster, source)
        for end in ("pause", "kill"):
            for node in (cluster[1], cluster[2], source[1]):
                getattr(node, end)()
        folders = [node.data for node in (*cluster, *source)]
        for path in (path for data in folders for path in data.rglob("*") if path.is_file()):
            expect(folder.name.encode() not in path.read_bytes(), f"{path} names its folder")
        subprocess.run(["tar", "--owner=0", "--group=0", "--sort=name", "--sparse", "-czf", archive,
                        "-C", folder, *(data.relative_to(folder) for data in folders)], check=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch:
        make(pathlib.Path(scratch), archive_of(sys.argv[1]))
