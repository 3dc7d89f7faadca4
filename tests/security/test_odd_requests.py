"""Requests that few clients send, with the responses that Apache Kafka gives."""

from tests.lib.client import Client, fetch_fields, partitions_in
from tests.lib.harness import Cluster, expect, guards
from tests.lib.messages import errors_in

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
NOT_LEADER, DEBUGGING = 6, -2


def fetch(raw, topic="t", replica=-1, epoch=-1, rack=""):
    """The partition's error and records."""
    fields = fetch_fields(topic, [(0, 0)]) | {
        "replica_id": replica, "min_bytes": 0, "current_leader_epoch": epoch, "rack_id": rack}
    (partition,) = partitions_in(raw.call("Fetch", 11, **fields))
    return partition["error_code"], partition["records"] or b""


def list_offset(raw, version, timestamp, replica=-1):
    response = raw.call("ListOffsets", version, replica_id=replica, name="t", timestamp=timestamp)
    return response["topics"][0]["partitions"][0]


def test_a_follower_serves_those_who_have_chosen_it(folder):
    with Cluster(folder, ["broker,controller", "broker"]) as cluster:
        cluster.create_topic("t", 1)
        cluster.run("produce", "t", text="the-record\n")
        leader = cluster.leader("t")
        follower, epoch = cluster[3 - leader.id], cluster.partitions("t")[0]["leader_epoch"]
        with Client(follower.bootstrap) as raw:
            cluster.wait("it serves a tool", lambda: b"the-record" in fetch(raw, "t", DEBUGGING)[1])
            expect(b"the-record" in fetch(raw, epoch=epoch, rack="b")[1], "it refuses who was sent")
            for strayed in ({}, {"epoch": epoch}, {"rack": "b"}):
                expect(fetch(raw, **strayed)[0] == NOT_LEADER, f"it serves {strayed}")
            ends = [list_offset(raw, 1, -1, replica) for replica in (-1, DEBUGGING)]
            expect(ends[0]["error_code"] == NOT_LEADER and ends[1]["offset"] == 1, f"{ends}")
            expect(errors_in(raw.call("DescribeProducers", 0, name="t")) == [0], "no producers")
        cluster[2].stop()
        cluster.wait_until_out_of_isr(cluster[2], "t")
        with Client(cluster[1].bootstrap) as raw:
            found = raw.call("Metadata", 0, name="t")["topics"][0]["partitions"]
            expect(found == [{"error_code": 9, "partition_index": 0, "leader_id": 1,
                              "replica_nodes": [1], "isr_nodes": [1]}], f"Metadata 0: {found}")


def test_a_replica_is_made_in_the_directory_that_was_asked_for(folder):
    first, wanted = folder / "first", folder / "wanted"
    with Cluster(folder, 1, {"log.dirs": f"{first},{wanted}"}) as cluster:
        with Client(cluster[1].bootstrap) as raw:
            raw.call("AlterReplicaLogDirs", 1, path=str(wanted), name="t", partitions=range(8))
        cluster.create_topic("t", 8)
        for number in range(8):
            cluster.run("produce", "t", "--partition", number, text="v\n")
        expect(len(list(wanted.glob("t-*"))) == 8, f"{list(first.glob('t-*'))}")


def test_the_largest_timestamp_is_of_a_record_that_is_left(folder):
    with Cluster(folder, 1) as cluster, Client(cluster[1].bootstrap) as raw:
        cluster.create_topic("t", 1, "--config", "retention.ms=-1")
        for time in (9000, 2000, 3000, 1000):
            cluster.run("produce", "t", "--timestamp", f"@{time}", text="v\n")
        raw.call("DeleteRecords", 1, name="t", offset=1, timeout_ms=60_000)
        found = list_offset(raw, 7, -3)
        expect((found["error_code"], found["timestamp"], found["offset"]) == (0, 3000, 2), found)


@guards("access")
def test_logins_and_rights_come_before_other_errors(folder):
    plain = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    settings = {"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
                "sasl.mechanism.inter.broker.protocol": "PLAIN",
                "listener.name.plaintext.plain.sasl.jaas.config":
                    f'{plain} username="ann" password="a" user_ann="a";',
                "authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}
    with Cluster(folder, 1, settings, start=False) as cluster:
        cluster.format()
        cluster[1].launch()
        cluster.wait("it is ready", cluster[1].is_ready)
        for api, version in (("ApiVersions", 0), ("SaslHandshake", 1)):
            with Client(cluster[1].bootstrap) as raw:
                raw.call("SaslHandshake", 1, mechanism="PLAIN")
                expect(raw.error(api, version, mechanism="PLAIN") == 34, "no ILLEGAL_SASL_STATE")
                expect(not raw.read(1), "the connection stays open")
        with Client(cluster[1].bootstrap, "ann", "a") as raw:
            errors = raw.produce("", b"", acks=1), fetch(raw, "")[0]
            expect(errors == (29, 29), f"a topic without a name: {errors}")
