"""Restarts foreign clients that die, and tells an inconclusive test from a violation."""

import contextlib
import os
import re
import subprocess

from tests.lib.outcomes import Inconclusive

INCIDENTS_MAX = 3
STOP_SECONDS_MAX = 120
# How Java, Kafka's verifiable consumer, Python and Go begin to print what nobody has caught.
UNCAUGHT = re.compile(r"Exception in thread |Error during processing, terminating consumer process"
                      r"|Traceback \(most recent call last\):|^panic: ", re.M)
# The clients' own exceptions stand for a broker's error, a timeout or a response that is wrong.
KAFKA_ERROR = re.compile(
    r"(org\.apache\.kafka\.(common|clients)\.[\w.]*|Kafka)Exception(:.*)?$"
    r"|Unexpected error|Correlation id|BufferUnderflow", re.M)
LOSS = re.compile(r"^.*(truncation|data ?loss|lost records|offset.*out.of.range).*", re.I | re.M)


class Violation(Exception):
    pass


class Supervisor(contextlib.AbstractContextManager):
    """At the end of its block, `audit()` checks the records, and the nodes of `clusters` must live.

    Only after that does a client that died or threw make the test inconclusive. So the block must
    hold all checks of its test. Each wait that needs a client must call look(), or read its output.
    """

    def __init__(self, audit, *clusters):
        self.audit, self.clusters = audit, clusters
        self.clients, self.incidents = [], []

    def look(self):
        for client in self.clients:
            client.look()

    def note(self, log, output, status=None):
        """A process has ended with `status`, or a thread has, after it printed `output`."""
        *before, trace = UNCAUGHT.split(output)
        if found := LOSS.search(output) or (before and KAFKA_ERROR.search(trace)):
            raise Violation(f"{log.stem} has ended after '{found[0]}': see {log}")
        if status is not None and status < 0:
            what = f"died of signal {-status}"
        elif before:
            named = re.findall(r"[\w.]+(?:Exception|Error)(?::.*)?$", trace, re.M)
            what = f"threw {named[-1] if named else trace.strip().splitlines()[0]}"
        else:
            raise Violation(f"{log.stem} has given up, with status {status}: see {log}")
        self.incidents.append(f"{log.stem} {what}")
        print(f"     {self.incidents[-1]}: see {log}", flush=True)
        if len(self.incidents) > INCIDENTS_MAX:
            raise Violation(f"clients keep failing: {'; '.join(self.incidents)}")

    def __exit__(self, kind, *_):
        try:
            if kind is not None:
                return
            self.look()
            self.audit()
            self.look()
            for cluster in self.clusters:
                cluster.check_alive()
            if self.incidents:
                raise Inconclusive(f"{'; '.join(self.incidents)}; the audit of the records passed")
        finally:
            self.destroy()

    def destroy(self):
        for client in self.clients:
            client.destroy()


class Client:
    """A foreign process. All its lives print into one log. `options` are those of Popen.

    A restart continues from the group's committed offsets. A plain producer has none, and nobody
    knows what it had in flight: `restarts=False` makes its end a violation.
    """

    def __init__(self, supervisor, log, command, restarts=True, **options):
        self.supervisor, self.log, self.command = supervisor, log, list(map(str, command))
        self.options = {"stdin": subprocess.DEVNULL, "stderr": subprocess.STDOUT, **options}
        self.restarts, self.is_stopped = restarts, False
        self.launch()
        supervisor.clients.append(self)

    def launch(self):
        with open(self.log, "ab") as out:
            self.life_start = out.tell()
            self.process = subprocess.Popen(self.command, stdout=out, **self.options)

    def look(self):
        if self.is_stopped or (status := self.process.poll()) is None:
            return
        if not self.restarts:
            raise Violation(f"{self.log.stem} has ended with status {status}: see {self.log}")
        output = self.log.read_bytes()
        self.supervisor.note(self.log, output[self.life_start:].decode(errors="replace"), status)
        # The next life must not continue half a line.
        os.truncate(self.log, output.rfind(b"\n") + 1)
        self.launch()

    def output(self, start=0):
        """Its whole lines from this byte on."""
        self.supervisor.look()
        with open(self.log, "rb") as file:
            file.seek(start)
            output = file.read()
        return output[:output.rfind(b"\n") + 1]

    def stop(self):
        self.look()
        self.is_stopped = True
        self.process.terminate()
        self.process.wait(STOP_SECONDS_MAX)

    def destroy(self):
        self.is_stopped = True
        self.process.kill()
        self.process.wait()
