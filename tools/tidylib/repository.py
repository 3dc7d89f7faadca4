"""Rules about the tree as a whole: module READMEs, tests that no build knows, foreign paths,
lists that may only shrink."""

import pathlib
import re

from tidylib.layer_order import feature_of
from tidylib.source import TEST_SUFFIXES, Finding

# Tests that are not asked to pass, and how many each list may name.
LEFT_OUT = re.compile(r"tests/suites/[^/]+/left-out")
MATRIX = "tests/clients/matrix.txt"
LEFT_OUT_COUNTS = "tests/left-out.txt"

# A path of somebody's machine in a committed file works for nobody else.
FOREIGN = [
    (re.compile(r"(?<![\w.$}*-])/(?:home|root|work|workspace|Users)/\w"),
     "an absolute path of one machine"),
    (re.compile(r"(?<![\w.])\.\./+shared\b"), "a folder outside the repository"),
]


def check_readmes(paths, modules):
    for module in modules.values():
        folders = {feature_of(module.folder) or module.folder}
        if module.kind == "binary":
            mains = [pathlib.PurePosixPath(path).parent for path in paths
                     if path.endswith("/main.cc")]
            folders = {str(main) for main in mains if main.is_relative_to(module.folder)}
        for folder in folders:
            readme = folder + "/README.md"
            has_code = any(path.startswith(folder + "/") and path.endswith((".cc", ".h"))
                           for path in paths)
            if has_code and readme not in paths:
                yield Finding(readme, 1, "readme", "missing: purpose, invariants, file map")


def is_globbed(path, lists):
    """Whether add_module() of its folder, or of the one above that names it, finds the test."""
    folder = pathlib.PurePosixPath(path).parent
    own = lists.get(f"{folder}/CMakeLists.txt", "")
    module = folder.parent.parent if folder.parent.name == "internal" else folder.parent
    above = lists.get(f"{module}/CMakeLists.txt", "")
    if re.search(r"\badd_(?:module|program)\(", own):
        return True
    if "add_module(" not in above:
        return False
    part = re.escape(str(folder.relative_to(module)))
    parts = re.search(rf"\bPARTS\b[^A-Z)]*\b{part}\b|\b{part}/\*(?:_test)?\.cc", above)
    return folder.name == "internal" or parts is not None


def check_tests_listed(paths, read):
    """A test that is not in the build does not exist. Modules glob their folder and internal/."""
    tiers = "\n".join(read(path) for path in paths if path.startswith("tests/runner/"))
    lists = {path: read(path) for path in paths if path.endswith("CMakeLists.txt")}
    for path in paths:
        name = pathlib.PurePosixPath(path).name
        if path.endswith(TEST_SUFFIXES):
            if not is_globbed(path, lists) and not any(name in text for text in lists.values()):
                yield Finding(path, 1, "unlisted", "no CMakeLists.txt builds this test")
        elif name.endswith("_test.py") and name not in tiers:
            yield Finding(path, 1, "unlisted", "no tier in tests/runner/plan.py runs this test")


def count_left_out(path, text):
    lines = [line for line in text.splitlines() if line.strip() and not line.startswith("#")]
    if path == MATRIX:  # client | checks that it cannot do | program
        return sum(len(line.split("|")[1].split()) for line in lines)
    return len(lines)


def check_left_out(paths, read):
    """A list that grows would hide what has broken: its number of entries is written down."""
    lines = re.findall(r"^(\d+) (\S+)$", read(LEFT_OUT_COUNTS), re.MULTILINE)
    written = {path: int(count) for count, path in lines}
    lists = {path for path in paths if path == MATRIX or LEFT_OUT.fullmatch(path)}
    for path in lists | set(written):
        count = count_left_out(path, read(path))
        if path not in written:
            yield Finding(path, 1, "left-out", f"write `{count} {path}` into {LEFT_OUT_COUNTS}")
        elif count > written[path]:
            yield Finding(path, 1, "left-out",
                          f"{count} entries, {written[path]} in {LEFT_OUT_COUNTS}: the list may "
                          "only shrink. Make the test pass; if nobody can, raise the number there "
                          "and tell why in the commit")
        elif count < written[path]:
            yield Finding(path, 1, "left-out",
                          f"{count} entries, {written[path]} in {LEFT_OUT_COUNTS}: write {count} "
                          "there, so that the list cannot grow again")


def check_foreign(source):
    for number, line in enumerate(source.lines, 1):
        for pattern, what in FOREIGN:
            found = pattern.search(line)
            if found:
                yield Finding(source.path, number, "foreign", f"`{found.group(0)}`: {what}")
