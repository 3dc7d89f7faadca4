"""What a mirror has missed while it was away: markers in a gap, and tombstones."""

import contextlib
import subprocess

from tests.lib.harness import MOLDAU, expect, guards
from tests.lib.regions import Region
from tests.links.test_continuity import EAGER, EAGER_TABLE, KEYED, back_up, restore, stops

COMMITTED = ("--isolation", "read_committed")


@guards("link-source")
def test_a_skipped_gap_aborts_the_transactions_that_were_open(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        # The source of "idle" has nothing behind its gap, and that of "split" a part of a batch.
        topics = ("busy", "idle", "split")
        for topic in topics:
            eu.create_topic(topic, 1)
            eu.write(topic, ["before"])
        us.link_from(eu, ".*")
        for topic in topics:
            command = [MOLDAU, "produce", topic, "--transactional-id", topic, "-b", eu.bootstrap]
            with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as producer:
                try:
                    print("aborted", file=producer.stdin, flush=True)
                    us.wait("the open transaction is copied",
                            lambda topic=topic: "aborted" in us.values(topic))
                finally:
                    producer.kill()
        us.run("link", "pause", "eu")
        for topic in topics:
            eu.write(topic, ["skipped"], "--transactional-id", topic)
            eu.wait("its marker", lambda topic=topic: "skipped" in eu.values(topic, *COMMITTED))
            eu.run("topic", "trim", topic, "--before", 5, "--execute")
        eu.write("busy", ["after"], "--transactional-id", "busy")
        eu.write("split", ["trimmed", "after"])
        eu.run("topic", "trim", "split", "--before", 6, "--execute")
        us.run("link", "resume", "eu", "--skip-lost")
        us.wait_for_no_lag("eu", *topics)
        us[1].kill()
        us.start()
        eu.write("idle", ["after"], "--transactional-id", "idle")
        for topic in topics:
            us.wait("the later one", lambda topic=topic: "after" in us.values(topic, *COMMITTED))
        read = [[value for value in us.values(topic, *COMMITTED) if value != "trimmed"]
                for topic in topics]
        expect(read == [["before", "after"]] * 3, read)


def delete_without_trace(region, topic, key):
    """Takes longer than the least time for which a mirror may be behind."""
    region.run("produce", topic, "--json-lines", text=f'{{"key":"{key}","value":null}}\n')

    def is_gone():
        region.write(topic, ["filler:x"], *KEYED)
        return all(each["key"] != key for each in region.records(topic))

    region.wait("compaction takes the tombstone", is_gone)


def create_barred(region):
    region.create_topic("barred", 1, *EAGER_TABLE, "-c", "delete.retention.ms=11000")
    region.write("barred", ["ann:yes", "bob:yes"], *KEYED)


@guards("link-source")
def test_a_former_writer_of_a_table_stops_if_it_has_missed_tombstones(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", settings=EAGER) as us:
        create_barred(eu)
        # The former writer keeps this, and has to go by the source's all the same.
        eu.run("config", "set", "topic", "barred", "delete.retention.ms=1h")
        us.link_from(eu, "barred")
        us.wait_for_no_lag("eu", "barred")
        us.run("link", "switchover", "eu")
        us.run("config", "set", "topic", "barred", "delete.retention.ms=11000")
        delete_without_trace(us, "barred", "ann")
        eu.link_from(us, "barred")
        expect(stops(eu, "us", "barred")[0][1] == "compacted", eu.link("us"))
        eu.run("topic", "delete", "barred")
        eu.wait("the tables agree", lambda: eu.table("barred") == us.table("barred"))


@contextlib.contextmanager
def open_transaction(source, mirror, name, line):
    """Yields the producer once the mirror has its record, and kills it afterwards."""
    command = [MOLDAU, "produce", "barred", *KEYED, "--transactional-id", name]
    with subprocess.Popen([*command, "-b", source.bootstrap],
                          stdin=subprocess.PIPE, text=True) as producer:
        try:
            print(line, file=producer.stdin, flush=True)
            mirror.wait("the open transaction is copied",
                        lambda: line.split(":")[1] in mirror.values("barred"))
            yield producer
        finally:
            producer.kill()


@guards("link-source")
def test_a_tiered_mirror_stops_if_it_may_have_missed_a_marker(folder):
    tier = {"remote.log.storage.system.enable": "true", "moldau.tier.url": f"file://{folder}/store"}
    with Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us", settings=tier) as us:
        create_barred(eu)
        eu.run("config", "set", "topic", "barred", "cleanup.policy=delete")
        us.link_from(eu, "barred")
        us.wait_for_no_lag("eu", "barred")
        us.run("config", "set", "topic", "barred", "remote.storage.enable=true")
        # The teller commits later, the idler only aborts, and the clerk commits what is open.
        with (open_transaction(eu, us, "teller", "eve:aborted"),
              open_transaction(eu, us, "idler", "ida:abandoned"),
              open_transaction(eu, us, "clerk", "kim:kept") as clerk):
            for line in ("pam:intact", "quin:copied"):
                eu.write("barred", [line], *KEYED)
            us.wait("they are copied", lambda: "copied" in us.values("barred"))
            us.run("link", "pause", "eu")
            eu.write("barred", ["filler:x"], *KEYED)
            clerk.stdin.close()
            expect(clerk.wait() == 0, "the clerk has not committed")
        eu.write("barred", ["joe:committed"], *KEYED, "--transactional-id", "teller")
        eu.run("produce", "barred", "--transactional-id", "idler", text="")
        eu.run("config", "set", "topic", "barred", "cleanup.policy=compact")
        delete_without_trace(eu, "barred", "ann")
        us.run("link", "resume", "eu")
        expect(stops(us, "eu", "barred")[0][1] == "compacted", us.link("eu"))
        expect("aborted" not in us.values("barred", *COMMITTED), "an aborted record is served")
        # A placeholder among the copied offsets keeps no transaction open.
        eu.run("config", "set", "topic", "barred", "cleanup.policy=delete")
        eu[1].stop()
        for segment in eu[1].data.glob("barred-0/*.log"):
            segment.write_bytes(segment.read_bytes().replace(b"intact", b"damage"))
        eu.start()
        eu.wait("the damage is found", lambda: "copied" in eu.values("barred"))
        us.run("link", "resume", "eu", "--skip-lost")
        us.wait_for_no_lag("eu", "barred")
        us[1].kill()
        us.start()
        eu.write("barred", ["lea:last"], *KEYED)
        us.wait("the last record is stable", lambda: "last" in us.values("barred", *COMMITTED))
        read = set(us.values("barred", *COMMITTED))
        expect(read >= {"kept", "committed", "last"} and not read & {"aborted", "abandoned"}, read)


@guards("link-source")
def test_a_mirror_of_a_mirror_has_missed_the_same_tombstones(folder):
    with (Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us") as us,
          Region(folder, "ap") as ap):
        create_barred(eu)
        for region, source in ((us, eu), (ap, us)):
            region.link_from(source, "barred")
            region.wait_for_no_lag(source.name, "barred")
        us.run("link", "pause", "eu")
        delete_without_trace(eu, "barred", "ann")
        us.run("link", "resume", "eu")
        expect(stops(us, "eu", "barred")[0][1] == "compacted", us.link("eu"))
        us.run("topic", "delete", "barred")
        ap.wait_for_state("us", "barred", "stopped", "delete.retention.ms")


@guards("link-source")
def test_a_rejoin_passes_over_the_name_of_a_mirrored_side_topic(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "ap") as ap:
        eu.create_topic("t", 1)
        eu.write("t", ["a"])
        back_up(eu)
        eu.write("t", ["lost"])
        for region, source in ((us, eu), (ap, us)):
            region.link_from(source, "t|t.diverged-.*")
            region.wait_for_no_lag(source.name, "t")
        restore(eu)
        for region, source in ((us, eu), (ap, us)):
            expect(stops(region, source.name, "t") == [(0, "lost", 1, 1)], "another stop")
            region.run("link", "rejoin", source.name)
            side = region.wait_for_state(source.name, "t", "mirroring")["side_topic"]
            expect((region.values("t"), region.values(side)) == (["a"], ["lost"]), side)
            ap.wait_for_no_lag("us", "t.diverged-1")
