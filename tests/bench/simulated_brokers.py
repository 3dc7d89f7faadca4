"""Brokers that only register with a quorum of controllers and send it heartbeats."""

import os
import socket
import struct
import threading
import time

from tests.bench import brokers, wire

CREATE_TOPICS, REGISTRATION, HEARTBEAT = 19, 62, 63
TOPIC_ALREADY_EXISTS = 36
HEARTBEAT_SECONDS = 0.5
RETRY_SECONDS = 0.01
WAIT_SECONDS_MAX = 120
CAUGHT_UP = 1 << 60  # as its offset in the metadata log
FEATURES = ["metadata.version", "kraft.version", "eligible.leader.replicas.version",
            "group.version", "share.version", "streams.version", "transaction.version",
            "moldau.version", "moldau.synced.writes"]


def compact(text):
    return bytes([len(text) + 1]) + text.encode()


class Quorum:
    """Finds the active controller among these ports."""

    def __init__(self, ports):
        self.ports, self.active = ports, ports[0]

    def ask(self, api_key, version, body, error_at, accepted=(0,)):
        """The first response with an accepted error code at that position."""
        deadline, last = time.monotonic() + WAIT_SECONDS_MAX, None
        while time.monotonic() < deadline:
            for port in sorted(self.ports, key=lambda each: each != self.active):
                try:
                    response = wire.exchange(port, api_key, version, body)
                except (OSError, wire.WireError) as error:
                    last = error
                    continue
                (last,) = struct.unpack_from(">h", response, error_at)
                if last in accepted:
                    self.active = port
                    return response
            time.sleep(RETRY_SECONDS)
        raise wire.WireError(f"no controller took request {api_key}: {last}")

    def create_topic(self, name, partitions):
        """Returns when the topic is committed. It has three replicas."""
        body = (struct.pack(">i", 1) + wire.string(name) +
                struct.pack(">ihiii?", partitions, 3, 0, 0, WAIT_SECONDS_MAX * 1000, False))
        self.ask(CREATE_TOPICS, 4, body, 10 + len(name), (0, TOPIC_ALREADY_EXISTS))


class SimulatedBroker:
    """Unfenced when it is made. It keeps no log, so it never joins an ISR that it has left."""

    def __init__(self, quorum, broker_id):
        self.quorum, self.id = quorum, broker_id
        # Controllers connect to a broker to see that it lives.
        self.listener = socket.create_server(("127.0.0.1", 0))
        features = b"".join(compact(name) + struct.pack(">hhx", 0, 1000) for name in FEATURES)
        body = (struct.pack(">xi", broker_id) + compact(brokers.CLUSTER_ID) + os.urandom(16) +
                b"\2" + compact("PLAINTEXT") + compact("127.0.0.1") +
                struct.pack(">Hhx", self.listener.getsockname()[1], 0) +
                bytes([len(FEATURES) + 1]) + features +
                b"\0\0\2" + os.urandom(16) + struct.pack(">qx", -1))  # no rack, one directory
        (self.epoch,) = struct.unpack_from(">q", quorum.ask(REGISTRATION, 4, body, 5), 7)
        self.longest_wait = 0.0
        self.heartbeat()
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def heartbeat(self, want_fence=False):
        """Whether the broker is fenced. A change is committed before the response."""
        body = struct.pack(">xiqq??x", self.id, self.epoch, CAUGHT_UP, want_fence, False)
        began = time.monotonic()
        response = self.quorum.ask(HEARTBEAT, 0, body, 5)
        self.longest_wait = max(self.longest_wait, time.monotonic() - began)
        return bool(response[8])

    def run(self):
        while not self.ended.wait(HEARTBEAT_SECONDS):
            self.heartbeat()

    def end_heartbeats(self):
        self.ended.set()
        self.thread.join()
