"""A copy of the disks applies none of its older rules and schemas to the store's newer records."""

import json

from tests.lib.harness import expect, guards
from tests.sasl.place import PLAIN_USERS
from tests.sasl.raw import Connection
from tests.tier.sites import ACLS, Site, found, moved_away
from tests.tier.test_eras import go_back, snapshot, stop, twin, wait_until_read_only

REGISTRY = {"moldau.registry.listener": "127.0.0.1:0"}
CLEANER = {"log.cleaner.backoff.ms": 100}
TABLE = ("cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "max.compaction.lag.ms=100")


def steps(site, *command):
    return "\n".join(found(site.tier(*command, status=1), "store", "topic"))


def served(site, topic):
    return site.run("consume", topic, "--from", "beginning", "--exit", "--timeout", 1,
                    status=None).stdout.splitlines()


def add_schema(site, subject, schema, *options):
    path = site.store.parent / "schema.avsc"
    path.write_text(json.dumps(schema))
    return site.wait("the schema is added",
                     lambda: site.query("schema", "add", subject, path, *options))["id"]


def schema_with_id(site, number):
    return json.loads(site.run("schema", "get", "--id", number, status=None).stdout or "null")


@guards("one-owner", "access", "residency")
def test_newer_records_wait_for_the_rules_of_the_original(folder):
    settings = ACLS | {"broker.rack": "eu", "moldau.tier.region": "eu"}
    guarded = ("revoked", "denied", "login", "region")
    with Site(folder, "main", 1, settings) as site, twin(folder, site) as older:
        for topic in (*guarded, "wider"):
            site.tiered(topic)
        site.run("acl", "allow", "ann", "read", "topic:revoked", "topic:denied", "topic:wider")
        site.run("acl", "allow", "bob", "read", "topic:login")
        site.run("user", "set", "bob", text="leaked")
        site.tier("sync")
        snapshot(site, older)
        mends = [("acl", "remove", "ann", "read", "topic:revoked"),
                 ("acl", "deny", "ann", "read", "topic:denied"),
                 ("user", "set", "bob", "--generate"),
                 ("config", "set", "topic", "region", "moldau.residency=eu")]
        for mend in mends:
            site.run(*mend)
        site.run("acl", "allow", "*", "read", "topic:wider")
        site.run("acl", "remove", "ann", "read", "topic:wider")
        for topic in (*guarded, "wider"):
            site.write(topic, ["secret"])
        site.tier("sync")
        go_back(site, older)
        site.wait("a wider rule holds nothing back", lambda: served(site, "wider") == ["secret"])
        site.run("acl", "allow", "tester", "read", "topic:*")
        stop(site)
        site.start()
        wait_until_read_only(site)
        for topic in guarded:
            expect(not served(site, topic), f"{topic} is served under its older rules")
        for told in (steps(site, "status"), steps(site, "sync", "--take-over")):
            expect(all(step in told for step in (
                "remove the ACL 'allow User:ann read on topic:revoked", "add the ACL 'deny",
                "password of the user bob", "moldau.residency=eu")) and "tester" not in told, told)
        for mend in mends:
            site.run(*mend)
        site.wait("all serve", lambda: all(served(site, topic) == ["secret"] for topic in guarded))
        site.take_over()


@guards("one-owner", "access")
def test_newer_records_wait_while_somebody_can_log_in_as_a_reader(folder):
    with Site(folder, "main", 1, ACLS, start=False) as site, twin(folder, site) as older:
        address, settings = older[1].bootstrap, site[1].settings
        settings["listeners"] += f",LOGIN://{address}"
        settings["listener.security.protocol.map"] += ",LOGIN:SASL_PLAINTEXT"
        settings.update({"sasl.enabled.mechanisms": "PLAIN", "delegation.token.secret.key": "key",
                         "listener.name.login.plain.sasl.jaas.config": PLAIN_USERS})
        site.format()
        site.start()
        site.tiered("orders")
        rights = [("ann", "create-tokens", "user:User:alice"), ("bob", "alter-configs", "cluster")]
        for right in (*rights, ("alice", "read", "topic:orders")):
            site.run("acl", "allow", *right)
        _, token, mac = Connection(address).plain("alice", "alice-secret").create_token()

        def shut_out():
            for right in rights:
                site.run("acl", "remove", *right)
            alice = Connection(address).plain("alice", "alice-secret")
            expect(alice.expire_token(mac, 0) == 0, "the token has not expired")

        site.tier("sync")
        snapshot(site, older)
        shut_out()
        site.write("orders", ["secret"])
        site.tier("sync")
        go_back(site, older)
        told = steps(site, "sync", "--take-over")
        expect(all(step in told for step in (token, "User:ann", "User:bob")), told)
        shut_out()
        site.wait("it serves", lambda: served(site, "orders") == ["secret"])
        site.take_over()


@guards("one-owner", "access")
def test_a_damaged_mark_or_backup_proves_nothing(folder):
    with Site(folder, "main", 1, REGISTRY) as site, twin(folder, site) as older:
        add_schema(site, "first", "int")
        site.tiered("orders")
        site.tier("sync")
        snapshot(site, older)
        (older[1].data / "moldau.schema-ids").unlink()
        site.write("orders", ["secret"])
        site.tier("sync")
        site.run("config", "set", "topic", "_schemas", "remote.log.copy.disable=true")
        lost = add_schema(site, "later", "long")
        site[1].kill()
        [mark], backup = site.objects("eras/[!.]*"), site.objects("backups/0*")[-1]
        backup.write_bytes(b"damaged")
        with moved_away(mark):
            mark.write_bytes(b"damaged")
            go_back(site, older)
            expect(add_schema(site, "other", "string") != lost, "an id is given again")
        wait_until_read_only(site)
        refused = site.run("tier", "sync", "--take-over", status=1)
        expect(backup.name in refused.stdout + refused.stderr, refused)
        expect(not served(site, "orders"), "the topic is served under unknown rules")
        backup.unlink()
        site.take_over()
        expect(site.read("orders") == ["secret"], "the newer record")


@guards("one-owner", "restore")
def test_an_older_compaction_takes_nothing_that_the_original_kept(folder):
    with Site(folder, "main", 1, CLEANER | {"log.cleaner.enable": "false"}) as site, \
            twin(folder, site) as older:
        for topic in ("grown", "same"):
            site.tiered(topic, 1, *TABLE)
            site.write(topic, ["key:1", "key:2"], "-K", ":")
        site.tier("sync")
        snapshot(site, older)
        for topic in ("grown", "same"):
            site.run("config", "set", "topic", topic, "cleanup.policy=delete")
        site.write("grown", ["key:3", "key:4"], "-K", ":")
        site.tier("sync")
        site[1].settings["log.cleaner.enable"] = "true"
        go_back(site, older)
        site.write("same", ["other:rolls"], "-K", ":")
        site.wait("the copy has compacted", lambda: served(site, "same") == ["2", "rolls"])
        told = steps(site, "sync", "--take-over")
        for topic in ("grown", "same"):
            expect(f"topic {topic} cleanup.policy=delete retention.ms=-1`" in told, told)
            site.run("config", "set", "topic", topic, "cleanup.policy=delete")
        site.wait("it has all", lambda: served(site, "grown") == ["1", "2", "3", "4"])
        site.take_over()
        site.tier("restore", "--from", f"{site.id}.rescued")
        [rescued] = [topic for topic in site.topics() if ".rescued" in topic]
        expect(site.read(rescued) == ["1", "2"], "what the copy had compacted is set aside")


@guards("one-owner")
def test_a_mirror_expires_nothing_by_its_older_retention(folder):
    with Site(folder, "source") as source, Site(folder, "main") as site, \
            twin(folder, site) as older:
        source.create_topic("archive", 1)
        site.run("link", "create", "home", "--source", source.bootstrap, "--mode", "mirror",
                 "--topics", "archive")
        site.wait("the mirror exists", lambda: "archive" in site.topics())
        site.run("config", "set", "topic", "archive", "remote.storage.enable=true")
        site.tier("sync")
        snapshot(site, older)
        source.run("config", "set", "topic", "archive", "retention.ms=-1")
        site.wait("the mirror follows", lambda: site.setting("archive", "retention.ms") == "-1")
        source.write("archive", ["old"], "-T", "-30d")
        site.wait("the mirror has it", lambda: served(site, "archive"))
        site.tier("sync")
        source.lose()
        go_back(site, older)
        wait_until_read_only(site)
        expect("retention.ms=-1" in steps(site, "sync", "--take-over"), "the setting is named")
        site.run("link", "pause", "home")
        site.run("config", "set", "topic", "archive", "retention.ms=-1")
        site.take_over()
        expect(site.read("archive") == ["old"], "the archive")


@guards("one-owner")
def test_later_schemas_are_served_when_the_store_is_back(folder):
    with Site(folder, "main", 1, REGISTRY) as site, twin(folder, site) as older:
        first = add_schema(site, "first", "int")
        site.tier("sync")
        snapshot(site, older)
        later = add_schema(site, "later", "long")
        site.tier("sync")
        site[1].kill()
        with moved_away(site.store):
            go_back(site, older)
            site.wait("the registry serves", lambda: schema_with_id(site, first))
        site.take_over()
        expect(schema_with_id(site, later) == "long", "the later schema is lost")


@guards("one-owner", "restore")
def test_schemas_that_are_set_aside_keep_their_ids_and_come_back(folder):
    money = {"type": "fixed", "name": "Money", "size": 8}
    bet = {"type": "array", "items": "Money"}
    with Site(folder, "main", 1, REGISTRY) as site, twin(folder, site) as older:
        add_schema(site, "first", "int")
        site.tier("sync")
        snapshot(site, older)
        # On a real snapshot this file would show nothing.
        (older[1].data / "moldau.schema-ids").unlink()
        lost = [add_schema(site, "money", money), add_schema(site, "gone", "long"),
                add_schema(site, "bet", bet, "--reference", "Money=money:1")]
        site.run("schema", "delete", "gone")
        site.tier("sync")
        site[1].kill()
        with moved_away(site.store):
            go_back(site, older)
            expect(add_schema(site, "money", "string") not in lost, "an id is given again")
        expect("schema import" in str(site.take_over()), "the take-over names no remedy")
        result = site.tier("restore", "--from", f"{site.id}.rescued")
        [topic] = [each["topic"] for each in result["partitions"]]
        expect(f"moldau schema import {topic}" in str(result), result)
        imported = site.query("schema", "import", topic)
        expect([schema_with_id(site, number) for number in lost] == [money, "long", bet], imported)
        expect(site.query("schema", "import", topic) == imported, "a second run adds versions")
        expect("gone" not in site.run("schema", "list").stdout, "a deleted subject is back")
        expect(site.query("schema", "mode", "money")["inherited"], "the mode IMPORT stays")


@guards("restore", "access")
def test_a_restore_asks_the_controllers_for_their_authorizer(folder):
    with Site(folder, "old", 1, ACLS) as old:
        old.tiered("orders")
        old.run("acl", "allow", "ann", "read", "topic:orders")
        old.tier("sync")
    with Site(folder, "new", ["controller", "broker"], start=False) as new:
        new[2].settings.update(ACLS)
        new.format()
        new.start()
        result = new.restore(old, status=1)
        expect("controller 1 has no authorizer" in str(result), result)
        expect("orders" not in new.topics(), "the topic is back")
        stop(new)
        new[1].settings.update(ACLS)
        new.start()
        expect(not found(new.restore(old), "note", "controller"), "the controller was not asked")
