"""There and back changes nothing: the main cluster equals a twin that has never switched.

TWIN_SEEDS="7 12" chooses the seeds of the first test.
"""

import os

from tests.lib.harness import Failure, expect, guards, thorough
from tests.links.twin_operator import Operator

# They trim before the way back, ask the passive cluster for a new topic, delete a diverged topic
# and another one only at the writer, and give the standby other defaults.
SEEDS = (1, 3, 4, 17)
FINDINGS_SHOWN_MAX = 40


def passes(folder, seed):
    with Operator(folder / f"seed-{seed}", seed) as operator:
        twins = operator.twins
        try:
            operator.run()
        except Failure as failure:
            twins.findings.insert(0, f"at step {len(twins.steps)}: {failure}")
    if twins.findings:
        steps = (f"{number:4} {step}" for number, step in enumerate(twins.steps, 1))
        print(f"seed {seed}:", *steps, *twins.findings[:FINDINGS_SHOWN_MAX], sep="\n", flush=True)
    return not twins.findings


def run_seeds(folder, seeds):
    failed = [seed for seed in seeds if not passes(folder, seed)]
    expect(not failed, f"the seeds {failed} have found a difference")


@guards("links", "access")
def test_there_and_back_changes_nothing(folder):
    run_seeds(folder, list(map(int, os.environ.get("TWIN_SEEDS", "").split())) or SEEDS)


@thorough
def test_more_seeds(folder):
    run_seeds(folder, [seed for seed in range(1, 21) if seed not in SEEDS])
