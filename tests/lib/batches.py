"""Record batches that a test puts together, and all that Produce responses say of them."""

import collections
import functools
import gzip
import struct
import time

from tests.lib.harness import WAIT_SECONDS_MAX
from tests.lib.messages import Connection, decode, request

NOT_ENOUGH_REPLICAS, INVALID_RECORD = 19, 87
NO_PRODUCER = (-1, -1, -1)
CRC_TABLE = [functools.reduce(lambda crc, _: crc >> 1 ^ 0x82F63B78 * (crc & 1), range(8), byte)
             for byte in range(256)]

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
        crc = crc >> 8 ^ CRC_TABLE[crc & 255 ^ byte]
    return crc ^ 0xFFFFFFFF


def batch_around(body, count, codec=0, producer=NO_PRODUCER, transactional=False, age=0,
                 timestamp=None):
    """`producer` is the id, the epoch and the sequence. `age` is in milliseconds."""
    stamp = int(time.time() * 1000) - age if timestamp is None else timestamp
    covered = struct.pack(">hiqqqhii", codec | transactional << 4, count - 1, stamp, stamp,
                          *producer, count) + body
    return struct.pack(">qiibI", 0, 9 + len(covered), -1, 2, crc32c(covered)) + covered


def batch(*records, packed=False, **header):
    """A record is a Record or its value. `packed` is gzip. `header` is as for batch_around()."""
    parts = []
    for delta, one in enumerate(records):
        record = one if isinstance(one, Record) else Record(one)
        headers = b"".join(sized(name.encode()) + sized(value) for name, value in record.headers)
        parts.append(sized(b"\0\0" + varint(delta) + sized(record.key) + sized(record.value)
                           + varint(len(record.headers)) + headers))
    body = b"".join(parts)
    return batch_around(gzip.compress(body) if packed else body, len(records), packed, **header)


def outcome_of(response):
    result = decode("Produce", 8, response)["responses"][0]["partition_responses"][0]
    refused = {each["batch_index"]: each["batch_index_error_message"] or ""
               for each in result["record_errors"]}
    return Outcome(result["error_code"], result["base_offset"], refused,
                   result["error_message"] or "")


def produce_all(node, topic, batches):
    """To partition 0, each batch in a request that does not wait for the one before."""
    with Connection(node.bootstrap, timeout=WAIT_SECONDS_MAX) as connection:
        connection.write(b"".join(
            request("Produce", 8, acks=-1, timeout_ms=int(WAIT_SECONDS_MAX * 1000), name=topic,
                    records=each) for each in batches))
        return [outcome_of(connection.receive()) for _ in batches]


def produce(node, topic, *records, **options):
    return produce_all(node, topic, [batch(*records, **options)])[0]
