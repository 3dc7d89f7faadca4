"""--repeat: the same jobs many times beside busy processes, so that a rare failure shows."""

import contextlib
import dataclasses
import os
import pathlib
import subprocess
import sys

from tests.runner.jobs import LOGS, Load


def copy_of(job, number):
    """With a folder of its own, so that a failure keeps its logs."""
    folder, own = LOGS / job.tier, f"round-{number}"
    command = [folder / own / word.relative_to(folder)
               if isinstance(word, pathlib.Path) and word.is_relative_to(folder) else word
               for word in job.command]
    return dataclasses.replace(
        job, name=f"{own}/{job.name}", command=command,
        parts=job.parts and (lambda: [copy_of(part, number) for part in job.parts()]))


def later_rounds(jobs, rounds):
    """Not of a job that only computes, or that reads what another test has left."""
    return [copy_of(job, number) for number in range(2, rounds + 1) for job in jobs
            if job.load is not Load.IDLE and all(needed.step for needed in job.needs)]


@contextlib.contextmanager
def busy_processes(count):
    """They also end when this process is killed. In sessions of their own they compete with the
    nodes too, where the kernel shares the cores by session."""
    script = f"import os\nwhile os.getppid() == {os.getpid()}: sum(range(100000))"
    started = [subprocess.Popen([sys.executable, "-c", script], start_new_session=True)
               for _ in range(count)]
    try:
        yield
    finally:
        for process in started:
            process.kill()
            process.wait()
