"""References that must lead somewhere: relative links of Markdown files with their anchors, and
paths under docs/ in any file, such as those in messages. The manual's index must name each page,
and a user's page must not link to a contributor's."""

import collections
import pathlib
import posixpath
import re
from collections.abc import Iterator

from tidylib.source import Finding, Source

INDEX = "docs/README.md"
# The binary contains the users' pages, so a link to a contributor's page leads nowhere there.
FOR_USERS = re.compile(r"docs/(using/|operating/|reference/|(concepts|guarantees|known-faults)\.)")
FOR_CONTRIBUTORS = re.compile(r"(src|cmd|sim|tests|tools|docs/internals)(/|$)|.*/RULES\.md"
                              r"|docs/(architecture|formats|modules)\.md|CONTRIBUTING\.md")
FENCED = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
CODE = re.compile(r"`[^`\n]*`")
LINK = re.compile(r"(?:\]\(|^\[[^]\n]+\]: +)(?![a-z]+:)([^)\s]+)", re.MULTILINE)
# C++ joins neighbouring string literals, and the formatter may split a path between two.
SEAM = r'"\s*\n\s*"'
DOCS_PATH = re.compile(rf"(?<![\w/.-])docs/(?:[\w/.#-]|{SEAM})*\w")


def blanked(pattern: re.Pattern[str], text: str) -> str:
    return pattern.sub(lambda found: "\n" * found[0].count("\n"), text)


def anchors(text: str) -> Iterator[str]:
    """As GitHub makes them: a heading that repeats gets a number."""
    seen: collections.Counter[str] = collections.Counter()
    for heading in re.findall(r"^#+ +(.*\S)", blanked(FENCED, text), re.MULTILINE):
        name = re.sub(r"\]\([^)]*\)|[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{name}-{seen[name]}" if seen[name] else name
        seen[name] += 1


def links(source: Source) -> Iterator[tuple[int, str, str]]:
    """(line, path from the root, anchor)"""
    if source.suffix == ".md":
        text = blanked(CODE, blanked(FENCED, source.text))
        folder, own_name = posixpath.split(source.path)
        for found in LINK.finditer(text):
            name, _, anchor = found[1].partition("#")
            path = posixpath.normpath(posixpath.join(folder, name or own_name))
            yield text.count("\n", 0, found.start()) + 1, path, anchor


def references(source: Source) -> Iterator[tuple[int, str, str]]:
    yield from links(source)
    if "docs/" in source.text and not source.path.startswith("tools/tidy"):
        for found in DOCS_PATH.finditer(source.text):
            path, _, anchor = re.sub(SEAM, "", found[0]).partition("#")
            yield source.text.count("\n", 0, found.start()) + 1, path, anchor


def check_indexes(sources: dict[str, Source]) -> Iterator[Finding]:
    """A page belongs into the README.md of its folder, or without one into the manual's."""
    for path in sources:
        if path.startswith("docs/") and path.endswith(".md") and path != INDEX:
            beside = posixpath.dirname(path) + "/README.md"
            index = beside if beside in sources and beside != path else INDEX
            if index in sources and all(path != to for _, to, _ in references(sources[index])):
                yield Finding(index, 1, "reference", f"the index has no link to {path}")


def check_readers(source: Source) -> Iterator[Finding]:
    if FOR_USERS.match(source.path):
        for line, path, _ in links(source):
            if FOR_CONTRIBUTORS.match(path):
                yield Finding(source.path, line, "reader",
                              f"{path} is for contributors: state the fact, or link a user's page")


def check(paths: list[str], sources: dict[str, Source]) -> Iterator[Finding]:
    known = {*paths, *(str(up) for path in paths for up in pathlib.PurePosixPath(path).parents)}
    # Comments name a decision by its number alone.
    known |= {found[0] for path in paths if (found := re.match(r".*/decisions/\d+", path))}
    headings = {path: set(anchors(source.text))
                for path, source in sources.items() if source.suffix == ".md"}
    for source in sources.values():
        for line, path, anchor in set(references(source)):
            if path not in known:
                yield Finding(source.path, line, "reference", f"{path} does not exist")
            elif anchor and path in headings and anchor not in headings[path]:
                yield Finding(source.path, line, "reference", f"{path} has no heading #{anchor}")
        yield from check_readers(source)
    yield from check_indexes(sources)
