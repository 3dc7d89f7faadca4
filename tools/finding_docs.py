#!/usr/bin/env python3
"""Writes docs/reference/findings.md from the table of findings, src/apps/survey/rule_table.h.

usage: tools/finding_docs.py [--check] [--root DIR]

With --check it writes nothing, and exits 1 when the page is not what it would write.
"""

import itertools
import posixpath
import sys
from collections.abc import Iterator

sys.dont_write_bytecode = True

import written_page  # noqa: E402
from tidylib import findings  # noqa: E402

PAGE = "docs/reference/findings.md"


def line_of(row: findings.Row, names: set[str]) -> str:
    spellings = [row.name] + [row.problem] * bool(row.problem and row.problem not in names)
    alert = f"`{row.alert}`" if row.alert else row.why_none and f"none: {row.why_none}"
    target = posixpath.relpath(row.section, posixpath.dirname(PAGE))
    page, _, anchor = target.partition("#")
    title = f"{posixpath.basename(page).removesuffix('.md')}: {anchor.replace('-', ' ')}"
    cells = [", ".join(f"`{name}`" for name in spellings), row.meaning.replace("__", "\\_\\_"),
             row.problem and f"`{row.problem}`", "yes" if "Ends" in row.healthy else "", alert,
             f"[{title}]({target})"]
    return f"| {' | '.join(map(written_page.cell, cells))} |"


def lines(rows: list[findings.Row]) -> Iterator[str]:
    names = {row.name for row in rows}
    for subject, group in itertools.groupby(rows, lambda row: row.subject):
        yield from ("", f"## {subject}", "")
        yield "| finding | meaning | problem | ends `healthy` | alert | section |"
        yield "|---|---|---|---|---|---|"
        yield from (line_of(row, names) for row in group)


def main() -> int:
    options = written_page.parser(__doc__).parse_args()
    rows = list(findings.rows((options.root / findings.TABLE).read_text(encoding="utf-8")))
    return int(written_page.renew(options, PAGE, lines(rows), findings.TABLE))


if __name__ == "__main__":
    sys.exit(main())
