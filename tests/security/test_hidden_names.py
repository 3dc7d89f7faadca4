"""What /metrics and /readyz leave out, for ACLs or for a cap, and that the alerts still fire."""

import json
import re
import urllib.request

from tests.lib.batches import batch
from tests.lib.client import Client
from tests.lib.harness import Cluster, expect, guards
from tests.lib.ports import free_ports
from tests.security.alerts import expect_alerts, scrape

TOKEN = "0123456789abcdef"
HOUR_MS = 3_600_000
NAMES = ("secret-topic", "secret-group", "secret-link")


def page_for(node, token, path="/metrics?names=both"):
    request = urllib.request.Request(f"http://127.0.0.1:{node.http}{path}",
                                     headers={"Authorization": f"Bearer {token}"} if token else {})
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.read().decode()


def commit(cluster, client, group, topic, partition, offset):
    cluster.wait(f"{group} commits", lambda: not client.error(
        "OffsetCommit", 5, group_id=group, member_id="", name=topic, partition_index=partition,
        committed_offset=offset, committed_metadata=""))


def plant_names(cluster):
    """A group is an hour behind, and a link has a credential."""
    cluster.create_topic("secret-topic", 2)
    with Client(cluster[1].bootstrap) as client:
        expect(not client.produce("secret-topic", batch(b"old", age=HOUR_MS), (0, 1)), "produce")
        cluster.wait("a coordinator", lambda: not client.find_coordinator("secret-group"))
        for partition in 0, 1:
            commit(cluster, client, "secret-group", "secret-topic", partition, 0)
    (cluster.folder / "token").write_text(TOKEN)
    cluster.run("link", "create", "secret-link", "--source", f"127.0.0.1:{free_ports(1)[0]}",
                "--topics", "none", "--source-sasl-token-file", cluster.folder / "token")


@guards("access")
def test_a_stranger_gets_the_alerts_and_no_names(folder):
    cluster = Cluster(folder, 1, {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS", "moldau.http.metrics.token": TOKEN,
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.scram-sha-512.sasl.jaas.config":
            "org.apache.kafka.common.security.scram.ScramLoginModule required;"})
    node = cluster[1]
    node.settings["listeners"] += f",USERS://127.0.0.1:{free_ports(1)[0]}"
    with cluster:
        plant_names(cluster)
        cluster.wait("the token gets all names",
                     lambda: all(name in page_for(node, TOKEN) for name in NAMES))
        for token in None, TOKEN[::-1]:
            page = page_for(node, token)
            shown = page + page_for(node, token, "/readyz")
            expect("secret-" not in shown, re.findall(".*secret-.*", shown))
            series = re.findall(r"^(\w.*) \S+$", page, re.M)
            expect(len(series) == len(set(series)), "a series comes twice")
        nameless = scrape(node)
        expect(nameless["moldau_group_lag_records"] == 2, "the lags are not added up")
        expect_alerts(folder, [nameless], ["MoldauGroupLag"], 'alertname="MoldauGroupLag"')

        asked = "metrics", "group_lag_seconds", "--json", "--http", f"127.0.0.1:{node.http}"
        hidden = cluster.run(*asked)
        expect([each["labels"] for each in json.loads(hidden.stdout)] == [""], hidden.stdout)
        expect("may not describe" in hidden.stderr, hidden.stderr)
        named = cluster.run(*asked, "--sasl-token-file", folder / "token")
        expect("secret-group" in named.stdout and not named.stderr, named)
    node.settings["moldau.http.metrics.token"] = TOKEN[:-1]
    node.launch()
    expect(node.process.wait(60) == 2 and "can be guessed" in node.log.read_text(), "a short token")


def test_busy_groups_do_not_hide_the_age_of_a_late_one(folder):
    """Each age costs a fetch from the other broker, and one scrape makes only some."""
    settings = {"offsets.topic.num.partitions": 1, "moldau.cores": 1}
    with Cluster(folder, ["broker,controller", "broker"], settings) as cluster:
        cluster.create_topic("t", 2)
        with Client(cluster[1].bootstrap) as client:
            cluster.wait("a coordinator", lambda: not client.find_coordinator("late"))
        coordinator = cluster.leader("__consumer_offsets")
        partition = next(each for each in (0, 1) if cluster.leader("t", each) is not coordinator)
        with Client(cluster.leader("t", partition).bootstrap) as client:
            for age in HOUR_MS, 0:
                expect(not client.produce("t", batch(b"x", age=age), (partition,)), "produce")
        with Client(coordinator.bootstrap) as client:
            for number in range(100):
                commit(cluster, client, f"busy-{number}", "t", partition, 1)
            commit(cluster, client, "late", "t", partition, 0)
        series = f'moldau_group_lag_seconds{{group="late",topic="t",partition="{partition}"}}'
        expect(scrape(coordinator).get(series, 0) >= 3600, "the late group has no age")
