"""What a running producer is told across promotions, request by request."""

import concurrent.futures
import contextlib

from tests.lib.batches import batch
from tests.lib.harness import expect, guards
from tests.lib.messages import ask
from tests.lib.regions import Region

NONE, NOT_ENOUGH_REPLICAS, INVALID_TXN_STATE, UNKNOWN_PRODUCER, ABORTABLE = 0, 19, 48, 59, 120
UNKNOWN_MEMBER, OUT_OF_ORDER, INVALID_MAPPING, FENCED, UNSTABLE = 25, 45, 49, 90, 88
RETRIED = (6, 14, 15, 16, NOT_ENOUGH_REPLICAS, 51, UNSTABLE)


def settled(region, request):
    return region.wait("a final response",
                       lambda: (said := request())["error_code"] not in RETRIED and said)


class Producer:
    """Of partition 0 of `orders`. `version` is that of the transaction protocol."""

    def __init__(self, region, name=None, version=2):
        self.name, self.group, self.version, self.sequence = name, name, version, 0
        self.identity = {"producer_id": -1, "producer_epoch": -1}
        self.init(region)

    def call(self, region, api, version, **given):
        def request():
            if self.name:
                ask(region[1], "FindCoordinator", 3, key=self.name, key_type=1)
            return ask(region[1], api, version, transactional_id=self.name, **self.identity,
                       **given)

        return settled(region, request)

    def take(self, said):
        if said["error_code"] == NONE and said.get("producer_id", -1) >= 0:
            self.identity, self.sequence = {key: said[key] for key in self.identity}, 0
        return said["error_code"]

    def init(self, region):
        said = self.call(region, "InitProducerId", 4, transaction_timeout_ms=600_000)
        expect(self.take(said) == NONE, said)

    def end(self, region, commit=True, hears=True):
        said = self.call(region, "EndTxn", 3 + self.version, committed=commit)
        return self.take(said) if hears else said["error_code"]

    def offer(self, region, value, sequence, **form):
        records = batch(value.encode(), producer=(*self.identity.values(), sequence),
                        transactional=bool(self.name), **form)
        said = ask(region[1], "Produce", 12, transactional_id=self.name, acks=-1, timeout_ms=60_000,
                   topic_data=[{"name": "orders",
                                "partition_data": [{"index": 0, "records": records}]}])
        return said["responses"][0]["partition_responses"][0]

    def send(self, region, value):
        error = settled(region, lambda: self.offer(region, value, self.sequence))["error_code"]
        self.sequence += error == NONE
        return error

    def recover(self, region):
        expect(self.end(region, commit=False) == NONE, "the abort has failed")
        if self.version == 1:
            self.init(region)


@contextlib.contextmanager
def linked(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        us.link_from(eu, "orders")
        eu.link_from(us, "orders")
        yield eu, us


def same(found, wanted):
    expect(found == wanted, f"{found}, and not {wanted}")


def has_committed(region, wanted):
    region.wait(f"{region.name} has {wanted}",
                lambda: region.values("orders", "--isolation", "read_committed") == wanted)


@guards("running-clients", short=True)
def test_a_batch_waits_for_the_new_writer_and_is_stored_once(folder):
    with linked(folder) as (eu, us):
        old, new = Producer(eu), Producer(us)
        same(old.send(eu, "a"), NONE)
        us.wait_for_no_lag("eu", "orders")
        us.run("link", "switchover", "eu")
        same(settled(us, lambda: old.offer(us, "a", 0))["base_offset"], 0)
        same(new.send(us, "b"), NONE)
        same(old.offer(eu, "c", 1)["error_code"], NOT_ENOUGH_REPLICAS)
        eu.wait_for_no_lag("us", "orders")
        same(Producer(eu).offer(eu, "x", 0)["error_code"], NOT_ENOUGH_REPLICAS)
        us[1].kill()
        eu.run("link", "failover", "us")
        new.sequence += 3  # as if the failover had lost these
        same([old.send(eu, "c"), new.send(eu, "d")], [NONE, NONE])
        same(eu.values("orders"), ["a", "b", "c", "d"])
        same([each["offset"] for each in eu.records("orders")], [0, 1, 2, 3])


@guards("running-clients")
def test_the_records_tell_a_retry_from_a_producer_that_begins_again(folder):
    def offer(region, producer, value, sequence, **form):
        said = settled(region, lambda: producer.offer(region, value, sequence, **form))
        return said["error_code"], said["base_offset"]

    with linked(folder) as (eu, us):
        trimmed, slow, purged, stamped = (Producer(eu) for _ in range(4))
        same(offer(eu, trimmed, "a", 0, age=600_000), (NONE, 0))
        same(offer(eu, slow, "b", 0, age=600_000), (NONE, 1))
        same([purged.send(eu, "c"), purged.send(eu, "d"), stamped.send(eu, "e")], [NONE] * 3)
        us.wait_for_no_lag("eu", "orders")
        us.run("link", "failover", "eu")
        us.run("topic", "trim", "orders", "--before", 1, "--execute")
        us[1].kill()  # A clean stop would mark the producers in its snapshot.
        us.start()
        same(offer(us, slow, "b", 0, packed=True), (NONE, 1))
        same(offer(us, trimmed, "x", 0), (OUT_OF_ORDER, -1))
        same(offer(us, purged, "g", 1), (OUT_OF_ORDER, -1))
        for _ in range(2):
            same([offer(us, purged, "f", 0), offer(us, purged, "g", 1)], [(NONE, 5), (NONE, 6)])
        us.run("config", "set", "topic", "orders", "message.timestamp.type=LogAppendTime",
               "compression.type=zstd")
        same([offer(us, stamped, "e", 0), offer(us, stamped, "h", 0)], [(NONE, 4), (NONE, 7)])
        same(us.values("orders"), list("bcdefgh"))
        # It begins again, and its second batch arrives first.
        same([offer(us, slow, "j", 1), offer(us, slow, "i", 0), offer(us, slow, "b", 0)],
             [(NONE, 8), (OUT_OF_ORDER, -1), (NONE, 1)])


@guards("running-clients")
def test_a_repeated_commit_succeeds_after_a_switchover_there_and_back(folder):
    with linked(folder) as (eu, us):
        producers, wanted = [Producer(eu, f"v{version}", version) for version in (1, 2)], []
        for old, new in ((eu, us), (us, eu)):
            for one in producers:
                wanted.append(f"{one.name} in {old.name}")
                same([one.send(old, wanted[-1]), one.end(old, hears=False)], [NONE, NONE])
            new.wait_for_no_lag(old.name, "orders")
            new.run("link", "switchover", old.name)
            new[1].stop()
            new.start()
            for one in producers:
                same([one.end(new, hears=False), one.end(new)], [NONE, NONE])
            same(producers[0].send(new, "x"), ABORTABLE)
            producers[0].recover(new)
            has_committed(new, wanted)


@guards("running-clients")
def test_no_cluster_tells_the_wrong_outcome_after_a_failover(folder):
    with linked(folder) as (eu, us):
        done = [Producer(eu, f"done{version}", version) for version in (1, 2)]
        cut_off = [Producer(eu, f"open{version}", version) for version in (1, 2)]
        for one in done:
            same([one.send(eu, one.name), one.end(eu, hears=False)], [NONE, NONE])
        has_committed(us, ["done1", "done2"])
        same([one.send(eu, "x") for one in cut_off], [NONE, NONE])
        us.wait("the copy", lambda: len(us.values("orders", "--isolation", "read_uncommitted")) > 3)
        us.run("link", "failover", "eu")
        same([one.send(us, "x") for one in cut_off], [ABORTABLE, ABORTABLE])
        same([one.end(us) for one in done], [INVALID_TXN_STATE, NONE])
        eu.wait_for_state("us", "orders", "mirroring")
        for region in (eu, us):
            same([one.end(region) for one in cut_off], [UNKNOWN_PRODUCER, ABORTABLE])
        for one in cut_off:
            one.recover(us)
            same([one.send(us, one.name), one.end(us)], [NONE, NONE])
        has_committed(us, ["done1", "done2", "open1", "open2"])


def send_offsets(region, job, topic, offset=0, wanted=NONE):
    def request():
        ask(region[1], "FindCoordinator", 3, key=job.group)
        partitions = [{"partition_index": 0, "committed_offset": offset}]
        said = ask(region[1], "TxnOffsetCommit", 5, transactional_id=job.name, group_id=job.group,
                   member_id="", **job.identity,
                   topics=[{"name": topic, "partitions": partitions}])
        return said["topics"][0]["partitions"][0]

    same(settled(region, request)["error_code"], wanted)


def offset_of(region, group):
    def request():
        said = ask(region[1], "OffsetFetch", 7, group_id=group, require_stable=True,
                   topics=[{"name": "orders", "partition_indexes": [0]}])
        return said if said["error_code"] else said["topics"][0]["partitions"][0]

    return settled(region, request)["committed_offset"]


def switch_over(old, new):
    new.wait_for_state(old.name, "orders", "mirroring")
    new.run("link", "switchover", old.name)


@guards("running-clients")
def test_a_job_without_members_must_read_the_offsets_of_the_promotion(folder):
    with linked(folder) as (eu, us):
        def commit_at_source(offset):
            for job in at_source:
                send_offsets(eu, job, "orders", offset)
                same(job.end(eu), NONE)

        eu.write("orders", ["a", "b", "c"])
        at_source = [Producer(eu, name)
                     for name in ("early", "watched", "forgotten", "first", "late")]
        us.wait_for_no_lag("eu", "orders")
        ask(us[1], "FindCoordinator", 3, key="first")
        same(offset_of(us, "first"), -1)
        commit_at_source(1)
        early, watched, forgotten, first = (Producer(us, job.name) for job in at_source[:4])
        for job in (early, watched, forgotten):
            us.wait("the copy", lambda job=job: offset_of(us, job.name) == 1)
        commit_at_source(2)
        switch_over(eu, us)
        same([offset_of(us, group) for group in ("watched", "first", "late")], [2, 2, 2])
        send_offsets(us, Producer(us, "late"), "orders", 3)
        send_offsets(us, early, "orders", 3, UNKNOWN_MEMBER)
        early.recover(us)  # without reading again
        for job in (early, watched, first, forgotten):
            if job is forgotten:
                us[1].stop()
                us.start()
                same(offset_of(us, job.group), 2)  # by another consumer
            for _ in range(2):
                send_offsets(us, job, "orders", 3, UNKNOWN_MEMBER)
            if job is watched:
                job.name, job.identity = "restarted", Producer(us, "restarted").identity
            else:
                job.recover(us)
            same(offset_of(us, job.group), 2)
            send_offsets(us, job, "orders", 3)
            same([job.end(us), offset_of(us, job.group)], [NONE, 3])


@guards("running-clients")
def test_a_commit_without_records_gets_its_own_outcome_after_a_switchover(folder):
    with linked(folder) as (eu, us):
        eu.create_topic("local", 1)
        done = [Producer(eu, f"done{version}", version) for version in (1, 2)]
        undone = [Producer(eu, f"open{version}", version) for version in (1, 2)]
        for one in done + undone:
            same([one.send(eu, "a"), one.end(eu, commit=one in undone)], [NONE, NONE])
            send_offsets(eu, one, "local")
        same([one.end(eu, hears=False) for one in done], [NONE, NONE])
        switch_over(eu, us)
        same([one.end(us) for one in done + undone], [NONE, NONE, UNKNOWN_PRODUCER, ABORTABLE])
        told = ask(us[1], "DescribeTransactions", 0, transactional_ids=["done2"])
        same(told["transaction_states"][0]["transaction_timeout_ms"], 600_000)


@guards("running-clients")
def test_a_commit_that_a_failover_has_lost_differs_from_one_without_records(folder):
    with linked(folder) as (eu, us), Region(folder, "uk") as uk:
        uk.link_from(us, "orders")
        done, lost, old = Producer(eu, "done"), Producer(eu, "lost"), Producer(eu, "old", 1)
        same([old.send(eu, "a"), old.end(eu)], [NONE, NONE])
        for one in (lost, done):
            send_offsets(eu, one, "orders", 1)
            same(one.end(eu, hears=one is lost), NONE)
        us.wait("the cut", lambda: offset_of(us, "done") == 1)
        us.run("link", "pause", "eu")
        send_offsets(eu, lost, "orders", 2)
        same(old.call(eu, "AddOffsetsToTxn", 3, group_id="old")["error_code"], NONE)
        eu[1].kill()
        us.run("link", "failover", "eu")
        same([done.end(us), lost.end(us)], [NONE, ABORTABLE])
        switch_over(us, uk)
        same(old.end(uk), INVALID_TXN_STATE)


@guards("running-clients")
def test_a_stale_instance_that_wakes_first_after_a_switch_back_is_fenced(folder):
    with linked(folder) as (eu, us):
        stale, idle = Producer(eu, "job"), Producer(eu, "idle")
        switch_over(eu, us)
        successor = Producer(us, "job")
        same([successor.send(us, "a"), successor.end(us)], [NONE, NONE])
        switch_over(us, eu)
        same(stale.call(eu, "AddOffsetsToTxn", 3, group_id="job")["error_code"], FENCED)
        successor.recover(eu)
        for one in (successor, idle):
            same([one.send(eu, one.name), one.end(eu)], [NONE, NONE])
        has_committed(eu, ["a", "job", "idle"])


@guards("running-clients")
def test_a_switchover_does_not_wait_for_a_producer_that_was_turned_before(folder):
    with linked(folder) as (eu, us), concurrent.futures.ThreadPoolExecutor() as pool:
        producers = [Producer(eu, f"v{version}", version) for version in (1, 2)]
        aborting = Producer(eu, "aborting")
        same([one.send(eu, one.name) for one in (*producers, aborting)], [NONE] * 3)
        us.wait_for_no_lag("eu", "orders")
        aborted = pool.submit(aborting.end, us, commit=False)
        outcomes = pool.map(lambda one: one.end(us), producers)
        switch_over(eu, us)
        same([*outcomes, aborted.result()], [NONE] * 3)
        has_committed(us, ["v1", "v2"])


def test_nothing_waits_for_the_offsets_of_a_producer_that_has_left(folder):
    with linked(folder) as (eu, us):
        eu.create_topic("local", 1)
        eu.run("group", "reset", "job", "--topic", "orders", "--to", 0, "--execute")
        job, bystander = Producer(eu, "job"), Producer(eu, "bystander")
        same([job.send(eu, "a"), job.end(eu)], [NONE, NONE])
        us.wait_for_no_lag("eu", "orders")
        eu.run("link", "pause", "us")
        us.run("link", "switchover", "eu")
        expect("is fenced" in job.offer(eu, "x", 0)["error_message"], "the refusal has no reason")
        send_offsets(eu, bystander, "local")
        send_offsets(eu, job, "orders")
        eu.run("link", "resume", "us")
        eu.wait_for_state("us", "orders", "mirroring")
        send_offsets(eu, Producer(eu, "job"), "orders")
        eu.run("link", "switchover", "us")
        eu.wait("the abort", lambda: "CompleteAbort" in str(
            ask(eu[1], "DescribeTransactions", 0, transactional_ids=["job"])))
        same(bystander.end(eu), NONE)


@guards("running-clients")
def test_a_stale_instance_stays_fenced_beside_the_promotion_of_another_topic(folder):
    with linked(folder) as (_, us):
        # It has an earlier producer id of this cluster, as when the epochs have run out.
        stale, successor = Producer(us, "other"), Producer(us, "job")
        us.wait_for_no_lag("eu", "orders")
        stale.name, stale.version = "expired", 1
        same(stale.end(us, commit=False), INVALID_MAPPING)
        stale.name, stale.version = "job", 2
        same(stale.end(us), FENCED)
        us.run("link", "switchover", "eu")
        same(stale.end(us, commit=False), FENCED)
        same([successor.send(us, "a"), successor.end(us)], [NONE, NONE])
