"""The checker finds each kind of wrong history. It needs no cluster."""

from tests.lib.harness import Failure, expect
from tests.network.checker import (
    ABORTED, COMMITTED, UNKNOWN, check_offsets, check_reads, check_transactions, check_writes,
    longest_stop,
)


def expect_finding(words, check, *history):
    try:
        check(*history)
    except Failure as failure:
        expect(words in str(failure), f"'{words}' is not in '{failure}'")
    else:
        raise Failure(f"{check.__name__} accepts {history}")


def log_of(*numbers):
    return [(partition, offset, number) for partition in range(3)
            for offset, number in enumerate(numbers)]


def test_writes(_folder):
    log = [(0, 0, 1), (0, 1, 2)]
    check_writes([(0, None, 1), (0, 1, 2)], log)
    expect_finding("was acknowledged", check_writes, log, log[:1])
    expect_finding("was acknowledged", check_writes, [(0, None, 3)], log)
    expect_finding("twice", check_writes, log, [*log, (0, 2, 2)])
    expect_finding("follows", check_writes, log, [*log, (0, 2, 0)])


def test_transactions(_folder):
    outcomes = {1: COMMITTED, 2: ABORTED, 3: UNKNOWN, 4: COMMITTED}
    check_transactions(outcomes, log_of(1, 4), 4)
    check_transactions(outcomes, log_of(1, 3, 4), 4)
    for words, log, offset in [("aborted", log_of(1, 2, 4), 4), ("is lost", log_of(4), 4),
                               ("[0, 1]", log_of(1, 4)[:-1], 4), ("[0, 0,", log_of(1, 1, 4), 4),
                               ("follows", log_of(4, 1), 4), ("offset 2", log_of(1, 4), 2)]:
        expect_finding(words, check_transactions, outcomes, log, offset)


def test_reads(_folder):
    check_reads(log_of(1) + log_of(1, 2), log_of(1, 2))
    expect_finding("not in the log", check_reads, log_of(1, 2), log_of(1))
    expect_finding("skipped", check_reads, log_of(1), log_of(1, 2))


def test_offsets(_folder):
    check_offsets([(1, 1), (3, 2)], {2})
    expect_finding("then 1 was", check_offsets, [(3, 1)], {2})
    expect_finding("then -1001 was", check_offsets, [(3, -1001)], {2})


def test_longest_stop(_folder):
    expect(longest_stop([[0, 11, 13, 15], [11, 15]], 10, 16) == (11, 15), "the worst lane counts")
    expect(longest_stop([[11, 30]], 10, 20) == (11, 20), "a stop that lasts counts to the end")
