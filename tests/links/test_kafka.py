"""Apache Kafka as the source of a mirror: the way to migrate."""

import contextlib
import pathlib
import types

from tests.cluster import verifiable
from tests.kafka import pair
from tests.lib import balancers
from tests.lib.harness import expect, guards, kafka_tool
from tests.lib.ports import free_ports
from tests.lib.regions import Region
from tests.lib.supervisor import Supervisor


@guards("links")
def test_a_java_group_moves_without_a_repeated_or_missed_record(folder):
    port = free_ports(2)[0]
    source = types.SimpleNamespace(name="kafka", folder=folder, bootstrap=f"127.0.0.1:{port}")
    with Region(folder, "new") as new, contextlib.ExitStack() as ending:
        home = pathlib.Path(kafka_tool("topics")).parents[1]
        kafka = pair.Kafka(home, folder / "kafka", port, [])
        ending.callback(kafka.stop)
        kafka.wait()

        def start(cluster, name, label, settings, *arguments):
            return verifiable.start_tool(supervisor, cluster, name, label, settings,
                                         "--topic", "orders", *arguments)

        def consumer_at(cluster):
            return start(cluster, "verifiable-consumer", f"consumer-at-{cluster.name}", "",
                         "--group-id", "billing", "--verbose")

        def places(tool, event="record_data"):
            return verifiable.places_of(tool.events(event))

        def audit():
            read = places(before) + places(after)
            stored = [(each["partition"], each["offset"], int(each["value"]))
                      for each in new.records("orders")]
            expect(sorted(read) == stored, f"{len(read)} records were read, of {len(stored)}")
            expect(set(acknowledged) <= set(stored),
                   "acknowledged records are not at their offsets")

        supervisor = ending.enter_context(Supervisor(audit, new))
        balancers.moldau("topic", "create", "orders", "-p", 3, "-c", "retention.ms=9876543210",
                         "-b", source.bootstrap)
        producer = start(source, "verifiable-producer", "producer", verifiable.PRODUCER_SETTINGS,
                         "--acks", -1, "--throughput", 100, "--repeating-keys", 30)
        before = consumer_at(source)
        new.wait("the group reads", lambda: len(places(before)) > 100)
        new.link_from(source, ".*")
        new.wait_for_state("kafka", "orders", "mirroring")
        new.run("link", "create", "merging", "--source", source.bootstrap, "--mode", "merge",
                "--topics", "orders")
        new.wait("no merge", lambda: "only Moldau" in (new.link("merging")["problem"] or ""))
        before.stop()
        new.refuses("stop its producers", "link", "switchover", "kafka")
        producer.stop()
        new.run("link", "switchover", "kafka")
        kafka.stop()

        acknowledged = places(producer, "producer_send_success")
        new.write("orders", range(1_000_000, 1_000_010))
        after = consumer_at(new)
        new.wait("the group reads on", lambda: len(places(before) + places(after)) >=
                 len(acknowledged) + 10)
        after.stop()
        expect(len(places(after)) > 100, "the group had nothing left to read from Apache Kafka")
        expect("9876543210" in new.run("topic", "describe", "orders", "--json").stdout, "setting")
        print(f"      {len(places(before))} records were read from Apache Kafka, and "
              f"{len(places(after))} from Moldau", flush=True)
