"""`moldau.share.order=key` with the share consumers of Java, franz-go and librdkafka."""

import contextlib

from tests.lib.balancers import Balanced, Edge, add_listener
from tests.lib.harness import Cluster, expect, guards
from tests.queues.accounts import ORDERED, Accounts
from tests.queues.workers import COMMANDS, SETTINGS, Worker, set_group, wait_until_finished

# Kills must not drive an entry to the delivery limit, which would finish it.
DELIVERIES_MAX = 25
PATIENT = SETTINGS | {
    "group.share.max.delivery.count.limit": DELIVERIES_MAX,
    "transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1}
# So that workers hold records most of the time.
WORK_MS = 5
LIMITS = (None, 4)


class Tellers(contextlib.ExitStack):
    """For each client a group of its name, with one member in each acquire mode."""

    def __init__(self, folder, cluster, bootstrap, prefix=()):
        super().__init__()
        self.folder, self.cluster, self.bootstrap, self.prefix = folder, cluster, bootstrap, prefix
        self.accounts = Accounts(cluster, "entries")
        self.workers = {client: [] for client in COMMANDS}

    def hire(self, client, limit):
        self.workers[client].append(self.enter_context(Worker(
            self.folder, client, self.bootstrap, client, "entries", self.prefix, WORK_MS, limit)))

    def begin(self):
        for client in COMMANDS:
            set_group(self.cluster, client, share_delivery_count_limit=DELIVERIES_MAX,
                      share_record_lock_duration_ms=5000, share_isolation_level="read_committed",
                      **ORDERED)
            for limit in LIMITS:
                self.hire(client, limit)
        self.accounts.write_transactions()
        self.keep_busy()

    def keep_busy(self):
        """Until each living worker has got a further record."""
        before = {worker: len(worker.lines()) for workers in self.workers.values()
                  for worker in workers if not worker.is_killed}

        def all_work():
            idle = [worker for worker, count in before.items() if len(worker.lines()) == count]
            # An idle worker whose group has finished needs more.
            newest = f"e{len(self.accounts.entries) - 1}"
            if any(each.name == newest for worker in idle for other in self.workers[worker.client]
                   for each in other.deliveries()):
                self.accounts.write(["lz4"])
            return not idle

        self.accounts.write()
        self.cluster.wait("each worker gets records", all_work)

    def replace(self, limit):
        self.accounts.write()
        for client, workers in self.workers.items():
            next(each for each in reversed(workers) if each.limit == limit).kill()
            self.hire(client, limit)

    def crash(self, *nodes):
        self.accounts.write()
        for node in nodes:
            node.kill()
        if any(node.is_up for node in self.cluster):
            self.accounts.write(["zstd"])
        self.cluster.start()
        self.cluster.wait_for_full_isr("entries")

    def audit(self):
        self.keep_busy()
        for client, workers in self.workers.items():
            wait_until_finished(self.cluster, client)
            print(f"     {client}: {self.accounts.audit(workers)}")
        stored = self.cluster.run("consume", "entries", "--from-beginning", "--exit", "--format",
                                  "%k:%s\\n", "--isolation", "read_committed").stdout.splitlines()
        expect(stored == [entry.line() for entry in self.accounts.entries], "the topic differs")


def lose_a_leader_and_workers(folder, cluster, bootstrap, prefix=()):
    with Tellers(folder, cluster, bootstrap, prefix) as tellers:
        tellers.begin()
        tellers.crash(cluster.leader("entries"))
        tellers.replace(LIMITS[1])
        tellers.audit()


def behind_one_address(folder, view):
    with Balanced(folder, PATIENT | {"moldau.routing.view": view}) as front:
        front.wait_until_served()
        lose_a_leader_and_workers(folder, front.cluster, front.bootstrap, front.prefix)


@guards("queue")
def test_balances_are_exact_after_kills_of_brokers_and_workers(folder):
    with (Cluster(folder, 3, PATIENT) as cluster,
          Tellers(folder, cluster, cluster.bootstrap) as tellers):
        tellers.begin()
        tellers.replace(LIMITS[0])
        tellers.crash(cluster.leader("entries"))
        tellers.keep_busy()
        tellers.crash(*cluster)
        tellers.audit()


@guards("queue")
def test_balances_are_exact_behind_one_address(folder):
    behind_one_address(folder, "real")


@guards("queue")
def test_balances_are_exact_in_the_single_view(folder):
    behind_one_address(folder, "single")


@guards("queue")
def test_balances_are_exact_through_an_edge(folder):
    with Cluster(folder, 3, PATIENT, start=False) as cluster:
        servers = add_listener(cluster, "EDGES",
                               settings={"moldau.edge.principals": "User:ANONYMOUS"}).values()
        cluster.format()
        cluster.start()
        with Edge(folder, servers).start() as edge:
            lose_a_leader_and_workers(folder, cluster, edge.bootstrap)


@guards("queue")
def test_balances_are_exact_after_many_kills_of_a_sole_node(folder):
    with (Cluster(folder, 1, PATIENT) as cluster,
          Tellers(folder, cluster, cluster.bootstrap) as tellers):
        tellers.begin()
        for _ in range(6):
            tellers.crash(*cluster)
            tellers.keep_busy()
        tellers.audit()
