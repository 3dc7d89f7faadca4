"""Figures of all rounds: medians, spread, the ratios of each round's pair; as text, Markdown, JSON.

A round holds at most one value a row, figure and system. Ratios are made within a round, where both
systems met the same machine, and their median is what counts: what drifts from round to round
cancels.
"""

import json
import pathlib
import statistics

from tests.bench.machine import QUIET_PERCENT

SYSTEMS = ("Kafka", "Moldau")
CPU = "broker CPU, us a record"
CLIENT_CORE = "client, % of a core"
OTHERS = "others and steal, % of a core"
CLIENT_BOUND_PERCENT = 85
# What Moldau promises whatever Kafka does: row, figure, and the most that its median may be.
LIMITS = [
    ("start", "first answer, ms", 50),
    ("start", "idle memory, MB", 30),
    ("restart with 18 GiB in 190 logs", "every end offset, ms", 500),
    ("many partitions", "broker CPU to create them, s", 2),
    ("many partitions", "clean stop, ms", 2000),
    ("many partitions", "start after kill -9, every end offset, ms", 1000),
    ("idle partitions", "ready after kill -9, ms", 3000),
    ("idle partitions", "memory of each, KiB", 1),
    ("idle partitions", "open files of theirs", 0),
]
REPLICATED = "three replicas, 1 KiB on 16"
AFTER_KILL, AFTER_STOP = "failover after kill -9", "failover after SIGSTOP"
LEADER = "of a leader, until an acknowledgement, ms"
CONTROLLER = "of the active controller, until an acknowledgement, ms"
LIMITS += [(AFTER_KILL, LEADER, 1000), (AFTER_KILL, CONTROLLER, 1000)]
# Row, figure, and the most that the median of Moldau by Kafka may be.
RATIOS_MAX = [(AFTER_KILL, LEADER, 0.1), (AFTER_KILL, CONTROLLER, 0.1), (AFTER_STOP, LEADER, 0.5),
              (AFTER_STOP, CONTROLLER, 0.5), (REPLICATED, CPU, 0.6)]
# Rows without a pair: to create so many partitions would take Apache Kafka ten minutes.
MOLDAU_ALONE = {"idle partitions"}


class FileError(Exception):
    pass


def number(value):
    if value >= 1000:
        return f"{value:,.0f}"
    return f"{value:.3g}" if value < 100 else f"{value:.0f}"


class Figures:
    """rounds[n][row, figure][system] = value."""

    def __init__(self):
        self.rounds = []
        self.failures = []
        self.current = -1  # the round that gets new figures

    def begin_round(self):
        self.current = len(self.rounds)
        self.rounds.append({})

    def add(self, row, metric, system, value):
        self.rounds[self.current].setdefault((row, metric), {})[system] = value

    def fail(self, row, system, message):
        self.failures.append({"round": self.current + 1, "row": row, "system": system,
                              "message": message})

    def keys(self):
        """Every (row, figure), rows together, both in the order of their first coming."""
        found = list(dict.fromkeys(key for each in self.rounds for key in each))
        rows = list(dict.fromkeys(row for row, _ in found))
        return sorted(found, key=lambda key: rows.index(key[0]))

    def values(self, row, metric, system):
        pairs = (each.get((row, metric), {}) for each in self.rounds)
        return [pair[system] for pair in pairs if system in pair]

    def median(self, row, metric, system):
        found = self.values(row, metric, system)
        return statistics.median(found) if found else None

    def ratios(self, row, metric, peer="Kafka", system="Moldau"):
        """The system by the peer, of each round that has both."""
        pairs = (each.get((row, metric), {}) for each in self.rounds)
        return [pair[system] / pair[peer] for pair in pairs
                if system in pair and pair.get(peer, 0) > 0]

    def ratio(self, row, metric):
        found = self.ratios(row, metric)
        return statistics.median(found) if found else None

    def keep_pairs(self):
        """Drops rows that ran on only one of their systems, and rounds of which nothing is left."""
        for at, each in enumerate(self.rounds):
            paired = {row for (row, _), pair in each.items() if pair.keys() >= set(SYSTEMS)}
            self.rounds[at] = {key: pair for key, pair in each.items()
                               if key[0] in paired or key[0] in MOLDAU_ALONE}
        self.rounds = [each for each in self.rounds if each]

    def further_systems(self):
        return sorted({system for each in self.rounds for pair in each.values() for system in pair}
                      - set(SYSTEMS))

    def cells(self, peer="Kafka"):
        lines = [["row", "figure", peer, "spread", "Moldau", "spread", f"Moldau / {peer}",
                  "spread"]]
        for row, metric in self.keys():
            line = [row, metric]
            rounds = sum((row, metric) in each for each in self.rounds)
            for found in (*(self.values(row, metric, system) for system in (peer, "Moldau")),
                          self.ratios(row, metric, peer)):
                line += spread_of(found, rounds)
            lines.append(line)
        return lines

    def cells_by(self, base):
        """The medians of all systems that ran, each with the median of its ratios to the base."""
        others = [system for system in (*SYSTEMS, *self.further_systems()) if system != base and
                  any(self.values(*key, system) for key in self.keys())]
        lines = [["row", "figure", base]]
        for system in others:
            lines[0] += [system, f"/ {base}"]
        for key in self.keys():
            columns = [self.values(*key, base)]
            for system in others:
                columns += [self.values(*key, system), self.ratios(*key, base, system)]
            lines.append([*key, *(number(statistics.median(found)) if found else "-"
                                  for found in columns)])
        return lines

    def notes(self):
        """Rows whose figures say something about the client or the machine as well."""
        found = []
        for row, metric in self.keys():
            for system in (*SYSTEMS, *self.further_systems()):
                values = self.values(row, metric, system)
                if metric == CLIENT_CORE and max(values, default=0) > CLIENT_BOUND_PERCENT:
                    found.append(f"{row} on {system}: the client took {number(max(values))} % of "
                                 f"a core, so a faster broker might not show in records/s")
                if metric == OTHERS and max(values, default=0) > QUIET_PERCENT:
                    found.append(f"{row} on {system}: others took up to {number(max(values))} % "
                                 f"of a core meanwhile")
        return found


def spread_of(values, rounds):
    if not values:
        return ["-", "-"]
    spread = f"{number(min(values))} - {number(max(values))}"
    missing = "" if len(values) == rounds else f" ({len(values)} of {rounds})"
    return [number(statistics.median(values)), spread + missing]


def save(path, figures, sessions):
    """All of it as JSON, whole at every moment."""
    rounds = [[{"row": row, "figure": metric, **pair} for (row, metric), pair in each.items()]
              for each in figures.rounds]
    document = {"sessions": sessions, "rounds": rounds, "failures": figures.failures}
    beside = pathlib.Path(f"{path}.new")
    beside.write_text(json.dumps(document, indent=1) + "\n", encoding="utf-8")
    beside.rename(path)


def load(path):
    """(Figures of the complete pairs, sessions) that save() wrote."""
    try:
        document = json.loads(pathlib.Path(path).read_text("utf-8"))
        figures = Figures()
        figures.failures = document["failures"]
        for each in document["rounds"]:
            figures.rounds.append({
                (entry["row"], entry["figure"]):
                    {system: entry[system] for system in entry.keys() - {"row", "figure"}}
                for entry in each})
        sessions = document["sessions"]
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise FileError(f"{path} holds no figures of compare: {error}") from None
    figures.keep_pairs()
    return figures, sessions


def as_text(lines):
    widths = [max(map(len, column)) for column in zip(*lines)]
    out, before = [], None
    for line in lines:
        shown = ["" if line[0] == before else line[0]] + line[1:]
        before = line[0]
        out.append("  ".join(cell.ljust(width) if at < 2 else cell.rjust(width)
                             for at, (cell, width) in enumerate(zip(shown, widths))).rstrip())
    return "\n".join(out)


def as_markdown(lines):
    out = ["| " + " | ".join(line) + " |" for line in lines]
    out.insert(1, "|---|---|" + "--:|" * (len(lines[0]) - 2))
    return "\n".join(out)


def targets(figures):
    """(text, figure, met) of each promise of the design whose row ran."""
    found = []

    def check(text, figure, met):
        if figure is not None:
            found.append((text, figure, met(figure)))

    for row, metric, most in LIMITS:
        check(f"{row}: {metric}, at most {most}", figures.median(row, metric, "Moldau"),
              lambda figure, most=most: figure <= most)
    for row, metric, most in RATIOS_MAX:
        check(f"{row}: {metric}, by Kafka's, at most {most}", figures.ratio(row, metric),
              lambda figure, most=most: figure <= most)
    check(f"{REPLICATED}: records/s by Kafka's, at least 1", figures.ratio(REPLICATED, "records/s"),
          lambda figure: figure >= 1)
    for row, metric in figures.keys():
        if row.startswith("produce") and metric == CPU:
            check(f"{row}: broker CPU a record by Kafka's, at most 0.5",
                  figures.ratio(row, metric), lambda figure: figure <= 0.5)
        if row == "end to end" and metric == "p99, ms":
            check(f"{row}: p99 by Kafka's, below 1", figures.ratio(row, metric),
                  lambda figure: figure < 1)
    return found


def feature_targets(figures, rows):
    """The same for rows that bring their own targets (feature_row.py)."""
    found = []
    for row in rows:
        for target in row.targets:
            figure = (figures.ratio(row.name, target.figure) if target.by_kafka
                      else figures.median(row.name, target.figure, "Moldau"))
            if figure is not None:
                found.append((f"{row.name}: {target.text()}", figure, target.is_met(figure)))
    return found
