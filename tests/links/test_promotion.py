"""What a switchover and a failover check, wait for, carry over and claim."""

import contextlib
import json
import pathlib
import subprocess

from tests.kafka import pair
from tests.lib.client import Client
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards, kafka_tool
from tests.lib.messages import error_of
from tests.lib.ports import free_ports
from tests.lib.regions import Region
from tests.links.test_cut import hold_the_cut
from tests.links.test_failback import member


@contextlib.contextmanager
def offset_in_transaction(region, address, group, topic, offset):
    """Of partition 0, on a single broker. The transaction is committed at the end."""
    def call(api, **given):
        def probe():
            response = connection.call(api, 1, **fields, **given)
            return not error_of(response) and response

        return region.wait(f"{api} is taken", probe)

    fields = {"transactional_id": f"{group}-{topic}", "group_id": group}
    with Client(address) as connection:
        call("FindCoordinator", key=fields["transactional_id"], key_type=1)
        call("FindCoordinator", key=group)
        producer = call("InitProducerId", transaction_timeout_ms=300_000)
        fields |= {key: producer[key] for key in ("producer_id", "producer_epoch")}
        call("AddOffsetsToTxn")
        call("TxnOffsetCommit", name=topic, committed_offset=offset)
        yield
        call("EndTxn", committed=True)


@contextlib.contextmanager
def switchover(region, link, *options):
    command = [MOLDAU, "link", "switchover", link, *map(str, options), "-b", region.bootstrap]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def fill(region, *topics):
    region.run("topic", "create", *topics, "--partitions", 1)
    for topic in topics:
        region.write(topic, range(10))


def reset(region, group, topic, offset):
    region.run("group", "reset", group, "--topic", topic, "--to", offset, "--execute")


def wait_for_offset(region, group, topic, offset):
    region.wait(f"{group} is at {offset} of {topic}",
                lambda: region.committed(group).get((topic, 0)) == offset)


def named(remarks):
    return [each["topic"] for each in remarks]


@guards("links")
def test_a_switchover_looks_first_and_is_refused_for_what_it_would_leave_out(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders", "gone", "taken")
        us.create_topic("taken", 1)
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "orders", "gone")
        # The link may not have noticed this yet.
        eu.run("topic", "delete", "gone")
        eu.create_topic("gone", 1)
        look = json.loads(us.run("link", "switchover", "eu", "--dry-run", "--json",
                                 status=1).stdout)
        expect(named(look["obstacles"]) == ["gone"], look)
        expect(named(look["topics_left_out"]) == ["taken"], look)
        us.refuses("Topic gone", "link", "switchover", "eu")
        us.run("link", "switchover", "eu", "--dry-run", "--topic", "orders")
        expect("fenced topic" not in eu[1].log.read_text(), "the source was fenced")

        us.run("link", "delete", "eu")
        found = us.run("check", "--json", status=None).stdout
        expect("mirror-without-link" in found and "link failover eu" in found, found)
        for region in (eu, us):
            region.run("topic", "delete", "gone")
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "orders")
        for options in (["--dry-run"], ["--json"], []):
            for saying in ("Topic taken is left out. It is refused", "--accept-loss"):
                us.refuses(saying, "link", "switchover", "eu", *options)
        us.run("link", "switchover", "eu", "--dry-run", "--accept-loss")
        expect("fenced topic" not in eu[1].log.read_text(), "the source was fenced")
        done = us.run("link", "switchover", "eu", "--accept-loss")
        expect("Nothing was lost" not in done.stdout, done.stdout)
        expect("Topic taken is left out. It is refused" in done.stderr, done.stderr)
        eu.wait("the log tells of fences", lambda: "fenced topic orders" in eu[1].log.read_text())


@guards("links")
def test_a_switchover_judges_a_group_that_has_changed_only_on_the_mirror(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders")
        reset(eu, "billing", "orders", 3)
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        wait_for_offset(us, "billing", "orders", 3)
        us.run("consume", "orders", "--group", "billing", "--count", 4)
        for options in (["--dry-run"], []):
            us.refuses("Group billing keeps its own offsets", "link", "switchover", "eu", *options)
        expect("fenced topic" not in eu[1].log.read_text(), "the source was fenced")
        us.run("group", "delete", "billing")
        wait_for_offset(us, "billing", "orders", 3)
        expect("Nothing was lost" in us.run("link", "switchover", "eu").stdout, "it names a loss")


@guards("links")
def test_a_switchover_compares_a_group_with_the_source_and_not_with_the_offset_that_waits(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def read_at_the_mirror(count):
            us.run("consume", "orders", "--group", "billing", "--count", count)

        fill(eu, "orders")
        eu.create_topic("slow", 1)
        reset(eu, "billing", "orders", 1)
        us.link_from(eu, "orders|slow")
        wait_for_offset(us, "billing", "orders", 1)
        hold_the_cut(eu, us, tied=())
        reset(eu, "billing", "orders", 4)
        switch_over = ("link", "switchover", "eu", "--topic", "orders")
        read_at_the_mirror(2)
        us.run(*switch_over, "--dry-run")

        # The offset that waits is deleted here, which alone would concern only a failover.
        for region in eu, us:
            region.run("topic", "trim", "orders", "--before", 2, "--execute")
        read_at_the_mirror(2)
        us.refuses("is at 5, and at 4 at the source", *switch_over)
        us.run(*switch_over, "--accept-loss")
        again = us.run(*switch_over, status=None)
        expect("Nothing has changed" not in again.stderr, again.stderr)


@guards("links")
def test_a_switchover_just_after_a_restart_compares_the_groups_before_it_fences(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders")
        reset(eu, "billing", "orders", 3)
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        wait_for_offset(us, "billing", "orders", 3)
        us.run("consume", "orders", "--group", "billing", "--count", 4)
        # A new link has no cut yet, and after a restart the coordinator loads too.
        for restarts in (False, True):
            us.run("link", "delete", "eu")
            if restarts:
                us[1].stop()
                us.start(us[1])
            us.link_from(eu, "orders")
            us.refuses("Group billing keeps its own offsets", "link", "switchover", "eu")
            expect("fenced topic" not in eu[1].log.read_text(), "the source was fenced")


@guards("links")
def test_a_failover_without_a_refused_topic_promotes_the_others_and_fails(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders", "taken")
        us.create_topic("taken", 1)
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "orders")
        us.wait_for_state("eu", "taken", "refused")
        eu[1].kill()
        said = us.run("link", "failover", "eu", status=1).stderr
        expect(said.count("opic taken is left out") == 1, said)
        us.write("orders", ["new"])
        told = us.query("link", "failover", "eu", "--accept-loss")
        expect(len(told["losses"]) == 1, told)


@guards("links")
def test_a_switchover_waits_only_for_its_own_topics_and_carries_their_offsets(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "held", "first", "second")
        reset(eu, "wallet", "held", 1)
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "held", "first", "second")
        with contextlib.ExitStack() as transaction:
            transaction.enter_context(offset_in_transaction(eu, eu.bootstrap, "wallet", "held", 7))
            with switchover(us, "eu", "--topic", "held", "--wait", WAIT_SECONDS_MAX) as slow:
                us.wait_for_state("eu", "held", "draining", "wallet has offsets in an open")
                us.run("link", "switchover", "eu", "--topic", "first")
                with member(us, "wallet", "first"):
                    reset(eu, "wallet", "second", 9)
                    told = us.query("link", "switchover", "eu", "--topic", "second")
                    expect(told["nothing_lost"] and told["offsets_carried"], told)
                    expect(told["groups_left_out"] == [], told)
                    expect(us.committed("wallet")["second", 0] == 9, us.committed("wallet"))
                expect(slow.poll() is None, "it did not wait for the offsets of its own topic")
                transaction.close()
                expect(slow.wait(WAIT_SECONDS_MAX) == 0, slow.stdout.read())
        expect(us.committed("wallet")["held", 0] == 7, us.committed("wallet"))


@guards("links")
def test_a_reset_outlives_restarts_and_the_way_home_and_a_reader_here_is_named(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders")
        eu.run("consume", "orders", "--group", "settle", "--from", "beginning", "--exit")
        us.link_from(eu, "orders")
        wait_for_offset(us, "settle", "orders", 10)
        us[1].stop()
        reset(eu, "settle", "orders", 8)
        us.start()
        wait_for_offset(us, "settle", "orders", 8)

        eu.run("consume", "orders", "--group", "settle", "--exit")
        us.run("link", "switchover", "eu")
        reset(us, "settle", "orders", 2)
        reset(us, "near", "orders", 3)
        eu.link_from(us, "orders", "--groups", "")
        eu.wait_for_no_lag("us", "orders")
        eu.run("consume", "orders", "--group", "near", "--from", "beginning", "--exit")
        eu[1].stop()
        eu.start()
        eu.run("link", "delete", "us")
        eu.link_from(us, "orders")
        eu.wait_for_no_lag("us", "orders")
        eu.refuses("Group near keeps its own offsets", "link", "switchover", "us")
        eu.wait_for_state("us", "orders", "mirroring")
        told = eu.query("link", "switchover", "us", "--accept-loss")
        expect(eu.committed("settle") == {("orders", 0): 2}, eu.committed("settle"))
        expect(eu.committed("near")["orders", 0] >= 10, eu.committed("near"))
        expect([each["group"] for each in told["groups_left_out"]] == ["near"], told)


@guards("links")
def test_a_switchover_names_a_copied_offset_that_the_source_no_longer_tells(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders")
        for group in ("deleted", "kept"):
            reset(eu, group, "orders", 7)
        us.link_from(eu, "orders")
        wait_for_offset(us, "deleted", "orders", 7)
        reset(us, "near", "orders", 3)
        eu.run("group", "delete", "deleted")
        told = us.query("link", "switchover", "eu")
        (note,) = told["notes"]
        expect(note["reason"].endswith("stay here: deleted.") and not told["losses"], told)


@guards("links")
def test_a_cancelled_switchover_says_whether_the_source_has_confirmed_it(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders")
        reset(eu, "wallet", "orders", 1)
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        with offset_in_transaction(eu, eu.bootstrap, "wallet", "orders", 7):
            us.refuses("the source takes writes again", "link", "switchover", "eu", "--wait", 2)
            eu.write("orders", ["taken"])
            with switchover(us, "eu", "--wait", WAIT_SECONDS_MAX) as command:
                us.wait_for_state("eu", "orders", "draining", "open transaction")
                eu[1].pause()
                command.terminate()
                said = command.communicate(timeout=WAIT_SECONDS_MAX)[0]
            us.run("link", "pause", "eu")
            us[1].kill()
            eu[1].resume()
        expect("takes writes again" not in said, said)
        eu.refuses_for(3, "fenced", "produce", "orders", text="x\n")
        eu.run(*said.partition("run at a source of Moldau: moldau ")[2].split())
        eu.write("orders", ["taken"])


@guards("links")
def test_a_failover_tells_the_age_of_offsets_and_no_switchover_claims_its_topics(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "early", "late")
        reset(eu, "wallet", "early", 5)
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "early", "late")
        wait_for_offset(us, "wallet", "early", 5)
        eu[1].kill()
        (told,) = us.query("link", "failover", "eu", "--topic", "early")["topics"]
        expect(told["offsets_age_seconds"] > 0, told)
        us[1].stop()
        us.start(us[1])
        said = us.run("link", "failover", "eu", "--latest").stdout
        expect("exactly-once" in said and "does not know which other topics" in said, said)
        expect(" ago" not in said, said)
        eu.start()
        us.refuses("A failover has promoted it", "link", "switchover", "eu")
        told = us.query("link", "switchover", "eu", "--accept-loss")
        expect(not told["nothing_lost"] and named(told["doubts"]) == ["early", "late"], told)


@guards("links")
def test_a_skipped_range_bars_a_switchover_until_every_group_has_passed_it(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "orders")
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        us[1].stop()
        reset(eu, "slow", "orders", 4)
        eu.write("orders", range(5))
        eu.run("topic", "trim", "orders", "--before", 13, "--execute")
        us.start()
        us.wait_for_state("eu", "orders", "stopped")
        us.refuses("It is stopped", "link", "switchover", "eu")
        us.run("link", "resume", "eu", "--skip-lost")
        us.wait_for_no_lag("eu", "orders")
        us.refuses("offsets 10 to 12 of partition 0, and the group slow", "link", "switchover",
                   "eu")
        eu.run("group", "delete", "slow")
        us.refuses("no group shows", "link", "switchover", "eu")
        reset(eu, "billing", "orders", 13)
        us.run("link", "switchover", "eu")


@guards("links")
def test_apache_kafka_holds_no_switchover_for_other_offsets_and_late_records_are_reported(folder):
    port = free_ports(2)[0]
    address = f"127.0.0.1:{port}"
    with Region(folder, "new") as new, contextlib.ExitStack() as ending:
        kafka = pair.Kafka(pathlib.Path(kafka_tool("topics")).parents[1], folder / "kafka", port,
                           [])
        ending.callback(kafka.stop)
        kafka.wait()
        new.run("topic", "create", "orders", "other", "--partitions", 1, "-b", address)
        for topic in ("orders", "other"):
            new.write(topic, range(10), "-b", address)
            new.run("group", "reset", "wallet", "--topic", topic, "--to", 4, "--execute", "-b",
                    address)
        new.run("link", "create", "kafka", "--source", address, "--topics", "orders")
        new.wait_for_no_lag("kafka", "orders")
        with offset_in_transaction(new, address, "wallet", "other", 7):
            expect(new.query("link", "switchover", "kafka")["nothing_lost"], "something is lost")
        expect(new.committed("wallet") == {("orders", 0): 4}, new.committed("wallet"))
        new.write("orders", range(3), "-b", address)
        told = new.wait_for_state("kafka", "orders", "promoted", "3 records that are not here")
        expect(told["lag_records"] == 3, told)
        new.refuses("3 records that are not here", "link", "switchover", "kafka")
        new.wait("check tells", lambda: "3 records" in new.run("check", status=None).stdout)
