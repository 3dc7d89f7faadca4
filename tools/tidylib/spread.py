"""A class that needs many source files has several jobs: the limit on a file's length alone would
only spread it further."""

import collections
import re
from collections.abc import Iterator

from tidylib import layers
from tidylib.source import Finding, Source

FILES_MAX = 4
# A definition outside its class begins in the first column, as clang-format leaves it. A nested
# class counts as a class of its own.
DEFINITION = re.compile(r"^(?:\S[^(=;\n]*?[ *&])??(?:[a-z_]\w*::)*((?:[A-Z]\w*(?:<[^<>\n]*>)?::)+)"
                        r"(?:~?\w+|operator[^(\n]+)\(", re.MULTILINE)
# Over how many files a class of a module may be spread. Add no class, and raise no number.
EXCEPTIONS: dict[tuple[str, str], int] = {
    ("node", "Broker"): 6,
    ("raft", "Raft"): 10,
    ("storage", "Log"): 8,
    ("storage", "StorageState"): 8,
    ("tiering", "TieredLog"): 5,
}


def check(sources: dict[str, Source], modules: dict[str, layers.Module]) -> Iterator[Finding]:
    files: dict[tuple[str, str], set[str]] = collections.defaultdict(set)
    present = set()
    for source in sources.values():
        module = layers.module_of(source.path, modules)
        if source.suffix != ".cc" or source.is_test or module is None:
            continue
        present.add(module.name)
        for qualifier in DEFINITION.findall(source.code):
            files[module.name, re.sub(r"<[^<>]*>|::$", "", qualifier)].add(source.path)
    for (module_name, name), allowed in EXCEPTIONS.items():
        count = len(files[module_name, name])
        if module_name in present and count < allowed:
            change = "lower" if count > FILES_MAX else "drop"
            yield Finding("tools/tidylib/spread.py", 1, "class-spread",
                          f"{name} of {module_name} is in {count} files: {change} its exception")
    for key, paths in files.items():
        allowed = EXCEPTIONS.get(key, FILES_MAX)
        if len(paths) > allowed:
            yield Finding(max(paths), 1, "class-spread",
                          f"{key[1]} is defined in {len(paths)} files, at most {allowed}: give one "
                          "of its jobs, with the fields, to a class of its own")
