"""Share groups in `moldau consume`, `group`, `check`, the metrics and the console's API, and in
Kafka's tools."""

import json
import os
import subprocess

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, expect, guards, thorough
from tests.queues.workers import SETTINGS, partitions_of, produce, set_group, wait_until_finished

NUMBERS = [str(number) for number in range(20)]
SERIES = 'moldau_group_lag_records{group="workers",topic="jobs",partition="0"}'


def take(cluster, *options, group="workers", status=0):
    return cluster.run("consume", "jobs", "--share-group", group, *options, status=status)


def place(cluster):
    only, = partitions_of(cluster, "workers")
    return only["committed"], only["end"], only["lag"]


@guards("queue")
def test_consume_accepts_what_it_has_printed_and_no_more(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        cluster.create_topic("jobs", 1)
        set_group(cluster, "workers", share_delivery_count_limit=2)
        produce(cluster, "jobs", NUMBERS, "--transactional-id", "writer")
        # Were the rest of the batch acquired each time, the third run would find it at its limit.
        for number in range(3):
            expect(take(cluster, "--count", 1).stdout == f"{number}\n", f"record {number}")
        with open("/dev/full", "w", encoding="utf-8") as full:
            failed = subprocess.run(
                [MOLDAU, "consume", "jobs", "--share-group", "workers", "-b", cluster.bootstrap],
                stdout=full, stderr=subprocess.PIPE, timeout=WAIT_SECONDS_MAX, check=False)
        expect(failed.returncode == 1 and b"No space" in failed.stderr, failed.stderr)
        expect(take(cluster, "--exit").stdout.split() == NUMBERS[3:], "the rest")
        cluster[1].kill()
        cluster.start()
        produce(cluster, "jobs", ["new"])
        expect(take(cluster, "--exit").stdout == "new\n", "an accepted record came again")
        expect(take(cluster, "--exit", group="latecomers").stdout == "", "it begins at the end")
        said = take(cluster, "--from-beginning", status=2).stderr
        expect("share.auto.offset.reset=earliest" in said, said)
        take(cluster, "--key", "a", status=2)
        cluster.run("consume", "jobs", "--group", "plain", "--exit")
        expect("plain" in take(cluster, group="plain", status=1).stderr, "a group of another type")


def test_group_commands_metrics_and_console(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        cluster.create_topic("jobs", 1)
        produce(cluster, "jobs", NUMBERS)
        reset = ("group", "reset", "workers", "--execute")
        cluster.run(*reset, "--share", "--topic", "jobs", "--to", 5)
        expect(place(cluster) == (5, 20, 15), place(cluster))
        expect(take(cluster, "-n", 2).stdout.split() == ["5", "6"], "it begins where it was put")
        expect(cluster.query("group", "list")[0]["type"] == "share", "the type")
        expect(place(cluster) == (7, 20, 13), place(cluster))
        expect(cluster.run("group", "export", "workers").stdout == "jobs,0,7\n", "export")
        cluster.wait("the metric", lambda: f"{SERIES} 13\n" in cluster[1].get("/metrics")[1])
        shown = json.loads(cluster[1].get("/v1/groups/workers")[1])
        expect((shown["protocol"], shown["lag"]) == ("share", 13), shown)

        # A leader that still has the group in memory moves its start offset with the log's.
        cluster[1].stop()
        cluster.start()
        cluster.run("topic", "trim", "jobs", "--before", 10, "--execute")
        found = cluster.run("check", status=None).stdout
        expect("3 records were deleted before the group read them" in found, found)

        command = [MOLDAU, "consume", "jobs", "--share-group", "workers", "-b", cluster.bootstrap]
        taken = folder / "taken"
        with taken.open("w") as file, subprocess.Popen(command, stdout=file) as member:
            try:
                wait_until_finished(cluster, "workers")
                text = cluster.run("group", "describe", "workers").stdout
                expect(all(word in text for word in ("1 member, share", "START", "jobs 0")), text)
                for refused in ((*reset, "--to", "end"), ("group", "delete", "workers"),
                                ("group", "delete", "workers", "--topic", "jobs")):
                    expect("has members" in cluster.run(*refused, status=1).stderr, refused)
            finally:
                member.terminate()
            expect(member.wait() == 0 and taken.read_text().split() == NUMBERS[10:], "SIGTERM")
        cluster.run(*reset, "--shift", -3)
        expect(take(cluster, "--exit").stdout.split() == NUMBERS[17:], "after the reset")
        cluster.run("group", "delete", "workers", "--topic", "jobs:0", status=1)
        cluster.run("group", "delete", "workers", "--topic", "jobs")
        expect(partitions_of(cluster, "workers") == [], "the offsets stay")
        cluster.run("group", "delete", "workers")
        expect(cluster.query("group", "list") == [], "the group stays")


def test_lags_of_partitions_on_other_nodes(folder):
    with Cluster(folder, 3, SETTINGS) as cluster:
        cluster.create_topic("jobs", 3)
        set_group(cluster, "workers")
        for partition in range(3):
            produce(cluster, "jobs", NUMBERS, "--partition", partition)
        expect(len(take(cluster, "-n", 45).stdout.split()) == 45, "--count with three leaders")
        expect(sum(each["lag"] for each in partitions_of(cluster, "workers")) == 15, "the lag")
        cluster.wait("the metrics", lambda: sum(
            float(line.split()[-1]) for node in cluster for line in
            node.get("/metrics")[1].splitlines() if line.startswith(SERIES.split(",")[0])) == 15)


@thorough
def test_kafkas_tools(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        cluster.create_topic("jobs", 1)
        produce(cluster, "jobs", NUMBERS)
        cluster.kafka("configs", "--entity-type", "groups", "--entity-name", "workers", "--alter",
                      "--add-config", "share.auto.offset.reset=earliest")
        read = cluster.kafka("console-share-consumer", "--topic", "jobs", "--group", "workers",
                             "--max-messages", len(NUMBERS))
        expect(read.split(os.linesep)[:len(NUMBERS)] == NUMBERS, read)

        def groups(*arguments):
            return cluster.kafka("share-groups", "--group", "workers", *arguments)

        expect("workers" in cluster.kafka("share-groups", "--list"), "--list")
        wait_until_finished(cluster, "workers")
        expect("Empty" in groups("--describe", "--state"), "--state")
        groups("--reset-offsets", "--topic", "jobs", "--to-earliest", "--execute")
        rows = [line.split() for line in groups("--describe").splitlines()]
        row = next(row for row in rows if row[:2] == ["workers", "jobs"])
        expect((row[-2], row[-1]) == ("0", "20"), rows)
        expect("Successful" in groups("--delete-offsets", "--topic", "jobs"), "--delete-offsets")
        expect("successful" in groups("--delete"), "--delete")
        expect(cluster.query("group", "list") == [], "the group stays")
