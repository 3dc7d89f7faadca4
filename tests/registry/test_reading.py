"""By which schema a record is read: the subject's latest in SQL, and a mirror's with a warning."""

import json
import subprocess

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, guards
from tests.lib.regions import Region
from tests.registry.registries import (
    call, consume, expect_equal, expect_in, framed, ok, put, register, registry_cluster, url_of,
    with_registry,
)


def record(field, *aliases, name="Bet"):
    return {"type": "record", "name": name,
            "fields": [{"name": field, "type": "long", "aliases": aliases}]}


def expect_sum(cluster, topic, path, total, *options, warning=""):
    query = f"SELECT sum(decode(value) ->> '{path}') AS n FROM {topic} GROUP BY key"
    done = cluster.run("sql", query, "--json", *options)
    expect_equal(json.loads(done.stdout)["n"], total)
    (expect_in if warning else expect_equal)(warning, done.stderr)


@guards("decoding")
def test_sql_reads_by_the_latest_version_of_the_likeliest_subject(folder):
    with registry_cluster(folder) as cluster:
        node = cluster[1]
        old = register(node, "bets-value", record("stake"))
        new = register(node, "bets-value", record("amount", "stake"))
        for topic in "bets", "copy":
            put(cluster, topic, framed(old, b"\x0e"), framed(new, b"\x02"))
            expect_sum(cluster, topic, "amount", 8)
        expect_sum(cluster, "bets", "stake", 8, warning="renamed the field stake to amount")
        register(node, "other-value", record("stake"))
        expect_sum(cluster, "bets", "amount", 8, "--registry", url_of(node))
        expect_sum(cluster, "copy", "amount", 1, warning="whose latest versions differ")
        register(node, "Bet", record("stake"))
        register(node, "Bet", record("amount", "stake"))
        expect_sum(cluster, "copy", "amount", 8)
        ok(node, "DELETE", "/subjects/bets-value/versions/1")
        expect_sum(cluster, "bets", "amount", 8)
        put(cluster, "anew", framed(register(node, "far-value", record("a")), b"\x0e"))
        register(node, "far-value", record("b", "a"))
        register(node, "anew-value", record("b"))
        expect_sum(cluster, "anew", "b", 7, warning="anew-value lacks their schema")

        def add_message(field):
            text = f"syntax = 'proto3'; message M {{ int64 {field} = 1; }}"
            return ok(node, "POST", "/subjects/p-value/versions",
                      {"schemaType": "PROTOBUF", "schema": text})["id"]

        put(cluster, "p", framed(add_message("stake"), b"\0\x08\x07"))
        add_message("amount")
        expect_sum(cluster, "p", "amount", 7)
        ok(node, "DELETE", "/subjects/p-value")
        add_message("payout")
        expect_sum(cluster, "p", "payout", 7, warning="their own version is deleted")


@guards("decoding")
def test_a_protobuf_number_that_is_used_again_is_a_new_field(folder):
    with registry_cluster(folder) as cluster:
        def add_message(fields):
            text = f"syntax = 'proto3'; message M {{ {fields} }}"
            return register(cluster[1], "t-value", text, "PROTOBUF")

        old = add_message("int64 stake = 1; int64 fee = 2;")
        add_message("int64 stake = 1;")
        new = add_message("int64 amount = 1; int64 bonus = 2;")
        put(cluster, "t", framed(old, b"\0\x08\x07\x10\x05"), framed(new, b"\0\x08\x01\x10\x02"))
        expect_sum(cluster, "t", "amount", 8)
        expect_sum(cluster, "t", "bonus", 2)
        expect_sum(cluster, "t", "fee", 5, warning="has no field fee")
        ok(cluster[1], "DELETE", "/subjects/t-value/versions/2")
        expect_sum(cluster, "t", "bonus", 2)
        ok(cluster[1], "DELETE", "/subjects/t-value/versions/2?permanent=true")
        expect_sum(cluster, "t", "bonus", 7, warning="has not read every version")


@guards("decoding", short=True)
def test_sql_leads_through_all_branches_of_a_union_or_through_one(folder):
    with registry_cluster(folder) as cluster:
        kinds = [record("cents", name=name) for name in ("In", "a.Out")]
        entry = register(cluster[1], "t-value", {
            "type": "record", "name": "Entry", "fields": [{"name": "event", "type": kinds}]})
        put(cluster, "t", framed(entry, b"\0\x0e"), framed(entry, b"\2\x02"))
        expect_sum(cluster, "t", '$.event."a.Out".cents', 1)
        expect_sum(cluster, "t", "$.event.cents", 8, warning="does not tell these apart")
        one = "SELECT decode(value) -> 'event' -> 'a.Out' ->> 'cents'"
        expect_equal(cluster.run("sql", one + " FROM t", "--json").stderr, "")
        both = one + ", decode(value) ->> '$.event.cents' FROM t"
        expect_in("only behind a branch's name", cluster.run("sql", both, "--json").stderr)


@guards("decoding")
def test_a_running_query_follows_a_rename_and_tells_of_it(folder):
    with registry_cluster(folder) as cluster:
        put(cluster, "t", framed(register(cluster[1], "t-value", record("stake")), b"\x0e"))
        cluster.run("topic", "create", "out", "--partitions", 1)
        with subprocess.Popen(
                [MOLDAU, "sql", "SELECT decode(value) ->> 'stake' AS value FROM t", "--into", "out",
                 "--group", "g", "--follow", "--from", "beginning", "-b", cluster.bootstrap],
                stderr=subprocess.PIPE, text=True) as query:
            try:
                cluster.wait("the first row", lambda: consume(cluster, "out").stdout)
                new = register(cluster[1], "t-value", record("amount", "stake"))
                put(cluster, "t", framed(new, b"\x02"))
                cluster.wait("the second", lambda: consume(cluster, "out").stdout.count("\n") > 1)
            finally:
                query.terminate()
            said = query.communicate(timeout=WAIT_SECONDS_MAX)[1]
        expect_equal(consume(cluster, "out").stdout, "7\n1\n")
        expect_in("version 2 of subject t-value", said)


@guards("decoding")
def test_readers_of_a_linked_topic_are_warned_unless_the_registry_is_shared(folder):
    with (with_registry(Region(folder, "eu")) as eu, with_registry(Region(folder, "us")) as us,
          with_registry(Region(folder, "standby")) as standby):
        for region, topic in (eu, "paid"), (us, "owed"):
            region.run("topic", "create", topic, "--partitions", 1)
            put(region, topic, framed(register(region[1], "paid-value", record(topic)), b"\x0e"))
        us.link_from(eu, "paid")
        standby.link_from(eu, "paid|_schemas")
        standby.link_from(us, "owed")
        standby.wait_for_state("eu", "_schemas", "mirroring")
        mirrors = (us, "eu", "paid"), (standby, "eu", "paid"), (standby, "us", "owed")
        for region, link, topic in mirrors:
            region.wait_for_state(link, topic, "mirroring")
            region.wait("the record", lambda at=(region, topic): consume(*at, "--json").stdout)
        standby.wait("the schema",
                     lambda: call(standby[1], "GET", "/subjects")[1] == ["paid-value"])
        warning = "may be decoded by the wrong schema"
        expect_in(warning, consume(us, "paid", "--decode").stderr)
        page = json.loads(us[1].get("/v1/topics/paid/records?decode=true")[1])
        expect_in(warning, page["schema_warning"])
        expect_sum(us, "paid", "owed", 7, warning=warning)
        expect_sum(us, "paid", "paid", 7, "--registry", url_of(eu[1]))
        expect_sum(us, "owed", "owed", 7)
        expect_sum(standby, "paid", "paid", 7)
        expect_sum(standby, "owed", "paid", 7, warning=warning)
        us.run("topic", "fork", "paid", "kept")
        us.run("link", "delete", "eu")
        us.run("topic", "delete", "paid")
        expect_in(warning, consume(us, "kept", "--decode").stderr)
        # This cluster shares a registry, but not with the writer of "owed".
        for topic in "paid", "owed":
            standby.run("topic", "fork", topic, f"{topic}_kept")
        standby.run("link", "delete", "us")
        standby.run("topic", "delete", "owed")
        expect_sum(standby, "paid_kept", "paid", 7)
        expect_sum(standby, "owed_kept", "paid", 7, warning=warning)
