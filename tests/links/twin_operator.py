"""An operator whose commands a seed chooses.

No choice depends on a response of a cluster, so a seed gives the same commands to every release.
"""

import contextlib
import itertools
import random

from tests.lib.messages import ask
from tests.links.twin import GROUPS, ORDERS, OWN_SETTINGS, Twins

NAMES = ("invoices", "prices", "clicks")
USERS = ("ann", "bob")
# For a topic's key: the brokers' key, Kafka's default, and other values. None deletes a record
# while the test runs, and no two records have the same key.
SETTINGS = {
    "retention.ms": ("log.retention.ms", 604800000, 86400000, 2592000000, -1),
    "retention.bytes": ("log.retention.bytes", -1, 10**9),
    "cleanup.policy": ("log.cleanup.policy", "delete", "compact", "compact,delete"),
    "delete.retention.ms": ("log.cleaner.delete.retention.ms", 86400000, 3600000, 604800000),
    "min.compaction.lag.ms": ("log.cleaner.min.compaction.lag.ms", 0, 60000),
    "max.message.bytes": ("message.max.bytes", 1048588, 500000, 2000000),
    "message.timestamp.type": ("log.message.timestamp.type", "CreateTime", "LogAppendTime"),
    "segment.bytes": ("log.segment.bytes", 1073741824, 2000000),
    "compression.type": ("compression.type", "producer", "zstd")}
STANDBY_DEFAULTS = ("retention.ms", "max.message.bytes", "segment.bytes", "compression.type")
GROUP_SETTINGS = {"consumer.session.timeout.ms": (45000, 50000),
                  "share.auto.offset.reset": ("latest", "earliest")}
PROMOTIONS, COMMANDS_BETWEEN = 4, 9


class Operator(contextlib.ExitStack):
    def __init__(self, folder, seed):
        super().__init__()
        self.random, self.numbers = random.Random(seed), itertools.count(1)
        self.choose = self.random.choice
        keys = self.random.sample(STANDBY_DEFAULTS, self.choose((0, 0, 2)))
        self.standby_defaults = {key: self.choose(SETTINGS[key][2:]) for key in keys}
        self.twins = self.enter_context(Twins(folder, {
            SETTINGS[key][0]: value for key, value in self.standby_defaults.items()}))
        self.command = self.twins.command
        self.partitions, self.diverged = {ORDERS: 1}, []

    def maybe(self):
        return self.choose((True, False))

    def topic(self):
        return self.choose(list(self.partitions))

    def lines(self):
        return [f"k{n}:v{n}" for n in itertools.islice(self.numbers, self.random.randint(2, 5))]

    def setting(self):
        key = self.choose(list(SETTINGS))
        return key, self.choose(SETTINGS[key][1:])

    def may_inherit(self, topics, keys=SETTINGS):
        if self.twins.writer is self.twins.standby:
            for topic in topics:
                self.twins.inherited.setdefault(topic, {}).update(
                    {key: value for key, value in self.standby_defaults.items() if key in keys})

    def remove_leftover(self, site, topic):
        if topic in site.leftovers:
            site.leftovers.remove(topic)
            self.twins.revived.discard(topic)
            words = ("topic", "delete", topic, "--if-exists")
            if site is self.twins.passive:
                self.twins.at_passive(*words)
            else:
                self.twins.run(site, *words)

    def create(self):
        """Also a topic that existed before. Its old mirror has to go, sooner or later."""
        topic, twins = self.choose(NAMES), self.twins
        if topic in self.partitions:
            return
        self.remove_leftover(twins.writer, topic)
        if self.maybe():
            self.remove_leftover(twins.passive, topic)
        self.partitions[topic] = self.choose((1, 2))
        options = ("--config", "{}={}".format(*self.setting())) if self.maybe() else ()
        self.command("topic", "create", topic, "--partitions", self.partitions[topic], *options)
        self.may_inherit([topic])
        self.remove_leftover(twins.passive, topic)
        self.produce(topic)

    def delete(self):
        """In both clusters, as the manual says, or only at the writer."""
        topic, twins = self.topic(), self.twins
        if topic == ORDERS:
            return
        if not twins.is_outage:
            twins.wait_for_mirrors()
        self.command("topic", "delete", topic)
        del self.partitions[topic]
        twins.lost.pop(topic, None)
        twins.inherited.pop(topic, None)
        twins.passive.leftovers.add(topic)
        if self.maybe():
            self.remove_leftover(twins.passive, topic)

    def clean_up_diverged(self):
        if not self.diverged or self.twins.is_outage:
            return
        site, topic = self.diverged.pop()
        for name in site.diverged(topic):
            if topic in self.partitions:
                saved = site.run("consume", name, "--from", "beginning", "--exit", "--json",
                                 "--isolation", "read_uncommitted").stdout
                self.command("produce", topic, "--json-lines", "--repartition", text=saved)
            self.twins.run(site, "topic", "delete", name)

    def ask_early(self):
        """A new application's consumer reaches the passive cluster before its producer starts."""
        topic, twins = f"new-{next(self.numbers)}", self.twins
        if not twins.is_outage:
            twins.wait_for_mirrors()
            twins.steps.append(f"{twins.passive.name}: a consumer asks for {topic}")
            ask(twins.passive[1], "Metadata", 9, topics=[{"name": topic}],
                allow_auto_topic_creation=True)
            # Both links get the time to see what has come of that.
            twins.pass_mark()
            twins.pass_mark()
        # A cluster with the mirror of a deleted topic creates none of the link's names by itself.
        if twins.writer.leftovers:
            self.command("topic", "create", topic, "--partitions", 1)
        self.partitions[topic] = 1
        self.may_inherit([topic])
        self.produce(topic)

    def produce(self, topic=None):
        self.command("produce", topic or self.topic(), "-K", ":", text="\n".join(self.lines()))

    def add_partition(self):
        topic = self.topic()
        self.partitions[topic] += 1
        self.command("topic", "alter", topic, "--partitions", self.partitions[topic])

    def trim(self):
        if not self.twins.is_outage:
            self.twins.wait_for_records()
        self.command("topic", "trim", self.topic(), f"--before={self.choose(('end', -1))}",
                     "--execute")

    def consume(self):
        self.command("consume", self.topic(), "--group", self.choose(GROUPS), "--from", "beginning",
                     "--exit")

    def reset_group(self):
        self.command("group", "reset", self.choose(GROUPS), "--topic", self.topic(),
                     f"--to={self.choose(('beginning', 'end', -1))}", "--execute")

    def config(self, kind, name, key, value):
        """The words that set or unset the key."""
        return self.choose([("config", "set", kind, name, f"{key}={value}")] * 2
                           + [("config", "unset", kind, name, key)])

    def configure_topic(self):
        topic, (key, value) = self.topic(), self.setting()
        words = self.config("topic", topic, key, value)
        self.command(*words)
        if "unset" in words:
            self.may_inherit([topic], [key])

    def configure_group(self):
        key = self.choose(list(GROUP_SETTINGS))
        self.command(*self.config("group", self.choose(GROUPS), key,
                                  self.choose(GROUP_SETTINGS[key])))

    def configure_one_cluster(self):
        twins = self.twins
        words = self.config("topic", self.topic(), *self.choose(list(OWN_SETTINGS.items())))
        site = self.choose((twins.main, twins.standby))
        if twins.is_outage:
            return
        twins.wait_for_mirrors()
        twins.run(site, *words)
        if site is twins.main:
            twins.twin.run(*words)

    def configure_brokers(self):
        key, value = self.setting()
        words = self.config("broker", "all", SETTINGS[key][0], value)
        self.command(*words)
        self.twins.at_passive(*words)
        if "unset" in words:
            self.may_inherit(self.partitions, [key])

    def change_acl(self):
        self.command("acl", self.choose(("allow", "deny", "remove")), self.choose(USERS), "read",
                     self.choose(("topic:orders", "group:bill*")))

    def change_quota(self):
        words = self.choose([("set", f"produce={next(self.numbers)}MB"), ("remove", "produce"),
                             ("set", f"consume={next(self.numbers)}MB")])
        self.command("quota", *words, "--user", self.choose(USERS))

    def change_user(self):
        """The iterations show in `user list` which password a cluster has."""
        user, number, passwords = self.choose(USERS), next(self.numbers), self.twins.passwords
        if user in passwords and self.maybe():
            self.command("user", "delete", user)
            del passwords[user]
        else:
            passwords[user] = f"secret-{number}"
            self.command("user", "set", user, "--iterations", 4096 + number,
                         text=f"{passwords[user]}\n")

    def work(self, count):
        weights = {self.create: 4, self.delete: 2, self.clean_up_diverged: 2, self.ask_early: 1,
                   self.produce: 4, self.add_partition: 1, self.trim: 2, self.consume: 3,
                   self.reset_group: 1, self.configure_topic: 4, self.configure_group: 1,
                   self.configure_one_cluster: 1, self.configure_brokers: 2, self.change_acl: 2,
                   self.change_quota: 2, self.change_user: 2}
        for action in self.random.choices(list(weights), list(weights.values()), k=count):
            action()

    def lose_writer(self):
        lost = {self.topic(): self.lines() for _ in range(self.choose((0, 1, 2)))}
        self.diverged += [(self.twins.writer, topic) for topic in lost]
        self.twins.fail_over(lost)
        self.work(self.random.randrange(COMMANDS_BETWEEN))
        self.twins.fail_back()

    def run(self):
        self.twins.start()
        self.produce()
        for _ in range(PROMOTIONS):
            self.work(COMMANDS_BETWEEN)
            self.choose((self.twins.switch_over, self.twins.switch_over, self.lose_writer))()
