#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs faults against three nodes on a private network, each on a new cluster. It checks that
nothing is lost, and prints how long the clients stopped. MOLDAU=PATH chooses the binary."""

import argparse
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]

if __name__ == "__main__" and sys.executable != os.environ.get("MOLDAU_NETWORK_PYTHON"):
    os.execvp("bash", [
        "bash", "-c", 'source "$1" && need network && exec "$MOLDAU_NETWORK_PYTHON" "${@:2}"',
        "bash", str(ROOT / "tools/setup.sh"), *sys.argv])

from tests.lib.harness import MOLDAU
from tests.network.faults import FAULTS
from tests.network.isolation import ISOLATED, why_forbidden
from tests.network.machines import run

ROLES = ["follower", "controller"]
COLUMNS = {"writes": 16, "transactions": 16, "commits": 16, "whole": 7, "fenced": 8, "records": 9}
TRIAL_SECONDS_MAX = 900


def parse_options():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="faults:\n" + "\n".join(f"  {name:20}{fault.inject.__doc__}"
                                       for name, fault in FAULTS.items()))
    add = parser.add_argument
    add("logs", type=pathlib.Path, help="gets a folder for each trial")
    add("faults", nargs="*", help="default: every fault")
    add("--victim", choices=ROLES, help="its role in the quorum (default: one trial for each)")
    add("--rounds", type=int, default=1, help="how often each trial runs")
    add("--limit", type=float, default=60, metavar="SECONDS",
        help="writes that stop for longer count as hung (default: 60)")
    add("--saturate", type=int, nargs="?", const=600, default=0, metavar="SECONDS",
        help="count fencings under a saturating load (default: 600)")
    add("--kafka", nargs="?", const="4.4.0", metavar="VERSION", help="the nodes are Apache Kafka")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of all nodes")
    options = parser.parse_intermixed_args()
    known = [name for name in FAULTS if name != "saturation"]
    if unknown := set(options.faults) - set(known):
        parser.error(f"no fault {', '.join(sorted(unknown))}: choose from {', '.join(known)}")
    if options.rounds < 1 or not all("=" in each for each in options.set):
        parser.error("--rounds takes a positive number, and --set takes KEY=VALUE")
    if not shutil.which(MOLDAU):
        parser.error(f"{MOLDAU} is no program: build it, or set MOLDAU")
    if not options.faults and not options.saturate:
        options.faults = known
    if options.saturate:
        options.faults.append("saturation")
    return options


def choose_trials(options):
    roles = [options.victim] if options.victim else ROLES
    return [(name, role) for name in options.faults
            for role in (roles if FAULTS[name].has_victim else ["all"])]


def run_trial(folder, options, **more):
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    argument = json.dumps({**vars(options), "folder": folder, **more}, default=str)
    with open(folder / "trial.log", "wb") as log:
        try:
            # Linux may share the cores by session. Each node has one, and so must the clients.
            subprocess.run([*ISOLATED, sys.executable, "-Bu", HERE / "trial.py", argument],
                           stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=True,
                           timeout=TRIAL_SECONDS_MAX + options.saturate, start_new_session=True)
            return json.loads((folder / "result.json").read_text())
        except subprocess.TimeoutExpired as error:
            failure = f"the trial did not end within {error.timeout:.0f} s"
        except subprocess.CalledProcessError as error:
            failure = f"the trial's process ended with status {error.returncode}"
    return {"figures": {}, "failures": [failure], "notes": []}


def print_row(name, role, figures, verdict=""):
    cells = "".join(figures.get(title, "-").rjust(width) for title, width in COLUMNS.items())
    print(f"     {name:20}{role:10}{cells}  {verdict}".rstrip())


def main():
    sys.stdout.reconfigure(line_buffering=True)
    os.environ["PATH"] += ":/usr/sbin"
    # A JVM that is killed would leave its counters in /tmp.
    os.environ["KAFKA_OPTS"] = f"-XX:-UsePerfData {os.environ.get('KAFKA_OPTS', '')}"
    options = parse_options()
    trials = choose_trials(options)
    needs = {name: (FAULTS[name].disk, FAULTS[name].deployment.probe) for name, _ in trials}
    reasons = {need: why_forbidden(*need) for need in set(needs.values())}
    allowed = [(name, role) for name, role in trials if not reasons[needs[name]]]
    skipped = (len(trials) - len(allowed)) * options.rounds
    reason = "; ".join(sorted(set(filter(None, reasons.values()))))
    if skipped:
        print(f"     !!!! NOT RUN: {skipped} trials: {reason}")
    options.flights = run(ROOT / "tests/clients/flights.sh").splitlines()[-1]
    if options.kafka:
        options.kafka = run(ROOT / "tests/kafka/home.sh", options.kafka).splitlines()[-1]
    print("     Longest stop in seconds, direct / through HAProxy; +: it lasted as long as the "
          "fault. Whole: seconds after the fault.")
    print_row("fault", "victim", {title: title for title in COLUMNS})
    failed = 0
    for number, (name, role) in itertools.product(range(1, options.rounds + 1), allowed):
        folder, started = options.logs.resolve() / f"{name}.{role}.{number}", time.monotonic()
        result = run_trial(folder, options, fault=name, role=role)
        print_row(name, role, result["figures"],
                  f"{'FAIL' if result['failures'] else 'ok'} in {time.monotonic() - started:.0f} s")
        for note in result["notes"]:
            print(f"       {note}")
        if result["failures"]:
            failed += 1
            print(f"FAIL  {name}: logs in {folder}", *result["failures"], sep="\n  ")
    print(f"{len(allowed) * options.rounds - failed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
