"""The reader's machines. Each has its own name, ports, home and /var/lib, so that a block of the
manual runs unchanged. All of it ends with the namespaces that run.py makes."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Failure, expect
from tests.lib.polling import wait_for
from tests.manual.pages import Block, output_of
from tests.network.machines import MemoryDisk, Network


def relocated(text):
    """The only change to a command. These paths may not exist, so nothing can be mounted."""
    text = re.sub(r"(?<![\w/.-])/(srv|backup)/", r"/var/lib/\1/", text)
    return text.replace("/etc/moldau", "/var/lib/etc-moldau")


def expect_equal(found, wanted):
    expect(found == wanted, f"expected {wanted!r}, found {found!r}")


def wording(line):
    """A line of output without its spacing, ids, hosts, numbers and units."""
    line = re.sub(r"(?<![\w-])[\w-]{22}(?![\w-])|\S+:\d{4}\b", "0", line)
    return " ".join(re.sub(r"-?\d[\d.,]*( ([kMG]?B|[mu]?s|min)\b)?", "0", line).split())


def eventually(probe, wanted=True):
    """Waits until probe() returns `wanted`. A command in it may fail meanwhile."""
    last = None

    def matches():
        nonlocal last
        try:
            last = probe()
        except Failure as failure:
            last = failure
        return last == wanted

    wait_for(lambda: f"expected {wanted!r}, found {last!r}", matches, WAIT_SECONDS_MAX, Failure)


class Site:
    def __init__(self, folder):
        self.folder, self.network = folder, Network(folder)
        self.used, self.numbers = set(), itertools.count(1)
        (folder / "bin").mkdir()
        (folder / "bin/moldau").symlink_to(pathlib.Path(MOLDAU).resolve())

    def host(self, name):
        """A new machine. It takes the name over from an earlier one."""
        machine = self.network.new_machine()
        self.network.names.assign(name, machine.address)
        return Host(self, name, machine)

    def text_of(self, source):
        """`source` is a block, which then counts as used, or a recipe's own text."""
        if isinstance(source, Block):
            self.used |= source.places()
            return relocated(source.text)
        return relocated(source)

    def expect_shown(self, block, printed):
        """Each line of output that the page shows was printed."""
        lines = [wording(line) for line in printed.splitlines()]
        for shown in self.text_of(block).splitlines():
            expect(shown == "..." or any(wording(shown) in line for line in lines),
                   f"{block.place} shows '{shown}', and the output is:\n{printed}")


class Job:
    """A shell and all that it starts."""

    def __init__(self, title, log, command, **options):
        self.title, self.out, self.err = title, log.with_suffix(".out"), log.with_suffix(".err")
        print(f"{log.name}: {title}", flush=True)
        with self.out.open("ab") as out, self.err.open("ab") as err:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out,
                                            stderr=err, start_new_session=True, **options)

    def output(self):
        return self.out.read_text()

    def describe(self):
        return f"{self.title}\nstatus {self.process.poll()}: {self.err.read_text()[-1500:]}"

    def wait(self):
        try:
            return self.process.wait(WAIT_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            raise Failure(f"does not end: {self.describe()}") from None

    def expect_status(self, status):
        expect(self.wait() == status, self.describe())

    def wait_until(self, probe):
        """Like eventually(), but fails at once if the job ends."""
        eventually(lambda: self.process.poll() is not None or bool(probe()))
        expect(self.process.poll() is None, f"has ended: {self.describe()}")

    def stop(self, how=signal.SIGTERM):
        os.killpg(self.process.pid, how)
        self.wait()
        # This is process 1, which inherits the shell's children.
        with contextlib.suppress(ChildProcessError):
            while True:
                os.waitpid(-self.process.pid, 0)


class Host:
    def __init__(self, site, name, machine):
        self.site, self.name, self.node = site, name, None
        self.home = site.folder / machine.address
        MemoryDisk(self.home)
        (self.home / "lib/backup").mkdir(parents=True)
        self.prefix = [*machine.prefix, "unshare", "--mount", "sh", "-c",
                       'mount -n --bind lib /var/lib && exec "$@"', "sh"]
        self.variables = {"PATH": f"{site.folder}/bin:{os.environ['PATH']}",
                          "HOME": str(self.home), "KAFKA_MOLDAU_CORES": "1"}

    def path(self, name):
        """Where this process finds a file of the host."""
        return self.home / relocated(name).removeprefix("/var/")

    def copy_to(self, other, name, new_name=None):
        target = other.path(new_name or name)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(self.path(name), target)

    def configure(self, source, file="server.properties", node_id=1):
        """Sets keys in a file. The pages show the file of node 1 on `a`, and tell the reader to
        put in each node's own id and name."""
        text = self.site.text_of(source).replace("://a:", f"://{self.name}:")
        text = re.sub(r"(node\.id=|/node)1\b", rf"\g<1>{node_id}", text)
        path = self.path(file)
        before = path.read_text() if path.exists() else ""
        lines = {line.partition("=")[0]: line for line in (before + text).splitlines()}
        path.write_text("\n".join(lines.values()) + "\n")

    def start(self, source, **variables):
        text = self.site.text_of(source)
        title = f"{getattr(source, 'place', 'the test')} on {self.name}: {text.strip()}"
        return Job(title, self.site.folder / f"{next(self.site.numbers):04}",
                   [*self.prefix, "bash", "-euo", "pipefail", "-c", text],
                   cwd=self.home, env=self.variables | variables)

    def run(self, source, status=0, **variables):
        job = self.start(source, **variables)
        job.expect_status(status)
        return job.output()

    def run_as_shown(self, block, status=0, **variables):
        """Like run(), and compares the output with that below the block."""
        job = self.start(block, **variables)
        job.expect_status(status)
        self.site.expect_shown(output_of(block), job.output() + job.err.read_text())
        return job.output()

    def launch(self, source="moldau start --config server.properties", **variables):
        self.node = self.start(source, **variables)
        return self

    def wait_until_started(self):
        self.node.wait_until(lambda: "Kafka Server started" in self.node.err.read_text())
        return self

    def expect_refusal(self, words, **variables):
        self.launch(**variables).node.expect_status(1)
        expect(words in self.node.err.read_text(), self.node.describe())

    def query(self, command):
        return json.loads(self.run(f"moldau {command} --json"))

    def values(self, topic):
        printed = self.run(f"moldau consume {topic} --from beginning --exit --json "
                           "--isolation read_committed")
        return sorted(json.loads(line)["value"] for line in printed.splitlines())

    def group_total(self, group, field, topic="orders"):
        partitions = self.query(f"group describe {group}")[0]["partitions"]
        return sum(each[field] or 0 for each in partitions if each["topic"] == topic)

    def voters(self):
        return sorted(node["node"] for node in self.query("quorum")["nodes"]
                      if node["role"] in ("leader", "voter"))

    def health(self):
        cluster = self.query("cluster")
        return {"brokers": [broker["state"] for broker in cluster["brokers"]],
                "short": cluster["partitions_short_of_replicas"],
                "healthy": cluster["healthy"], "can_lose_a_node": cluster["can_lose_a_node"]}

    def expect_finding(self, rule):
        eventually(lambda: rule in [each["rule"] for each in self.query("cluster")["findings"]])
        expect("healthy" not in self.run("moldau cluster"), f"healthy beside {rule}")

    def wait_until_safe(self, brokers=3):
        eventually(self.health, {"brokers": ["up"] * brokers, "short": 0, "healthy": True,
                                 "can_lose_a_node": True})
