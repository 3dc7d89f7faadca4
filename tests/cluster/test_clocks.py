"""What an operator sees of a wrong clock, and of machines that were paused."""

import concurrent.futures
import json
import socket
import subprocess
import threading
import time
import urllib.request

from tests.cluster.test_finished_producers import Producer
from tests.lib import messages
from tests.lib.harness import Cluster, expect, guards
from tests.lib.ports import free_ports

# While the file exists, the process that preloads this lives ten days later.
LATER = """
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* now) {
  const int later = clock == CLOCK_REALTIME && access(SWITCH, F_OK) == 0;
  const int status = syscall(SYS_clock_gettime, clock, now);
  if (later) now->tv_sec += 10 * 24 * 3600;
  return status;
}
"""
PROBLEM = 'moldau_problems{kind="clock-wrong"}'


def give_own_clock(node, folder):
    switch, library = folder / f"later-{node.id}", folder / f"later-{node.id}.so"
    subprocess.run(["clang-19", "-shared", "-fPIC", f'-DSWITCH="{switch}"', "-xc", "-", "-o",
                    library], input=LATER, text=True, check=True)
    node.environment = {**node.environment, "LD_PRELOAD": str(library),
                        "ASAN_OPTIONS": "verify_asan_link_order=0"}
    return switch


def give_syslog_port(node):
    (port,) = free_ports(1)
    node.settings |= {"moldau.syslog.listeners": f"tcp://127.0.0.1:{port}",
                      "moldau.syslog.topic": "a"}
    return port


def days_ahead(cluster, *until, topic="a"):
    read = cluster.run("consume", topic, "--from", "beginning", "--json", *until).stdout
    return [round((json.loads(line)["timestamp"] / 1000 - time.time()) / 86400)
            for line in read.splitlines()]


@guards("wrong-clock")
def test_a_wrong_clock_is_named_and_deletes_nothing(folder):
    roles = ["controller", "broker", "broker"]
    settings = {"log.retention.check.interval.ms": 100}
    with Cluster(folder, roles, settings=settings, start=False) as cluster:
        cluster.format()
        switches = {node.id: give_own_clock(node, folder) for node in cluster}
        cluster.start()
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="kept\n")
        for node in (cluster[1], cluster.leader("a")):
            switches[node.id].touch()
            named = f"doubts its clock (node {node.id})"
            cluster.wait("the report",
                         lambda named=named: named in cluster.run("cluster").stdout)
            expect("healthy" not in cluster.run("cluster").stdout, "it counts as healthy")
            expect(named in cluster.run("check", status=1).stdout, "`moldau check` is silent")
            expect(node.metric(PROBLEM) == 1, "the metric is silent")
            switches[node.id].unlink()
            cluster.wait("health", lambda: cluster.query("cluster")["healthy"])
        read = cluster.run("consume", "a", "--from", "beginning", "--exit").stdout
        expect(read == "kept\n", f"the topic holds {read!r}")


@guards("wrong-clock")
def test_a_sole_voter_that_starts_alone_expires_by_the_last_agreed_time(folder):
    settings = {"log.retention.check.interval.ms": 100, "min.insync.replicas": 1}
    with Cluster(folder, ["broker,controller", "broker"], settings=settings,
                 start=False) as cluster:
        voter, other = cluster
        cluster.format()
        switch = give_own_clock(voter, folder)
        cluster.start()

        def held(topic):
            return cluster.run("consume", topic, "--from", "beginning", "--exit").stdout

        def see_a_record_expire():
            cluster.run("produce", "brief", text="gone\n")
            cluster.wait("retention", lambda: not held("brief"))

        cluster.create_topic("a", 1)
        cluster.create_topic("brief", 1, "--config", "retention.ms=2000")
        cluster.run("produce", "a", text="kept\n")
        see_a_record_expire()
        end = cluster.query("quorum")["high_watermark"]
        cluster.wait("a NoOpRecord has stored the agreed time",
                     lambda: cluster.query("quorum")["high_watermark"] > end + 1)
        other.stop()
        voter.stop()
        switch.touch()
        cluster.start(voter)
        see_a_record_expire()
        expect(held("a") == "kept\n", "the voter's clock has deleted a record")
        cluster.wait("the report", lambda: voter.metric(PROBLEM))


@guards("wrong-clock")
def test_a_clock_that_is_behind_stamps_no_record_of_the_intake_or_the_console(folder):
    with Cluster(folder, ["controller", "broker"], start=False) as cluster:
        controller, broker = cluster
        port = give_syslog_port(broker)
        broker.settings["moldau.console.write"] = "true"
        cluster.format()
        give_own_clock(controller, folder).touch()  # The later clock stands for the right one.
        cluster.start()
        cluster.wait("the report", lambda: "no majority" in cluster.run("cluster").stdout)
        cluster.create_topic("a", 1)
        for route, kind in (("records", "text/plain"), ("produce", "application/json")):
            post = urllib.request.Request(f"http://127.0.0.1:{broker.http}/v1/topics/a/{route}",
                                          b'{"value": "posted"}', {"Content-Type": kind})
            urllib.request.urlopen(post, timeout=120).close()
        with socket.create_connection(("127.0.0.1", port)) as sender:
            sender.sendall(b"<13>logged\n")
        days = days_ahead(cluster, "--count", 3)
        expect(days == [10] * 3, f"the records are stamped {days} days after the broker's clock")


@guards("wrong-clock")
def test_a_syslog_message_that_was_stamped_ahead_outlasts_the_agreement(folder):
    with Cluster(folder, ["controller", "broker", "broker"], start=False) as cluster:
        controller, leader, follower = cluster
        port = give_syslog_port(leader)
        cluster.format()
        switch = give_own_clock(controller, folder)
        cluster.start()
        cluster.create_topic("a", 1)
        for node in (follower, leader, controller):
            node.stop()
        switch.touch()
        cluster.start(controller, leader)
        # Without the follower no majority agrees, and the message waits for a second replica.
        with socket.create_connection(("127.0.0.1", port)) as sender:
            sender.sendall(b"<13>first\n")
            cluster.wait("the report", lambda: leader.metric(PROBLEM))
            switch.unlink()
            cluster.wait("the agreement", lambda: not leader.metric(PROBLEM))
            sender.sendall(b"<13>second\n")
        cluster.start(follower)
        cluster.wait("the second message", lambda: "second" in cluster.run(
            "consume", "a", "--from", "beginning", "--exit").stdout)
        days = days_ahead(cluster, "--exit")
        expect(days == [0, 0], f"the records are stamped {days} days ahead")


@guards("wrong-clock")
def test_records_that_come_right_after_a_pause_of_all_machines_stay(folder):
    settings = {"log.retention.check.interval.ms": 100}
    with Cluster(folder, ["controller", "broker", "broker"], settings=settings,
                 start=False) as cluster:
        cluster.format()
        switches = [give_own_clock(node, folder) for node in cluster]
        cluster.start()
        cluster.create_topic("appended", 1, "--config", "message.timestamp.type=LogAppendTime")
        cluster.create_topic("posted", 1)
        cluster.create_topic("old", 1)
        cluster.run("produce", "old", text="gone\n")

        def held(topic):
            return cluster.run("consume", topic, "--from", "beginning", "--exit").stdout

        # The controller wakes last, so the brokers have the records before they are told the time.
        cluster[1].pause()
        for switch in switches:
            switch.touch()
        waking = threading.Timer(1, cluster[1].resume)
        waking.start()
        post = urllib.request.Request(
            f"http://127.0.0.1:{cluster[2].http}/v1/topics/posted/records", b"kept",
            {"Content-Type": "text/plain"})
        with concurrent.futures.ThreadPoolExecutor() as pool:
            written = pool.submit(cluster.run, "produce", "appended", text="kept\n")
            urllib.request.urlopen(post, timeout=120).close()
            written.result()
        waking.join()
        cluster.wait("retention goes by the new time", lambda: not held("old"))
        for topic in ("appended", "posted"):
            expect(held(topic) == "kept\n", f"{topic} has lost its record")
            days = days_ahead(cluster, "--exit", topic=topic)
            expect(days == [10], f"the record of {topic} is stamped {days} days ahead")


@guards("wrong-clock")
def test_no_batch_overtakes_one_that_waits_for_the_time(folder):
    with Cluster(folder, ["controller", "broker", "broker"], start=False) as cluster:
        cluster.format()
        switches = {node.id: give_own_clock(node, folder) for node in cluster}
        cluster.start()
        cluster.create_topic("out", 1, "--config", "message.timestamp.type=LogAppendTime")
        leader = cluster.leader("out")
        with messages.Connection(leader.bootstrap) as link:
            producer = Producer(cluster, link, None)
            switches[leader.id].touch()
            # Two batches are in flight, and the first one's timeout ends before the decision.
            producer.send(0, timeout_ms=1000)
            results = [producer.send(sequence, timeout_ms=60_000) for sequence in (1, 0)]
        expect(results == [(0, 1), (0, 0)], f"the errors and offsets are {results}")
        days = days_ahead(cluster, "--exit", topic="out")
        expect(days == [0, 0], f"the records are stamped {days} days ahead")
