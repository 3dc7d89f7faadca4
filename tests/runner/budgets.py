"""The CPU time of each test group beside its budget, both in percent of one release build.

Most runs take that build from the compiler's cache. So each run compiles a fixed text, the
yardstick, whose time says what the build would cost on this machine.
"""

import collections
import pathlib

from tests.runner.jobs import Job, Level, Load, Step
from tests.runner.steps import tool

FILE = pathlib.Path(__file__).with_name("budgets.txt")
COLUMN_OF = {Level.QUICK: 0, Level.SHORT: 0, Level.FIRST: 1, Level.SECOND: 2}
WARNS_ABOVE = 1.1
YARDSTICKS_A_BUILD = 270
YARDSTICK = Job(
    "build", "yardstick",
    ["bash", "-c", '"$(command -v clang++-19 || echo "${CXX:-clang++}")" -std=c++23 -O2 -x c++ '
     '-c -o /dev/null - <<<"$0"',
     '#include <regex>\nbool f(const char* s) { return std::regex_match(s, std::regex(s)); }'],
    Level.QUICK, [tool("build")], Load.BUSY, Step.PROBES)


def read():
    """The budget of each group and column."""
    rows = [line.split() for line in FILE.read_text().splitlines() if not line.startswith("#")]
    return {(tier, column): float(cell) for tier, *cells in rows
            for column, cell in enumerate(cells) if cell != "-"}


def lines(ended):
    if YARDSTICK not in ended or not ended[YARDSTICK].is_usable:
        return
    build_seconds = ended[YARDSTICK].cpu_seconds * YARDSTICKS_A_BUILD
    spent = collections.defaultdict(collections.Counter)
    for job, result in ended.items():
        # What steps and the linter cost depends on the caches.
        if not job.step and not job.resumes and result.seconds and job.level in COLUMN_OF:
            spent[job.tier][COLUMN_OF[job.level]] += 100 * result.cpu_seconds / build_seconds
    budgets = read()
    yield (f"\nCost/budget in percent of a release build ({build_seconds / 60:.0f} CPU minutes "
           f"here); the budgets are in tests/runner/{FILE.name}")
    yield f"{'':14}{'./test':>12}{'first pass':>12}{'second pass':>12}"
    for tier, costs in sorted(spent.items()):
        cells = [f"{costs[column]:.1f}/{budgets.get((tier, column), '-')}" if column in costs
                 else "" for column in range(3)]
        is_over = any(cost > WARNS_ABOVE * budgets.get((tier, column), cost)
                      for column, cost in costs.items())
        warning = "  WARNING: over budget; make a test of this group cheaper" if is_over else ""
        yield f"{tier:14}{''.join(f'{cell:>12}' for cell in cells)}{warning}".rstrip()
