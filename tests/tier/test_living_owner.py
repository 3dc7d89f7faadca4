"""`tier restore --take-over` asks whether the old cluster still runs."""

from tests.lib.harness import expect, guards
from tests.tier.sites import Site
from tests.tier.test_eras import HISTORY, fill, stop

# An idle broker with this default reads the owner record only every 5 s.
DEFAULT_LOOKS = {"remote.log.manager.task.interval.ms": 30000}


def refusal(site, old, *options):
    return site.run("tier", "restore", "--from", old.id, "--take-over", *options, status=1).stderr


@guards("restore", "one-owner")
def test_a_drill_takes_nothing_from_an_idle_cluster_and_a_planned_move_takes_all(folder):
    with Site(folder, "main", 1, DEFAULT_LOOKS) as main, Site(folder, "spare") as spare:
        main.tiered("orders")
        main.write("orders", ["first"])
        main.run("config", "set", "broker", "all", "log.retention.ms=123456789")
        main.tier("sync")
        for options in ((), ("--topic", "orders"), ("--latest", "--timeout", 3)):
            said = refusal(spare, main, *options)
            for words in ("still runs", "For a drill", "For a planned move", "--force"):
                expect(words in said, said)
        expect("orders" not in spare.topics(), "the topic was restored")
        expect("123456789" not in spare.run("config", "describe", "broker", "all").stdout,
               "a setting was restored")
        main.write("orders", ["second"])
        main.tier("sync")
        stop(main)
        spare.restore(main, "--take-over")
        expect(spare.read("orders") == ["first", "second"], spare.read("orders"))
        expect(not spare.objects("*.log"), "the objects were copied")


@guards("restore", "one-owner")
def test_a_spare_with_the_same_id_takes_nothing_from_a_running_cluster(folder):
    with Site(folder, "main") as main:
        fill(main, "orders")
        with Site(folder, "spare", cluster_id=main.id) as spare:
            said = refusal(spare, main)
            expect("still runs" in said, said)
        main.write("orders", ["later"])
        main.tier("sync")
        expect(main.read("orders") == [*HISTORY, "later"], "the history")


@guards("restore", "one-owner")
def test_a_running_cluster_without_a_backup_is_asked_too(folder):
    with Site(folder, "main") as main, Site(folder, "spare") as spare:
        fill(main, "orders")
        for path in main.objects("backups/[!.]*"):
            path.unlink()
        said = refusal(spare, main, "--topic", "orders")
        expect("still runs" in said, said)


@guards("restore")
def test_a_damaged_owner_record_needs_force(folder):
    with Site(folder, "old") as old:
        fill(old, "orders")
        old.lose()
    [record] = old.objects("eras/[!.]*")
    record.write_text("damaged")
    with Site(folder, "new") as new:
        said = refusal(new, old)
        expect("could not be asked" in said and "--force" in said, said)
        new.restore(old, "--take-over", "--force")
        expect(new.read("orders") == HISTORY, "the history")
