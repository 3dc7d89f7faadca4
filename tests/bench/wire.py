"""The few Kafka requests that the comparison sends itself, in versions without tagged fields."""

import collections
import socket
import struct
import time

ANSWER_SECONDS_MAX = 30
PRODUCE, LIST_OFFSETS, METADATA, API_VERSIONS = 0, 2, 3, 18
LATEST = -1

Partition = collections.namedtuple("Partition", "index leader isr")


class WireError(Exception):
    pass


def connect(port, timeout=ANSWER_SECONDS_MAX):
    return socket.create_connection(("127.0.0.1", port), timeout)


def frame(api_key, version, body):
    request = struct.pack(">hhih", api_key, version, 1, -1) + body
    return struct.pack(">i", len(request)) + request


def ask(connection, request):
    """The body of the response to a frame."""
    connection.sendall(request)
    (size,) = struct.unpack(">i", read_exactly(connection, 4))
    return read_exactly(connection, size)[4:]


def exchange(port, api_key, version, body, timeout=ANSWER_SECONDS_MAX):
    """One request on a connection of its own; the answer's body."""
    with connect(port, timeout) as connection:
        return ask(connection, frame(api_key, version, body))


def read_exactly(connection, size):
    parts = b""
    while len(parts) < size:
        part = connection.recv(size - len(parts))
        if not part:
            raise WireError("connection closed in mid-answer")
        parts += part
    return parts


def wait_for_answer(port, started, seconds_max, alive):
    """Seconds from `started` (time.monotonic) until ApiVersions is answered."""
    while time.monotonic() - started < seconds_max:
        alive()
        try:
            exchange(port, API_VERSIONS, 0, b"", 5)
            return time.monotonic() - started
        except (OSError, WireError):
            time.sleep(0.001)
    raise WireError(f"no answer within {seconds_max} s")


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def end_offsets_request(topic, indexes):
    body = struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", len(indexes))
    return frame(LIST_OFFSETS, 1,
                 body + b"".join(struct.pack(">iq", index, LATEST) for index in indexes))


def end_offsets(port, topic, indexes):
    """The sum of the partitions' end offsets; WireError while one of them has none to give."""
    partitions = len(indexes)
    with connect(port) as connection:
        answer = ask(connection, end_offsets_request(topic, indexes))
    at = 4 + 2 + len(topic)
    (count,) = struct.unpack_from(">i", answer, at)
    if count != partitions:
        raise WireError(f"{count} of {partitions} partitions answered")
    total = 0
    for index in range(count):
        _, error, _, offset = struct.unpack_from(">ihqq", answer, at + 4 + 22 * index)
        if error != 0:
            raise WireError(f"ListOffsets: error {error}")
        total += offset
    return total


def wait_for_offsets(port, topic, partitions, seconds_max, alive):
    """The sum of the end offsets as soon as every partition answers. Asked less often the longer it
    takes: with thousands of partitions the question itself is work."""
    last, started = None, time.monotonic()
    until = started + seconds_max
    while time.monotonic() < until:
        alive()
        try:
            return end_offsets(port, topic, range(partitions))
        except (OSError, WireError) as error:
            last = error
            time.sleep(max(0.002, (time.monotonic() - started) / 100))
    raise WireError(f"no end offsets of {topic} within {seconds_max} s: {last}")


class Fields:
    """Reads a response from its start."""

    def __init__(self, body):
        self.body, self.at = body, 0

    def take(self, layout):
        values = struct.unpack_from(">" + layout, self.body, self.at)
        self.at += struct.calcsize(">" + layout)
        return values[0] if len(values) == 1 else values

    def skip_string(self):
        size = self.take("h")
        self.at += max(0, size)

    def numbers(self):
        return [self.take("i") for _ in range(self.take("i"))]


def metadata(port, topic=None):
    """The ids of the brokers, and the topic's partitions."""
    topics = struct.pack(">i", 1) + string(topic) if topic else struct.pack(">i", 0)
    fields = Fields(exchange(port, METADATA, 4, topics + b"\0"))
    brokers, partitions = [], []
    for _ in range(fields.take("4xi")):
        brokers.append(fields.take("i"))
        fields.skip_string()  # host
        fields.take("i")
        fields.skip_string()  # rack
    fields.skip_string()  # cluster id
    for _ in range(fields.take("4xi")):
        fields.take("h")
        fields.skip_string()
        for _ in range(fields.take("xi")):
            index, leader = fields.take("2xii")
            fields.numbers()  # replicas
            partitions.append(Partition(index, leader, fields.numbers()))
    return brokers, partitions


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def batch_of_one():
    now = int(time.time() * 1000)
    record = b"\x0e\0\0\0\x01\x02x\0"  # no key, the value x
    checked = struct.pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1) + record
    return struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked


def produce(port, topic, index):
    """One record with acks=all. True when it is acknowledged; WireError when it is not."""
    batch = batch_of_one()
    body = (struct.pack(">hhii", -1, -1, ANSWER_SECONDS_MAX * 1000, 1) + string(topic) +
            struct.pack(">iii", 1, index, len(batch)) + batch)
    (error,) = struct.unpack_from(">h", exchange(port, PRODUCE, 3, body), 14 + len(topic))
    if error != 0:
        raise WireError(f"Produce: error {error}")
    return True
