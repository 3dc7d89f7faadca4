"""Why a record of a share group waits: its back-off, its key or its delay."""

import concurrent.futures
import itertools
import json
import re
import time

from tests.lib.harness import Cluster, expect, guards
from tests.lib.messages import ask
from tests.queues.accounts import ORDERED, Accounts
from tests.queues.workers import (
    COMMANDS, SETTINGS, Worker, partitions_of, produce, set_group, wait_until_finished,
)

HOUR_MS = 3_600_000
INVALID_CONFIG, GROUP_RESOURCE = 40, 32
NONE_WAITS = {"backoff": 0, "key": 0, "delay": 0}
BAD_VALUES = ("backoff.ms=-1", "backoff.ms=soon", f"backoff.max.ms={HOUR_MS + 1}", "order=offset",
              "delay.ms=-2", "delays.ms=1")


def wait_for_story(cluster, worker, name, story):
    cluster.wait(f"{worker.client} is through with {name}",
                 lambda: len(worker.story(name)) >= len(story))
    expect(worker.story(name) == story, f"{worker.client}, {name}: {worker.story(name)}")


def schedule(cluster, topic, times):
    """times: the timestamp of each name, in milliseconds."""
    produce(cluster, topic, (json.dumps({"value": f"{name} accept", "timestamp": timestamp})
                             for name, timestamp in times.items()), "--json-lines")


def now_ms():
    return time.time_ns() // 1_000_000


def back_off(cluster, worker, name):
    set_group(cluster, name, moldau_share_backoff_ms=200)
    produce(cluster, name, ["job release,release,release,accept"])
    wait_for_story(cluster, worker, "job", "got 1, release 1, got 2, release 2, got 3, release 3, "
                                           "got 4, accept 4")
    waits = [(later.micros - earlier.micros) / 1000
             for earlier, later in itertools.pairwise(worker.deliveries())]
    expect(all(wait >= least for wait, least in zip(waits, (200, 400, 800), strict=True)),
           f"{name} has waited {waits} ms")
    set_group(cluster, name, moldau_share_backoff_ms=100, moldau_share_backoff_max_ms=100)
    produce(cluster, name, ["capped release,release,release,release,accept"])
    failures = "".join(f"got {count}, release {count}, " for count in range(1, 5))
    wait_for_story(cluster, worker, "capped", failures + "got 5, accept 5")


def delay(cluster, worker, name):
    for delay_ms in (700, 0):
        set_group(cluster, name, moldau_share_delay_ms=delay_ms)
        # The later a record stands in its batch, the sooner it is due.
        times = {f"after{delay_ms}_{number}": now_ms() + 900 - delay_ms - 100 * number
                 for number in range(10)}
        schedule(cluster, name, times)
        wait_until_finished(cluster, name)
        came = [each for each in worker.deliveries() if each.name in times]
        expect(sorted((each.name, each.count) for each in came) == [(each, 1) for each in times],
               f"{name}: {came}")
        early = [each for each in came if each.micros < (times[each.name] + delay_ms) * 1000]
        expect(not early, f"{name} got {early} before {times}")


@guards("queue")
def test_no_client_gets_a_record_before_its_back_off_or_its_time(folder):
    def try_client(client):
        cluster.create_topic(client, 1)
        set_group(cluster, client)
        with Worker(folder, client, cluster.bootstrap, client, client) as worker:
            back_off(cluster, worker, client)
            delay(cluster, worker, client)

    with Cluster(folder, 1, SETTINGS) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(try_client, COMMANDS))


def wait_for_reasons(cluster, **wanted):
    def gauge():
        page = cluster[1].get("/metrics")[1]
        found = re.findall(r'^moldau_share_records_waiting{reason="(\w+)"} (\d+)$', page, re.M)
        return {reason: int(count) for reason, count in found}

    wanted = NONE_WAITS | wanted
    cluster.wait(f"the gauge says {wanted}", lambda: gauge() == wanted)
    cluster.wait(f"group describe says {wanted}",
                 lambda: (partitions_of(cluster, "workers")[0]["waiting"] or NONE_WAITS) == wanted)


def pass_by(cluster, worker, prefix, count):
    """Records that wait for nothing. Whatever was available before them has come with them."""
    names = {f"{prefix}{number}" for number in range(count)}
    produce(cluster, "jobs", (f"{name} accept" for name in names))
    cluster.wait("later records pass those that wait", lambda: names <= {
        name for event, name, _ in worker.events() if event == "accept"})
    return [(each.name, each.count) for each in worker.deliveries() if each.name not in names]


@guards("queue")
def test_waiting_records_say_why_outlast_a_crash_and_come_when_the_settings_change(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        cluster.create_topic("jobs", 1)
        set_group(cluster, "workers", moldau_share_backoff_ms=HOUR_MS,
                  moldau_share_backoff_max_ms=HOUR_MS, moldau_share_order="key",
                  moldau_share_delay_ms=0, share_partition_max_record_locks=100)
        produce(cluster, "jobs", ["a:failing release,accept", "a:second accept", "a:third accept"],
                "-K", ":")
        schedule(cluster, "jobs", {f"due{number}": now_ms() + HOUR_MS // 2 for number in range(3)})
        with Worker(folder, "python", cluster.bootstrap, "workers", "jobs") as worker:
            others = pass_by(cluster, worker, "before", 300)
            expect(others == [("failing", 1)], f"delivered: {others}")
            wait_for_reasons(cluster, backoff=1, key=2, delay=3)
            text = cluster.run("group", "describe", "workers").stdout
            expect(re.search(r"BACK-OFF +DELAY +KEY\njobs +0 +1 +3 +2\n", text), text)
        seen = cluster.run("consume", "jobs", "--group", "plain", "--from", "beginning", "--exit")
        expect(len(seen.stdout.splitlines()) == 306, "a consumer group lacks records")

        cluster[1].kill()
        cluster.start()
        with Worker(folder, "python", cluster.bootstrap, "workers", "jobs") as worker:
            others = pass_by(cluster, worker, "after", 1)
            expect(not others, f"delivered after the crash: {others}")
            wait_for_reasons(cluster, backoff=1, key=2, delay=3)
            cluster.run("config", "unset", "group", "workers", "moldau.share.delay.ms")
            wait_for_story(cluster, worker, "due2", "got 1, accept 1")
            wait_for_reasons(cluster, backoff=1, key=2)
            set_group(cluster, "workers", moldau_share_order="none")
            wait_for_story(cluster, worker, "third", "got 1, accept 1")
            wait_for_reasons(cluster, backoff=1)
            set_group(cluster, "workers", moldau_share_backoff_ms=0)
            wait_for_story(cluster, worker, "failing", "got 2, accept 2")
            wait_until_finished(cluster, "workers")
            wait_for_reasons(cluster)


@guards("queue")
def test_after_a_reset_records_come_again_in_order(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        accounts = Accounts(cluster, "entries")
        set_group(cluster, "tellers", **ORDERED)
        accounts.write(["zstd", "none"])
        accounts.settle(folder, cluster, "tellers")
        cluster.run("group", "reset", "tellers", "--to", 50, "--execute")
        accounts.settle(folder, cluster, "tellers", start=50)


def expect_refusals(cluster):
    for bad in BAD_VALUES:
        key, value = f"moldau.share.{bad}".split("=")
        said = cluster.run("config", "set", "group", "workers", f"{key}={value}", status=1).stderr
        expect(key in said, said)
        response = ask(cluster[1], "IncrementalAlterConfigs", 1, resources=[{
            "resource_type": GROUP_RESOURCE, "resource_name": "workers",
            "configs": [{"name": key, "config_operation": 0, "value": value}]}])
        expect(response["responses"][0]["error_code"] == INVALID_CONFIG, f"{bad}: {response}")
    stored = cluster.run("config", "describe", "group", "workers").stdout
    expect("moldau.share." not in stored, f"stored: {stored}")


def test_bad_values_are_refused_and_a_record_that_is_not_due_is_not_old(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        expect_refusals(cluster)
        cluster.create_topic("jobs", 1)
        produce(cluster, "jobs", ["job"], "--timestamp", "-2h")
        cluster.run("group", "reset", "workers", "--share", "--topic", "jobs", "--to", "beginning",
                    "--execute")
        expect("group-abandoned" in cluster.run("check", "--json", status=None).stdout, "not old")
        cluster.run("config", "set", "group", "workers", "moldau.share.delay.ms=7d")
        expect("group-abandoned" not in cluster.run("check", "--json", status=None).stdout,
               "a record that is not due counts as old")
