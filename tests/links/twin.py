"""A main cluster and its standby, which take turns as the writer, and a twin that never switches.

A command goes to the writer and to the twin. After each promotion the two must be equal, but for
the differences that the manual states. The comments name each of those.
"""

import contextlib
import json
import re

from tests.lib.harness import CommandError, expect
from tests.links.test_standby import ALL, Guarded

GROUPS = ("billing", "audit")
# Nobody deletes this topic, so that a link always has something to promote.
ORDERS = "orders"
# No link copies these settings.
OWN_SETTINGS = {"flush.ms": "60000", "preallocate": "false",
                "unclean.leader.election.enable": "true"}


def is_diverged(topic):
    return ".diverged-" in topic


class Site(Guarded):
    def __init__(self, folder, name, settings=None):
        super().__init__(folder, name, {"auto.create.topics.enable": "true", "moldau.cores": 1,
                                        **(settings or {})})
        # The topics that were deleted only in the other cluster.
        self.leftovers = set()

    def topics(self):
        return {each["topic"] for each in self.query("topic", "list")
                if not each["topic"].startswith("__")}

    def diverged(self, topic):
        return sorted(name for name in self.topics() if name.startswith(f"{topic}.diverged-"))

    def ranges(self, topics):
        return {(each["topic"], number): (partition["earliest"], partition["latest"])
                for each in self.query("topic", "describe", *topics, "--offsets")
                for number, partition in enumerate(each["partitions"])}

    def settings_of(self, kind, name):
        return {each["key"]: (each["value"], each["source"])
                for each in self.query("config", "describe", kind, name, "--all")
                if not each["key"].startswith("moldau.link.")}

    def access(self):
        return {(kind, json.dumps(item)): True for kind in ("acl", "quota", "user")
                for item in self.query(kind, "list")}

    def groups(self, starts):
        """An offset below the start of the twin's log is as good as none."""
        found = {("setting of", each["name"], each["key"]): each["value"]
                 for each in self.query("config", "list", "group")}
        for group in {each["group"] for each in self.query("group", "list")}:
            found |= {("offset of", group, *partition): offset
                      for partition, offset in self.committed(group).items()
                      if partition in starts and (offset or 0) > starts[partition]}
        return found

    def contents(self, topics, starts):
        """All that a failover brings along too, once the link has copied it."""
        read = self.run("consume", *topics, "--from", "beginning", "--exit", "--json",
                        "--isolation", "read_uncommitted").stdout
        return (self.access() | self.groups(starts)
                | {("end of", *key): end for key, (_, end) in self.ranges(topics).items()}
                | {("record", each["topic"], each["partition"], each["offset"]): each["value"]
                   for each in map(json.loads, read.splitlines())
                   if each["offset"] >= starts.get((each["topic"], each["partition"]), 0)})


def differences(found, wanted):
    return [f"{' '.join(map(str, key))}: {found.get(key)}, and in the twin {wanted.get(key)}"
            for key in sorted(found.keys() | wanted.keys(), key=str)
            if found.get(key) != wanted.get(key)]


class Twins(contextlib.ExitStack):
    """`standby_defaults` are broker settings of the standby alone."""

    def __init__(self, folder, standby_defaults):
        super().__init__()
        self.main, self.twin = Site(folder, "main"), Site(folder, "twin")
        self.standby = Site(folder, "standby", standby_defaults)
        self.writer, self.passive = self.main, self.standby
        self.has_same_defaults = not standby_defaults
        self.steps, self.findings, self.postponed = [], [], []
        self.passwords, self.lost, self.marks = {}, {}, 0
        # A topic that has followed a default of the standby as the writer keeps that value.
        self.inherited = {}
        # A failover promotes and names a leftover, which may be the last copy. Both then have it.
        self.revived = set()

    def start(self):
        for site in (self.main, self.standby, self.twin):
            self.enter_context(site)
        self.command("topic", "create", ORDERS, "--partitions", 1)
        self.standby.link_from(self.main, ".*", *ALL)
        self.main.link_from(self.standby, ".*", *ALL)

    @property
    def is_outage(self):
        return not self.passive[1].is_up

    def run(self, site, *words, **options):
        self.steps.append(f"{site.name}: {' '.join(map(str, words))}")
        return site.run(*words, **options)

    def command(self, *words, text=""):
        """The twin may refuse it, as it does the trim of a compacted topic."""
        wanted = self.twin.run(*words, text=text, status=None)
        done = self.run(self.writer, *words, text=text, status=None)
        expect(done.returncode == wanted.returncode,
               f"{self.writer.name} exits with {done.returncode}, and the twin with "
               f"{wanted.returncode}: {done.stderr}{wanted.stderr}")
        if wanted.returncode:
            self.steps[-1] += " (refused by both)"

    def at_passive(self, *words):
        if self.is_outage:
            self.postponed.append(words)
        else:
            self.run(self.passive, *words)

    def wait_for_mirrors(self):
        """What the manual asks for before a switchover. The last changes need not have arrived."""
        topics = self.twin.topics() | self.revived
        partitions = self.writer.ranges(topics).keys()

        def are_mirroring():
            told = self.passive.link(self.writer.name)
            if topics - {each["name"] for each in told["topics"] if each["state"] == "mirroring"}:
                raise CommandError([(each["name"], each["state"], each["problem"])
                                    for each in told["topics"]])
            return self.passive.ranges(topics).keys() == partitions

        self.passive.wait(f"{self.passive.name} mirrors {topics}", are_mirroring)

    def wait_for_records(self, skips_gaps=False):
        """A link stops at records that were trimmed while its cluster was down."""
        topics = self.twin.topics()
        ends = {key: end for key, (_, end) in self.twin.ranges(topics).items()}

        def has_all():
            told = self.passive.link(self.writer.name)["topics"]
            if skips_gaps and any("--skip-gap" in (each["problem"] or "") for each in told):
                self.run(self.passive, "link", "resume", self.writer.name, "--skip-gap")
            if ends != {key: end for key, (_, end) in self.passive.ranges(topics).items()}:
                raise CommandError([(each["name"], each["problem"]) for each in told])
            return all(each["lag_records"] == 0 for each in told if each["name"] in topics)

        self.passive.wait(f"{self.passive.name} has all records", has_all)

    def pass_mark(self):
        """The link has then read all settings that the writer had before."""
        self.marks += 1
        for site in (self.twin, self.writer):
            site.run("config", "set", "topic", ORDERS, f"segment.jitter.ms={self.marks}")
        self.passive.wait("the mark arrives", lambda: self.passive.settings_of("topic", ORDERS)[
            "segment.jitter.ms"][0] == str(self.marks))

    def starts(self):
        return {key: start for key, (start, _) in self.twin.ranges(self.twin.topics()).items()}

    def wait_for_copies(self):
        self.wait_for_mirrors()
        self.pass_mark()
        topics, starts = self.twin.topics(), self.starts()
        wanted = self.twin.contents(topics, starts)

        def has_all():
            if found := differences(self.passive.contents(topics, starts), wanted):
                raise CommandError(found)
            return True

        self.passive.wait(f"{self.passive.name} has all", has_all)
        self.pass_mark()

    def accept_shorter_retentions(self):
        """A change of direction shortens no retention by itself, and names the command for it."""
        self.pass_mark()
        told = self.passive.run("link", "describe", self.writer.name)
        for words in re.findall(r"To follow it, run here: moldau (config set topic \S+ \S+)",
                                told.stdout + told.stderr):
            self.run(self.passive, *words.split())

    def lacks_trimmed_records(self):
        """A trim during an outage leaves a skipped gap, and no promotion repeats a trim."""
        topics = self.twin.topics() | self.revived
        starts = {key: start for key, (start, _) in self.writer.ranges(topics).items()}
        return (any(start > starts[key] for key, (start, _) in self.passive.ranges(topics).items())
                or any(each["skipped"] for each in self.passive.link(self.writer.name)["topics"]))

    def promote(self, kind):
        accepts = kind == "switchover" and self.lacks_trimmed_records()
        done = self.run(self.passive, "link", kind, self.writer.name, "--json",
                        *(["--accept-loss"] if accepts else []), status=None)
        expect(done.returncode == 0, f"the {kind} is refused: {done.stdout}{done.stderr}")
        self.writer, self.passive = self.passive, self.writer
        told = json.loads(done.stdout)
        if kind == "failover":
            # A broker that has restarted since the loss does not know of the deletion.
            named = ({each["topic"] for each in told["doubts"]} if told["knows_source_topics"]
                     else {each["name"] for each in told["topics"]})
            self.revived |= self.writer.leftovers & named
            self.passive.leftovers |= self.revived
        self.compare(kind)

    def switch_over(self):
        self.wait_for_mirrors()
        self.promote("switchover")
        self.wait_for_mirrors()

    def fail_over(self, lost):
        """The writer dies with the lines of `lost`, by topic, which the twin never gets."""
        self.wait_for_copies()
        if lost:
            self.steps.append(f"{self.passive.name} is down for a moment")
            self.passive[1].stop()
        for topic, lines in lost.items():
            self.run(self.writer, "produce", topic, "-K", ":", text="\n".join(lines))
        self.steps.append(f"{self.writer.name} is killed")
        self.writer[1].kill()
        if lost:
            self.passive.start()
        self.lost = dict(lost)
        self.promote("failover")

    def fail_back(self):
        self.steps.append(f"{self.passive.name} starts")
        self.passive.start()
        for words in self.postponed:
            self.run(self.passive, *words)
        self.postponed = []
        self.wait_for_records(skips_gaps=True)
        self.wait_for_mirrors()
        self.accept_shorter_retentions()
        for topic, lines in self.lost.items():
            kept = {f"{each['key']}:{each['value']}" for name in self.passive.diverged(topic)
                    for each in self.passive.records(name)}
            expect(kept >= set(lines), f"no diverged topic of {topic} has {lines}")
        self.lost = {}

    def comparable_settings(self, site, topic):
        """The standby has settings of its own, and need only work like the twin."""
        found = site.settings_of("topic", topic)
        if self.writer is self.standby:
            found = {key: found[key][0]
                     for key, (_, source) in self.twin.settings_of("topic", topic).items()
                     if key not in OWN_SETTINGS and (self.has_same_defaults or source == "topic")}
        elif site is self.main:
            wanted = self.twin.settings_of("topic", topic)
            found |= {key: wanted[key] for key, value in self.inherited.get(topic, {}).items()
                      if found[key] == (str(value), "topic") and wanted[key][1] != "topic"}
        return {("setting of", topic, key): value for key, value in found.items()}

    def state(self, site, topics):
        # No promotion repeats a trim, so only the records that the twin still has count.
        found = site.contents(topics, self.starts())
        for topic in topics:
            found |= self.comparable_settings(site, topic)
        return found | {("topic", name): True for name in site.topics() - site.leftovers
                        if not is_diverged(name)} | {
            ("login of", user): site.admits(user, password)
            for user, password in self.passwords.items()}

    def compare(self, kind):
        topics = self.twin.topics() & self.writer.topics()
        found = differences(*(self.state(site, topics) for site in (self.writer, self.twin)))
        self.findings += [f"after step {len(self.steps)}, a {kind} to {self.writer.name}: {each}"
                          for each in found]
