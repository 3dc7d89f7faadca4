"""Runs the seeds that a scenario needs to reach its marks, but none twice in one .ci/run.

usage: python3 seeds.py EARLIER_LOG MOLDAU sim --scenario NAME [OPTION...]

EARLIER_LOG is that of the first seeds in plain ./test. It counts only if this .ci/run wrote it.
"""

import os
import pathlib
import re
import subprocess
import sys

MISSING = re.compile(r"^mark of .*: NEVER REACHED\n", re.MULTILINE)
UNFINISHED = re.compile(r"^\S+ needs (\d+) worlds to reach all its marks.*\n.*\n"
                        r"(\d+) passed, 0 failed$", re.MULTILINE)


def main(earlier_log, *command):
    log, began = pathlib.Path(earlier_log), float(os.environ.get("CI_BEGAN", "inf"))
    earlier = log.read_text() if log.exists() and log.stat().st_mtime >= began else ""
    if not (unfinished := UNFINISHED.search(earlier)):
        return subprocess.call([*command, "--seeds", "marks"])
    needed, done = map(int, unfinished.groups())
    never_reached = []
    with subprocess.Popen([*command, "--seeds", f"{done + 1}..{needed}"], stdout=subprocess.PIPE,
                          text=True, errors="replace") as later:
        for line in later.stdout:
            if not MISSING.match(line):
                print(line, end="", flush=True)
            elif line in earlier:
                never_reached.append(line)
    print(f"Seeds 1 to {needed} together miss {len(never_reached)} marks.")
    print(*never_reached, sep="", end="")
    return later.returncode or int(bool(never_reached))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
