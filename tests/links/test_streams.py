"""The advice for Kafka Streams in both directions, with no setting but the address."""

import contextlib

from tests.lib.harness import expect, thorough
from tests.lib.regions import Region
from tests.lib.supervisor import Supervisor
from tests.links.tallies import GUARANTEES, Tallies

REHEARSAL = "__rehearsal."


def properties_of(region, prefix=""):
    path = region.folder / f"{prefix}streams.properties"
    path.write_text(f"bootstrap.servers={region.bootstrap}\ntally.prefix={prefix}\n")
    return path


def wait_for_mirrors(writer, standby):
    standby.wait_for_no_lag(writer.name, *(each["topic"] for each in writer.query("topic", "list")
                                           if ".diverged-" not in each["topic"]))


def switch_over(tallies, writer, standby):
    wait_for_mirrors(writer, standby)
    tallies.before_switchover()
    standby.run("link", "switchover", writer.name)
    tallies.start(standby)
    tallies.audit(standby)


def fail_over(tallies, writer, standby):
    wait_for_mirrors(writer, standby)
    standby[1].stop()
    tallies.audit(writer)
    tallies.before_failover()
    writer[1].kill()
    standby.start()
    standby.run("link", "failover", writer.name)
    tallies.start(standby)
    # Streams would notice by itself a changelog that is shorter than its state folder says.
    tallies.audit(standby, words=50)
    writer.start()


@contextlib.contextmanager
def counting(folder):
    with (Region(folder, "eu") as writer, Region(folder, "us") as standby,
          Supervisor(lambda: None, writer, standby) as supervisor):
        standby.link_from(writer, ".*")
        writer.link_from(standby, ".*")
        tallies = Tallies(folder, supervisor, properties_of)
        tallies.open(writer)
        tallies.audit(writer)
        yield tallies, writer, standby


@thorough
def test_streams_rehearses_in_each_region(folder):
    def rehearse(writer, standby):
        # The forks are not made at a cut, so only an idle application gives exact counts.
        tallies.before_switchover()
        wait_for_mirrors(writer, standby)
        for group in GUARANTEES:
            standby.wait("the offsets are copied",
                         lambda group=group: standby.committed(group) == writer.committed(group))
        standby.run("link", "rehearse", writer.name)
        test = Tallies(standby.folder, tallies.supervisor,
                       lambda region: properties_of(region, REHEARSAL), REHEARSAL)
        test.start(standby)
        test.audit(standby)
        test.instance.stop()
        standby.wait("the sessions of Streams end",
                     lambda: standby.run("link", "rehearse", writer.name, "--end"))

    with counting(folder) as (tallies, eu, us):
        rehearse(eu, us)
        switch_over(tallies, eu, us)
        rehearse(us, eu)


@thorough
def test_streams_counts_right_with_its_defaults(folder):
    with counting(folder) as (tallies, writer, standby):
        for promote in (switch_over, switch_over, fail_over, switch_over, switch_over, fail_over,
                        switch_over):
            promote(tallies, writer, standby)
            writer, standby = standby, writer
            print(f"     {promote.__name__} to {writer.name}: {tallies.repeats.total()} repeats",
                  flush=True)


def test_streams_purges_no_held_topic_and_goes_on(folder):
    def eager(region):
        path = properties_of(region)
        path.write_text(f"{path.read_text()}repartition.purge.interval.ms=200\n"
                        "commit.interval.ms=200\n")
        return path

    def starts():
        return [each["partitions"][0]["earliest"]
                for each in eu.query("topic", "describe", *topics, "--offsets")]

    with (Region(folder, "eu", settings={"moldau.audit.enable": "true"}) as eu,
          Supervisor(lambda: None, eu) as supervisor):
        tallies = Tallies(folder, supervisor, eager)
        tallies.open(eu)
        tallies.audit(eu)
        topics = [each["topic"] for each in eu.query("topic", "list")
                  if each["topic"].endswith("-repartition")]
        for topic in topics:
            eu.run("topic", "hold", topic, "case-1")
        held = starts()
        tallies.audit(eu)
        eu.wait("a purge is refused",
                lambda: "cannot be trimmed" in str(eu.values("__moldau_audit")))
        tallies.audit(eu)
        expect(starts() == held, starts())
        for topic in topics:
            eu.run("topic", "hold", topic, "case-1", "--release")
        tallies.audit(eu)
        eu.wait("Streams purges again", lambda: all(map(int.__gt__, starts(), held)))
