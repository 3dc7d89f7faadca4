"""Produce requests with batches that a test puts together, and all that their responses say."""

import collections
import gzip
import socket
import struct
import time

from tests.lib.harness import WAIT_SECONDS_MAX

NOT_ENOUGH_REPLICAS, INVALID_RECORD = 19, 87
NO_PRODUCER = (-1, -1, -1)

Record = collections.namedtuple("Record", "value key headers", defaults=(None, ()))
Outcome = collections.namedtuple("Outcome", "error offset refused message")


def varint(number):
    number, encoded = (number << 1) ^ (number >> 63), b""
    while number > 127:
        number, encoded = number >> 7, encoded + bytes([number & 127 | 128])
    return encoded + bytes([number])


def sized(data):
    return varint(-1) if data is None else varint(len(data)) + data


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    return crc ^ 0xFFFFFFFF


def batch(*records, packed=False, producer=NO_PRODUCER, transactional=False, age=0):
    """A record is a Record or its value. `producer` is the id, the epoch and the sequence. `age` is
    in milliseconds."""
    body = b""
    for delta, one in enumerate(records):
        record = one if isinstance(one, Record) else Record(one)
        headers = b"".join(sized(name.encode()) + sized(value) for name, value in record.headers)
        body += sized(b"\0\0" + varint(delta) + sized(record.key) + sized(record.value)
                      + varint(len(record.headers)) + headers)
    now = int(time.time() * 1000) - age
    covered = (struct.pack(">hiqqqhii", packed | transactional << 4, len(records) - 1, now, now,
                           *producer, len(records))
               + (gzip.compress(body) if packed else body))
    return struct.pack(">qiibI", 0, 9 + len(covered), -1, 2, crc32c(covered)) + covered


def request(topic, records):
    body = (struct.pack(">hhihhhiih", 0, 8, 0, -1, -1, -1, int(WAIT_SECONDS_MAX * 1000), 1,
                        len(topic))
            + topic.encode() + struct.pack(">iii", 1, 0, len(records)) + records)
    return struct.pack(">i", len(body)) + body


def read_outcome(stream):
    def take(layout):
        return struct.unpack(">" + layout, stream.read(struct.calcsize(">" + layout)))

    def text():
        return stream.read(max(0, *take("h"))).decode()

    take("iii")
    text()
    error, offset, count = take("8xhq16xi")
    refused = {take("i")[0]: text() for _ in range(count)}
    message = text()
    take("i")
    return Outcome(error, offset, refused, message)


def produce_all(node, topic, batches):
    """To partition 0, each batch in a request that does not wait for the one before."""
    host, port = node.bootstrap.split(":")
    with socket.create_connection((host, int(port)), WAIT_SECONDS_MAX) as connection:
        connection.sendall(b"".join(request(topic, each) for each in batches))
        stream = connection.makefile("rb")
        return [read_outcome(stream) for _ in batches]


def produce(node, topic, *records, **options):
    return produce_all(node, topic, [batch(*records, **options)])[0]
