"""The steps that jobs need: installs, downloads and builds. Each runs once, however many ask."""

import functools
import os
import pathlib
import re

from tests.runner.jobs import LOGS, ROOT, Job, Load, Step

CACHE = pathlib.Path(os.environ.get("MOLDAU_CACHE") or pathlib.Path.home() / ".cache" / "moldau")
RELEASES = ROOT / "tests/upgrade/releases.txt"
# The tests use the tools and clients of one Apache Kafka, and compare with the broker of another.
TOOLS, NEWEST = "4.3.1", "4.4.0"
# micromamba installs these, and tools/setup.sh goes on without it.
FROM_CONDA = {"minio": "MOLDAU_MINIO", "seaweedfs": "MOLDAU_SEAWEEDFS", "helm": "MOLDAU_HELM",
              "etcd": "MOLDAU_ETCD", "kubernetes": "MOLDAU_KUBE_APISERVER", "mysql": "MOLDAU_MYSQL",
              "terraform": "MOLDAU_TOFU"}
# What a part of tests/clients/build.sh needs: groups of tools/setup.sh, and other parts.
CLIENT_PARTS = {"java": (["java"], []), "go": (["go"], []), "python": (["python"], []),
                "node": (["node"], ["python"]), "rust": (["rust"], ["node"])}


@functools.cache
def tool(group):
    """A group of tools/setup.sh. The scheduler passes the variables that it exports to all jobs."""
    script = f"source tools/setup.sh && need {group}"
    if group in FROM_CONDA:
        script += f' && : "${{{FROM_CONDA[group]}:?micromamba is missing, or cannot install it}}"'
    return Job("setup", group, ["bash", "-c", f'{script} && env -0 >"$0"',
                                LOGS / "setup" / f"{group}.variables"],
               step=Step.FETCHES, group=group)


def tools(*groups):
    return [tool(group) for group in groups]


@functools.cache
def kafka(version):
    return Job("setup", f"kafka-{version}", ["tests/kafka/home.sh", version], needs=tools("java"),
               step=Step.FETCHES, holds=["maven"])


def kafka_home(version):
    return CACHE / f"kafka-{version}"


@functools.cache
def venv(name, script):
    """Before the tests that call the script too, because two must not install at once."""
    return Job("setup", name, [script], needs=tools("python"), step=Step.FETCHES)


@functools.cache
def flights():
    return Job("setup", "flights", ["tests/clients/flights.sh"], needs=tools("node"),
               step=Step.FETCHES)


@functools.cache
def client(part):
    groups, parts = CLIENT_PARTS[part]
    needs = [*tools(*groups), *map(client, parts), *([kafka(TOOLS)] if part == "java" else [])]
    return Job("build", f"clients-{part}", ["tests/clients/build.sh", part], needs=needs,
               step=Step.BUILDS, load=Load.BUSY if part in ("go", "rust") else Load.WAITS)


def all_clients():
    return [*map(client, CLIENT_PARTS), tool("kcat"), flights()]


def compiles(name, command, needs=(), holds=(), load=Load.IDLE, **more):
    return Job("build", name, command, needs=[tool("build"), *needs], step=Step.BUILDS, load=load,
               holds=["compiler", *holds], **more)


def targets_of(preset, targets, **more):
    """A job that calls a build itself holds the name of the tree, or it would wait for the lock."""
    return compiles("-".join([preset, *targets]), ["tests/runner/build.sh", preset, *targets],
                    holds=[preset], **more)


@functools.cache
def build(preset, *targets):
    return targets_of(preset, targets, needs=() if preset == "release" else tools("check"))


@functools.cache
def moldau():
    """Most jobs wait for it, so it comes before the other builds."""
    return targets_of("release", ["moldau"], is_long=True)


@functools.cache
def helper(program, *groups):
    """A small program of the release tree. At idle priority its tests would wait for too long."""
    return targets_of("release", [program], needs=tools(*groups), load=Load.BUSY, is_long=True,
                      seconds_max=3600)


def releases():
    """The version and the commit of each release, the last one first."""
    return re.findall(r"^([\d.]+) (\w+)$", RELEASES.read_text(), re.MULTILINE)


def released_binary(commit):
    return CACHE / f"released-{commit[:8]}" / "moldau"


@functools.cache
def released(version, commit):
    """No step where the cache has the binary."""
    if released_binary(commit).exists():
        return []
    return [compiles(f"release-{version}", ["tests/upgrade/released.sh", version],
                     [moldau(), tool("node")])]
