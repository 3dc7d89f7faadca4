"""One broker, and Kafka's tools that ask it."""

import json
import subprocess
import threading
import time

from tests.kafka.pair import WHOLE_LOG4J
from tests.kafka.tools.output import Output
from tests.lib import segments

SECONDS_MAX = 120  # of a tool


class ToolError(RuntimeError):
    pass


class Side:
    def __init__(self, broker, home, classes, *client_properties):
        self.home, self.data = home, broker.folder / "data"
        self.work = broker.folder / "work"
        self.work.mkdir()
        self.names = {
            "{broker}": f"127.0.0.1:{broker.port}",
            "{controller}": f"127.0.0.1:{broker.port + 1}",
            "{data}": str(self.data),
            "{work}": str(self.work),
        }
        self.ports = {str(broker.port): "PORT", str(broker.port + 1): "PORT"}
        self.beside = None  # a tool in a process of its own
        self.tools = subprocess.Popen(
            self.java(f"{classes}:{home}/libs/*", "Tools", self.names["{broker}"],
                      *client_properties),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def java(self, path, *words):
        return ["java", "-Xmx256m", f"@{self.home}/config/brief.jvm", WHOLE_LOG4J,
                f"-Dlog4j2.configurationFile={self.home}/config/log4j2.xml",
                "-Dlog.level=ERROR", "-cp", path, *words]

    def close(self):
        for process in filter(None, (self.tools, self.beside)):
            process.kill()
            process.wait()

    def run(self, row):
        printed = getattr(self, f"run_{row.kind}")(row)
        # The longest first: a snapshot lies in {work}.
        names = {meaning: name for name, meaning in reversed(self.names.items())}
        return printed.normal({**names, **self.ports})

    def run_file(self, row):
        (self.work / row.name).write_text(row.input, encoding="utf-8")
        return Output("", "", 0)

    def run_tool(self, row):
        command = {"class": self.class_of(row), "arguments": self.arguments(row),
                   "input": row.input}
        self.tools.stdin.write(json.dumps(command) + "\n")
        self.tools.stdin.flush()
        limit = threading.Timer(SECONDS_MAX, self.tools.kill)
        limit.start()
        answer = self.tools.stdout.readline()
        limit.cancel()
        if not answer:
            raise ToolError(f"more than {SECONDS_MAX} s, or the end of all tools: {row.text}")
        return Output(**json.loads(answer))

    def run_start(self, row):
        """Kafka's metadata shell now and then answers before it has read: a tool that ends without
        the text is started again."""
        until = time.monotonic() + SECONDS_MAX
        self.start(row)
        while time.monotonic() < until:
            ended = self.beside.poll() is not None
            if row.awaited in self.printed().out:
                return Output("", "", 0)
            if ended:
                self.start(row)
            time.sleep(0.01)
        raise ToolError(f"{row.text} does not print {row.awaited}, see {self.work}")

    def start(self, row):
        with open(self.work / "out", "wb") as out, open(self.work / "err", "wb") as err:
            self.beside = subprocess.Popen(
                self.java(f"{self.home}/libs/*", self.class_of(row), *self.arguments(row)),
                stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    def printed(self):
        """Without its status, which would say who was first, the signal or its own end."""
        return Output((self.work / "out").read_text(encoding="utf-8"),
                      (self.work / "err").read_text(encoding="utf-8"), 0)

    def run_stop(self, _):
        self.beside.terminate()
        self.beside.wait(SECONDS_MAX)
        self.beside = None
        return self.printed()

    def class_of(self, row):
        script = self.home / "bin" / f"kafka-{row.name}.sh"
        if not script.exists():
            raise ToolError(f"no such tool: {row.text}")
        return script.read_text(encoding="utf-8").split()[-2]

    def arguments(self, row):
        if any("{snapshot}" in word for word in row.arguments):
            self.copy_snapshot()
        words = row.arguments
        for name, meaning in self.names.items():
            words = [word.replace(name, meaning) for word in words]
        return words

    def copy_snapshot(self):
        """The metadata shell wants the lock of the folder that a snapshot lies in. It may wait for
        ever when the records are not the last batch: the one behind them only says the end."""
        newest = max((self.data / "__cluster_metadata-0").glob("*.checkpoint"))
        *_, last = segments.batches(newest)
        copy = self.work / newest.name
        copy.write_bytes(newest.read_bytes()[:last.position])
        self.names["{snapshot}"] = str(copy)
