#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The image as others start it: under a user of the platform's choice, and by the steps of
Testcontainers' Kafka modules, as their sources had them in mid-2026. A chroot is the container.

usage: tests/packages/image_starts.py BINARY LOG_FOLDER      as root
"""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time

from tests.packages.run import START_SECONDS_MAX, Checks, check_records, image, ports, run

RUNNING, STARTED = "Transitioning from RECOVERY to RUNNING", "Kafka Server started"
CONFLUENT = "/etc/confluent/docker"
FORMAT = (f"sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' {CONFLUENT}/configure\n"
          f"echo 'kafka-storage format --ignore-formatted' >> {CONFLUENT}/configure\n")
NO_CHECKS = f"echo '' > {CONFLUENT}/ensure\n"
LAUNCH = f". {CONFLUENT}/bash-config\n{CONFLUENT}/configure\n{CONFLUENT}/launch"
SCRIPT = "/tmp/testcontainers_start.sh"
SHELL = [image.ENTRYPOINT, "sh"]
JAVA_ID, PYTHON_ID = "4L6g3nShT-eMCtK--X86sw", "MkU3OEVBNTcwNTJENDM2Qk"
# The shell that waits, how it calls the script, the script's end, CLUSTER_ID, the awaited line.
MODULES = {
    "java": (SHELL, SCRIPT, "/etc/kafka/docker/run", JAVA_ID, RUNNING),
    "java-confluent": (SHELL, SCRIPT, f"{CONFLUENT}/run", JAVA_ID, RUNNING),
    "java-deprecated": (["sh"], SCRIPT, f"{FORMAT}{CONFLUENT}/run", JAVA_ID, RUNNING),
    "go": (["sh"], "bash /usr/sbin/testcontainers_start.sh", FORMAT + NO_CHECKS + LAUNCH, None,
           RUNNING),
    "python": (SHELL, "sh /tc-start.sh", FORMAT + LAUNCH, PYTHON_ID, STARTED),
    "node": (["sh"], SCRIPT, f"{CONFLUENT}/run", JAVA_ID, None),
}


class Container(contextlib.ExitStack):
    def __init__(self, files, logs, name, user=f"{image.USER}:{image.USER}"):
        super().__init__()
        self.root, self.log = files.with_name(name), logs / f"image-{name}.log"
        subprocess.run(["cp", "--archive", "--link", files, self.root], check=True)
        self.callback(shutil.rmtree, self.root)
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
        self.enter = ["/usr/sbin/chroot", f"--userspec={user}", self.root]
        self.port, self.inner, controller, http = ports.free_ports(4)
        self.variables = {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "KAFKA_NODE_ID": "1", "KAFKA_BROKER_ID": "1",
            "KAFKA_PROCESS_ROLES": "broker,controller",
            "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{self.port},BROKER://127.0.0.1:{self.inner},"
                               f"CONTROLLER://127.0.0.1:{controller}",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP":
                "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER",
            "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@localhost:{controller}",
            "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
            "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
            "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": str(2**63 - 1),
            "KAFKA_MOLDAU_HTTP_LISTENER": f"127.0.0.1:{http}"}
        self.process = None

    def start(self, *command):
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [*self.enter, *command], env=self.variables, stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, start_new_session=True)
        self.callback(self.kill)

    def kill(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def is_ready(self, line):
        if line:
            return line in self.log.read_text()
        # The module for Node waits for the port, from inside.
        return run(*self.enter, "/bin/bash", "-c",
                   f"</dev/tcp/localhost/{self.port}").returncode == 0

    def check_serves(self, checks, name, line, write=True):
        deadline = time.monotonic() + START_SECONDS_MAX
        while not self.is_ready(line):
            if self.process.poll() is not None or time.monotonic() > deadline:
                checks.check(f"{name}: starts", False, self.log.read_text()[-1000:])
                return
            time.sleep(0.05)
        binary, address = self.root / "usr/bin/moldau", f"127.0.0.1:{self.port}"
        check_records(checks, name, binary, address, write)
        told = json.loads(run(binary, "cluster", "--json", "-b", address).stdout)["brokers"]
        checks.check(f"{name}: the advertised address", "localhost" in str(told), told)


def check_module(checks, files, logs, name):
    shell, call, end, cluster_id, line = MODULES[name]
    script = call.split()[-1]
    host = "$(hostname -i | cut -d' ' -f1)" if name == "python" else socket.gethostname()
    with Container(files, logs, name) as container:
        container.variables |= {"CLUSTER_ID": cluster_id} if cluster_id else {}
        container.start(*shell, "-c", f"while [ ! -f {script} ]; do sleep 0.1; done; {call}")
        new = container.root / "new"
        new.write_text("#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:"
                       f"{container.port},BROKER://{host}:{container.inner}\n{end}\n")
        new.chmod(0o755)
        new.rename(container.root / script[1:])
        container.check_serves(checks, name, line)
        missing = [each for each in container.log.read_text().splitlines()
                   if "command not found" in each and "sed:" not in each]
        checks.check(f"{name}: its programs are there", not missing, missing)


def check_user(checks, files, logs, user):
    with Container(files, logs, user.replace(":", "-"), user) as container:
        container.variables["KAFKA_ADVERTISED_LISTENERS"] = (
            f"PLAINTEXT://localhost:{container.port},BROKER://localhost:{container.inner}")
        command = image.ENTRYPOINT, "start", "--config", image.SETTINGS
        container.start(*command)
        container.check_serves(checks, user, STARTED)
        container.kill()
        # What Kubernetes does to a volume for a new fsGroup: the files keep their owner.
        data = container.root / image.DATA[1:]
        run("chgrp", "-R", 4321, data)
        run("chmod", "-R", "g+rwX,-t", data)
        container.enter[1] = "--userspec=4321:4321"
        container.start(*command)
        container.check_serves(checks, f"the volume of {user}", STARTED, write=False)


def check_odd_variable(checks, files):
    done = run("/usr/sbin/chroot", files, image.ENTRYPOINT, "start", "--strict", "--config",
               image.SETTINGS, env={"KAFKA_CFG_NO-SUCH.KEY": "1", "KAFKA_LOG_DIRS": "/bin/sh/no"})
    checks.check("the shell passes on variables that it cannot name",
                 "no-such.key" in (done.stdout + done.stderr).lower(), done.stdout + done.stderr)


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    binary, logs = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
    checks, files = Checks(), logs / "containers/image"
    shutil.rmtree(files.parent, ignore_errors=True)
    try:
        image.unpack(binary, files)
        for user in "1000680000:0", "1234:5678":
            check_user(checks, files, logs, user)
        for name in MODULES:
            check_module(checks, files, logs, name)
        check_odd_variable(checks, files)
    finally:
        shutil.rmtree(files.parent)
    print(f"{checks.passed} passed, {checks.failed} failed")
    return 1 if checks.failed else 0


if __name__ == "__main__":
    sys.exit(main())
