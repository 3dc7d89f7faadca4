"""Warms Apache Kafka with a row's load until Java's compilers have nothing more to gain."""

import collections
import contextlib
import time

from tests.bench import machine

SECONDS_MAX = 300
STEP_SECONDS = 10
# CPU a record has stopped falling when so many steps in a row were not so much below the best.
STEPS_WITHOUT_GAIN, GAIN = 3, 0.02
# Of the processes' CPU. A compiler that takes more is still at work, whatever the noise suggests.
COMPILING_MAX = 0.05


def has_settled(costs, compiling):
    earlier, last = costs[:-STEPS_WITHOUT_GAIN], costs[-STEPS_WITHOUT_GAIN:]
    return bool(earlier) and min(last) > min(earlier) * (1 - GAIN) and compiling < COMPILING_MAX


def compiler_seconds(pids):
    """By thread: Java ends idle compilers, and a sum would fall by all that these have used."""
    seconds = collections.Counter()
    for thread in (each for pid in pids for each in machine.threads_of(pid)):
        with contextlib.suppress(OSError):  # It has ended meanwhile.
            text = (thread / "stat").read_text("utf-8", errors="replace")
            if "CompilerThre" in text:
                seconds[thread] = sum(map(int, machine.process_fields(text)[11:13])) / machine.TICKS
    return seconds


def warm(step, pids, seconds_max, say):
    """`step(seconds)` runs the load, and gives the processes' CPU seconds and the records. The
    result is the time that it took."""
    began, costs = time.monotonic(), []
    while time.monotonic() - began < seconds_max:
        compiled = compiler_seconds(pids)
        cpu, records = step(min(STEP_SECONDS, seconds_max))
        compiling = (compiler_seconds(pids) - compiled).total() / max(cpu, 0.01)
        costs.append(cpu / records)
        say(f"    warming: {costs[-1] * 1e6:.3g} us a record, {compiling:.0%} of it compiling")
        if has_settled(costs, compiling):
            break
    return time.monotonic() - began
