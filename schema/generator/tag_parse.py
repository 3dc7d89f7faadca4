"""Reads own/tags/*.tags and checks their rules. README.md has the language."""

from __future__ import annotations

import re
from pathlib import Path

from generator import literal
from generator.model import SchemaError
from generator.tag_model import OPAQUE, SCALARS, Body, Tag, TagField, TagFile, TagStruct

TAG = re.compile(r"tag ([A-Z]\w*) ([1-9]\d*)(?: since (\d+\.\d+\.\d+))?")
BODY = re.compile(r"body(?: (request|response))?"
                  rf" (?:({'|'.join(OPAQUE)})|as ([A-Z]\w*)|([A-Z]\w*)(?: (exact|lenient))?)")
FIELD = re.compile(
    r"(?P<indent>  |    )(?P<name>[a-z][a-z0-9_]*): "
    r"(?:\[(?P<element>\w+)\]"
    r"(?: (?P<rest>rest)|(?: count (?P<count>int32|uint8))?(?: max (?P<max>[1-9]\d*))?)"
    r"|(?P<type>\w+)(?: (?P<presence>trailing|optional))?(?: = (?P<default>\S+))?)")
# Kafka numbers its own fields from 0, and a tag is a positive int32 in its readers.
NUMBERS = range(10_000, 2**31)


class TagParser:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.file = TagFile(path.stem)
        self.place = path.name
        self.comment: list[str] = []

    def error(self, rule: str) -> SchemaError:
        return SchemaError(f"{self.place}: {rule}")

    def parse(self) -> TagFile:
        for number, line in enumerate(self.path.read_text(encoding="utf-8").splitlines(), 1):
            self.place = f"{self.path.name}:{number}"
            if line.lstrip().startswith("#"):
                self.comment.append(line.lstrip()[1:].strip())
                continue
            if line:
                self.statement(line)
            elif not self.file.tags:
                self.file.comment += self.comment
            self.comment = []
        for tag in self.file.tags:
            check_tag(tag)
        return self.file

    def statement(self, line: str) -> None:
        if match := TAG.fullmatch(line):
            since = match[3] or ""
            self.file.tags.append(Tag(match[1], int(match[2]), since, self.comment, self.place))
        elif not self.file.tags:
            raise self.error("expected `tag Name NUMBER [since RELEASE]`")
        elif line.startswith("in "):
            self.file.tags[-1].where.append(line.removeprefix("in "))
        elif match := BODY.fullmatch(line):
            self.file.tags[-1].bodies.append(self.body(match))
        elif match := FIELD.fullmatch(line):
            self.parent(nested=len(match["indent"]) > 2).fields.append(self.field(match))
        else:
            raise self.error("expected `tag`, `in`, `body` or a field")

    def body(self, match: re.Match[str]) -> Body:
        side, opaque, earlier, name, mode = match.groups()
        if opaque:
            return Body(side, opaque)
        if name:
            return Body(side, "struct", TagStruct(name, mode=mode))
        for tag in self.file.tags:
            for struct in tag.structs:
                if struct.name == earlier:
                    struct.shared = True
                    return Body(side, "as", struct)
        raise self.error(f"no earlier tag of this file has the body {earlier}")

    def parent(self, nested: bool) -> TagStruct:
        bodies = self.file.tags[-1].bodies
        struct = bodies[-1].struct if bodies and bodies[-1].kind == "struct" else None
        if struct and nested:
            struct = struct.fields[-1].entry if struct.fields else None
        if struct is None:
            raise self.error("a field needs a struct above it")
        return struct

    def field(self, match: re.Match[str]) -> TagField:
        found = TagField(match["name"], match["element"] or match["type"], self.comment,
                         presence=match["presence"] or "required", default=match["default"])
        if match["element"]:
            found.length = match["rest"] or match["count"] or "compact"
            found.limit = int(match["max"]) if match["max"] else None
        if found.length and found.type_name[0].isupper():
            found.entry = TagStruct(found.type_name)
        elif found.type_name not in SCALARS or (found.length and found.type_name == "bytes"):
            raise self.error(f"unknown type {found.type_name}")
        if found.default and not literal.fits(found.type_name, found.default):
            raise self.error(f"{found.default} is no default for {found.type_name}")
        is_plain = not (found.length or found.takes_rest) and found.presence == "required"
        if len(match["indent"]) > 2 and not is_plain:
            raise self.error("an element of a list has only required numbers, ids and strings")
        return found


def check_struct(struct: TagStruct, place: str) -> None:
    names = [one.name for one in struct.fields]
    if not names or len(set(names)) < len(names):
        raise SchemaError(f"{place}: {struct.name} needs fields with different names")
    for one in struct.fields:
        may_lack = one.presence != "required"
        if (may_lack or one.takes_rest) and one is not struct.fields[-1]:
            raise SchemaError(f"{place}: {one.name} must be the last field")
        if (may_lack or one.length == "rest") and one.element_size is None:
            raise SchemaError(f"{place}: {one.name} needs a type of a fixed size")


def check_tag(tag: Tag) -> None:
    if tag.number not in NUMBERS:
        raise SchemaError(f"{tag.place}: the number must be from {NUMBERS[0]} to {NUMBERS[-1]}")
    if not (tag.comment and tag.where and tag.bodies):
        raise SchemaError(f"{tag.place}: a tag needs a description, `in` and `body`")
    for body in tag.structs:
        for struct in body.with_entries:
            check_struct(struct, tag.place)


def parse_tags(folder: Path) -> list[TagFile]:
    files = [TagParser(path).parse() for path in sorted(folder.rglob("*.tags"))]
    taken: dict[str, str] = {}
    for tag in (tag for file in files for tag in file.tags):
        structs = [f"struct {one.name}" for body in tag.structs for one in body.with_entries]
        for key in [f"number {tag.number}", f"name {tag.name}", *structs]:
            if key in taken:
                raise SchemaError(f"{tag.place}: the {key} is already used at {taken[key]}")
            taken[key] = tag.place
    return files
