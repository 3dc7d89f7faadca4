"""The formats in a data directory: each kind of file and record, with its version.

Whoever writes no other ones than an earlier version leaves nothing that it could not read.
"""

import json
import re
import struct

from tests.kafka.directory.journal import VERSION, Journal
from tests.kafka.directory.place import METADATA
from tests.lib import segments

# Files that are not there to stay.
PASSING = {".cleaned", ".deleted", ".part", ".swap", ".tmp"}
HEADER_BYTES = 61
CONTROL_KEY = struct.Struct(">hh")  # version, type
VERSION_PREFIX = struct.Struct(">h")


class Fields:
    """The varints and byte strings of a record, one after the other."""

    def __init__(self, content):
        self.content, self.at = content, 0

    def unsigned(self):
        value = shift = 0
        while True:
            byte = self.content[self.at]
            self.at += 1
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    def signed(self):
        value = self.unsigned()
        return value >> 1 ^ -(value & 1)

    def bytes(self):
        size = max(self.signed(), 0)
        self.at += size
        return self.content[self.at - size:self.at]


def records(content):
    """Key and value of each record of an uncompressed batch."""
    fields = Fields(content[HEADER_BYTES:])
    while fields.at < len(fields.content):
        size = fields.signed()
        following = fields.at + size
        fields.at += 1  # attributes
        fields.signed()  # time
        fields.signed()  # offset
        yield fields.bytes(), fields.bytes()
        fields.at = following


def of_record(topic, key, value):
    """A coordinator's record has its type before the key, one of the metadata before the value."""
    if topic == METADATA:
        frame = Fields(value)
        return f"metadata frame {frame.unsigned()} record {frame.unsigned()} v{frame.unsigned()}"
    version = f"v{VERSION_PREFIX.unpack_from(value)[0]}" if value else "none"
    return f"{topic} record {VERSION_PREFIX.unpack_from(key)[0]} {version}"


def of_segment(path, topic):
    content = path.read_bytes()
    for batch in segments.batches(path):
        whole = content[batch.position:batch.position + batch.size]
        if batch.is_control:
            for key, value in records(whole):
                yield (f"control record {CONTROL_KEY.unpack(key)[1]} "
                       f"v{VERSION_PREFIX.unpack_from(value)[0]}")
        elif topic.startswith("__") and batch.codec == "none":
            for key, value in records(whole):
                yield of_record(topic, key, value)


def of_file(path, topic):
    """Of one whose format has a version of its own."""
    kind = path.suffix or path.name
    if kind in (".log", ".checkpoint"):
        yield from of_segment(path, topic)
    elif kind in (".snapshot", ".txnindex"):
        yield f"{kind} v{VERSION_PREFIX.unpack_from(path.read_bytes())[0]}"
    elif kind.endswith("-checkpoint"):
        yield f"{kind} v{path.read_text().splitlines()[0]}"
    elif kind in ("quorum-state", ".kafka_cleanshutdown"):
        yield f"{kind} {sorted(json.loads(path.read_text()))}"
    elif kind in (".metadata", ".properties"):
        yield f"{kind} {sorted(re.findall(r'^[a-z_.]+', path.read_text(), re.MULTILINE))}"
    elif kind == ".journal":
        Journal(path.parent)  # Which is an error for any other version.
        yield f"{kind} v{VERSION}"


def formats(data):
    found = set()
    for path in data.rglob("*"):
        if not path.is_file() or path.suffix in PASSING or path.stat().st_size == 0:
            continue
        folder = path.parent.name
        topic = folder if folder == METADATA else folder.rpartition("-")[0]
        found.add("file " + re.sub(r"\d+", "N", path.name))
        found.update(of_file(path, topic))
    return found
