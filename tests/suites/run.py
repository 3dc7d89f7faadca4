#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs the tests of somebody else's client against a live node of its own.

usage: tests/suites/run.py SUITE LOG_FOLDER [--quick | --only TEST...] [--broker HOST:PORT]

Without a choice, all tests. LOG_FOLDER/SUITE/ gets runner.log and the node's log. Closes with
`N passed, N failed, N skipped`; skipped are those that SUITE/left-out names.
"""

import argparse
import os
import pathlib
import shutil
import signal
import subprocess
import sys

from tests.lib import ports
from tests.lib.harness import Cluster, Failure
from tests.lib.node import MOLDAU, Node, NodeError
from tests.suites import judge, runners

HERE = pathlib.Path(__file__).resolve().parent

RUNNERS = {
    "franz-go": runners.go,
    "kfake": runners.go,
    "kafka-go": runners.go,
    "kafka-python": runners.pytest,
    "librdkafka": runners.librdkafka,
    "rust-rdkafka": runners.cargo,
}
# For the tests that log in, on a listener of their own. kafka-go has that user written into them.
LOGINS = [
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,"
    "CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config="
    "org.apache.kafka.common.security.plain.PlainLoginModule required "
    'user_adminplain="admin-secret";',
]


def run_tests(suite, tests, broker, logs, verdict):
    """A suite's results, each as soon as its runner has said it."""
    process = subprocess.Popen([str(HERE / suite / "run.sh"), broker, *tests],
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, errors="replace",
                               start_new_session=True)
    try:
        with open(logs / "runner.log", "w", encoding="utf-8") as log:
            for status, name in RUNNERS[suite](process.stdout, log):
                print(verdict.add(status, name.replace(" ", "_")), flush=True)
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def run_on_cluster(options, tests, logs, verdict):
    settings = dict(line.split("=", 1) for line in judge.read_list(HERE / "cluster.properties"))
    # kfake's tests have the ids 0 to 2 written into them.
    with Cluster(logs, 3, settings, start=False, first_id=0) as cluster:
        for node in cluster:
            node.settings["broker.rack"] = f"RACK{node.id}"  # as librdkafka's tests name them
            login = f"127.0.0.1:{ports.free_ports(1)[0]}"
            node.settings["listeners"] += f",SASL_PLAINTEXT://{login}"
            node.settings |= dict(line.split("=", 1) for line in LOGINS)
        cluster.format()
        cluster.start()
        os.environ["SUITE_LOGIN"] = login
        run_tests(options.suite, tests, cluster[1].bootstrap, logs, verdict)


def run(options, tests, logs, verdict):
    if options.broker:
        run_tests(options.suite, tests, options.broker, logs, verdict)
        return
    on_cluster = judge.read_list(HERE / options.suite / "on-cluster")
    on_node = [test for test in tests if test not in on_cluster]
    if on_node or not tests:
        run_on_node(options, on_node, logs, verdict)
    if on_node != tests:
        run_on_cluster(options, [test for test in tests if test in on_cluster], logs / "cluster",
                       verdict)


def run_on_node(options, tests, logs, verdict):
    # Of a key that comes twice the later line holds.
    settings = [HERE / "node.properties", HERE / options.suite / "node.properties"]
    node = Node(logs, "node", [line for path in settings for line in judge.read_list(path)])
    # kafka-python wants to see it among the settings that were made.
    login = f"127.0.0.1:{ports.free_ports(1)[0]}"
    served = f"PLAINTEXT://{node.bootstrap},SASL_PLAINTEXT://{login}"
    node.overrides += [f"listeners={served},CONTROLLER://{node.controller}",
                       f"advertised.listeners={served}", *LOGINS]
    node.start()
    subprocess.run([MOLDAU, "user", "set", "scram", "-b", node.bootstrap], input="scram-secret\n",
                   text=True, stdout=subprocess.DEVNULL, check=True)
    os.environ["SUITE_LOGIN"] = login
    run_tests(options.suite, tests, node.bootstrap, logs, verdict)
    del os.environ["SUITE_LOGIN"]
    node.stop()
    if not verdict.failures:
        shutil.rmtree(node.data)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite", choices=RUNNERS)
    parser.add_argument("logs", type=pathlib.Path)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--quick", action="store_true", help="the tests that SUITE/quick names")
    choice.add_argument("--only", nargs="+", metavar="TEST", help="as SUITE/all names them")
    parser.add_argument("--broker", metavar="HOST:PORT", help="one that runs, and no node")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    logs = options.logs.resolve() / options.suite
    logs.mkdir(parents=True, exist_ok=True)
    verdict = judge.Judge(judge.read_left_out(judge.read_list(HERE / options.suite / "left-out")))
    tests = options.only
    if not tests:
        tests = judge.read_list(HERE / options.suite / ("quick" if options.quick else "all"))
    try:
        run(options, tests, logs, verdict)
    except (NodeError, Failure) as error:
        print(verdict.fail(f"the node: {error}"))
    verdict.end(tests, whole=not options.quick and not options.only)
    for failure in verdict.failures:
        print(f"FAIL {failure}")
    # Set in as the lines that the tier shows.
    print(f"     {options.suite:14}{verdict.summary()}")
    print(f"{verdict.passed} passed, {len(verdict.failures)} failed, {verdict.skipped} skipped")
    return 1 if verdict.failures else 0


if __name__ == "__main__":
    sys.exit(main())
