#!/usr/bin/env python3
"""The page of commands: stale when a command changes, and no command or sign gets lost."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
BY_HAND = "By hand.\n"
MARKER = "<!-- From here on tools/command_docs.py writes this page. -->\n"


def option(name, kind="", **more):
    return {"name": name, "positional": False, "type": kind, "default": "", "many": False,
            "required": False, "help": "Help", "needs": [], "excludes": [], **more}


def command(name, options=(), footer=""):
    return {"name": name, "purpose": f"What {name} does", "needs_subcommand": False,
            "options": [option("-h,--help"), *options], "choices": [], "footer": footer}


class CommandDocs(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.page = self.root / "docs/reference/commands.md"
        self.page.parent.mkdir(parents=True)
        self.page.write_text(BY_HAND + MARKER, encoding="utf-8")

    def run_tool(self, commands, *options):
        """The exit status, with a binary that has these commands and all others of the page."""
        families = ["produce", "consume", "topic", "group", "config", "quota", "cluster", "quorum",
                    "metrics", "check", "start", "storage", "format", "log", "bench", "sim",
                    "completion", "version"]
        named = {each["name"] for each in commands}
        tree = [command(name) for name in families if name not in named] + commands
        binary = self.root / "moldau"
        binary.write_text(f"#!/bin/sh\nexec /bin/cat <<'END'\n{json.dumps(tree)}\nEND\n", "utf-8")
        binary.chmod(0o755)
        done = subprocess.run([sys.executable, HERE / "command_docs.py", "--root", self.root,
                               "--moldau", binary, *options], capture_output=True, check=False)
        return done.returncode

    def written(self, *commands):
        self.assertEqual(self.run_tool(list(commands)), 0)
        return self.page.read_text("utf-8")

    def test_a_changed_option_makes_the_page_stale(self):
        before = [command("sim", [option("--seed", "UINT")])]
        self.assertTrue(self.written(*before).startswith(BY_HAND + MARKER))
        self.assertEqual(self.run_tool(before, "--check"), 0)
        after = [command("sim", [option("--seed", "UINT", default="7")])]
        self.assertEqual(self.run_tool(after, "--check"), 1)

    def test_a_command_without_a_section_is_an_error(self):
        self.assertNotEqual(self.run_tool([command("novel")]), 0)
        self.assertIn("[`topic novel`](#topic-novel)", self.written(command("topic novel")))

    def test_options_say_what_they_take(self):
        page = self.written(command("sim", [
            option("-s,--seeds", "UINT:POSITIVE", default="1"),
            option("--http", "HOST:PORT", many=True, excludes=["file"]),
            option("--disk", "TEXT:{auto,uring}", required=True, help="`a*` or *"),
            option("file", "TEXT", positional=True)]))
        for line in ("| `FILE` |  | Help |", "| `-s`, `--seeds N` | `1` | Help |",
                     "| `--http HOST:PORT...` |  | Help; not with `FILE` |",
                     r"| `--disk auto\|uring` | must be given | `a*` or \* |",
                     "moldau sim [FILE] [--options]"):
            self.assertIn(f"\n{line}\n", page)

    def test_an_option_of_many_commands_is_described_once(self):
        same = option("--json", help="In JSON")
        names = ("topic list", "topic trim", "group list", "quota list", "log dump")
        page = self.written(*(command(name, [same]) for name in names))
        self.assertEqual(page.count("In JSON"), 1)
        self.assertEqual(page.count("Options: [`--json`](#options-of-many-commands)."), len(names))

    def test_examples_are_code_and_the_rest_is_text(self):
        page = self.written(command("sim", footer="First.\n\nExamples:\n  moldau sim\nLast."))
        self.assertIn("\n\nFirst.\n\n```bash\nmoldau sim\n```\n\nLast.\n", page)


if __name__ == "__main__":
    unittest.main()
