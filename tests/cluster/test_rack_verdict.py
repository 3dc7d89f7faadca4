"""Whether a cluster could lose a rack or a region, with each fix typed as it is printed."""

import json
import re
import subprocess

from tests.lib.harness import (
    COMBINED, ROOT, WAIT_SECONDS_MAX, Cluster, CommandError, expect, guards,
)
from tests.lib.ports import free_ports


def cluster_in(folder, *nodes):
    """Each node is a pair of its roles and its rack."""
    # A plan must not depend on how full the host's disk is.
    settings = {"moldau.cores": 1, "moldau.balance.disk.percent": 100}
    cluster = Cluster(folder, [roles for roles, _ in nodes], settings, dynamic=True)
    for node, (_, rack) in zip(cluster, nodes, strict=True):
        node.settings["broker.rack"] = rack
    return cluster


def wait_for_verdict(cluster, rack, region):
    """Until the command and the metrics both give it."""
    def is_given():
        said, metrics = cluster.query("cluster"), cluster.active_controller().get("/metrics")[1]
        for key, wanted in ("can_lose_a_rack", rack), ("can_lose_a_region", region):
            found = re.search(rf"^moldau_{key} (\d)", metrics, re.M)
            if (said[key], found and found[1] == "1") != (wanted, wanted):
                raise CommandError(f"{key}: {said[key]}, {found}, {said['rack_loss_risks']}")
        return True

    cluster.wait(f"the verdicts are {rack} and {region}", is_given)


def follow_fix(cluster, what, fix):
    """Waits for a risk that matches both, and types the commands that the second has matched."""
    def commands():
        risks = cluster.query("cluster")["rack_loss_risks"]
        for risk in risks:
            if what in risk["what"] and (found := re.search(fix, risk["fix"])):
                return found[0].split(" && ")
        raise CommandError(f"the risks are {risks}")

    for command in cluster.wait(f"{what}: {fix}", commands):
        cluster.wait(command, lambda command=command: cluster.run(*command.split()[1:]))


def test_two_sites_and_a_witness(folder):
    with cluster_in(folder, (COMBINED, "a"), ("broker", "a"), (COMBINED, "b"), ("broker", "b"),
                    ("controller", "witness")) as cluster:
        wait_for_verdict(cluster, True, None)
        cluster.create_topic("orders", 2)
        wait_for_verdict(cluster, False, None)
        cluster.wait("check only notes the risk", lambda: {
            each["gravity"]
            for each in json.loads(cluster.run("check", "--json", status=None).stdout)
            if each["rule"] == "rack-loss"} == {"note"})
        cluster.wait("the risk leaves the cluster healthy, and balancing is off",
                     lambda: "balancing: off\nhealthy" in cluster.run("cluster").stdout)
        follow_fix(cluster, "records could be lost", "moldau config set .*")
        cluster.wait("no record is at risk",
                     lambda: "could be lost" not in cluster.run("cluster").stdout)
        follow_fix(cluster, "writes would stop", "^moldau cluster replicate .*")
        cluster.wait("no write is refused", lambda: "refuse" not in cluster.run("cluster").stdout)
        cluster[3].stop()
        cluster[4].stop()
        cluster.wait("the leaders count the racks", lambda: sum(
            cluster[n].metric("moldau_partitions_under_min_isr") for n in (1, 2)) == 2)
        cluster.wait("the overview says that writes have stopped",
                     lambda: "2 partitions refuse records" in cluster.run("cluster").stdout)
        follow_fix(cluster, "writes would stop", "moldau config set .*")
        cluster.run("produce", "orders", text="one\n")
        read = cluster.run("consume", "orders", "--group", "readers", "--from", "beginning",
                           "--exit", "--timeout", 100).stdout
        expect("one" in read, f"a group does not work in one site: {read}")
        cluster.wait("the verdict warns again",
                     lambda: "could be lost" in cluster.run("cluster").stdout)


def test_the_fixes_spread_a_cluster_over_regions(folder):
    with cluster_in(folder, *((COMBINED, rack) for rack in ("eu/a", "eu/b", "us/a"))) as cluster:
        cluster.create_topic("orders", 2, "--replication-factor", 1)
        follow_fix(cluster, "records could be lost", "^moldau cluster replicate .*")
        wait_for_verdict(cluster, True, False)
        new = cluster.add_node()
        new.format("--no-initial-controllers")
        cluster.start(new)
        wait_for_verdict(cluster, None, None)
        cluster.wait("the node without a rack is named",
                     lambda: "rack of node 4 is unknown" in cluster.run("cluster").stdout)
        new.stop()
        new.settings["broker.rack"] = "asia/a"
        cluster.start(new)
        follow_fix(cluster, "records could be lost with region eu", "^moldau cluster .*")
        follow_fix(cluster, "2 of the quorum's 3 voters", "^moldau .*")
        wait_for_verdict(cluster, True, True)


@guards("lost-rack", "moves")
def test_the_example_of_zones(folder):
    done = subprocess.run([ROOT / "examples/zones/run", "--once", "--folder", folder, "--port",
                           str(free_ports(12)[0])], capture_output=True, text=True,
                          timeout=4 * WAIT_SECONDS_MAX, check=False)
    (folder / "output").write_text(done.stdout + done.stderr)
    expect(done.returncode == 0 and "records were read exactly once" in done.stdout,
           done.stdout + done.stderr)
