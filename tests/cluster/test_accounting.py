"""The accounting of verifiable.py finds each kind of wrong log."""

from tests.cluster.verifiable import account
from tests.lib.harness import Failure, expect

SOUND = [(0, 0, 0), (1, 0, 1), (0, 1, 2), (0, 2, 3)]
WRONG = {
    "lost": (SOUND, SOUND[:-1]),
    "overwritten": (SOUND, [*SOUND[:-1], (0, 2, 4)]),
    "changed after it was read": (SOUND, [*SOUND, (0, 2, 4)]),
    "written twice": (SOUND, [*SOUND, (1, 1, 3)]),
    "reordered": ([(0, 0, 1), (0, 1, 0)], [(0, 0, 1), (0, 1, 0)]),
    "behind a gap": (SOUND, [*SOUND, (0, 4, 9)]),
}


def test_wrong_logs_are_found(_folder):
    account(SOUND, SOUND + SOUND[2:] + [(1, 1, 4)])
    passed = []
    for name, (acknowledged, consumed) in WRONG.items():
        try:
            account(acknowledged, consumed)
            passed.append(name)
        except Failure:
            pass
    expect(not passed, f"not found: {passed}")
