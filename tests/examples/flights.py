#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs an example on flights, and compares its results with what plain Python makes of the files.

usage: tests/examples/flights.py LOG_FOLDER enrichment|analytics [OPTION_OF_THE_EXAMPLE...]
"""

import collections
import csv
import json
import pathlib
import shutil
import subprocess
import sys

from tests.lib import ports

ROOT = pathlib.Path(__file__).resolve().parents[2]


def load():
    found = subprocess.run(["bash", "-c", 'source "$0" && flights_data',
                            ROOT / "examples" / "flights" / "common.sh"],
                           stdout=subprocess.PIPE, text=True, check=True)
    data = pathlib.Path(found.stdout.strip())
    with open(data / "airports.csv", encoding="utf-8", newline="") as rows:
        airports = {row["iata"]: row for row in csv.DictReader(rows)}
    return json.loads((data / "flights-20k.json").read_text(encoding="utf-8")), airports


def enriched(flights, airports):
    records = []
    for flight in flights:
        more = {f"{end}_{field}": airports[flight[end]][field]
                for end in ("origin", "destination") for field in ("name", "state")}
        records.append((flight["origin"], sorted({**flight, **more}.items())))
    return sorted(records)


def read_records(path):
    lines = (line.split("\t") for line in path.read_text(encoding="utf-8").splitlines())
    return sorted((key, sorted(json.loads(value).items())) for key, value in lines)


def report(flights, airports):
    by_state = collections.defaultdict(list)
    for flight in flights:
        by_state[airports[flight["origin"]]["state"]].append(flight)
    rows = [[state, len(some), sum(flight["delay"] >= 15 for flight in some),
             max(flight["delay"] for flight in some), sum(flight["distance"] for flight in some)]
            for state, some in by_state.items()]
    rows.sort(key=lambda row: (-row[1], row[0]))
    return [["state", "flights", "late", "worst_delay", "miles"],
            *([str(cell) for cell in row] for row in rows)]


def read_report(path):
    return list(csv.reader(path.read_text(encoding="utf-8").splitlines()))


# What is expected, how a result is read, and the results: that of `moldau sql` first.
EXAMPLES = {"enrichment": (enriched, read_records, ["by-sql.txt", "by-streams.txt"]),
            "analytics": (report, read_report, ["by-sql.csv", "by-duckdb.csv", "by-spark.csv"])}


def main():
    logs, name, *options = sys.argv[1:]
    compute, read, results = EXAMPLES[name]
    folder = pathlib.Path(logs).resolve() / name
    subprocess.run([ROOT / "examples" / name / "run", "--folder", folder, "--port",
                    str(ports.free_ports(6)[0]), *options], check=True)
    shutil.rmtree(folder / "nodes")
    expected = compute(*load())
    verdicts = {result: read(folder / result) == expected
                for result in (results[:1] if "--only-sql" in options else results)}
    if name == "enrichment":
        dead = (folder / "bad-flights.txt").read_text(encoding="utf-8")
        verdicts["bad-flights.txt"] = dead.strip() == "not a flight"
    for result, same in verdicts.items():
        print(f"ok    {result}" if same else f"FAIL  {result} is not what Python computes")
    passed = sum(verdicts.values())
    print(f"{passed} passed, {len(verdicts) - passed} failed, 0 skipped")
    return 0 if passed == len(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
