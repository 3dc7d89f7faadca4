"""The list of files that are older than the linters, and how it follows moved files."""

import pathlib
import subprocess

LIST = "tools/lint_exempt.txt"
HEADER = """\
# The C++, Python and shell files of the commit below, under today's names. Linters skip them.
# Add nothing. After moving or deleting one of them, run tools/lint.py --refresh.
"""


def language_of(root: pathlib.Path, path: str) -> str | None:
    """c++, python, shell or None. A script without a suffix is known by its first line."""
    suffix = pathlib.PurePosixPath(path).suffix
    if suffix:
        return {".cc": "c++", ".h": "c++", ".py": "python", ".sh": "shell"}.get(suffix)
    with open(root / path, "rb") as file:
        first = file.readline(100).rstrip()
    if not first.startswith(b"#!"):
        return None
    if b"python" in first:
        return "python"
    return "shell" if first.endswith((b"bash", b"/sh", b" sh")) else None


def read(root: pathlib.Path) -> tuple[str, set[str]]:
    """The commit that the list names, and its entries."""
    text = (root / LIST).read_text(encoding="utf-8")
    lines = [line for line in text.splitlines() if line and not line.startswith("#")]
    return lines[0].removeprefix("commit "), set(lines[1:])


def git(root: pathlib.Path, *arguments: str) -> list[str]:
    command = ["git", "-C", str(root), "-c", "core.quotePath=false", *arguments]
    done = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True)
    return done.stdout.splitlines()


def renames(root: pathlib.Path, *command: str) -> list[tuple[str, str]]:
    lines = git(root, *command, "--find-renames", "-l0", "--diff-filter=R", "--name-status")
    return [(fields[1], fields[2]) for line in lines if len(fields := line.split("\t")) == 3]


def refresh(root: pathlib.Path, paths: list[str]) -> int:
    """Writes the list from git's history, and returns the number of entries."""
    commit, _ = read(root)
    old = set(git(root, "ls-tree", "-r", "--name-only", commit))
    # Commit by commit, because a file that was moved and later rewritten no longer looks like its
    # first version. The last step is for moves that are only staged.
    steps = renames(root, "log", "--reverse", "--topo-order", "--format=", f"{commit}..HEAD")
    for before, after in steps + renames(root, "diff", "HEAD"):
        if before in old:
            old.remove(before)
            old.add(after)
    entries = [path for path in paths if path in old and language_of(root, path)]
    text = HEADER + "\n".join([f"commit {commit}", *entries]) + "\n"
    (root / LIST).write_text(text, encoding="utf-8")
    return len(entries)
