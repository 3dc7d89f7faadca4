"""promtool judges scraped pages of /metrics by the rules that the package and the chart ship."""

import json
import os
import re
import subprocess

from tests.lib.harness import ROOT, expect

RULES = ROOT / "packaging/helm/moldau/files/prometheus-rules.yaml"
MINUTES = 16  # longer than any rule waits


def names_in(text):
    return set(re.findall(r"\b(?:moldau|process)_\w+", text))


def scrape(server):
    status, page = server.get("/metrics")
    expect(status == 200, page)
    return {series: float(value) for series, value in re.findall(r"^(\w.*) (\S+)$", page, re.M)}


def expect_alerts(folder, pages, wanted, matchers=""):
    """Each target keeps its page. A value that is a string is a series in promtool's notation."""
    read, series = names_in(RULES.read_text()) | {"up"}, []
    for instance, page in enumerate(pages):
        for key, value in ({"up": 1} | page).items():
            name, _, labels = key.removesuffix("}").partition("{")
            values = value if isinstance(value, str) else f"{value:f}+0x{MINUTES}"
            if name in read:
                series.append({"series": f'{name}{{job="kafka",instance="{instance}",{labels}}}',
                               "values": values})
    firing = {"expr": f'group by (alertname) (ALERTS{{alertstate="firing",{matchers}}})',
              "eval_time": f"{MINUTES}m",
              "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in wanted]}
    file = folder / "alerts.json"
    file.write_text(json.dumps({"rule_files": [str(RULES)], "tests": [
        {"interval": "1m", "input_series": series, "promql_expr_test": [firing]}]}))
    done = subprocess.run([os.environ["MOLDAU_PROMTOOL"], "test", "rules", file],
                          capture_output=True, text=True, check=False)
    expect(done.returncode == 0, done.stdout + done.stderr)
