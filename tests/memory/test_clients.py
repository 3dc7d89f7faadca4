"""Well-behaved clients go on when other clients, or what was stored earlier, fill a limit."""

import contextlib
import select

from tests.lib.batches import Record, batch
from tests.lib.client import Client
from tests.lib.harness import expect, thorough
from tests.lib.messages import request
from tests.memory import loads
from tests.memory.container import contained
from tests.memory.test_stored import (
    NOT_AVAILABLE, SETTINGS, HEARTBEAT, begin_transaction, classic_join, connect, fill_offsets,
    first_heartbeat, used, write_to,
)


def restart_with(cluster, key, value):
    """As after an upgrade from a release whose limit was larger."""
    cluster[1].stop()
    cluster[1].settings[key] = value
    cluster.start()
    connection = connect(cluster)
    expect(used(cluster, key) > 1, f"what is stored fits {key}")
    return connection


def test_consumers_return_to_groups_whose_offsets_are_beyond_the_limit(folder):
    def join(group):
        return connection.error("JoinGroup", 2, **classic_join(group, timeout_ms=60_000))

    with contained(folder, {**SETTINGS, "moldau.groups.bytes": 4 << 20}) as cluster:
        fill_offsets(cluster, connect(cluster))
        connection = restart_with(cluster, "moldau.groups.bytes", 2 << 20)
        expect(join("reader-0") == 0, "a member of the classic protocol was refused")
        error = connection.error(*HEARTBEAT, **first_heartbeat("reader-1", ["read"]))
        expect(error == 0, f"a member of the consumer protocol got the error {error}")
        described = cluster.run("group", "describe", "reader-1").stdout
        expect("Assigning" not in described, f"it got no partitions: {described[:300]}")
        expect(join("new") == NOT_AVAILABLE, "a new group was taken")


def test_transactions_go_on_while_their_ids_are_beyond_the_limit(folder):
    with contained(folder, {**SETTINGS, "moldau.transactions.bytes": 2 << 20}) as cluster:
        cluster.create_topic("written", 1)
        connection = connect(cluster)
        for number in range(200):
            name = f"writer-{number}".ljust(500, "x")
            expect(not connection.init_producer(name)["error_code"], number)
        cluster[1].stop()
        cluster[1].settings["moldau.transactions.bytes"] = 1 << 16
        cluster.start()
        connection = connect(cluster)
        for number in (0, 200):
            error = begin_transaction(connection, number)
            expect(error == 0, f"writer {number} got the error {error}")


def test_requests_beyond_the_share_of_large_ones_are_served(folder):
    with contained(folder) as cluster:
        cluster.create_topic("large", 1, "--config", "max.message.bytes=30000000")
        large = request("Produce", 3, acks=1, timeout_ms=60_000, name="large",
                        records=bytes(25_000_000))
        served = loads.call_at_once(loads.Door(cluster[1].bootstrap), 4, large)
        expect(len(served) == 4, f"only {len(served)} of 4 requests got a response")


@thorough
def test_consumers_on_eight_cores_take_turns_at_the_largest_batches(folder):
    size, consumers = 33_000_000, 16
    with contained(folder, {**SETTINGS, "moldau.cores": 8}) as cluster:
        cluster.create_topic(loads.TOPIC, loads.PARTITIONS, "--config",
                             "max.message.bytes=33500000")
        write_to(cluster, loads.TOPIC, range(loads.PARTITIONS), batch(Record(bytes(size), b"k")))
        cluster[1].stop()
        cluster.start()
        cluster.wait("the partitions have a leader", lambda: cluster.leader(loads.TOPIC))
        sizes = loads.call_at_once(loads.Door(cluster[1].bootstrap), consumers, loads.fetch())
        expect(len(sizes) == consumers and min(sizes) > size, f"the responses have {sizes} bytes")


def test_a_large_batch_is_not_kept_out_by_a_partition_with_small_ones(folder):
    with contained(folder, SETTINGS) as cluster:
        cluster.create_topic(loads.TOPIC, loads.PARTITIONS, "--config", "max.message.bytes=9000000")
        write_to(cluster, loads.TOPIC, [0], batch(Record(bytes(5_000_000), b"k")))
        write_to(cluster, loads.TOPIC, range(1, loads.PARTITIONS), batch(Record(b"v", b"k")))
        # One for each loop. Together they would lack memory, and take what either loop can read.
        for _ in range(2):
            (size,) = loads.call_at_once(loads.Door(cluster[1].bootstrap), 1, loads.fetch())
            expect(size > 5_000_000, f"the response has {size} bytes")


def test_metadata_is_served_while_slow_consumers_hold_the_memory_for_responses(folder):
    with contained(folder, {"moldau.cores": 1}) as cluster:
        loads.fill(cluster, 20_000)
        with loads.crowd(loads.Door(cluster[1].bootstrap), 60, loads.fetch() * 20) as consumers:
            def trickle():
                """Enough that the node does not cut them off."""
                for consumer in consumers:
                    consumer.socket.setblocking(False)
                    with contextlib.suppress(OSError):
                        consumer.socket.recv(16 << 10)

            taken = 'moldau_limit_used{limit="moldau.answer.bytes",loop="0"}'
            cluster.wait("responses fill their memory",
                         lambda: trickle() or cluster[1].metric(taken) > 12 * loads.MIB)
            client = Client(cluster[1].bootstrap)
            for _ in range(20):
                client.send("Metadata", 1, topics=None)
                # In these rounds no consumer takes as much as one batch.
                expect(any(trickle() or select.select([client.socket], [], [], 0.25)[0]
                           for _ in range(16)), "Metadata waits for the consumers")
                client.receive()
