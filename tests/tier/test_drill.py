"""The drill of docs/operating/restore.md, with the page's own commands."""

import os
import pathlib
import subprocess

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards
from tests.manual.pages import read_blocks
from tests.tier.sites import ACLS, Site


@guards("restore", short=True)
def test_drill(folder):
    blocks = [block for block in read_blocks("operating/restore.md")
              if "--profile" in block.text]
    (folder / "bin").mkdir()
    (folder / "bin" / "moldau").symlink_to(pathlib.Path(MOLDAU).resolve())
    (folder / "billing.txt").write_text("secret of billing\n")

    def step(heading, status=0):
        block = blocks.pop(0)
        expect(block.heading == heading, f"{block.place} is not under '{heading}'")
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", block.text], cwd=folder, text=True,
            capture_output=True, timeout=WAIT_SECONDS_MAX, check=False, env=os.environ | {
                "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
                "MOLDAU_PROFILES": str(folder / "profiles")})
        with (folder / "commands.log").open("a") as log:
            log.write(block.text + done.stdout + done.stderr)
        expect(done.returncode == status, f"{block.place}: {done.stdout}{done.stderr}")
        return done.stdout

    def orders(output):
        return sorted(line for line in output.splitlines() if line.startswith("order "))

    with (Site(folder, "main", 1, ACLS, "MkU3OEVBNTcwNTJENDM2Qg") as main,
          Site(folder, "spare", 1, ACLS) as spare, Site(folder, "new", 1, ACLS) as new):
        (folder / "profiles").write_text("".join(
            f"[{site.folder.name}]\nbootstrap.servers={site.bootstrap}\n"
            for site in (main, spare, new)))
        expect(orders(step("Prepare")) == ["order 1"], "the group in the main cluster")
        acls = main.query("acl", "list")
        expect(main.id in step("Rehearse on a spare cluster", 1), "the list of clusters")
        expect(orders(step("Rehearse on a spare cluster")) == ["order 2"], "the group in the spare")
        main.tier("sync")
        main.lose()
        expect(orders(step("Lose every disk, and take over")) == ["order 2", "order 3"],
               "the group in the new cluster")
        expect(sorted(new.read("orders")) == ["order 1", "order 2", "order 3"], "the records")
        expect(new.query("acl", "list") == acls != [], "the ACLs")
        expect("billing" in new.run("user", "list").stdout, "the user")
        expect(not blocks, f"no step runs {blocks}")
