"""The drill of docs/operating/failover.md, with the page's own commands, while a shop runs."""

import contextlib
import itertools
import os
import pathlib
import re
import subprocess

from tests.lib import balancers
from tests.lib.authority import Authority
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, CommandError, expect
from tests.lib.ports import free_ports
from tests.lib.regions import Region
from tests.lib.supervisor import Supervisor
from tests.links.tallies import Tallies
from tests.manual.pages import block_with, read_blocks

# The administrator and the nodes use the listener without logins.
SETTINGS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "ssl.keystore.type": "PEM", "auto.create.topics.enable": "true",
            "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0}
# These spare the drill the waits for a commit and for a session. test_streams.py does without.
TALLY = {"statestore.cache.max.bytes": 0, "group.instance.id": "only"}


def orders(output):
    return [line for line in output.splitlines() if line.startswith("order ")]


def ranges(region, topic):
    [described] = region.query("topic", "describe", topic, "--offsets")
    return [(each["earliest"], each["latest"]) for each in described["partitions"]]


class Drill(contextlib.ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder, self.port = folder, free_ports(1)[0]
        self.main, self.standby = self.regions = [
            Region(folder, name, settings=SETTINGS, start=False) for name in ("main", "standby")]
        drill = itertools.dropwhile(lambda block: block.heading != "The drill",
                                    read_blocks("operating/failover.md"))
        self.blocks = [block for block in drill if "moldau " in block.text and not block.is_output]
        self.fronts, self.publics = {}, {}

    def start(self, kind_of_shop):
        address = f"127.0.0.1:{self.port}"
        for region in self.regions:
            self.enter_context(region)
            region[1].settings["ssl.keystore.location"] = Authority(
                self.folder, f"{region.name}-ca").issue(region.name)
            self.publics[region] = balancers.add_listener(region, "PUBLIC", "SASL_SSL")[1]
            self.fronts[region] = balancers.add_listener(
                region, "FRONT", "SASL_PLAINTEXT", address, {"moldau.routing": "any"})[1]
            region.format()
            region.start()
        self.balancer = self.enter_context(balancers.Haproxy(
            self.folder, self.port, [(port, None) for port in self.fronts.values()]))
        self.balancer.turn_to([self.fronts[self.main]])
        (self.folder / "bin").mkdir()
        (self.folder / "bin/moldau").symlink_to(pathlib.Path(MOLDAU).resolve())
        (self.folder / "profiles").write_text("".join(
            f"[{region.name}]\nbootstrap.servers={region.bootstrap}\n" for region in self.regions))
        for name in ("billing", "billing-new", "link"):
            (self.folder / f"{name}.txt").write_text(f"secret of {name}\n")
        supervisor = self.enter_context(Supervisor(self.last_audit, *self.regions))
        self.shop = kind_of_shop(self.folder, address, supervisor)
        properties = self.shop.write_settings("tally", TALLY)
        self.tallies = Tallies(self.folder, supervisor, lambda _: properties)

    def run(self, block, **variables):
        script = block.text
        for region, port in self.publics.items():
            script = script.replace(f"{region.name}.example.com:9092", f"127.0.0.1:{port}")
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", script], cwd=self.folder, text=True,
            capture_output=True, timeout=2 * WAIT_SECONDS_MAX, check=False,
            env=os.environ | variables | {"PATH": f"{self.folder / 'bin'}:{os.environ['PATH']}",
                                          "MOLDAU_PROFILES": str(self.folder / "profiles")})
        with (self.folder / "commands.log").open("a") as log:
            log.write(script + done.stdout + done.stderr)
        expect(done.returncode == 0, f"{block.place}: {done.stderr}")
        return done.stdout

    def step(self, heading):
        block = self.blocks.pop(0)
        expect(block.heading == heading, f"{block.place} is not under '{heading}'")
        return self.run(block)

    def balance(self, writer, mirror=None):
        """New payments reach the books, and the mirror follows without a command."""
        self.shop.pay()
        self.shop.audit(writer)
        self.tallies.audit(writer)
        if not mirror:
            return

        def follows():
            # A link that has just started lists no topic until its first round.
            if mirror.committed("billing") != writer.committed("billing"):
                return False
            told = mirror.link(f"from-{writer.name}")
            if behind := [each for each in told["topics"] if ".diverged-" not in each["name"] and (
                    each["state"], each["lag_records"]) != ("mirroring", 0)]:
                raise CommandError(behind)
            return not any(kind["waits"] or kind["problem"] for kind in told["copy"].values())

        mirror.wait(f"{mirror.name} has all", follows)
        self.shop.audit_mirror(mirror)

    def move_clients(self, region):
        self.balancer.turn_to([self.fronts[region]])
        self.shop.resume()
        self.tallies.start(region)

    def outlast_retention(self, writer):
        """The other region is down, and misses records that the writer has finished with."""
        [repartition] = (each["topic"] for each in writer.query("topic", "list")
                         if re.fullmatch("bookkeeper-.*-repartition", each["topic"]))
        writer.write("clicks", range(10))
        before = ranges(writer, repartition)

        def has_purged():
            self.balance(writer)
            return any(start > end for (start, _), (_, end)
                       in zip(ranges(writer, repartition), before, strict=True))

        writer.wait("Streams purges new records", has_purged)
        writer.wait("the clicks expire",
                    lambda: all(start == end for start, end in ranges(writer, "clicks")))

    def set_up(self):
        self.step("The drill")
        self.main.create_topic("clicks", 1, "--config", "retention.ms=2000")
        self.main.write("clicks", range(10))
        self.shop.open(self.main)
        self.tallies.open(self.main)
        self.balance(self.main)
        self.step("Prepare the standby")
        self.standby.wait("the link's user is copied",
                          lambda: "link" in self.standby.run("user", "list").stdout)
        self.step("Prepare the standby")
        expect(orders(self.step("Prepare the standby")) == ["order 1"],
               "billing in the main region")
        self.balance(self.main, self.standby)
        expect(self.standby.query("quota", "list") == self.main.query("quota", "list") != [],
               "the standby lacks the quota")

    def rehearse(self):
        self.shop.pay()
        told = self.step("Rehearse")
        expect("test 1" in told.splitlines() and not orders(told), f"billing rehearses: {told}")
        self.standby.write("__rehearsal.ledger.credits", ["test"], "--transactional-id", "tester")
        self.balance(self.main, self.standby)
        self.step("Rehearse")
        self.balance(self.main, self.standby)

    def lose_standby(self):
        self.standby[1].kill()
        self.outlast_retention(self.main)
        self.standby.start()
        self.balance(self.main, self.standby)

    def lose_writer(self, writer, mirror):
        # The mirror is down for the last moments, so that the writer takes records along.
        mirror[1].stop()
        writer.write("orders", ["order lost"])
        self.balance(writer)
        self.tallies.before_failover()
        writer[1].kill()
        mirror.start()
        self.shop.before_failover()

    def fail_over(self):
        self.lose_writer(self.main, self.standby)
        self.step("Lose the main region, and fail over")
        self.move_clients(self.standby)
        expect(orders(self.step("Move the clients")) == ["order 2"], "billing at the standby")
        self.step("Move the clients")
        self.balance(self.standby)
        self.outlast_retention(self.standby)

    def fail_back(self):
        self.main.start()
        self.balance(self.standby, self.main)
        told = self.step("Fail back")
        expect("ledger.credits.diverged-" in told, f"no booking was set aside: {told}")
        self.run(block_with("operating/recovery.md", "$diverged"),
                 diverged=re.search(r"orders\.diverged-\d+", told)[0])

    def switch_over(self):
        self.shop.pay()
        self.shop.before_switchover()
        self.tallies.before_switchover()
        told = self.step("Fail back")
        expect(sorted(orders(told)) == ["order 3", "order lost"], f"billing is back: {told}")
        self.move_clients(self.main)
        self.balance(self.main, self.standby)

    def switch_over_to_standby(self):
        self.shop.pay()
        self.shop.before_switchover()
        self.tallies.before_switchover()
        self.standby.run("link", "switchover", "from-main")
        self.move_clients(self.standby)
        self.balance(self.standby, self.main)

    def fail_over_to_main(self):
        self.lose_writer(self.standby, self.main)
        self.main.run("link", "failover", "from-standby")
        self.move_clients(self.main)
        self.balance(self.main)
        self.standby.start()

    def last_audit(self):
        self.balance(self.main, self.standby)
        expect(not self.blocks, f"no step runs {self.blocks}")
        for region in self.regions:
            found = sorted(region.values("orders"))
            expect(found == ["order 1", "order 2", "order 3", "order lost"], found)


def run_drill(folder, kind_of_shop, both_ways=False):
    """The drill fails over to the standby, and switches back. `both_ways` adds the opposite."""
    with Drill(folder) as drill:
        drill.start(kind_of_shop)
        opposite = (drill.switch_over_to_standby, drill.fail_over_to_main) if both_ways else ()
        for step in (drill.set_up, drill.rehearse, drill.lose_standby, drill.fail_over,
                     drill.fail_back, drill.switch_over, *opposite):
            step()
            print(f"     {step.__name__}: {len(drill.shop.paid)} payments balance", flush=True)
