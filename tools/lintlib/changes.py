"""The files whose text the linters did not see at an earlier commit."""

import pathlib
import subprocess

from lintlib.exempt import LIST, git


def changed_since(root: pathlib.Path, commit: str, paths: list[str]) -> list[str]:
    """Those of the paths whose text the commit has under no name, or only in an exempt file."""
    try:
        exempt = set(git(root, "show", f"{commit}:{LIST}"))
    except subprocess.CalledProcessError:
        print(f"git cannot show {LIST} of {commit}, so every file counts as changed")
        return paths
    entries = (line.split(maxsplit=3) for line in git(root, "ls-tree", "-r", commit))
    seen = {blob for _, _, blob, path in entries if path not in exempt}
    blobs = git(root, "hash-object", "--", *paths)
    return [path for path, blob in zip(paths, blobs, strict=True) if blob not in seen]
