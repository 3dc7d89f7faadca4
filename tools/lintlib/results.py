"""The runs of clang-tidy that found nothing, stored for all clones on this machine.

A result lists the files that its run read. Its name has two hashes: one of how the unit is checked,
and one of these files. The result holds as long as both give that name.
"""

import contextlib
import hashlib
import json
import os
import pathlib
import time
import zlib

from lintlib.units import Unit

# About 10 KB each. A run over all files stores about a hundred.
RESULTS_MAX = 2000


def hash_of(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()


def last_use(file: pathlib.Path) -> int:
    try:
        return file.stat().st_mtime_ns
    except FileNotFoundError:  # Another run has deleted it.
        return 0


class Results:
    def __init__(self, root: pathlib.Path, linter: list[pathlib.Path]) -> None:
        """`linter` names the programs and settings on which every result depends."""
        cache = os.environ.get("MOLDAU_CACHE") or pathlib.Path.home() / ".cache/moldau"
        self.folder = pathlib.Path(cache, "clang-tidy")
        self.folder.mkdir(parents=True, exist_ok=True)
        self.root = root
        self.started = time.time_ns()
        self.hashes: dict[str, str] = {}
        self.linter = [str(file) for file in linter]

    def covered(self, unit: Unit, paths: set[str]) -> set[str]:
        """Those of the unit's paths for which a result holds."""
        left = set(paths)
        for file in self.newest_first(f"{self.hash_of_unit(unit)}-*"):
            if not left:
                break
            # The result is torn, or it or one of its files has been deleted.
            with contextlib.suppress(FileNotFoundError, zlib.error):
                inputs = zlib.decompress(file.read_bytes()).decode().splitlines()
                if left.intersection(inputs) and file == self.file_for(unit, inputs):
                    left.difference_update(inputs)
                    os.utime(file)
        return paths - left

    def store(self, unit: Unit, inputs: list[str]) -> None:
        """Stores nothing if a file has changed meanwhile: clang-tidy may have read another text."""
        with contextlib.suppress(FileNotFoundError):
            file = self.file_for(unit, inputs)
            if all((self.root / path).stat().st_ctime_ns < self.started
                   for path in inputs + self.linter):
                file.write_bytes(zlib.compress("\n".join(inputs).encode()))
        for file in self.newest_first("*")[RESULTS_MAX:]:
            file.unlink(missing_ok=True)

    def newest_first(self, pattern: str) -> list[pathlib.Path]:
        return sorted(self.folder.glob(pattern), key=last_use, reverse=True)

    def file_for(self, unit: Unit, inputs: list[str]) -> pathlib.Path:
        # A run is clean only as to the files whose findings counted.
        texts = [(path, self.hash_of_file(path), path in unit.checked) for path in inputs]
        return self.folder / f"{self.hash_of_unit(unit)}-{hash_of(texts)}"

    def hash_of_unit(self, unit: Unit) -> str:
        flags = [flag.replace(str(self.root), "<root>") for flag in unit.flags]
        return hash_of([unit.name, flags, [self.hash_of_file(path) for path in self.linter]])

    def hash_of_file(self, path: str) -> str:
        if path not in self.hashes:
            self.hashes[path] = hashlib.sha256((self.root / path).read_bytes()).hexdigest()
        return self.hashes[path]
