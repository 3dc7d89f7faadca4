"""examples/game/run, which checks by itself that its regions agree and its wallets are right."""

import os
import subprocess

from tests import ROOT
from tests.lib.harness import WAIT_SECONDS_MAX, expect, guards
from tests.lib.ports import free_ports


@guards("links", "queue")
def test_three_regions_agree_after_a_cut_and_payouts_outlast_their_database(folder):
    python = ROOT / "build/clients/python/bin/python"
    done = subprocess.run(["timeout", str(3 * WAIT_SECONDS_MAX), ROOT / "examples/game/run",
                           "--folder", folder / "game", "--port", str(free_ports(24)[0])],
                          capture_output=True, text=True, check=False,
                          env=os.environ | {"PYTHON": str(python)})
    (folder / "output").write_text(done.stdout + done.stderr)
    expect(done.returncode == 0 and "All three regions agree" in done.stdout, done.stderr[-2000:])
    expect("have booked all 60 payouts" in done.stdout, done.stdout[-2000:])
