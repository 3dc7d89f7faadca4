#!/usr/bin/env python3
"""Writes docs/reference/commands.md from the tree of commands that the binary itself parses with.

usage: tools/command_docs.py [--check] [--root DIR] [--moldau BINARY]

With --check it writes nothing, and exits 1 when the page is not what it would write. What stands
above the marker line in the page is written by hand and stays.
"""

import collections
import json
import pathlib
import re
import subprocess
import sys

sys.dont_write_bytecode = True

import written_page  # noqa: E402
from written_page import cell  # noqa: E402

PAGE = "docs/reference/commands.md"
# The commands in the order of the page.
SECTIONS = [
    ("Records", ["produce", "consume", "get", "schema", "logs", "sql"]),
    ("Topics and groups", ["topic", "group", "txn"]),
    ("Other clusters and regions", ["link", "residency"]),
    ("Object storage", ["tier"]),
    ("Security", ["security", "user", "acl"]),
    ("Settings and quotas", ["config", "quota"]),
    ("What a cluster does", ["cluster", "quorum", "metrics", "check"]),
    ("A node and its files", ["start", "edge", "storage", "format", "log"]),
    ("Load and simulation", ["bench", "sim"]),
    ("The tool itself", ["completion", "version"]),
]
SHARED_MIN = 5  # an option that so many commands have alike is described once
SHARED_HEADING = "Options of many commands"
# Types that have no name of their own, and what a validator says behind a colon.
CHECKED = re.compile(r"^(TEXT|FLOAT|U?INT|\[\w+\]):.*")
NUMBER = re.compile(r"^(FLOAT|U?INT)$")


def anchor(heading):
    return "#" + heading.lower().replace(" ", "-")


def link(name):
    return f"[`{name}`]({anchor(name)})"


def codes(words):
    return ", ".join(f"`{word}`" for word in words)


def prose(text):
    """Help as Markdown: signs stand for themselves, except in what is code already."""
    parts = text.split("`")
    parts[::2] = [re.sub(r"[\\*<]", r"\\\g<0>", part) for part in parts[::2]]
    return "`".join(parts)


def value_of(option):
    words = re.search(r"\{(.*)\}", option["type"])
    if words:
        return words.group(1).replace(",", "|")
    return NUMBER.sub("N", CHECKED.sub(r"\1", option["type"]))


def names_of(option):
    """`-p`, `--partitions N`; an argument by its name in capitals."""
    more = "..." if option["many"] else ""
    if option["positional"]:
        return f"`{option['name'].upper()}{more}`"
    names = option["name"].split(",")
    names[-1] = f"{names[-1]} {value_of(option)}{more}".rstrip()
    return codes(names)


def others(names):
    return codes(name if name.startswith("-") else name.upper() for name in names)


def help_of(option):
    parts = [prose(option["help"])]
    if option["positional"] and "{" in option["type"]:
        parts.append(codes(value_of(option).split("|")))
    if option["needs"]:
        parts.append(f"only with {others(option['needs'])}")
    if option["excludes"]:
        parts.append(f"not with {others(option['excludes'])}")
    return "; ".join(parts)


def option_table(options):
    yield from ("| option | default | |", "|---|---|---|")
    for option in sorted(options, key=lambda option: not option["positional"]):
        default = f"`{option['default']}`" if option["default"] else ""
        if option["required"]:
            default = "must be given"
        yield f"| {cell(names_of(option))} | {cell(default)} | {cell(help_of(option))} |"


def usage(command, inner):
    words = ["moldau", command["name"]]
    if inner:
        choice = "|".join(name.split()[-1] for name in inner)
        words.append(choice if command["needs_subcommand"] else f"[{choice}]")
    for option in command["options"]:
        if option["positional"]:
            name = option["name"].upper() + ("..." if option["many"] else "")
            words.append(name if option["required"] else f"[{name}]")
    if len(command["options"]) > 1:  # more than --help
        words.append("[--options]")
    return " ".join(words)


def footer(text):
    """Lines that are set in are examples, the others tell something."""
    inside = False
    for line in text.split("\n"):
        is_example = line.startswith("  ")
        if is_example != inside:
            yield from ("```",) if inside else ("", "```bash")
            inside = is_example
        if is_example:
            yield line[2:]
        elif line not in ("", "Example:", "Examples:"):
            yield from ("", prose(line))
    if inside:
        yield "```"


class Page:
    def __init__(self, commands):
        self.commands = {command["name"]: command for command in commands}
        counts = collections.Counter(
            json.dumps(option) for command in commands for option in command["options"]
            if not option["positional"])
        self.shared = [text for text, count in counts.items() if count >= SHARED_MIN]

    def family(self, name):
        """A command and all below it."""
        return [each for each in self.commands if f"{each} ".startswith(f"{name} ")]

    def contents(self):
        yield from ("", "| | command | |", "|---|---|---|")
        for heading, families in SECTIONS:
            first = f"[{heading}]({anchor(heading)})"
            for name in (name for family in families for name in self.family(family)):
                yield f"| {first} | {link(name)} | {prose(self.commands[name]['purpose'])} |"
                first = ""

    def options(self, command):
        own, shared = [], []
        for option in command["options"]:
            (shared if json.dumps(option) in self.shared else own).append(option)
        if own:
            yield from ("", *option_table(own))
        for choice in command["choices"]:
            least, most = choice["least"], choice["most"]
            count = least if least == most else f"{least} to {most}"
            yield from ("", f"Give {count} of {codes(choice['options'])}.")
        names = ["--" + option["name"].split("--")[1].rstrip(",") for option in shared]
        if names != ["--help"]:
            yield from ("", f"{'Also' if own else 'Options:'} "
                            f"[{codes(names[1:])}]({anchor(SHARED_HEADING)}).")

    def section(self, name):
        command = self.commands[name]
        inner = [each for each in self.family(name) if each.count(" ") == name.count(" ") + 1]
        yield from ("", f"### {name}", "", f"{prose(command['purpose'])}.")
        yield from ("", "```", usage(command, inner), "```")
        for earlier in self.commands.values():
            if earlier is command:
                break
            if all(earlier[part] == command[part] for part in ("purpose", "options", "footer")):
                yield from ("", f"The same as {link(earlier['name'])}.")
                return
        yield from self.options(command)
        yield from footer(command["footer"])

    def lines(self):
        placed = {name for _, families in SECTIONS for name in families}
        missing = {name.split()[0] for name in self.commands} - placed
        if missing:
            sys.exit(f"SECTIONS of tools/command_docs.py lack {', '.join(sorted(missing))}")
        yield from self.contents()
        yield from ("", f"## {SHARED_HEADING}", "")
        yield from option_table([json.loads(text) for text in self.shared])
        for heading, families in SECTIONS:
            yield from ("", f"## {heading}")
            for name in (name for family in families for name in self.family(family)):
                yield from self.section(name)


def commands_of(binary):
    """Defaults may come from the environment: here they are everybody's."""
    done = subprocess.run([binary, "__commands"], env={"HOME": "~"}, stdout=subprocess.PIPE,
                          check=True)
    return json.loads(done.stdout)


def main():
    parser = written_page.parser(__doc__)
    parser.add_argument("--moldau", type=pathlib.Path, help="default: build/release/moldau")
    options = parser.parse_args()
    binary = options.moldau or options.root / "build/release/moldau"
    if not binary.exists():
        sys.exit(f"{binary} is not there: ./run --build")
    return written_page.renew(options, PAGE, Page(commands_of(binary)).lines(), "the binary")


if __name__ == "__main__":
    sys.exit(main())
