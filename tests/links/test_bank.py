"""Real clients move money while their address goes from one region to the other, and back."""

import subprocess

from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, expect, guards, thorough
from tests.lib.ports import free_ports
from tests.lib.regions import numbered
from tests.links.bank import JAVA, Bank, TwoRegions


def lose_a_region(bank, turns_first=False):
    bank.wait_for_standby()
    bank.wait_for_writes()
    bank.lose_writer()
    bank.fail_over(turns_first)
    bank.fail_back()


@guards("running-clients")
def test_the_books_balance_in_two_small_regions(folder):
    with Bank(folder) as bank:
        bank.open("consumer")
        bank.switch_over()
        lose_a_region(bank)


@thorough
def test_the_books_balance_in_two_regions_of_three_nodes(folder):
    with Bank(folder, nodes=3) as bank:
        bank.open("consumer")
        bank.switch_over()
        bank.switch_over()
        lose_a_region(bank)
        lose_a_region(bank, turns_first=True)


def with_transactions_of_version_1(folder, teller):
    with Bank(folder, transactions=1) as bank:
        bank.open(teller)
        bank.switch_over()
        bank.switch_over()
        bank.wait_for_standby()
        # Nobody can tell the outcome of a commit of this version that a failover interrupts.
        bank.audit(then=bank.lose_writer)
        bank.fail_over()


@guards("running-clients")
def test_the_books_balance_with_javas_older_protocols(folder):
    with_transactions_of_version_1(folder, "classic")


@guards("running-clients")
def test_the_books_balance_with_a_teller_of_librdkafka(folder):
    with_transactions_of_version_1(folder, "librdkafka")


def test_a_producer_leaves_the_former_writer_although_the_balancer_keeps_connections(folder):
    def audit():
        values = both.writer.values("transfers")
        expect(len(set(values)) == len(values) > count, values)

    with TwoRegions(folder) as both:
        both.start("transfers", audit=audit)
        payer = both.start_payer()
        both.writer.wait("the payer writes", lambda: payer.said("wrote"))
        both.wait_for_standby()
        both.promote("switchover")
        both.wait_for_standby()
        count = len(both.writer.values("transfers"))
        both.turn(closes=False)
        both.writer.wait("the payer goes on", lambda: len(payer.said("wrote")) > count)


def count_there_and_back(folder, *protocol):
    def counts():
        streams.look()
        return sorted(map(int, both.writer.values("counts", "--isolation", "read_committed")))

    with TwoRegions(folder) as both:
        both.start("input", "counts",
                   audit=lambda: expect(counts() == sorted([1, 2, 3] * 10), counts()))
        streams = both.client("streams", "env", "KAFKA_LOG_LEVEL=INFO", JAVA, "ExactCounts",
                              both.address, folder / "state", *protocol)
        for step in range(1, 4):
            if step > 1:
                both.wait_for_standby()
                both.promote("switchover")
                both.turn()
            both.writer.write("input", numbered("", 0, 10), "-K", ":")
            both.writer.wait("the counts", lambda step=step: len(counts()) >= 10 * step)
        # A member of a streams group that was fenced while it left loses its thread too often for
        # a repeat: see the limits in src/features/cluster_links/RULES.md.
        *ended, _ = streams.log.read_text(errors="replace").split("replacing the thread")
        for life in ended:
            if "from PREPARE_LEAVING to UNSUBSCRIBED" not in life:
                both.supervisor.note(streams.log, life)


@guards("running-clients")
def test_kafka_streams_counts_exactly_there_and_back(folder):
    count_there_and_back(folder, "streams")


@guards("running-clients")
def test_kafka_streams_counts_exactly_in_a_classic_group(folder):
    count_there_and_back(folder)


def test_the_example_of_a_switchover(folder):
    done = subprocess.run([ROOT / "examples/global/switchover", "--folder", folder, "--port",
                           str(free_ports(10)[0])], capture_output=True, text=True,
                          timeout=4 * WAIT_SECONDS_MAX, check=False)
    expect(done.returncode == 0 and "once and in order" in done.stdout, done.stdout + done.stderr)
