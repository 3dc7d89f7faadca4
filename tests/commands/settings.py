"""Checks of where a node's settings come from: variables, providers, files as editors save them."""

from tests.commands.client import Client, expect
from tests.lib.node import Node


def partitions_of_a_new_topic(commands, node):
    client = Client(commands.folder, node.bootstrap)
    node.start()
    client.run("topic", "create", "t")
    count = len(client.document("topic", "describe", "t")[0]["partitions"])
    node.stop()
    return count


def settings_from_variables(commands):
    others = {"KAFKA_HEAP_OPTS": "-Xmx1G", "KAFKA_PORT": "tcp://127.0.0.1:9092"}
    node = Node(commands.folder / "variables", "server", options=["--strict"],
                environment={"KAFKA_NUM_PARTITIONS": "5", **others})
    expect(partitions_of_a_new_topic(commands, node) == 5, "the variable does not hold")
    node = Node(commands.folder / "variables", "server", ["num.partitions=2"],
                environment={"KAFKA_CFG_NUM_PARTITIONS": "5"})
    expect(partitions_of_a_new_topic(commands, node) == 2, "--override does not win")
    node = Node(commands.folder / "variables", "server", environment={"KAFKA_NUM_PARTITIONS": "x"})
    node.launch()
    expect(node.process.wait(30) == 2 and "KAFKA_NUM_PARTITIONS: Invalid value x" in node.tail(),
           node.tail())


def settings_file_with_a_provider(commands):
    file = commands.folder / "utf16.properties"
    file.write_text("\r\n".join([
        "process.roles=broker,controller", "node.id=1", "controller.listener.names=CONTROLLER",
        "num.partitions=${env:PARTS}", "config.providers=env",
        "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        ""]), encoding="utf-16")
    for environment in ({"PARTS": "4"}, {}):
        node = Node(commands.folder / "provider", "server", options=["--strict", "-c", str(file)],
                    environment=environment)
        node.overrides.append(f"controller.quorum.bootstrap.servers={node.controller}")
        if environment:
            expect(partitions_of_a_new_topic(commands, node) == 4, "the provider does not hold")
            continue
        node.launch()
        expect(node.process.wait(30) == 2 and "PARTS is not set" in node.tail(), node.tail())
        expect(not node.data.exists(), "a directory was formatted")
    endless = commands.run("start", "-c", "/dev/zero", status=2).stderr
    expect(b"more than 1048576 bytes" in endless, f"{endless}")


def settings_name_a_directory_as_kafka_read_it(commands):
    node = Node(commands.folder / "encoded", "server")
    meant = node.data / "données"
    of_kafka = node.data / meant.name.encode().decode("latin-1")
    uuid = commands.document("storage", "random-uuid")["uuid"]
    commands.run("storage", "format", "-t", uuid, "--data-dir", str(of_kafka))
    node.overrides.append(f"log.dirs={meant}")
    node.start()
    node.stop()
    expect(not meant.exists() and "in another encoding" in node.tail(), node.tail())


CHECKS = (settings_from_variables, settings_file_with_a_provider,
          settings_name_a_directory_as_kafka_read_it)
