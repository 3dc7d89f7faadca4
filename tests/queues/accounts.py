"""Accounts whose balances depend on the order of their entries, and the audit of what workers did.

An entry is applied when a worker gets it in order to accept it. The books remember only the last
entry of each account, so they survive no other repeat than the one that `moldau.share.order=key`
allows: that of the account's present entry.
"""

import collections
import dataclasses
import json
import random

import confluent_kafka

from tests.lib.harness import WAIT_SECONDS_MAX, expect
from tests.queues.workers import Worker, produce, set_group, wait_until_finished

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
ORDERED = {"moldau_share_order": "key", "moldau_share_backoff_ms": 10,
           "moldau_share_backoff_max_ms": 40}


@dataclasses.dataclass(frozen=True)
class Entry:
    number: int  # its offset, in a topic without transactions
    account: str
    fails_first: bool

    def line(self):
        verbs = "release,stall" if self.fails_first else "stall"
        return f"{self.account}:e{self.number} {verbs}"


def balances_after(entries):
    balances = collections.defaultdict(int)
    for entry in entries:
        balances[entry.account] = balances[entry.account] * 31 + entry.number + 1
    return balances


class Accounts:
    """A new topic of one partition, so that all members of a group compete for each account."""

    def __init__(self, cluster, topic, *options):
        self.cluster, self.topic = cluster, topic
        self.entries, self.random = [], random.Random(1)
        cluster.create_topic(topic, 1, *options)

    def write(self, codecs=CODECS, options=()):
        """Of batches with many accounts a leader acquires most, and of the others a small part."""
        for codec in codecs:
            accounts = [self.random.randrange(among) for among in (150, 6) for _ in range(40)]
            more = [Entry(number, f"account{account}", self.random.random() < 0.1)
                    for number, account in enumerate(accounts, len(self.entries))]
            self.entries += more
            produce(self.cluster, self.topic, map(Entry.line, more), "-K", ":", "--codec", codec,
                    "--batch-bytes", 1200, *options)

    def write_transactions(self):
        """One that is aborted, and one that is committed."""
        producer = confluent_kafka.Producer({"bootstrap.servers": self.cluster.bootstrap,
                                             "transactional.id": "regretful", "log_level": 3})
        producer.init_transactions(WAIT_SECONDS_MAX)
        producer.begin_transaction()
        for account in range(10):
            producer.produce(self.topic, "aborted accept", f"account{account}")
        expect(producer.flush(WAIT_SECONDS_MAX) == 0, "the records to abort are not written")
        producer.abort_transaction(WAIT_SECONDS_MAX)
        self.write(["lz4"], ["--transactional-id", "certain"])

    def leave_to(self, group, start):
        """Writes entries for a group that has all the settings, and stands at an offset."""
        self.write(["zstd", "none"])
        set_group(self.cluster, group, **ORDERED, moldau_share_delay_ms=1)
        self.cluster.run("group", "reset", group, "--share", "--topic", self.topic, "--to", start,
                         "--execute")

    def take_over(self, folder, copy, group, start):
        """In a copy of the cluster, after leave_to()."""
        here, there = ({each["key"]: each["value"]
                        for each in cluster.query("config", "describe", "group", group)}
                       for cluster in (copy, self.cluster))
        expect(here == there and "moldau.share.delay.ms" in here, f"{here} in place of {there}")
        self.settle(folder, copy, group, start)

    def settle(self, folder, cluster, group, start=0):
        """One worker finishes the group's work."""
        with Worker(folder, "python", cluster.bootstrap, group, self.topic, long_ms=0) as worker:
            cluster.wait(f"{group} gets records", worker.deliveries)
            wait_until_finished(cluster, group)
            worker.leave()
        self.audit([worker], start)

    def audit(self, workers, start=0):
        """Of a group that has finished all entries from the offset `start` on. Gives counts."""
        applied, newest, counts = [], {}, collections.Counter()
        last_applied = {}
        deliveries = [each for worker in workers for each in worker.deliveries()]
        for delivery in sorted(deliveries, key=lambda each: each.micros):
            expect(delivery.name != "aborted", f"{workers[0].client} got an aborted record")
            entry = self.entries[int(delivery.name[1:])]
            if entry.number < newest.get(entry.account, start):
                # A member whose leader has changed may still work, but its verdict does not count.
                expect(not delivery.is_confirmed,
                       f"{workers[0].client}: {entry} came after a later entry: {delivery}")
                counts["outdated"] += 1
                continue
            newest[entry.account] = entry.number
            if entry.fails_first and delivery.count == 1:
                counts["released"] += 1
            elif last_applied.get(entry.account) == entry:
                counts["repeated"] += 1
            else:
                last_applied[entry.account] = entry
                applied.append(entry)
        found, wanted = balances_after(applied), balances_after(self.entries[start:])
        missing = sorted(set(self.entries[start:]) - set(applied), key=lambda each: each.number)
        expect(found == wanted, f"{workers[0].client}: wrong balances, without {missing[:5]}")
        return json.dumps({"applied": len(applied), **counts})
