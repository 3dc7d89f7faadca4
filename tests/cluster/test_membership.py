"""How brokers join, leave and die, as the controller sees it."""

from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards

# No session ends during a test, so whatever is fenced was found dead.
ENDLESS_SESSIONS = {"broker.session.timeout.ms": 3_600_000}
APART = ["controller", "broker", "broker", "broker"]


def test_a_killed_broker_is_fenced_without_waiting_for_its_session(folder):
    with Cluster(folder, settings=ENDLESS_SESSIONS) as cluster:
        cluster.create_topic("orders")
        active = cluster.active_controller()
        for victim in (next(node for node in cluster if node is not active), active):
            victim.kill()
            cluster.wait_until_out_of_isr(victim, "orders")
            # Each broker forwards to whoever leads now, and finds the topic at once.
            for node in cluster:
                if node.is_up:
                    topic = f"after-{victim.id}-via-{node.id}"
                    cluster.run("topic", "create", topic, via=node)
                    expect(cluster.partitions(topic, node), f"node {node.id} lacks {topic}")
            cluster.start(victim)
            cluster.wait_for_full_isr("orders")


def test_a_second_process_with_a_node_id_is_told_what_to_do(folder):
    with Cluster(folder, ["controller", "broker"]) as cluster:
        twin = cluster.add_node("broker")
        twin.settings.update({"node.id": 2, "initial.broker.registration.timeout.ms": 3000})
        twin.format()
        twin.launch()
        status = twin.process.wait(WAIT_SECONDS_MAX)
        twin.process = None
        expect(status != 0, "the second process has started")
        expect("give each node a node.id of its own" in twin.log.read_text(), twin.log)
        expect(cluster.brokers() == {2}, "the first process serves on")


@guards("empty-disk")
def test_an_emptied_disk_is_not_elected(folder):
    with Cluster(folder, APART) as cluster:
        cluster.create_topic("orders", 1)
        replicas = cluster.partitions("orders")[0]["replicas"]
        first, second, last = (cluster[each] for each in replicas)
        first.kill()
        cluster.run("produce", "orders", text="one\n")
        second.kill()
        cluster.wait_until_out_of_isr(second, "orders")
        last.kill()
        last.erase()
        last.format()
        cluster.start(first, last)
        expect(cluster.partitions("orders")[0]["leader"] == -1, "neither has the record")
        cluster.start(second)
        cluster.wait_for_full_isr("orders")
        cluster.wait_for_equal_replicas("orders")
        # With its copy the new disk may lead.
        cluster.wait("the controller knows the new disk", lambda: "Offline" not in
                     cluster.kafka("topics", "--describe", "--topic", "orders"))
        first.stop()
        second.stop()
        expect(cluster.leader("orders") is last, "the last replica leads")
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(read == "one\n", read)


@guards("crash", short=True)
def test_two_of_three_nodes_serve_after_all_were_killed(folder):
    with Cluster(folder) as cluster:
        cluster.create_topic("orders")
        records = [str(number) for number in range(300)]
        cluster.run("produce", "orders", text="\n".join(records) + "\n")
        for node in cluster:
            node.pause()
        for node in cluster:
            node.kill()
        cluster.start(cluster[1], cluster[2])
        cluster.wait_until_out_of_isr(cluster[3], "orders")
        cluster.wait("two replicas are in sync", lambda: all(
            len(each["isr"]) == 2 for each in cluster.partitions("orders")))
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(sorted(read.split()) == sorted(records), read)
