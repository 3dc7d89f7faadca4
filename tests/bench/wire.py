"""The few Kafka requests that the comparison sends itself.

ListOffsets and Metadata are read by hand: the schemas' reader would add to the measured times.
"""

import collections
import struct
import time

from tests.lib.batches import batch
from tests.lib.messages import Connection, request, encode, frame

ANSWER_SECONDS_MAX = 30
LATEST = -1

Partition = collections.namedtuple("Partition", "index leader isr")


class WireError(Exception):
    pass


def connect(port, timeout=ANSWER_SECONDS_MAX):
    return Connection(port, timeout=timeout).open()


def exchange(port, data, timeout=ANSWER_SECONDS_MAX):
    """One request on a connection of its own; the answer's body."""
    with connect(port, timeout) as connection:
        return connection.exchange(data)


def wait_for_answer(port, started, seconds_max, alive):
    """Seconds from `started` (time.monotonic) until ApiVersions is answered."""
    while time.monotonic() - started < seconds_max:
        alive()
        try:
            exchange(port, request("ApiVersions", 0), 5)
            return time.monotonic() - started
        except OSError:
            time.sleep(0.001)
    raise WireError(f"no answer within {seconds_max} s")


def end_offsets_request(topic, indexes):
    head = encode("ListOffsets", 1, replica_id=-1, name=topic, partitions=[])[:-4]
    return frame("ListOffsets", 1, head + struct.pack(">i", len(indexes)) +
                 b"".join(struct.pack(">iq", index, LATEST) for index in indexes))


def end_offsets(port, topic, indexes):
    """The sum of the partitions' end offsets; WireError while one of them has none to give."""
    partitions = len(indexes)
    answer = exchange(port, end_offsets_request(topic, indexes))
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
    fields = Fields(exchange(port, request("Metadata", 4, allow_auto_topic_creation=False,
                                           topics=[{"name": topic}] if topic else [])))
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


def produce_to(port, topic, indexes):
    """One record to each partition, with acks=all. The error code of each."""
    with connect(port) as connection:
        response = connection.call(
            "Produce", 3, acks=-1, timeout_ms=ANSWER_SECONDS_MAX * 1000, name=topic,
            records=batch(b"x"), partition_data=[{"index": index} for index in indexes])
    return {each["index"]: each["error_code"]
            for each in response["responses"][0]["partition_responses"]}


def produce(port, topic, index):
    """One record with acks=all. True when it is acknowledged; WireError when it is not."""
    if error := produce_to(port, topic, [index])[index]:
        raise WireError(f"Produce: error {error}")
    return True
