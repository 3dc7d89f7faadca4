"""The faults. Each is a function of a trial, its cluster and the victim. It returns when the fault
has ended; trial.py then waits until the cluster is whole, and checks the clients' histories."""

import dataclasses
import select
import shutil
import socket
import time
from collections.abc import Callable

import confluent_kafka as kafka
from confluent_kafka.admin import AdminClient

from tests.lib.harness import expect, guards
from tests.lib.node import MOLDAU
from tests.network.deployment import BROKER, CONTROLLER, Deployment
from tests.network.machines import CLIENTS, HangingDisk, MemoryDisk, RealDisk, run
from tests.network.sites import Sites
from tests.network.workload import PARTITIONS, create_topics, read_all, retry

SILENT_CONNECTIONS_MAX = 10
FAULTS = {}


@dataclasses.dataclass
class Fault:
    inject: Callable
    has_victim: bool = True
    deployment: type = Deployment
    disk: type = MemoryDisk
    has_sidecars: bool = False
    settings: dict = dataclasses.field(default_factory=dict)
    # Words that the checker must report, for a fault that no cluster can survive.
    violations: tuple = ()


def fault(**options):
    def register(inject):
        FAULTS[inject.__name__.replace("_", "-")] = Fault(inject, **options)
        return inject

    return register


@guards("crash")
@fault()
def kill(trial, _cluster, victim):
    """kill -9, and a start on the same machine."""
    victim.kill()
    trial.hold()
    victim.launch()


@guards("lost-machine", short=True)
@fault()
def vanished_machine(trial, cluster, victim):
    """A machine goes silent for good. Its node returns with its disk, under a new address."""
    victim.machine.disconnect()
    victim.kill()
    trial.hold()
    victim.move_to(cluster.network.new_machine())
    victim.launch()


@guards("lost-machine")
@fault()
def hung_machine(trial, _cluster, victim):
    """A machine stops, with its network, and later continues."""
    victim.pause()
    victim.machine.disconnect()
    trial.hold()
    victim.machine.reconnect()
    victim.resume()


@guards("lost-machine", "lost-rack")
@fault(deployment=Sites)
def lost_site(trial, cluster, victim):
    """Of three sites 80 ms apart, with TLS and 1 % loss, the leading one is lost with its disk."""
    victim.machine.disconnect()
    victim.kill()
    victim.erase()
    trial.hold()
    trial.workload.wait_for_progress("all clients resume without the site")
    trial.end_fault()
    cluster.join_again(cluster.replace(victim))


@guards("empty-disk")
@fault()
def replaced_disk(trial, cluster, victim):
    """A node returns with an empty disk, as the manual says."""
    victim.kill()
    victim.erase()
    trial.hold()
    trial.end_fault()
    cluster.join_again(victim)


@guards("standalone-voter")
@fault()
def standalone_disk(trial, cluster, victim):
    """All nodes restart. The first has an empty disk that was formatted with --standalone."""
    for node in cluster:
        node.kill()
    victim.erase()
    victim.format("--standalone")
    # No client can tell this second cluster from the first, because it has the same id.
    victim.machine.drop(f"ip saddr {CLIENTS} meta l4proto tcp")
    victim.launch()
    # The founder may end by itself when it meets the others, so the cluster does not watch it.
    founder, victim.process = victim.process, None
    cluster.wait("the new quorum has a leader", lambda: founder.poll() is not None or any(
        path.stat().st_size for path in victim.data.glob("__cluster_metadata-0/*.log")), 30)
    time.sleep(1)
    for node in cluster.others(victim):
        node.launch()
    trial.hold()
    founder.kill()
    founder.wait()
    victim.erase()
    victim.machine.reconnect()
    trial.end_fault()
    cluster.join_again(victim)


@guards("replaced-process")
@fault()
def replaced_broker(trial, cluster, victim):
    """A hung node is replaced. Its old process continues, and then the replacement restarts."""
    victim.pause()
    victim.machine.disconnect()
    trial.hold()
    replacement = cluster.replace(victim)
    cluster.join_again(replacement)
    cluster.wait_until_whole()
    elect_preferred(cluster, trial.workload.topics[0], replacement)
    victim.machine.reconnect()
    victim.resume()
    trial.hold()
    replacement.kill()
    trial.hold()
    if not cluster.kafka_home:
        with trial.noting_failure():
            cluster.wait("the old process ends", lambda: victim.process.poll() is not None,
                         trial.options.limit)
    victim.destroy()
    replacement.launch()


@guards("stale-name", short=True)
@fault()
def swapped_addresses(_trial, cluster, victim):
    """Two nodes restart with each other's addresses, and their names are stale for 5 s."""
    pair = victim, bystander(cluster, victim)
    cluster.network.names.set_fault(stale={node.name: node.machine.address for node in pair})
    for node in pair:
        node.kill()
    for node, machine in zip(pair, [pair[1].machine, pair[0].machine], strict=True):
        node.move_to(machine)
    for node in pair:
        node.launch()
    time.sleep(5)
    cluster.network.names.set_fault()


@guards("stale-name")
@fault(settings={"connections.max.idle.ms": 5000})
def slow_name_server(trial, cluster, victim):
    """Each lookup takes 5 s, and a node restarts."""
    cluster.network.names.set_fault(delay=5)
    # Meanwhile the connections of the first election close as idle, as in a cluster of some age.
    time.sleep(7)
    victim.kill()
    victim.launch()
    trial.hold()
    with trial.noting_failure():
        cluster.wait_until_whole()
    cluster.network.names.set_fault()


@guards("stale-name")
@fault(has_victim=False)
def no_name_server(trial, cluster, _victim):
    """The followers swap addresses. Later the name server fails, and the controller is killed."""
    controller = cluster.active_controller()
    swapped_addresses(trial, cluster, cluster.others(controller)[0])
    cluster.wait_until_whole()
    time.sleep(2)  # A controller looks the voters up every second.
    cluster.network.names.set_fault(down=True)
    controller.kill()
    trial.hold()
    cluster.network.names.set_fault()
    controller.launch()


@guards("hung-disk", short=True)
@fault(disk=HangingDisk)
def hung_disk(trial, _cluster, victim):
    """A node's disk completes no operation, and reports no error."""
    victim.disk.hang()
    trial.hold()
    victim.disk.resume()


@guards("cut-link", short=True)
@fault()
def unreachable_leader(trial, _cluster, victim):
    """No node reaches the victim's ports. Clients do, and the victim's own connections work."""
    victim.machine.drop(f"ip saddr != {CLIENTS} tcp dport {{ {BROKER}, {CONTROLLER} }}")
    trial.hold()
    victim.machine.reconnect()


@guards("cut-link")
@fault()
def cut_link(trial, cluster, victim):
    """Two nodes lose each other, and both reach the third."""
    other = bystander(cluster, victim).machine.address
    victim.machine.drop(f"ip saddr {other}")
    victim.machine.drop(f"ip daddr {other}", "output")
    trial.hold()
    victim.machine.reconnect()


@guards("cut-off-node")
@fault()
def cut_off_node(trial, cluster, victim):
    """A node loses the controllers, and later all other nodes. Clients reach it throughout."""
    for ports in f"{CONTROLLER}", f"{{ {BROKER}, {CONTROLLER} }}":
        with socket.create_connection((victim.machine.address, BROKER)) as client:
            for side in "sport", "dport":
                victim.machine.drop(f"ip saddr != {CLIENTS} tcp {side} {ports}")
            trial.hold()
            cluster.wait("an idle client is let go",
                         lambda: select.select([client], [], [], 0)[0], trial.options.limit)
        victim.machine.reconnect()
        cluster.wait_until_whole()


@guards("stale-name")
@fault()
def silent_connection(trial, cluster, victim):
    """One connection to a peer loses all packets, and new ones work. Each busy one has its turn."""
    busy = [(port, *each) for port in (CONTROLLER, BROKER)
            for each in victim.machine.busy_connections(port)]
    expect(busy, f"node {victim.id} has no connection to a peer")
    for port, own_port, peer in busy[:SILENT_CONNECTIONS_MAX]:
        if (own_port, peer) in victim.machine.busy_connections(port):
            trial.log(f"the connection from port {own_port} to {peer}:{port} goes silent")
            victim.machine.drop(f"ip daddr {peer} tcp sport {own_port}", "output")
            victim.machine.drop(f"ip saddr {peer} tcp dport {own_port}")
            trial.hold()
            cluster.wait_until_whole()
    victim.machine.reconnect()


@guards("slow-nodes", short=True)
@fault(has_victim=False, has_sidecars=True)
def proxy_restart(_trial, cluster, _victim):
    """The load balancer, and a proxy before each inter-broker listener, are away for 0.3 s."""
    for proxy in cluster.proxies:
        proxy.kill()
    time.sleep(0.3)
    for proxy in cluster.proxies:
        proxy.start()


@guards("slow-nodes")
@fault(has_victim=False)
def slow_nodes(_trial, cluster, _victim):
    """All nodes pause together for 1, 2, 4 and 6 s, and run for a second between."""
    for seconds in 1, 2, 4, 6:
        time.sleep(1)
        for node in cluster:
            node.pause()
        time.sleep(seconds)
        for node in cluster:
            node.resume()


@guards("slow-nodes")
@fault(has_victim=False, disk=HangingDisk)
def slow_disks(_trial, cluster, _victim):
    """All disks hang together for 10 s."""
    for node in cluster:
        node.disk.hang()
    time.sleep(10)
    for node in cluster:
        node.disk.resume()


@guards("long-absence")
@fault(settings={"log.cleaner.backoff.ms": 250})
def long_absence(trial, cluster, victim):
    """A replica misses tombstones and abort markers for over delete.retention.ms, then leads."""
    topic = "compacted"
    replicas = [node.id for node in (victim, *cluster.others(victim))]
    create_topics(cluster, [topic], [replicas] * PARTITIONS, {
        "cleanup.policy": "compact", "delete.retention.ms": "1000", "segment.ms": "400",
        "min.cleanable.dirty.ratio": "0"})
    plain = kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    atomic = kafka.Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": topic})

    def put(producer, key, value="value"):
        errors = []
        for partition in range(PARTITIONS):
            producer.produce(topic, value, key, partition,
                             on_delivery=lambda error, _: errors.append(error))
        producer.flush(trial.options.limit)
        expect(errors == [None] * PARTITIONS, f"the sends of '{key}' gave {errors}")

    def compact():
        # Segments roll, and the cleaner runs, only while records come.
        for _ in range(14):
            put(plain, "updated")
            time.sleep(0.5)

    def live_keys():
        table = {(each.partition(), each.key().decode()): each.value()
                 for each in read_all(cluster, [topic])}
        return {key for key, value in table.items() if value}

    retry(atomic.init_transactions)
    atomic.begin_transaction()
    put(plain, "deleted")
    put(atomic, "aborted")
    victim.kill()
    put(plain, "deleted", None)
    retry(atomic.abort_transaction)
    compact()
    # On a replica without the abort marker, this commit marker covers the aborted records too.
    atomic.begin_transaction()
    put(atomic, "committed")
    retry(atomic.commit_transaction)
    compact()
    victim.launch()
    trial.end_fault()
    cluster.wait_until_whole()
    elect_preferred(cluster, topic, victim, PARTITIONS)
    wanted = {(each, key) for each in range(PARTITIONS) for key in ("updated", "committed")}
    keys = cluster.wait("the live keys are read", lambda: wanted <= (got := live_keys()) and got)
    with trial.noting_failure():
        expect(keys == wanted, f"node {victim.id} has brought back {sorted(keys - wanted)}")


@fault(has_victim=False, violations=("was acknowledged at", "is lost", "not in the log"))
def planted_loss(trial, cluster, _victim):
    """All disks go back to an older copy. The trial passes only if the checker reports the loss."""
    def restart_with(change):
        for node in cluster:
            node.kill()
        for node in cluster:
            change(node.data, node.data.with_name("copy"))
        cluster.start()

    def restore(data, copy):
        shutil.rmtree(data)
        copy.rename(data)

    restart_with(shutil.copytree)
    for _ in range(3):
        trial.workload.wait_for_progress("the clients write what will be lost")
    trial.before_check = lambda: restart_with(restore)


@fault(has_victim=False, disk=RealDisk,
       settings={"log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0})
def saturation(trial, cluster, _victim):
    """No fault: producers write as fast as the cluster takes it. Only with --saturate."""
    create_topics(cluster, ["flood"], [[1, 2, 3], [2, 3, 1], [3, 1, 2]] * 4, {
        "segment.bytes": str(16 << 20), "retention.bytes": str(32 << 20),
        "file.delete.delay.ms": "0"})
    trial.notes += run(MOLDAU, "bench", "produce", "-b", cluster.bootstrap, "-t", "flood", "--keep",
                       "--seconds", trial.options.saturate, "--acks", "all", "--clients", 4,
                       "--cores", 2).splitlines()


def bystander(cluster, victim):
    """A node that is neither the victim nor the active controller."""
    controller = cluster.active_controller()
    return next(node for node in cluster.others(victim) if node is not controller)


def elect_preferred(cluster, topic, node, partitions=1):
    """Asks for preferred elections until the node leads that many partitions of the topic."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})

    def leads():
        admin.elect_leaders(kafka.ElectionType.PREFERRED).exception()
        return all(partitions <= sum(name == topic and state[0] == node.id
                                     for (name, _), state in each.view()[1].items())
                   for each in cluster)

    cluster.wait(f"node {node.id} leads {topic}", leads)
