"""The released binary that the tests run beside this build."""

import os
import re
import subprocess

RELEASED = os.environ["MOLDAU_RELEASED"]


def version():
    told = subprocess.run([RELEASED, "--version"], check=True, capture_output=True, text=True)
    return tuple(map(int, re.search(r"(\d+)\.(\d+)", told.stdout).groups()))


def before(*release):
    """Leaves a test out unless the binary is older than the release that brought its subject."""
    return lambda test: test if version() < release else None


def since(*release):
    """Leaves a test out if the binary lacks its subject."""
    return lambda test: test if version() >= release else None
