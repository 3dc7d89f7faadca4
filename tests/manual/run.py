#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs the manual's blocks as written, each recipe on a private network of its own, and checks
what the page promises. MOLDAU=PATH chooses the binary."""

import argparse
import concurrent.futures
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from tests.manual import (
    pages, recipes_cluster, recipes_damage, recipes_data, recipes_disks, recipes_patterns,
    recipes_recovery, recipes_region, recipes_security, recipes_upgrade,
)
from tests.manual.hosts import Site
from tests.network.isolation import ISOLATED, why_forbidden
from tests.network.machines import MemoryDisk

RECIPES = {name.removeprefix("recipe_"): recipe
           for module in (recipes_security, recipes_cluster, recipes_disks, recipes_damage,
                          recipes_recovery, recipes_region, recipes_upgrade, recipes_patterns,
                          recipes_data)
           for name, recipe in vars(module).items() if name.startswith("recipe_")}
AT_ONCE = 2
RECIPE_SECONDS_MAX = 400


def run_inside(folder, name):
    # A run in the background inherits an ignored SIGINT, and recipes press Ctrl-C.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    site = Site(folder)
    RECIPES[name](site)
    (folder / "used").write_text("\n".join(site.used))


def run_isolated(folder, name):
    """Returns whether the recipe has passed."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    started = time.monotonic()
    with open(folder / "commands.log", "wb") as log:
        try:
            subprocess.run([*ISOLATED, sys.executable, __file__, "--inside", folder, name],
                           stdout=log, stderr=subprocess.PIPE, timeout=RECIPE_SECONDS_MAX,
                           check=True)
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
            why = error.stderr.decode() if error.stderr else f"{error}\n"
            print(f"{why}FAIL  {name}: logs in {folder}", flush=True)
            return False
    print(f"ok    {name}  {time.monotonic() - started:.1f} s", flush=True)
    return True


def check_coverage(logs):
    used = {place for name in RECIPES for place in (logs / name / "used").read_text().split()}
    complaints = [f"FAIL  {complaint}" for complaint in pages.unaccounted(used)]
    print("\n".join(complaints) or "ok    every block runs, or is listed with a reason")
    return not complaints


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", type=pathlib.Path, help="gets a folder for each recipe")
    parser.add_argument("names", nargs="*", help=f"default: all of {', '.join(RECIPES)}")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_intermixed_args()
    if unknown := set(options.names) - set(RECIPES):
        parser.error(f"no recipe {', '.join(sorted(unknown))}: choose from {', '.join(RECIPES)}")
    os.environ["PATH"] += ":/usr/sbin"
    logs = options.logs.resolve()
    if options.inside:
        run_inside(logs, *options.names)
        return 0
    hidden = logs.is_relative_to("/var/lib") and "each host's own /var/lib would hide the build"
    if reason := hidden or why_forbidden(MemoryDisk):
        print(f"!!!! NOT RUN: {reason}\n0 passed, 0 failed, {len(RECIPES) + 1} skipped")
        return 0
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        results = list(pool.map(lambda name: run_isolated(logs / name, name),
                                options.names or RECIPES))
    if all(results) and not options.names:
        results.append(check_coverage(logs))
    print(f"{results.count(True)} passed, {results.count(False)} failed, 0 skipped")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
