"""What ./test is made of: jobs, and the steps that install and build what they need."""

import dataclasses
import enum
import os
from collections.abc import Callable, Sequence

from tests import ROOT
from tidylib.claims import Test

LOGS = ROOT / "build" / "test-logs"


class Level(enum.IntEnum):
    """The first command that runs a job."""

    QUICK = 0    # ./test quick, and ./test
    SHORT = 1    # ./test
    FIRST = 2    # ./test ci, always: the first pass
    SECOND = 3   # ./test ci, after the others and while time is left: the second pass
    ALL = 4      # ./test all, and its tier by name


class Load(enum.Enum):
    """What a job asks of the machine."""

    IDLE = enum.auto()   # It only computes, and gets the time that no other job wants.
    WAITS = enum.auto()  # Real processes, which mostly wait for each other.
    BUSY = enum.auto()   # It keeps a core busy, and has timeouts.
    ALONE = enum.auto()  # It measures, so only idle jobs run beside it.


class Step(enum.Enum):
    """A step is no test. Its kind says what its failure means for the jobs that need it."""

    BUILDS = enum.auto()   # They fail.
    FETCHES = enum.auto()  # They fail where CI=true, and are left out elsewhere.
    PROBES = enum.auto()   # The machine forbids them, so they are left out.


@dataclasses.dataclass(eq=False)
class Job:
    tier: str
    name: str
    # ${NAME} in a word is a variable that a step of tools/setup.sh has exported.
    command: Sequence
    level: Level = Level.FIRST
    needs: Sequence["Job"] = ()
    load: Load = Load.WAITS
    step: Step | None = None
    # For a program that is one test. Otherwise `tests` has the claims.
    guards: Sequence[str] = ()
    tests: Sequence[Test] = ()
    # Two jobs that hold the same name never run at once.
    holds: Sequence[str] = ()
    environment: dict[str, str] = dataclasses.field(default_factory=dict)
    seconds_max: float = float(os.environ.get("GROUP_SECONDS_MAX", "900"))
    # Long jobs start first, so that none runs by itself at the end.
    is_long: bool = False
    # Whether to print the tables in its log: the lines that are set in by five spaces.
    shows: bool = False
    # The shorter form of this job, which does not run beside it.
    replaces: "Job | None" = None
    # For programs that only a build tree can name: gives the jobs that run in this one's place.
    parts: Callable[[], list["Job"]] | None = None
    # The group of tools/setup.sh that a step installs.
    group: str = ""
    # It keeps what it has done when the clock ends it, as a build does.
    resumes: bool = False

    def __post_init__(self):
        assert not self.guards or self.level <= Level.FIRST, f"CI would skip the guard {self.title}"
        if not self.tests and not self.step:
            self.tests = [Test(self.title, tuple(self.guards))]

    @property
    def title(self):
        return f"{self.tier}/{self.name}"

    @property
    def log(self):
        return LOGS / self.tier / f"{self.name}.log"


def with_needs(jobs):
    """These jobs and all that they need, each behind its needs, with the level that needs it."""
    levels = {}

    def add(job, level):
        if job not in levels or level < levels[job]:
            for needed in job.needs:
                add(needed, level)
            levels[job] = level

    for job in jobs:
        add(job, job.level)
    return levels
