#!/usr/bin/env python3
"""Runs clang-tidy, ruff, mypy and shellcheck on all files that tools/lint_exempt.txt does not name.

  tools/lint.py                        everything, and that each exempt file exists
  tools/lint.py src/kraft/raft tools/a.py    only these folders and files
  tools/lint.py --since COMMIT         clang-tidy checks only the files whose text has changed
  tools/lint.py --refresh              rewrites the list after exempt files were moved or deleted

clang-tidy needs a build tree with the generated headers: tools/build.sh release wire.
It stores clean results in $MOLDAU_CACHE/clang-tidy, and skips the files that they cover.
mypy skips tests. Prints one finding a line and exits with 1 if there is one.
"""

import argparse
import asyncio
import os
import pathlib
import signal
import subprocess
import sys

sys.dont_write_bytecode = True

from lintlib import changes, clang, exempt
from tidylib.files import list_files

TOOLS = pathlib.Path(__file__).resolve().parent
LINTERS = {"ruff": "python", "mypy": "python", "shellcheck": "shell", "clang-tidy": "c++"}
OPTIONS = {
    "ruff": ["check", "--quiet", "--no-cache", "--output-format=concise",
             f"--config={TOOLS / 'ruff.toml'}"],
    "mypy": ["--strict", "--allow-untyped-calls", "--follow-imports=silent", "--no-error-summary",
             "--scripts-are-modules", "--cache-dir=build/mypy"],
    "shellcheck": ["--external-sources", "--source-path=SCRIPTDIR", "--format=gcc"],
}


def install() -> pathlib.Path:
    """The folder of the pinned linters."""
    script = 'source "$1" && need lint && echo "$MOLDAU_LINTERS"'
    done = subprocess.run(["bash", "-c", script, "lint", str(TOOLS / "setup.sh")], check=True,
                          stdout=subprocess.PIPE, text=True)
    return pathlib.Path(done.stdout.strip())


def run(program: pathlib.Path, root: pathlib.Path, paths: list[str]) -> list[str]:
    done = subprocess.run([str(program), *OPTIONS[program.name], *paths], cwd=root, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode == 0:
        return []
    return done.stdout.splitlines() or [f"{program.name} ended with status {done.returncode}"]


def check_types(program: pathlib.Path, root: pathlib.Path, paths: list[str]) -> list[str]:
    """A run for each top folder, since scripts of two folders may have the same name."""
    sources = [path for path in paths
               if not path.startswith("tests/") and not path.endswith("_test.py")]
    findings = []
    for top in sorted({path.split("/")[0] for path in sources}):
        findings += run(program, root, [path for path in sources if path.split("/")[0] == top])
    return findings


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("paths", nargs="*", help="files and folders, from the project's root")
    parser.add_argument("--build", default="build/release", help="has compile_commands.json")
    parser.add_argument("--only", action="append", choices=list(LINTERS), help="one linter")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="clang-tidy runs at once")
    parser.add_argument("--since", metavar="COMMIT", help="one that had no findings")
    parser.add_argument("--refresh", action="store_true", help="rewrite the list, lint nothing")
    parser.add_argument("--root", type=pathlib.Path, default=TOOLS.parent)
    options = parser.parse_args()
    options.root = options.root.resolve()
    for path in options.paths:
        if not (options.root / path).exists():
            parser.error(f"{path} is not in {options.root}")
    return options


def main() -> int:
    options = parse()
    root: pathlib.Path = options.root
    paths = list_files(root)
    if options.refresh:
        print(f"{exempt.LIST}: {exempt.refresh(root, paths)} files")
        return 0
    _, old = exempt.read(root)
    languages = {path: exempt.language_of(root, path) for path in paths if path not in old}
    findings = []
    if options.paths:
        given = tuple(f"{root / path}/" for path in options.paths)
        paths = [path for path in paths if f"{root}/{path}/".startswith(given)]
    else:
        findings = [f"{exempt.LIST}: {path} does not exist: run tools/lint.py --refresh"
                    for path in sorted(old.difference(paths))]
    programs = install()
    checked = set()
    for linter in options.only or LINTERS:
        files = [path for path in paths if languages.get(path) == LINTERS[linter]]
        if linter == "clang-tidy" and options.since:
            files = changes.changed_since(root, options.since, files)
        checked.update(files)
        if not files:
            continue
        if linter == "clang-tidy":
            build = (root / options.build).resolve()
            if not (build / "compile_commands.json").exists():
                sys.exit(f"{build} is not configured: run tools/build.sh release wire")
            linted = [path for path, language in languages.items() if language == "c++"]
            findings += asyncio.run(clang.check(root, build, linted, set(files), options.jobs))
        else:
            findings += (check_types if linter == "mypy" else run)(programs / linter, root, files)
    print(*findings, f"{len(checked)} files, {len(findings)} findings", sep="\n")
    return 1 if findings else 0


if __name__ == "__main__":
    # A shell's background job starts with SIGINT ignored.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
