"""Calls of objects::Store, through store_driver."""

import os
import pathlib
import subprocess

from tests.tier.stores import ROOT, expect

DRIVER = os.environ.get("STORE_DRIVER", ROOT / "build/release/store_driver")


class Driver:
    """`with Driver(folder, settings) as store:`. ask() returns the kind and the text of an outcome;
    the other methods fail unless the call succeeds."""

    def __init__(self, folder, settings, environment=None):
        self.process = subprocess.Popen(
            [DRIVER, *(f"{key}={value}" for key, value in settings.items())], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            env={**os.environ, **(environment or {})})
        self.file = pathlib.Path(folder) / f"content-{self.process.pid}"

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            self.process.kill()
        self.process.communicate()
        self.file.unlink(missing_ok=True)
        expect(kind is not None or self.process.returncode == 0, "store_driver has failed")

    def ask(self, *words, timeout=20):
        """A word of bytes is passed in a file."""
        for word in words:
            if isinstance(word, bytes):
                self.file.write_bytes(word)
        words = [self.file if isinstance(word, bytes) else word for word in words]
        print(int(timeout * 1000), *("-" if word in ("", None) else word for word in words),
              file=self.process.stdin, flush=True)
        kind, _, text = self.process.stdout.readline().strip().partition(" ")
        return kind, text

    def do(self, *words):
        kind, text = self.ask(*words)
        expect(kind == "ok", f"{words[:2]}: {kind} {text}")
        return text

    def fails(self, wanted, *words, saying="", timeout=20):
        kind, text = self.ask(*words, timeout=timeout)
        expect(kind == wanted and saying in text,
               f"{words[:2]}: {kind} {text}; expected {wanted} with {saying!r}")
        return text

    def get(self, key):
        self.do("get", key, self.file)
        return self.file.read_bytes()

    def get_range(self, key, position, length):
        self.do("get_range", key, self.file, position, length)
        return self.file.read_bytes()

    def pages(self, prefix, depth="deep"):
        """For each page its KEY=SIZE and folders."""
        pages, token = [], None
        while token != "-":
            token, *names = self.do("list", prefix, depth, token).split()
            pages.append(names)
        return pages
