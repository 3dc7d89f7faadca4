"""`moldau topic erase` exits with 0 only when no file of the topic has a value of the keys."""

import json
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Producer

from tests.cluster.erasing import COMPACTED, erase, holders, remains, secret
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.messages import ask

# Nothing but the erasure removes a record within the test's time.
SETTINGS = {"log.cleaner.backoff.ms": 3_600_000, "log.segment.delete.delay.ms": 3_600_000,
            "moldau.journal.bytes": 4 << 20, "moldau.disk.reserve.bytes": 1 << 20,
            "transaction.state.log.num.partitions": 1}


def put(cluster, topic, *records, producer=None):
    """Each record is a partition, a key and a value."""
    producer = producer or Producer({"bootstrap.servers": cluster.bootstrap})
    failures = []
    for partition, key, value in records:
        producer.produce(topic, value, key, partition,
                         on_delivery=lambda error, _: error and failures.append(error))
    expect(producer.flush(WAIT_SECONDS_MAX) == 0 and not failures, f"not written: {failures}")


def on_disks(cluster, name):
    return holders(name, *(node.data for node in cluster))


def expect_erased(cluster, topic, name, *words):
    expect(on_disks(cluster, name), f"no disk has {name} before the erasure")
    receipt = erase(cluster, topic, *words)
    expect(not on_disks(cluster, name), f"{name} is still in {on_disks(cluster, name)}")
    return receipt


def table(cluster, topic):
    read = cluster.run("consume", topic, "--from", "beginning", "--exit", "--json",
                       "--isolation", "read_uncommitted").stdout
    records = map(json.loads, read.splitlines())
    return {each.get("key"): each.get("value", "binary") for each in records}


def refused(cluster, saying, *words, status=1):
    said = cluster.run("topic", "erase", *words, status=status).stderr
    expect(saying in said, f"{words}: {said}")


def plans_and_refusals_write_nothing(cluster):
    cluster.create_topic("events", 1, "--config", "cleanup.policy=delete")
    cluster.create_topic("plan", 1, *COMPACTED)
    put(cluster, "plan", (0, "ann", "a"))
    said = cluster.run("topic", "erase", "plan", "ann").stdout
    expect("Nothing was erased" in said and "Not searched: other" in said, said)
    refused(cluster, "no record with the key Ann", "plan", "ann", "Ann", "--execute")
    refused(cluster, "pairs of hexadecimal", "plan", "ann", "--hex", "--execute", status=2)
    refused(cluster, "is not compacted", "events", "ann", "--if-exists", "--execute")
    refused(cluster, "did you mean plan", "plam", "ann", "--execute")
    cluster.run("topic", "erase", "plan", status=2)
    cluster.set_on_all_brokers("topic", "plan", "moldau.retention.min.ms", "3600000")
    refused(cluster, "moldau.retention.min.ms=3600000", "plan", "ann", "--execute")
    cluster.set_on_all_brokers("topic", "plan", "moldau.retention.min.ms", "0")
    expect(table(cluster, "plan") == {"ann": "a"}, "something was written")
    said = cluster.run("topic", "erase", "plan", "ann", "--execute").stdout
    expect("Erased: " in said and table(cluster, "plan") == {"ann": None}, said)
    put(cluster, "plan", (0, "bob", "b"))
    cluster.set_on_all_brokers("topic", "plan", "moldau.retention.holds", "case-7")
    refused(cluster, "on hold (case-7)", "plan", "bob", "--execute")
    expect(table(cluster, "plan")["bob"] == "b", "a tombstone was written under the hold")


def keys_are_bytes_in_any_partition_while_others_write(cluster):
    cluster.create_topic("people", 3, *COMPACTED)
    key = b"\0\xff\n"
    put(cluster, "people", (0, key, secret("ann")), (2, key, secret("ann")), (2, key, "newer"),
        (1, "", secret("ann")), (1, "bob", "stays"))
    done = threading.Event()

    def write():
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 0})
        while not done.is_set():
            put(cluster, "people", *((n, "busy", "x") for n in range(3)), producer=producer)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        receipt = expect_erased(cluster, "people", "ann", "00ff0a", "", "00FF0A", "77", "--hex",
                                "--if-exists")
    finally:
        done.set()
        writer.join()
    found = [(each["key"], each["values"], each["partitions"]) for each in receipt["keys"]]
    expect(found == [("00ff0a", 3, [0, 2]), ("", 1, [1]), ("77", 0, [])], f"{found}")
    expect(table(cluster, "people")["bob"] == "stays", "another key has lost its value")
    erase(cluster, "people", "00ff0a", "--hex")


def keys_are_taken_as_written(cluster):
    cluster.create_topic("words", 1, *COMPACTED, "--config", "moldau.lookup=true")
    keys, others = ["[17]", "[1,2]", "[]", '["eu",7]', "++"], ["17", "1", "2"]
    put(cluster, "words", *((0, key, f"of {key}") for key in keys + others))
    got = cluster.run("get", "words", *keys).stdout.splitlines()
    expect(got == [f"of {key}" for key in keys], f"{got}")
    erase(cluster, "words", *keys)
    left = table(cluster, "words")
    expect(left == dict.fromkeys(keys) | {key: f"of {key}" for key in others}, f"{left}")
    put(cluster, "words", (0, "-hQ3x", "looks like --help"))
    refused(cluster, "put -- before", "words", "17", "-hQ3x", "--execute", status=2)
    cluster.run("topic", "erase", "words", "-b", cluster.bootstrap, "--execute", "--", "-hQ3x")
    expect(table(cluster, "words") == left | {"-hQ3x": None}, table(cluster, "words"))
    said = cluster.run("topic", "erase", "words", "18", "--if-exists", "--execute").stdout
    expect("Not found: 1 key" in said and "Erased" not in said, said)


def the_topics_limits_are_kept(cluster):
    cluster.create_topic("small", 1, *COMPACTED, "--config", "max.message.bytes=500",
                         "--config", "min.compaction.lag.ms=3600000")
    keys = [f"player-{n}" for n in range(100)]
    put(cluster, "small", *((0, key, "v") for key in keys),
        producer=Producer({"bootstrap.servers": cluster.bootstrap, "batch.size": 300}))
    refused(cluster, "Give --wait 4200", "small", *keys, "--execute")
    expect(all(table(cluster, "small").values()), "a tombstone was written")
    cluster.set_on_all_brokers("topic", "small", "min.compaction.lag.ms", "100")
    erase(cluster, "small", *keys)


def transactions_count_however_they_end(cluster):
    cluster.create_topic("paid", 1, *COMPACTED)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "payer",
                         "transaction.timeout.ms": 600_000})
    producer.init_transactions(WAIT_SECONDS_MAX)
    put(cluster, "paid", (0, "kept", secret("paid")))
    producer.begin_transaction()
    put(cluster, "paid", (0, "aborted", secret("paid")), (0, "kept", None), producer=producer)
    producer.abort_transaction(WAIT_SECONDS_MAX)
    producer.begin_transaction()
    put(cluster, "paid", (0, "open", secret("paid")), producer=producer)
    receipt = erase(cluster, "paid", "kept", "aborted", "open", status=1, wait=0)
    expect(remains(receipt, "replica", "a transaction that began"), f"{receipt}")
    producer.commit_transaction(WAIT_SECONDS_MAX)
    expect_erased(cluster, "paid", "paid", "kept", "aborted", "open")
    refused(cluster, "the cluster writes", "__transaction_state", "payer", "--execute")


def a_trim_hides_no_value(cluster):
    cluster.create_topic("trimmed", 1, "--config", "cleanup.policy=compact,delete")
    put(cluster, "trimmed", (0, "ann", secret("trimmed")), (0, "bob", "stays"))
    erase(cluster, "trimmed", "nobody", "--if-exists")
    cluster.run("topic", "trim", "trimmed", "--before", 1, "--execute")
    expect_erased(cluster, "trimmed", "trimmed", "ann", "--if-exists")
    expect(table(cluster, "trimmed") == {"bob": "stays"}, "the rest of the batch is gone")


def a_trim_past_the_tombstone_hides_no_value(cluster):
    cluster.create_topic("passed", 1, "--config", "cleanup.policy=compact,delete")
    put(cluster, "passed", (0, "ann", secret("passed")), (0, "bob", "b"))
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "passer"})
    producer.init_transactions(WAIT_SECONDS_MAX)
    producer.begin_transaction()
    put(cluster, "passed", (0, "open", "x"), producer=producer)
    with ThreadPoolExecutor() as pool:
        erasure = pool.submit(expect_erased, cluster, "passed", "passed", "ann", "bob")
        cluster.wait("the tombstones are written",
                     lambda: table(cluster, "passed") == {"ann": None, "bob": None, "open": "x"})
        cluster.run("topic", "trim", "passed", "--before", 4, "--execute")
        producer.commit_transaction(WAIT_SECONDS_MAX)
        erasure.result()


def dropped_records_count_only_with_a_value_of_the_keys(cluster):
    data = cluster[2].data
    packer = Producer({"bootstrap.servers": cluster.bootstrap, "compression.type": "zstd"})
    cluster.create_topic("cut", 1, *COMPACTED)
    put(cluster, "cut", (0, "ann", None), (0, "bob", "b" * 500), producer=packer)
    kept = data / "cut-0.0-1.0badf00d.unconfirmed"
    shutil.copy(data / "cut-0" / f"{0:020}.log", kept)
    put(cluster, "cut", (0, "ann", secret("cut")))
    expect_erased(cluster, "cut", "cut", "ann")
    cluster.wait("the file is named", lambda: remains(
        erase(cluster, "cut", "bob", status=1, wait=1), "file", f"{kept} keeps records that a "
        "replica has dropped, and has a value", 2))
    expect(kept.exists(), "the file is gone")


def files_that_are_set_aside_are_named_and_stay(cluster):
    cluster.create_topic("aside", 1, *COMPACTED)
    put(cluster, "aside", (0, "ann", secret("aside")))
    data = cluster[2].data
    stray = data / f"aside-7.{'0' * 32}-stray"
    stray.mkdir()
    files = [data / "aside-0.0-0.0badf00d.dropped", data / "aside-0.0-0.0badf00d.unconfirmed",
             data / "aside-0" / f"{0:020}.damaged", stray / "records"]
    for path in [*files, data / "aside-0-0.0-0.0badf00d.dropped"]:
        path.write_bytes(secret("aside") if path in files else b"of another topic")
    named = [*files[:3], stray]

    def only_files_remain():
        receipt = erase(cluster, "aside", "ann", status=1, wait=1)
        expect(all(remains(receipt, "file", str(path), 2) for path in named), f"{receipt}")
        return len(receipt["remaining"]) == len(named)

    cluster.wait("nothing but those files remains", only_files_remain)
    expect(sorted(on_disks(cluster, "aside")) == sorted(files), f"{on_disks(cluster, 'aside')}")
    for path in files:
        path.unlink()
    shutil.rmtree(stray)
    erase(cluster, "aside", "ann")


def a_replica_that_was_moved_away_leaves_nothing(cluster):
    cluster.create_topic("moved", 1, *COMPACTED)
    put(cluster, "moved", (0, "ann", secret("moved")))
    ask(cluster[1], "AlterPartitionReassignments", 0, timeout_ms=30_000, topics=[
        {"name": "moved", "partitions": [{"partition_index": 0, "replicas": [1, 2]}]}])
    cluster.wait("a broker has given its replica up", lambda: any(
        list(node.data.glob("moved-0.*-delete")) for node in cluster))
    expect_erased(cluster, "moved", "moved", "ann")


@guards("erased")
def test_an_erasure_clears_or_names_each_place(folder):
    with Cluster(folder, settings=SETTINGS) as cluster:
        plans_and_refusals_write_nothing(cluster)
        keys_are_bytes_in_any_partition_while_others_write(cluster)
        keys_are_taken_as_written(cluster)
        the_topics_limits_are_kept(cluster)
        transactions_count_however_they_end(cluster)
        a_trim_hides_no_value(cluster)
        a_trim_past_the_tombstone_hides_no_value(cluster)
        dropped_records_count_only_with_a_value_of_the_keys(cluster)
        files_that_are_set_aside_are_named_and_stay(cluster)
        a_replica_that_was_moved_away_leaves_nothing(cluster)
