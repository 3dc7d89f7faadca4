"""Holds, a minimum and a lock against Kafka's tools, a topic operator, retention and compaction."""

import concurrent.futures
import json
import time

from tests.cluster.share_wire import FAST, REJECT, Member, Queue, port_of
from tests.lib.batches import batch
from tests.lib.client import Client
from tests.lib.harness import Cluster, expect
from tests.lib.messages import ask
from tests.lib.ports import free_ports

HOLDS, MINIMUM, LOCK = (f"moldau.retention.{key}" for key in ("holds", "min.ms", "lock"))
EAGER = {"log.retention.check.interval.ms": 100, "log.cleaner.backoff.ms": 100}
TABLE = ("cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "max.compaction.lag.ms=100")
STAMPED = "message.timestamp.type=LogAppendTime"
VALUES = ["1", "2", "3"]
DAY_MS = 86_400_000
TOPIC_RESOURCE, CLUSTER_AUTHORIZATION_FAILED, POLICY_VIOLATION = 2, 31, 44
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"


def create(cluster, topic, *settings):
    cluster.create_topic(topic, 1, *(word for one in settings for word in ("--config", one)))


def write(cluster, topic, *options):
    cluster.run("produce", topic, "-K", ":", *options, text="".join(f"k:{v}\n" for v in VALUES))


def values(cluster, topic):
    return cluster.run("consume", topic, "--from", "beginning", "--exit").stdout.splitlines()


def retention(cluster, topic, via=None):
    return cluster.query("topic", "describe", topic, via=via)[0]["retention"]


def refuses(cluster, saying, *command, status=1):
    said = cluster.run(*command, status=status).stderr
    expect(saying in said, f"{command} said: {said}")


def wait_for_clean_up(cluster, name):
    """Until retention and the cleaner have worked on topics that were written last."""
    create(cluster, f"{name}-log", "retention.ms=1")
    create(cluster, f"{name}-table", *TABLE)
    for topic, rest in ((f"{name}-log", []), (f"{name}-table", VALUES[-1:])):
        write(cluster, topic)
        cluster.wait(f"{topic} has shrunk", lambda t=topic, r=rest: values(cluster, t) == r)


def replace_settings(raw, topic, settings):
    """The error code of the older AlterConfigs."""
    return raw.alter_configs(TOPIC_RESOURCE, topic, settings)


def test_a_hold_outlasts_settings_a_move_and_a_new_leader(folder):
    with Cluster(folder, settings=EAGER) as cluster:
        shrinking = {"by-age": ["retention.ms=1"], "by-size": ["retention.bytes=0"], "table": TABLE}
        for topic, settings in shrinking.items():
            cluster.create_topic(topic, 1, "--replication-factor", 2)
            write(cluster, topic)
            cluster.run("topic", "hold", topic, "case-1")
            held = retention(cluster, topic, via=cluster.leader(topic))
            expect(held == {"holds": ["case-1"], "min_ms": -1, "locked": False, "lock_ends": None},
                   held)
            cluster.run("config", "set", "topic", topic, *settings)
        cluster.run("topic", "hold", "by-age", "case-2")
        cluster.run("topic", "hold", "by-age", "case-1", "--release")
        cluster.run("topic", "alter", *shrinking, "--replication-factor", 3)
        cluster.leader("by-age").stop()
        cluster.start()
        for topic in shrinking:
            cluster.run("topic", "fork", topic, f"{topic}-fork")
        wait_for_clean_up(cluster, "free")
        for topic in shrinking:
            expect(values(cluster, topic) == VALUES, f"{topic} has lost records")
            expect(values(cluster, f"{topic}-fork") == VALUES, f"{topic}-fork has lost some")

        refuses(cluster, "has no hold case-1", "topic", "hold", "by-age", "case-1", "--release")
        for topic, hold, rest in (("by-age", "case-2", []), ("by-size", "case-1", []),
                                  ("table", "case-1", VALUES[-1:])):
            said = cluster.run("topic", "hold", topic, hold, "--release").stdout
            expect("count again" in said, said)
            cluster.wait("the setting is gone", lambda t=topic: HOLDS not in cluster.query(
                "topic", "describe", t)[0]["configs"])
            cluster.wait(f"{topic} shrinks", lambda t=topic, r=rest: values(cluster, t) == r)
        cluster.run("topic", "delete", *shrinking)


def test_a_leader_that_has_missed_the_hold_removes_nothing(folder):
    """Only that leader looks at retention, so no other can expire a record before the hold."""
    kept_seconds = 10
    never = {"log.retention.check.interval.ms": DAY_MS, "log.initial.task.delay.ms": DAY_MS}
    cluster = Cluster(folder, settings=never)
    hung = cluster[1]
    hung.settings |= EAGER | {"log.initial.task.delay.ms": 0}
    with cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        led = {}
        for topic, kept in (("trimmed", -1), ("aged", kept_seconds * 1000)):
            cluster.create_topic(topic, 3, "--config", f"retention.ms={kept}")
            led[topic] = next(index for index in range(3) if cluster.leader(topic, index) is hung)
            write(cluster, topic, "--partition", led[topic])
        hung.pause()
        for topic in led:
            cluster.wait("another leads", lambda t=topic: cluster.leader(t, led[t]) is not hung)
            cluster.run("topic", "hold", topic, "case-1")
        trim = pool.submit(ask, hung, "DeleteRecords", 2, name="trimmed",
                           partition_index=led["trimmed"], offset=-1)
        time.sleep(kept_seconds)
        hung.resume()
        expect(trim.result()["topics"][0]["partitions"][0]["error_code"] != 0, trim.result())
        for topic, index in led.items():
            cluster.wait_for_full_isr(topic)
            first = hung.data / f"{topic}-{index}" / f"{0:020}.log"
            expect(first.exists() and values(cluster, topic) == VALUES, f"{topic} has lost records")


def test_kafkas_tools_and_a_topic_operator_remove_nothing(folder):
    with Cluster(folder, 1, EAGER) as cluster:
        create(cluster, "bets", f"{MINIMUM}=1d", f"{LOCK}=true", STAMPED)
        write(cluster, "bets")
        configs = ("configs", "--alter", "--entity-type", "topics", "--entity-name", "bets")
        cluster.run("topic", "hold", "bets", "case-1")
        before = retention(cluster, "bets")
        # Kafka Streams purges its repartition topics with the same request.
        offsets = folder / "offsets.json"
        offsets.write_text(json.dumps(
            {"version": 1, "partitions": [{"topic": "bets", "partition": 0, "offset": -1}]}))
        for command, saying in ((("delete-records", "--offset-json-file", offsets), "Policy"),
                                (("topics", "--delete", "--topic", "bets"), f"{HOLDS}=case-1"),
                                ((*configs, "--delete-config", HOLDS), "Only SUBTRACT")):
            said = cluster.kafka(*command, status=None)
            expect(saying in said and "PolicyViolation" in said, said)
        with Client(cluster[1].bootstrap) as raw:
            declared = {"retention.ms": "1", "message.timestamp.type": "LogAppendTime"}
            for wrong in ({"retention.ms": "1"}, declared | {HOLDS: "other"},
                          declared | {MINIMUM: "1"}, declared | {LOCK: "false"}):
                expect(replace_settings(raw, "bets", wrong) == POLICY_VIOLATION, wrong)
            expect(replace_settings(raw, "bets", declared) == 0, "the declared settings")
        cluster.run("config", "set", "broker", "all", "log.retention.bytes=0")
        wait_for_clean_up(cluster, "free")
        expect((values(cluster, "bets"), retention(cluster, "bets")) == (VALUES, before), "a loss")


def test_a_lock_only_rises_and_ends_with_notice(folder):
    with Cluster(folder, 1, EAGER) as cluster:
        create(cluster, "ledger", "retention.ms=1")
        lock = ("topic", "lock", "ledger")
        for wrong in ((), ("--for", "1825"), ("--for", "soon"), ("--for", "1d", "--end")):
            cluster.run(*lock, *wrong, status=2)
        cluster.run("topic", "hold", "ledger", "a,b", status=2)
        refuses(cluster, "no lock", *lock, "--end")
        refuses(cluster, "LogAppendTime", *lock, "--for", "2d")
        cluster.run("config", "set", "topic", "ledger", "message.timestamp.before.max.ms=1d")
        cluster.run("config", "set", "topic", "ledger", f"{MINIMUM}=30d")
        refuses(cluster, f"{MINIMUM}=2d", *lock, "--for", "2d", "--execute")
        cluster.run("config", "set", "topic", "ledger", f"{MINIMUM}=2d")
        said = cluster.run("produce", "ledger", "-T", "-1h", text="kept\n").stderr
        expect("delete" not in said, said)
        expect("--execute" in cluster.run(*lock, "--for", "2d").stdout, "the plan")
        expect(not retention(cluster, "ledger")["locked"], "the plan has locked it")
        cluster.run(*lock, "--for", "2d", "--execute")
        refuses(cluster, "can only rise", *lock, "--for", "1d", "--execute")
        refuses(cluster, "cannot be removed", "config", "unset", "topic", "ledger", LOCK)
        refuses(cluster, "cannot end at", "config", "set", "topic", "ledger", f"{LOCK}=1")
        refuses(cluster, "protected", "topic", "trim", "ledger", "--before", "end", "--execute")
        refuses(cluster, "protected", "topic", "trim", "ledger", "--before", "end")
        cluster.run(*lock, "--for", "3d", "--execute")
        words = "each record stays at least 3d; locked without an end"
        for shown in (cluster.run("topic", "describe", "ledger").stdout,
                      cluster.run("check", "--json", status=None).stdout,
                      cluster[1].get("/v1/cluster")[1],
                      cluster[1].get("/v1/topics/ledger/settings")[1]):
            expect(words in shown, shown)
        earliest = time.time() * 1000 + 3 * DAY_MS
        ending = cluster.query(*lock, "--end", "--execute")["retention"]
        expect(ending["locked"] and earliest < ending["lock_ends"] < earliest + DAY_MS, ending)
        expect(cluster.query(*lock, "--end", "--execute")["retention"] == ending, "a later end")

        create(cluster, "brief", f"{MINIMUM}=1", f"{LOCK}=true", STAMPED)
        cluster.wait("it takes an end", lambda: cluster.run(
            "config", "set", "topic", "brief", f"{LOCK}={int(time.time() * 1000) + 1000}"))
        cluster.wait("the lock ends", lambda: not retention(cluster, "brief")["locked"])
        refuses(cluster, "cannot be deleted", "topic", "delete", "brief")
        cluster.run("config", "unset", "topic", "brief", MINIMUM)
        cluster.run("topic", "delete", "brief")


def test_records_beyond_the_minimum_expire(folder):
    with Cluster(folder, 1, EAGER) as cluster:
        create(cluster, "log", f"{MINIMUM}=1d", "retention.ms=1", "segment.ms=1000")
        create(cluster, "zero", f"{MINIMUM}=0", "retention.ms=1")
        create(cluster, "table", f"{MINIMUM}=1d", *TABLE)
        for topic in ("log", "zero", "table"):
            write(cluster, topic, "-T", "-2d")
            write(cluster, topic)
        for topic, rest in (("log", VALUES), ("zero", []), ("table", VALUES[-1:] + VALUES)):
            cluster.wait(f"{topic} shrinks", lambda t=topic, r=rest: values(cluster, t) == r)
        wait_for_clean_up(cluster, "free")
        expect(values(cluster, "log") == VALUES, "young records have expired")
        expect(values(cluster, "table")[-3:] == VALUES, "young records were compacted")
        refuses(cluster, "cannot be deleted", "topic", "delete", "zero")


def test_forks_and_dead_letters_inherit_nothing(folder):
    settings = FAST | {"errors.deadletterqueue.auto.create.topics.enable": "true"}
    with Cluster(folder, 1, settings) as cluster:
        queue = Queue(cluster, "jobs", 1, "errors.deadletterqueue.topic.name=dlq.jobs")
        cluster.run("config", "set", "topic", "jobs", STAMPED, f"{HOLDS}=case-1", f"{MINIMUM}=1d",
                    f"{LOCK}=true")
        queue.append(batch(b"job"))
        ann = Member(queue, port_of(cluster[1]), "ann")
        cluster.wait("the job is delivered", ann.fetch)
        ann.acknowledge([(0, 0, REJECT)], epoch=-1)
        cluster.wait("the letter is written", lambda: queue.start_offset() == 1)
        cluster.run("topic", "fork", "jobs", "copy")
        cluster.run("topic", "delete", "copy", "dlq.jobs")
        expect(values(cluster, "jobs") == ["job"], "the job")


def test_a_change_needs_the_clusters_right_and_is_audited(folder):
    users = f"127.0.0.1:{free_ports(1)[0]}"
    cluster = Cluster(folder, 1, {
        "moldau.audit.enable": "true", "super.users": "User:ANONYMOUS",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config": f'{PLAIN} required user_ann="of-ann";'})
    cluster[1].settings["listeners"] += f",USERS://{users}"
    with cluster, Client(users, "ann", "of-ann") as ann:
        create(cluster, "bets", f"{MINIMUM}=1000")
        cluster.run("acl", "allow", "ann", "all", "topic:*")
        cluster.run("acl", "allow", "ann", "create", "cluster")
        cluster.wait("she may send back what she has read",
                     lambda: replace_settings(ann, "bets", {MINIMUM: "1000", "flush.ms": "5"}) == 0)
        for change in ({MINIMUM: "-1"}, {HOLDS: "hers"}, {LOCK: "true"}):
            expect(replace_settings(ann, "bets", change) == CLUSTER_AUTHORIZATION_FAILED, change)
        said = ann.call("CreateTopics", 2, name="new", num_partitions=1, replication_factor=1,
                        assignments=[], configs=[{"name": HOLDS, "value": "hers"}])
        expect("needs Alter on the cluster" in str(said), said)
        cluster.run("acl", "allow", "ann", "alter", "cluster")
        cluster.wait("she may", lambda: replace_settings(ann, "bets", {HOLDS: "hers"}) == 0)
        cluster.run("topic", "hold", "bets", "hers", "--release")
        cluster.run("topic", "delete", "bets", status=1)
        cluster.run("topic", "trim", "bets", "--before", "end", "--execute", status=1)
        for words in (f"{MINIMUM}=1000", "placed the hold hers on topic bets", "cannot be deleted",
                      "released the hold hers of topic bets", "cannot be trimmed"):
            cluster.wait(f"the trail has '{words}'",
                         lambda w=words: any(w in one for one in values(cluster, "__moldau_audit")))

        cluster.run("consume", "bets", "--group", "g", "--from", "beginning", "--exit")
        refuses(cluster, "only the audit trail", "topic", "hold", "__consumer_offsets", "case-1")
        cluster.run("config", "set", "topic", "__moldau_audit", STAMPED)
        cluster.run("topic", "lock", "__moldau_audit", "--for", "3650d", "--execute")
        cluster[1].stop()
        cluster[1].settings["moldau.audit.enable"] = "false"
        cluster.start()
        refuses(cluster, MINIMUM, "topic", "delete", "__moldau_audit")
