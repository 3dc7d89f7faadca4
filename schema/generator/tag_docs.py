"""Writes the table of tagged fields in docs/formats.md."""

from generator.model import SchemaError
from generator.tag_model import SIZES, Body, Tag, TagField, TagFile

BEGIN = "<!-- Generated from schema/own/tags by schema/generate.py --docs. -->\n"
END = "<!-- End of the generated table. -->\n"
LISTS = {"compact": "compact array", "int32": "i32 count and list", "uint8": "u8 count and list",
         "rest": "list to the end"}
WORDS = {"bool": "bool", "string": "string", "message": "string", "bytes": "bytes to the end"}


def wire_type(name: str) -> str:
    if name in WORDS:
        return WORDS[name]
    if SIZES[name] == 16:
        return "uuid"
    return f"{'u' if name.startswith('uint') else 'i'}{8 * SIZES[name]}"


def field_lines(field: TagField, indent: str = "") -> list[str]:
    kind = "entries" if field.entry else wire_type(field.type_name)
    if field.length:
        kind = f"{LISTS[field.length]} of {f'up to {field.limit} ' if field.limit else ''}{kind}"
    if field.presence != "required":
        kind += f", {field.default or 0} if absent"
    lines = [" ".join([f"{indent}`{field.name}` ({kind})", *field.comment])]
    for inner in field.entry.fields if field.entry else []:
        lines += field_lines(inner, "&emsp;")
    return lines


def body_lines(body: Body, label: str) -> list[str]:
    if body.struct is None:
        return [f"*{label}:* {body.kind}"]
    mode = f" ({body.struct.mode})" if body.struct.mode else ""
    return [f"*{label}{mode}:*", *(line for one in body.struct.fields for line in field_lines(one))]


def row(tag: Tag) -> str:
    lines = [" ".join(tag.comment)]
    for index, body in enumerate(tag.bodies):
        lines += body_lines(body, (body.side or ("or" if index else "content")).capitalize())
    where = " ".join(tag.where)
    return f"| {tag.number} | `{tag.name}` | {where} | {'<br>'.join(lines)} | {tag.since} |\n"


def update(page: str, files: list[TagFile]) -> str:
    """Returns the page with a current table between its two markers."""
    before, begin, rest = page.partition(BEGIN)
    _, end, after = rest.partition(END)
    if not begin or not end:
        raise SchemaError("the page lacks the markers of the generated table")
    tags = sorted((tag for file in files for tag in file.tags), key=lambda tag: tag.number)
    head = ("| number | name | message | meaning and content | stored since |\n"
            "|--:|---|---|---|---|\n")
    return f"{before}{BEGIN}\n{head}{''.join(map(row, tags))}\n{END}{after}"
