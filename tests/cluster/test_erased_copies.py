"""An erasure accounts for what the cluster has made of its topic, and takes lists of keys."""

from tests.cluster.erasing import COMPACTED, erase, remains, secret
from tests.cluster.share_wire import FAST, REJECT, Member, Queue, port_of
from tests.cluster.test_erasure import SETTINGS, expect_erased, on_disks, put, refused, table
from tests.lib.harness import Cluster, expect, guards


def topics_left(receipt):
    expect(len(remains(receipt, "topic")) == len(receipt["remaining"]), f"{receipt}")
    return sorted(each["reason"].split()[0] for each in receipt["remaining"])


def forks_remain_until_their_value_is_gone(cluster):
    for topic in ("players", "wallets"):
        cluster.create_topic(topic, 1, *COMPACTED)
        put(cluster, topic, (0, "bob", "stays"))
    cluster.run("topic", "fork", "players", "early")
    put(cluster, "players", (0, "ann", secret("players")))
    put(cluster, "wallets", (0, "ann", "of another topic"))
    for source, name in (("wallets", "other"), ("players", "then"), ("players", "middle"),
                         ("middle", "test")):
        cluster.run("topic", "fork", source, name)
    cluster.run("topic", "delete", "middle")
    said = cluster.run("topic", "erase", "players", "ann").stdout
    expect("then has records of players, and has a value of ann" in said, said)
    receipt = erase(cluster, "players", "ann", status=1)
    expect(topics_left(receipt) == ["test", "then"], f"{receipt}")
    expect(sorted(each["name"] for each in receipt["copies"]) == ["early", "test", "then"], receipt)
    expect(table(cluster, "then")["ann"] and table(cluster, "test")["ann"], "a fork was changed")
    erase(cluster, "then", "ann")
    cluster.run("topic", "delete", "test")
    expect_erased(cluster, "players", "players", "ann")
    expect(table(cluster, "other")["ann"] == "of another topic", "another topic was changed")


def letters_count_only_with_a_copy_from_that_topic(cluster):
    cluster.create_topic("dlq.all", 1, "--config", "errors.deadletterqueue.group.enable=true")
    for topic, copies in (("jobs", "true"), ("bare", "false")):
        cluster.create_topic(topic, 1, *COMPACTED)
        put(cluster, topic, (0, "ann", secret(topic)))
        queue = Queue(cluster, topic, 1, "errors.deadletterqueue.topic.name=dlq.all",
                      f"errors.deadletterqueue.copy.record.enable={copies}", is_new=False)
        worker = Member(queue, port_of(cluster[1]), "worker")
        expect(worker.fetch() == [(0, 0, 1)], "the job is not delivered")
        worker.acknowledge([(0, 0, REJECT)], epoch=-1)
        cluster.wait("the letter is written", lambda queue=queue: queue.start_offset() == 1)
    expect_erased(cluster, "bare", "bare", "ann")
    expect(topics_left(erase(cluster, "jobs", "ann", status=1)) == ["dlq.all"], "the letter")
    expect(on_disks(cluster, "jobs"), "the letter is gone")


def a_trimmed_letter_counts_until_its_bytes_are_gone(cluster):
    cluster.run("topic", "trim", "dlq.all", "--before", 1, "--execute")
    receipt = erase(cluster, "jobs", "ann", status=1)
    expect(remains(receipt, "file", "keeps trimmed records") == receipt["remaining"], receipt)
    put(cluster, "jobs", (0, "bob", secret("bob")))
    expect_erased(cluster, "jobs", "bob", "bob")
    cluster.run("topic", "trim", "dlq.all", "--before", "end", "--execute")
    expect_erased(cluster, "jobs", "jobs", "ann")


def a_deleted_topic_of_letters_leaves_no_file(cluster):
    put(cluster, "dlq.all", (0, "cyd", secret("cyd")))
    cluster.run("topic", "delete", "dlq.all")
    expect_erased(cluster, "jobs", "cyd", "cyd", "--if-exists")


def lists_are_read_as_people_save_them(cluster, folder):
    cluster.create_topic("listed", 1, *COMPACTED)
    path = folder / "keys.txt"
    for number, (encoding, text) in enumerate((
            ("utf-8-sig", "{}\r\n{}\r\n\r\n"), ("utf-16", "{}\r\n{}"),
            ("utf-16-be", "\ufeff{}\n{}\n"), ("utf-8", "{}\n{}"))):
        keys = [f"müller {number}", f"-{number}"]
        put(cluster, "listed", *((0, key, "v") for key in keys))
        path.write_bytes(text.format(*keys).encode(encoding))
        receipt = erase(cluster, "listed", "--keys-file", path)
        expect([each["key"] for each in receipt["keys"]] == keys, f"{encoding}: {receipt}")
    expect(not any(table(cluster, "listed").values()), table(cluster, "listed"))
    put(cluster, "listed", (0, "ann", "v"), (0, "b\u200bob", "v"))
    for key, shown in (("\ufeffann", "U+FEFF"), ("ann\r", "U+000D"), ("ann ", "U+0020"),
                       ("ann\u00a0", "U+00A0"), ("m\udcfcller", "0xFC")):
        refused(cluster, shown, "listed", "b\u200bob", key, "--if-exists", "--execute")
    for text, shown in (('"ann"\r\n', "quotation mark"), ("ann;\r\n", "separator")):
        path.write_text(text)
        refused(cluster, shown, "listed", "--keys-file", path, "--if-exists", "--execute")
    path.write_bytes("müller 0\n".encode("cp1252"))
    refused(cluster, "not UTF-8", "listed", "--keys-file", path, "--if-exists", "--execute",
            status=2)
    path.write_bytes(b"\r\n")
    refused(cluster, "has no key", "listed", "--keys-file", path, "--execute", status=2)
    expect(table(cluster, "listed")["b\u200bob"] == "v", "a refused run has written a tombstone")
    erase(cluster, "listed", "b\u200bob")


@guards("erased")
def test_copies_with_a_value_remain_and_no_key_of_a_list_is_missed(folder):
    with Cluster(folder, 1, FAST | SETTINGS) as cluster:
        forks_remain_until_their_value_is_gone(cluster)
        letters_count_only_with_a_copy_from_that_topic(cluster)
        a_trimmed_letter_counts_until_its_bytes_are_gone(cluster)
        a_deleted_topic_of_letters_leaves_no_file(cluster)
        lists_are_read_as_people_save_them(cluster, folder)
