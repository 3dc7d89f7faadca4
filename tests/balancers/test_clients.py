"""Real clients through round-robin HAProxy, from a network that reaches nothing else."""

import concurrent.futures
import os
import subprocess

from tests import ROOT
from tests.clients import matrix
from tests.lib.balancers import Balanced, stream_through
from tests.lib.harness import expect, guards, thorough
from tests.suites import judge

# One that gets the real view of the cluster, and one that gets the single view.
QUICK_CLIENTS = ("franz-go", "kcat")
SUITE_SECONDS_MAX = 900
# kafka-python wrote these for a cluster of one broker. The README says why they cannot pass here.
FOR_ONE_BROKER = ("test_alter_partition_reassignments", "test_alter_replica_log_dirs")


class AsOneNode:
    """What the matrix asks of a node. It kills all three."""

    def __init__(self, front):
        self.front, self.bootstrap, self.data = front, front.bootstrap, self

    def glob(self, pattern):
        return [path for node in self.front.cluster for path in node.data.glob(pattern)]

    def kill(self):
        for node in self.front.cluster:
            node.kill()

    def start(self):
        self.front.cluster.start()
        self.front.wait_until_served()


def run_matrix(folder, clients):
    def run(client):
        settings = dict(each.split("=") for each in matrix.OVERRIDES)
        with Balanced(folder / client.name, settings) as front:
            client.command = [*front.prefix, "env", "MATRIX_CLUSTER=1", *client.command]
            client.talk(AsOneNode(front), front.folder / "client.log")
            client.look_at_codecs(AsOneNode(front))
        return [f"{client.name} {check}: {why}" for check, why in client.failures()]

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        failures = [each for found in pool.map(run, clients) for each in found]
    matrix.print_table(clients)
    expect(not failures, "\n".join(failures))


def test_two_clients_of_the_matrix(folder):
    run_matrix(folder, matrix.read_clients(QUICK_CLIENTS))


@thorough
def test_the_other_clients_of_the_matrix(folder):
    run_matrix(folder, [each for each in matrix.read_clients([]) if each.name not in QUICK_CLIENTS])


@guards("crash")
def test_no_record_is_lost_doubled_or_reordered_while_nodes_are_killed(folder):
    with Balanced(folder) as front:
        cluster = front.cluster
        cluster.create_topic("t", 6)

        def restart(node, end):
            end()
            cluster.start(node)
            cluster.wait_for_full_isr("t")

        stream_through(front.bootstrap, "t", [
            lambda: restart(cluster[1], cluster[1].kill),
            lambda: restart(cluster[2], cluster[2].stop), cluster[3].kill], front.prefix)


def run_suite(folder, suite):
    here = ROOT / "tests" / "suites"
    files = (here / "node.properties", here / suite / "node.properties")
    settings = dict(each.split("=", 1) for file in files for each in judge.read_list(file))
    tests = judge.read_list(here / suite / "quick")
    if suite == "kfake":
        # It assigns replicas to brokers 0 to 2, and in a test binary franz-go tells no version.
        settings |= {"moldau.routing.view": "real", "node.id": "0"}
    first_id = int(settings.pop("node.id", 1))
    left_out = " ".join(f"--deselect test/integration/test_admin_integration.py::{name}"
                        for name in FOR_ONE_BROKER)
    with Balanced(folder, settings, first_id) as front:
        def run(prefix, names):
            return subprocess.run([*prefix, here / "run.py", suite, folder, "--broker",
                                   front.bootstrap, "--only", *names], capture_output=True,
                                  env={**os.environ, "PYTEST_ADDOPTS": left_out}, text=True,
                                  timeout=SUITE_SECONDS_MAX, check=False)

        # The suite fetches and compiles itself at its first run, which needs the registries.
        run([], tests[:1])
        done = run(front.prefix, tests)
        print("\n".join(each for each in done.stdout.splitlines() if each.startswith("     ")))
        expect(done.returncode == 0, done.stdout[-3000:] + done.stderr[-1000:])


@thorough
def test_the_quick_suite_of_librdkafka(folder):
    run_suite(folder, "librdkafka")


@thorough
def test_the_quick_suite_of_kafka_go(folder):
    run_suite(folder, "kafka-go")


@thorough
def test_the_quick_suite_of_kafka_python(folder):
    run_suite(folder, "kafka-python")


@thorough
def test_the_quick_suite_of_franz_go(folder):
    run_suite(folder, "franz-go")


@thorough
def test_the_quick_suite_of_kfake(folder):
    run_suite(folder, "kfake")
