#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Every client library through the same checks, each on a node of its own, and one table.

usage: tests/clients/matrix.py LOG_FOLDER [CLIENT...]

The clients are in matrix.txt; README.md says what each check does. A client is a program that gets
the bootstrap address and prints a line for each check, in this order:

  version 1.2.3          once, first: what the library says of itself
  ok NAME
  FAIL NAME: why         the program goes on with the next check
  none NAME: reason      the client has no such thing
  KILL                   within `resume`: the node gets kill -9 and is started again on the same
                         ports; then the program is given a line on its standard input

Whatever else it says is only in its log. Closes with `N passed, N failed, N skipped`.
"""

import argparse
import concurrent.futures
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading

from tests.lib import segments
from tests.lib.node import ROOT, Node, NodeError

HERE = pathlib.Path(__file__).resolve().parent
CODECS = segments.CODECS
CHECKS = ("create", *CODECS, "group", "static", "cooperative", "resume", "time", "list", "describe",
          "alter", "delete")
CLIENT_SECONDS_MAX = 300
AT_ONCE = 4  # they wait more than they compute
OVERRIDES = ("group.initial.rebalance.delay.ms=0", "log.retention.ms=-1")
LINE = re.compile(r"(ok|FAIL|none) (\w+)(?:: (.*))?")
MARKS = {"ok": "ok", "none": "-", "FAIL": "FAIL"}


class Client:
    """One row: runs the program and judges what it says."""

    def __init__(self, line):
        self.name, beyond, command = (part.strip() for part in line.split("|"))
        self.beyond = set(beyond.split())
        self.command = shlex.split(command)
        self.version = "?"
        self.node = self.program = None
        self.results = {}  # check -> (ok, FAIL or none; detail)

    def run(self, logs):
        folder = logs / self.name
        node = self.node = Node(folder, "node", OVERRIDES)
        try:
            node.start()
            self.talk(node, folder / "client.log")
            self.look_at_codecs(node)
            node.stop()
        # Also a client that dies when it is told to go on, and a log that cannot be read.
        except (NodeError, OSError, ValueError) as error:
            self.results["node"] = ("FAIL", str(error))
        finally:
            node.destroy()
        if not self.failures():
            shutil.rmtree(node.data)
        return self

    def talk(self, node, log):
        environment = {**os.environ, "PYTHONDONTWRITEBYTECODE": "1",
                       "NODE_PATH": str(ROOT / "build" / "clients" / "node" / "node_modules")}
        with open(log, "w", encoding="utf-8") as said:
            program = subprocess.Popen(self.command + [node.bootstrap], stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE, stderr=said, text=True, cwd=ROOT,
                                       errors="replace", env=environment, start_new_session=True)
            self.program = program
            limit = threading.Timer(CLIENT_SECONDS_MAX, os.killpg, (program.pid, signal.SIGKILL))
            limit.start()
            try:
                for line in program.stdout:
                    said.write(line)
                    said.flush()
                    self.hear(line.rstrip("\n"), node, program)
                status = program.wait()
            finally:
                limit.cancel()
                if program.poll() is None:
                    os.killpg(program.pid, signal.SIGKILL)
                    program.wait()
        if status == -signal.SIGKILL:
            self.results["end"] = ("FAIL", f"did not end within {CLIENT_SECONDS_MAX} s: {log}")
        elif status != 0:
            self.results["end"] = ("FAIL", f"ended with status {status}: {log}")

    def end(self):
        """At once, from another thread than that of run()."""
        if self.program is not None and self.program.poll() is None:
            os.killpg(self.program.pid, signal.SIGKILL)
        if self.node is not None:
            self.node.destroy()

    def hear(self, line, node, program):
        if line == "KILL":
            node.kill()
            node.start()
            program.stdin.write("started\n")
            program.stdin.flush()
        elif line.startswith("version "):
            self.version = line.removeprefix("version ")
        elif found := LINE.fullmatch(line):
            word, check, detail = found.groups()
            self.results[check] = (word, detail or "")

    def look_at_codecs(self, node):
        """What the client calls produced with a codec must lie so in the segments."""
        for codec in CODECS:
            if self.results.get(codec, ("",))[0] != "ok":
                continue
            logs = node.data.glob(f"{codec}-*/*.log")
            found = {batch.codec for log in logs for batch in segments.batches(log)}
            if found != {codec}:
                self.results[codec] = ("FAIL", f"stored with {sorted(found) or 'nothing'}")

    def verdict(self, check):
        """(ok, FAIL or none; detail), measured against what the client is known to be able to."""
        word, detail = self.results.get(check, ("FAIL", "left out"))
        if word == "none" and check not in self.beyond:
            return "FAIL", f"matrix.txt says that it can; it says: {detail}"
        if word == "ok" and check in self.beyond:
            return "FAIL", "matrix.txt says that it cannot, and it can"
        return word, detail

    def failures(self):
        every = {**self.results, **{check: self.verdict(check) for check in CHECKS}}
        return [(check, detail) for check, (word, detail) in every.items() if word == "FAIL"]

    def row(self):
        marks = [MARKS[self.verdict(check)[0]] for check in CHECKS]
        return [f"{self.name} {self.version}", *marks]


def print_table(clients):
    """Set in as the lines that the tier shows."""
    rows = [["", *CHECKS], *(client.row() for client in clients)]
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    for row in rows:
        print("     " + " ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip())


def read_clients(wanted):
    lines = (HERE / "matrix.txt").read_text(encoding="utf-8").splitlines()
    clients = [Client(line) for line in lines if line and not line.startswith("#")]
    unknown = set(wanted) - {client.name for client in clients}
    if unknown:
        sys.exit(f"matrix.txt has no client {', '.join(sorted(unknown))}")
    return [client for client in clients if not wanted or client.name in wanted]


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("logs", type=pathlib.Path)
    parser.add_argument("clients", nargs="*", metavar="CLIENT")
    options = parser.parse_args()
    clients = read_clients(options.clients)

    def end(*_):
        for client in clients:
            client.end()
        os._exit(1)  # The threads would go on with the next clients.

    signal.signal(signal.SIGTERM, end)
    passed = failed = 0
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        for client in pool.map(lambda one: one.run(options.logs.resolve() / "matrix"), clients):
            done = [check for check in CHECKS if client.verdict(check)[0] == "ok"]
            passed += len(done)
            failed += len(client.failures())
            for check, detail in client.failures():
                print(f"FAIL {client.name} {check}: {detail}", flush=True)
    print_table(clients)
    print(f"{passed} passed, {failed} failed, 0 skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
