"""Any request of schema/, in any version, over a plain connection; responses as dicts.

A request is filled by the types of its fields, so that an API needs no code here. What a test does
not give has the schema's default, or else a sample: each array of structures has one element, each
topic, group and transactional id is the one of `names`, another string is "x", and a timeout 10 s.
"""

import contextlib
import dataclasses
import functools
import io
import socket
import struct

from tests import ROOT

from generator.parse import Parser, parse_all, snake
from generator.types import STRINGS, UUIDS

SCHEMAS = ROOT / "schema"
SECONDS_MAX = 120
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
def message_of(name):
    """Such as FetchRequest. A test pays only for the schemas that it uses."""
    (path,) = SCHEMAS.glob(f"*/{snake(name)}.schema")
    return Parser(path).parse()


@functools.cache
def kafka_requests():
    """By their keys."""
    return {each.key: each for each in parse_all(SCHEMAS / "api") if each.kind == "request"}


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
            if isinstance(value, bytes):  # A long list of int8.
                return self.length(len(value), ">i") + value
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


def sized(data):
    return struct.pack(">i", len(data)) + data


def frame(api, version, body, client_id="test"):
    """A request with its size and header, around any bytes."""
    message, client = message_of(f"{api}Request"), client_id.encode()
    return sized(struct.pack(">hhih", message.key, version, 1, len(client)) + client
                 + b"\0" * is_flexible(message, version) + body)


def encode(api, version, names=None, /, **given):
    """The body of a request."""
    message = message_of(f"{api}Request")
    return Writer(message, version, names or Names()).structure(message.body, given)


def request(api, version, names=None, /, **given):
    return frame(api, version, encode(api, version, names, **given))


def decode(api, version, response):
    """Of what Connection.receive() returns."""
    message = message_of(f"{api}Response")
    reader = Reader(response, message, version)
    if api != "ApiVersions":
        reader.tags()
    return reader.structure(message.body)


class ClosedError(ConnectionResetError):
    """The server has closed the connection, and has begun no response."""


class Connection(contextlib.AbstractContextManager):
    """To `host:port`, or to a port of this machine. With a user it logs in by PLAIN.

    It opens at open(), `with` or ask(). A test may use or wrap its `socket`: nothing is buffered.
    """

    def __init__(self, address, user=None, password=None, client_id="test", timeout=SECONDS_MAX):
        host, _, port = str(address).rpartition(":")
        self.host, self.port, self.timeout = host or "127.0.0.1", int(port), timeout
        self.user, self.password, self.client_id = user, password, client_id
        self.socket = None

    def __enter__(self):
        return self if self.socket else self.open()

    def __exit__(self, *_):
        self.close()

    def open(self):
        self.socket = socket.create_connection((self.host, self.port), self.timeout)
        if self.user is not None and (error := self.log_in(self.user, self.password)):
            raise ConnectionError(f"{self.user} gets the error {error} at port {self.port}")
        return self

    def close(self):
        if self.socket is not None:
            self.socket.close()
        self.socket = None

    def log_in(self, user, password):
        """The error code."""
        self.call("SaslHandshake", 1, mechanism="PLAIN")
        return self.call("SaslAuthenticate", 1, auth_bytes=f"\0{user}\0{password}")["error_code"]

    def write(self, data):
        try:
            self.socket.sendall(data)
        except ConnectionError as error:
            raise ClosedError(*error.args) from None

    def read(self, count):
        """Fewer bytes only at the end of the stream."""
        taken = bytearray()
        while len(taken) < count and (piece := self.socket.recv(min(count - len(taken), 1 << 20))):
            taken += piece
        return bytes(taken)

    def read_frame(self):
        size = b""
        with contextlib.suppress(ConnectionResetError):
            size = self.read(4)
        if not size:
            raise ClosedError(f"port {self.port} has closed the connection")
        data = self.read(int.from_bytes(size))
        if len(size) < 4 or len(data) < int.from_bytes(size):
            raise ConnectionAbortedError(f"port {self.port} has closed within a response")
        return data

    def receive(self):
        """The next response, without its size and correlation id."""
        return self.read_frame()[4:]

    def exchange(self, data):
        self.write(data)
        return self.receive()

    def send(self, api, version, names=None, /, **given):
        self.write(frame(api, version, encode(api, version, names, **given), self.client_id))

    def call(self, api, version, names=None, /, **given):
        self.send(api, version, names, **given)
        return decode(api, version, self.receive())

    def ask(self, api, version, names=None, /, **given):
        """None where call() raises ClosedError. The next ask() then connects and logs in again."""
        if self.socket is None:
            self.open()
        try:
            return self.call(api, version, names, **given)
        except ClosedError:
            self.close()
            return None

    def served(self):
        """The versions of each API that the listener advertises."""
        served = {}
        for entry in self.ask("ApiVersions", 0)["api_keys"]:
            message = kafka_requests()[entry["api_key"]]
            served[message.api] = range(max(entry["min_version"], message.versions[0]),
                                        entry["max_version"] + 1)
        return served


def ask(node, api, version, **given):
    """On a connection of its own."""
    with Connection(node.bootstrap) as connection:
        return connection.ask(api, version, **given)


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


def errors_in(response):
    """All its error codes, in their order, with the zeros."""
    return [value for path, value in leaves(response) if path.endswith("error_code")]


def error_of(response):
    """Its first error, or 0."""
    return next(filter(None, errors_in(response)), 0)
