"""Copied ACLs and users at a promotion, and when their source is lost for good."""

import json

from tests.lib.harness import expect, guards
from tests.links.test_standby import ALL, Guarded, pass_marker


def set_up_anew(cluster):
    """With the same id and the same address."""
    cluster[1].kill()
    cluster[1].erase()
    cluster.format()
    cluster.start()


@guards("access")
def test_a_new_topic_of_a_source_that_was_set_up_anew_wipes_nothing(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        def expect_kept():
            def decided():
                told = standby.link("main")["copy"]["users"]
                return "set up anew" in str(told["problem"]) or not standby.has("user", "ann")

            standby.wait("the link has judged its source", decided)
            expect(standby.admits("ann", "first") and standby.has("acl", "ann"), "ann is wiped")

        main.create_topic("orders", 1)
        main.set_user("ann", "first")
        main.run("acl", "allow", "ann", "read", "topic:orders")
        standby.link_from(main, ".*", *ALL)
        standby.told("main", "users", "copied", "1")
        set_up_anew(main)
        main.create_topic("probe", 1)
        standby.wait_for_state("main", "probe", "mirroring")
        expect_kept()

        standby.run("link", "failover", "main", "--topic", "orders")
        standby[1].stop()
        standby.start()
        expect_kept()

        standby.run("topic", "delete", "orders")
        standby.wait("it follows the new source", lambda: not standby.has("user", "ann"))


@guards("access")
def test_a_main_region_that_is_rebuilt_with_its_old_id_gets_its_access_back(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.create_topic("orders", 1)
        for name in ("ann", "bob"):
            main.set_user(name, "first")
            main.run("acl", "allow", name, "read", "topic:orders")
        standby.link_from(main, "orders", *ALL)
        standby.told("main", "users", "copied", "2")
        set_up_anew(main)
        standby.run("link", "failover", "main")
        main.link_from(standby, "orders", *ALL)
        pass_marker(standby, main, "mark-one")
        main.wait_for_no_lag("standby", "orders")
        main.run("link", "switchover", "standby")
        main.run("user", "delete", "bob", status=None)
        pass_marker(main, standby, "mark-two")
        for cluster in (main, standby):
            expect(cluster.admits("ann", "first") and cluster.has("acl", "ann"), cluster.name)
        expect(not standby.has("user", "bob"), "the standby does not follow the new main region")


@guards("access")
def test_revocations_go_on_when_the_first_topics_leave_the_link(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.run("topic", "create", "first", "second", "--partitions", 1)
        standby.link_from(main, "first", *ALL)
        pass_marker(main, standby, "mark-one")
        standby.run("link", "alter", "main", "--topics", "second|third|fourth")
        pass_marker(main, standby, "mark-two")
        standby.wait_for_no_lag("main", "second")
        standby.run("link", "switchover", "main", "--topic", "second")
        main.create_topic("third", 1)
        pass_marker(main, standby, "mark-three")
        main.create_topic("fourth", 1)
        standby.wait_for_state("main", "fourth", "mirroring")
        pass_marker(main, standby, "mark-four")
        main.run("topic", "delete", "third")
        standby.wait_for_state("main", "third", "stopped")
        main.run("acl", "remove", "mark-one", "read", "topic:marker", "--allow")
        standby.wait("it is revoked", lambda: not standby.has("acl", "mark-one"))


@guards("access")
def test_no_promotion_leaves_a_revocation_behind_in_silence(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.run("topic", "create", "orders", "other", "--partitions", 1)
        for name in ("link", "eve", "both"):
            main.set_user(name, "first")
        standby.set_user("both", "own")
        main.run("acl", "allow", "link", "read,describe-configs,alter-configs", "topic:*")
        main.run("acl", "allow", "link", "cluster-action", "cluster")
        standby.link_from(main, ".*", "--copy", "users", *main.source_login("link", "first"),
                          address=main.users)
        standby.told("main", "users", "copied", "2")
        main.run("acl", "remove", "link", "cluster-action", "cluster", "--allow")
        main.run("user", "delete", "eve")
        standby.told("main", "users", "problem", "lacks cluster-action")
        standby.refuses("users of the source are not all copied", "link", "switchover", "main")
        look = standby.run("link", "switchover", "main", "--dry-run", "--json", status=1).stdout
        expect(not json.loads(look)["possible"], look)
        said = standby.run("link", "failover", "main", "--topic", "other").stderr
        expect("users of the source may not all be copied" in said, said)

        main.run("acl", "allow", "link", "cluster-action", "cluster")
        standby.told("main", "users", "problem", "None")
        said = standby.run("link", "switchover", "main", "--topic", "orders").stderr
        expect("1 of the users here differ" in said and "the user " in said, said)
        expect(not standby.admits("eve", "first"), "eve has outlived the switchover")


@guards("access")
def test_what_was_revoked_between_two_links_bars_a_switchover(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.create_topic("orders", 1)
        standby.run("acl", "allow", "local", "read", "topic:orders")
        for name in ("early", "late"):
            main.run("acl", "allow", name, "read", "topic:orders")
        standby.link_from(main, "orders", "--copy", "acls")
        standby.told("main", "acls", "copied", "2")
        standby.run("link", "delete", "main")
        main.run("acl", "remove", "early", "read", "topic:orders")
        standby.link_from(main, "orders", "--copy", "acls")
        standby.told("main", "acls", "copied", "1")
        main.run("acl", "remove", "late", "read", "topic:orders")
        standby.wait("the later revocation is copied", lambda: not standby.has("acl", "late"))
        standby.wait_for_no_lag("main", "orders")
        standby.refuses("early", "link", "switchover", "main")
        main.write("orders", ["taken"])
        standby.run("acl", "remove", "early", "read", "topic:orders")
        standby.run("link", "switchover", "main")
        expect(standby.has("acl", "local"), "the standby's own ACL is gone")
