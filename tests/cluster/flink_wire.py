"""The requests of Flink's exactly-once sink, which takes a new transactional id for each subtask
and checkpoint. Many transactions are under way at once, so that days pass in minutes. The
schemas' writer is too slow for that."""

import contextlib
import socket
import struct
import time

from tests.lib.batches import batch
from tests.lib.messages import sized

PRODUCE, FIND_COORDINATOR, INIT_PRODUCER_ID, ADD_PARTITIONS, END_TXN = 0, 10, 22, 24, 26
SUBTASKS = 8
TOPIC = "sink"
WAIT_SECONDS_MAX = 60
# No producer id is at hand yet, or markers are being written. Any other error is a refusal.
PASSING = (14, 51)
# Also: the coordinator is not elected yet.
STARTING = (*PASSING, 15, 16)


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def id_of(number):
    return f"kafka-sink-{number % SUBTASKS}-{number // SUBTASKS}"


def sized_batch(producer):
    return sized(batch(b"x", producer=(*struct.unpack(">qh", producer), 0), transactional=True))


class ResponseError(Exception):
    def __init__(self, key, code):
        super().__init__(f"a request of API {key} got the error {code}")
        self.code = code


class Sink(contextlib.ExitStack):
    """Talks to one broker. `producers` maps the numbers of ids to a producer id and epoch each."""

    def __init__(self, port, partitions, connections):
        super().__init__()
        self.indexes = [struct.pack(">i", index) for index in range(partitions)]
        self.topic = struct.pack(">i", 1) + string(TOPIC) + struct.pack(">i", partitions)
        self.streams = []
        for _ in range(connections):
            with socket.create_connection(("127.0.0.1", port), WAIT_SECONDS_MAX) as peer:
                peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.streams.append(self.enter_context(peer.makefile("rwb", 1 << 16)))

    def ask(self, key, bodies, errors=">4xh", passing=PASSING):
        """`errors` is the layout of a response's error codes."""
        header = struct.pack(">hhih", key, 3 if key == PRODUCE else 1, 0, -1)
        responses, deadline = {}, time.monotonic() + WAIT_SECONDS_MAX
        while True:
            left = [number for number in bodies if number not in responses]
            turns = [(stream, left[at::len(self.streams)])
                     for at, stream in enumerate(self.streams)]
            for stream, numbers in turns:
                for number in numbers:
                    request = header + bodies[number]
                    stream.write(struct.pack(">i", len(request)) + request)
                stream.flush()
            for stream, numbers in turns:
                for number in numbers:
                    response = stream.read(struct.unpack(">i4x", stream.read(8))[0] - 4)
                    error = next(filter(None, struct.unpack_from(errors, response)), 0)
                    if not error:
                        responses[number] = response
                    elif error not in passing or time.monotonic() > deadline:
                        raise ResponseError(key, error)
            if len(responses) == len(bodies):
                return responses
            time.sleep(0.05)

    def create_coordinators(self):
        self.ask(FIND_COORDINATOR, {0: string("any") + b"\1"}, passing=STARTING)

    def init(self, numbers, passing=PASSING):
        bodies = {number: string(id_of(number)) + struct.pack(">i", 900_000) for number in numbers}
        responses = self.ask(INIT_PRODUCER_ID, bodies, passing=passing)
        return {number: response[6:16] for number, response in responses.items()}

    def add(self, producers):
        added = self.topic + b"".join(self.indexes)
        self.ask(ADD_PARTITIONS, {n: string(id_of(n)) + p + added for n, p in producers.items()},
                 f">{4 + len(self.topic)}x" + "4xh" * len(self.indexes))

    def produce(self, producers):
        """One record to each partition."""
        terms = struct.pack(">hi", -1, 1000 * WAIT_SECONDS_MAX) + self.topic
        records = {number: sized_batch(producer) for number, producer in producers.items()}
        self.ask(PRODUCE, {number: string(id_of(number)) + terms + each.join(self.indexes) + each
                           for number, each in records.items()},
                 f">{len(self.topic)}x" + "4xh16x" * len(self.indexes))

    def commit(self, producers, passing=PASSING):
        self.ask(END_TXN, {n: string(id_of(n)) + p + b"\1" for n, p in producers.items()},
                 passing=passing)
