"""What tests put into a cluster: made-up orders and log lines under load, and hostile text."""

import base64
import contextlib
import json
import math
import random
import subprocess
import threading
import time

from tests.lib.harness import MOLDAU, Cluster

WRITE = {"moldau.console.write": "true"}
MARKUP = "<img src=x onerror=alert(1)><script>alert(2)</script>"
HOSTILE_GROUPS = [MARKUP, "..", "a/b?c#d%2e", "-", "--yes", "it's \"$(x)\"", "evil\u202egpj.exe",
                  "two\nlines", "__proto__", "w" * 400]
BINARY = bytes(range(256))
LARGE_NUMBER = '{"id":12345678901234567890123,"html":' + json.dumps(MARKUP) + ',"none":{},"a":[1]}'


def cluster_of(folder, racks=("",), **settings):
    cluster = Cluster(folder, len(racks), WRITE | {key.replace("_", "."): value
                                                   for key, value in settings.items()})
    for node, rack in zip(cluster, racks, strict=True):
        node.command += ["--cores", "1"]
        if rack:
            node.settings["broker.rack"] = rack
    return cluster


def produce(cluster, topic, records, *options):
    """Records as `moldau consume --json` prints them."""
    cluster.run("produce", topic, "--json-lines", *options,
                text="".join(json.dumps(record) + "\n" for record in records))


def add_hostile_records(cluster):
    cluster.create_topic("hostile", 1, "--config", f"message.timestamp.after.max.ms={2**63 - 1}")
    produce(cluster, "hostile", [
        {"key": MARKUP, "value": MARKUP, "headers": [{"key": MARKUP, "value": MARKUP}]},
        {"key": "json", "value": LARGE_NUMBER},
        {"key": "binary", "value_base64": base64.b64encode(BINARY).decode()},
        {"key": "controls", "value": "\x1b[2Jevil\u202egpj.exe\n\ndata: {}\n\n"},
        {"key": "long", "value": "ä" * 100_001 + "THE END"},
        {"key": "deep", "value": "[" * 1500 + "]" * 1500},
        {"key": "tombstone", "value": None},
        {"key": "log", "value": json.dumps({"message": MARKUP, "severity": {"toString": 1}})},
        {"key": "far", "value": "", "timestamp": 2**62},
    ])


def order(chance, number):
    return {"key": f"customer-{chance.randrange(400):03}",
            "headers": [{"key": "source", "value": chance.choice(["web", "app"])}],
            "value": json.dumps({"order": number, "status": chance.choice(["new", "paid", "sent"]),
                                 "total": chance.randrange(500, 20000) / 100, "currency": "EUR",
                                 "items": [{"sku": f"A-{chance.randrange(9999)}", "count": 1}]})}


def log_line(chance, millis):
    severity, message = chance.choices(
        [("info", "GET /orders 200 in {} ms"), ("warning", "a query took {} ms"),
         ("error", "the payment provider did not respond within {} ms")], [12, 2, 1])[0]
    return {"timestamp": millis, "value": json.dumps({
        "time": millis, "host": f"web-{chance.randrange(1, 4)}", "app": "shop",
        "severity": severity, "message": message.format(chance.randrange(3, 900))})}


def add_shop(cluster, api):
    """The group `reports` has read nothing of `orders`."""
    chance, now = random.Random(1), int(time.time() * 1000)
    cluster.create_topic("orders", 6, "--config", "retention.ms=30d")
    cluster.create_topic("logs", 2)
    cluster.run("topic", "create", "payments", "shipments", "stock", "-p", 3)
    produce(cluster, "orders", [order(chance, n) | {"timestamp": now - 600_000 + n * 100}
                                for n in range(1000)])
    ages = sorted(int(chance.triangular(0, 3_500_000, 900_000)) for _ in range(1500))[::-1]
    produce(cluster, "logs", [log_line(chance, now - age) for age in ages])
    add_group(api, "reports", "orders")


def add_bets(cluster):
    """Avro keys and values, with the stakes 0 to 600, then a value of the unknown schema 777."""
    fields = [{"name": "player", "type": "string"}, {"name": "stake", "type": "long"}]
    note = {"name": "note", "type": "string", "default": ""}
    for subject, schema in [("bets-key", "string"), (MARKUP, "string"),
                            *(("bets-value", {"type": "record", "name": "Bet", "fields": each})
                              for each in (fields, [*fields, note]))]:
        cluster.run("schema", "add", subject, "-", "--type", "avro", text=json.dumps(schema))
    cluster.create_topic("bets", 1, "--config", "moldau.lookup=true")
    players = ["Müller", "Novák", "Smith"]
    produce(cluster, "bets", [
        {"key": f"bet-{n}", "value": {"player": players[n % 3], "stake": n, "note": ""}}
        for n in range(601)], "--schema", "bets-value", "--key-schema", "bets-key")
    produce(cluster, "bets", [{"value_base64": base64.b64encode(b"\0\0\0\3\x09\x02a").decode()}])


def add_group(api, name, topic):
    api.call("POST", "/v1/groups/-/reset", name=name,
             body={"to": "beginning", "topic": topic, "execute": True, "confirm": name})


@contextlib.contextmanager
def running(cluster, *arguments):
    """A moldau command in the background, with a pipe to its input."""
    with subprocess.Popen([MOLDAU, *map(str, arguments), "-b", cluster.bootstrap], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()
            with contextlib.suppress(BrokenPipeError):
                process.stdin.close()


@contextlib.contextmanager
def load(cluster):
    """Orders keep coming, and the group `billing` reads them."""
    over, chance = threading.Event(), random.Random(2)

    def write(pipe):
        number = 1000
        while not over.wait(0.25):
            for _ in range(int(30 + 15 * math.sin(time.time() / 17) + chance.randrange(12))):
                number += 1
                pipe.write(json.dumps(order(chance, number)) + "\n")
            pipe.flush()

    with (running(cluster, "produce", "orders", "--json-lines") as producer,
          running(cluster, "consume", "orders", "--group", "billing")):
        writer = threading.Thread(target=write, args=[producer.stdin])
        writer.start()
        try:
            yield
        finally:
            over.set()
            writer.join()
