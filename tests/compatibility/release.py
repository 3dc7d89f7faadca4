"""The last release's files, from git, and the upgrade steps that have been written since."""

import re
import subprocess

from tests.lib.harness import ROOT, expect

VERSION, COMMIT = re.search(r"^([\d.]+) (\w+)$", (ROOT / "tests/upgrade/releases.txt").read_text(),
                            re.M).groups()
STEPS = "docs/reference/upgrade-steps.md"


def unpack(folder, *paths):
    archive = subprocess.run(["git", "archive", COMMIT, *paths], cwd=ROOT, stdout=subprocess.PIPE,
                             check=False)
    expect(archive.returncode == 0, f"git cannot read release {VERSION}: in a shallow clone, run "
                                    "git fetch --unshallow")
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)


def steps(page=None):
    """Of each step above the release's section: the code in its bold condition, and its text."""
    newer = (page or (ROOT / STEPS).read_text()).partition(f"\n## {VERSION}\n")[0]
    return [({code.removeprefix("moldau ") for code in re.findall("`(.+?)`", condition)}, text)
            for condition, text in re.findall(r"^- \*\*(If .+?)\*\*(.+)", newer, re.M)]
