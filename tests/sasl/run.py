#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""SASL against live nodes. test_clients needs what tests/clients/build.sh builds.

usage: tests/sasl/run.py FOLDER [WORD...]    only the tests with one of the words in their names
"""

import importlib
import pathlib
import shutil
import sys
import time
import traceback

from tests.sasl.place import Place


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    folder, words = pathlib.Path(sys.argv[1]).resolve() / "sasl", sys.argv[2:]
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    place = Place(folder)
    ran = failed = 0
    for path in sorted(pathlib.Path(__file__).parent.glob("test_*.py")):
        for name, test in list(vars(importlib.import_module(f"tests.sasl.{path.stem}")).items()):
            if not name.startswith("test_") or (words and not any(w in name for w in words)):
                continue
            ran += 1
            began = time.monotonic()
            try:
                test(place)
                print(f"ok   {name} ({time.monotonic() - began:.1f} s)", flush=True)
            except Exception:
                failed += 1
                print(f"FAIL {name}\n{traceback.format_exc()}", flush=True)
    print(f"{ran - failed} passed, {failed} failed, 0 skipped")
    return 1 if failed or not ran else 0


if __name__ == "__main__":
    sys.exit(main())
