"""Tiered topics with real processes and librdkafka, in a directory and on an S3 server."""

import contextlib
import re
import shutil
import subprocess
import time

from tests.lib.client import partitions_in
from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.messages import ask, errors_in
from tests.tier.cold import list_offset
from tests.tier.sites import Site
from tests.tier.stores import Proxy, S3Server

CLIENT = [ROOT / "build/clients/python/bin/python", ROOT / "tests/tier/tiered_user.py"]
METRICS = ROOT / "docs/reference/metrics.md"
ON = {"remote.log.storage.system.enable": "true", "moldau.tier.sync.ms": 400,
      "transaction.state.log.num.partitions": 1, "offsets.topic.num.partitions": 1}
TIERED = {"remote.storage.enable": "true", "segment.bytes": 1 << 20, "retention.ms": -1,
          "local.retention.bytes": 1, "file.delete.delay.ms": 100}
EARLIEST, LATEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = -2, -1, -4, -5, -6


def in_directory(folder, **more):
    return {**ON, "moldau.tier.url": f"file://{folder}/store", **more}


def create(cluster, topic, settings, *options):
    configs = [part for key, value in settings.items() for part in ("-c", f"{key}={value}")]
    cluster.create_topic(topic, 1, *configs, *options)


def start_client(cluster, command, topic, *numbers):
    return subprocess.Popen([*CLIENT, command, cluster.bootstrap, topic, *map(str, numbers)],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def numbers_from(process):
    try:
        output, errors = process.communicate(timeout=WAIT_SECONDS_MAX)
    finally:
        process.kill()
    expect(process.returncode == 0, errors[-1500:])
    return [int(line) for line in output.split()]


def client(cluster, command, topic, *numbers):
    return numbers_from(start_client(cluster, command, topic, *numbers))


def committed(count):
    return [number for number in range(count) if number // 50 % 3 != 1]


def expect_all(cluster, topic, count):
    got = client(cluster, "read", topic, 0)
    expect(got == committed(count), f"{len(got)} records from {got[:1]} to {got[-1:]}")


def fetch(node, positions, wait_ms=0):
    """Whether one Fetch 4 brings records, for each topic from its offset on."""
    topics = [{"topic": topic, "fetch_offset": offset} for topic, offset in positions.items()]
    found = partitions_in(ask(node, "Fetch", 4, max_wait_ms=wait_ms, min_bytes=1, topics=topics,
                              max_bytes=1 << 24, partition_max_bytes=1 << 20))
    expect(not any(each["error_code"] for each in found), f"{list(positions)}: {errors_in(found)}")
    return {topic: bool(each["records"]) for topic, each in zip(positions, found, strict=True)}


def offset(cluster, topic, which):
    """-1 after an error."""
    error, found, _ = list_offset(cluster.leader(topic), topic, which)
    return found if error == 0 else -1


def wait_until_offloaded(cluster, topic):
    """Deletions follow the copies. The local start rests only when the last segment is left."""
    def has_one_segment():
        bases = local_bases(cluster.leader(topic), topic)
        return bases == [offset(cluster, topic, EARLIEST_LOCAL)] and bases[0] > end - 600

    end = offset(cluster, topic, LATEST)
    cluster.wait("the store has all", lambda: offset(cluster, topic, EARLIEST_PENDING) >= end)
    cluster.wait("the disk has only the last segment", has_one_segment)


def local_bytes(node, topic):
    """A segment that the node deletes meanwhile makes it count again."""
    while True:
        with contextlib.suppress(FileNotFoundError):
            return sum(path.stat().st_size for path in (node.data / f"{topic}-0").glob("*.log"))


def local_bases(node, topic):
    return [int(path.stem) for path in (node.data / f"{topic}-0").glob("*.log")]


def first_local(node, topic):
    return min(local_bases(node, topic), default=-1)


def stored(folder):
    return list((folder / "store").glob("*/*/0/*.log"))


def findings(node, kind):
    return node.metric(f'moldau_problems{{kind="{kind}"}}')


@guards("tier")
def test_a_topic_lives_in_a_directory_from_its_creation_to_its_deletion(folder):
    with Cluster(folder, 1, in_directory(folder)) as cluster:
        node = cluster[1]
        create(cluster, "t", TIERED)
        client(cluster, "write", "t", 0, 1500)
        cluster.wait("the last marker is written", lambda: offset(cluster, "t", LATEST) == 1530)
        wait_until_offloaded(cluster, "t")
        found = [offset(cluster, "t", which) for which in (EARLIEST, LATEST_TIERED)]
        expect(found == [0, 1529], found)
        node.kill()
        cluster.start()
        expect_all(cluster, "t", 1500)
        expect(client(cluster, "search", "t", 30) == [30], "the search by time")
        # Readers do not wait for the probe of the store, and the leader's own visit does.
        cluster.wait("the leader has its manifest",
                     lambda: offset(cluster, "t", LATEST_TIERED) == 1529)
        expect(node.metric('moldau_tier_stored_bytes{topic="t"}') > 6e6, "the stored bytes")
        told = set(re.findall(r"^\| `(moldau_tier_\w+)`", METRICS.read_text(), re.MULTILINE))
        cluster.wait("/metrics has the tier's metrics of the manual, and no other", lambda: told
                     == set(re.findall(r"# TYPE (moldau_tier_\w+)", node.get("/metrics")[1])))

        before = len(stored(folder))
        cluster.run("topic", "trim", "t", "--before", 612, "--execute")
        cluster.wait("trimmed objects go", lambda: len(stored(folder)) < before)
        expect(offset(cluster, "t", EARLIEST) == 612, "the log start")
        expect(client(cluster, "read", "t", 612) == committed(1500)[400:], "what is left")
        refusal = cluster.run("config", "set", "topic", "t", "remote.storage.enable=false",
                              status=None).stderr
        expect("remote.log.delete.on.disable" in refusal, refusal)
        cluster.run("topic", "delete", "t")
        cluster.wait("the topic's objects go", lambda: not stored(folder))


@guards("tier")
def test_an_s3_server_that_fails_delays_only_the_readers_of_its_records(folder):
    with S3Server(folder) as s3, Proxy(s3) as proxy:
        with Cluster(folder, 1, {**ON, **s3.settings(proxy)}) as cluster:
            node = cluster[1]
            create(cluster, "t", TIERED)
            proxy.once(proxy.drop, "PUT", "manifest")
            client(cluster, "write", "t", 0, 900)
            wait_until_offloaded(cluster, "t")
            proxy.rule = proxy.fail
            local_start = offset(cluster, "t", EARLIEST_LOCAL)
            reader = start_client(cluster, "read", "t", 0)
            client(cluster, "write", "t", 900, 600)
            cluster.wait("the last marker is written", lambda: offset(cluster, "t", LATEST) == 1530)
            expect(client(cluster, "read", "t", 918) == committed(1500)[600:], "local records")
            cluster.wait("the lag shows", lambda: findings(node, "tier-lag") == 1)
            expect(node.metric('moldau_tier_lag_bytes{topic="t"}') > 1e6, "the bytes of the lag")
            expect(offset(cluster, "t", EARLIEST_LOCAL) == local_start, "local records are gone")
            expect(reader.poll() is None, "the reader has not waited")
            proxy.heal()
            expect(numbers_from(reader) == committed(1500), "the reader that has waited")
            wait_until_offloaded(cluster, "t")
            cluster.wait("the lag ends", lambda: findings(node, "tier-lag") == 0)


@guards("tier")
def test_a_slow_store_holds_up_no_local_partition_of_a_fetch(folder):
    with S3Server(folder) as s3, Proxy(s3, delay=0.1) as proxy:
        with Cluster(folder, 1, {**ON, **s3.settings(proxy), "moldau.cores": 1}) as cluster:
            node = cluster[1]
            create(cluster, "t", {key: TIERED[key] for key in TIERED if "local" not in key})
            create(cluster, "local", {})
            cluster.run("produce", "local", text="one\n")
            client(cluster, "write", "t", 0, 1800)
            cluster.run("config", "set", "broker", "all", "log.local.retention.bytes=1",
                        "remote.fetch.max.wait.ms=50000")
            wait_until_offloaded(cluster, "t")
            expect(fetch(node, {"t": 1000}) == {"t": True}, "it has not waited for the download")
            proxy.rule = proxy.stall
            brought = fetch(node, {"t": 0, "local": 0}, wait_ms=100_000)
            expect(brought == {"t": False, "local": True}, brought)
            cluster.run("config", "set", "broker", "all", "remote.fetch.max.wait.ms=1",
                        "remote.list.offsets.request.timeout.ms=1")
            time.sleep(0.5)
            expect(fetch(node, {"t": 0}) == {"t": False}, "it has waited")
            expect(offset(cluster, "t", 0) == -1, "a search without the store")
            proxy.heal()


@guards("tier")
def test_a_replaced_broker_copies_only_the_local_part(folder):
    with Cluster(folder, 3, in_directory(folder)) as cluster:
        create(cluster, "t", TIERED, "-r", 3)
        client(cluster, "write", "t", 0, 3000)
        wait_until_offloaded(cluster, "t")
        cluster.wait("followers free their disks too",
                     lambda: all(first_local(node, "t") > 2000 for node in cluster))
        leader = cluster.leader("t")
        replaced, other = (node for node in cluster if node is not leader)
        replaced.stop()
        replaced.erase()
        replaced.format()
        cluster.start()
        cluster.wait_for_full_isr("t")
        expect(0 < local_bytes(replaced, "t") < 3e6, local_bytes(replaced, "t"))
        for node in (leader, other):
            if cluster.leader("t") is not replaced:
                node.stop()
                cluster.start()
                cluster.wait_for_full_isr("t")
        client(cluster, "write", "t", 3000, 900)
        wait_until_offloaded(cluster, "t")
        expect_all(cluster, "t", 3900)
        cluster.leader("t").kill()
        expect_all(cluster, "t", 3900)


@guards("tier")
def test_a_broker_without_the_clusters_store_gives_up_nothing(folder):
    with Cluster(folder, 1, in_directory(folder)) as cluster:
        node = cluster[1]
        create(cluster, "t", TIERED)
        client(cluster, "write", "t", 0, 900)
        wait_until_offloaded(cluster, "t")
        local_start, right, count = first_local(node, "t"), dict(node.settings), 900
        for wrong in ({"moldau.tier.url": f"file://{folder}/empty"},
                      {"remote.log.storage.system.enable": "false"}):
            node.stop()
            node.settings = {**right, **wrong}
            cluster.start()
            reader = start_client(cluster, "read", "t", 0)
            client(cluster, "write", "t", count, 600)
            count += 600
            cluster.wait("the node says so", lambda: findings(node, "tier-store") == 1)
            time.sleep(1)
            expect(reader.poll() is None, "the reader has not waited")
            reader.kill()
            reader.communicate()
            expect(offset(cluster, "t", EARLIEST) == 0, "the log start has moved")
            expect(first_local(node, "t") == local_start, "local records are gone")
        expect(not (folder / "empty").exists(), "it has written to another store")
        node.stop()
        node.settings = right
        cluster.start()
        wait_until_offloaded(cluster, "t")
        expect_all(cluster, "t", count)


@guards("tier")
def test_a_sole_replica_that_has_lost_its_disk_goes_on_from_the_store(folder):
    with Cluster(folder, ["controller", "broker"], in_directory(folder, **{
            "transaction.state.log.replication.factor": 1})) as cluster:
        create(cluster, "t", TIERED)
        create(cluster, "table", {"remote.storage.enable": "true", "cleanup.policy": "compact",
                                  "moldau.lookup": "true"})
        for topic in ("t", "table"):
            client(cluster, "write", topic, 0, 900)
            cluster.wait("the store has all",
                         lambda topic=topic: offset(cluster, topic, EARLIEST_PENDING) == 918)
        cluster[2].kill()
        cluster[2].erase()
        cluster[2].format()
        cluster.start()
        expect_all(cluster, "t", 900)
        expect_all(cluster, "table", 900)
        expect(local_bytes(cluster[2], "t") == 0, "an uncompacted topic was downloaded")
        expect(cluster.run("get", "table", 7).stdout.split()[-1] == "7", "the lookup")


@guards("tier")
def test_lookups_and_sql_read_the_store_and_tiering_can_be_turned_off(folder):
    with Cluster(folder, 1, in_directory(folder)) as cluster:
        node = cluster[1]
        create(cluster, "t", {"segment.bytes": 1 << 20, "retention.ms": -1})
        client(cluster, "write", "t", 0, 1500)
        cluster.run("config", "set", "topic", "t", *(f"{k}={v}" for k, v in TIERED.items()))
        wait_until_offloaded(cluster, "t")
        cluster.run("config", "set", "topic", "t", "moldau.lookup=true")
        expect(cluster.wait("the index is built", lambda: cluster.run("get", "t", 7).stdout)
               .split()[-1] == "7", "the lookup")
        cluster.run("get", "t", 57, status=1)
        counted = cluster.run("sql", "select count(*) from t").stdout
        expect(counted.split()[-1] == "1000", counted)

        local_start = offset(cluster, "t", EARLIEST_LOCAL)
        cluster.run("config", "set", "topic", "t", "remote.storage.enable=false",
                    "remote.log.delete.on.disable=true")
        cluster.wait("its objects go", lambda: not stored(folder))
        expect(offset(cluster, "t", EARLIEST) == local_start, "the log start")
        node.kill()
        cluster.start()
        cluster.run("config", "set", "topic", "t", "remote.storage.enable=true")
        client(cluster, "write", "t", 1500, 900)
        wait_until_offloaded(cluster, "t")
        first = local_start - local_start // 51
        expect(client(cluster, "read", "t", local_start)
               == [number for number in committed(2400) if number >= first], "after both changes")


def test_limits_and_lags_hold_copies_back(folder):
    with Cluster(folder, 1, in_directory(folder)) as cluster:
        limit = "remote.log.manager.{}.max.bytes.per.second={}".format
        create(cluster, "lagging", {**TIERED, "local.retention.bytes": -2,
                                    "remote.copy.lag.ms": 3_600_000})
        create(cluster, "disabled", {**TIERED, "local.retention.bytes": -2,
                                     "remote.log.copy.disable": "true"})
        create(cluster, "t", TIERED)
        cluster.run("config", "set", "broker", "all", limit("copy", 1000), limit("fetch", 1000))
        for topic in ("lagging", "disabled", "t"):
            client(cluster, "write", topic, 0, 900)
        time.sleep(1)
        expect(cluster[1].metric("moldau_tier_copied_bytes_total") < 1e6, "the limit of copies")
        cluster.run("config", "set", "broker", "all", limit("copy", 1 << 40))
        wait_until_offloaded(cluster, "t")
        reader = start_client(cluster, "read", "t", 0)
        time.sleep(2)
        expect(cluster[1].metric("moldau_tier_downloaded_bytes_total") < 2e6, "the limit of reads")
        cluster.run("config", "set", "broker", "all", limit("fetch", 1 << 40))
        expect(numbers_from(reader) == committed(900), "the reader after the limit")
        for topic, setting in {"lagging": "remote.copy.lag.bytes=1000",
                               "disabled": "remote.log.copy.disable=false"}.items():
            expect(offset(cluster, topic, LATEST_TIERED) == -1, f"{topic} was copied")
            cluster.run("config", "set", "topic", topic, setting)
            cluster.wait(f"{topic} is copied",
                         lambda topic=topic: offset(cluster, topic, LATEST_TIERED) == 917)


def large(name, count):
    return [f"{name}{number}".ljust(100_000, ".") for number in range(count)]


@guards("tier", "links")
def test_a_failback_cuts_a_tail_that_is_only_in_the_store(folder):
    common, lost, later = large("common", 15), large("lost", 25), large("later", 25)
    with Site(folder, "eu", 2) as eu, Site(folder, "us") as us:
        create(eu, "t", {**TIERED, "local.retention.ms": 1, "min.insync.replicas": 1}, "-r", 2)
        eu.write("t", common)
        us.run("link", "create", "eu", "--source", eu.bootstrap, "--topics", "t")
        us.wait("all is mirrored", lambda: us.read("t") == common)
        us.run("link", "delete", "eu")
        eu.write("t", lost)
        eu.wait("the tail is only in the store",
                lambda: all(first_local(node, "t") == 40 for node in eu))
        us.run("link", "failover", "eu", "--take-over")
        us.write("t", later)
        eu.run("link", "create", "us", "--source", us.bootstrap, "--topics", "t")
        eu.wait("it mirrors", lambda: offset(eu, "t", LATEST) == offset(us, "t", LATEST)
                and eu.read("t") == common + later)
        side = next(name for name in eu.topics() if name.startswith("t.diverged"))
        expect(eu.read(side) == lost, "the side topic")
        eu.wait_for_full_isr("t")
        eu.wait("both replicas leave the new records to the store",
                lambda: all(first_local(node, "t") >= 40 for node in eu))
        expect(eu.read("t") == common + later, "the records in the store")
        eu.tier("check", "--read-all")


@guards("tier")
def test_an_unclean_leader_and_an_old_disk_go_on_where_the_store_ends(folder):
    with Cluster(folder, ["controller", "broker", "broker"], in_directory(folder)) as cluster:
        settings = {**TIERED, "unclean.leader.election.enable": "true", "min.insync.replicas": 1}
        create(cluster, "t", settings, "-r", 2)
        create(cluster, "sole", TIERED, "--replication-factor", 1)
        values = large("first", 5)
        for topic in ("t", "sole"):
            cluster.run("produce", topic, text="\n".join(values))
        holder = cluster.leader("sole")
        behind = next(node for node in (cluster[2], cluster[3]) if node is not holder)
        holder.stop()
        shutil.copytree(holder.data, folder / "old")
        cluster.start()
        cluster.wait_for_full_isr("t", "sole")
        behind.stop()
        values += large("second", 25)
        for topic in ("t", "sole"):
            cluster.run("produce", topic, text="\n".join(values[5:]))
            cluster.wait("the store has all",
                         lambda topic=topic: offset(cluster, topic, EARLIEST_PENDING) == 30)
        holder.stop()
        holder.erase()
        shutil.copytree(folder / "old", holder.data)
        cluster.start(behind)
        cluster.leader("t")
        cluster.start()
        for topic in ("t", "sole"):
            cluster.wait_for_full_isr(topic)
            cluster.run("produce", topic, text="last")
            read = cluster.run("consume", topic, "--from", "beginning", "--exit").stdout.split()
            expect(read == [*values, "last"], f"{topic} has {len(read)} records")
