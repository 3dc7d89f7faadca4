#!/usr/bin/env python3
"""Writes docs/reference/metrics.md from the HELP texts of live nodes, and from the shipped alerts.

usage: tools/metric_docs.py [--check] [--root DIR]

With --check it writes nothing, and exits 1 when the page is not what it would write. The binary is
build/release/moldau, or the one in MOLDAU. tools/metrics_left_out.md ends the page.
"""

import dataclasses
import pathlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator

sys.dont_write_bytecode = True

import written_page  # noqa: E402

PAGE = "docs/reference/metrics.md"
ALERTS = "packaging/helm/moldau/files/prometheus-rules.yaml"
# A metric stands under the first heading whose pattern matches its name behind "moldau_".
SECTIONS = {
    "The node and its cluster": "node_|quorum_|metadata_|balance_|cluster_|partitions(?!_held)|"
                                "follower_|limit_|problems|dangers|can_|names_",
    "Requests and connections":
        "request|slow_|throttled_|connections|(failed_)?logins|received_|sent_|fetch_sessions",
    "Traffic and topics": "appended_|fetched_|topic",
    "Logs and disk": "commit_|journal|staged_|sync|deferred_|written_|log_|disk_|directory_|reads_|"
                     "damaged_|lost_|reserved_|page_cache_|cleaner_",
    "Consumer groups": "group|offset_commits|share_coordinator_",
    "Share groups at a leader": "share_",
    "Transaction coordinators": "transaction",
    "Open transactions": "partitions_held_|stable_offset_",
    "TLS and credentials": "tls_|credential_",
    "One address and edges": "relay_|edge_",
    "Links between clusters": "link_",
    "HTTP records, OTLP and syslog": "intake_|syslog_",
    "The schema registry": "registry_",
    "Tiered storage": "tier_",
    "Client metrics": "client_metrics_",
    "The audit trail": "audit_",
    "Loops, memory, process": "loop_|memory_|heap_|idle_|process_",
    "Under Kafka's names": "kafka_",
}
# No node has a series of these before something has failed.
LABELS_OF_FAILURES = {"moldau_tier_errors_total": ("work", "kind")}


@dataclasses.dataclass
class Metric:
    help: str
    type: str = ""
    labels: dict[str, None] = dataclasses.field(default_factory=dict)


def metrics_in(pages: str) -> dict[str, Metric]:
    """The first HELP of a name counts: an edge comes last."""
    metrics: dict[str, Metric] = {}
    last = Metric("")
    for line in pages.splitlines():
        if line.startswith("# HELP "):
            name, text = line.split(" ", 3)[2:]
            last = metrics.setdefault(name, Metric(text))
        elif line.startswith("# TYPE "):
            last.type = line.split()[-1]
        else:
            labels = re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', line)
            last.labels |= {label: None for label in labels if label != "le"}
    return metrics


def names_in_the_code(root: pathlib.Path) -> Iterator[str]:
    for path in (root / "src").rglob("*.cc"):
        text = path.read_text(encoding="utf-8")
        if not path.stem.endswith("_test") and re.search("MetricFamil|MetricsText", text):
            yield from re.findall(r'"(moldau_\w+)"', text)


def prose(text: str) -> str:
    return str(written_page.cell(re.sub(r"[\\*<]|_(?=_)|(?<!\w)_", r"\\\g<0>", text)))


def alert_lines(rules: str) -> Iterator[str]:
    yield from ("", "## What to alert on", "", "| alert | severity | meaning |", "|---|---|---|")
    for rule in rules.split("- alert: ")[1:]:
        severity = re.findall(r"severity: (\w+)", rule)[0]
        description = re.findall(r"description: >-\n((?: {12}.*\n)+)", rule)[0]
        yield f"| `{rule.split()[0]}` | {severity} | {prose(' '.join(description.split()))} |"


def metric_lines(metrics: dict[str, Metric]) -> Iterator[str]:
    left = sorted(metrics)
    for heading, pattern in SECTIONS.items():
        yield from ("", f"## {heading}", "")
        yield from ("| metric | type | labels | meaning |", "|---|---|---|---|")
        for name in [name for name in left if re.match(pattern, name.removeprefix("moldau_"))]:
            left.remove(name)
            metric = metrics[name]
            names = LABELS_OF_FAILURES.get(name, metric.labels)
            labels = ", ".join(f"`{label}`" for label in names)
            yield f"| `{name}` | {metric.type} | {labels} | {prose(metric.help)} |"
    if left:
        sys.exit(f"SECTIONS of tools/metric_docs.py lack {', '.join(left)}")


def main() -> int:
    options = written_page.parser(__doc__).parse_args()
    root: pathlib.Path = options.root
    script = "tests/commands/every_metric.py"
    with tempfile.TemporaryDirectory() as folder:
        metrics = metrics_in(subprocess.run([root / script, folder], stdout=subprocess.PIPE,
                                            cwd=root, text=True, check=True).stdout)
    if unseen := set(names_in_the_code(root)) - metrics.keys():
        sys.exit(f"no node of {script} reports {', '.join(sorted(unseen))}")
    lines = [*alert_lines((root / ALERTS).read_text(encoding="utf-8")), *metric_lines(metrics), "",
             *(root / "tools/metrics_left_out.md").read_text(encoding="utf-8").splitlines()]
    return int(written_page.renew(options, PAGE, lines, "the nodes' /metrics"))


if __name__ == "__main__":
    sys.exit(main())
