"""Checks of what operators read: /metrics against its page and dashboard, the log as JSON, slow
requests."""

import json
import pathlib
import re

from tests.commands.nodes import expect, STOP_SECONDS_MAX
from tests.lib.node import Node, get

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
DESCRIBED = re.compile(r"^\| `(\w+)` \| (gauge|counter|histogram|summary) \|([^|]*)\|", re.M)
SAMPLE = re.compile(r'^(\w+)(?:\{(.*)\})? (\S+)$')
LABEL = re.compile(r'(\w+)="(?:[^"\\]|\\.)*"')
LABELS_OF_PROMETHEUS = {"job", "instance", "le"}


class Page:
    """/metrics: the type of each family, and the labels of each name that has values."""

    def __init__(self, text):
        self.types = {}
        self.labels = {}
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                _, _, name, kind = line.split()
                expect(name not in self.types, f"{name} is described twice")
                self.types[name] = kind
            elif not line.startswith("#"):
                name, labels, value = SAMPLE.match(line).groups()
                float(value)
                self.labels.setdefault(name, set()).update(LABEL.findall(labels or ""))

    def labels_of(self, family):
        names = [family, *(family + end for end in ("_bucket", "_sum", "_count"))]
        found = [self.labels[name] for name in names if name in self.labels]
        return set.union(*found) - {"le"} if found else None


def page(node, names):
    status, text = get(node, f"/metrics?names={names}")
    expect(status == 200, f"names={names}: {status}")
    return Page(text)


def use_everything(commands):
    """So that each metric has a value."""
    commands.run("topic", "create", "measured", "-p", "2", "--if-not-exists")
    commands.run("topic", "create", "measured", status=1)  # an error, for the metric of errors
    commands.run("produce", "measured", text=b"1\n2\n3\n")
    commands.run("consume", "measured", "--from", "beginning", "--exit")
    commands.run("group", "reset", "readers", "--to", "1", "--topic", "measured", "--execute")


def metrics_and_their_page(commands):
    """docs/reference/metrics.md has every metric, with its type and labels, and no other."""
    use_everything(commands)
    told = {name: (kind, set(re.findall(r"`(\w+)`", labels)))
            for name, kind, labels in DESCRIBED.findall(
                (DOCS / "reference" / "metrics.md").read_text())}
    # This node is no edge, and has no TLS, rack, link, registry or tier; every_metric.py has them.
    absent = ("moldau_tls_", "moldau_link_", "moldau_registry_", "moldau_tier_",
              "moldau_can_lose_", "moldau_credential_", "moldau_client_metrics_", "moldau_edge_")
    told = {name: row for name, row in told.items() if not name.startswith(absent)}
    live = page(commands.node, "both")
    expect(live.types.keys() == told.keys(), "on the page or on /metrics, not on both: "
           f"{sorted(live.types.keys() ^ told.keys())}")
    for name, (kind, labels) in told.items():
        expect(live.types[name] == kind, f"{name} is a {live.types[name]}")
        found = live.labels_of(name)
        if name.endswith(("stable_offset_held_seconds", "fetcherlagmetrics_consumerlag")):
            expect(found is None, f"{name} has a value without an open transaction or a follower")
            continue
        expect(found is not None, f"{name} has no value")
        expect(found == labels, f"{name} has the labels {found}")
    own, kafka = page(commands.node, "moldau"), page(commands.node, "kafka")
    expect(own.types.keys() | kafka.types.keys() == live.types.keys(), "both is not both")
    expect(not any(name.startswith("moldau") for name in kafka.types), "our names among Kafka's")


def expressions(panels):
    for panel in panels:
        yield from ((panel["title"], target["expr"]) for target in panel.get("targets", ()))


def the_dashboard(commands):
    """Each metric and label that docs/operating/dashboards/moldau.json asks for is there."""
    use_everything(commands)
    live = page(commands.node, "moldau")
    dashboard = json.loads((DOCS / "operating" / "dashboards" / "moldau.json").read_text())
    asked = 0
    for title, expression in expressions(dashboard["panels"]):
        names = re.findall(r"\b((?:moldau|process)_\w+)(\{[^}]*\})?", expression)
        expect(names, f"{title} asks for nothing")
        for name, matchers in names:
            expect(name in live.labels, f"{title}: {name} is not on /metrics")
            unknown = set(LABEL.findall(matchers.replace("=~", "=").replace("!=", "=")))
            unknown -= live.labels[name] | LABELS_OF_PROMETHEUS
            expect(not unknown, f"{title}: {name} has no label {unknown}")
            asked += 1
    expect(asked > 40, f"only {asked} metrics are shown")
    places = [tuple(panel["gridPos"][key] for key in "xywh") for panel in dashboard["panels"]]
    ids = {panel["id"] for panel in dashboard["panels"]}
    expect(len(set(places)) == len(places) == len(ids), "two panels lie on each other")


def json_lines(node):
    lines = [json.loads(line) for line in node.log.read_text().splitlines()]
    for line in lines:
        expect({"time", "level", "module", "message"} <= line.keys(), f"{line}")
    return lines


def a_log_in_json(commands):
    """Every line, from the first to the last, also of a start that is refused."""
    node = Node(commands.folder / "json", "server", options=["--log-format", "json"])
    node.start()
    node.stop()
    lines = json_lines(node)
    expect(lines[-1]["message"] == "stopped", f"{lines[-1]}")
    expect(any("address" in line.get("fields", {}) for line in lines), "no line has fields")
    node.log.unlink()
    node.overrides += ["moldau.log.format=json", "num.partitions=none", "nonsense=1"]
    node.command = node.command[:-2]
    node.launch()
    expect(node.process.wait(timeout=STOP_SECONDS_MAX) == 2, "it started")
    refused = json_lines(node)
    expect(refused and "num.partitions" in refused[0]["message"], f"{refused}")


def slow_requests(commands):
    """With a limit of nothing each request is slow; a few lines say so, the metrics all of them."""
    node = Node(commands.folder / "slow", "server", ["moldau.slow.request.ms=0"],
                ["--log-format", "json", "--metrics-names", "both"])
    node.start()
    before = commands.environment["MOLDAU_BOOTSTRAP"]
    commands.environment["MOLDAU_BOOTSTRAP"] = node.bootstrap
    try:
        commands.run("topic", "create", "slow")
        for _ in range(5):
            commands.run("produce", "slow", text=b"x\n")
    finally:
        commands.environment["MOLDAU_BOOTSTRAP"] = before
    text = get(node, "/metrics")[1]
    expect('kafka_server_brokertopicmetrics_messagesin_total{topic="slow"} 5\n' in text, text)
    counted = sum(float(line.split()[-1]) for line in text.splitlines()
                  if line.startswith("moldau_slow_requests_total"))
    node.stop()
    lines = json_lines(node)
    expect(any(line["module"] == "admin" and line["level"] == "INFO"
               and line["fields"]["change"].startswith("created topic slow with ")
               for line in lines), "nobody is said to have created the topic")
    told = [line["fields"] for line in lines
            if line["module"] == "request" and "api" in line.get("fields", {})]
    expect(told, "no slow request is told")
    expect(len(told) < counted, f"{len(told)} lines for {counted} requests")
    for fields in told:
        expect({"client", "peer", "correlation_id", "total_ms", "queue_ms", "handler_ms",
                "disk_ms", "order_ms", "send_ms"} <= fields.keys(), f"{fields}")


CHECKS = (metrics_and_their_page, the_dashboard, a_log_in_json, slow_requests)
