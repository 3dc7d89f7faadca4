"""Copied ACLs, quotas and users, and `moldau link alter`."""

import base64
import contextlib
import json
import os
import pathlib
import types

from tests.kafka import pair
from tests.lib import balancers
from tests.lib.harness import expect, guards, kafka_tool
from tests.lib.ports import free_ports
from tests.lib.regions import Region, numbered

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
ALL = ("--copy", "acls,quotas,users")


class Guarded(Region):
    """The test is a super user without a login. Users log in at `users`."""

    def __init__(self, folder, name, settings=None):
        super().__init__(folder, name, settings={
            "authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS;User:root",
            "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.security.protocol.map":
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
            **(settings or {})})
        self.users = f"127.0.0.1:{free_ports(1)[0]}"
        self[1].settings["listeners"] += f",USERS://{self.users}"

    def set_user(self, name, password):
        self.run("user", "set", name, text=password + "\n")

    def password_file(self, password):
        (self.folder / password).write_text(password + "\n")
        return self.folder / password

    def login(self, name, password):
        return ["-b", self.users, "--sasl-user", name,
                "--sasl-password-file", self.password_file(password)]

    def source_login(self, name, password):
        return ["--source-sasl-user", name,
                "--source-sasl-password-file", self.password_file(password)]

    def admits(self, name, password):
        return self.run("topic", "list", *self.login(name, password), status=None).returncode == 0

    def has(self, kind, word):
        return word in self.run(kind, "list").stdout

    def told(self, link, kind, part, saying):
        self.wait(f"{link} tells '{saying}'",
                  lambda: saying in str(self.link(link)["copy"][kind][part]))

    def details(self, saying):
        lines = self.values("__moldau_audit")
        return [line for line in lines if saying in json.loads(line).get("detail", "")]


def pass_marker(source, copy, name):
    """Returns when the link has taken all that the source had before."""
    source.run("acl", "allow", name, "read", "topic:marker")
    copy.wait(f"{name} is copied", lambda: copy.has("acl", name))


@guards("access")
def test_access_follows_the_source_and_spares_what_was_made_here(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.create_topic("t", 1)
        for name in ("ann", "bob", "both", "root"):
            main.set_user(name, "first")
        standby.set_user("both", "own")
        for cluster in (main, standby):
            cluster.run("acl", "allow", "shared", "read", "topic:t")
        main.run("acl", "allow", "ann", "read", "topic:t")
        main.run("acl", "deny", "shared", "read", "topic:t", "--host", "10.0.0.7")
        main.run("quota", "set", "--user", "ann", "produce=1MB")
        standby.link_from(main, "t", *ALL)
        standby.told("main", "users", "copied", "2")
        expect(standby.admits("ann", "first") and standby.has("acl", "ann"), "ann is not copied")
        expect(standby.query("quota", "list") == main.query("quota", "list"), "the quotas")
        expect(not standby.has("user", "root"), "a super user was copied")

        # The ledger outlives the broker.
        standby[1].stop()
        main.set_user("ann", "second")
        main.run("user", "delete", "bob")
        main.run("acl", "remove", "any", "any", "topic:t")
        main.run("quota", "set", "--user", "ann", "produce=2MB")
        standby.start()
        standby.wait("ann's ACL is revoked", lambda: not standby.has("acl", "ann"))
        expect(standby.admits("ann", "second") and not standby.has("user", "bob"), "the users")
        expect(standby.query("quota", "list") == main.query("quota", "list"), "the new quota")
        expect(standby.admits("both", "own"), "the standby's own user was overwritten")
        standby.told("main", "users", "conflicts", "the user both differs")
        standby.told("main", "acls", "conflicts", "stays while it limits a permission")
        expect(standby.has("acl", "10.0.0.7"), "a denial went while its permission stays")
        standby.run("acl", "remove", "shared", "read", "topic:t", "--allow")
        standby.wait("the denial follows", lambda: not standby.has("acl", "10.0.0.7"))

        # One export at the first start, and one at the second.
        main.wait("the exports are audited", lambda: len(main.details("exported the SCRAM")) == 2)
        standby.wait("the copies are audited", lambda: standby.details("password of user bob"))
        expect(not standby.details("ledger"), "the trail has the ledger")
        standby.run("link", "delete", "main")
        expect(standby.query("link", "list") == [], "the ledger has outlived its link")


@guards("access")
def test_a_link_that_is_created_again_revokes_the_earlier_copies(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.create_topic("t", 1)
        main.set_user("ann", "first")
        main.run("acl", "allow", "ann", "read", "topic:t")
        standby.link_from(main, "t", *ALL)
        standby.told("main", "users", "copied", "1")
        standby.run("link", "delete", "main")
        standby.link_from(main, "t", *ALL)
        standby.told("main", "users", "copied", "1")
        main.run("user", "delete", "ann")
        main.run("acl", "remove", "ann", "read", "topic:t")
        standby.wait("ann is revoked",
                     lambda: not standby.has("user", "ann") and not standby.has("acl", "ann"))


@guards("access")
def test_a_source_that_cannot_tell_its_access_wipes_nothing(folder):
    with (Guarded(folder, "main", {"allow.everyone.if.no.acl.found": "true"}) as main,
          Guarded(folder, "standby") as standby):
        main.create_topic("t", 1)
        main.set_user("link", "first")
        standby.link_from(main, "t", *ALL, *main.source_login("link", "first"), address=main.users)
        standby.told("main", "users", "problem", "User:link lacks cluster-action")
        main.run("acl", "allow", "link", "alter,describe-configs", "cluster")
        standby.wait("the ACLs are copied", lambda: standby.has("acl", "link"))
        expect(not standby.has("user", "link"), "alter was enough for the credentials")
        main.run("acl", "allow", "link", "cluster-action", "cluster")
        standby.wait("the user is copied", lambda: standby.has("user", "link"))
        standby.told("main", "acls", "copied", "3")
        acls = standby.query("acl", "list")

        main[1].stop()
        del main[1].settings["authorizer.class.name"]
        main.start()
        standby.told("main", "acls", "problem", "no authorizer")
        expect("no authorizer" in standby.link("main")["problem"], "the link has no problem")
        main.refuses("no authorizer", "link", "create", "back", "--source", standby.bootstrap,
                     "--topics", "t", "--copy", "acls")

        main[1].stop()
        main[1].erase()
        main[1].settings["authorizer.class.name"] = AUTHORIZER
        main.format()
        main.start()
        main.set_user("link", "first")
        main.create_topic("t", 1)
        standby.told("main", "acls", "problem", "None")
        standby.told("main", "acls", "waits", "True")
        expect(standby.query("acl", "list") == acls and standby.has("user", "link"), "it wiped")

        standby.set_user("ops", "first")
        standby.run("acl", "allow", "ops", "alter", "cluster")
        create = ("link", "create", "more", "--source", main.bootstrap, "--topics", "none",
                  *standby.login("ops", "first"))
        standby.refuses("alter-configs", *create, "--copy", "quotas")
        standby.refuses("but not 'groups'", *create, "--copy", "groups")


@guards("access")
def test_links_both_ways_keep_a_revocation_through_a_failover(folder):
    with Guarded(folder, "main") as main, Guarded(folder, "standby") as standby:
        main.create_topic("t", 1)
        for name in ("early", "late"):
            main.run("acl", "allow", name, "read", "topic:t")
        standby.link_from(main, "t", *ALL)
        main.link_from(standby, "t", *ALL)
        pass_marker(main, standby, "mark-one")
        standby.run("link", "pause", "main")
        main.run("acl", "remove", "early", "read", "topic:t", "--allow")
        standby.run("link", "resume", "main")
        pass_marker(main, standby, "mark-two")

        main[1].kill()
        standby.run("link", "failover", "main")
        standby.run("acl", "remove", "late", "read", "topic:t", "--allow")
        main.start()
        pass_marker(standby, main, "mark-three")
        main.wait("the revocation has come back", lambda: not main.has("acl", "late"))
        main.run("link", "switchover", "standby")
        pass_marker(main, standby, "mark-four")
        for cluster in (main, standby):
            expect(not cluster.has("acl", "early") and not cluster.has("acl", "late"), cluster.name)
        main.run("acl", "remove", "mark-three", "read", "topic:marker", "--allow")
        standby.wait("the standby follows again", lambda: not standby.has("acl", "mark-three"))


@guards("access")
def test_alter_changes_topics_and_credentials_in_place(folder):
    keys = folder / "keys"
    keys.write_bytes(base64.b64encode(os.urandom(32)))
    with (Guarded(folder, "main") as main,
          Region(folder, "standby", settings={"moldau.links.key.file": keys}) as standby):
        def expect_copying(first):
            main.write("a", numbered("k", first, first + 5), "-K", ":")
            standby.wait("it has all", lambda: standby.records("a") == main.records("a"))

        for name in ("a", "b"):
            main.create_topic(name, 1)
        for name in ("old", "new"):
            main.set_user(name, f"{name}-secret")
            main.run("acl", "allow", name, "read,describe-configs", "topic:*")
        standby.link_from(main, "a", *main.source_login("old", "old-secret"), address=main.users)
        expect_copying(0)
        alter = ("link", "alter", "main")
        standby.run(*alter, "--topics", "a|b", "--groups", "", "--bytes-per-second", "10MB")
        standby.wait_for_state("main", "b", "mirroring")
        told = standby.link("main")
        expect((told["bytes_per_second"], told["groups"]) == (10_000_000, None), told)

        standby.refuses("Give it its login again", *alter, "--source", main.bootstrap)
        standby.refuses("Give it its login again", *alter, "--source-tls")
        standby.refuses("is not a regular expression", *alter, "--topics", "*")
        standby.refuses("is no limit", *alter, "--bytes-per-second", "fast")
        standby.run(*alter, status=2)

        # A lost key does not stand in the way, and the old user's connections get nothing any more.
        keys.write_bytes(base64.b64encode(os.urandom(32)))
        standby.run(*alter, *main.source_login("new", "new-secret"), "--bytes-per-second", 0)
        main.run("acl", "remove", "old", "any", "any", "--allow")
        expect_copying(5)
        told = standby.link("main")
        expect("encrypted" in told["security"] and told["bytes_per_second"] is None, told)
        stored = (standby[1].data / "__cluster_metadata-0").iterdir()
        expect(not any(b"new-secret" in path.read_bytes() for path in stored), "it is readable")


def test_a_full_cluster_pauses_and_limits_a_link(folder):
    with Region(folder, "main") as main, Region(folder, "standby") as standby:
        main.create_topic("t", 1)
        standby.link_from(main, "t")
        standby.wait_for_state("main", "t", "mirroring")
        for number in range(10):
            standby.run("quota", "set", "--user", str(number) * 30_000, "produce=1MB")
        standby[1].stop()
        standby[1].settings["moldau.metadata.bytes"] = 1 << 20
        standby.start()
        standby.refuses("moldau.metadata.bytes", "quota", "set", "--user", "last", "produce=1MB")
        standby.run("link", "pause", "main")
        standby.run("link", "alter", "main", "--bytes-per-second", "1MB")
        standby.run("link", "resume", "main", "--skip-lost")
        standby.run("link", "delete", "main")


@guards("access")
def test_acls_and_quotas_come_from_apache_kafka(folder):
    port = free_ports(2)[0]
    source = types.SimpleNamespace(name="kafka", bootstrap=f"127.0.0.1:{port}")
    with Guarded(folder, "new") as new, contextlib.ExitStack() as ending:
        kafka = pair.Kafka(pathlib.Path(kafka_tool("topics")).parents[1], folder / "kafka", port,
                           [f"authorizer.class.name={AUTHORIZER}", "super.users=User:ANONYMOUS"])
        ending.callback(kafka.stop)
        kafka.wait()

        def at_kafka(*arguments):
            balancers.moldau(*arguments, "-b", source.bootstrap)

        at_kafka("topic", "create", "t")
        at_kafka("acl", "allow", "ann", "read", "topic:t*")
        at_kafka("quota", "set", "--user", "ann", "produce=1MB")
        new.link_from(source, "t", *ALL)
        new.wait("they are copied", lambda: new.has("acl", "ann") and new.has("quota", "ann"))
        new.told("kafka", "users", "problem", "Only Moldau")
        at_kafka("acl", "remove", "ann", "read", "topic:t*", "--allow")
        new.wait("the ACL is revoked", lambda: not new.has("acl", "ann"))


@guards("access")
def test_no_permission_comes_while_a_denial_has_no_room(folder):
    with (Guarded(folder, "main") as main,
          Guarded(folder, "standby", {"moldau.acls.max": 2500}) as standby):
        def many(prefix, count):
            return [f"topic:{prefix}{number}" for number in range(count)]

        main.create_topic("t", 1)
        main.run("acl", "allow", "old", "read", *many("old", 2499))
        standby.link_from(main, "t", "--copy", "acls")
        standby.told("main", "acls", "copied", "2499")
        standby.run("link", "pause", "main")
        main.run("acl", "deny", "eve", "read", *many("secret", 3))
        main.run("acl", "allow", "newcomer", "read", "topic:*")
        standby.run("link", "resume", "main")
        standby.told("main", "acls", "problem", "refuses the ACL 'deny User:eve")
        standby.run("link", "pause", "main")
        main.run("acl", "remove", "old", "read", "topic:old0")
        standby.run("link", "resume", "main")
        standby.wait("a second denial fits",
                     lambda: standby.run("acl", "list").stdout.count("eve") == 2)
        expect(not standby.has("acl", "newcomer"), "a permission came before the denials")

        # The ledger holds for the same source at another address.
        standby.run("link", "alter", "main", "--source",
                    main.bootstrap.replace("127.0.0.1", "localhost"))
        main.run("acl", "remove", "old", "any", "any")
        standby.wait("all is copied",
                     lambda: standby.query("acl", "list") == main.query("acl", "list"))
