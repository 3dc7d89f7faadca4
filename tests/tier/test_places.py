"""Where a node puts its store, and what it says about the settings."""

import subprocess

from tests.commands.cluster import LocalCluster
from tests.lib.harness import MOLDAU, Cluster, guards
from tests.lib.polling import wait_for
from tests.tier.stores import SECRET_KEY, Mock, expect, s3_error

TIER_ON = {"remote.log.storage.system.enable": "true"}


def test_malformed_settings_end_the_start(folder):
    for url, words in [("/mnt/history", "three slashes"), ("s3://history", "moldau.tier.s3.region"),
                       (f"file://{folder}/data/tier", "lies in the data directory")]:
        done = subprocess.run([MOLDAU, "start", "--data-dir", folder / "data", "--override",
                               f"moldau.tier.url={url}", "--override", "moldau.http.listener="],
                              capture_output=True, text=True, timeout=60, check=False)
        expect(done.returncode != 0 and words in done.stdout + done.stderr, done)


def test_a_new_tier_needs_its_url(folder):
    (folder / "data-tier").mkdir()
    done = subprocess.run([MOLDAU, "start", "--data-dir", folder / "data",
                           "--override", "remote.log.storage.system.enable=true",
                           "--override", "moldau.http.listener="],
                          capture_output=True, text=True, timeout=60, check=False)
    expect(done.returncode != 0 and "needs moldau.tier.url" in done.stdout + done.stderr, done)


def test_a_directory_bucket_ends_the_start(folder):
    """The node has no credentials, so it cannot send a request to AWS."""
    done = subprocess.run([MOLDAU, "start", "--data-dir", folder / "data",
                           "--override", "moldau.tier.url=s3://b--usw2-az1--x-s3",
                           "--override", "moldau.tier.s3.region=us-west-2",
                           "--override", "moldau.http.listener="],
                          capture_output=True, text=True, timeout=60, check=False)
    expect(done.returncode != 0 and "general purpose bucket" in done.stdout + done.stderr, done)


def test_a_node_without_the_tier_makes_no_directory(folder):
    with Cluster(folder, 1) as cluster:
        cluster.create_topic("orders", 1)
        expect(not list(folder.glob("*/*-tier")), "there is a store")


def test_the_nodes_of_a_local_cluster_share_a_directory(folder):
    cluster = LocalCluster(folder / "local", options=[
        "--override", "remote.log.storage.system.enable=true"])
    try:
        name = cluster.launch()
        wait_for("the marker", (cluster.data / "tier" / name / "marker").exists)
        cluster.press_ctrl_c()
        expect(not list(cluster.data.glob("*/*-tier")), "a node has a store of its own")
    finally:
        cluster.destroy()


def test_a_container_without_a_volume_has_no_store(folder):
    with Cluster(folder, 1, {**TIER_ON, "moldau.image.volumes": "/no-such-volume"}) as cluster:
        cluster.wait("the node says why", lambda: "mount a volume" in cluster[1].log.read_text())
        expect(not list(folder.glob("*/*-tier")), "there is a store")


@guards("access")
def test_keys_from_variables_are_used_and_never_shown(folder):
    with Mock(lambda _: s3_error(403, "SignatureDoesNotMatch")) as s3, Cluster(folder, 1, {
            **TIER_ON, "moldau.tier.url": "s3://history", "moldau.tier.s3.endpoint": s3.url},
            start=False) as cluster:
        node = cluster[1]
        node.environment |= {"AWS_ACCESS_KEY_ID": "the-id", "AWS_SECRET_ACCESS_KEY": SECRET_KEY}
        cluster.format()
        cluster.start()
        cluster.wait("the node says why", lambda: "key and its secret" in node.log.read_text())
        expect("Credential=the-id/" in s3.requests[0].fields["authorization"], "another key")
        shown = cluster.run("config", "describe", "broker", 1, "--all").stdout
        expect("moldau.tier.s3.secret.key" in shown, "the key is not listed")
        shown += node.log.read_text() + cluster.run("check", status=None).stdout
        expect(SECRET_KEY not in shown and "the-id" not in shown, "a key is shown")
