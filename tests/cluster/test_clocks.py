"""What an operator sees of a wrong clock."""

import json
import socket
import subprocess
import time
import urllib.request

from harness import Cluster, expect, guards
from ports import free_ports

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
            named = f"expires nothing by age (node {node.id})"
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
def test_a_clock_that_is_behind_stamps_no_record_of_the_intake(folder):
    with Cluster(folder, ["controller", "broker"], start=False) as cluster:
        controller, broker = cluster
        (port,) = free_ports(1)
        broker.settings |= {"moldau.syslog.listeners": f"tcp://127.0.0.1:{port}",
                            "moldau.syslog.topic": "a"}
        cluster.format()
        give_own_clock(controller, folder).touch()  # The later clock stands for the right one.
        cluster.start()
        cluster.wait("the report", lambda: "expires nothing" in cluster.run("cluster").stdout)
        cluster.create_topic("a", 1)
        post = urllib.request.Request(f"http://127.0.0.1:{broker.http}/v1/topics/a/records",
                                      b"posted", {"Content-Type": "text/plain"})
        urllib.request.urlopen(post, timeout=120).close()
        with socket.create_connection(("127.0.0.1", port)) as sender:
            sender.sendall(b"<13>logged\n")
        read = cluster.run("consume", "a", "--from", "beginning", "--count", 2, "--json").stdout
        days = [round((json.loads(line)["timestamp"] / 1000 - time.time()) / 86400)
                for line in read.splitlines()]
        expect(days == [10, 10], f"the records are stamped {days} days after the broker's clock")
