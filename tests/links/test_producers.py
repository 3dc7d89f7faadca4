"""What a running producer is told across promotions, request by request."""

import contextlib

from harness import expect, guards
from regions import Region
from share_wire import ask, batch

NONE, NOT_ENOUGH_REPLICAS, INVALID_TXN_STATE, UNKNOWN_PRODUCER, ABORTABLE = 0, 19, 48, 59, 120
INVALID_MAPPING, FENCED = 49, 90
RETRIED = (6, 14, 15, 16, NOT_ENOUGH_REPLICAS, 51)


def settled(region, request):
    return region.wait("a final response",
                       lambda: (said := request())["error_code"] not in RETRIED and said)


class Producer:
    """Of partition 0 of `orders`. `version` is that of the transaction protocol."""

    def __init__(self, region, name=None, version=2):
        self.name, self.version, self.sequence = name, version, 0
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

    def offer(self, region, value, sequence):
        records = batch(value.encode(), producer=(*self.identity.values(), sequence),
                        transactional=bool(self.name))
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


def send_offsets(region, job, topic):
    said = settled(region, lambda: ask(
        region[1], "TxnOffsetCommit", 5, transactional_id=job.name, group_id=job.name,
        **job.identity, topics=[{"name": topic, "partitions": [{"partition_index": 0}]}],
    )["topics"][0]["partitions"][0])
    same(said["error_code"], NONE)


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
