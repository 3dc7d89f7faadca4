"""The remedies of docs/operating/failover.md, each there and back, with the commands' defaults."""

import re

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards, thorough
from tests.lib.regions import Region
from tests.links.bank import JAVA, TwoRegions
from tests.links.test_intent import link_both_ways
from tests.links.test_promotion import switchover
from tests.links.test_standby import ALL, Guarded


@guards("one-writer")
def test_the_second_writer_keeps_its_records_and_becomes_a_mirror(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us)
        for used, other in ((eu, us), (us, eu)):
            if used is us:
                us.run("link", "switchover", "eu")
            # The command reaches a former writer only while it is fenced, and no mirror yet.
            other.wait_for_no_lag(used.name, "t")
            used.run("link", "pause", other.name)
            other.run("link", "switchover", used.name)
            other.write("t", [f"only-in-{other.name}"])
            used.run("link", "forget", other.id)
            used.run("link", "resume", other.name)
            used.write("t", [f"in-{used.name}"])
            other.wait_for_state(used.name, "t", "promoted", "two writers")

            other.run("topic", "fork", "t", f"kept-{other.name}")
            other.run("topic", "delete", "t")
            other.run("link", "undelete", used.name, "--topic", "t")
            other.wait_for_no_lag(used.name, "t")
            expect(other.values("t") == used.values("t"), other.values("t"))
            expect(other.values(f"kept-{other.name}")[-1] == f"only-in-{other.name}", "it is lost")
            other.run("topic", "delete", f"kept-{other.name}")
            used.run("topic", "delete", f"kept-{other.name}", "--if-exists")


def test_a_switchover_that_waits_is_cancelled_or_gets_its_transaction_aborted(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us)
        for writer, standby in ((eu, us), (us, eu)):
            standby.wait_for_no_lag(writer.name, "t")
            Transactions(writer, "dead").send("t", "open")
            with switchover(standby, writer.name):
                standby.wait_for_state(writer.name, "t", "draining")
            standby.run("link", "switchover", writer.name, "--cancel")
            writer.write("t", [writer.name])
            with switchover(standby, writer.name) as command:
                standby.wait_for_state(writer.name, "t", "draining")
                writer.run("txn", "abort", "dead")
                said = command.communicate()[0]
                expect(command.returncode == 0, said)
        found = eu.values("t", "--isolation", "read_committed")
        expect(found == ["a", "b", "eu", "us"], found)


@guards("access")
def test_a_conflict_ends_once_both_clusters_have_removed_the_item(folder):
    with Guarded(folder, "eu") as eu, Guarded(folder, "us") as us:
        eu.create_topic("t", 1)
        us.link_from(eu, ".*", *ALL)
        eu.link_from(us, ".*", *ALL)
        for writer, standby, user in ((eu, us, "ann"), (us, eu, "bob")):
            standby.wait_for_no_lag(writer.name, "t")
            standby.set_user(user, "own")
            writer.set_user(user, "first")
            standby.told(writer.name, "users", "conflicts", user)
            for region in (writer, standby):
                region.run("user", "delete", user)
            standby.told(writer.name, "users", "conflict_count", "0")
            writer.set_user(user, "second")
            standby.wait("it is copied", lambda at=standby, who=user: at.admits(who, "second"))
            standby.run("link", "switchover", writer.name)


@thorough
def test_javas_plain_clients_keep_running_with_their_defaults(folder):
    def has_read_new_records():
        count = len(both.writer.values("numbers"))
        both.writer.wait("the producer writes", lambda: len(both.writer.values("numbers")) > count)
        written = set(both.writer.values("numbers"))
        both.writer.wait("the consumer has all", lambda: written <= set(
            re.findall(r"^\d+$", consumer.output().decode(), re.MULTILINE)))
        values = both.writer.values("numbers")
        expect(len(set(values)) == len(values), "a record is stored twice")

    with TwoRegions(folder) as both:
        both.start("numbers", audit=has_read_new_records)
        consumer = both.client(
            "consumer", JAVA, "org.apache.kafka.tools.consumer.ConsoleConsumer", "--group", "g",
            "--bootstrap-server", both.address, "--topic", "numbers", restarts=False)
        both.writer.wait("the group has offsets", lambda: [
            offset for offset in both.writer.committed("g").values() if offset is not None])
        producer = both.client(
            "producer", JAVA, "org.apache.kafka.tools.ProducerPerformance", "--topic", "numbers",
            "--bootstrap-server", both.address, "--payload-monotonic", "--throughput", 10,
            "--num-records", 10**6, restarts=False)
        for promotion in ("switchover", "switchover", "failover", "failover"):
            has_read_new_records()
            both.wait_for_standby()
            if promotion == "failover":
                both.writer[1].kill()
            both.promote(promotion)
            both.turn()
            has_read_new_records()
            both.standby.start()
        expect(b"Exception" not in producer.output(), f"a send has failed: see {producer.log}")
