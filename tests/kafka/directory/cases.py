"""Runs cases one after the other, and counts them."""

import subprocess
import time

from tests.kafka.directory.place import Failure


def run(cases, words):
    """Cases are (name, function); with words only those whose name has one of them."""
    chosen = [case for case in cases if not words or any(word in case[0] for word in words)]
    failed = 0
    for name, case in chosen:
        began = time.monotonic()
        try:
            case()
            print(f"ok    {name} ({time.monotonic() - began:.1f} s)", flush=True)
        except (Failure, OSError, subprocess.SubprocessError, KeyError, ValueError) as problem:
            print(f"FAIL  {name}: {problem}", flush=True)
            failed += 1
    print(f"{len(chosen) - failed} passed, {failed} failed")
    return 1 if failed or not chosen else 0
