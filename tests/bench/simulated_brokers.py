"""Brokers that only register with a quorum of controllers and send it heartbeats."""

import os
import socket
import threading
import time

from tests.bench import brokers, wire
from tests.lib.messages import error_of

TOPIC_ALREADY_EXISTS = 36
HEARTBEAT_SECONDS = 0.5
RETRY_SECONDS = 0.01
WAIT_SECONDS_MAX = 120
CAUGHT_UP = 1 << 60  # as its offset in the metadata log
FEATURES = ["metadata.version", "kraft.version", "eligible.leader.replicas.version",
            "group.version", "share.version", "streams.version", "transaction.version",
            "moldau.version", "moldau.synced.writes"]


class Quorum:
    """Finds the active controller among these ports."""

    def __init__(self, ports):
        self.ports, self.active = ports, ports[0]

    def ask(self, api, version, accepted=(0,), **given):
        """The first response with an accepted error code."""
        deadline, last = time.monotonic() + WAIT_SECONDS_MAX, None
        while time.monotonic() < deadline:
            for port in sorted(self.ports, key=lambda each: each != self.active):
                try:
                    with wire.connect(port) as connection:
                        response = connection.call(api, version, **given)
                except OSError as error:
                    last = error
                    continue
                if (last := error_of(response)) in accepted:
                    self.active = port
                    return response
            time.sleep(RETRY_SECONDS)
        raise wire.WireError(f"no controller took {api}: {last}")

    def create_topic(self, name, partitions):
        """Returns when the topic is committed. It has three replicas."""
        self.ask("CreateTopics", 4, (0, TOPIC_ALREADY_EXISTS), name=name, num_partitions=partitions,
                 replication_factor=3, assignments=[], configs=[],
                 timeout_ms=WAIT_SECONDS_MAX * 1000)


class SimulatedBroker:
    """Unfenced when it is made. It keeps no log, so it never joins an ISR that it has left."""

    def __init__(self, quorum, broker_id):
        self.quorum, self.id = quorum, broker_id
        # Controllers connect to a broker to see that it lives.
        self.listener = socket.create_server(("127.0.0.1", 0))
        host, port = self.listener.getsockname()
        self.epoch = quorum.ask(
            "BrokerRegistration", 4, broker_id=broker_id, cluster_id=brokers.CLUSTER_ID,
            incarnation_id=os.urandom(16), log_dirs=[os.urandom(16)],
            listeners=[{"name": "PLAINTEXT", "host": host, "port": port}],
            features=[{"name": name, "max_supported_version": 1000} for name in FEATURES],
        )["broker_epoch"]
        self.longest_wait = 0.0
        self.heartbeat()
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def heartbeat(self, want_fence=False):
        """Whether the broker is fenced. A change is committed before the response."""
        began = time.monotonic()
        response = self.quorum.ask("BrokerHeartbeat", 0, broker_id=self.id, broker_epoch=self.epoch,
                                   current_metadata_offset=CAUGHT_UP, want_fence=want_fence)
        self.longest_wait = max(self.longest_wait, time.monotonic() - began)
        return response["is_fenced"]

    def run(self):
        while not self.ended.wait(HEARTBEAT_SECONDS):
            self.heartbeat()

    def end_heartbeats(self):
        self.ended.set()
        self.thread.join()
