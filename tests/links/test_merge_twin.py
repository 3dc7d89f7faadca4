"""The random search of merge_twin.py. MERGE_SEEDS=FIRST-LAST chooses the seeds of the long one."""

import os

from tests.lib.harness import guards, thorough
from tests.links.merge_twin import search


@guards("links")
def test_merges_outlive_random_outages(folder):
    search(folder, 4)


@guards("links")
def test_merges_outlive_other_random_outages(folder):
    search(folder, 7)


@thorough
def test_merges_under_many_seeds(folder):
    first, last = map(int, os.environ.get("MERGE_SEEDS", "10-19").split("-"))
    for seed in range(first, last + 1):
        print(f"seed {seed}:", end=" ", flush=True)
        print(search(folder / str(seed), seed), flush=True)
