"""`moldau check --bootstrap` names the mistake in front of a cluster."""

import contextlib
import json

from tests.lib import ports
from tests.lib.balancers import PROXIED, Haproxy, add_listener, moldau
from tests.lib.harness import Cluster, expect

RULES = {"advertised-unreachable", "advertised-other-broker", "balancer-before-direct",
         "proxy-header-missing", "closed-at-once", "two-clusters"}
ANY = {"moldau.routing": "any"}


def test_each_mistake_has_its_finding(folder):
    # The listener's settings, what HAProxy sends, whether it is advertised, and the finding.
    cases = {
        "GOOD": (ANY | PROXIED, "send-proxy", True, None),
        "BOOTSTRAP": ({}, "", False, None),
        "DIRECT": ({}, "", True, "balancer-before-direct"),
        "UNSENT": (ANY | PROXIED, "", True, "proxy-header-missing"),
        "UNASKED": (ANY, "send-proxy-v2", True, "closed-at-once"),
    }
    fronts = dict(zip([*cases, "NOWHERE", "MIXED"], ports.free_ports(len(cases) + 2), strict=True))
    with (Cluster(folder, 3, start=False) as cluster,
          Cluster(folder / "other", 1, start=False) as other, contextlib.ExitStack() as balancers):
        behind = {name: add_listener(cluster, name, settings=settings,
                                     advertised=f"127.0.0.1:{fronts[name]}" if told else None)
                  for name, (settings, _, told, _) in cases.items()}
        hidden = add_listener(cluster, "NOWHERE", settings=ANY,
                              advertised=f"127.0.0.1:{fronts['NOWHERE']}")
        cluster.format()
        cluster.start()
        other[1].format(cluster_id="b3RoZXIgY2x1c3RlciBpZA")
        other.start()

        def found(address):
            done = moldau("check", "-b", address, "--json", status=None)
            expect(done.stdout, done.stderr)
            return {finding["rule"] for finding in json.loads(done.stdout)} & RULES

        def balancer(name, servers, header=""):
            return balancers.enter_context(
                Haproxy(folder, fronts[name], [(port, None) for port in servers], header)).address

        for name, (_, header, _, rule) in cases.items():
            rules = found(balancer(name, behind[name].values(), header))
            expect(rules == ({rule} if rule else set()), f"{name}: {rules}, not {rule}")
        rules = found(f"127.0.0.1:{hidden[1]}")
        expect(rules == {"advertised-unreachable"}, rules)
        foreign = int(other[1].bootstrap.rsplit(":", 1)[1])
        rules = found(balancer("MIXED", [*behind["BOOTSTRAP"].values(), foreign]))
        expect(rules == {"two-clusters"}, rules)
