"""Clusters with ids and regions of their own, and what the tests ask about their links."""

import base64
import json
import time

from tests.lib import segments
from tests.lib.harness import (
    PATIENT_QUERY_SECONDS, WAIT_SECONDS_MAX, Cluster, CommandError, expect, with_aborted,
)

# Before the checksum's range stands the leader epoch, which each cluster sets by itself.
EPOCH_AT = slice(12, 16)
# For so long a switchover waits for the leaders to read their logs.
LOOK_SECONDS_MAX = 10


class Region(Cluster):
    """`racks`: of each node; by default all are in the region `name`."""

    query_seconds = PATIENT_QUERY_SECONDS

    def __init__(self, folder, name, nodes=1, settings=None, start=True, racks=None):
        super().__init__(folder / name, nodes, {
            "auto.create.topics.enable": "false", "transaction.state.log.num.partitions": 1,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            **(settings or {})}, start=start)
        self.name = name
        self.id = base64.urlsafe_b64encode(f"region {name:9}".encode()).decode().rstrip("=")
        for node in self:
            node.settings["broker.rack"] = racks[node.id - 1] if racks else f"{name}/{node.id}"

    def format(self):
        for node in self:
            node.format(cluster_id=self.id)

    def link_from(self, source, topics, *options, mode="mirror", address=None):
        """The link is named like its source."""
        return self.run("link", "create", source.name, "--source", address or source.bootstrap,
                        "--mode", mode, "--topics", topics, *options).stdout

    def link(self, name):
        return self.query("link", "describe", name)

    def wait_for_state(self, link, topic, state, saying=""):
        """The topic as `link describe` shows it."""
        def probe():
            described = self.link(link)
            for each in described["topics"]:
                if (each["name"], each["state"]) == (topic, state) and saying in (
                        each["problem"] or ""):
                    return each
            raise CommandError(json.dumps(described))

        return self.wait(f"{topic} is {state} in {self.name}", probe)

    def wait_for_no_lag(self, link, *topics):
        def probe():
            described = self.link(link)
            done = {each["name"] for each in described["topics"]
                    if each["state"] in ("mirroring", "merging") and each["lag_records"] == 0}
            if not done >= set(topics):
                raise CommandError(json.dumps(described))
            return True

        self.wait(f"{self.name} has all of {topics} from {link}", probe)

    def write(self, topic, lines, *options):
        self.run("produce", topic, "--timeout", WAIT_SECONDS_MAX, *options,
                 text="".join(f"{line}\n" for line in lines))

    def records(self, topic, *options):
        read = self.run("consume", topic, "--from", "beginning", "--exit", "--json",
                        *with_aborted(options))
        return sorted(map(json.loads, read.stdout.splitlines()),
                      key=lambda each: (each["partition"], each["offset"]))

    def values(self, topic, *options):
        return [each["value"] for each in self.records(topic, *options)]

    def table(self, topic):
        newest = {each["key"]: each["value"] for each in self.records(topic)}
        return {key: value for key, value in newest.items() if value is not None}

    def committed(self, group):
        (described,) = self.query("group", "describe", group)
        return {(each["topic"], each["partition"]): each["committed"]
                for each in described["partitions"]}

    def switch_over_without_loss(self, link):
        """Of small topics. Only a machine that stalls for the whole look leaves them unread."""
        began = time.monotonic()
        said = self.run("link", "switchover", link).stdout
        stalled = time.monotonic() - began >= LOOK_SECONDS_MAX and "were not read" in said
        expect(("All records were copied" if stalled else "Nothing was lost") in said, said)

    def refuses(self, saying, *arguments, **options):
        said = self.run(*arguments, status=1, **options).stderr
        expect(saying in said, f"{arguments} said: {said}")

    def refuses_for(self, seconds, saying, *arguments, **options):
        """Of a command that tries again until its timeout. It reports only the timeout if that
        ends its first attempt, and then runs again. Each run must fail."""
        def probe():
            done = self.run(*arguments, "--timeout", seconds, status=None, **options)
            is_late = "timeout" in done.stderr or "timed out" in done.stderr
            expect(done.returncode == 1 and (saying in done.stderr or is_late), done)
            return saying in done.stderr

        self.wait(f"{arguments} says '{saying}'", probe)

    def batches(self, topic, partition):
        """The bytes of each batch on the leader's disk, but for the leader epoch."""
        found = []
        folder = self.leader(topic, partition).data / f"{topic}-{partition}"
        for path in sorted(folder.glob("*.log")):
            content = path.read_bytes()
            for batch in segments.batches(path):
                found.append(bytearray(content[batch.position:batch.position + batch.size]))
                del found[-1][EPOCH_AT]
        return found


def numbered(prefix, first, end):
    """Lines for `produce -K :`."""
    return [f"{prefix}{n}:{prefix}{n}" for n in range(first, end)]


def merge_all(regions, topics, *options):
    for region in regions:
        for source in regions:
            if source is not region:
                region.link_from(source, topics, *options, mode="merge")


def wait_until_merged(regions, *topics):
    for region in regions:
        for source in regions:
            if source is not region:
                region.wait_for_no_lag(source.name, *topics)
