"""The C++ files that clang-tidy may judge differently than it did at an earlier commit."""

import collections
import pathlib
import re
import subprocess

from lintlib.exempt import LIST, git

SETTINGS = {".clang-tidy", "CMakePresets.json", "cmake/dependencies.cmake", "cmake/modules.cmake",
            "cmake/toolchain.cmake"}
INCLUDE = re.compile(r'^\s*#\s*include\s+["<]([^">]+)[">]', re.MULTILINE)
# The headers of this module are generated from that folder.
GENERATED, SCHEMA = "wire/", "schema/"


def touched_since(root: pathlib.Path, commit: str, paths: list[str]) -> set[str]:
    """Those of the paths that have changed, or that include such a file through any others. All of
    them when the settings have changed, or when the clone lacks the commit."""
    try:
        changed = {*git(root, "diff", "--no-renames", "--name-only", commit, "--"),
                   *git(root, "ls-files", "--others", "--exclude-standard")}
        # A file that is no longer exempt has never been checked.
        changed.update(line[1:] for line in git(root, "diff", commit, "--", LIST)
                       if line.startswith("-"))
    except subprocess.CalledProcessError:
        return set(paths)
    if changed & SETTINGS:
        return set(paths)
    includers = collections.defaultdict(set)
    for path in paths:
        if path.endswith((".cc", ".h")):
            for name in INCLUDE.findall((root / path).read_text(encoding="utf-8")):
                includers[name].add(path)
    due = list(changed)
    if any(path.startswith(SCHEMA) for path in changed):
        due += [name for name in includers if name.startswith(GENERATED)]
    touched: set[str] = set()
    while due:
        path = due.pop()
        if path not in touched:
            touched.add(path)
            # A file is included by any end of its path.
            parts = path.split("/")
            for first in range(len(parts)):
                due += includers.get("/".join(parts[first:]), ())
    return touched.intersection(paths)
