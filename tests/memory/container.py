"""Real nodes and edges that run as if in a container of 256 MB.

A process learns its limit from moldau.memory.limit.bytes, which needs no privileges and has the
effect of a cgroup's limit. A thread reads its anonymous memory and kills it beyond the limit, as
the kernel would. MEMORY_CAP_MB=2000 lets it go on, to show how far it gets.

    with contained(folder) as cluster:
        ...  # cluster[1] is the node; leaving the block fails if it passed the limit
"""

import contextlib
import os
import pathlib
import resource
import threading

from tests.lib.harness import Cluster, expect

LIMIT_MB = 256
LIMIT = {"moldau.memory.limit.bytes": LIMIT_MB << 20}
LOOK_SECONDS = 0.01

DESCRIPTORS = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 65536)
resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS, DESCRIPTORS))


def anonymous_mb(process):
    """0 once it has ended."""
    with contextlib.suppress(OSError):
        for line in pathlib.Path(f"/proc/{process.pid}/status").read_text().splitlines():
            if line.startswith("RssAnon:"):
                return int(line.split()[1]) >> 10
    return 0


class Watch:
    """`with Watch(name, server):` for anything with a `process`, also across its restarts."""

    def __init__(self, name, server):
        self.name, self.server, self.peak_mb = name, server, 0
        self.cap_mb = int(os.environ.get("MEMORY_CAP_MB", LIMIT_MB))
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.look, daemon=True)

    def look(self):
        while not self.done.wait(LOOK_SECONDS):
            if process := self.server.process:
                now = anonymous_mb(process)
                self.peak_mb = max(self.peak_mb, now)
                if now > self.cap_mb:
                    process.kill()

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        self.thread.join()
        print(f"      {self.name}: {self.peak_mb} MB at most", flush=True)
        expect(self.peak_mb <= LIMIT_MB, f"{self.name} took {self.peak_mb} MB of {LIMIT_MB}")


@contextlib.contextmanager
def contained(folder, settings=None, roles=1, prepare=None):
    """A running Cluster whose nodes have two cores and the limit each. prepare(cluster) may change
    the settings of single nodes before they are formatted."""
    settings = {**LIMIT, "moldau.cores": 2, "moldau.journal.bytes": 16 << 20,
                "socket.listen.backlog.size": 4096, **(settings or {})}
    with Cluster(folder, roles, settings, start=False) as cluster, contextlib.ExitStack() as stack:
        if prepare:
            prepare(cluster)
        for node in cluster:
            stack.enter_context(Watch(f"node {node.id}", node))
        cluster.format()
        cluster.start()
        yield cluster
