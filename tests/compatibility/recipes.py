#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Runs the last release's recipes on this build, but not those that have just run unchanged.

usage: tests/compatibility/recipes.py LOG_FOLDER LOG_FOLDER_OF_TESTS_MANUAL
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys

from tests.compatibility.release import STEPS, VERSION, steps, unpack
from tests.lib.harness import MOLDAU, ROOT
from tests.manual import pages

# Appended to the release's hosts.py, so that exit codes and effects count, and sentences do not.
NO_WORDING = """

def wait_for_line(job, probe):
    import time
    end = time.monotonic() + 30
    eventually(lambda: job.process.poll() is not None or bool(probe()) or time.monotonic() > end)
    expect(job.process.poll() is None, f"has ended: {job.describe()}")


Job.wait_until = wait_for_line
Site.expect_shown = lambda site, block, printed: None
Host.expect_refusal = lambda host, words, **more: host.launch(**more).node.expect_status(1)
"""

# Appended too, with the rows of steps_to_follow().
FOLLOWS_STEPS = """

run_alone = Host.run


def run_with_steps(host, source, status=0, **variables):
    output = run_alone(host, source, status, **variables)
    for before, step in {rows!r}:
        if found := re.search(rf"moldau {{before}} (\\d+) --execute", host.site.text_of(source)):
            run_alone(host, step.replace(" ID ", f" {{found[1]}} "))
    return output


Host.run = run_with_steps
"""


def steps_to_follow():
    """Of each step that says what to run first after a command on a broker: both commands."""
    return [(before, first[1]) for named, text in steps() for before in sorted(named)
            if (first := re.match(r" First run `(moldau [^`]* ID [^`]*)`", text))]


def blocks_in(docs):
    return [block for path in sorted(docs.glob("*/*.md"))
            for block in pages.read_blocks(str(path.relative_to(docs)), docs)
            if not block.is_output]


def must_run(used_file, today, changed):
    """Whether today's recipe of this name has not run, or has run a section that has changed.
    Where a heading is gone, each recipe of its page runs."""
    if not used_file.exists():
        return True
    used = set(used_file.read_text().split())
    ran = {(block.page, block.heading) for block in today if block.places() & used}
    headings = {(block.page, block.heading) for block in today}
    return any(page == block.page and (heading == block.heading or block[:2] not in headings)
               for block in changed for page, heading in ran)


def is_excused(log, today, changed):
    """A step's condition quotes the last block that ran, in words that its page has dropped."""
    places = re.findall(r"^\d+: docs/(\S+):(\d+) on ", log.read_text(), re.M)
    return any(code in block.text and not any(code in new.text for new in today if new.page == page)
               for page, line in places[-1:] for block in changed
               if block.page == page and 0 <= int(line) - block.line < len(block.lines())
               for named, _ in steps() for code in named)


def main(logs, manual_logs):
    tree = logs / "release"
    shutil.rmtree(tree, ignore_errors=True)
    unpack(tree, "docs", "examples", "packaging", "tests", "tools")
    today = blocks_in(ROOT / "docs")
    kept = {(block.page, block.text) for block in today}
    changed = [block for block in blocks_in(tree / "docs") if (block.page, block.text) not in kept]
    source = "".join(path.read_text() for path in sorted(tree.glob("tests/manual/recipes_*.py")))
    every = re.findall(r"^def recipe_(\w+)", source, re.M)
    names = [name for name in every if must_run(manual_logs / name / "used", today, changed)]
    print(f"     {len(every) - len(names)} of {len(every)} recipes of {VERSION} have run unchanged")
    if not names:
        return 0
    with open(tree / "tests/manual/hosts.py", "a") as hosts:
        hosts.write(NO_WORDING + FOLLOWS_STEPS.format(rows=steps_to_follow()))
    done = subprocess.run([tree / "tests/manual/run.py", logs, *names], cwd=tree, text=True,
                          env=os.environ | {"MOLDAU": os.path.realpath(MOLDAU), "PYTHONPATH": tree},
                          stdout=subprocess.PIPE, check=False)
    print(done.stdout, end="")
    if not (failed := re.findall(r"^FAIL  (\w+): logs in", done.stdout, re.M)):
        return done.returncode
    left = [name for name in failed if not is_excused(logs / name / "commands.log", today, changed)]
    print(f"No step of {STEPS} excuses {left}" if left else f"{STEPS} excuses {failed}")
    print(f"{len(names) - len(failed)} passed, {len(left)} failed, "
          f"{len(failed) - len(left)} skipped")
    return 1 if left else 0


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sys.exit(main(*(pathlib.Path(each).resolve() for each in sys.argv[1:])))
