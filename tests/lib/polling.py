"""Waits for what a process under test does in its own time."""

import time

PAUSE_SECONDS = 0.05


def wait_for(what, probe, seconds=120, error=RuntimeError):
    """The first true value of probe(). Raises `error` when there is none in time. `what` is a text
    for that error, or a function that makes the text then."""
    deadline = time.monotonic() + seconds
    while not (found := probe()):
        if time.monotonic() >= deadline:
            raise error(f"not within {seconds:g} s: {what() if callable(what) else what}")
        time.sleep(PAUSE_SECONDS)
    return found
