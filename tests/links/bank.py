"""Two regions behind one HAProxy, and a bank whose clients know only that address.

librdkafka orders `transfers`. A teller books each as two `entries`, in a transaction with its
offsets. A group of franz-go copies those into `statements` likewise. A test passes only if no
client had to be started twice.
"""

import collections
import contextlib
import itertools
import re
import subprocess
import time

from tests.lib import balancers
from tests.lib.harness import ROOT, CommandError, expect
from tests.lib.ports import free_ports
from tests.lib.regions import Region
from tests.lib.supervisor import Client, Supervisor

TOPICS = ("transfers", "entries", "statements")
LINKED = "[a-z][^.]*"  # no side topics
LIBRDKAFKA = [ROOT / "build/clients/python/bin/python", ROOT / "tests/clients/python/bank.py"]
JAVA = ROOT / "tests/clients/java/run.sh"
SETTINGS = {"group.consumer.min.session.timeout.ms": 6000,
            "group.consumer.session.timeout.ms": 10000,
            "group.consumer.min.heartbeat.interval.ms": 1000,
            "group.consumer.heartbeat.interval.ms": 1000,
            "group.streams.initial.rebalance.delay.ms": 0,
            "group.streams.min.session.timeout.ms": 6000,
            "group.streams.session.timeout.ms": 10000,
            "group.streams.min.heartbeat.interval.ms": 500,
            "group.streams.heartbeat.interval.ms": 500}


class BankClient(Client):
    def said(self, word):
        """The rest of each line that begins so."""
        lines = self.output().decode(errors="replace").split("\n")
        return [line.split()[1:] for line in lines if line.startswith(word)]

    def writes_since(self, since):
        return [at for words in self.said("wrote") if (at := int(words[0]) / 1000) >= since]


class TwoRegions(contextlib.ExitStack):
    """`writer` has the topics, and `standby` mirrors them. Each has a link from the other."""

    def __init__(self, folder, nodes=1, transactions=2):
        super().__init__()
        self.folder, self.port = folder, free_ports(1)[0]
        self.address, self.transactions = f"127.0.0.1:{self.port}", transactions
        settings = SETTINGS | {"transaction.state.log.replication.factor": nodes}
        self.writer, self.standby = (Region(folder, name, nodes, settings, start=False)
                                     for name in ("eu", "us"))
        self.fronts = {}

    def start(self, *topics, audit):
        """`audit` checks the records at the end of the block."""
        for region in (self.writer, self.standby):
            self.enter_context(region)
            self.fronts[region] = list(balancers.add_listener(
                region, "FRONT", advertised=self.address,
                settings={"moldau.routing": "any", "moldau.hide.topic.ids.from": "kgo"}).values())
            for node in region:
                node.format("--feature", f"transaction.version={self.transactions}",
                            cluster_id=region.id)
            region.start()
        self.balancer = self.enter_context(balancers.Haproxy(
            self.folder, self.port,
            [(port, None) for ports in self.fronts.values() for port in ports]))
        self.turn()
        for topic in topics:
            self.writer.create_topic(topic, 2)
        self.standby.link_from(self.writer, LINKED)
        self.writer.link_from(self.standby, LINKED)
        self.supervisor = self.enter_context(Supervisor(audit, self.writer, self.standby))

    def turn(self, closes=True):
        self.balancer.turn_to(self.fronts[self.writer], closes)

    def wait_for_standby(self):
        for topic in self.writer.query("topic", "list"):
            if re.fullmatch(LINKED, topic["topic"]):
                self.standby.wait_for_state(self.writer.name, topic["topic"], "mirroring")

    def promote(self, command):
        self.writer, self.standby = self.standby, self.writer
        return self.writer.query("link", command, self.standby.name)

    def client(self, name, *command, **options):
        return BankClient(self.supervisor, self.folder / f"{name}.log", command, **options)

    def start_payer(self):
        return self.client("payer", *LIBRDKAFKA, "payer", self.address, restarts=False,
                           stdin=subprocess.PIPE, bufsize=0)


class Bank(TwoRegions):
    def open(self, teller):
        """`teller`: librdkafka, or the group protocol of Java."""
        self.start(*TOPICS, audit=self.last_audit)
        self.payer = self.start_payer()
        command = ([*LIBRDKAFKA, "teller", self.address] if teller == "librdkafka"
                   else [JAVA, "Teller", self.address, teller])
        self.clients = [self.payer, self.client("teller", *command),
                        self.client("auditor", ROOT / "build/clients/go-auditor", self.address)]
        self.lost = set()
        self.wait_for_writes()

    def wait_for_writes(self):
        now = time.time()
        for client in self.clients:
            self.writer.wait(f"the {client.log.stem} writes",
                             lambda one=client: len(one.writes_since(now)) > 1)

    def switch_over(self):
        self.wait_for_standby()
        began = time.time()
        self.wait_for_writes()
        told = self.promote("switchover")
        self.turn()
        expect(told["nothing_lost"] and not told["groups_left_out"], told)
        self.wait_for_writes()
        for client in self.clients:
            pause = max(b - a for a, b in itertools.pairwise(client.writes_since(began)))
            print(f"     to {self.writer.name}: the {client.log.stem} paused for {pause:.1f} s")
        self.audit()

    def lose_writer(self):
        for node in self.writer:
            node.kill()

    def fail_over(self, turns_first=False):
        if turns_first:
            self.balancer.turn_to(self.fronts[self.standby])
        self.promote("failover")
        at_risk = self.acknowledged()
        self.turn()
        self.lost |= at_risk - set(self.writer.values("transfers"))
        self.wait_for_writes()
        self.audit()

    def fail_back(self):
        self.standby.start()
        self.wait_for_standby()
        saved = {value for region in (self.writer, self.standby)
                 for topic in region.query("topic", "list")
                 if topic["topic"].startswith("transfers.")
                 for value in region.values(topic["topic"])}
        expect(self.lost <= saved, f"no side topic has {self.lost - saved}")
        self.switch_over()

    def acknowledged(self):
        return {" ".join(words[1:]) for words in self.payer.said("wrote")}

    def last_audit(self):
        self.wait_for_writes()
        self.audit()

    def audit(self, then=lambda: None):
        """The payer rests until the books balance, and `then` has run."""
        rests = len(self.payer.said("rests"))
        self.payer.process.stdin.write(b"\n")
        self.writer.wait("the payer rests", lambda: len(self.payer.said("rests")) > rests)
        transfers, owed = self.writer.values("transfers"), self.acknowledged() - self.lost
        expect(sorted(transfers) == sorted(owed),
               f"{len(transfers)} transfers for {len(owed)}; differing: {owed ^ set(transfers)}")
        wanted = collections.Counter()
        for number, payer, payee, amount in map(str.split, transfers):
            wanted.update([(payer, f"{number} -{amount}"), (payee, f"{number} {amount}")])

        def balances(topic):
            self.supervisor.look()
            found = collections.Counter(
                (each["key"], each["value"])
                for each in self.writer.records(topic, "--isolation", "read_committed"))
            expect(not found - wanted, f"{topic} has too many: {list(found - wanted)[:9]}")
            if found != wanted:
                raise CommandError(f"missing: {list(wanted - found)[:9]}")
            return True

        for topic in TOPICS[1:]:
            self.writer.wait(f"{topic} balances", lambda topic=topic: balances(topic))
        then()
        self.payer.process.stdin.write(b"\n")
