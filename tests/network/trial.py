"""One fault on a new cluster. run.py starts this program as process 1 of new namespaces, with its
options as JSON. It writes result.json into the trial's folder."""

import collections
import contextlib
import faulthandler
import json
import os
import pathlib
import sys
import time
import traceback
import types

from tests.lib.harness import Failure, expect
from tests.network.checker import longest_stop
from tests.network.faults import FAULTS, bystander
from tests.network.workload import Committer, Transactor, Workload, Writer

# Longer than a session, so that the cluster has to deal with the fault.
HOLD_SECONDS_MIN = 5
# How much longer a fault lasts for transactions and commits, when plain writes have resumed.
GRACE_SECONDS = 10
# A fault's effect can come after its end.
AFTERMATH_SECONDS = 2


class Trial:
    def __init__(self, options):
        self.options, self.fault = options, FAULTS[options.fault]
        self.folder = pathlib.Path(options.folder)
        self.cluster = self.workload = self.ended = None
        self.figures, self.failures, self.notes = {}, [], []
        self.before_check = lambda: None
        self.holds = []

    def log(self, text):
        print(f"{time.strftime('%T', time.gmtime())} {time.time():.3f} {text}")

    @contextlib.contextmanager
    def noting_failure(self):
        """The trial fails and goes on, so that a cluster that hung is still checked for a loss."""
        try:
            yield
        except Exception as error:
            traceback.print_exc()
            faulthandler.dump_traceback()
            self.failures.append((str(error) or repr(error)).splitlines()[0])

    def hold(self):
        """Lets the fault last until every partition takes writes again."""
        time.sleep(HOLD_SECONDS_MIN)
        with self.noting_failure():
            self.workload.wait_for_progress("writes resume during the fault", Writer,
                                            self.options.limit)
            with contextlib.suppress(Failure):
                self.workload.wait_for_progress("all clients resume", seconds=GRACE_SECONDS)
        self.holds.append(time.monotonic())

    def end_fault(self):
        """The time until the cluster is whole counts from the first call."""
        if self.ended is None:
            self.log("the fault ends")
            self.ended = time.monotonic()

    def run(self):
        settings = self.fault.settings | dict(each.split("=", 1) for each in self.options.set)
        self.cluster = cluster = self.fault.deployment(
            self.folder, settings, self.fault.disk, self.fault.has_sidecars, self.options.kafka)
        self.workload = Workload(cluster, pathlib.Path(self.options.flights))
        self.workload.wait_for_progress("the clients begin")
        cluster.wait_until_whole()
        controller = cluster.active_controller()
        victim = controller if self.options.role == "controller" else bystander(cluster, controller)
        cluster.prepare(victim)
        fencings = cluster.fencings()
        self.log(f"the fault begins: victim {victim.id}, active controller {controller.id}")
        started = time.monotonic()
        try:
            self.fault.inject(self, cluster, victim)
            self.end_fault()
            self.recover()
        finally:
            self.measure_stops(started)
        self.figures["fenced"] = str(cluster.fencings() - fencings)
        (self.folder / "metadata.txt").write_text(cluster.others(victim)[0].metadata_log())
        self.workload.stop()
        self.before_check()
        self.check()

    def recover(self):
        self.figures["whole"] = "never"
        self.cluster.wait_until_whole()
        self.figures["whole"] = f"{time.monotonic() - self.ended:.1f}"
        self.log("the cluster is whole")
        time.sleep(AFTERMATH_SECONDS)
        self.workload.wait_for_progress("all clients resume after the fault")
        self.cluster.wait_until_whole()

    def measure_stops(self, started):
        for title, kind in ("writes", Writer), ("transactions", Transactor), ("commits", Committer):
            cells = []
            for route in self.cluster.routes:
                lanes = [lane for each in self.workload.clients[kind, route] for lane in each.lanes]
                begin, end = longest_stop(lanes, started, time.monotonic())
                outlasted = any(begin + GRACE_SECONDS < held < end for held in self.holds)
                cells.append(f"{end - begin:.1f}{'+' if outlasted else ''}")
            self.figures[title] = " / ".join(cells)
        errors = collections.Counter(error for each in self.workload.of(Transactor)
                                     for error in each.errors)
        self.notes += [f"transactions given up: {count}, {why}" for why, count in errors.items()]

    def check(self):
        found = self.workload.violations()
        self.figures["records"] = str(sum(len(each.acknowledged)
                                          for each in self.workload.of(Writer)))
        for words in self.fault.violations:
            expect(any(words in each for each in found), f"the checker did not report '{words}'")
        if self.fault.violations:
            self.notes.append(f"the checker reports, as it must: {found[0]}")
            return
        self.failures += found
        for topic in [*self.workload.topics, "__consumer_offsets", "__transaction_state"]:
            self.cluster.wait_for_equal_replicas(topic)


def main():
    trial = Trial(types.SimpleNamespace(**json.loads(sys.argv[1])))
    with trial.noting_failure():
        trial.run()
    (trial.folder / "result.json").write_text(json.dumps(
        {"figures": trial.figures, "failures": trial.failures, "notes": trial.notes}))
    # Exit handlers could wait for a hung client or disk. The kernel kills the other processes.
    os._exit(0)


if __name__ == "__main__":
    main()
