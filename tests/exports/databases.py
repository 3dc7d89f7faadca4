"""PostgreSQL and MySQL, each on a socket in a temporary folder."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time

from tests.lib.harness import WAIT_SECONDS_MAX, expect


def output_of(*command, text=""):
    """The bytes that a client prints. Python's text mode would change their line ends."""
    done = subprocess.run(command, input=text.encode(), capture_output=True, check=False,
                          timeout=4 * WAIT_SECONDS_MAX)
    expect(done.returncode == 0, f"{command}: {done.stderr.decode()}")
    return done.stdout


@contextlib.contextmanager
def server(log, initialise, serve, probe, user=None):
    """Yields the server's folder, which each % in the commands stands for. `user` takes the
    place of root, and may not reach the test's folder."""
    with tempfile.TemporaryDirectory(prefix="moldau-exports.") as home, log.open("w") as said:
        owner = {"user": user} if user and os.getuid() == 0 else {}
        if owner:
            shutil.chown(home, **owner)
        options = {"cwd": home, "stdout": said, "stderr": said, **owner}
        initialise, serve, probe = ([word.replace("%", home) for word in command]
                                    for command in (initialise, serve, probe))
        subprocess.run(initialise, check=True, **options)
        with subprocess.Popen(serve, **options) as process:
            try:
                deadline = time.monotonic() + 4 * WAIT_SECONDS_MAX
                while subprocess.run(probe, capture_output=True, check=False).returncode != 0:
                    expect(process.poll() is None and time.monotonic() < deadline, f"see {log}")
                    time.sleep(0.2)
                yield pathlib.Path(home)
            finally:
                process.send_signal(signal.SIGQUIT)


@contextlib.contextmanager
def postgresql(folder):
    """Yields a function that runs statements, with further options of psql."""
    client = ["psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-U", "postgres"]
    with server(folder / "postgresql.log",
                ["initdb", "-D", "%/data", "-U", "postgres", "-E", "UTF8", "--locale", "C",
                 "--no-sync"],
                ["postgres", "-D", "%/data", "-h", "", "-k", "%", "-c", "fsync=off"],
                [*client, "-h", "%", "-c", "SELECT 1"], "nobody") as home:
        yield lambda text, *options: output_of(*client, "-h", home, *options, text=text)


@contextlib.contextmanager
def mysql(folder):
    """Yields a function that runs statements in a database, and the folder for INTO OUTFILE."""
    program = [os.environ["MOLDAU_MYSQLD"], "--no-defaults", "--datadir=%/data",
               *(["--user=root"] if os.getuid() == 0 else [])]
    client = [os.environ["MOLDAU_MYSQL"], "--no-defaults", "--default-character-set=utf8mb4",
              "--batch", "-uroot", "-S"]
    with server(folder / "mysql.log", [*program, "--initialize-insecure"],
                [*program, "--skip-networking", "--mysqlx=OFF", "--socket=%/socket",
                 "--secure-file-priv=%"],
                [*client, "%/socket", "-e", "CREATE DATABASE shop"]) as home:
        yield (lambda text: output_of(*client, home / "socket", "shop", text=text)), home
