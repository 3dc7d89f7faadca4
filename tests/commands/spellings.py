"""Checks that the commands which findings and hints recommend exist, with their options."""

import itertools
import pathlib
import re

from tests.commands.client import expect

ROOT = pathlib.Path(__file__).resolve().parents[2]


def expect_parses(commands, line):
    """A word in capitals is a placeholder, and a bar stands between alternatives."""
    values = {"KIND": "topic", "FILE": __file__, "OPERATION": "read"}
    words = [values.get(word, re.sub(r"\b[A-Z]+\b", "1", word)) for word in line.split()]
    for chosen in itertools.product(*(word.split("|") for word in words)):
        commands.run("__parse", *chosen)


def commands_named_in(source):
    """Reads the source, because no test cluster has every finding."""
    text = re.sub(r"(?m)^\s*//.*", "", source.read_text())
    text = re.sub(r'"\n\s*"', "", text)
    text = re.sub(r'"\s*\+[^";,]+\+\s*"', "VALUE", text).replace("{}", "VALUE")
    return [re.sub(r"([ =])$", r"\1VALUE", line)
            for line in re.findall(r'\bmoldau ([a-z][^"`,;]*)', text)]


def remedies_of_findings_parse(commands):
    sources = [*ROOT.glob("src/apps/survey/*.[ch]*"), *ROOT.glob("cmd/moldau/check/*_rules.cc")]
    lines = set()
    for source in sources:
        if source.stem.endswith("_test"):
            continue
        expect(not re.search(r"kafka-[a-z-]+\.sh", source.read_text()), f"{source} names a script")
        lines.update(commands_named_in(source))
    expect(len(lines) >= 25, f"found only {lines}")
    for line in sorted(lines):
        expect_parses(commands, line)
    commands.run("__parse", "cluster", "replicate", "--exeunt", status=2)


def rpk_spellings_get_a_hint_that_parses(commands):
    table = (ROOT / "cmd/moldau/usage/rpk_spellings.cc").read_text()
    rows = re.findall(r'\{"(.*?)",\s+"(.*?)",\s+"(.*?)"\}', table)
    expect(len(rows) >= 60, f"found only {rows}")
    for command, flag, ours in rows:
        start = command or "topic list"
        if flag and not start.endswith("list"):
            start += " orders"
        said = commands.run(*f"{start} {flag}".split(), status=2).stderr.decode()
        expect(f"`{ours}`" in said if flag else f"`moldau {ours}`" in said, f"{start}: {said}")
        if command in ("", "profile"):  # The parser would read the files that these options name.
            known = re.findall(r"--[a-z-]+", commands.output("cluster", "--help").decode())
            expect(set(re.findall(r"--[a-z-]+", ours)) <= set(known), f"no such option: {ours}")
        else:
            expect_parses(commands, f"{start} {ours}" if flag else ours)


def rpk_hints_do_not_choose_the_opposite(commands):
    for typed, wrong in (("acl create --deny-principal bob", "allow USER"),
                         ("security acl create --deny-principal bob", "allow USER"),
                         ("cluster maintenance disable 1", "drain"),
                         ("group seek billing --to end", "beginning"),
                         ("consume orders -o end", "beginning"),
                         ("topic list -X user=alice", "--bootstrap")):
        said = commands.run(*typed.split(), status=2).stderr.decode()
        expect("of rpk" in said and wrong not in said, f"{typed}: {said}")


CHECKS = (remedies_of_findings_parse, rpk_spellings_get_a_hint_that_parses,
          rpk_hints_do_not_choose_the_opposite)
