#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""A short run of the rows on both systems: each must give all of its figures, whatever they are.

usage: smoke.py MOLDAU LOG_FOLDER [--quick]     closes with `N passed, N failed`

The rows' code is the same for both. With --quick Apache Kafka runs only a few of them, and neither
runs the rows of features.
"""

import json
import pathlib
import subprocess
import sys

from tests.bench import feature_row, rows_loops, table

HERE = pathlib.Path(__file__).resolve().parent
LOAD = ["broker CPU, us a record", "most memory, MB", "client CPU, us a record",
        "client, % of a core"]
LINES = ["records/s", "MB/s", *LOAD]
PRODUCE = ["records/s", "written by all replicas, MB/s", "the disk by itself, MB/s", *LOAD]
PACED = ["p50, ms", "p99, ms", "p99.9, ms", "p99 of a bare write and sync, ms", *LOAD]
SIZE = [rows_loops.MEMORY, rows_loops.THREADS]
EXPECTED = {
    "start": ["first answer, ms", "slowest first answer, ms", "idle memory, MB"],
    "produce 1 KiB on 1": PRODUCE,
    "produce 1 KiB on 16": PRODUCE,
    "produce 1 KiB on 256, keyed": PRODUCE,
    "produce 100 B on 16": PRODUCE,
    "end to end": PACED,
    "moldau produce, lines": LINES,
    "moldau consume, lines": LINES,
    "restart after kill -9": ["first answer, ms", "every end offset, ms",
                              "broker CPU until then, s", "acknowledged before, GB"],
    "restart with 18 GiB in 190 logs": ["every end offset, ms", "acknowledged before, GB"],
    "many partitions": ["clean stop, ms", "start after clean stop, every end offset, ms",
                        "start after kill -9, every end offset, ms"],
    "96 idle partitions": [rows_loops.IDLE_CPU, *SIZE],
    "20 producers on 96, 2,000 a second": ["p50, ms", "p99, ms", rows_loops.SWITCHES,
                                           rows_loops.CONSUMER_FETCHES, *SIZE, *LOAD],
    table.REPLICATED: PRODUCE,
    table.AFTER_KILL: [table.LEADER, table.CONTROLLER],
    table.AFTER_STOP: [table.LEADER, table.CONTROLLER],
}
FEATURES = feature_row.all_rows()
QUICK_OF_MOLDAU = ("start,1k-1,1k-16,1k-256,100b-16,e2e,lines-in,lines-out,restart,large,many,idle,"
                   "replicas,failover-kill,failover-stop,loops-idle,loops-2k")
# Name -> key for --rows.
QUICK_OF_KAFKA = {"start": "start", "produce 1 KiB on 16": "1k-16", "end to end": "e2e",
                  "restart after kill -9": "restart"}
# Figures of another process than the broker (a shell around it, say) are far below these.
IDLE_MEMORY_MB_MIN = {"Kafka": 100, "Moldau": 3}
# Not a share of a core, which falls while the broker waits for the disk or for other programs.
BROKER_CPU_BY_CLIENT_CPU_MIN = 0.05


def start(moldau, logs, system, quick):
    """Both systems at once: this is no comparison, and it should not take long."""
    command = [HERE / "compare", "--only", system, "--rounds", "1", "--seconds", "2", "--warmup",
               "0", "--pause", "0", "--rate", "2000", "--file-mb", "100", "--many", "300",
               "--together", "--brief-java", "--moldau", moldau,
               "--folder", logs / f"data-{system}", "--json", figures_file(logs, system)]
    if quick:
        command += ["--rows",
                    ",".join(QUICK_OF_KAFKA.values()) if system == "Kafka" else QUICK_OF_MOLDAU]
    figures_file(logs, system).unlink(missing_ok=True)
    return subprocess.Popen(command, stdin=subprocess.DEVNULL)


def figures_file(logs, system):
    return logs / f"{system}.json"


def implausible(found, system, rows):
    """What no broker's own process would show."""
    idle = found.get(("start", "idle memory, MB", system), 0)
    if idle < IDLE_MEMORY_MB_MIN[system]:
        yield f"idle memory of {system}: {idle} MB"
    for row in rows:
        if not row.startswith("produce"):
            continue
        broker, client = (found.get((row, f"{who} CPU, us a record", system), 0)
                          for who in ("broker", "client"))
        if broker <= BROKER_CPU_BY_CLIENT_CPU_MIN * client:
            yield f"{row} on {system}: the broker took {broker} us a record, the client {client}"


def main():
    moldau, logs = sys.argv[1], pathlib.Path(sys.argv[2])
    quick = sys.argv[3:] == ["--quick"]
    rows = {"Kafka": QUICK_OF_KAFKA if quick else EXPECTED, "Moldau": EXPECTED}
    running = {system: start(moldau, logs, system, quick) for system in rows}
    found, passed, failed = {}, 0, 0
    for system, process in running.items():
        if process.wait() == 0:
            passed += 1
        else:
            failed += 1
            print(f"FAIL compare --only {system} ended with {process.returncode}")
        if figures_file(logs, system).exists():
            document = json.loads(figures_file(logs, system).read_text("utf-8"))
            for entry in (entry for each in document["rounds"] for entry in each):
                found[entry["row"], entry["figure"], system] = entry[system]
    for system in rows:
        for row in rows[system]:
            without = [metric for metric in EXPECTED[row]
                       if not found.get((row, metric, system), 0) > 0]
            if without:
                print(f"FAIL {row} on {system}: no figure for {', '.join(without)}")
            failed += bool(without)
            passed += not without
    for row, metric, _ in table.LIMITS:
        measured = (row, metric, "Moldau") in found
        if not measured:
            print(f"FAIL {row}: nothing measures the promise about {metric}")
        failed += not measured
        passed += measured
    for row in () if quick else FEATURES:
        for target in row.targets:
            measured = all((row.name, target.figure, system) in found
                           for system in (table.SYSTEMS if target.by_kafka else ["Moldau"]))
            if not measured:
                print(f"FAIL {row.name}: nothing measures the target about {target.figure}")
            failed += not measured
            passed += measured
    for system in running:
        wrong = list(implausible(found, system, rows[system]))
        for what in wrong:
            print(f"FAIL {what}")
        failed += bool(wrong)
        passed += not wrong
    print(f"{passed} passed, {failed} failed")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
