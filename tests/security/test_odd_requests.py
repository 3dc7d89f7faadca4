"""Requests that few clients send, with the responses that Apache Kafka gives."""

import struct

from tests.lib.harness import Cluster, expect, guards
from tests.security.raw import Connection, array, blob, text

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
NOT_LEADER, DEBUGGING = 6, -2


def of_partition(topic, fields=b""):
    return array([text(topic) + array([bytes(4) + fields])])


def short_at(response, place):
    return struct.unpack_from(">h", response, place)[0]


def fetch(raw, topic="t", replica=-1, epoch=-1, rack=""):
    """The partition's error, and the whole response."""
    response = raw.ask(1, 11, struct.pack(">iiiibii", replica, 0, 0, 1 << 20, 0, 0, -1)
                       + of_partition(topic, struct.pack(">iqqi", epoch, 0, -1, 1 << 20))
                       + array([]) + text(rack))
    return short_at(response, 24 + len(topic)), response


def test_a_follower_serves_those_who_have_chosen_it(folder):
    with Cluster(folder, ["broker,controller", "broker"]) as cluster:
        cluster.create_topic("t", 1)
        cluster.run("produce", "t", text="the-record\n")
        leader = cluster.leader("t")
        follower, epoch = cluster[3 - leader.id], cluster.partitions("t")[0]["leader_epoch"]
        with Connection(follower.bootstrap) as raw:
            cluster.wait("it serves a tool", lambda: b"the-record" in fetch(raw, "t", DEBUGGING)[1])
            expect(b"the-record" in fetch(raw, epoch=epoch, rack="b")[1], "it refuses who was sent")
            for strayed in ({}, {"epoch": epoch}, {"rack": "b"}):
                expect(fetch(raw, **strayed)[0] == NOT_LEADER, f"it serves {strayed}")
            ends = [raw.ask(2, 1, struct.pack(">i", replica) + of_partition("t", b"\xff" * 8))
                    for replica in (-1, DEBUGGING)]
            expect(short_at(ends[0], 15) == NOT_LEADER and ends[1][-1] == 1, f"{ends}")
            producers = raw.ask(61, 0, b"\0\2\2t\2\0\0\0\0\0\0")
            expect(short_at(producers, 13) == 0, f"{producers}")
        cluster[2].stop()
        cluster.wait_until_out_of_isr(cluster[2], "t")
        with Connection(cluster[1].bootstrap) as raw:
            only_first = array([struct.pack(">i", 1)])
            not_available = struct.pack(">hii", 9, 0, 1) + only_first + only_first
            response = raw.ask(3, 0, array([text("t")]))
            expect(response.endswith(not_available), f"Metadata 0: {response}")


def test_a_replica_is_made_in_the_directory_that_was_asked_for(folder):
    first, wanted = folder / "first", folder / "wanted"
    with Cluster(folder, 1, {"log.dirs": f"{first},{wanted}"}) as cluster:
        with Connection(cluster[1].bootstrap) as raw:
            partitions = array(struct.pack(">i", number) for number in range(8))
            raw.ask(34, 1, array([text(str(wanted)) + array([text("t") + partitions])]))
        cluster.create_topic("t", 8)
        for number in range(8):
            cluster.run("produce", "t", "--partition", number, text="v\n")
        expect(len(list(wanted.glob("t-*"))) == 8, f"{list(first.glob('t-*'))}")


def test_the_largest_timestamp_is_of_a_record_that_is_left(folder):
    with Cluster(folder, 1) as cluster, Connection(cluster[1].bootstrap) as raw:
        cluster.create_topic("t", 1, "--config", "retention.ms=-1")
        for time in (9000, 2000, 3000, 1000):
            cluster.run("produce", "t", "--timestamp", f"@{time}", text="v\n")
        raw.ask(21, 1, of_partition("t", struct.pack(">q", 1)) + struct.pack(">i", 60_000))
        response = raw.ask(2, 7, b"\0" + struct.pack(">i", -1) + b"\0\2\2t\2"
                           + struct.pack(">iiq", 0, -1, -3) + bytes(3))
        expect(struct.unpack_from(">hqq", response, 13) == (0, 3000, 2), f"{response}")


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
        for key, version, body in ((18, 0, b""), (17, 1, text("PLAIN"))):
            with Connection(cluster[1].bootstrap) as raw:
                raw.ask(17, 1, text("PLAIN"))
                expect(raw.ask(key, version, body)[:2] == b"\0\x22", "no ILLEGAL_SASL_STATE")
                expect(not raw.stream.read(1), "the connection stays open")
        with Connection(cluster[1].bootstrap, login=("ann", "a")) as raw:
            produced = raw.ask(0, 3, struct.pack(">hhi", -1, 1, 1000) + of_partition("", blob(b"")))
            errors = short_at(produced, 14), fetch(raw, "")[0]
            expect(errors == (29, 29), f"a topic without a name: {errors}")
