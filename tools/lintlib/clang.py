"""Runs clang-tidy on the files that no stored result covers."""

import asyncio
import os
import pathlib
import re
import shutil
import tempfile

from lintlib import units
from lintlib.results import Results
from lintlib.units import Batch, Unit

PROGRAM = "clang-tidy-19"
# Not by the clock: at idle priority a unit may wait for a core for long.
UNIT_CPU_SECONDS_MAX = 800
# As for the compiler in cmake/ccache.sh: walks of a large tree are quicker in large pages.
HEAP = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864"}
FINDING = re.compile(r"^(\S+?):(\d+:\d+: (?:error|warning): .*)$", re.MULTILINE)
COMPILE_ERROR = "[clang-diagnostic-error]"
# clang-tidy 19 does not see that ASSERT_TRUE(optional) returns, and reports every later access.
# In a test, _GLIBCXX_ASSERTIONS stops at an empty optional.
NOT_FOR_TESTS = "-bugprone-unchecked-optional-access"


async def execute(command: list[str], directory: str) -> tuple[int, str]:
    """The status and the output. The process ends when the task is cancelled, as by SIGINT."""
    process = await asyncio.create_subprocess_exec(
        *command, cwd=directory, env=os.environ | HEAP, stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT)
    try:
        output, _ = await process.communicate()
    finally:
        if process.returncode is None:
            process.kill()
        status = await process.wait()
    return status, output.decode(errors="replace")


def path_of(root: pathlib.Path, unit: Unit, name: str) -> str:
    """A name that clang has printed, as it is in every clone."""
    path = os.path.join(unit.directory, name)
    return os.path.relpath(path, root) if path.startswith(f"{root}/") else path


async def run_on(root: pathlib.Path, unit: Unit, batch: Batch, results: Results) -> list[str]:
    with tempfile.TemporaryDirectory() as scratch:
        source, included = pathlib.Path(scratch, "unit.cc"), pathlib.Path(scratch, "included")
        source.write_text(units.text_of(root, batch), encoding="utf-8")
        status, output = await execute([
            "prlimit", f"--cpu={UNIT_CPU_SECONDS_MAX}", PROGRAM, "--quiet",
            f"--config-file={root / '.clang-tidy'}", "--header-filter=.*",
            *([f"--checks={NOT_FOR_TESTS}"] if unit.is_test else []),
            str(source), "--", *unit.flags, "-w", "-Wfatal-errors",
            "-Xclang", "-sys-header-deps", "-Xclang", "-header-include-file",
            "-Xclang", str(included)], unit.directory)
        found = [(path_of(root, unit, name), text) for name, text in FINDING.findall(output)]
        findings = [f"{path}:{text}" for path, text in found
                    if path in unit.checked or COMPILE_ERROR in text]
        if findings:
            return findings
        # Findings in other files give status 1 too. An error in the flags names no file.
        if status not in (0, 1) or (status == 1 and not found) or COMPILE_ERROR in output:
            return [f"{unit.name}: clang-tidy ended with status {status}\n{output}"]
        names = set(included.read_text(encoding="utf-8").splitlines())
        results.store(unit, sorted({path_of(root, unit, name) for name in names}))
        return []


async def check_unit(root: pathlib.Path, build: pathlib.Path, unit: Unit, paths: set[str],
                     results: Results) -> list[str]:
    findings = await run_on(root, unit, units.smallest_batch(build, paths), results)
    if errors := [finding for finding in findings if COMPILE_ERROR in finding]:
        # A file may rest on what the build includes before it, or share a name with a fuzzer.
        print(f"{unit.name} is checked again, in the build's own units, after: {errors[0]}",
              flush=True)
        findings = []
        for batch in units.batches_as_built(unit, paths):
            findings += await run_on(root, unit, batch, results)
    return list(dict.fromkeys(findings))


async def check(root: pathlib.Path, build: pathlib.Path, linted: list[str], wanted: set[str],
                jobs: int) -> list[str]:
    """Checks the wanted files. A finding in another linted file of their unit counts too, because
    a template in a header may show its fault only where a wanted file uses it."""
    all_units = units.read_units(root, build)
    findings = []
    for path in linted:
        if unit := units.unit_for(path, all_units):
            unit.checked.add(path)
        elif path in wanted:
            findings.append(f"{path}:1:1: error: no target in {build} compiles this file")
    linter = [shutil.which(PROGRAM) or PROGRAM, __file__, units.__file__]
    results = Results(root, [root / ".clang-tidy", *map(pathlib.Path, linter)])
    asked = [(unit, paths) for unit in all_units if (paths := wanted & unit.checked)]
    due = [(unit, left) for unit, paths in asked if (left := paths - results.covered(unit, paths))]
    due.sort(key=lambda pair: len(pair[1]))
    print(f"clang-tidy checks {sum(len(paths) for _, paths in due)} files in {len(due)} units; "
          f"stored results cover {len(asked) - len(due)} more units", flush=True)

    async def work() -> None:
        while due:
            findings.extend(await check_unit(root, build, *due.pop(), results))

    try:
        async with asyncio.TaskGroup() as group:
            for _ in range(max(jobs, 1)):
                group.create_task(work())
    except asyncio.CancelledError:
        # CI's clock must not hide what was found.
        print(*findings, sep="\n", flush=True)
        raise
    return findings
