"""The recipes of docs/operating/cluster.md."""

import re
import signal

from tests.lib.harness import expect
from tests.manual.hosts import eventually, expect_equal
from tests.manual.pages import CLUSTER, section

ORDERS = sorted(str(number) for number in range(1, 61))


def write_orders(host, options=""):
    host.run(f"moldau topic create orders --partitions 4 {options}")
    host.run("seq 60 | sed 's/.*/&:&/' | moldau produce orders -K :")


def replicas(host, topic):
    return [each["replicas"] for each in host.query(f"topic describe {topic}")[0]["partitions"]]


def replica_counts(host):
    return {broker["id"]: broker["replicas"] for broker in host.query("cluster")["brokers"]}


def configured_host(site, node_id):
    host = site.host("abcd"[node_id - 1])
    host.configure(section(CLUSTER, "On three machines")[0], node_id=node_id)
    return host


def start_three_machines(site):
    _, make_id, start_first, start_other, add_voters = section(CLUSTER, "On three machines")
    a, b, c = (configured_host(site, node_id) for node_id in (1, 2, 3))
    cluster_id = a.run(make_id).strip()
    for host, block in ((a, start_first), (b, start_other), (c, start_other)):
        host.launch(block, id=cluster_id).wait_until_started()
    c.run(add_voters)
    eventually(a.voters, [1, 2, 3])
    a.wait_until_safe()
    return a, b, c


def start_together(*hosts):
    for host in hosts:
        host.launch()
    for host in hosts:
        host.wait_until_started()


def stop_all(hosts):
    """The last node would wait for a controller to take its leaderships."""
    for host in hosts:
        host.node.stop(signal.SIGKILL)


def expect_whole(hosts, lost, more=()):
    """The cluster is healthy, and has all records and takes more without the host `lost`."""
    first, second = (host for host in hosts if host is not lost)
    first.wait_until_safe()
    expect_equal(first.voters(), [1, 2, 3])
    lost.node.stop(signal.SIGKILL)
    first.run("moldau topic create later --replication-factor 2")
    first.run("echo last | moldau produce orders")
    eventually(lambda: second.values("orders"), sorted([*ORDERS, *more, "last"]))


def recipe_local_cluster(site):
    (start,) = section(CLUSTER, "Start a cluster")
    host = site.host("laptop").launch(start)
    host.node.wait_until(host.node.output)
    host.wait_until_safe()
    write_orders(host)
    eventually(lambda: [sorted(each) for each in replicas(host, "orders")], [[1, 2, 3]] * 4)
    host.node.stop(signal.SIGINT)
    host.run("rm -r cluster-data/node2/data")
    host.launch(start).node.wait_until(host.node.output)
    host.wait_until_safe()
    eventually(lambda: host.values("orders"), ORDERS)


def recipe_grow_a_node(site):
    start, add_voters, replicate = section(CLUSTER, "Grow a node into a cluster")
    a = site.host("a").launch("moldau start").wait_until_started()
    write_orders(a)
    a.run("moldau consume orders --group billing --from beginning --exit")
    a.run("echo 1 | moldau produce payments --transactional-id pay")
    a.node.stop()
    a.launch("moldau start --override listeners=PLAINTEXT://:9092,CONTROLLER://:9093 "
             "--override advertised.listeners=PLAINTEXT://a:9092,CONTROLLER://a:9093")
    cluster_id = a.wait_until_started().query("cluster")["cluster_id"]
    b, _ = (configured_host(site, node_id).launch(start, id=cluster_id).wait_until_started()
            for node_id in (2, 3))
    a.expect_finding("controller-not-voter")
    a.run(add_voters)
    eventually(a.voters, [1, 2, 3])
    eventually(lambda: a.health()["can_lose_a_node"], False)
    a.run(replicate)
    a.wait_until_safe()
    eventually(lambda: "\nhealthy" in a.run(section(CLUSTER, "Is the cluster healthy?")[0]))
    eventually(lambda: {each[0] for each in replicas(a, "orders")}, {1, 2, 3})
    a.node.stop(signal.SIGKILL)
    b.run("echo 2 | moldau produce payments --transactional-id pay")
    eventually(lambda: b.values("payments"), ["1", "2"])
    eventually(lambda: b.values("orders"), ORDERS)
    eventually(lambda: b.group_total("billing", "committed"), len(ORDERS))


def recipe_move_partitions_and_remove_a_node(site):
    plan, rebalance, drain, alter = section(CLUSTER, "Move partitions")[0].lines()
    plan_removal, remove = section(CLUSTER, "Remove a node")[0].lines()
    a, _, _ = hosts = start_three_machines(site)
    write_orders(a, "--replication-factor 2")
    d = configured_host(site, 4).launch(CLUSTER_ID=a.query("cluster")["cluster_id"])
    d.wait_until_started().run("moldau quorum add 4")
    eventually(lambda: a.health()["brokers"], ["up"] * 4)
    a.run(plan)
    expect_equal(replica_counts(a)[4], 0)
    a.run(rebalance)
    eventually(lambda: replica_counts(a), {1: 2, 2: 2, 3: 2, 4: 2})
    a.run(drain)
    eventually(lambda: replica_counts(a)[3], 0)
    a.run("moldau config unset broker 3 cordoned.log.dirs")
    a.run(alter)
    eventually(lambda: [len(each) for each in replicas(a, "orders")], [3] * 4)
    a.run(plan_removal)
    expect(replica_counts(a)[4] > 0, "the plan has emptied node 4")
    a.run(remove)
    d.node.expect_status(0)
    eventually(lambda: replica_counts(a), {1: 4, 2: 4, 3: 4})
    expect_whole(hosts, lost=a)


def recipe_follow_and_cancel_moves(site):
    show, follow, cancel = section(CLUSTER, "Move partitions")[1].lines()
    a, _, _ = start_three_machines(site)
    a.run("moldau topic create big --partitions 1 --replication-factor 2")
    a.run("seq -f %01000g 20000 | moldau produce big")
    before = replicas(a, "big")

    def interrupt_a_slow_move():
        job = a.start("moldau topic alter big --replication-factor 3 --throttle 10KiB")
        job.wait_until(lambda: a.query("cluster moves"))
        job.stop(signal.SIGINT)
        expect("big" in a.run(show), "the move has ended with its command")

    interrupt_a_slow_move()
    a.run(cancel)
    eventually(lambda: replicas(a, "big"), before)
    interrupt_a_slow_move()
    a.run(follow)
    expect_equal(a.query("cluster moves"), [])
    eventually(lambda: sorted(replicas(a, "big")[0]), [1, 2, 3])
    eventually(lambda: a.query("topic describe big")[0]["configs"], {})


def recipe_nearest_replica(site):
    _, rack, selector, _, client_rack = section(CLUSTER, "Read from the nearest replica")[0].lines()
    a, _, c = hosts = start_three_machines(site)
    for host in hosts:
        host.configure(rack if host is c else "broker.rack=elsewhere")
        host.configure(selector)
        host.node.stop()
        host.launch().wait_until_started().wait_until_safe()
    write_orders(a)
    a.configure(client_rack, "kcat.conf")

    def brokers_that_serve():
        printed = a.run("kcat -F kcat.conf -b a:9092 -C -t orders -o beginning -c 60 -J")
        return set(re.findall(r'"broker":(\d+)', printed))

    eventually(brokers_that_serve, {"3"})


def recipe_eligible_replicas(site):
    (upgrade,) = section(CLUSTER, "Turn on eligible leader replicas")
    feature = "eligible.leader.replicas.version"
    a = configured_host(site, 1)
    a.run('moldau storage format -t "$(moldau storage random-uuid)" -c server.properties '
          f"--standalone --feature {feature}=0")
    a.launch().wait_until_started()

    def level():
        return {each["feature"]: each["finalized"]
                for each in a.query("cluster features")}[feature]

    expect_equal(level(), 0)
    a.run(upgrade)
    eventually(level, 1)
