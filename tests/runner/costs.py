"""What jobs have cost on this machine. The scheduler plans with that; no verdict comes from it."""

import contextlib
import json
import os
from typing import NamedTuple

from tests.runner.jobs import Load

# The part of a core that a job counts for, until a run has recorded it.
SHARE_OF = {Load.WAITS: 0.25, Load.BUSY: 0.5}
SHARE_MIN, SHARE_MAX = 0.16, 0.5
# On a busy machine a job seems to wait more than it does, so a recorded share falls only slowly.
SHARE_KEPT = 0.9
LONG_SECONDS = 60


class Cost(NamedTuple):
    seconds: float
    share: float


class Costs:
    def __init__(self, file):
        self.file, self.known = file, {}
        with contextlib.suppress(OSError, ValueError, TypeError, AttributeError):
            self.known = {title: Cost(*map(float, cost))
                          for title, cost in json.loads(file.read_text()).items()}

    def seconds(self, job):
        """0 if it is unknown. A step's time depends on the caches, and is never known."""
        return self.known[job.title].seconds if job.title in self.known else 0

    def is_long(self, job):
        return job.is_long or self.seconds(job) > LONG_SECONDS

    def share(self, job):
        if job.load is not Load.WAITS or job.title not in self.known:
            return SHARE_OF.get(job.load, 0)
        return min(max(self.known[job.title].share, SHARE_MIN), SHARE_MAX)

    def record(self, job, result):
        if job.step or job.resumes or result.failed or not result.passed:
            return
        share = result.cpu_seconds / result.seconds
        if job.title in self.known:
            share = max(share, SHARE_KEPT * self.known[job.title].share)
        seconds = result.cpu_seconds if job.load is Load.IDLE else result.seconds
        self.known[job.title] = Cost(round(seconds, 1), round(share, 2))

    def save(self):
        """A cache that cannot be written fails no test."""
        with contextlib.suppress(OSError):
            self.file.parent.mkdir(parents=True, exist_ok=True)
            part = self.file.with_suffix(f".{os.getpid()}")
            part.write_text(json.dumps(self.known))
            part.replace(self.file)
