"""`moldau tier`: status, check, sync and restore."""

import json
import os
import shutil
import subprocess

from tests.lib.harness import MOLDAU, expect, guards
from tests.lib.ports import free_ports
from tests.tier.sites import ACLS, Site, found, moved_away
from tests.tier.stores import Proxy, S3Server

NUMBERS = [str(number) for number in range(100)]


def committed(site, group):
    return {(each["topic"], each["partition"]): each["committed"]
            for each in site.query("group", "describe", group)[0]["partitions"]}


@guards("restore")
def test_a_restore_only_adds_and_can_be_repeated(folder):
    with Site(folder, "old", 1, {"log.retention.ms": -1}) as old:
        for topic in ("orders", "taken", "deleted"):
            old.tiered(topic)
            old.write(topic, NUMBERS)
        old.tiered("table", 1, "cleanup.policy=compact")
        old.write("table", ["a:1", "b:2"], "-K", ":")
        old.create_topic("plain", 2)
        old.write("plain", NUMBERS)
        old.run("group", "reset", "g", "-t", "orders", "--to", 40, "--execute")
        old.run("quota", "set", "--user", "ann", "produce=1MB")
        old.run("config", "set", "broker", "all", "log.retention.bytes=9000000",
                "max.connections.per.ip=5000")
        old.run("link", "create", "in", "--source", old.bootstrap, "--topics", "none")
        expect(found(old.tier("sync"), "not-tiered", "plain"), "sync names what is not tiered")
        backup = old.objects("0001-*")[-1]
        kept = backup.read_bytes()
        # Other topics may have orphans, because a change of settings interrupts uploads.
        segments = old.query("topic", "describe", "deleted")[0]["id"] + "/0/*.log"
        expect(old.objects(segments), "the store lacks the topic before its deletion")
        old.run("topic", "delete", "deleted")
        old.tiered("newer", 2)
        old.write("newer", NUMBERS, "-p", 1)
        old.tier("sync")
        old.wait("the deletion is in the store", lambda: not old.objects(segments))
        quotas = old.query("quota", "list")
        old.lose()
    # As if the later backups had not been written.
    for path in old.objects("0001-*"):
        path.unlink()
    backup.write_bytes(kept)
    with Site(folder, "new") as new:
        new.write("taken", ["mine"])
        wrong = new.tier("restore", "--from", "nobody", status=1)
        expect([each["cluster_id"] for each in wrong["backups"]] == [old.id], wrong)
        first = new.restore(old, status=1)
        expect([each["subject"] for each in first["findings"] if not each["safe"]]
               == ["topic taken"], first)
        expect(found(first, "not-tiered", "plain") and found(first, "note", "deleted"), first)
        expect(found(first, "not-restored", "log.retention.bytes"), first)
        expect(new.read("taken") == ["mine"] and "deleted" not in new.topics(), "other topics")
        expect(new.read("orders") == NUMBERS == new.read("newer"), "the records")
        expect(new.read("table") == ["1", "2"] and new.read("plain") == [], "the other topics")
        expect(new.setting("orders", "retention.ms") == "-1", "the old default is kept")
        expect(committed(new, "g") == {("orders", 0): 40}, "the offsets")
        expect("5000" in new.run("config", "describe", "broker", "all").stdout, "the setting")
        expect(new.query("quota", "list") == quotas, "the quotas")
        expect(new.query("link", "describe", "in")["state"] == "paused", "the link")
        new.write("orders", ["more"])
        new.run("group", "reset", "g", "-t", "orders", "--to", 60, "--execute")
        again = new.restore(old, status=1)
        expect(again["partitions"] == first["partitions"], again)
        expect(new.read("orders") == [*NUMBERS, "more"], "a second restore changes no topic")
        expect(committed(new, "g") == {("orders", 0): 60}, "nor an offset")
        expect("60 in orders-0" in found(again, "not-restored", "group g")[0], again)


@guards("restore")
def test_a_cluster_with_its_old_id_keeps_the_old_backups(folder):
    with Site(folder, "old") as old:
        old.tiered("orders")
        old.write("orders", NUMBERS)
        for _ in range(14):
            old.tier("sync")
        old.lose()
    backups = old.objects("0001-*")
    expect(len(backups) == 12, backups)
    backups[-1].write_bytes(backups[-1].read_bytes()[:-1])
    with Site(folder, "again", cluster_id=old.id) as again:
        again.tiered("other")
        for _ in range(13):
            again.tier("sync")
        expect(old.objects("0001-*") == backups, "the first life keeps its backups")
        result = again.restore(old, "--take-over", status=1)
        expect([each["kind"] for each in result["findings"] if not each["safe"]] == ["damaged"],
               result)
        expect(again.read("orders") == NUMBERS, "the records")
        again.tier("sync")
    with Site(folder, "third") as third:
        expect("--life" in found(third.restore(old, status=1), "backup")[0], "it does not guess")
        third.restore(old, "--life", 2)
        expect(third.read("orders") == NUMBERS, "the records, by way of the second life")


@guards("tier")
def test_check_names_missing_damaged_and_orphaned_objects(folder):
    with Site(folder, "site") as site:
        expect(found(site.tier("status", status=1), "backup"), "nothing is tiered")
        site.tiered("orders")
        site.write("orders", NUMBERS)
        site.tier("sync")
        (partition,) = site.tier("status")["partitions"]
        expect(partition["copied"] == partition["end"] == 100, partition)
        clean = site.tier("check")
        expect(clean["counts"]["read_bytes"] == partition["stored_bytes"] > 0, clean)
        segment = site.objects("*.log")[0]
        with moved_away(segment):
            expect(segment.name in found(site.tier("check", status=1), "missing")[0], "missing")
        with moved_away(site.objects("manifest")[0]):
            site.tier("sync", "--timeout", 2, status=1)
        whole = segment.read_bytes()
        segment.write_bytes(whole[:-1] + bytes([whole[-1] ^ 1]))
        expect("offsets 0 to" in found(site.tier("check", status=1), "damaged")[0], "damaged")
        segment.write_bytes(whole)
        segment.with_name("stray.log").write_text("x")
        expect(found(site.tier("check"), "orphaned", "orders-0"), "orphaned")


@guards("tier")
def test_a_damaged_compacted_log_is_mended_at_the_next_start(folder):
    with Site(folder, "site") as site:
        def write(key):
            site.write("table", [f"{key}:{key}"], "--key-separator", ":")

        site.tiered("table", 1, "cleanup.policy=compact")
        write("a")
        write("b")
        site.tier("sync")
        (node,) = site
        node.stop()
        segment = node.data / "table-0" / f"{0:020}.log"
        spoiled = bytearray(segment.read_bytes())
        spoiled[65] ^= 1
        segment.write_bytes(spoiled)
        node.start()
        expect(site.read("table") == ["b"], "the damage is not found")
        site.wait("status tells of the damage", lambda: "lost records" in str(
            found(site.tier("status", status=1), "behind")))
        write("c")
        node.stop()
        node.start()
        expect(site.read("table") == ["a", "b", "c"], site.read("table"))


def test_remove_deletes_a_topic_whose_note_was_lost(folder):
    with Site(folder, "site") as site:
        site.tiered("orders")
        site.write("orders", NUMBERS)
        site.tier("sync")
        topic = site.objects("*.log")[0].parent.parent
        left = shutil.copytree(topic, topic.with_name("bGVmdC1vdmVyLXRvcGljcw"))
        (text,) = found(site.tier("check"), "orphaned")
        expect("topic orders" in text, text)
        for path in left.rglob("*"):
            os.utime(path, (1e9, 1e9))
        site.tier("remove", site.id, "--topic", "orders", "--execute")
        expect(not any(left.rglob("*.log")), "the objects are deleted")
        expect(any(topic.rglob("*.log")), "the living topic has lost its objects")


@guards("restore")
def test_a_later_run_gets_or_names_what_the_store_has_got_since(folder):
    with Site(folder, "old") as old, Site(folder, "new") as new:
        for topic in ("done", "halfway"):
            old.tiered(topic, 2)
            old.write(topic, ["first"], "-p", 0)
        old.write("done", ["other"], "-p", 1)
        old.tier("sync")
        before = set(old.objects("*.log"))
        old.write("halfway", ["other"], "-p", 1)
        old.tier("sync")
        (segment,) = set(old.objects("*.log")) - before
        with moved_away(segment):
            segment.symlink_to(segment.name)  # It cannot be read, and is not known to be lost.
            expect(found(new.restore(old, status=1), "not-restored", "halfway"), "it lacks one")
        taken = new.restore(old, "--topic", "done", "--take-over", "--force", status=1)
        expect("not taken over" in found(taken, "not-restored", "done")[0], taken)
        for topic in ("done", "halfway"):
            old.write(topic, ["second"], "-p", 0)
        old.tier("sync")
        result = new.restore(old, status=None)
        expect(sorted(new.read("halfway")) == ["first", "other", "second"], "the newer record")
        expect("newer records" in found(result, "not-restored", "done")[0], result)
        new.run("topic", "delete", "done")
        new.restore(old)
        expect(sorted(new.read("done")) == ["first", "other", "second"], "the remedy works")


@guards("restore")
def test_a_topic_of_an_earlier_life_does_not_replace_its_successor(folder):
    with Site(folder, "old") as old:
        old.tiered("base")
        old.tier("sync")
        backups = old.objects("0001-*")
        old.tiered("newer")
        old.write("newer", ["first"])
        old.tier("sync")
        old.lose()
    for path in set(old.objects("0001-*")) - set(backups):
        path.unlink()
    with Site(folder, "again", cluster_id=old.id) as again:
        again.restore(old, "--take-over")
        again.write("newer", ["second"])
        again.tier("sync")
        again.lose()
    with Site(folder, "third") as third:
        third.restore(old, "--life", 2)
        expect(third.read("newer") == ["first", "second"], "the second life's records")


@guards("restore", "access")
def test_a_restore_names_an_heir_and_acls_that_nothing_enforces(folder):
    with Site(folder, "old", 1, ACLS) as old:
        old.tiered("orders")
        old.write("orders", NUMBERS)
        old.run("acl", "allow", "ann", "read", "topic:orders")
        old.tier("sync")
    with Site(folder, "heir", 1, ACLS) as heir:
        heir.restore(old, "--take-over")
    with Site(folder, "open") as new:
        result = new.restore(old, status=1)
        expect("no authorizer" in found(result, "not-restored", "ACLs")[0], result)
        expect("orders" not in new.topics(), "the records are open to everybody")
        result = new.restore(old, "--topic", "orders", "--accept-loss")
        expect(heir.id in found(result, "note", "orders")[0], result)


@guards("restore")
def test_a_life_whose_topics_are_all_deleted_needs_no_choice(folder):
    with Site(folder, "old") as old:
        # Without any of its topics, it cannot tell that it has written the first backups.
        old.tiered("mistake")
        old.write("mistake", ["x"])
        old.tier("sync")
        old.run("topic", "delete", "mistake")
        old.wait("the deletion is in the store", lambda: not old.objects("*.log"))
        old.tiered("orders")
        old.write("orders", NUMBERS)
        old.tier("sync")
    with Site(folder, "new") as new:
        new.restore(old)
        expect(new.read("orders") == NUMBERS and "mistake" not in new.topics(), "the last life")


@guards("restore")
def test_an_heir_that_is_lost_right_after_its_restore_can_be_restored(folder):
    with Site(folder, "old") as old:
        old.tiered("orders")
        old.write("orders", ["paid", "open"])
        old.run("group", "reset", "g", "-t", "orders", "--to", 1, "--execute")
        old.tier("sync")
    with Site(folder, "heir") as heir:
        # The timer's first backup and the coordinators then come before the restore.
        heir.tiered("own")
        heir.run("group", "reset", "other", "-t", "own", "--to", 0, "--execute")
        heir.tier("sync")
        heir.restore(old, "--take-over")
        heir.lose()
    with Site(folder, "last") as last:
        last.restore(heir, "--take-over")
        last.tier("check")
        expect(last.read("orders") == ["paid", "open"], "the records")
        expect(committed(last, "g") == {("orders", 0): 1}, "the group's offset")


def open_transaction(site, topic, value):
    """Leaves a producer that has written the value, and commits when its input is closed."""
    end = site.query("topic", "describe", topic, "--offsets")[0]["partitions"][0]["latest"]
    producer = subprocess.Popen([MOLDAU, "produce", topic, "-q", "--transactional-id", value, "-b",
                                 site.bootstrap], stdin=subprocess.PIPE, text=True)
    producer.stdin.write(f"{value}\n")
    producer.stdin.flush()
    site.wait("the record is written", lambda: site.query(
        "topic", "describe", topic, "--offsets")[0]["partitions"][0]["latest"] > end)
    return producer


@guards("restore")
def test_a_transaction_without_its_marker_is_aborted_and_named(folder):
    with Site(folder, "old") as old, Site(folder, "new") as new:
        old.tiered("orders")
        old.write("orders", ["plain"])
        first = open_transaction(old, "orders", "first")
        second = open_transaction(old, "orders", "second")
        try:
            first.communicate()
            old.run("group", "reset", "g", "-t", "orders", "--to", 3, "--execute")
            behind = found(old.tier("sync", "--timeout", 2, status=1), "behind", "orders-0")
            expect("a transaction is open since offset 2" in behind[0], behind)
            result = new.restore(old)
        finally:
            second.communicate()
        expect("from offset 1" in found(result, "transaction", "orders-0")[0], result)
        expect(found(result, "changed", "group g") and committed(new, "g") == {("orders", 0): 0},
               result)
        new.write("orders", ["new"], "--transactional-id", "first")
        new.wait("the marker is written",
                 lambda: "new" in new.read("orders", "--isolation", "read_committed"))
        expect(new.read("orders", "--isolation", "read_committed") == ["plain", "new"], "aborted")
        records = [json.loads(line) for line in new.read("orders", "--json")]
        expect([each["offset"] for each in records] == [0, 1, 3], records)


def producer_ids(site, topic):
    """Of the batches on the disk."""
    return {int.from_bytes(path.read_bytes()[43:51])
            for path in (site[1].data / f"{topic}-0").glob("*.log") if path.stat().st_size > 0}


@guards("restore")
def test_many_segments_come_back_and_producer_ids_are_raised(folder):
    many = [f"{number:0200}" for number in range(400)]
    with Site(folder, "old") as old:
        old.create_topic("orders", 1)
        old.write("orders", many, "--batch-bytes", 300)
        old.run("config", "set", "topic", "orders", "remote.storage.enable=true",
                "internal.segment.bytes=200")
        old.tier("sync")
        expect(old.objects("*.page"), "the manifest has pages")
        old.run("topic", "fork", "orders", "fork")
        expect(old.read("fork") == many, "the fork")
        highest = max(producer_ids(old, "orders"))
    for name, options in (("copy", []), ("heir", ["--take-over"])):
        with Site(folder, name) as new:
            new.write("early", ["its broker has leased low ids"])
            new.restore(old, "--topic", "orders", *options)
            expect(new.read("orders") == many and not new.tier("check")["findings"], name)
            new.write("late", ["x"])
            expect(min(producer_ids(new, "late")) > highest + 1000, "producer ids")


@guards("restore")
def test_a_take_over_copies_nothing_and_fences_the_old_cluster(folder):
    with Site(folder, "old", 3) as old, Site(folder, "new") as new, Site(folder, "late") as late:
        old.tiered("orders", 3, "min.insync.replicas=2")
        old.write("orders", NUMBERS, "-p", 2)
        old.run("group", "reset", "g", "-t", "orders", "--to", "end", "--execute")
        old.tier("sync")
        result = new.restore(old, "--take-over", "--force")
        expect(len(found(result, "changed", "orders")) == 2, result)
        expect(new.objects("*.log") == [] and new.read("orders") == NUMBERS, "nothing is copied")
        expect(committed(new, "g")["orders", 2] == 100, "the offsets")
        taken = old.objects("*.log")
        expect(new.id in str(old.tier("sync", "--timeout", 2, status=1)), "also without a write")
        old.write("orders", ["zombie"], "-p", 2)
        expect(new.id in str(old.tier("sync", "--timeout", 2, status=1)), "the old one is fenced")
        refused = late.restore(old, "--take-over", "--force", status=1)
        expect(new.id in found(refused, "not-restored", "orders")[0], refused)
        new.tier("check")
        new.run("topic", "delete", "orders")
        new.wait("the old objects are deleted", lambda: not any(path.exists() for path in taken))
        expect(found(new.restore(old, "--take-over", "--force", status=1), "not-restored",
                     "orders"), "deleted objects are not restored")


@guards("restore")
def test_a_restore_goes_on_after_crashes_through_one_address(folder):
    with S3Server(folder) as s3, Proxy(s3) as proxy:
        with Site(folder, "old", 1, s3.settings()) as old:
            old.tiered("orders", 4)
            for partition in range(4):
                old.write("orders", NUMBERS, "-p", partition)
            old.tier("sync")
            old.lose()
        new = Site(folder, "new", 3, s3.settings(proxy))
        door = f"127.0.0.1:{free_ports(1)[0]}"
        new[3].settings["listeners"] += f",DOOR://{door}"
        for node in new:
            node.settings |= {
                "listener.security.protocol.map":
                    "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,DOOR:PLAINTEXT"}
        new[3].settings["listener.name.door.moldau.routing"] = "any"

        def copies():
            return sum("x-amz-copy-source" in each.fields for each in proxy.requests)

        def stall_manifests(request):
            stalls = request.method == "PUT" and request.target.endswith("/3/manifest")
            return proxy.stall(request) if stalls else proxy.forward(request)

        def begin(address):
            return subprocess.Popen([MOLDAU, "tier", "restore", "--from", old.id, "-b", address],
                                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

        with new:
            proxy.rule = stall_manifests
            with begin(new[1].bootstrap) as command:
                new.wait("the objects are copied", lambda: copies() >= 8)
                command.kill()
            for node in new:
                node.kill()
            proxy.heal()
            new.start()
            made = copies()
            with begin(door) as command:
                output = command.communicate()[0]
            expect(command.returncode == 0 and "Restored 1 topic" in output, output)
            expect(copies() <= made + 2, "it does not copy everything again")
            expect(len(new.read("orders")) == 400, "the records")


@guards("restore")
def test_a_restore_outlives_the_broker_that_runs_it(folder):
    with S3Server(folder) as s3, Proxy(s3) as proxy:
        with Site(folder, "old", 1, s3.settings()) as old:
            old.tiered("orders")
            old.write("orders", NUMBERS)
            old.tier("sync")
        with Site(folder, "new", 3, s3.settings(proxy)) as new:
            proxy.rule = lambda request: (
                proxy.stall if "x-amz-copy-source" in request.fields else proxy.forward)(request)
            with subprocess.Popen([MOLDAU, "tier", "restore", "--from", old.id, "-b",
                                   new.bootstrap], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.PIPE, text=True) as command:
                expect(any("copying bytes" in line for line in command.stderr),
                       "it shows its progress")
                next(node for node in new if "began to restore" in node.log.read_text()).kill()
                proxy.heal()
                errors = command.communicate()[1]
            expect(command.returncode == 0 and new.read("orders") == NUMBERS, errors)


@guards("restore", "access")
def test_restored_acls_do_not_end_the_restore(folder):
    plain = "org.apache.kafka.common.security.plain.PlainLoginModule"
    with Site(folder, "old", 1, ACLS | {"moldau.registry.listener": "127.0.0.1:0"}) as old:
        old.tiered("orders")
        old.write("orders", NUMBERS)
        old.run("acl", "allow", "boss", "all", "cluster", "topic:*", "group:*")
        (folder / "order.avsc").write_text('"string"')
        old.run("schema", "add", "orders-value", folder / "order.avsc")
        old.run("group", "reset", "g", "-t", "orders", "--to", 40, "--execute")
        old.tier("sync")
        acls = old.query("acl", "list")
    new = Site(folder, "new", 1, ACLS | {
        "allow.everyone.if.no.acl.found": "true", "moldau.registry.listener": "127.0.0.1:0",
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config": f'{plain} required user_ann="of-ann";'})
    users = f"127.0.0.1:{free_ports(1)[0]}"
    new[1].settings["listeners"] += f",USERS://{users}"
    (folder / "password").write_text("of-ann\n")
    ann = ["-b", users, "--sasl-mechanism", "PLAIN", "--sasl-user", "ann", "--sasl-password-file",
           folder / "password"]
    with new:
        new.restore(old, *ann)
        expect(new.query("acl", "list") == acls and committed(new, "g") == {("orders", 0): 40},
               "all is restored")
        expect("string" in new.run("schema", "get", "orders-value").stdout, "the schema")
        for command in (["status"], ["check"], ["sync"], ["restore", "--from", old.id]):
            refusal = new.run("tier", *command, *ann, status=1).stderr
            expect("needs the permission" in refusal, refusal)


@guards("tier")
def test_a_failing_store_shows_everywhere(folder):
    with (S3Server(folder) as s3, Proxy(s3) as proxy,
          Site(folder, "site", 1, s3.settings(proxy) | {"moldau.tier.sync.ms": 1000}) as site):
        site.tiered("orders")
        site.tier("sync")
        proxy.rule = proxy.full
        site.write("orders", NUMBERS)
        result = site.tier("sync", "--timeout", 2, status=1)
        expect(found(result, "behind", "orders-0") and found(result, "backup"), result)
        expect(site.tier("status", status=1)["partitions"][0]["bytes_behind"] > 0, "status")
        for place in (lambda: site.run("check", "--json", status=None).stdout,
                      lambda: site[1].get("/v1/cluster")[1]):
            site.wait("both findings are shown", lambda place=place: all(
                rule in place() for rule in ("tier-store", "tier-backup")))
        expect(site[1].metric("moldau_tier_backup_failures_total") > 0, "the metric")
        proxy.heal()
        site.wait("the brokers catch up by themselves",
                  lambda: site.tier("status", status=None)["safe"])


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
        new[2].stop()
        new[1].stop()
        new[1].settings.update(ACLS)
        new.start()
        expect(not found(new.restore(old), "note", "controller"), "the controller was not asked")
