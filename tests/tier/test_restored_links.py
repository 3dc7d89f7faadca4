"""A cluster that is restored from the store meets its standby, and its original."""

from tests.lib.harness import expect, guards
from tests.tier.sites import ACLS, Site


def link(here, name, there, *options):
    here.run("link", "create", name, "--source", there.bootstrap, "--topics", ".*s", *options)


def says(site, name, words):
    site.wait(f"the link {name} says '{words}'",
              lambda: words in site.run("link", "describe", name, status=None).stdout)


def has(site, topic, values):
    site.wait(f"{topic} has {values}", lambda: site.read(topic) == values)


def side_topic(site, topic):
    (name,) = (each for each in site.topics() if each.startswith(f"{topic}.diverged"))
    return site.read(name)


@guards("one-writer", "restore", "access")
def test_a_restored_topic_gives_way_to_a_promotion_and_stops_a_mirror_that_has_more(folder):
    with Site(folder, "standby", settings=ACLS) as standby:
        with Site(folder, "main", settings=ACLS) as main:
            for topic in ("orders", "bets", "odds"):
                main.tiered(topic)
                main.write(topic, ["stored"])
            main.create_topic("clicks", 1)
            main.write("clicks", ["not tiered"])
            main.run("acl", "allow", "leaver", "read", "topic:orders")
            link(standby, "main", main, "--copy", "acls")
            has(standby, "clicks", ["not tiered"])
            main.tier("sync")
            with Site(folder, "new", settings=ACLS) as new:
                new.restore(main)
                link(main, "new", new)
                says(main, "new", "two writers")
                main.write("bets", ["only mirrored"])
                main.run("acl", "remove", "leaver", "read", "topic:orders")
                main.run("acl", "allow", "joiner", "read", "topic:orders")
                has(standby, "bets", ["stored", "only mirrored"])
                standby.wait("the ACLs are copied",
                             lambda: "joiner" in standby.run("acl", "list").stdout)
                main.lose()
                meet(new, standby)


def meet(new, standby):
    standby.run("link", "failover", "main", "--topic", "orders", "--topic", "clicks")
    standby.write("orders", ["promoted"])
    for topic in ("orders", "bets", "odds"):
        new.write(topic, ["restored"])
    link(new, "standby", standby)
    standby.run("link", "alter", "main", "--source", new.bootstrap)
    has(new, "orders", ["stored", "promoted"])
    has(new, "clicks", ["not tiered"])
    expect(side_topic(new, "orders") == ["restored"], "the tail is not saved")
    has(standby, "odds", ["stored", "restored"])

    says(standby, "main", "moldau link rejoin main")
    expect(standby.read("bets") == ["stored", "only mirrored"], "the mirror has changed")
    standby.run("link", "rejoin", "main")
    has(standby, "bets", ["stored", "restored"])
    expect(side_topic(standby, "bets") == ["only mirrored"], "the tail is not saved")
    says(standby, "main", "has gone back")
    expect("leaver" not in standby.run("acl", "list").stdout, "the old ACL is back")


@guards("access")
def test_a_restored_region_takes_over_what_was_revoked_at_its_standby(folder):
    def has_users(site, *names):
        site.wait(f"the users are {names}",
                  lambda: {each["user"] for each in site.query("user", "list")} == set(names))

    with Site(folder, "standby", settings=ACLS) as standby:
        with Site(folder, "main", settings=ACLS) as main:
            main.tiered("orders")
            main.write("orders", ["stored"])
            for user in ("stays", "early", "leaver"):
                main.run("user", "set", user, text="secret\n")
            main.run("acl", "allow", "leaver", "read", "topic:orders")
            link(standby, "main", main, "--copy", "acls,users")
            has(standby, "orders", ["stored"])
            main.tier("sync")
            with Site(folder, "new", settings=ACLS) as new:
                new.restore(main)
                main.run("user", "delete", "early")
                main.run("user", "set", "joiner", text="secret\n")
                has_users(standby, "stays", "leaver", "joiner")
                main.lose()
                standby.run("link", "failover", "main")
                standby.run("user", "delete", "leaver")
                standby.run("acl", "remove", "leaver", "read", "topic:orders")
                link(new, "standby", standby, "--copy", "acls,users")
                has_users(new, "stays", "early", "joiner")
                expect("leaver" not in new.run("acl", "list").stdout, "the ACL is back")
                says(new, "standby", "the user early is not at the source")
                new.wait("it has failed back", lambda: ["mirroring"] == [
                    each["state"] for each in new.query("link", "describe", "standby")["topics"]])
                said = new.run("link", "switchover", "standby", status=1).stderr
                expect("the user early" in said, said)
                said = new.run("link", "switchover", "standby", "--accept-loss").stderr
                expect("1 of the users" in said, said)
