"""`moldau topic erase` clears the disks and the bucket, whatever is killed meanwhile."""

import os
import re
import shutil
import subprocess
import time

from confluent_kafka import Producer

from tests.cluster.erasing import erase, holders, remains, secret
from tests.lib import segments
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards
from tests.tier.sites import Site
from tests.tier.stores import BUCKET, SERVER, VERSIONING, S3Server

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
# Nothing but the erasure removes a record within the test's time.
SETTINGS = {"log.cleaner.backoff.ms": 3_600_000, "log.segment.delete.delay.ms": 3_600_000,
            "moldau.journal.bytes": 4 << 20, "moldau.disk.reserve.bytes": 1 << 20}


def put(site, topic, key, codec="none", partition=0):
    """The key's secret, in one batch with a record that stays and makes compression pay."""
    producer = Producer({"bootstrap.servers": site.bootstrap, "compression.type": codec,
                         "linger.ms": 10_000})
    producer.list_topics(topic, WAIT_SECONDS_MAX)
    producer.produce(topic, secret(key), key, partition)
    producer.produce(topic, "x" * 4000, f"beside-{key}", partition)
    expect(producer.flush(WAIT_SECONDS_MAX) == 0, f"{key} is not written")


def begin_erasure(site, keys):
    return subprocess.Popen([MOLDAU, "topic", "erase", "people", *keys, "--execute", "-b",
                             site.bootstrap], stdout=subprocess.PIPE, text=True)


def has_tombstones(site, keys):
    return all(f'"key":"{key}","value":null' in "".join(site.read("people", "--json"))
               for key in keys)


def expect_gone(site, bucket, *keys):
    for key in keys:
        left = holders(key, bucket, *(node.data for node in site))
        expect(not left, f"{key} is still in {left}")


def fill(site, bucket):
    site.tiered("people", 3, "cleanup.policy=compact")
    for number, codec in enumerate(CODECS):
        put(site, "people", codec, codec, number % 3)
    site.tier("sync")
    stored = {batch.codec for path in site[1].data.glob("people-*/*.log")
              for batch in segments.batches(path)}
    expect(len(stored) == len(CODECS), f"the segments have only {stored}")
    for codec in CODECS:
        expect(holders(codec, bucket), f"the bucket lacks {codec}")
        for node in site:
            names = {path.suffix for path in holders(codec, node.data)}
            expect(".log" in names, f"node {node.id} has {codec} only in {names}")
    expect(any(path.name == "moldau.journal" for codec in CODECS
               for path in holders(codec, site[1].data)), "no journal has a value")


@guards("erased")
def test_no_disk_and_no_object_has_an_erased_value(folder):
    with (S3Server(folder, versioned=False) as s3,
          Site(folder, "main", 3, s3.settings() | SETTINGS) as site):
        bucket = s3.data / BUCKET
        fill(site, bucket)
        site[3].kill()
        site.wait_until_out_of_isr(site[3], "people")
        with begin_erasure(site, CODECS) as command:
            site.wait("the tombstones are written", lambda: has_tombstones(site, CODECS))
            command.kill()
        receipt = erase(site, "people", *CODECS, status=1, wait=0)
        expect(remains(receipt, "replica", broker=3), f"{receipt}")
        expect(holders("zstd", site[3].data), "the absent broker has lost the value")
        site.start()
        site.wait_for_full_isr("people")
        # The store keeps the erasure from ending before the leader is killed.
        put(site, "people", "late")
        site.tier("sync")
        s3.kill()
        with begin_erasure(site, [*CODECS, "late"]) as command:
            try:
                leader = site.leader("people")
                site.wait("a leader has compacted", lambda: not holders(
                    "late", leader.data / "people-0"))
                leader.kill()
                s3.start()
                site.start()
                said = command.communicate(timeout=WAIT_SECONDS_MAX)[0]
            finally:
                command.kill()
        expect(command.returncode == 0 and "Erased: " in said, said)
        expect_gone(site, bucket, *CODECS, "late")
        kept = [line for line in site.read("people") if re.fullmatch("x{4000}", line)]
        expect(len(kept) == len(CODECS) + 1, "other keys have lost their values")
        site.tier("sync")
        site.tier("check", "--read-all")
        if SERVER == "minio":
            s3.call("PUT", "", {"versioning": ""}, VERSIONING)
            put(site, "people", "versioned")
            site.tier("sync")
            receipt = erase(site, "people", "versioned", status=1)
            expect(remains(receipt, "store", "older versions"), f"{receipt}")
            expect(holders("versioned", bucket), "the bucket has kept no version")


def a_trim_and_interrupted_uploads_hide_no_value(site):
    site.tiered("trimmed", 1, "cleanup.policy=compact,delete")
    put(site, "trimmed", "ann")
    site.tier("sync")
    (stored,) = holders("ann", site.store)
    base, writer, nonce = stored.stem.split("-")
    os.link(stored, stored.with_stem(f"{base}-{writer}-{int(nonce) // 2}"))
    foreign = stored.with_suffix(".bak")
    os.link(stored, foreign)
    stored.with_name(f".put-{time.time_ns() // 10**6}-00").write_bytes(secret("ann"))
    site.run("topic", "trim", "trimmed", "--before", 1, "--execute")
    site.wait("the receipt names the object that no broker has written", lambda: remains(
        erase(site, "trimmed", "ann", "--if-exists", status=1, wait=1), "store", foreign.name))
    foreign.unlink()
    erase(site, "trimmed", "ann", "--if-exists")
    expect_gone(site, site.store, "ann")


def objects_that_no_leader_replaces_are_named(site):
    site.tiered("frozen", 1, "cleanup.policy=compact")
    put(site, "frozen", "bob")
    site.tier("sync")
    site.run("config", "set", "topic", "frozen", "remote.log.copy.disable=true")
    receipt = erase(site, "frozen", "bob", status=1)
    expect(remains(receipt, "store", "remote.log.copy.disable"), f"{receipt}")
    expect(holders("bob", site.store), "the store has lost the value")
    site.run("config", "set", "topic", "frozen", "remote.storage.enable=false",
             "remote.log.delete.on.disable=true")
    erase(site, "frozen", "bob")
    expect_gone(site, site.store, "bob")
    rescued = site.store / f"{site.id}.rescued" / "AAAAAAAAAAAAAAAAAAAAAg" / "0"
    rescued.mkdir(parents=True)
    (rescued / f"{0:020}-0-{1:016}.log").write_bytes(secret("bob"))
    receipt = erase(site, "frozen", "bob", status=1)
    expect(remains(receipt, "store", "moldau tier remove"), f"{receipt}")


def deleted_topics_are_awaited_and_a_drill_is_named(site, folder):
    site.tiered("again", 1, "cleanup.policy=compact")
    put(site, "again", "cat")
    site.run("topic", "fork", "again", "fork")
    site.tier("sync")
    site.run("topic", "delete", "again", "fork")
    site.tiered("again", 1, "cleanup.policy=compact")
    erase(site, "again", "cat", "--if-exists")
    expect_gone(site, site.store, "cat")
    put(site, "again", "dan")
    site.tier("sync")
    with Site(folder, "spare") as spare:
        spare.restore(site, "--topic", "again")
    copies = [(each["kind"], each["name"]) for each in erase(site, "again", "dan")["copies"]]
    expect(copies == [("restore", spare.id)], f"{copies}")


def objects_of_trimmed_and_deleted_letters_count(site):
    site.tiered("jobs", 1, "cleanup.policy=compact")
    site.tiered("dlq.jobs", 1, "errors.deadletterqueue.group.enable=true")
    put(site, "dlq.jobs", "gus")
    site.tier("sync")
    site.run("topic", "trim", "dlq.jobs", "--before", 1, "--execute")
    receipt = erase(site, "jobs", "gus", "--if-exists", status=1)
    expect(remains(receipt, "store", "keeps trimmed records"), f"{receipt}")
    erase(site, "jobs", "nobody", "--if-exists")
    site.run("topic", "trim", "dlq.jobs", "--before", "end", "--execute")
    receipt = erase(site, "jobs", "gus", "--if-exists", status=1, wait=1)
    expect(remains(receipt, "store", "file.delete.delay.ms"), f"{receipt}")
    site.run("topic", "delete", "dlq.jobs")
    erase(site, "jobs", "gus", "--if-exists")
    expect_gone(site, site.store, "gus")


def rescued_records_count_only_with_a_value(site):
    site.tiered("lost", 1, "cleanup.policy=compact")
    put(site, "lost", "eve")
    site.tier("sync")
    (stored,) = holders("eve", site.store)
    rescued = site.store / f"{site.id}.rescued" / "AAAAAAAAAAAAAAAAAAAAAw" / "0"
    shutil.copytree(stored.parent, rescued)
    put(site, "lost", "fay")
    erase(site, "lost", "fay")
    receipt = erase(site, "lost", "eve", status=1)
    expect(remains(receipt, "store", "has rescued records with a value"), f"{receipt}")
    expect(holders("eve", rescued), "the rescued records are gone")


@guards("erased")
def test_an_erasure_clears_or_names_each_object(folder):
    with Site(folder, "main", 1, SETTINGS) as site:
        a_trim_and_interrupted_uploads_hide_no_value(site)
        deleted_topics_are_awaited_and_a_drill_is_named(site, folder)
        objects_of_trimmed_and_deleted_letters_count(site)
        rescued_records_count_only_with_a_value(site)
        objects_that_no_leader_replaces_are_named(site)
