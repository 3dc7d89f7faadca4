"""Members of share groups in three real clients, and what the tests of queues have in common.

A worker is started with BOOTSTRAP GROUP TOPIC LONG_MS [LIMIT], and leaves when its input ends. With
LIMIT it acquires so many records at a time, in the mode `record_limit`. The value of a record is
`NAME VERB,VERB...`: what to do at its first delivery, its second and so on, where the last verb
repeats. `stall` accepts after LONG_MS, and `renew` does so too but renews the lock meanwhile. A
worker prints `worker got NAME COUNT TIME` for each delivery, and then `worker VERB NAME COUNT TIME`
if its acknowledgement was confirmed, or else `worker refused NAME COUNT TIME`. TIME is in
microseconds since 1970.
"""

import contextlib
import dataclasses
import re
import subprocess

from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, expect

CLIENTS = ROOT / "build/clients"
COMMANDS = {
    "java": [ROOT / "tests/clients/java/run.sh", "Worker"],
    "go": [CLIENTS / "go-worker"],
    "python": [CLIENTS / "python/bin/python", ROOT / "tests/clients/python/worker.py"],
}
SHORT_LOCK_MS = 3000
LONG_MS = 4000
# Groups form at once, and may have short locks.
SETTINGS = {
    "group.share.min.heartbeat.interval.ms": 200, "group.share.heartbeat.interval.ms": 200,
    "group.share.assignment.interval.ms": 0, "group.share.min.record.lock.duration.ms": 1000,
    "share.coordinator.state.topic.num.partitions": 3,
}


@dataclasses.dataclass
class Delivery:
    name: str
    count: int
    micros: int
    is_confirmed: bool = False  # its acknowledgement


class Worker(contextlib.AbstractContextManager):
    def __init__(self, folder, client, bootstrap, group, topic, prefix=(), long_ms=LONG_MS,
                 limit=None):
        self.client, self.limit, self.is_killed = client, limit, False
        number = len(list(folder.glob(f"worker-{client}-{group}-*.log"))) + 1
        self.log = folder / f"worker-{client}-{group}-{number}.log"
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [*prefix, *COMMANDS[client], bootstrap, group, topic, str(long_ms),
                 *([str(limit)] if limit else [])], stdin=subprocess.PIPE, stdout=log, stderr=log)

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        self.is_killed = True
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()

    def leave(self):
        self.process.communicate(timeout=WAIT_SECONDS_MAX)
        expect(self.process.returncode == 0, f"{self.client}: {self.log.read_text()[-1000:]}")

    def lines(self):
        expect(self.is_killed or not self.process.poll(),
               f"{self.client} ended: {self.log.read_text()[-1000:]}")
        found = re.findall(r"^worker (\w+) (\w+) (\d+) (\d+)\n", self.log.read_text(), re.M)
        return [(event, name, int(count), int(micros)) for event, name, count, micros in found]

    def events(self):
        """(event, name, delivery count) of each whole line."""
        return [line[:3] for line in self.lines()]

    def deliveries(self):
        found, last = [], {}
        for event, name, count, micros in self.lines():
            if event == "got":
                found.append(Delivery(name, count, micros))
                last[name] = found[-1]
            else:
                last[name].is_confirmed = event != "refused"
        return found

    def story(self, name):
        """Such as `got 1, release 1, got 2`."""
        return ", ".join(f"{event} {count}" for event, its, count in self.events() if its == name)


def set_group(cluster, group, **settings):
    """share.auto.offset.reset=earliest, and keys with _ for each dot. Waits for all brokers."""
    keys = {"share.auto.offset.reset": "earliest"}
    keys |= {key.replace("_", "."): str(value) for key, value in settings.items()}
    cluster.run("config", "set", "group", group, *(f"{key}={value}" for key, value in keys.items()))
    for node in cluster:
        cluster.wait(f"node {node.id} has the settings of {group}", lambda node=node: all(
            value in cluster.run("config", "describe", "group", group, key, "--json",
                                 via=node).stdout for key, value in keys.items()))


def produce(cluster, topic, lines, *options):
    cluster.run("produce", topic, *options, text="".join(f"{line}\n" for line in lines))


def partitions_of(cluster, group):
    return cluster.query("group", "describe", group)[0]["partitions"]


def wait_until_finished(cluster, group):
    cluster.wait(f"{group} has no lag", lambda: {
        each["lag"] for each in partitions_of(cluster, group) if each["end"] != 0} == {0})
