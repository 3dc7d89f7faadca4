"""Talks to serde_driver, whose path is the first argument, and runs a file's unittest cases."""

import base64
import json
import os
import subprocess
import sys
import unittest

# SERDE_SEEDS=N tries more generated schemas.
SEEDS = int(os.environ.get("SERDE_SEEDS", "400"))


class DriverTest(unittest.TestCase):
    format = ""

    @classmethod
    def setUpClass(cls):
        process = subprocess.Popen([sys.argv[1]], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        cls.process = cls.enterClassContext(process)

    def ask(self, schema, writer=None, payloads=(), values=(), references=None):
        text_of = str if self.format == "PROTOBUF" else json.dumps
        request = {
            "format": self.format,
            "schema": text_of(schema),
            "writer": "" if writer is None else text_of(writer),
            "payloads": [base64.b64encode(payload).decode() for payload in payloads],
            "values": list(values),
            "references": {name: text_of(one) for name, one in (references or {}).items()},
        }
        self.process.stdin.write(json.dumps(request).encode() + b"\n")
        self.process.stdin.flush()
        return json.loads(self.process.stdout.readline())


def main():
    result = unittest.main(argv=[sys.argv[0], *sys.argv[2:]], exit=False).result
    failed = len(result.failures) + len(result.errors)
    print(f"{max(result.testsRun - failed, 0)} passed, {failed} failed")
    sys.exit(1 if failed else 0)
