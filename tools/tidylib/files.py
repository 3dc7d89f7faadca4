"""The files of the project."""

import os
import pathlib
import subprocess

SKIPPED_FOLDERS = {".git", "build", "data", "node_modules", "target", "__pycache__"}


def list_files(root: pathlib.Path) -> list[str]:
    """Files that git tracks or would add; without git, all outside build folders."""
    try:
        listed = subprocess.run(
            ["git", "-C", str(root), "ls-files", "-z", "-c", "-o", "--exclude-standard"],
            capture_output=True, check=True,
        ).stdout.decode().split("\0")
        found = [path for path in listed if path and (root / path).is_file()]
    except (OSError, subprocess.CalledProcessError):
        found = []
        for folder, folders, files in os.walk(root):
            folders[:] = [name for name in folders if name not in SKIPPED_FOLDERS]
            base = pathlib.Path(folder).relative_to(root)
            found += [(base / name).as_posix() for name in files]
    return sorted(set(found))
