"""Clusters that share a store, for the tests of `moldau tier`."""

import base64
import contextlib
import json
import re

from tests.lib.harness import PATIENT_QUERY_SECONDS, WAIT_SECONDS_MAX, Cluster, expect, with_aborted

ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS"}
# Each takes at least a second.
HASTY_ASKS_MAX = 10


class Site(Cluster):
    """A cluster whose id is made of its name, unless it is given. The store is FOLDER/store."""

    query_seconds = PATIENT_QUERY_SECONDS

    def __init__(self, folder, name, nodes=1, settings=None, cluster_id=None, start=True):
        self.store = folder / "store"
        self.id = cluster_id or base64.urlsafe_b64encode(f"{name:16}".encode()).decode().rstrip("=")
        super().__init__(folder / name, nodes, {
            "remote.log.storage.system.enable": "true", "moldau.tier.url": f"file://{self.store}",
            "remote.log.manager.task.interval.ms": 200, "log.retention.check.interval.ms": 200,
            "moldau.cores": 1,
            "transaction.state.log.num.partitions": 1, "transaction.state.log.min.isr": 1,
            "transaction.state.log.replication.factor": 1, **(settings or {})}, start=start)

    def format(self):
        for node in self:
            node.format(cluster_id=self.id)

    def lose(self):
        for node in self:
            if node.process is not None:
                node.kill()
            node.erase()

    def tiered(self, topic, partitions=1, *settings):
        options = [word for setting in ("remote.storage.enable=true", *settings)
                   for word in ("--config", setting)]
        self.create_topic(topic, partitions, *options)

    def write(self, topic, values, *options):
        self.run("produce", topic, *options, text="".join(f"{value}\n" for value in values))

    def read(self, topic, *options):
        return self.run("consume", topic, "--from", "beginning", "--exit",
                        *with_aborted(options)).stdout.splitlines()

    def tier(self, *arguments, status=0):
        # SeaweedFS lets racing writes wait for seconds, so a broker may have to probe it again.
        if arguments == ("sync",) and status == 0:
            arguments += ("--timeout", WAIT_SECONDS_MAX)
        # A short --timeout also limits the wait for each response, and the command then has no
        # findings to print. So a broker that has stalled is asked again.
        is_hasty = "--timeout" in arguments and status != 0
        for _ in range(HASTY_ASKS_MAX if is_hasty else 1):
            done = self.run("tier", *arguments, "--json", status=None)
            if done.stdout or not re.search("within the timeout|timed out", done.stderr):
                break
        expect(status in (None, done.returncode), f"tier {arguments}: {done.stdout}{done.stderr}")
        return json.loads(done.stdout or "null")

    def take_over(self):
        return self.tier("sync", "--take-over", "--timeout", WAIT_SECONDS_MAX)

    def restore(self, old, *options, status=0):
        return self.tier("restore", "--from", old.id, *options, status=status)

    def setting(self, topic, key):
        return next(each["value"] for each in self.query("config", "describe", "topic", topic,
                                                         "--all") if each["key"] == key)

    def topics(self):
        return {each["topic"] for each in self.query("topic", "list")}

    def wait_until_cold(self, topic, partition=0):
        """Until no replica has the topic's first segment."""
        self.wait(f"the first records of {topic} are only in the store", lambda: not any(
            (node.data / f"{topic}-{partition}" / f"{0:020}.log").exists() for node in self))

    def objects(self, pattern="*"):
        return sorted(path for path in (self.store / self.id).rglob(pattern) if path.is_file())


def found(result, kind, subject=""):
    """The texts of the findings of that kind whose subject has these words."""
    return [each["text"] for each in result["findings"]
            if each["kind"] == kind and subject in each["subject"]]


@contextlib.contextmanager
def moved_away(path):
    aside = path.with_name(f".{path.name}.aside")
    path.rename(aside)
    try:
        yield
    finally:
        aside.replace(path)
