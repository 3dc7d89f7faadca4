"""clang-tidy on some files: one unit for each target of the build, with only these files in it."""

import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile

# Not by the clock: at idle priority a unit may wait for a core for long.
UNIT_CPU_SECONDS_MAX = 800
# As for the compiler in cmake/ccache.sh: walks of a large tree are quicker in large pages.
HEAP = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864"}
FINDING = re.compile(r"^(\S+?):(\d+:\d+: (?:error|warning): .*)$", re.MULTILINE)
COMPILE_ERROR = "[clang-diagnostic-error]"
# clang-tidy 19 does not see that ASSERT_TRUE(optional) returns, and reports every later access.
# In a test, _GLIBCXX_ASSERTIONS stops at an empty optional.
NOT_FOR_TESTS = "-bugprone-unchecked-optional-access"


@dataclasses.dataclass
class Unit:
    """The files that the build compiles together, and those of them that are to be checked."""

    name: str
    folder: str  # of the target's CMakeLists.txt
    directory: str  # where the compiler runs
    flags: list[str]
    sources: list[str] = dataclasses.field(default_factory=list)
    checked: list[str] = dataclasses.field(default_factory=list)

    @property
    def is_test(self) -> bool:
        return self.name.endswith("_test")


def flags_of(command: str) -> list[str]:
    """Without input, output and the precompiled header, which need not have been built."""
    command = re.sub(r" -Xclang -include-pch -Xclang \S+| -o \S+| -c \S+| -Werror\S*", "", command)
    return [*shlex.split(command)[1:], "-w"]


def sources_of(root: pathlib.Path, build: pathlib.Path, file: pathlib.Path) -> list[str]:
    """The project's files in a file that the build compiles, which may be a unity file."""
    if not file.is_relative_to(build):
        return [os.path.relpath(file, root)]
    if not file.exists():  # generated, and not yet built
        return []
    names = re.findall(r'^#include "(.*\.cc)"', file.read_text(encoding="utf-8"), re.MULTILINE)
    return [os.path.relpath(root / name, root) for name in names]


def read_units(root: pathlib.Path, build: pathlib.Path) -> list[Unit]:
    units: dict[tuple[str, str], Unit] = {}
    for entry in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
        target = re.search(r" -o (\S*?)/?CMakeFiles/([^/]+)\.dir/", entry["command"])
        file = pathlib.Path(entry["file"]).resolve()
        if not target or target[2].endswith(("_pch", "_header_sets")):
            continue
        # What compile_apart() keeps out of the unity file may use the same local names.
        apart = file.name if file.is_relative_to(build) and file.suffix == ".cc" else ""
        unit = Unit(target[2], target[1], entry["directory"], flags_of(entry["command"]))
        units.setdefault((unit.name, apart), unit).sources += sources_of(root, build, file)
    return [unit for unit in units.values() if unit.sources]


def unit_for(path: str, units: list[Unit]) -> Unit | None:
    """The nearest target that compiles a source file, or the nearest target of a header's kind."""
    is_header = path.endswith(".h")
    for_tests = is_header and (path.endswith("_test.h") or "/testing/" in path)

    def rank(unit: Unit) -> tuple[int, bool, int]:
        depth = len(unit.folder) if path.startswith(unit.folder + "/") else -1
        return depth, unit.is_test == for_tests, len(unit.sources)

    return max((unit for unit in units if is_header or path in unit.sources), key=rank,
               default=None)


def run_on(root: pathlib.Path, unit: Unit, included: list[str]) -> list[str]:
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as file:
        file.writelines(f'#include "{root / path}"\n' for path in included)
        file.flush()
        command = ["prlimit", f"--cpu={UNIT_CPU_SECONDS_MAX}", "clang-tidy-19", "--quiet",
                   f"--config-file={root / '.clang-tidy'}", "--header-filter=.*",
                   *([f"--checks={NOT_FOR_TESTS}"] if unit.is_test else []),
                   file.name, "--", *unit.flags]
        done = subprocess.run(command, cwd=unit.directory, capture_output=True, text=True,
                              errors="replace", env=os.environ | HEAP, check=False)
    found = [(os.path.relpath(pathlib.Path(unit.directory, name), root), text)
             for name, text in FINDING.findall(done.stdout)]
    if done.returncode < 0 or (done.returncode != 0 and not found):
        return [f"{unit.name}: clang-tidy ended with status {done.returncode}\n{done.stderr}"]
    return [f"{path}:{text}" for path, text in found
            if path in unit.checked or COMPILE_ERROR in text]


def check_unit(root: pathlib.Path, unit: Unit) -> list[str]:
    findings = run_on(root, unit, unit.checked)
    if any(COMPILE_ERROR in finding for finding in findings):
        # In a unity build a file may rest on what the files before it include.
        headers = [path for path in unit.checked if path.endswith(".h")]
        return run_on(root, unit, unit.sources + headers)
    return findings


def check(root: pathlib.Path, build: pathlib.Path, paths: list[str], touched: set[str],
          jobs: int) -> list[str]:
    """Checks the units in which one of the paths is touched."""
    units = read_units(root, build)
    findings = []
    for path in paths:
        if unit := unit_for(path, units):
            unit.checked.append(path)
        else:
            findings.append(f"{path}:1:1: error: no target in {build} compiles this file")
    due = sorted((unit for unit in units if touched.intersection(unit.checked)),
                 key=lambda unit: -len(unit.checked))
    print(f"clang-tidy checks {len(due)} of {sum(bool(unit.checked) for unit in units)} units")
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for found in pool.map(lambda unit: check_unit(root, unit), due):
            findings += found
    return findings
