"""What /readyz, /metrics and `moldau check` show of a cluster while nodes fail."""

import json
import subprocess

from tests.lib.harness import MOLDAU, Cluster, expect


def wait_for_text(cluster, nodes, page, *texts):
    def probe():
        shown = "".join(node.get(page)[1] for node in nodes)
        return all(text in shown for text in texts)

    cluster.wait(f"{page} shows {texts}", probe)


def test_alerts_for_kafka_exporter_fire(folder):
    with Cluster(folder, ["controller", "broker", "broker"]) as cluster:
        def wait_for(*lines, nodes=cluster):
            wait_for_text(cluster, nodes, "/metrics?names=kafka",
                          *(f"\nkafka_{line}\n" for line in lines))

        controller, first, second = cluster
        cluster.run("topic", "create", "t", "-p", "2", "-r", "1")
        for partition in 0, 1:
            cluster.run("produce", "t", "--partition", partition, text="one\ntwo\n")
        with subprocess.Popen([MOLDAU, "consume", "t", "--group", "g", "--from", "beginning",
                               "-b", first.bootstrap], stdout=subprocess.DEVNULL) as member:
            try:
                wait_for('consumergroup_members{consumergroup="g"} 1',
                         'consumergroup_current_offset_sum{consumergroup="g",topic="t"} 4')
            finally:
                member.terminate()
        cluster.run("produce", "t", text="three\n")
        wait_for('consumergroup_members{consumergroup="g"} 0', "brokers 2",
                 'consumergroup_lag_sum{consumergroup="g",topic="t"} 1',
                 f'broker_info{{id="{first.id}",address="{first.bootstrap}"}} 1',
                 f'topic_partition_leader{{topic="t",partition="0"}} {cluster.leader("t").id}')
        second.kill()
        for node in controller, first:
            wait_for("brokers 1", nodes=[node])


def test_the_count_of_brokers_falls_when_the_quorum_dies(folder):
    with Cluster(folder, ["controller", "broker", "broker"]) as cluster:
        def wait_for(count):
            wait_for_text(cluster, [first], "/metrics?names=kafka", f"\nkafka_brokers {count}\n")

        controller, first, second = cluster
        wait_for(2)
        controller.kill()
        second.kill()
        wait_for(1)
        controller.start()
        second.start()
        wait_for(2)


def test_failures_show_and_leave_the_status_alone(folder):
    with Cluster(folder, ["controller", "broker", "broker"]) as cluster:
        controller, first, second = cluster
        cluster.run("topic", "create", "pair", "-r", "2", "-c", "min.insync.replicas=2")
        cluster.run("topic", "create", "single", "-p", "2", "-r", "1")
        cluster.wait("all are well", lambda: all(
            node.get("/readyz") == (200, "ready\n") for node in cluster))
        if cluster.leader("pair") is second:
            first, second = second, first
        second.kill()
        wait_for_text(cluster, [first], "/readyz", "1 partition is under-replicated (pair-0)",
                      "1 partition is below min.insync.replicas", "1 partition has no leader")
        wait_for_text(cluster, [controller], "/metrics", 'problems{kind="partition-offline"} 1\n')
        wait_for_text(cluster, [first], "/metrics?names=kafka", "underreplicatedpartitions 1\n")
        expect(first.get("/readyz")[0] == 200, "a broker that serves is not ready")
        rules = {f["rule"] for f in json.loads(cluster.run("check", "--json", status=1).stdout)}
        expect({"no-leader", "below-min-isr", "broker-away"} <= rules, f"check finds {rules}")
        controller.kill()
        wait_for_text(cluster, [first], "/readyz", "the metadata quorum has no leader that")
        ready = first.get("/readyz")[1]
        expect(ready.count("quorum has no leader") == 1, ready)
        wait_for_text(cluster, [first], "/v1/cluster",
                      '"summary":"The metadata quorum has no leader.')
        options = ("--timeout", "2")
        findings = json.loads(cluster.run("check", "--json", *options, status=1).stdout)
        expect(findings[0]["rule"] == "no-quorum-leader", f"check finds {findings}")
        shown = cluster.run("cluster", *options).stdout
        expect(shown.startswith("The metadata quorum has no leader."), shown)


def test_the_lag_of_a_group_covers_partitions_on_other_brokers(folder):
    with Cluster(folder, settings={"offsets.topic.num.partitions": 1}) as cluster:
        cluster.run("topic", "create", "t", "-p", "3", "-r", "1")
        for partition in range(3):
            cluster.run("produce", "t", "--partition", str(partition), text="r\n" * (partition + 1))
        cluster.run("group", "reset", "g", "--topic", "t", "--to", "beginning", "--execute")
        series = 'moldau_group_lag_{}{{group="g",topic="t",partition="{}"}} '.format
        wait_for_text(cluster, cluster, "/metrics",
                      *(series("records", p) + f"{p + 1}\n" for p in range(3)),
                      *(series("seconds", p) for p in range(3)))
        voter = next(node for node in cluster if node is not cluster.active_controller())
        voter.kill()
        wait_for_text(cluster, [node for node in cluster if node is not voter], "/readyz",
                      f"1 voter of the metadata quorum is behind (node {voter.id})")
