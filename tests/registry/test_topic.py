"""The topic _schemas: who may write it, what the registry inherits, and the rights of callers."""

import json

from tests.lib.authority import TlsCluster, client_context
from tests.lib.harness import Cluster, expect, guards, thorough
from tests.registry.registries import call, expect_equal, expect_in, ok, register, with_registry

LISTENER = "moldau.registry.listener"


def fixed(size):
    return {"type": "fixed", "name": "F", "size": size}


def inherit(cluster, count):
    """Writes as another registry does: version 1 of the subjects s1, s2 and so on."""
    def line(number):
        place = {"subject": f"s{number}", "version": 1}
        value = place | {"id": number, "schema": json.dumps(fixed(number)), "deleted": False}
        return f"{json.dumps(place | {'magic': 1, 'keytype': 'SCHEMA'})}|{json.dumps(value)}\n"

    cluster.run("produce", "_schemas", "-K", "|", text="".join(map(line, range(1, count + 1))))


def restart(cluster, node):
    node.stop()
    cluster.start(node)


def test_the_topic_is_guarded_only_while_a_broker_has_the_listener(folder):
    def refused(words, *arguments, **options):
        said = cluster.run(*arguments, status=None, **options)
        expect(said.returncode != 0, f"{arguments} passed")
        expect_in(words, said.stdout + said.stderr)

    with Cluster(folder, ["controller", "broker", "broker"]) as cluster:
        _, one, other = cluster
        cluster.create_topic("_schemas", 1)
        inherit(cluster, 2)
        cluster.run("produce", "_schemas", text="a record without a key\n")
        refused(LISTENER, "schema", "list")

        with_registry(cluster)
        del other.settings[LISTENER]
        restart(cluster, one)
        cluster.wait_for_full_isr("_schemas")
        expect_in("s2", cluster.run("schema", "list", via=other).stdout)
        expect_equal(register(one, "s2", fixed(2)), 2)
        status, error = call(one, "POST", "/subjects/new/versions", {"schema": '"int"'})
        expect(status == 422 and "cleanup.policy=compact" in error["message"], error)
        expect_in("takes no schemas", cluster.run("check", status=None).stdout)
        cluster.run("config", "set", "topic", "_schemas", "cleanup.policy=compact")
        cluster.wait("it is writable", lambda: ok(one, "GET", "/mode") == {"mode": "READWRITE"})
        expect_equal(register(one, "new", '"int"'), 3)

        refused("schema registry", "produce", "_schemas", "-K", ":", text="k:v\n")
        refused("schema registry", "topic", "delete", "_schemas")
        refused("one partition", "topic", "alter", "_schemas", "--partitions", 2)
        refused("policy=compact", "config", "set", "topic", "_schemas", "cleanup.policy=delete")
        refused("policy=compact", "config", "unset", "topic", "_schemas", "cleanup.policy")
        with_delete = "cleanup.policy=compact,delete"
        refused("policy=compact", "config", "set", "topic", "_schemas", with_delete)
        refused("INVALID_TOPIC", "topic", "trim", "_schemas", "--partition", 0, "--before", 1,
                "--execute")

        del one.settings[LISTENER]
        restart(cluster, one)
        cluster.run("topic", "delete", "_schemas")


@guards("access")
def test_rights_are_those_of_the_subjects_topic_on_every_broker(folder):
    cluster = with_registry(TlsCluster(folder, ["broker,controller", "broker"], {
        "ssl.client.auth": "requested", "listener.name.http.ssl.client.auth": "requested",
        "moldau.http.tls": "true", "moldau.http.listener": "",
        "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/", "super.users": "User:node",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}))
    for node in cluster:
        node.is_ready = lambda node=node: "clients connect to" in node.log.read_text()
    with cluster:
        issuer = cluster.authority
        admin, ann = (client_context(issuer, issuer.issue(file, f"/CN={name}"))
                      for file, name in (("admin", "node"), ("ann", "ann")))
        secret = ok(cluster[1], "POST", "/subjects/pay-value/versions",
                    {"schema": json.dumps(fixed(1))}, tls=admin)
        cluster.run("acl", "allow", "ann", "alter-configs", "topic:old")
        cluster.run("acl", "allow", "ann", "write", "topic:bets")
        bets = "/subjects/bets-key/versions"
        refers = {"schema": '["null","F"]',
                  "references": [{"name": "F", "subject": "pay-value", "version": 1}]}
        for node in cluster:
            cluster.wait("ann may register", lambda node=node: call(
                node, "POST", bets, {"schema": '"int"'}, tls=ann)[0] == 200)
            expect_equal(ok(node, "GET", "/subjects?limit=5", tls=ann), ["bets-key"])
            expect_equal([each["id"] for each in ok(node, "GET", "/schemas", tls=ann)], [2])
            expect_equal(ok(node, "GET", "/schemas/ids/2", tls=ann)["schema"], '"int"')
            ok(node, "GET", "/schemas/ids/1", tls=admin)
            ok(node, "PUT", "/config/old-value", {"compatibility": "NONE"}, tls=ann)
            for request in (("GET", "/schemas/ids/1"), ("GET", f"/schemas/guids/{secret['guid']}"),
                            ("GET", "/schemas/ids/1/subjects"), ("GET", "/moldau/bundles/ids/2"),
                            ("GET", "/subjects/pay-value/versions/1"),
                            ("GET", "/subjects/none/versions"), ("POST", bets, refers),
                            ("POST", "/compatibility" + bets, refers),
                            ("DELETE", "/subjects/bets-key"), ("POST", "/moldau/skip-ids"),
                            ("PUT", "/config", {"compatibility": "NONE"}),
                            ("PUT", "/mode/old-value", {"mode": "IMPORT"})):
                status, error = call(node, *request, tls=ann)
                expect(status == 403 and error["error_code"] == 40301, f"{request}: {error}")
        expect_equal(call(cluster[1], "GET", "/mode/old-value", tls=admin)[0], 404)


@thorough
def test_a_large_inherited_topic_loads_beyond_the_memory_limit(folder):
    with Cluster(folder, 1, {"moldau.memory.limit.bytes": 256 << 20}) as cluster:
        node = cluster[1]
        cluster.create_topic("_schemas", 1, "--config", "cleanup.policy=compact")
        inherit(cluster, 100_000)
        with_registry(cluster)
        restart(cluster, node)
        expect_equal(len(ok(node, "GET", "/subjects")), 100_000)
        expect_equal(node.metric("moldau_registry_versions"), 100_000)
        expect_equal(register(node, "s77", fixed(77)), 77)
        for request, words in ((("POST", "/subjects/new/versions", {"schema": '"int"'}), "limit"),
                               (("GET", "/schemas"), "offset and limit")):
            status, error = call(node, *request)
            expect(status == 422 and words in error["message"], error)
        expect_equal(len(ok(node, "GET", "/schemas?offset=99990&limit=20")), 10)
        expect_equal(ok(node, "DELETE", "/subjects/s1"), [1])
