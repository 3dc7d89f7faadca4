#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Measures how long clients of Java and librdkafka pause when the leading site is lost: directly
with the settings of docs/operating/zones.md, and with their defaults through the HAProxy recipe of
one-address.md. It judges no figure. MOLDAU=PATH chooses the binary."""

import argparse
import collections
import itertools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]

if __name__ == "__main__" and sys.executable != os.environ.get("MOLDAU_NETWORK_PYTHON"):
    os.execvp("bash", [
        "bash", "-c", 'source "$1" && need network && exec "$MOLDAU_NETWORK_PYTHON" "${@:2}"',
        "bash", str(ROOT / "tools/setup.sh"), *sys.argv])

import confluent_kafka as kafka

from tests.lib.balancers import Process
from tests.lib.harness import expect
from tests.network.checker import longest_stop
from tests.network.deployment import FRONT, Deployment
from tests.network.isolation import ISOLATED
from tests.network.machines import CLIENTS, MemoryDisk, run
from tests.network.sites import REGIONS, Sites

TOPIC = "orders"
LIBRARIES = "Java", "librdkafka"
# The last two are groups, by their group.protocol.
KINDS = "producer", "transactions", "classic", "consumer"
# The balancer gives each copy of a client other nodes.
COPIES = 3
PAUSE_SECONDS = 0.2
# A client can stop again, when it dials the lost site later.
FAULT_SECONDS_MIN, FAULT_SECONDS_MAX = 25, 90
SETTINGS = {"listener.name.front.moldau.proxy.protocol": "required",
            "listener.name.front.moldau.proxy.trusted": CLIENTS}


def page(name):
    return (ROOT / "docs/operating" / name).read_text()


def client_settings(library, is_tuned):
    found = re.search(rf"^# {library}\n((?:\S+=\S+\n)+)", page("zones.md"), re.M)[1]
    settings = dict(line.split("=") for line in found.split()) if is_tuned else {}
    # one-address.md asks for it, against a hang of send_offsets_to_transaction().
    return settings | ({"metadata.recovery.strategy": "none"} if library == "librdkafka" else {})


class Regions(Deployment):
    prepare = Sites.prepare

    def new_node(self, folder, node_id):
        node = super().new_node(folder, node_id)
        node.settings["broker.rack"] = f"{REGIONS[node_id]}/a"
        return node

    def start_balancer(self):
        recipe = re.search(r"^## HAProxy\n+```\n(.*?)^```", page("one-address.md"), re.M | re.S)[1]
        for node in self:
            recipe = recipe.replace(f"10.0.1.{node.id}:{FRONT}", f"{node.machine.address}:{FRONT}")
        (self.folder / "haproxy.cfg").write_text(f"global\n  maxconn 1000\n{recipe}")
        Process(self.folder / "haproxy.log").launch(
            ["haproxy", "-db", "-f", self.folder / "haproxy.cfg"])


def produce(_name, settings):
    producer, errors = kafka.Producer(settings | {"enable.idempotence": True}), []
    while True:
        producer.produce(TOPIC, "value", on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        expect(errors.pop() is None, "a send failed")
        yield


def transact(name, settings):
    group = kafka.Consumer({"group.id": name, "log_level": 0}).consumer_group_metadata()
    producer = kafka.Producer(settings | {"transactional.id": name})
    producer.init_transactions()
    while True:
        producer.begin_transaction()
        producer.produce("results", "value")
        producer.send_offsets_to_transaction([kafka.TopicPartition(TOPIC, 0, 0)], group)
        producer.commit_transaction()
        yield


def consume(name, settings):
    consumer = kafka.Consumer(settings | {"group.id": name, "enable.auto.commit": False,
                                          "group.protocol": name.split(".")[2]})
    consumer.subscribe([TOPIC])
    while True:
        if any(not message.error() for message in consumer.consume(10_000, PAUSE_SECONDS)):
            try:
                consumer.commit(asynchronous=False)
                yield
            except kafka.KafkaException as error:
                print(f"{name} commits later: {error}", file=sys.stderr)


class Clients:
    """`successes` has their times, by the name LIBRARY.ROUTE.KIND.NUMBER."""

    def __init__(self, cluster, home, are_tuned):
        self.successes = {}
        for library, (route, address) in itertools.product(LIBRARIES, cluster.routes.items()):
            names = [f"{library}.{route}.{kind}.{n}" for kind in KINDS for n in range(COPIES)]
            self.successes |= {name: [] for name in names}
            settings = client_settings(library, are_tuned and route == "direct")
            settings["bootstrap.servers"] = address
            tasks = [(self.run_java, (cluster.folder, home, names, settings))]
            if library == "librdkafka":
                tasks = [(self.run_librdkafka, (name, settings)) for name in names]
            for task, arguments in tasks:
                threading.Thread(target=task, args=arguments, daemon=True).start()

    def run_java(self, folder, home, names, settings):
        java = subprocess.Popen(
            ["java", f"@{home}/config/brief.jvm", "-XX:-UsePerfData", "-Xmx256m", "-cp",
             f"{home}/libs/*:{folder.parent}", "Pauses", TOPIC, *names,
             *map("=".join, settings.items())], stdout=subprocess.PIPE, text=True)
        for line in java.stdout:
            if line.strip() in self.successes:
                self.successes[line.strip()].append(time.monotonic())
            else:
                sys.stderr.write(line)

    def run_librdkafka(self, name, settings):
        steps = {"producer": produce, "transactions": transact}.get(name.split(".")[2], consume)
        for _ in steps(name, settings | {"client.id": name}):
            self.successes[name].append(time.monotonic())
            time.sleep(PAUSE_SECONDS)

    def all_succeeded(self, since):
        return all(times and times[-1] > since for times in self.successes.values())


def measure(options):
    cluster = Regions(options.logs, SETTINGS, MemoryDisk, False, None)
    for topic in TOPIC, "results":
        cluster.create_topic(topic, 1)
    clients = Clients(cluster, options.inside, not options.defaults)
    cluster.wait("the clients begin", lambda: clients.all_succeeded(0))
    victim = cluster.active_controller()
    cluster.prepare(victim)
    settled = time.monotonic() + 5
    cluster.wait("the clients are at the leading site", lambda: clients.all_succeeded(settled))
    began = time.monotonic()
    print(f"{time.time():.3f} node {victim.id} is lost", file=sys.stderr)
    if options.cut_off:
        victim.machine.drop(f"ip saddr != {CLIENTS}")
        victim.machine.drop(f"ip daddr != {CLIENTS}", "output")
    else:
        victim.machine.disconnect()
    while (not clients.all_succeeded(began + FAULT_SECONDS_MIN)
           and time.monotonic() < began + FAULT_SECONDS_MAX):
        time.sleep(1)
    rows = collections.defaultdict(lambda: collections.defaultdict(list))
    for name, times in clients.successes.items():
        library, route, kind, _ = name.split(".")
        rows[f"{library}, {route}"][kind].append(times)
    ended = time.monotonic()
    for title, kinds in rows.items():
        stops = [longest_stop(kinds[kind], began, ended) for kind in KINDS]
        print_row(title, [f"{end - begin:.1f}{'+' * (end == ended)}" for begin, end in stops])


def print_row(title, cells):
    print(f"{title:22}{''.join(cell.rjust(14) for cell in cells)}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", type=pathlib.Path, help="gets a folder for each round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--cut-off", action="store_true",
                        help="clients still reach the site; otherwise it is silent to all")
    parser.add_argument("--defaults", action="store_true",
                        help="direct clients keep their default timeouts")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        measure(options)
        os._exit(0)  # The kernel ends the clients and the nodes.
    os.environ["PATH"] += ":/usr/sbin"
    home = run(ROOT / "tests/kafka/home.sh").splitlines()[-1]
    run(f"{home}/bin/javac.sh", "-d", options.logs, HERE / "Pauses.java")
    print("The longest pause in seconds; +: the client did not resume.")
    for number in range(1, options.rounds + 1):
        folder = options.logs.resolve() / f"round-{number}"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        print_row(f"round {number}", KINDS)
        with open(folder / "clients.log", "wb") as log:
            done = subprocess.run([*ISOLATED, sys.executable, __file__, folder, "--inside", home,
                                   *["--cut-off"] * options.cut_off,
                                   *["--defaults"] * options.defaults], stderr=log, check=False)
        if done.returncode != 0:
            sys.exit(f"the round failed: see {log.name}")


if __name__ == "__main__":
    main()
