"""Three nodes of Apache Kafka become Moldau one by one, and Kafka again, as from-kafka.md says."""

import base64
import json
import os
import ssl
import urllib.error
import urllib.request
from unittest import mock

from tests.lib.harness import WAIT_SECONDS_MAX, CommandError, expect, guards, thorough
from tests.lib.kdc import Kdc
from tests.replace.mixed import PASSWORD, KerberosCluster, Load, SecuredCluster

TOPICS = {"plain": 3, "txn": 3, "held": 1, "counts": 1}
ELECTIONS_MAX = 5


def wait_until_ready(cluster):
    """Until `check --replace` has no objection. Gives the nodes that are left, in their order."""
    def verdict():
        done = cluster.run("check", "--replace", "--json", "--timeout", 10, status=None)
        if done.returncode != 0:
            raise CommandError(done.stdout + done.stderr)
        return json.loads(done.stdout)

    order = cluster.wait("nothing stands in the way", verdict)["order"]
    runs = {step["node"]: "moldau" if step["done"] else "kafka" for step in order}
    expect(runs == {node.id: node.runs for node in cluster}, f"{order}")
    return [cluster[step["node"]] for step in order if not step["done"]]


def replace(cluster, load, node, program):
    node.stop()
    node.runs = program
    cluster.start(node)
    wait_until_ready(cluster)
    load.ask("elect")
    cluster.wait(f"node {node.id} leads a partition",
                 lambda: node.id in {each["leader"] for each in cluster.partitions("plain")})
    load.ask("step")


def make_active_controller(cluster, ours):
    """Only ours can win: the leader hangs, and the log of the third voter is shorter."""
    def lag_of(node):
        voters = cluster.query("quorum", via=ours)["nodes"]
        return max(each["lag"] for each in voters if each["node"] == node.id)

    def leads():
        return "leads the metadata quorum" in ours.said()[known:]

    for _ in range(ELECTIONS_MAX):
        leader = cluster.active_controller()
        if leader is ours:
            return
        known = len(ours.said())
        third = next(node for node in cluster if node not in (ours, leader))
        third.pause()
        cluster.wait("the third voter is behind", lambda third=third: lag_of(third) >= 3)
        leader.pause()
        third.resume()
        cluster.wait("another one leads", lambda leader=leader: leads() or
                     cluster.query("quorum", via=ours)["leader"] != leader.id)
        leader.resume()
        wait_until_ready(cluster)
    expect(cluster.active_controller() is ours, "Moldau wins no election")


def post(cluster, node, user, partition):
    """The status and text of a record that is sent over HTTP."""
    login = base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()
    request = urllib.request.Request(
        f"https://127.0.0.1:{node.http}/v1/topics/posted/records?partition={partition}",
        user.encode(), {"Authorization": f"Basic {login}", "Content-Type": "text/plain"})
    trust = ssl.create_default_context(cafile=cluster.authority.pem)
    trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
    try:
        with urllib.request.urlopen(request, timeout=WAIT_SECONDS_MAX, context=trust) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def use_moldau_as_controller(cluster, ours):
    kafka = next(node for node in cluster if node is not ours)
    cluster.run("topic", "create", "posted", "--partitions", 3, via=kafka)
    cluster.wait_for_full_isr("posted")
    said = cluster.run("config", "set", "topic", "posted", "moldau.residency=eu", status=1).stderr
    expect("needs moldau.version 9" in said and "runs Apache Kafka" in said, said)
    # Kafka would take the record for one of the node, which may do anything.
    partition = [each["leader"] for each in cluster.partitions("posted")].index(kafka.id)
    refused = post(cluster, ours, "app", partition)
    expect(refused[0] == 503 and "only for super users" in ours.said(), f"{refused}")
    expect(post(cluster, ours, "admin", partition)[0] == 200, "a super user cannot post")
    read = cluster.run("consume", "posted", "--from", "beginning", "--exit").stdout
    expect(read == "admin\n", read)


def levels(cluster):
    return {each["feature"]: each["finalized"] for each in cluster.query("cluster", "features")
            if each["finalized"] > 0}


def there_and_back(cluster, groups, has_passwords=True):
    with cluster:
        cluster.format()
        cluster.start()
        for topic, partitions in TOPICS.items():
            cluster.create_topic(topic, partitions)
        cluster.run("acl", "allow", "app", "all", "topic:*", "group:*", "transactional-id:*",
                    "cluster")
        if "share" in groups:
            cluster.run("config", "set", "group", "share", "share.auto.offset.reset=earliest")
        before = levels(cluster)
        with Load(cluster, *groups) as load:
            load.ask("step")
            first = wait_until_ready(cluster)[0]
            replace(cluster, load, first, "moldau")
            make_active_controller(cluster, first)
            if has_passwords:
                use_moldau_as_controller(cluster, first)
            load.ask("elect")
            load.ask("step")
            while left := wait_until_ready(cluster):
                replace(cluster, load, left[0], "moldau")
            expect(levels(cluster) == before, f"{before} have become {levels(cluster)}")
            active = cluster.active_controller()
            for node in sorted(cluster, key=lambda node: node is active):
                replace(cluster, load, node, "kafka")


@guards("replace-kafka")
def test_kafka_4_4(folder):
    there_and_back(SecuredCluster(folder, "4.4.0", True),
                   ["classic", "consumer", "share", "streams"])


@thorough
def test_kerberos(folder):
    with (Kdc(folder) as kdc,
          mock.patch.dict(os.environ, kdc.environment, JDK_JAVA_OPTIONS=kdc.java_option)):
        there_and_back(KerberosCluster(folder, "4.4.0", kdc), ["classic", "streams"],
                       has_passwords=False)


@thorough
def test_kafka_4_0(folder):
    """It has no share or streams groups."""
    there_and_back(SecuredCluster(folder, "4.0.2", False),
                   ["classic", "consumer", "classic-streams"])
