"""The recipe of docs/operating/recovery.md for a lost region."""

import re

from tests.manual.hosts import eventually, expect_equal
from tests.manual.pages import CLUSTER, RECOVERY, section
from tests.manual.recipes_cluster import (
    ORDERS, expect_whole, start_three_machines, start_together, stop_all, write_orders,
)

STANDBY = "standby.example.com"


def start_standby(site):
    hosts = [site.host(name) for name in (STANDBY, "y", "z")]
    cluster_id = hosts[0].run("moldau storage random-uuid").strip()
    for node_id, host in enumerate(hosts, start=1):
        host.configure(section(CLUSTER, "On three machines")[0], node_id=node_id)
        host.configure("controller.quorum.bootstrap.servers=\n"
                       f"controller.quorum.voters=1@{STANDBY}:9093,2@y:9093,3@z:9093")
        host.run(f"moldau storage format -t {cluster_id} -c server.properties")
    start_together(*hosts)
    hosts[0].wait_until_safe()
    return hosts


def recipe_lose_a_region(site):
    (fail_over,) = section(RECOVERY, "Fail over to another region")
    link_back, describe, produce_again, switch_back = section(RECOVERY, "When the region returns")
    a, _, _ = main = start_three_machines(site)
    standby, _, _ = start_standby(site)
    admin = site.host("admin")
    admin.path("profiles").write_text("[main]\nbootstrap.servers=a:9092\n"
                                      f"[standby]\nbootstrap.servers={STANDBY}:9092\n")
    admin.variables["MOLDAU_PROFILES"] = "profiles"
    write_orders(a)
    a.run("moldau consume orders --group billing --from beginning --exit")
    standby.run("moldau link create from-main --source a:9092 --topics orders")
    eventually(lambda: standby.values("orders"), ORDERS)
    eventually(lambda: standby.group_total("billing", "committed"), len(ORDERS))
    # Cut off from the standby, the main region takes a record that no mirror gets.
    routes = [f"unreachable {site.network.names.addresses[name]}" for name in (STANDBY, "y", "z")]
    for host in main:
        host.run("; ".join(f"ip route add {route}" for route in routes))
    a.run("echo uncopied | moldau produce orders")
    stop_all(main)

    admin.run_as_shown(fail_over)
    standby.run("echo later | moldau produce orders")
    expect_equal(standby.run("moldau consume orders --group billing --exit"), "later\n")
    expect_equal(standby.values("orders"), sorted([*ORDERS, "later"]))

    for host in main:
        host.run("; ".join(f"ip route del {route}" for route in routes))
    start_together(*main)
    a.wait_until_safe()
    admin.run(link_back)
    eventually(lambda: bool(admin.run_as_shown(describe)))
    admin.run(produce_again, diverged=re.search(r"orders\.diverged-\d+", admin.run(describe))[0])
    admin.run_as_shown(switch_back)
    expect_whole(main, lost=a, more=["uncopied", "later"])
