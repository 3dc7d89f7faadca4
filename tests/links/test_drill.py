"""The drill of docs/operating/standby.md, with the page's own commands, on secured clusters."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from harness import MOLDAU, POLL_SECONDS, ROOT, WAIT_SECONDS_MAX, expect, guards
from regions import free_ports

sys.path.append(str(ROOT / "tests" / "manual"))

from pages import read_blocks

PAGE = "operating/standby.md"


def wait(what, probe):
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not probe():
        expect(time.monotonic() < deadline, f"not in time: {what}")
        time.sleep(POLL_SECONDS)


class Site:
    """A cluster of `moldau start --secure`, in a process group of its own."""

    def __init__(self, folder, name):
        self.name, self.data, self.log = name, folder / name, folder / f"{name}.log"
        self.port, self.process = free_ports(4)[0], None
        self.profile = self.data / "security" / "admin.properties"

    def launch(self):
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [MOLDAU, "start", "--cluster", "1", "--secure", "--cores", "1", "--port",
                 str(self.port), "--data-dir", self.data], stdout=log, stderr=log,
                start_new_session=True)

    def wait_until_ready(self):
        wait(f"{self.name} is ready",
             lambda: self.process.poll() is not None or "is ready" in self.log.read_text())
        expect(self.process.poll() is None, self.log.read_text())

    def lose(self):
        if self.process:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
        self.process = None

    def run(self, *arguments):
        return subprocess.run([MOLDAU, *arguments, "--profile", self.profile], text=True,
                              capture_output=True, timeout=WAIT_SECONDS_MAX, check=False).stdout

    def query(self, *arguments):
        return json.loads(self.run(*arguments, "--json") or "null")

    def mirrors(self, link):
        told = self.query("link", "describe", link)
        return told and [(each["state"], each["lag_records"]) for each in told["topics"]] == [
            ("mirroring", 0)] and not any(
                kind["waits"] or kind["problem"] for kind in told["copy"].values())

    def committed(self):
        groups = self.query("group", "describe", "billing") or []
        return sum(each["committed"] or 0 for group in groups
                   for each in group.get("partitions", []))


@guards("links", "access")
def test_drill(folder):
    main, standby = sites = Site(folder, "main"), Site(folder, "standby")
    blocks = [block for block in read_blocks(PAGE) if "moldau " in block.text]
    (folder / "bin").mkdir()
    (folder / "bin" / "moldau").symlink_to(pathlib.Path(MOLDAU).resolve())
    for name in ("billing", "billing-new", "link"):
        (folder / f"{name}.txt").write_text(f"secret of {name}\n")

    def step(heading):
        block = blocks.pop(0)
        expect(block.heading == heading, f"{block.place} is not under '{heading}'")
        script = block.text
        for site in sites:
            script = script.replace(f"{site.name}.example.com:9092", f"127.0.0.1:{site.port}")
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", script], cwd=folder, text=True, capture_output=True,
            timeout=WAIT_SECONDS_MAX, check=False, env=os.environ | {
                "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
                "MOLDAU_PROFILES": str(folder / "profiles")})
        with (folder / "commands.log").open("a") as log:
            log.write(script + done.stdout + done.stderr)
        expect(done.returncode == 0, f"{block.place}: {done.stderr}")
        return done.stdout

    def orders(output):
        return [line for line in output.splitlines() if line.startswith("order ")]

    with contextlib.ExitStack() as ending:
        for site in sites:
            site.launch()
            ending.callback(site.lose)
        for site in sites:
            site.wait_until_ready()
            shutil.copy(site.profile.with_name("ca.pem"), folder / f"{site.name}-ca.pem")
        (folder / "profiles").write_text("".join(
            f"[{site.name}]\n{site.profile.read_text()}" for site in sites))

        step("The drill")
        expect("billing" not in standby.run("user", "list"), "the standby knows the application")
        step("Prepare")
        wait("the link's user is copied", lambda: "link" in standby.run("user", "list"))
        step("Prepare")
        expect(orders(step("Prepare")) == ["order 1"], "the application in the main region")
        wait("the standby has all",
             lambda: standby.mirrors("from-main") and standby.committed() == main.committed() > 0)
        expect(standby.query("quota", "list") == main.query("quota", "list") != [], "quotas")

        main.lose()
        step("Lose the main region, and fail over")
        expect(orders(step("Move the clients")) == ["order 2"], "the application at the standby")
        step("Move the clients")

        main.launch()
        main.wait_until_ready()
        wait("the main region has all",
             lambda: main.mirrors("from-standby") and main.committed() == standby.committed())
        step("Fail back")
        expect(orders(step("Fail back")) == ["order 3"], "the application is back")
        wait("the standby mirrors again", lambda: standby.mirrors("from-main"))
        for site in sites:
            read = site.run("consume", "orders", "--from", "beginning", "--exit")
            expect(sorted(orders(read)) == ["order 1", "order 2", "order 3"], read)
        expect(not blocks, f"no step runs {blocks}")
    for site in sites:
        shutil.rmtree(site.data)
