"""Writes <subject>_tags.h: the numbers, the structs, and the declarations of their codecs."""

from generator.parse import snake
from generator.tag_model import SCALARS, Tag, TagField, TagFile, TagStruct


def signatures(struct: TagStruct) -> tuple[str, str]:
    """The encoder and the decoder. Those of a body that several tags share take the number."""
    name, stem = struct.name, snake(struct.name)
    first, last = ("std::uint32_t tag, ", ", std::uint32_t tag") if struct.shared else ("", "")
    return (f"UnknownTag {stem}_tag({first}const {name}& body)",
            f"std::optional<{name}> {stem}_in(const UnknownTags& tags{last})")


def member(field: TagField) -> list[str]:
    kind = field.entry.name if field.entry else SCALARS[field.type_name][0]
    if field.length:
        kind = f"std::vector<{kind}>"
    comment = [f"  // {text}" for text in field.comment]
    return [*comment, f"  {kind} {field.name}{{{field.default or ''}}};"]


def definition(struct: TagStruct) -> list[str]:
    name = struct.name
    return [f"struct {name} {{", *(line for field in struct.fields for line in member(field)), "",
            f"  friend bool operator==(const {name}&, const {name}&) = default;", "};"]


def declarations(tag: Tag) -> list[str]:
    lines = [f"// {text}" for text in [f"In: {' '.join(tag.where)}.", *tag.comment]]
    lines.append(f"inline constexpr std::uint32_t {tag.constant} = {tag.number};")
    for body in tag.structs:
        for struct in body.with_entries:
            lines += definition(struct)
        encoder, decoder = signatures(body)
        lines += [f"[[nodiscard]] {encoder};",
                  "// Returns nothing if the field is absent or malformed.",
                  f"[[nodiscard]] {decoder};"]
    return [*lines, ""]


def includes(file: TagFile) -> list[str]:
    found = {"<cstdint>", "<optional>", "<vector>", '"wire/tag_content.h"'}
    for body in (body for tag in file.tags for body in tag.structs):
        for field in (field for struct in body.with_entries for field in struct.fields):
            found.update(() if field.entry else SCALARS[field.type_name][1])
    return [f"#include {name}" for name in sorted(found, key=lambda name: (name[0] != "<", name))]


def write(file: TagFile) -> str:
    lines = [f"// {text}" for text in file.comment]
    lines += [f"// Generated from {file.subject}.tags. Pure; any loop.", "#pragma once", "",
              *includes(file), "", "namespace moldau::wire {", ""]
    for tag in file.tags:
        lines += declarations(tag)
    return "\n".join([*lines, "}  // namespace moldau::wire", ""])
