"""A broker that is measured: Apache Kafka or Moldau, one node, started and killed on free ports.

A broker that dies, does not become ready or loses records raises BrokerError with its log's end.
"""

import contextlib
import http.client
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

from tests.bench import machine, wire
from tests.lib import ports

ROOT = pathlib.Path(__file__).resolve().parents[2]

READY_SECONDS_MAX = 180
STOP_SECONDS_MAX = 60
LOG_TAIL_LINES = 30
CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"


class BrokerError(RuntimeError):
    pass


class Broker:
    """Common to both: a process known by its id, its folder, and what /proc says about it."""

    name = ""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.prepare()
        self.port = ports.free_ports(3)[0]
        self.log = self.folder / "server.log"
        self.pid = 0

    def prepare(self):
        """An empty folder, whatever was there."""
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)

    def join(self, settings):
        """Before the first start: the keys that make it one node of several."""
        raise NotImplementedError

    def configure(self, settings):
        """Before the first start, and before join(): more keys. The last value of a key counts."""
        raise NotImplementedError

    def offsets(self, topic, partitions, seconds_max):
        try:
            return wire.wait_for_offsets(self.port, topic, partitions, seconds_max,
                                         self.check_alive)
        except wire.WireError as error:
            raise self.error(str(error)) from None

    def launch(self):
        """Starts the process, sets self.pid, gives time.monotonic() just before it."""
        raise NotImplementedError

    def start(self):
        """Seconds from exec to the first answer."""
        started = self.launch()
        try:
            return wire.wait_for_answer(self.port, started, READY_SECONDS_MAX, self.check_alive)
        except wire.WireError as error:
            raise self.error(str(error)) from None

    def status(self):
        """The fields of /proc/<pid>/stat after the name; none when it is gone."""
        try:
            text = pathlib.Path(f"/proc/{self.pid}/stat").read_text(encoding="ascii")
        except (FileNotFoundError, ProcessLookupError):
            return []
        fields = machine.process_fields(text)
        return [] if fields[0] in "ZX" else fields

    def alive(self):
        return self.pid != 0 and self.status() != []

    def pids(self):
        return [self.pid]

    def has_files_of(self, topic):
        return any((self.folder / "data").glob(f"{topic}-[0-9]*"))

    def check_alive(self):
        if not self.alive():
            raise self.error("it died")

    def cpu_seconds(self):
        """User and system time of all its threads so far, those that have ended too."""
        self.check_alive()
        # The clock of clock_getcpuclockid(3). In the ticks of /proc a whole start can count as 0.
        try:
            return time.clock_gettime(~self.pid << 3 | 2)
        except OSError:
            raise self.error("it died") from None

    def polled_seconds(self):
        """Of cpu_seconds(), what was not work."""
        return 0

    def memory_mb(self, line="VmRSS"):
        """VmRSS is what it has now, VmHWM the most it ever had."""
        self.check_alive()
        for text in pathlib.Path(f"/proc/{self.pid}/status").read_text("ascii").splitlines():
            if text.startswith(line + ":"):
                return int(text.split()[1]) / 1024
        raise self.error(f"no {line}")

    def open_files(self):
        for link in pathlib.Path(f"/proc/{self.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):  # It was closed meanwhile.
                yield os.readlink(link)

    def end(self, number):
        if not self.alive():
            return
        os.kill(self.pid, number)
        until = time.monotonic() + STOP_SECONDS_MAX
        while self.alive():
            if time.monotonic() > until:
                raise self.error(f"still there {STOP_SECONDS_MAX} s after signal {number}")
            time.sleep(0.01)

    def kill(self):
        self.check_alive()
        self.end(signal.SIGKILL)

    def stop(self):
        """Asks it to end, and waits for that."""
        self.check_alive()
        self.end(signal.SIGTERM)

    def destroy(self):
        """Ends it and deletes all it wrote."""
        self.end(signal.SIGKILL)
        shutil.rmtree(self.folder, ignore_errors=True)
        os.sync()

    def tail(self):
        try:
            lines = self.log.read_text(encoding="utf-8", errors="replace").splitlines()
        except FileNotFoundError:
            return "(no log)"
        return "\n".join(lines[-LOG_TAIL_LINES:])

    def error(self, what):
        return BrokerError(f"{self.name}: {what}; the end of its log:\n{self.tail()}")


class Kafka(Broker):
    name = "Kafka"

    def __init__(self, folder, home, brief_java):
        super().__init__(folder)
        self.home, self.brief_java = home, brief_java
        self.settings = []

    def join(self, settings):
        self.configure(settings)

    def configure(self, settings):
        self.settings += settings

    def launch(self):
        """start.sh formats before it looks at its clock; what it prints is our start time."""
        done = subprocess.run([ROOT / "tests/kafka/start.sh", self.home, self.folder,
                               str(self.port), *self.settings],
                              capture_output=True, text=True, check=False,
                              env={**os.environ, "BRIEF": "1" if self.brief_java else ""})
        pid = self.folder / "pid"
        self.pid = int(pid.read_text()) if pid.exists() else 0
        words = done.stdout.split()
        if done.returncode != 0 or len(words) != 2:
            raise self.error(f"start.sh: {done.stdout}{done.stderr}")
        command = pathlib.Path(f"/proc/{self.pid}/cmdline").read_bytes()
        if (b"brief.jvm" in command) != self.brief_java:
            raise self.error("start.sh has not set up its Java as was asked")
        return time.monotonic() - int(words[1]) / 1000


class Moldau(Broker):
    name = "Moldau"

    def __init__(self, folder, binary, overrides):
        super().__init__(folder)
        self.http_port = self.port + 2
        self.command = [str(binary), "start", "--data-dir", str(self.folder / "data")]
        for override in [
                f"listeners=PLAINTEXT://127.0.0.1:{self.port},"
                f"CONTROLLER://127.0.0.1:{self.port + 1}",
                f"moldau.http.listener=127.0.0.1:{self.http_port}", *overrides]:
            self.command += ["--override", override]
        self.process = None

    def configure(self, settings):
        for setting in settings:
            self.command += ["--override", setting]

    def join(self, settings):
        self.configure(settings)
        subprocess.run([self.command[0], "storage", "format", "-t", CLUSTER_ID, *self.command[2:]],
                       stdout=subprocess.DEVNULL, check=True)

    def launch(self):
        with open(self.log, "ab") as out:
            started = time.monotonic()
            self.process = subprocess.Popen(self.command, stdout=out, stderr=out,
                                            stdin=subprocess.DEVNULL, start_new_session=True)
        self.pid = self.process.pid
        return started

    def get(self, path):
        """Status and text of a page of its HTTP port."""
        asking = http.client.HTTPConnection("127.0.0.1", self.http_port, READY_SECONDS_MAX)
        with contextlib.closing(asking):
            asking.request("GET", path)
            answer = asking.getresponse()
            return answer.status, answer.read().decode()

    def metric(self, name):
        """The sum of its series. The name may have labels, and then means one series."""
        pattern = rf"^{re.escape(name)}(?:{{.*}})? (\S+)$"
        return sum(map(float, re.findall(pattern, self.get("/metrics")[1], re.M)))

    def polled_seconds(self):
        return self.metric("moldau_idle_poll_seconds_total")

    def fences(self):
        """Brokers that it has fenced, as the controller, because their session ran out."""
        return self.log.read_text("utf-8", errors="replace").count("nothing was heard from it")

    def wait_until_ready(self):
        """Until /readyz says so: every partition is served."""
        until = time.monotonic() + READY_SECONDS_MAX
        while time.monotonic() < until:
            self.check_alive()
            with contextlib.suppress(ConnectionError):
                if self.get("/readyz")[0] == http.HTTPStatus.OK:
                    return
            time.sleep(0.01)
        raise self.error(f"not ready within {READY_SECONDS_MAX} s")

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def check_alive(self):
        if self.process is not None and self.process.poll() is not None:
            raise self.error(f"it died, status {self.process.returncode}")
        super().check_alive()
