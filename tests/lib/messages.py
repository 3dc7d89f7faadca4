"""Any request of schema/api, in any version, over a plain connection; responses as dicts.

A request is filled by the types of its fields, so that an API needs no code here: each array has
one element, and each topic, group and transactional id is the one of `names`.
"""

import dataclasses
import functools
import io
import pathlib
import socket
import struct

from generator.parse import parse_all
from generator.types import STRINGS, UUIDS

SCHEMAS = pathlib.Path(__file__).resolve().parents[2] / "schema"

MESSAGES = parse_all(SCHEMAS / "api")
REQUESTS = {message.api: message for message in MESSAGES if message.kind == "request"}
RESPONSES = {message.api: message for message in MESSAGES if message.kind == "response"}
SECONDS_MAX = 60
NUMBERS = {name: ">" + code for code, names in {
    "?": "bool", "b": "int8", "h": "int16 producer_epoch error_code", "H": "uint16", "I": "uint32",
    "i": "int32 broker_id partition leader_epoch partition_epoch sequence milliseconds",
    "q": "int64 offset broker_epoch producer_id timestamp milliseconds64", "d": "float64",
}.items() for name in names.split()}
# Of no node: what is asked for it changes nothing that matters.
OTHER_NODE = 77


@dataclasses.dataclass(frozen=True)
class Names:
    """By the types of the schema."""

    topic_name: str = ""
    group_id: str = ""
    transactional_id: str = ""
    topic_id: bytes = bytes(16)

    def texts(self):
        return self.topic_name, self.group_id, self.transactional_id


@functools.cache
def own_message(kind, name):
    """Of schema/own."""
    return next(each for each in parse_all(SCHEMAS / "own")
                if each.kind == kind and name in (each.name, each.api))


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def is_flexible(message, version):
    return message.flexible is not None and version >= message.flexible


def fields_of(structure, version):
    return [field for field in structure.fields
            if field.versions[0] <= version <= field.versions[1]]


class Writer:
    """`given` has values by the name of a field, wherever that is; a callable gets the names."""

    def __init__(self, message, version, names):
        self.version, self.names = version, names
        self.flexible = is_flexible(message, version)

    def sample(self, field):
        if field.default == "null":
            return None
        if field.default is not None:
            return field.default == "true" or int(field.default)
        if field.struct:
            return [{}] if field.is_array else {}
        named = getattr(self.names, field.type_name, None)
        if field.is_array:
            return [named] if named else [0] * (field.type_name == "partition")
        if named is not None:
            return named
        if field.type_name in UUIDS:
            return bytes([OTHER_NODE] * 16)
        return {"string": None if field.is_optional else "x", "bytes": b"", "records": None,
                "bool": field.name.startswith("include_"), "broker_id": OTHER_NODE,
                "milliseconds": 10_000}.get(field.type_name, 0)

    def length(self, size, code):
        return varint(size + 1) if self.flexible else struct.pack(code, size)

    def structure(self, structure, given):
        plain, tagged = b"", []
        for field in fields_of(structure, self.version):
            value = given[field.name] if field.name in given else self.sample(field)
            value = value(self.names) if callable(value) else value
            if field.tag is None:
                plain += self.field(field, value, given)
            elif field.name in given:
                data = self.field(field, value, given)
                tagged.append(varint(field.tag) + varint(len(data)) + data)
        tagged += [varint(tag) + varint(len(data)) + data
                   for tag, data in given.get("unknown_tags", {}).items()]
        return plain + (varint(len(tagged)) + b"".join(tagged) if self.flexible else b"")

    def field(self, field, value, given):
        if field.is_array:
            if value is None and self.version >= field.nullable_from:
                return self.length(-1, ">i")
            elements = [self.element(field, each, given) for each in value or ()]
            return self.length(len(elements), ">i") + b"".join(elements)
        if field.struct and field.is_optional:
            return b"\xff" if value is None else b"\x01" + self.element(field, value, given)
        return self.element(field, value, given)

    def element(self, field, value, given):
        if field.struct:
            outer = {name: each for name, each in given.items() if name != field.name}
            return self.structure(field.struct, outer | value)
        if field.type_name in NUMBERS:
            return struct.pack(NUMBERS[field.type_name], value)
        if field.type_name in UUIDS:
            return value
        code = ">h" if field.type_name in STRINGS else ">i"
        if value is None:
            return self.length(-1, code)
        data = value.encode() if isinstance(value, str) else value
        return self.length(len(data), code) + data


class Fields(dict):
    """The untagged fields of a structure. `tags` has the bytes of the others."""


class Reader:
    """Leaves tagged fields out."""

    def __init__(self, data, message, version):
        self.data, self.version = io.BytesIO(data), version
        self.flexible = is_flexible(message, version)

    def number(self, code):
        return struct.unpack(code, self.data.read(struct.calcsize(code)))[0]

    def varint(self):
        first = self.number(">B")
        return first if first < 128 else first & 127 | self.varint() << 7

    def length(self, code):
        return self.varint() - 1 if self.flexible else self.number(code)

    def tags(self):
        return {self.varint(): self.data.read(self.varint())
                for _ in range(self.varint() if self.flexible else 0)}

    def structure(self, structure):
        values = Fields({field.name: self.field(field)
                         for field in fields_of(structure, self.version) if field.tag is None})
        values.tags = self.tags()
        return values

    def field(self, field):
        if field.is_array:
            size = self.length(">i")
            return None if size < 0 else [self.element(field) for _ in range(size)]
        absent = field.struct and field.is_optional and self.number(">b") < 0
        return None if absent else self.element(field)

    def element(self, field):
        if field.struct:
            return self.structure(field.struct)
        if field.type_name in NUMBERS:
            return self.number(NUMBERS[field.type_name])
        if field.type_name in UUIDS:
            return self.data.read(16)
        size = self.length(">h" if field.type_name in STRINGS else ">i")
        data = None if size < 0 else self.data.read(size)
        return data.decode() if data is not None and field.type_name in STRINGS else data


class Connection:
    """To this machine. With a user it logs in by PLAIN, and again after the server has closed."""

    def __init__(self, port, user=None, password=None, client_id="test"):
        self.port, self.user, self.password = port, user, password
        self.client_id = client_id.encode()
        self.stream = None

    def close(self):
        if self.stream is not None:
            self.stream.close()
        self.stream = None

    def open(self):
        with socket.create_connection(("127.0.0.1", self.port), SECONDS_MAX) as connection:
            self.stream = connection.makefile("rwb")
        if self.user is None:
            return
        self.ask("SaslHandshake", 1, mechanism="PLAIN")
        login = self.ask("SaslAuthenticate", 1, auth_bytes=f"\0{self.user}\0{self.password}")
        if login is None or login["error_code"] != 0:
            raise ConnectionError(f"{self.user} cannot log in at port {self.port}: {login}")

    def ask(self, api, version, names=None, /, **given):
        """None when the server closes the connection instead of a response."""
        if self.stream is None:
            self.open()
        request = REQUESTS.get(api) or own_message("request", api)
        response = RESPONSES.get(api) or own_message("response", api)
        frame = (struct.pack(">hhih", request.key, version, 1, len(self.client_id)) + self.client_id
                 + b"\0" * is_flexible(request, version)
                 + Writer(request, version, names or Names()).structure(request.body, given))
        try:
            self.stream.write(struct.pack(">i", len(frame)) + frame)
            self.stream.flush()
            size = self.stream.read(4)
        except ConnectionResetError:
            size = b""
        if not size:
            self.close()
            return None
        reader = Reader(self.stream.read(struct.unpack(">i", size)[0])[4:], response, version)
        if api != "ApiVersions":
            reader.tags()
        return reader.structure(response.body)

    def served(self):
        """The versions of each API that the listener advertises."""
        by_key = {message.key: message for message in REQUESTS.values()}
        served = {}
        for entry in self.ask("ApiVersions", 0)["api_keys"]:
            message = by_key[entry["api_key"]]
            served[message.api] = range(max(entry["min_version"], message.versions[0]),
                                        entry["max_version"] + 1)
        return served


def leaves(value, path=""):
    """(path, value) of all that is in a response."""
    if isinstance(value, dict):
        for name, each in value.items():
            yield from leaves(each, f"{path}.{name}".lstrip("."))
    elif isinstance(value, list) and value:
        for index, each in enumerate(value):
            yield from leaves(each, f"{path}[{index}]")
    else:
        yield path, value
