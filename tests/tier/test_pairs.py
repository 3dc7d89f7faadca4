"""Tiered topics beside forks, mirrors and residency."""

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found

COLD = ["retention.ms=-1", "local.retention.ms=1", "segment.bytes=1048576"]
# Three segments.
LARGE = [f"{number:0100000}" for number in range(25)]


@guards("tier")
def test_a_fork_at_a_time_that_is_only_in_the_tier(folder):
    with Site(folder, "site") as site:
        site.tiered("orders", 2, *COLD)
        site.write("orders", [f'{{"value": "{value}", "partition": 0, "timestamp": {1000 + value}}}'
                              for value in range(10)], "--json-lines")
        site.write("orders", LARGE, "-p", 0)
        site.tier("sync")
        site.wait_until_cold("orders")
        site.write("orders", ["not copied yet"], "-p", 0)
        refusal = site.run("topic", "fork", "orders", "no", "--config",
                           "remote.storage.enable=false", status=None)
        expect(refusal.returncode != 0 and "tiered too" in refusal.stderr, refusal.stderr)
        site.run("topic", "fork", "orders", "then", "--at", "@1004")
        site.run("topic", "fork", "orders", "now")
        whole = site.read("orders")
        site.run("topic", "delete", "orders")
        site.write("then", ["next"], "-p", 0)
        expect(site.read("then") == ["0", "1", "2", "3", "4", "next"], "the fork of then")
        expect(site.read("now") == whole and len(whole) == 36, "the fork of now")
        site.tier("sync")
        site.tier("check")


@guards("restore")
def test_a_compacted_topic_forks_on_the_disks(folder):
    with Site(folder, "site") as site, Site(folder, "new") as new:
        site.tiered("table", 1, "cleanup.policy=compact")
        site.write("table", ["a:1", "b:2"], "-K", ":")
        site.run("topic", "fork", "table", "copy")
        site.tier("sync")
        new.restore(site, "--topic", "copy")
        expect(new.topics() == {"copy"} and new.read("copy") == ["1", "2"], "the restored fork")


@guards("tier", "links", "restore")
def test_a_mirror_gets_the_history_tiers_for_itself_and_is_restored(folder):
    with Site(folder, "source") as source:
        source.tiered("orders", 1, *COLD)
        source.write("orders", LARGE)
        source.tier("sync")
        source.wait_until_cold("orders")
        with Site(folder, "mirror") as mirror:
            mirror.run("link", "create", "in", "--source", source.bootstrap, "--topics", "orders")
            mirror.wait("all is mirrored", lambda: mirror.read("orders") == LARGE)
            expect(mirror.setting("orders", "remote.storage.enable") == "false"
                   and mirror.setting("orders", "local.retention.ms") == "-2", "no key is copied")
            mirror.run("config", "set", "topic", "orders", "remote.storage.enable=true",
                       "local.retention.ms=2")
            mirror.tier("sync")
            mirror.wait_until_cold("orders")
            expect(mirror.setting("orders", "local.retention.ms") == "2", "its own keys stay")
            mirror.lose()
        source.write("orders", ["later"])
        with Site(folder, "new") as new:
            new.restore(mirror, "--take-over")
            expect(new.run("produce", "orders", text="no\n", status=None).returncode != 0,
                   "it is still a mirror")
            new.run("link", "resume", "in")
            new.wait("the mirror goes on", lambda: new.read("orders") == [*LARGE, "later"])


@guards("tier", "queue", "restore")
def test_a_share_group_reads_the_tier_and_is_restored(folder):
    with Site(folder, "old") as old, Site(folder, "new") as new:
        old.tiered("jobs", 1, *COLD)
        old.write("jobs", LARGE)
        old.run("group", "reset", "workers", "--share", "-t", "jobs", "--to", 3, "--execute")
        old.tier("sync")
        expect(new.restore(old)["counts"]["groups"] == 1, "the share group is restored")
        taken = new.run("consume", "jobs", "--share-group", "workers", "-n", 22).stdout.splitlines()
        expect(taken == LARGE[3:], "it goes on at its start offset, in the store")


@guards("residency")
def test_residency_holds_for_the_store(folder):
    def refused(site, *arguments):
        done = site.run(*arguments, status=1)
        expect("moldau.tier.region" in done.stdout + done.stderr, done.stderr)

    with (Site(folder, "eu", 1, {"broker.rack": "eu", "moldau.tier.region": "uk"}) as eu,
          Site(folder, "unset", 1, {"broker.rack": "eu"}) as unset):
        refused(unset, "topic", "create", "no", "--config", "moldau.residency=eu", "--config",
                "remote.storage.enable=true")
        eu.create_topic("local", 1, "--config", "moldau.residency=eu")
        refused(eu, "config", "set", "topic", "local", "remote.storage.enable=true")
        eu.tiered("patients", 1, "moldau.residency=eu,uk")
        refused(eu, "config", "set", "topic", "patients", "moldau.residency=eu")
        stores = [(topic["name"], copy["region"], copy["allowed"])
                  for topic in eu.query("residency", "report")["topics"]
                  for copy in topic["copies"] if copy["kind"] == "store"]
        expect(stores == [("patients", "uk", True)], stores)
        eu.write("patients", ["ann"])
        eu.tier("sync")
        result = unset.restore(eu, status=1)
        expect("moldau.tier.region" in found(result, "not-restored", "patients")[0], result)
        expect(unset.topics() == {"local"} and unset.objects("*.log") == [], "nothing is copied")


@guards("links")
def test_a_tiered_mirror_deletes_nothing_that_its_source_keeps(folder):
    with Site(folder, "source") as source, Site(folder, "mirror") as mirror:
        def follow(policy, retention, mirrored):
            source.run("config", "set", "topic", "users", f"cleanup.policy={policy}",
                       f"retention.ms={retention}")
            mirror.wait(f"the mirror has retention.ms={mirrored}",
                        lambda: mirror.setting("users", "retention.ms") == mirrored)

        source.create_topic("users", 1)
        mirror.run("link", "create", "in", "--source", source.bootstrap, "--topics", "users")
        mirror.wait("the mirror is there", lambda: "users" in mirror.topics())
        mirror.run("config", "set", "topic", "users", "remote.storage.enable=true",
                   "local.retention.ms=1d")
        follow("compact", "1000", "-1")
        source.write("users", ["ann:old"], "-K", ":", "-T", "-8d")
        mirror.wait("the record has arrived", lambda: mirror.read("users") == ["old"])
        mirror.tier("sync")
        mirror.wait("moldau check names the topic",
                    lambda: "Topic users" in mirror.run("check", "--json", status=None).stdout)
        expect(mirror.read("users") == ["old"], "the mirror keeps the key")
        source.run("config", "set", "topic", "users", "max.message.bytes=77777")
        said = mirror.run("link", "switchover", "in", "--dry-run", status=1).stderr
        expect("cannot become compacted" in said, said)
        mirror.wait("the refusal holds up no other setting",
                    lambda: mirror.setting("users", "max.message.bytes") == "77777")
        # That is less than the mirror's own local retention.
        follow("delete", "1000", "1000")


@guards("links", "restore")
def test_a_restored_region_is_not_merged_a_second_time(folder):
    def merge(here, name, there):
        here.run("link", "create", name, "--source", there.bootstrap, "--topics", "orders",
                 "--mode", "merge")

    with Site(folder, "us") as us:
        with Site(folder, "eu") as eu:
            for site, name in ((eu, "eu"), (us, "us")):
                site.tiered("orders")
                site.write("orders", [name])
            merge(eu, "us", us)
            merge(us, "eu", eu)
            eu.wait("both have both", lambda: len(eu.read("orders") + us.read("orders")) == 4)
            eu.tier("sync")
        with Site(folder, "new") as new:
            new.restore(eu, "--take-over")
            new.run("link", "resume", "us")
            merge(us, "new", new)
            for site, link in ((new, "us"), (us, "new")):
                site.wait("the link refuses", lambda site=site, link=link: "A restored topic"
                          in site.run("link", "describe", link, status=None).stdout)
                expect(sorted(site.read("orders")) == ["eu", "us"], "each record is there once")


@guards("tier")
def test_no_setting_of_the_tier_erases_the_audit_trail(folder):
    trail = "__moldau_audit"
    with Site(folder, "site", 1, {"moldau.audit.enable": "true", "log.local.retention.ms": 1,
                                  "log.local.retention.bytes": 1}) as site:
        site.tiered("evidence")
        site.wait("the entry is there", lambda: "topic evidence" in str(site.read(trail)))
        site.run("config", "set", "topic", trail, "remote.storage.enable=true")
        site.tier("sync")
        site.write("evidence", ["later"])
        site.wait_until_cold("evidence")
        expect((site[1].data / f"{trail}-0" / f"{0:020}.log").exists(), "the disk keeps a day")
        for settings in (["local.retention.ms=1"], ["local.retention.bytes=1"],
                         ["remote.storage.enable=false", "remote.log.delete.on.disable=true"]):
            said = site.run("config", "set", "topic", trail, *settings, status=1).stderr
            expect("erase the audit trail" in said, said)
