"""The one Java client of all nodes."""

import json
import subprocess
import threading

from tests.kafka.directory.place import HERE, Failure

SECONDS_MAX = 120  # of a command


class Client:
    def __init__(self, home, folder):
        """The home is that of Apache Kafka's client library."""
        classes = folder / "classes"
        subprocess.run([f"{home}/bin/javac.sh", "-d", classes, *HERE.glob("*.java")], check=True)
        with open(folder / "client.log", "wb") as log:
            self.process = subprocess.Popen(
                ["java", "-Xmx256m", f"@{home}/config/brief.jvm",
                 "-cp", f"{classes}:{home}/libs/*", "Client"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def ask(self, place, what, **more):
        command = {"do": what, "bootstrap": f"127.0.0.1:{place.port}", **more}
        self.process.stdin.write(json.dumps(command) + "\n")
        self.process.stdin.flush()
        limit = threading.Timer(SECONDS_MAX, self.process.kill)
        limit.start()
        answer = self.process.stdout.readline()
        limit.cancel()
        if not answer:
            raise Failure(f"more than {SECONDS_MAX} s, or the client's end: {command}")
        if json.loads(answer)["error"]:
            raise Failure(f"{command}: {json.loads(answer)['error'][:1500]}")

    def close(self):
        self.process.kill()
        self.process.wait()
