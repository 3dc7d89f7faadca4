"""Writes the flights and airports of the current folder as lines for `moldau produce`."""

import csv
import json
import pathlib


def compact(document: object) -> str:
    return json.dumps(document, separators=(",", ":"))


def main() -> None:
    flights = json.loads(pathlib.Path("flights-20k.json").read_text(encoding="utf-8"))
    with open("flights.jsonl", "w", encoding="utf-8") as out:
        out.writelines(compact(flight) + "\n" for flight in flights)
    with (open("airports.csv", encoding="utf-8", newline="") as rows,
          open("airports.tsv", "w", encoding="utf-8") as out):
        for row in csv.DictReader(rows):
            airport = {name: row[name] for name in ("name", "city", "state")}
            out.write(f"{row['iata']}\t{compact(airport)}\n")


if __name__ == "__main__":
    main()
