"""The API on open clusters, with every document held against openapi.json."""

import base64
import json
import re
import socket
import time

from tests.console import api as described, scene
from tests.console.api import Api, segment
from tests.lib import ports
from tests.lib.harness import ROOT, expect, guards

START = 1_700_000_000_000


def values(records):
    return [record["value"]["text"] for record in records]


def check_records(cluster, api):
    cluster.create_topic("numbers", 3, "--config", "retention.ms=-1")
    numbers = [f"n{number}" for number in range(300)]
    scene.produce(cluster, "numbers", [
        {"key": f"k{n % 7}", "value": numbers[n], "timestamp": START + n, "partition": n * n % 3}
        for n in range(300)], "--codec", "zstd")
    for query, expected in [
            ({"limit": 33}, numbers[::-1]), ({"order": "oldest", "limit": 7}, numbers),
            ({"order": "oldest", "time": START + 290}, numbers[290:]),
            ({"time": START + 2}, numbers[2::-1]), ({"partition": 2}, []),
            ({"order": "oldest", "time": START + 300}, []),
            ({"partition": 0, "order": "oldest", "offset": 98}, ["n294", "n297"]),
            ({"partition": 0, "offset": 1}, ["n3", "n0"])]:
        expect(values(api.all_records("numbers", **query)) == expected, f"records by {query}")
    expect(set(values(api.all_records("numbers", key="k3", limit=5))) == set(numbers[3::7]), "key")
    expect(len(api.all_records("numbers", search="N29")) == 11, "search")
    for wrong in [{"cursor": "1,2"}, {"limit": 0}, {"offset": "1e3"}, {"order": "up"},
                  {"offset": 1, "time": 1}, {"bytes": 5000}, {"follow": "true", "offset": 1}]:
        api.get("/v1/topics/numbers/records", status=400, **wrong)
    api.get("/v1/topics/numbers/records", status=404, partition=3)
    api.get(f"/v1/topics/{segment(scene.MARKUP)}/records", status=404)
    scene.add_hostile_records(cluster)
    found = {one["key"]["text"]: one["value"] for one in api.all_records("hostile")}
    expect(base64.b64decode(found["binary"]["base64"]) == scene.BINARY, found["binary"])
    expect(found["long"] == {"bytes": 200_009, "cut": True, "text": "ä" * 2048}, "the long one")
    expect(found["tombstone"] is None, found["tombstone"])
    counts = api.get("/v1/topics/hostile/histogram", minutes=15)["counts"]
    expect(sum(counts) == 8 and sum(counts[-10:]) == 8, counts)


def check_transactions(cluster, api):
    cluster.create_topic("ledger", 1)
    cluster.run("produce", "ledger", "--transactional-id", "done", text="kept\n")
    with scene.running(cluster, "produce", "ledger", "--transactional-id", "open") as producer:
        producer.stdin.write("in doubt\n")
        producer.stdin.flush()
        cluster.wait("it is written", lambda: values(
            api.all_records("ledger", uncommitted="true")) == ["in doubt", "kept"])
        (txn,) = api.get("/v1/transactions")["items"]
        expect(txn["id"] == "open" and txn["partitions"] == ["ledger-0"], txn)
    cluster.run("txn", "abort", "open")
    cluster.run("produce", "ledger", text="after\n")
    cluster.wait("it is left out", lambda: values(api.all_records("ledger")) == ["after", "kept"])
    expect(api.get("/v1/transactions", idle="true")["total"] == 2, "idle ids")


def check_groups(cluster, api):
    for name in scene.HOSTILE_GROUPS:
        scene.add_group(api, name, "numbers")
    expect(api.names("/v1/groups") == sorted(scene.HOSTILE_GROUPS), "the list of groups")
    reset = "/v1/groups/__proto__/reset"
    plan = api.call("POST", reset, {"to": "time", "value": START + 150})
    expect([step["offset"] for step in plan["items"]] == [50, 100, 0], plan)
    api.call("POST", reset, {"to": "end", "execute": True}, 428)
    api.call("POST", reset, {"to": "end", "excute": True}, 400)
    api.call("POST", reset, {"to": "shift"}, 400)
    cluster.wait("nothing has changed", lambda: api.get("/v1/groups/__proto__")["lag"] == 300)
    api.call("POST", reset, {"to": "shift", "value": 120, "execute": True, "confirm": "__proto__"})
    cluster.wait("the lag is less", lambda: api.get("/v1/groups/__proto__")["lag"] == 80)
    expect(api.names("/v1/groups", sort="lag", limit=1, topic="numbers") == ["__proto__"], "by lag")
    expect(api.get("/v1/groups", topic="ledger")["total"] == 0, "groups of another topic")
    rules = {one["rule"] for one in api.get("/v1/cluster")["findings"]}
    checked = json.loads(cluster.run("check", "--json", status=1).stdout)
    expect("group-abandoned" in rules and rules == {one["rule"] for one in checked}, rules)
    api.call("DELETE", "/v1/groups/-", name="..", confirm=".", status=428)
    api.call("DELETE", "/v1/groups/-", name="..", confirm="..")
    api.get("/v1/groups/-", name="..", status=404)


def check_topics(cluster, api):
    api.call("POST", "/v1/topics", {"name": "made", "partitions": 70, "replicas": 1})
    api.call("POST", "/v1/topics", {"name": "made"}, 409)
    api.call("POST", "/v1/topics", {"name": "other", "partitions": "3"}, 400)
    expect(api.names("/v1/topics", sort="partitions", order="desc", limit=2) == ["made", "numbers"],
           "by partitions")
    expect(api.names("/v1/topics", offset=1, limit=2, search="E") == ["ledger", "made"], "a page")
    expect(api.get("/v1/topics/numbers")["offsets"] == 300, "offsets")
    expect(len(api.get("/v1/topics/made", offset=50)["partition_page"]["items"]) == 20, "a page")
    change = {"settings": {"retention.ms": "1h"}}
    api.call("PATCH", "/v1/topics/made/settings", change, 428)
    api.call("PATCH", "/v1/topics/made/settings", change | {"confirm": "made"})
    cluster.wait("the setting", lambda: {"text": "3600000", "spoken": "1h"} in [
        one["value"] for one in api.get("/v1/topics/made/settings")["items"]])
    api.call("POST", "/v1/topics/made/produce", {"key": "k"}, 400)
    api.call("POST", "/v1/topics/missing/produce", {"value": "v"}, 404)
    with api.events("/v1/topics/made/records?follow=true", "/v1/topics/missing") as events:
        expect({next(events)[:2], next(events)[:2]} == {(0, 200), (1, 404)}, "the first events")
        place = api.call("POST", "/v1/topics/made/produce", {"value": "new", "partition": 69})
        expect(place == {"partition": 69, "offset": 0, "key_schema": None, "value_schema": None,
                     "warnings": []}, place)
        page = next(page for _, _, page in events if page["items"])
        expect(values(page["items"]) == ["new"] and page["continued"], page)
    api.call("DELETE", "/v1/topics/made", status=428)
    api.call("DELETE", "/v1/topics/made", confirm="made")
    api.get("/v1/topics/made", status=404)


def check_keys_and_forks(cluster, api):
    api.get("/v1/topics/numbers/lookup", key="k3", status=400)
    api.call("POST", "/v1/topics/numbers/fork", {"name": "numbers"}, 409)
    fork = api.call("POST", "/v1/topics/numbers/fork", {"name": "past", "time": START + 9})
    expect(fork["offsets"] == 10 == len(api.all_records("past")), fork)
    cluster.run("config", "set", "topic", "past", "moldau.lookup=true")
    newest = cluster.wait("it has an index", lambda: api.get(
        "/v1/topics/past/lookup", key="k2", status=None).get("newest"))
    expect(newest == {"partition": 0, "offset": 3, "time": START + 9, "deleted": False}, newest)
    expect(api.get("/v1/topics/past/lookup", key="none")["newest"] is None, "a key that is absent")
    expect(api.raw("GET", "/v1/topics/past/keys/k2")[2] == b"n9", "the value")
    described.seen.add(("GET", "/v1/topics/{topic}/keys/{key}"))


def check_schemas(cluster, api):
    scene.add_bets(cluster)
    unknown, newest = api.get("/v1/topics/bets/records", limit=2)["items"]
    expect(unknown["value"]["schema"]["id"] == 777 and "decoded" not in unknown["value"], unknown)
    value = newest["value"]
    expect(json.loads(value["decoded"]["text"]) == {"player": "Müller", "stake": 600, "note": ""}
           and len(base64.b64decode(value["base64"])) == value["bytes"], value)
    for query, offsets in [({"search": '"stake": 599'}, [599]), ({"key": "bet-7"}, [7]),
                           ({"search": '"stake":599', "decode": "false"}, []),
                           ({"field": "stake<2", "order": "oldest"}, [0, 1])]:
        expect([one["offset"] for one in api.all_records("bets", **query)] == offsets, query)
    expect("777" in api.get("/v1/topics/bets/records", search="none")["undecoded"], "in silence")
    expect("no severity" in api.get("/v1/topics/bets/records", severity="error")["not_seen"][0],
           "records without a severity are left out in silence")
    for wrong in ({"field": "a>b"}, {"severity": "bad"}):
        api.get("/v1/topics/bets/records", status=400, **wrong)
    expect(api.get("/v1/topics/bets/lookup", key="bet-7")["newest"]["offset"] == 7, "by the index")
    with api.events("/v1/topics/bets/records?follow=true&field=stake%3D1000") as events:
        next(events)
        cluster.run("produce", "bets", "--schema", "bets-value",
                    text='{"player":"live","stake":1000,"note":""}')
        (live,) = next(page["items"] for _, _, page in events if page["items"])
        expect("live" in live["value"]["decoded"]["text"], live)
    expect(api.names("/v1/subjects", search="BETS") == ["bets-key", "bets-value"], "subjects")
    subject = api.get("/v1/subjects/bets-value")
    expect((subject["versions"], subject["against"]["version"]) == ([1, 2], 1), subject)
    expect(api.get(f"/v1/subjects/{segment(scene.MARKUP)}")["against"] is None, "a first version")
    api.get("/v1/subjects/bets-value", version=3, status=404)
    api.get("/v1/subjects/none", status=404)


def test_the_description_is_the_server(folder):
    cluster = scene.cluster_of(folder, ("", ""))
    for node, port in zip(cluster, ports.free_ports(2), strict=True):
        node.settings["moldau.registry.listener"] = f"127.0.0.1:{port}"
    with cluster:
        api = Api(cluster[2].http)
        for check in (check_records, check_transactions, check_groups, check_topics,
                      check_keys_and_forks, check_schemas):
            check(cluster, api)
        for path in ("session", "manual", "users", "acls", "moves", "links", "residency"):
            api.get(f"/v1/{path}")
        cluster.wait("both brokers' load is there", lambda: any(
            sample["records_in"] for sample in api.get("/v1/load")["samples"]))
        api.call("POST", "/v1/topics/ledger/records", {"a": 1}, key="k", header="a=b", partition=0)
        api.call("POST", "/v1/logs", {"resourceLogs": []})
        expect(api.raw("GET", "/v1/whoami")[2] == b"User:ANONYMOUS\n", "/v1/whoami")
        described.seen.add(("GET", "/v1/whoami"))
    source = "".join(path.read_text() for path in ROOT.glob("src/apps/*/*.cc")
                     if not path.stem.endswith("_test"))
    served = set(re.findall(r'[{(]"([A-Z]+)", "(/v1/[^"]+)"', source))
    listed = {(method.upper(), path) for path, operations in api.description["paths"].items()
              for method in operations}
    expect(served <= listed, f"openapi.json lacks {served - listed}")
    # test_secured.py logs in and out, and changes users and ACLs.
    untried = {(method, path) for method, path in listed - described.seen
               if method == "GET" or not path.startswith(("/v1/session", "/v1/users", "/v1/acls"))}
    expect(not untried, f"no request has shown that these are served: {untried}")


@guards("access")
def test_guards(folder):
    with scene.cluster_of(folder, moldau_console_write="false") as cluster:
        api = Api(cluster[1].http)
        cluster.create_topic("orders", 1)
        refused = api.call("DELETE", "/v1/topics/orders", confirm="orders", status=403)
        expect("moldau.console.write" in refused["error"], refused)
        for path in ("/v1/users", "/v1/acls", "/v1/acls/remove"):
            expect("read-only" in api.call("POST", path, {}, 403)["error"], path)
        cluster.create_topic("framed", 1)
        scene.produce(cluster, "framed", [{"value": "\0\0\0\0\7" + text} for text in ("\2a", "{}")])
        readable, opaque = (one["value"] for one in api.all_records("framed"))
        expect(readable["decoded"]["text"] == "{}" and opaque["schema"]["id"] == 7
               and "moldau.registry.listener" in opaque["schema"]["problem"], (readable, opaque))
        expect(not api.get("/v1/subjects")["enabled"], "a registry that is off")
        cluster.run("topic", "delete", "framed")
        for path in ("/v1/topics", "/v1/topics/orders/records", "/v1/events?view=/v1/topics"):
            for header in ({"Host": "rebound.example"}, {"Origin": "http://other.example"},
                           {"Sec_Fetch_Site": "cross-site"}):
                expect(api.raw("GET", path, **header)[0] == 403, f"{path} with {header}")
        for query in ("", "view=/metrics", "view=/v1/topics&view=/v1/topics", "view=%"):
            expect(api.raw("GET", f"/v1/events?{query}")[0] == 400, query)
        status, headers, _ = api.raw("GET", "/topics/orders/records")
        policy = headers["Content-Security-Policy"]
        expect(status == 200 and "default-src 'none'" in policy and "unsafe" not in policy, policy)
        expect(api.raw("GET", "/", If_None_Match=headers["ETag"])[0] == 304, "it is sent again")
        for path in ("/assets/../routes.cc", "/assets/", "/v1/nothing", "/nothing"):
            expect(api.raw("GET", path)[0] == 404, path)
        cluster.run("produce", "orders", text=("x" * 4000 + "\n") * 500)
        # Browsers that take nothing of their streams hold up nobody, nor the node's end.
        stalled = [socket.create_connection(("127.0.0.1", api.port)) for _ in range(8)]
        for connection in stalled:
            connection.sendall(b"GET /v1/events?view=/v1/topics/orders/records%3Flimit%3D500"
                               b" HTTP/1.1\r\nHost: localhost\r\n\r\n")
        time.sleep(0.5)
        cluster.run("produce", "orders", text="last\n")
        expect(api.raw("GET", "/healthz")[0] == 200, "/healthz")
        expect(values(api.get("/v1/topics/orders/records", limit=1)["items"]) == ["last"], "last")
        cluster[1].stop()
        for connection in stalled:
            connection.close()
        cluster[1].settings["moldau.console.write"] = "true"
        cluster.start()
        for body, kind, wanted in [('{"name":"a"}', "text/plain", 415), ("{", None, 400),
                                   ("[]", None, 400), ("[" * 9999, None, 400), ("", None, 400)]:
            status = api.raw("POST", "/v1/topics", body, Content_Type=kind or "application/json")[0]
            expect(status == wanted, f"{body[:20]}: {status}")
        expect(api.names("/v1/topics") == ["orders"], "a refused request has changed something")


def test_a_move_has_its_time_left(folder):
    with scene.cluster_of(folder, ("", "")) as cluster:
        api = Api(cluster[1].http)
        cluster.create_topic("large", 1, "-r", 1)
        cluster.run("produce", "large", text=("x" * 9999 + "\n") * 3000)
        with (scene.running(cluster, "topic", "alter", "large", "-r", 2, "--throttle", "1MB"),
              api.events("/v1/moves") as events):
            deadline = time.monotonic() + 60
            moves = next(moves for _, _, moves in events
                         if moves["seconds_left"] or time.monotonic() > deadline)
        (move,) = moves["items"]
        expect(len(move["adding"]) == 1 and 0 < move["bytes_left"] < move["bytes"], moves)
