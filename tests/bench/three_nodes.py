"""Three combined nodes of one system as one broker to measure, and how long a failover takes."""

import concurrent.futures
import os
import signal
import time

from tests.bench import brokers, wire

WAIT_SECONDS_MAX = 180
RETRY_SECONDS = 0.005
FAILOVER_PARTITIONS = 3


class Trio:
    """What Bench asks of a Broker. CPU is the sum of the nodes, memory that of the largest."""

    def __init__(self, nodes):
        self.nodes = dict(enumerate(nodes, 1))
        self.name, self.port = nodes[0].name, nodes[0].port
        voters = ",".join(f"{number}@127.0.0.1:{node.port + 1}"
                          for number, node in self.nodes.items())
        for number, node in self.nodes.items():
            node.join([f"node.id={number}", f"controller.quorum.voters={voters}",
                       "default.replication.factor=3", "min.insync.replicas=2",
                       "transaction.state.log.replication.factor=3",
                       "transaction.state.log.min.isr=2"])

    def start(self):
        began = time.monotonic()
        # No node responds before a majority runs.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: node.start(), self.nodes.values()))
        self.wait("three brokers", lambda: all(
            len(wire.metadata(node.port)[0]) == len(self.nodes) for node in self.nodes.values()))
        return time.monotonic() - began

    def wait(self, what, probe):
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        last = None
        while time.monotonic() < deadline:
            try:
                if found := probe():
                    return found
            except (OSError, wire.WireError) as error:
                last = error
            time.sleep(RETRY_SECONDS)
        raise self.error(f"not within {WAIT_SECONDS_MAX} s: {what} ({last})")

    def in_sync(self, topic):
        """The partitions, once every node knows all replicas to be in sync."""
        def probe():
            self.check_alive()
            views = [wire.metadata(node.port, topic)[1] for node in self.nodes.values()]
            is_full = all(len(each.isr) == len(self.nodes) for view in views for each in view)
            return is_full and all(views) and views[0]

        return self.wait(f"all replicas of {topic} in sync", probe)

    def offsets(self, topic, _partitions, _seconds_max):
        def probe():
            partitions = self.in_sync(topic)
            return all(each.leader in self.nodes for each in partitions) and [
                wire.end_offsets(self.nodes[each.leader].port, topic, [each.index])
                for each in partitions]

        return sum(self.wait(f"the end offsets of {topic}", probe))

    def acknowledged_again(self, topic, index, victim):
        """Waits until the partition's leader, as the other nodes know it, takes a record."""
        witness = next(node for node in self.nodes.values() if node is not victim)

        def probe():
            partitions = wire.metadata(witness.port, topic)[1]
            leader = next((self.nodes.get(each.leader) for each in partitions
                           if each.index == index), None)
            return leader not in (None, victim) and wire.produce(leader.port, topic, index)

        self.wait(f"an acknowledgement of {topic}-{index}", probe)

    def failover_seconds(self, topic, victim, number):
        """From the signal until every partition has acknowledged a new record with acks=all. Then
        the victim comes back."""
        indexes = [each.index for each in self.in_sync(topic)]
        for index in indexes:
            self.acknowledged_again(topic, index, None)
        with concurrent.futures.ThreadPoolExecutor(len(indexes)) as pool:
            began = time.monotonic()
            os.kill(victim.pid, number)
            list(pool.map(lambda index: self.acknowledged_again(topic, index, victim), indexes))
            seconds = time.monotonic() - began
        if number == signal.SIGSTOP:
            os.kill(victim.pid, signal.SIGCONT)
        else:
            victim.end(signal.SIGKILL)
            victim.start()
        self.in_sync(topic)
        return seconds

    def other_leader(self, topic, controller):
        """A node that leads a partition of the topic and is not the active controller."""
        for each in self.in_sync(topic):
            if each.leader != controller:
                return self.nodes[each.leader]
        raise self.error(f"the active controller leads all partitions of {topic}")

    def pids(self):
        return [node.pid for node in self.nodes.values()]

    def has_files_of(self, topic):
        return any(node.has_files_of(topic) for node in self.nodes.values())

    def check_alive(self):
        for node in self.nodes.values():
            node.check_alive()

    def cpu_seconds(self):
        return sum(node.cpu_seconds() for node in self.nodes.values())

    def polled_seconds(self):
        return sum(node.polled_seconds() for node in self.nodes.values())

    def memory_mb(self, line="VmRSS"):
        return max(node.memory_mb(line) for node in self.nodes.values())

    def destroy(self):
        for node in self.nodes.values():
            node.destroy()

    def error(self, what):
        tails = "".join(f"\nnode {number}:\n{node.tail()}" for number, node in self.nodes.items())
        return brokers.BrokerError(f"{self.name}: {what}; the ends of the logs:{tails}")
