"""Any request of schema/, with one of its lists filled. An API needs no code here."""

import dataclasses
import functools
import re

from tests.lib import messages
from tests.lib.batches import Record, batch

REQUESTS = {each.key: each for each in messages.parse_all(messages.SCHEMAS)
            if each.kind == "request"}
REAL = "real"  # the name of a topic, a group, a transactional id and a user
LONG_NAME = "n" * 30_000
ENTRIES_MAX = 1_000_000
LIST_BYTES_MAX = 4 << 20

# How a list is filled.
MADE_UP = "made-up entries"
REPEATED = "one real entry"
WHOLE = "one real entry that asks for all"
LONG_AROUND = "made-up entries within long names"
LONG_BESIDE = "one real entry with long names for all but topics"
LONG = "long made-up entries"
FILLS = (MADE_UP, REPEATED, WHOLE, LONG_AROUND, LONG_BESIDE, LONG)

# In a made-up entry, the digits of its number replace these bytes.
TEXT_MARK, NUMBER_MARK = b"\xf1\xf2\xf3\xf4", b"\xf5\xf6\xf7"
DIGITS = {TEXT_MARK: b"abcdefghijklmnopqrstuvwxyz012345", NUMBER_MARK: bytes(range(256))}

# What takes a request past its first checks, by the name of the field.
VALID = {
    "acks": 1, "records": batch(Record(b"v", b"k")), "replica_id": -1, "broker_id": 1,
    "partition_max_bytes": 1 << 20, "max_records": 500, "batch_size": 500, "max_wait_ms": 0,
    "timeout_ms": 1000, "session_timeout_ms": 10_000, "rebalance_timeout_ms": 100,
    "resource_type": 2, "operation": 3, "permission_type": 3, "principal": "User:real", "host": "*",
    "resource_type_filter": 1, "pattern_type_filter": 1, "principal_type": "User",
    "entity_type": "user", "mechanism": 1, "iterations": 4096, "salt": b"s",
    "salted_password": bytes(32), "num_partitions": -1, "replication_factor": -1, "count": 101,
    "protocol_type": "consumer", "process_id": "p", "acknowledge_types": [1],
}
VALID_IN = {
    "JoinGroup": {"member_id": "", "group_instance_id": "one"},
    "OffsetCommit": {"member_id": ""},
    "TxnOffsetCommit": {"member_id": ""},
    "ConsumerGroupHeartbeat": {"topic_partitions": [], "subscribed_topic_names": [REAL]},
    "ShareGroupHeartbeat": {"group_id": "shared"},
    "ShareFetch": {"group_id": "shared", "member_id": "m", "acknowledgement_batches": []},
    "ShareAcknowledge": {"group_id": "shared", "member_id": "m"},
    "AlterShareGroupOffsets": {"group_id": "shared"},
    "StreamsGroupHeartbeat": {"active_tasks": [], "standby_tasks": [], "warmup_tasks": [],
                              "topology": {}, "state_changelog_topics": [],
                              "repartition_sink_topics": [], "repartition_source_topics": []},
    "CreateTopics": {"assignments": [], "configs": []},
}


def lists_of(structure, version):
    """For each list, the fields that lead to it."""
    for field in messages.fields_of(structure, version):
        if field.is_array:
            yield (field,)
        if field.struct:
            yield from ((field, *path) for path in lists_of(field.struct, version))


@functools.cache
def digits_at(mark, place):
    """That digit of each number up to ENTRIES_MAX."""
    period = b"".join(bytes([digit]) * len(DIGITS[mark]) ** place for digit in DIGITS[mark])
    return (period * (ENTRIES_MAX // len(period) + 1))[:ENTRIES_MAX]


def numbered(entry, count):
    entries = bytearray(entry * count)
    for mark in DIGITS:
        for found in re.finditer(mark, entry):
            for place in range(len(mark)):
                entries[found.end() - 1 - place::len(entry)] = digits_at(mark, place)[:count]
    return bytes(entries)


@dataclasses.dataclass
class Case:
    message: object
    version: int
    path: tuple
    fill: str

    def __str__(self):
        path = ".".join(field.name for field in self.path)
        return f"{self.message.api} {self.version}, {path} with {self.fill}"

    def frame(self, names, count):
        """With its size; and how many of the entries had room."""
        writer = Filler(self, names, count)
        client_id = LONG_NAME if self.fill == LONG_BESIDE else "test"
        body = writer.structure(self.message.body, {})
        return messages.frame(self.message.api, self.version, body, client_id), writer.count


class Enveloped(Case):
    """As a broker forwards it for a user with all rights."""

    def __str__(self):
        return f"an Envelope of {super().__str__()}"

    def frame(self, names, count):
        inner, count = super().frame(names, count)
        return messages.request("Envelope", 0, names, request_data=inner[4:],
                                request_principal=b"\0\0\5User\6admin\0\0",
                                client_host_address=bytes([127, 0, 0, 1])), count


class Filler(messages.Writer):
    def __init__(self, case, names, count):
        super().__init__(case.message, case.version, names)
        self.ahead, self.fill, self.count = list(case.path), case.fill, count
        self.valid = VALID | VALID_IN.get(case.message.api, {})
        self.within = False

    def made_up(self, field):
        if field.type_name in messages.STRINGS | {"bytes"}:
            return TEXT_MARK.rjust(240 if self.fill == LONG else 0, b"n")
        if field.type_name in messages.UUIDS:
            return TEXT_MARK.rjust(16, b"n")
        if field.type_name in ("partition", "broker_id", "producer_id", "offset"):
            return int.from_bytes(NUMBER_MARK, "big")
        return None

    def sample(self, field):
        if field.name in self.valid:
            return self.valid[field.name]
        if field.is_array:
            asks_all = self.fill == WHOLE and self.within and field.is_optional
            return None if asks_all else super().sample(field)
        makes_up = self.within and self.fill in (MADE_UP, LONG_AROUND, LONG)
        if makes_up and (value := self.made_up(field)):
            return value
        value = super().sample(field)
        if isinstance(value, str):
            beside = (self.fill == LONG_BESIDE and not self.within
                      and field.type_name != "topic_name")
            return LONG_NAME if beside or self.fill == LONG_AROUND else REAL
        return value

    def structure(self, structure, given):
        # Only a given field is written as a tag.
        return super().structure(structure, {field.name: None for field in self.ahead[:1]
                                             if field in structure.fields})

    def field(self, field, value, given):
        if not self.ahead or field is not self.ahead[0]:
            ahead, self.ahead = self.ahead, []
            written = super().field(field, value, {})
            self.ahead = ahead
            return written
        self.ahead.pop(0)
        if self.ahead:
            return super().field(field, [{}] if field.is_array else {}, {})
        self.within = True
        one = dataclasses.replace(field, name="", is_array=False, default=None, nullable_from=None)
        entry = self.element(field, self.sample(one), {})
        self.within = False
        self.count = min(self.count, LIST_BYTES_MAX // len(entry))
        return self.length(self.count, ">i") + numbered(entry, self.count)


def cases_of(message, versions, fills, kind=Case):
    """Without those that give the same request as another."""
    seen = set()
    for version in versions:
        for path in lists_of(message.body, version):
            for case in (kind(message, version, path, fill) for fill in fills):
                frame = case.frame(messages.Names(REAL, REAL, REAL), 2)
                if frame not in seen:
                    seen.add(frame)
                    yield case
