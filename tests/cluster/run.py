#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs the functions test_*(folder) of the files tests/cluster/test_*.py.

usage: tests/cluster/run.py LOG_FOLDER [--all] [--folder FOLDER] [--only FILE.FUNCTION | NAME...]

With NAMEs, only the tests whose `file.function` contains one of them. Tests marked `thorough` run
with --all or by a NAME that is part of the function's name. MOLDAU=PATH chooses the binary.
"""

import argparse
import importlib
import os
import pathlib
import shutil
import signal
import sys
import time
import traceback

from tests.lib.outcomes import INCONCLUSIVE_STATUS, Inconclusive

HERE = pathlib.Path(__file__).resolve().parent


def import_tests(name):
    """A file that imports confluent-kafka needs the Python in which that client is installed."""
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        python = HERE.parents[1] / "build/clients/python/bin/python"
        if error.name != "confluent_kafka" or not python.exists() or str(python) == sys.executable:
            raise
        sys.stdout.flush()
        os.execv(python, [python, *sys.argv])


def find_tests(folder, only):
    for path in sorted(folder.glob(f"{only.partition('.')[0]}.py" if only else "test_*.py")):
        module = ".".join(path.relative_to(pathlib.Path.cwd()).with_suffix("").parts)
        for name, test in list(vars(import_tests(module)).items()):
            if only and only != f"{path.stem}.{name}":
                continue
            if name.startswith("test_") and callable(test):
                yield f"{path.stem}.{name}", test


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("logs", type=pathlib.Path)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--only", help="exactly this test, thorough or not, as ./test runs it")
    parser.add_argument("--folder", type=pathlib.Path, default=HERE, help="of other test files")
    options = parser.parse_intermixed_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    passed = failed = skipped = inconclusive = 0
    for name, test in list(find_tests(options.folder.resolve(), options.only)):
        if options.names and not any(wanted in name for wanted in options.names):
            continue
        is_wanted = options.all or options.only or any(
            wanted in name.partition(".")[2] for wanted in options.names)
        if getattr(test, "is_thorough", False) and not is_wanted:
            skipped += 1
            continue
        folder = options.logs.resolve() / name
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        started = time.monotonic()
        try:
            test(folder)
            passed += 1
            print(f"ok    {name}  {time.monotonic() - started:.1f} s", flush=True)
        except Inconclusive as doubt:
            inconclusive += 1
            # The second attempt takes the first one's folder.
            kept = folder.with_name(f"{name}.inconclusive")
            shutil.rmtree(kept, ignore_errors=True)
            folder.rename(kept)
            print(f"INCONCLUSIVE {name}: {doubt}\nlogs in {kept}", flush=True)
        except Exception:
            failed += 1
            print(f"{traceback.format_exc()}FAIL  {name}: logs in {folder}", flush=True)
    if passed + failed + skipped + inconclusive == 0:
        sys.exit(f"no test has one of {options.only or options.names} in its name")
    print(f"{passed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed else INCONCLUSIVE_STATUS if inconclusive else 0


if __name__ == "__main__":
    sys.exit(main())
