"""Writes tag_codecs.cc: the codecs of all tags, made of wire/internal/tag_codec.h."""

from generator.parse import snake
from generator.tag_header import signatures
from generator.tag_model import Tag, TagField, TagFile, TagStruct

COUNTS = {"compact": "Count::kCompact", "int32": "Count::kInt32", "uint8": "Count::kUint8"}
MODES = {None: "Fit::kAtLeast", "exact": "Fit::kExact", "lenient": "Fit::kLenient"}


def put(field: TagField) -> str:
    value = f"body.{field.name}"
    if field.length == "rest":
        return f"put_elements(out, {value});"
    if field.length:
        return f"put_list(out, {value}, {COUNTS[field.length]});"
    if field.type_name == "message":
        return f"out.error_message({value}, true);"
    if field.presence == "optional":
        return f"if ({value} != decltype({value}){{{field.default or ''}}}) put(out, {value});"
    return f"put(out, {value});"


def get(field: TagField) -> str:
    value = f"body.{field.name}"
    if field.length == "rest":
        return f"get_rest(in, {value}, {field.element_size});"
    if field.length:
        limit = f", {field.limit}" if field.limit else ""
        return f"get_list(in, {value}, {COUNTS[field.length]}{limit});"
    if field.presence != "required":
        return f"if (in.remaining() >= {field.element_size}) get(in, {value});"
    return f"get(in, {value});"


def fields_codec(struct: TagStruct) -> list[str]:
    return ["template <>", f"void put(Writer& out, const {struct.name}& body) {{",
            *(f"  {put(field)}" for field in struct.fields), "}",
            "template <>", f"void get(Reader& in, {struct.name}& body) {{",
            *(f"  {get(field)}" for field in struct.fields), "}", ""]


def entry_points(tag: Tag, struct: TagStruct) -> list[str]:
    encoder, decoder = signatures(struct)
    number = "tag" if struct.shared else tag.constant
    size = "tag_codec::size_of(body)" if struct.size is None else struct.size
    fit = f"tag_codec::{MODES[struct.mode]}"
    return [f"{encoder} {{", f"  return tag_codec::write({number}, body, {size});", "}",
            f"{decoder} {{", f"  return tag_codec::read<{struct.name}>(tags, {number}, {fit});",
            "}", ""]


def fuzz_case(tag: Tag, struct: TagStruct) -> list[str]:
    stem, number = snake(struct.name), tag.constant
    first, last = (f"{number}, ", f", {number}") if struct.shared else ("", "")
    return [f'      {{{number}, "{struct.name}", [](const UnknownTags& tags) {{',
            f"         const auto body = {stem}_in(tags{last});",
            f"         return body ? std::optional({stem}_tag({first}*body)) : std::nullopt;",
            "       }},"]


def opening(files: list[TagFile], header: str) -> list[str]:
    return ["// Generated from own/tags.", f'#include "wire/{header}"', "",
            *(f'#include "wire/{file.header}"' for file in files), ""]


def write(files: list[TagFile]) -> str:
    bodies = [(tag, body) for file in files for tag in file.tags for body in tag.structs]
    lines = [*opening(files, "internal/tag_codec.h"), "namespace moldau::wire::tag_codec {", ""]
    for struct in (struct for _, body in bodies for struct in body.with_entries):
        lines += fields_codec(struct)
    lines += ["}  // namespace moldau::wire::tag_codec", "", "namespace moldau::wire {", ""]
    for tag, body in bodies:
        lines += entry_points(tag, body)
    return "\n".join([*lines, "}  // namespace moldau::wire", ""])


def write_table(files: list[TagFile]) -> str:
    """tag_table.cc, which only tests and the fuzzer link."""
    lines = [*opening(files, "tag_table.h"), "namespace moldau::wire {", "",
             "std::span<const TagCodec> all_tag_codecs() {",
             "  static constexpr TagCodec kCodecs[] = {"]
    for tag in (tag for file in files for tag in file.tags):
        for body in tag.bodies:
            lines += fuzz_case(tag, body.struct) if body.struct else []
    return "\n".join([*lines, "  };", "  return kCodecs;", "}", "",
                      "}  // namespace moldau::wire", ""])
