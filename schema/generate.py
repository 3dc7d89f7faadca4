#!/usr/bin/env python3
"""Generates the C++ of the wire module from the schemas.

generate.py --schemas DIR --out DIR   writes DIR/wire/*; a file that is the same keeps its time, one
                                      that no schema makes any more is removed
generate.py --schemas DIR --check     only reads and checks the schemas
generate.py --schemas DIR --docs PAGE writes the table of tagged fields into PAGE; with --check,
                                      fails if that table is not current
"""

import argparse
import sys
from pathlib import Path

sys.dont_write_bytecode = True

from generator import codec, fields, header, registry  # noqa: E402
from generator import tag_codec, tag_docs, tag_header  # noqa: E402
from generator.model import SchemaError  # noqa: E402
from generator.parse import parse_all  # noqa: E402
from generator.tag_model import TagFile  # noqa: E402
from generator.tag_parse import parse_tags  # noqa: E402


def outputs(messages) -> dict[str, str]:
    found = registry.files(messages)
    for message in messages:
        found[f"{message.stem}.h"] = header.write(message)
        found[f"{message.stem}.cc"] = codec.write(message)
        found[f"fields/{message.stem}.h"] = fields.write(message)
    found["fields/all.h"] = fields.table([m for m in messages if not registry.is_own(m)])
    return found


def tag_outputs(files: list[TagFile]) -> dict[str, str]:
    found = {file.header: tag_header.write(file) for file in files}
    found["tag_codecs.cc"] = tag_codec.write(files)
    found["tag_table.cc"] = tag_codec.write_table(files)
    return found


def update_docs(page: Path, files: list[TagFile], check: bool) -> None:
    text = page.read_text(encoding="utf-8")
    wanted = tag_docs.update(text, files)
    if wanted == text:
        return
    if check:
        raise SchemaError(f"{page} is stale: run schema/generate.py --schemas schema --docs {page}")
    page.write_text(wanted, encoding="utf-8")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--schemas", type=Path, required=True)
    parser.add_argument("--out", type=Path)
    parser.add_argument("--docs", type=Path)
    parser.add_argument("--check", action="store_true")
    arguments = parser.parse_args()
    try:
        messages = parse_all(arguments.schemas)
        tags = parse_tags(arguments.schemas)
        if arguments.docs:
            update_docs(arguments.docs, tags, arguments.check)
    except SchemaError as error:
        print(error, file=sys.stderr)
        return 1
    if arguments.check or arguments.out is None:
        return 0
    wanted = outputs(messages) | tag_outputs(tags)
    for path in (arguments.out / "wire").rglob("*.*"):
        if path.relative_to(arguments.out / "wire").as_posix() not in wanted:
            path.unlink()
    for name, text in wanted.items():
        path = arguments.out / "wire" / name
        if path.exists() and path.read_text(encoding="utf-8") == text:
            continue
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
