"""The applications of the drill, which know only one address, and the audit of their books.

Connect copies the lines of a file into `payments`, exactly once. Streams books and counts them, and
a consumer of `ledger.*` reads the bookings. The file outlives each region, so all of its lines must
be in the books after each step, and none twice.
"""

import collections
import json
import shutil
import urllib.request

from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, CommandError, expect
from tests.lib.ports import free_ports
from tests.links.bank import JAVA, BankClient

USER, PASSWORD = "shop", "secret-of-shop"
LEDGERS = ("ledger.debits", "ledger.credits")
TOPICS = ("payments", *LEDGERS, "totals")
# A JVM on a busy machine takes minutes to start.
BOOKS_SECONDS_MAX = 3 * WAIT_SECONDS_MAX
LOGIN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512",
         "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required "
                             f'username="{USER}" password="{PASSWORD}";'}
WORKER = {
    "group.id": "connect", "exactly.once.source.support": "enabled",
    "plugin.discovery": "service_load", "session.timeout.ms": 20_000,
    **{f"{client}.{key}": value for client in ("producer", "consumer", "admin")
       for key, value in LOGIN.items()},
    **dict.fromkeys(("key.converter", "value.converter"),
                    "org.apache.kafka.connect.storage.StringConverter"),
    **{f"{kind}.storage.{key}": value for kind in ("config", "offset", "status")
       for key, value in (("topic", f"connect-{kind}"), ("partitions", 1),
                          ("replication.factor", 1))}}


class Shop:
    """before_switchover(), before_failover() and resume() do what failover.md tells."""

    def __init__(self, folder, address, supervisor):
        self.folder, self.address, self.supervisor = folder, address, supervisor
        self.file, self.state, self.paid = folder / "payments.txt", folder / "state", []
        self.rest = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.commands = {
            "connect": [ROOT / "tests/links/connect/worker.sh",
                        self.write_settings("connect", WORKER | {"listeners": self.rest})],
            "streams": [JAVA, "Bookkeeper", self.write_settings("streams", {}), self.state],
            "reader": [ROOT / "build/clients/python/bin/python",
                       ROOT / "tests/clients/python/pattern_reader.py", address, USER, PASSWORD,
                       "ledger.*"]}
        self.running = {}

    def write_settings(self, name, own):
        path = self.folder / f"{name}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in (
            LOGIN | {"bootstrap.servers": self.address} | own).items()))
        return path

    def open(self, region):
        region.run("user", "set", USER, text=f"{PASSWORD}\n")
        region.run("acl", "allow", USER, "all", "topic:*", "group:*", "transactional-id:*")
        region.run("acl", "allow", USER, "describe-configs", "cluster")
        for topic in TOPICS:
            region.create_topic(topic, 2)
        self.file.touch()
        self.resume()
        region.wait("Connect takes the connector", self.put_connector, BOOKS_SECONDS_MAX)

    def put_connector(self):
        self.supervisor.look()
        settings = {"connector.class": "FileStreamSource", "file": str(self.file),
                    "topic": "payments"}
        request = urllib.request.Request(
            f"{self.rest}/connectors/payments/config", json.dumps(settings).encode(),
            {"Content-Type": "application/json"}, method="PUT")
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                    request, timeout=WAIT_SECONDS_MAX):
                return True
        except OSError as error:
            raise CommandError(error) from error

    def resume(self):
        for name, command in self.commands.items():
            if name not in self.running:
                self.running[name] = BankClient(self.supervisor, self.folder / f"{name}.log",
                                                command)

    def before_switchover(self):
        self.running.pop("connect").stop()

    def before_failover(self):
        for name in ("connect", "streams"):
            self.running.pop(name).destroy()
        shutil.rmtree(self.state)

    def pay(self):
        new = [f"account-{n % 5} {n}" for n in range(len(self.paid), len(self.paid) + 20)]
        with self.file.open("a") as file:
            file.write("".join(f"{line}\n" for line in new))
        self.paid += new

    def totals(self):
        counts = collections.Counter(line.split()[0] for line in self.paid)
        return [f"{account} {n + 1}" for account, count in counts.items() for n in range(count)]

    def expect_exactly(self, region, topic, wanted, part=str):
        def is_complete():
            self.supervisor.look()
            found = collections.Counter(
                map(part, region.values(topic, "--isolation", "read_committed")))
            extra = found - collections.Counter(wanted)
            expect(not extra, f"{topic} in {region.name} has too many: {list(extra)[:9]}")
            if missing := set(wanted) - set(found):
                raise CommandError(f"{len(missing)} are missing, such as {min(missing)}")
            return True

        region.wait(f"{topic} balances in {region.name}", is_complete, BOOKS_SECONDS_MAX)

    def has_read_all(self):
        """The reader has no transactions, so it may read a booking again after a move."""
        read = set(map(" ".join, self.running["reader"].said("read ")))
        wanted = {f"{topic} {line}" for topic in LEDGERS for line in self.paid}
        expect(read <= wanted, f"the consumer of ledger.* has read {sorted(read - wanted)[:9]}")
        return read == wanted

    def audit(self, region):
        for topic in TOPICS:
            self.expect_exactly(region, topic, self.totals() if topic == "totals" else self.paid)
        region.wait("the consumer of ledger.* has all bookings", self.has_read_all)

    def audit_mirror(self, region):
        self.audit(region)
