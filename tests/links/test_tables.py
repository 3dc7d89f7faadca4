"""What follows a log notices when records leave it: lookups, forks, consumers and `moldau sql`."""

import contextlib
import json
import signal
import subprocess

from tests.lib.harness import MOLDAU, expect, guards
from tests.lib.regions import Region
from tests.links.test_failback import member

COMPACT = ("--config", "cleanup.policy=compact")
INDEXED = (*COMPACT, "--config", "moldau.lookup=true")
NOT_WHOLE = "not whole yet"
JOIN = ("SELECT b.value || '=' || ifnull(p.value, 'none') AS value "
        "FROM bets b LEFT JOIN players p ON p.key = b.key")


class Running:
    """A moldau command, with its output in files."""

    def __init__(self, region, folder, *words):
        self.region = region
        self.out, self.err = folder / f"{words[0]}.out", folder / f"{words[0]}.err"
        with self.out.open("w") as out, self.err.open("w") as err:
            self.process = subprocess.Popen([MOLDAU, *words, "-b", region.bootstrap], stdout=out,
                                            stderr=err)
        self.bets = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def asleep(self):
        """So that it does not see the log while that is short."""
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)

    def bet(self, player):
        self.bets += 1
        self.region.write("bets", [f"{player}:{self.bets}"], "-K", ":")

    def last_joined(self):
        def probe():
            expect(self.process.poll() is None, self.err.read_text())
            return self.out.read_text().count("\n") >= self.bets

        self.region.wait("the bet is joined", probe)
        row = json.loads(self.out.read_text().splitlines()[-1])
        return row["value"].removeprefix(f"{self.bets}=")

    def joined(self, player):
        self.bet(player)
        return self.last_joined()

    def fails(self, saying):
        self.region.wait("the command ends", lambda: self.process.poll() is not None)
        expect(self.process.returncode == 1 and saying in self.err.read_text(),
               self.err.read_text())


def joining(region, folder):
    region.create_topic("bets", 1)
    return Running(region, folder, "sql", "--follow", "--json", "--from", "beginning", "--timeout",
                   "2", JOIN)


def diverge(eu, us, *settings):
    """eu keeps a tail that us, which has taken `players` over, never got."""
    eu.create_topic("players", 1, *settings)
    eu.write("players", ["ann:allowed", "bob:barred"], "-K", ":")
    us.link_from(eu, "players", "--groups", "")
    us.wait_for_no_lag("eu", "players")
    us.run("link", "pause", "eu")
    eu.write("players", ["cid:lost", "dan:lost"], "-K", ":")
    us.run("link", "failover", "eu")
    us.write("players", ["ann:barred", "eve:allowed", "fay:allowed"], "-K", ":")


@contextlib.contextmanager
def truncated_without_a_source(eu, us):
    """Failing back is held up by a group until us is down. Yields while it is held up."""
    eu.create_topic("other", 1)
    eu.run("consume", "players", "--group", "cache", "--from", "beginning", "--exit")
    with member(eu, "cache", "other"):
        eu.link_from(us, "players", "--groups", "")
        eu.wait_for_state("us", "players", "failing-back", "the group cache has members")
        yield
        us[1].kill()
    eu.wait("the table is truncated", lambda: eu.values("players") == [])


@guards("links")
def test_a_table_that_fails_back_is_whole_or_refuses(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        diverge(eu, us, *INDEXED)
        with truncated_without_a_source(eu, us):
            expect(eu.run("get", "players", "bob").stdout == "barred\n", "it has not waited")
        eu[1].kill()
        eu.start()
        for command in (("get", "players", "bob"), ("sql", "SELECT count(*) FROM latest.players"),
                        ("topic", "fork", "players", "copy")):
            eu.refuses_for(0.5, NOT_WHOLE, *command)
        us.start()
        expect(eu.run("get", "players", "ann", "bob").stdout == "barred\nbarred\n", "old values")


@guards("links")
def test_http_and_a_continuous_query_wait_for_a_whole_table(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        diverge(eu, us, *COMPACT)
        with joining(eu, folder) as query:
            with truncated_without_a_source(eu, us):
                expect(query.joined("cid") == "lost", "the tail is not there")
            query.bet("bob")
            eu.wait("the query waits", lambda: NOT_WHOLE in query.err.read_text())
            status, text = eu[1].get("/v1/topics/players/keys/bob")
            expect(status == 503 and NOT_WHOLE in text, (status, text))
            us.start()
            expect(query.last_joined() == "barred", query.out.read_text())


@guards("links")
def test_a_new_mirror_of_a_table_refuses_during_its_first_copy(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", 3) as us:
        eu.create_topic("players", 2, *INDEXED)
        eu.write("players", [f"p{n}:{'x' * 1000}" for n in range(12000)], "-K", ":")
        us.link_from(eu, "players", "--bytes-per-second", 1000)
        us.wait_for_full_isr("players")
        us.refuses_for(2, NOT_WHOLE, "get", "players", "p0")
        us.run("link", "alter", "eu", "--bytes-per-second", "1GB")
        us.run("get", "players", "p0", "p11998", "p11999")


@guards("links")
def test_followers_that_miss_a_truncation_notice_it_afterwards(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        diverge(eu, us)
        with (joining(eu, folder) as query,
              Running(eu, folder, "consume", "players", "--from", "beginning") as reader):
            expect(query.joined("cid") == "lost", "the tail is not there")
            eu.wait("the tail is read", lambda: reader.out.read_text().count("lost") == 2)
            with query.asleep(), reader.asleep():
                eu.link_from(us, "players")
                eu.wait("it has failed back", lambda: eu.table("players").get("fay"))
            expect([query.joined(key) for key in ("ann", "cid")] == ["barred", "none"],
                   query.out.read_text())
            reader.fails("players-0 was truncated to offset 2")


def test_a_query_forgets_a_trimmed_start_and_ends_at_another_topic(folder):
    with Region(folder, "eu") as eu:
        def create(*lines):
            eu.create_topic("players", 1)
            eu.write("players", lines, "-K", ":")

        create("ann:allowed", "bob:allowed")
        with joining(eu, folder) as query:
            expect(query.joined("ann") == "allowed", query.out.read_text())
            eu.run("topic", "trim", "players", "--before", 1, "--execute")
            expect([query.joined(key) for key in ("ann", "bob")] == ["none", "allowed"],
                   query.out.read_text())
            with query.asleep():
                eu.run("topic", "delete", "players")
                create("ann:barred", "bob:barred")
            query.bet("bob")
            query.fails("deleted and created again")


@guards("links")
def test_a_mirror_that_fails_back_with_its_source_keeps_its_table_until_that_is_whole(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "ap") as ap:
        diverge(eu, us, *INDEXED)
        ap.link_from(eu, "players", "--groups", "")
        expect(ap.wait("ap is whole", lambda: ap.run("get", "players", "dan").stdout) == "lost\n",
               "the tail is not there")
        with truncated_without_a_source(eu, us):
            pass
        ap.wait_for_state("eu", "players", "stopped", "The source has lost records")
        expect(ap.run("get", "players", "bob").stdout == "barred\n", "it has given its table up")
        us.start()
        ap.wait("the tables agree", lambda: ap.table("players") == us.table("players"))
        expect(ap.run("get", "players", "ann", "bob").stdout == "barred\nbarred\n", "old values")
        side = ap.wait_for_state("eu", "players", "mirroring")["side_topic"]
        expect(ap.values(side) == ["lost", "lost"], ap.values(side))


def test_a_busy_partition_keeps_no_large_batch_from_a_consumer(folder):
    with Region(folder, "eu") as eu:
        eu.create_topic("orders", 8, "--config", "max.message.bytes=4000000")
        eu.write("orders", ["x" * 600_000] * 60, "--partition", 0)
        for partition in range(1, 8):
            eu.write("orders", ["y" * 1_200_000], "--partition", partition)
        read = eu.run("consume", "orders", "--from", "beginning", "--count", 50).stdout
        expect(read.count("y\n") == 7, read.count("y\n"))
