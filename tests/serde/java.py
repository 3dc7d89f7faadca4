"""Talks to Judge.java. A response has `error` if Java refuses the text."""

import json
import subprocess
from pathlib import Path


class Judge(subprocess.Popen):
    def __init__(self):
        home = subprocess.check_output([Path(__file__).with_suffix(".sh")], text=True).strip()
        super().__init__(["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
                          "-Dslf4j.internal.verbosity=ERROR", "-cp", f"{home}:{home}/*", "Judge"],
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, **request):
        assert self.stdin and self.stdout
        self.stdin.write(json.dumps(request).encode() + b"\n")
        self.stdin.flush()
        return json.loads(self.stdout.readline())

    def avro(self, text, references=()):
        """Apache Avro's `text`, with the references inline, and its `canonical` parsing form."""
        return self.ask(format="AVRO", text=text, references=list(references))

    def protobuf(self, text):
        """The tree of Square's Wire."""
        return self.ask(format="PROTOBUF", text=text)
