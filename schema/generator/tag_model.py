"""What the files of own/tags say, as plain objects, and the types that their fields may have."""

from __future__ import annotations

from dataclasses import dataclass, field

from generator import types

# The size on the wire of each type that has a fixed one.
SIZES = {
    "bool": 1, "int8": 1, "uint8": 1, "uint16": 2, "int32": 4, "uint32": 4, "int64": 8, "uint64": 8,
    "broker_id": 4, "partition": 4, "leader_epoch": 4, "offset": 8, "broker_epoch": 8,
    "producer_id": 8, "timestamp": 8, "uuid": 16, "topic_id": 16, "directory_id": 16,
}
SCALARS: dict[str, tuple[str, tuple[str, ...]]] = {
    **{name: types.SCALARS[name] for name in [*SIZES, "string", "bytes"] if name in types.SCALARS},
    "uint8": ("std::uint8_t", ()),
    "uint64": ("std::uint64_t", ()),
    "message": types.SCALARS["string"],
}
# The bodies that have no fields, and so no codec.
OPAQUE = ("empty", "text", "bytes")


@dataclass
class TagField:
    name: str
    type_name: str
    comment: list[str]
    length: str | None = None  # of a list: "compact", "int32", "uint8" or "rest"
    limit: int | None = None  # a longer list makes the body malformed
    presence: str = "required"  # or "trailing" or "optional"
    default: str | None = None
    entry: TagStruct | None = None  # the elements of a list of structs

    @property
    def element_size(self) -> int | None:
        """The size of the value, or of one element of a list. None if it varies."""
        return self.entry.size if self.entry else SIZES.get(self.type_name)

    @property
    def takes_rest(self) -> bool:
        return self.length == "rest" or self.type_name == "bytes"


@dataclass
class TagStruct:
    name: str
    fields: list[TagField] = field(default_factory=list)
    mode: str | None = None  # "exact" or "lenient"
    shared: bool = False  # several tags have this body

    @property
    def size(self) -> int | None:
        """The size that an encoder writes. None if it varies."""
        total = 0
        for one in self.fields:
            if one.length or one.presence == "optional" or one.element_size is None:
                return None
            total += one.element_size
        return total

    @property
    def with_entries(self) -> list[TagStruct]:
        """The structs of its lists, and then this one."""
        return [*(one.entry for one in self.fields if one.entry), self]


@dataclass
class Body:
    side: str | None  # "request" or "response"
    kind: str  # one of OPAQUE, "struct", or "as" for the struct of an earlier tag
    struct: TagStruct | None = None


@dataclass
class Tag:
    name: str
    number: int
    since: str
    comment: list[str]
    place: str  # file:line of its head
    where: list[str] = field(default_factory=list)
    bodies: list[Body] = field(default_factory=list)

    @property
    def constant(self) -> str:
        return f"k{self.name}Tag"

    @property
    def structs(self) -> list[TagStruct]:
        """The bodies that this tag declares itself."""
        return [body.struct for body in self.bodies if body.struct and body.kind == "struct"]


@dataclass
class TagFile:
    subject: str
    comment: list[str] = field(default_factory=list)
    tags: list[Tag] = field(default_factory=list)

    @property
    def header(self) -> str:
        return f"{self.subject}_tags.h"
