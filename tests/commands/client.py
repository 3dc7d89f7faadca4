"""Runs the moldau binary's commands against some cluster."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time

from tests.lib.node import MOLDAU
from tests.lib.outcomes import Failure, expect

COMMAND_SECONDS_MAX = 120


class Client:
    def __init__(self, folder, bootstrap):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.environment = {**os.environ, "MOLDAU_BOOTSTRAP": bootstrap}

    def run(self, *arguments, text=None, status=0):
        """Without a status any will do."""
        done = subprocess.run([MOLDAU, *arguments], input=text or b"", env=self.environment,
                              capture_output=True, timeout=COMMAND_SECONDS_MAX, check=False)
        expect(status in (None, done.returncode), f"moldau {' '.join(arguments)}: exit "
               f"{done.returncode}, not {status}: {done.stderr.decode(errors='replace')[-500:]}")
        return done

    @contextlib.contextmanager
    def start(self, *arguments, **options):
        """A command that goes on beside the check, and ends with it: at the latest when a command
        must have ended, so that nobody waits for its next line for ever."""
        with subprocess.Popen([MOLDAU, *arguments],
                              **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE,
                                 "env": self.environment, **options}) as process:
            limit = threading.Timer(COMMAND_SECONDS_MAX, process.kill)
            limit.start()
            try:
                yield process
            finally:
                limit.cancel()
                process.kill()

    def shown(self, *arguments, status=0):
        """What a terminal gets."""
        screen, terminal = os.openpty()
        text = b""
        with self.start(*arguments, stdout=terminal) as command:
            os.close(terminal)
            with contextlib.suppress(OSError):  # That is how the other side's end is told.
                while True:
                    text += os.read(screen, 4096)
            ended = command.wait(COMMAND_SECONDS_MAX)
        os.close(screen)
        expect(ended == status, f"moldau {' '.join(arguments)}: exit {ended}, not {status}")
        return text

    def output(self, *arguments, text=None):
        return self.run(*arguments, text=text).stdout

    def document(self, *arguments):
        return json.loads(self.output(*arguments, "--json"))

    def lines(self, *arguments):
        return [json.loads(line) for line in self.output(*arguments, "--json").splitlines()]


class KafkaClient(Client):
    """Apache Kafka says that a topic is made before its broker knows it."""

    def run(self, *arguments, text=None, status=0):
        done = super().run(*arguments, text=text, status=status)
        if arguments[:2] == ("topic", "create") and status == 0:
            until = time.monotonic() + COMMAND_SECONDS_MAX
            describe = [MOLDAU, "topic", "describe", arguments[2], "--offsets"]
            while subprocess.run(describe, env=self.environment, capture_output=True,
                                 check=False).returncode != 0:
                expect(time.monotonic() < until, f"{arguments[2]} is made and never there")
                time.sleep(0.05)
        return done


def end_on_sigterm():
    """Whoever ends us for taking too long ends the servers too: they are ended on the way out."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))


def run_checks(checks, client, wanted):
    """Runs those whose names contain one of the wanted, all without any; yields the exit status."""
    passed = failed = 0
    for check in checks:
        if wanted and not any(name in check.__name__ for name in wanted):
            continue
        started = time.monotonic()
        try:
            check(client)
            passed += 1
            print(f"ok    {check.__name__}  {time.monotonic() - started:.1f} s", flush=True)
        except (Failure, subprocess.TimeoutExpired, KeyError, ValueError, RuntimeError) as error:
            failed += 1
            print(f"FAIL  {check.__name__}: {error}", flush=True)
    print(f"{passed} passed, {failed} failed, 0 skipped")
    return 1 if failed else 0
