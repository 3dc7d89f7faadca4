"""The audit trail is complete: every API and every route of the console is accounted for."""

import json
import re
import urllib.request

from tests.lib.client import Client
from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, Cluster, expect
from tests.lib.ports import free_ports
from tests.lib.regions import Region, merge_all, wait_until_merged

TOPIC = "__moldau_audit"
AUDITED = {"moldau.audit.enable": "true"}
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"

# An API that is not here must leave an entry in test_every_api_is_accounted_for.
NO_ADMIN_CHANGE = {
    "reads": """Fetch ListOffsets Metadata OffsetFetch FindCoordinator DescribeGroups ListGroups
        ApiVersions OffsetForLeaderEpoch DescribeAcls DescribeConfigs DescribeLogDirs
        DescribeDelegationToken ListPartitionReassignments DescribeClientQuotas
        DescribeUserScramCredentials DescribeQuorum DescribeCluster DescribeProducers
        DescribeTransactions ListTransactions ConsumerGroupDescribe ListConfigResources
        DescribeTopicPartitions LookUpKeys PlanFork DescribeLinks DescribeResidency ReadSource
        ReadSchemas ShareGroupDescribe DescribeShareGroupOffsets
        StreamsGroupDescribe TakeCut""",
    "the daily work of producers and consumers": """Produce InitProducerId AddPartitionsToTxn
        AddOffsetsToTxn EndTxn TxnOffsetCommit JoinGroup Heartbeat SyncGroup ShareFetch
        ShareAcknowledge
        ConsumerGroupHeartbeat ShareGroupHeartbeat
        StreamsGroupHeartbeat StreamsGroupTopologyDescriptionUpdate""",
    "the entry is that of the login, or of the request inside": """SaslHandshake SaslAuthenticate
        Envelope""",
    "what brokers store for share groups": """InitializeShareGroupState ReadShareGroupState
        WriteShareGroupState DeleteShareGroupState ReadShareGroupStateSummary""",
    "what nodes report of themselves": """Vote BeginQuorumEpoch EndQuorumEpoch FetchSnapshot
        AlterPartition BrokerRegistration BrokerHeartbeat AllocateProducerIds ControllerRegistration
        AssignReplicasToDirs UpdateRaftVoter ReportLinks ReportTier StepCut""",
}
# The same for the routes, besides those of GET.
ROUTES_WITHOUT_CHANGE = {
    "POST /v1/session", "DELETE /v1/session",
    "POST /v1/topics/{topic}/produce", "POST /v1/topics/{topic}/records", "POST /v1/logs"}
ACL = {"principal": "bob", "permission": "allow", "operation": "read", "type": "topic", "name": "x"}
# With the path, the body and the entry.
ROUTES = {
    "POST /v1/users": ("/v1/users", {"name": "bob", "password": "of-bob"}, "password of user bob"),
    "DELETE /v1/users/{user}": ("/v1/users/bob?confirm=bob", None, "deleted the SCRAM"),
    "POST /v1/acls": ("/v1/acls", ACL, "added the ACL: allow User:bob read on topic:x"),
    "POST /v1/acls/remove": ("/v1/acls/remove", ACL | {"confirm": "User:bob"},
                             "removed the ACL: allow User:bob read on topic:x"),
    "POST /v1/topics": ("/v1/topics", {"name": "web"}, "created topic web"),
    "PATCH /v1/topics/{topic}/settings": (
        "/v1/topics/web/settings", {"settings": {"flush.ms": "7"}}, "topic web: flush.ms=7"),
    "POST /v1/topics/{topic}/fork": (
        "/v1/topics/web/fork", {"name": "web2"}, "began to fork topic web as web2"),
    "POST /v1/groups/{group}/reset": (
        "/v1/groups/page/reset", {"to": "end", "topic": "web", "execute": True, "confirm": "page"},
        "set the offsets of group page: web-0=1"),
    "DELETE /v1/groups/{group}": ("/v1/groups/page?confirm=page", None, "deleted group page"),
    "DELETE /v1/topics/{topic}": ("/v1/topics/web?confirm=web", None, "deleted topic web"),
}


def trail(cluster):
    lines = cluster.run("consume", TOPIC, "--from", "beginning", "--exit").stdout.splitlines()
    return [json.loads(line) for line in lines]


def wait_for_entry(cluster, detail, **fields):
    return cluster.wait(f"an entry has {detail!r} and {fields}", lambda: [
        entry for entry in trail(cluster)
        if detail in entry.get("detail", "") and fields.items() <= entry.items()])


def names_of_apis(node):
    keys = set()
    for address in (node.bootstrap, node.controller):
        with Client(address) as connection:
            # Moldau's own are listed only to software of that name.
            listed = connection.call("ApiVersions", 3, client_software_name="moldau")
            keys |= {each["api_key"] for each in listed["api_keys"]}
    heads = (re.search(r"^request (\w+) key (\d+)", path.read_text(), re.M)
             for path in (ROOT / "schema").glob("*/*_request.schema"))
    names = {int(head[2]): head[1] for head in heads if head}
    return {names[key] for key in keys}


def abort_transaction(raw, topics):
    raw.call("WriteTxnMarkers", 1, producer_id=7, topics=[{"name": name} for name in topics])


def change_topics(cluster):
    """Like the next ones, yields the API and the detail of each entry that it has caused."""
    cluster.run("topic", "create", "a", "-p", 1, "--replication-factor", 1)
    yield "CreateTopics", "created topic a with 1 partition"
    cluster.run("config", "set", "topic", "a", "retention.ms=9000000")
    yield "IncrementalAlterConfigs", "topic a: retention.ms=9000000"
    with Client(cluster[1].bootstrap) as raw:
        raw.alter_configs(2, "a", {"flush.ms": "5"})
        yield "AlterConfigs", "topic a: flush.ms=5, retention.ms removed"
        cluster.run("produce", "a", text="1\n2\n")
        abort_transaction(raw, ["a"])
        yield "WriteTxnMarkers", "abort the transaction of producer 7 in topic a"
        here = next(path for path in cluster[1].folders if (path / "a-0").exists())
        (other,) = set(cluster[1].folders) - {here}
        raw.call("AlterReplicaLogDirs", 1, path=str(other), name="a")
        yield "AlterReplicaLogDirs", f"began to move a-0 to {other}"
        cluster.wait("it has moved", (other / "a-0").exists)
    cluster.run("topic", "trim", "a", "--partition", 0, "--before", 1, "--execute")
    yield "DeleteRecords", "deleted the records of a-0 below offset 1"
    cluster.run("topic", "fork", "a", "b")
    yield "StageFork", "began to fork topic a as b"
    cluster.run("config", "set", "topic", "b", "cleanup.policy=compact")
    cluster.run("topic", "erase", "b", "erased-key", "--if-exists", "--execute")
    yield "CompactLogs", "began to erase keys from topic b"
    cluster.run("topic", "alter", "b", "--partitions", 2)
    yield "CreatePartitions", "gave topic b more partitions"
    cluster.run("topic", "delete", "b")
    yield "DeleteTopics", "deleted topic b"


def change_groups(cluster):
    for group in ("g", "h"):
        cluster.run("group", "reset", group, "-t", "a", "--to", "beginning", "--execute")
    yield "OffsetCommit", "set the offsets of group g: a-0=1"
    cluster.run("group", "delete", "g", "--topic", "a")
    yield "OffsetDelete", "deleted what group g had committed for 1 partition of a"
    cluster.run("group", "delete", "h")
    yield "DeleteGroups", "deleted group h"
    with Client(cluster[1].bootstrap) as raw:
        member = {"group_id": "j", "member_id": "", "group_instance_id": "pod-1"}
        cluster.wait("it has joined", lambda: not raw.error(
            "JoinGroup", 5, **member, session_timeout_ms=60_000, rebalance_timeout_ms=60_000))
        raw.call("LeaveGroup", 3, **member)
        yield "LeaveGroup", "removed member pod-1 from group j"
        cluster.wait("they are set", lambda: not raw.error(
            "AlterShareGroupOffsets", 0, group_id="q", topic_name="a", start_offset=1))
        yield "AlterShareGroupOffsets", "set the offsets of share group q: a-0=1"
        raw.call("DeleteShareGroupOffsets", 0, group_id="q", topic_name="a")
        yield "DeleteShareGroupOffsets", "deleted the offsets of share group q in topic a"


def change_access(cluster):
    cluster.run("acl", "allow", "bob", "read", "topic:x")
    yield "CreateAcls", "added the ACL: allow User:bob read on topic:x"
    cluster.run("acl", "remove", "bob", "read", "topic:x")
    yield "DeleteAcls", "removed the ACL: allow User:bob read on topic:x"
    cluster.run("user", "set", "bob", text="of-bob\n")
    yield "AlterUserScramCredentials", "password of user bob"
    cluster.run("quota", "set", "--user", "bob", "produce=10MB")
    yield "AlterClientQuotas", "changed the quotas of user bob"
    with Client(cluster.users, "ann", "of-ann") as raw:
        token, hmac = raw.create_token()
        yield "CreateDelegationToken", f"created the delegation token {token} of User:ann"
        raw.call("RenewDelegationToken", 1, hmac=hmac, renew_period_ms=3_600_000)
        yield "RenewDelegationToken", f"changed the expiry of the delegation token {token}"
        raw.call("ExpireDelegationToken", 1, hmac=hmac, expiry_time_period_ms=-1)
        yield "ExpireDelegationToken", f"removed the delegation token {token}"


def change_schemas(cluster):
    (cluster.folder / "a.avsc").write_text('"long"')
    cluster.run("schema", "add", "a-value", cluster.folder / "a.avsc")
    yield "ChangeSchemas", "registered version 1 of subject a-value with id 1"


def change_nodes(cluster):
    cluster.run("cluster", "features", "upgrade", "moldau.version=9")
    yield "UpdateFeatures", "set feature moldau.version to level 9"
    second = cluster.add_node()
    second.format("--no-initial-controllers")
    cluster.start(second)
    cluster.run("quorum", "add", 2)
    yield "AddRaftVoter", "added voter 2"
    cluster.run("quorum", "remove", 2)
    yield "RemoveRaftVoter", "removed voter 2"
    with Client(cluster[1].bootstrap) as raw:
        def reassign(*brokers):
            raw.call("AlterPartitionReassignments", 0, name="a", replicas=brokers)
            cluster.wait("it has moved", lambda: all(
                sorted(cluster.partitions("a")[0][part]) == sorted(brokers)
                for part in ("replicas", "isr")))

        reassign(2, 1)
        yield "AlterPartitionReassignments", "reassigned a-0 to brokers 2,1"
        raw.call("ElectLeaders", 0, topic="a")
        yield "ElectLeaders", "had a preferred election of the leader of a-0"
        reassign(1)
        second.stop()
        raw.call("UnregisterBroker", 0, broker_id=2)
        yield "UnregisterBroker", "unregistered broker 2"
    cluster.run("quorum", "unregister", 2)
    yield "UnregisterController", "unregistered controller 2"


def change_links(cluster):
    with Region(cluster.folder, "south") as south:
        south.run("link", "create", "in", "--source", cluster[1].bootstrap, "--topics", "none",
                  "--copy", "users")
        wait_for_entry(cluster, f" to link in of cluster {south.id}")
        yield "ExportUsers", "exported the SCRAM credentials of"
    with Region(cluster.folder, "east", settings=AUDITED) as east:
        east.run("link", "create", "in", "--source", cluster[1].bootstrap, "--topics", "a")
        east.wait_for_state("in", "a", "mirroring")
        yield "VisitSource", f"began to mirror topic a by link in of cluster {east.id}"
        wait_for_entry(east, "created topic a with 1 partition", request="ChangeLinks")
        east.run("link", "delete", "in")
        east.run("link", "create", "in", "--source", cluster[1].bootstrap, "--topics", "a")
        cluster.wait("the second start is told", lambda: len(
            wait_for_entry(cluster, "began to mirror topic a")) >= 2)
        east.run("link", "switchover", "in")
        wait_for_entry(east, "began a switchover of link in for topic a", request="ManageLink")
        yield "VisitSource", f"fenced topic a for a switchover to link in of cluster {east.id}"
        yield "ChangeLinks", "moldau.link.state=fenced"
        cluster.run("link", "forget", east.id)
        yield "ManageLink", f"forgot the copies in cluster {east.id} for topic a"


def change_tier(cluster):
    """On a cluster of its own, because the tier raises moldau.version."""
    settings = AUDITED | {"remote.log.storage.system.enable": "true",
                          "moldau.tier.url": f"file://{cluster.folder}/store"}
    with Cluster(cluster.folder / "tiered", 1, settings) as tiered:
        tiered.run("tier", "sync")
        wait_for_entry(tiered, "began a sync of the tier", request="ManageTier")
    return {"ManageTier"}


def test_every_route_is_accounted_for(folder):
    settings = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users": "User:ANONYMOUS", "moldau.console.write": "true"}
    with Cluster(folder, 1, AUDITED | settings) as cluster:
        change_by_console(cluster)


def change_by_console(cluster):
    described = json.loads(cluster[1].get("/v1/openapi.json")[1])["paths"]
    routes = {f"{method.upper()} {path}" for path, methods in described.items()
              for method in methods if method != "get"}
    declared = ROUTES.keys() | ROUTES_WITHOUT_CHANGE
    expect(routes == declared, f"declare whether these routes are audited: {routes ^ declared}")
    for route, (path, body, _) in ROUTES.items():
        request = urllib.request.Request(
            f"http://127.0.0.1:{cluster[1].http}{path}", body and json.dumps(body).encode(),
            {"Content-Type": "application/json"}, method=route.split()[0])
        urllib.request.urlopen(request, timeout=WAIT_SECONDS_MAX).close()
        if route == "POST /v1/topics":
            cluster.run("produce", "web", text="a record to fork\n")
    for _, _, detail in ROUTES.values():
        wait_for_entry(cluster, detail, client="moldau-console")


def test_every_api_is_accounted_for(folder):
    settings = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true", "super.users": "User:ANONYMOUS",
        "delegation.token.secret.key": "of-tokens",
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config": f'{PLAIN} required user_ann="of-ann";'}
    cluster = Cluster(folder, 1, settings, dynamic=True)
    node, cluster.users = cluster[1], f"127.0.0.1:{free_ports(1)[0]}"
    node.folders = [node.data / "one", node.data / "two"]
    node.settings["log.dirs"] = ",".join(map(str, node.folders))
    node.settings["moldau.registry.listener"] = f"127.0.0.1:{free_ports(1)[0]}"
    node.settings["listeners"] += f",USERS://{cluster.users}"
    with cluster:
        caused = [entry for part in (change_topics, change_groups, change_access, change_nodes,
                                     change_links, change_schemas) for entry in part(cluster)]
        for api, detail in caused:
            wait_for_entry(cluster, detail, request=api)
        declared = {api for api, _ in caused} | set(" ".join(NO_ADMIN_CHANGE.values()).split())
        declared |= change_tier(cluster)
        served = names_of_apis(node)
        expect(served == declared, f"declare whether these APIs are audited: {served ^ declared}")


def test_entries_name_every_resource_and_a_steady_consumer_leaves_one(folder):
    with (Cluster(folder, 1, AUDITED | {"moldau.audit.rate": 1}) as cluster,
          Client(cluster[1].bootstrap) as raw):
        names = [f"topic-{number}" for number in range(1000)]
        raw.create_topics(names)
        # Two such names are more than one entry holds.
        user, client = "u" * 32_700 + "-end", "ü" * 16_300 + "-end"
        cluster.run("quota", "set", "--user", user, "--client", client, "produce=1MB",
                    "consume=1MB", "request=9")
        cluster.run("group", "reset", "g", "-t", "topic-0", "--to", "end", "--execute")
        for offset in range(20):
            cluster.wait("it has committed", lambda at=offset: not raw.commit("g", "topic-0", at))
        cluster.run("topic", "create", "last")
        wait_for_entry(cluster, "created topic last")
        entries = trail(cluster)
        details = "".join(entry["detail"] for entry in entries)
        missing = [name for name in names if f"created topic {name} with" not in details]
        expect(not missing, f"no entry names {missing[:5]}")
        expect(user in details and client in details, "a long name is cut")
        commits = [entry["client"] for entry in entries if entry["event"] == "offsets-set"]
        expect(commits == ["moldau-cli", raw.client_id], commits)


def test_a_merge_leaves_its_start_and_not_its_checkpoints(folder):
    with (Region(folder, "east", settings=AUDITED) as east,
          Region(folder, "west", settings=AUDITED) as west):
        for region in (east, west):
            region.create_topic("t", 1, "--config", "cleanup.policy=compact")
        merge_all([east, west], "t")
        wait_until_merged([east, west], "t")
        wait_for_entry(east, f"began to merge topic t by link east of cluster {west.id}")
        east.run("topic", "create", "before")
        metadata = east[1].data / "__cluster_metadata-0"

        def checkpoints():
            west.write("t", ["key:value"], "-K", ":")
            return sum(path.read_bytes().count(b"moldau.link.peer.")
                       for path in metadata.glob("*.log"))

        first = checkpoints()
        east.wait("it has stored a checkpoint", lambda: checkpoints() > first)
        east.run("topic", "create", "after")
        wait_for_entry(east, "created topic after")
        details = [entry["detail"] for entry in trail(east)]
        expect("created topic before" in details[-2], details)


def test_no_setting_stops_the_trail(folder):
    with Cluster(folder, 1, AUDITED) as cluster:
        cluster.wait("the topic is there", lambda: trail(cluster))
        keys = [each["key"]
                for each in cluster.query("config", "describe", "topic", TOPIC, "--all")]
        keys += ["moldau.schema.key", "moldau.schema.value"]  # listed only when they are set
        refused = set()
        with Client(cluster[1].bootstrap) as raw:
            # Of the values that a key takes, the last one stays.
            for key in keys:
                for value in ("true", "compact", "zstd", "LogAppendTime", "mirror", "2147483647",
                              "full", "1048576", "4", "1", "0"):
                    response = raw.call("IncrementalAlterConfigs", 0, resource_type=2,
                                        resource_name=TOPIC, name=key, value=value)
                    if "could stop or erase the audit trail" in str(response):
                        refused.add(key)
        expect({"cleanup.policy", "max.message.bytes", "retention.ms", "retention.bytes",
                "message.timestamp.before.max.ms", "moldau.schema.value"} <= refused, refused)
        cluster.run("topic", "create", "first")
        wait_for_entry(cluster, "created topic first")

        cluster.run("config", "unset", "topic", TOPIC, "cleanup.policy", "max.message.bytes",
                    "retention.ms", "retention.bytes")
        cluster.run("config", "set", "broker", "all", "log.cleanup.policy=compact",
                    "message.max.bytes=1", "log.message.timestamp.before.max.ms=0",
                    "log.retention.ms=1", "log.retention.bytes=1", "min.insync.replicas=9")
        said = cluster.run("topic", "delete", TOPIC, status=1).stderr
        expect("cannot be deleted while it is on" in said, said)
        cluster.run("topic", "trim", TOPIC, "--partition", 0, "--before", 1, "--execute", status=1)
        cluster[1].stop()
        cluster[1].settings["log.retention.check.interval.ms"] = 10
        cluster[1].settings["log.initial.task.delay.ms"] = 0
        cluster.start()
        cluster.run("topic", "create", "second")
        for detail in ("created topic second", "created topic first", "message.max.bytes=1"):
            wait_for_entry(cluster, detail)


def test_an_overflow_leaves_a_counted_gap(folder):
    """The topic needs a second broker, which comes when the queue has been full for a while."""
    file = folder / "trail.jsonl"
    small = {"offsets.topic.replication.factor": 2, "moldau.memory.bytes": 256 << 20}
    with Cluster(folder, 1, AUDITED | small, start=False) as cluster:
        cluster[1].settings["moldau.audit.file"] = file
        cluster.format()
        cluster.start()
        sent = 0
        with Client(cluster[1].bootstrap) as raw:
            while cluster[1].metric('moldau_audit_dropped_total{kind="change"}') < 100:
                abort_transaction(raw, ["t" * 30_000] * 50)
                sent += 50
                cluster.wait("the file has them", lambda n=sent: accounted(file.read_text()) == n)
        second = cluster.add_node("broker")
        second.format()
        cluster.start(second)
        # The creation of the topic is one more.
        cluster.wait(f"entries and gaps make {sent + 1}", lambda: sent + 1 == accounted(
            cluster.run("consume", TOPIC, "--from", "beginning", "--exit").stdout))


def test_a_start_marks_where_a_killed_node_may_have_lost_entries(folder):
    file = folder / "trail.jsonl"
    with Cluster(folder, 1, {"moldau.audit.file": file}) as cluster:
        cluster.create_topic("before")
        cluster.wait("the file has it", lambda: "topic before" in file.read_text())
        wait_for_entry(cluster, "created topic before")
        cluster[1].kill()
        cluster.start()
        cluster.create_topic("after")
        wait_for_entry(cluster, "created topic after")
        in_topic = trail(cluster)
        cluster[1].stop()
        for entries in (in_topic, map(json.loads, file.read_text().splitlines())):
            events = [entry["event"] for entry in entries if TOPIC not in entry["detail"]]
            expect(events == ["started", "change", "started", "change"], events)


def accounted(lines):
    return lines.count('"event":"change"') + sum(map(int, re.findall(r'"count":(\d+)', lines)))


def test_a_change_that_outlasts_its_timeout_leaves_an_entry(folder):
    with Cluster(folder, 2, AUDITED | {"controller.quorum.fetch.timeout.ms": 8000}) as cluster:
        cluster.wait("the topic is there", lambda: trail(cluster))
        leader = cluster.active_controller()
        (follower,) = set(cluster) - {leader}
        follower.pause()
        with Client(leader.controller) as raw:
            raw.create_topics(["late"], timeout_ms=300)
        follower.resume()
        wait_for_entry(cluster, "topic late with 1 partition (its commit was not confirmed)")
