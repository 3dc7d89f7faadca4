"""Terraform's provider for Kafka manages a topic directly and through HAProxy, under OpenTofu."""

import json
import os
import subprocess

from tests.lib.harness import WAIT_SECONDS_MAX, expect, thorough
from tests.operators.operators import both_ways

# Partitions, replicas and retention.ms, in the order in which they are applied.
STATES = [(2, 3, 60_000), (4, 3, 120_000), (4, 1, 120_000), (4, 2, 120_000)]


class Project:
    """A folder with one topic. The provider comes from a folder, so no registry is asked."""

    def __init__(self, folder, address):
        self.folder, self.address, self.topic = folder, address, folder.name
        folder.mkdir()
        (folder / "tofurc").write_text(
            "provider_installation {\n  dev_overrides {\n"
            f'    "mongey/kafka" = "{os.environ["MOLDAU_KAFKA_PROVIDER"]}"\n  }}\n}}\n')

    def write(self, partitions, replicas, retention):
        (self.folder / "main.tf.json").write_text(json.dumps({
            "terraform": {"required_providers": {"kafka": {"source": "mongey/kafka"}}},
            "provider": {"kafka": {"bootstrap_servers": [self.address], "tls_enabled": False}},
            "resource": {"kafka_topic": {"one": {
                "name": self.topic, "partitions": partitions, "replication_factor": replicas,
                "config": {"retention.ms": str(retention)}}}}}))

    def run(self, *arguments):
        done = subprocess.run([os.environ["MOLDAU_TOFU"], *arguments, "-no-color", "-input=false"],
                              cwd=self.folder, env={"TF_CLI_CONFIG_FILE": self.folder / "tofurc"},
                              capture_output=True, text=True, timeout=2 * WAIT_SECONDS_MAX,
                              check=False)
        expect(done.returncode == 0, f"{self.topic}: {arguments}: {done.stdout}{done.stderr}")

    def expect_empty_plan(self):
        self.run("plan", "-detailed-exitcode")


def state_of(cluster, topic):
    partitions = cluster.partitions(topic)
    settings = {each["key"]: each["value"]
                for each in cluster.query("config", "describe", "topic", topic)}
    return (len(partitions), *{len(each["replicas"]) for each in partitions},
            int(settings["retention.ms"]))


@thorough
def test_each_change_applies_and_leaves_an_empty_plan(folder):
    with both_ways(folder) as (cluster, ways):
        projects = [Project(folder / way, address) for way, address in ways.items()]
        for project in projects:
            for state in STATES:
                project.write(*state)
                project.run("apply", "-auto-approve")
                cluster.wait(f"{project.topic} has {state}",
                             lambda topic=project.topic, state=state:
                             state_of(cluster, topic) == state)
                project.expect_empty_plan()
        cluster[3].kill()
        for project in projects:
            cluster.wait_until_out_of_isr(cluster[3], project.topic)
            project.expect_empty_plan()
            project.run("destroy", "-auto-approve")
        cluster.wait("the topics are gone", lambda: not cluster.query("topic", "list"))
