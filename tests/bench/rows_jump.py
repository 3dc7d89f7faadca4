"""An idle node is saturated all at once: how soon its event loops use a second core.

The load is ListOffsets for all partitions of a topic, pipelined on many connections. It needs
every loop and no disk, and the client only copies bytes that were made in advance.
"""

import collections
import contextlib
import os
import select
import time

from tests.bench import machine, wire
from tests.bench.feature_row import FeatureRow, Load, Target

TOPIC = Load("jump", partitions=96)
# A connection has one request served at a time, so with few the loops would wait for each other.
CONNECTIONS = 128
REQUESTS_A_WRITE = 8
IDLE_SECONDS, LOAD_SECONDS = 5, 1
SAMPLE_SECONDS = 0.004
# The kernel brings the time of a running thread up to date only at a tick, every 1 to 10 ms.
WINDOW_SECONDS = 0.02
AT_WORK_CORES, BOTH_CORES = 0.4, 1.5
SECOND_THREAD = "until a second thread of loops is at work, ms"
BOTH = f"until threads of loops take {BOTH_CORES} cores, ms"
CORES, RATE = "cores that threads of loops take", "requests/s"

# Seconds since the jump, and a Counter of the seconds that each thread has run.
Sample = collections.namedtuple("Sample", "at ran")


def runs_loops(thread):
    with contextlib.suppress(OSError):  # It has ended.
        return (thread.name == thread.parent.parent.name or
                (thread / "comm").read_bytes().startswith(b"io-loop-"))
    return False


class Sampler(contextlib.ExitStack):
    """Samples each thread that starts later too: at first it has the name of its creator."""

    def __init__(self, pid):
        super().__init__()
        self.pid, self.files, self.samples = pid, {}, []
        self.seen = {thread.name for thread in machine.threads_of(pid) if not runs_loops(thread)}

    def sample(self, began):
        ran = collections.Counter()
        for thread in set(os.listdir(f"/proc/{self.pid}/task")) - self.seen:
            self.seen.add(thread)
            with contextlib.suppress(OSError):  # It has ended.
                self.files[thread] = os.open(f"/proc/{self.pid}/task/{thread}/schedstat",
                                             os.O_RDONLY)
                self.callback(os.close, self.files[thread])
        for thread, file in self.files.items():
            with contextlib.suppress(OSError):
                ran[thread] = int(os.pread(file, 64, 0).split()[0]) / 1e9
        self.samples.append(Sample(time.monotonic() - began, ran))

    def of_loops(self):
        loops = [thread.name for thread in machine.threads_of(self.pid) if runs_loops(thread)]
        return [Sample(at, collections.Counter({thread: ran[thread] for thread in loops}))
                for at, ran in self.samples]


def cores_between(first, last, seconds_min=0):
    """What each thread took of a core, the busiest first."""
    seconds = max(seconds_min, last.at - first.at)
    return sorted((ran / seconds for ran in (last.ran - first.ran).values()), reverse=True)


def has_second_thread(cores):
    """The others count together: many threads on two cores get little each."""
    return sum(cores[1:]) >= AT_WORK_CORES


def seconds_until(samples, holds):
    """The end of the first window for whose cores_between() that holds, or else the load's end."""
    for last in samples:
        first = next((each for each in reversed(samples) if each.at <= last.at - WINDOW_SECONDS),
                     samples[0])
        if holds(cores_between(first, last, WINDOW_SECONDS)):
            return last.at
    return samples[-1].at


def flood(connections, request, sampler):
    """The bytes of all responses."""
    requests, room = memoryview(request * REQUESTS_A_WRITE), bytearray(1 << 20)
    sent, received = dict.fromkeys(connections, 0), 0
    began = time.monotonic()
    sampler.sample(began)
    while sampler.samples[-1].at < LOAD_SECONDS:
        readable, writable, _ = select.select(connections, connections, [], 0)
        for connection in writable:
            sent[connection] += connection.send(requests[sent[connection] % len(requests):])
        for connection in readable:
            if not (size := connection.recv_into(room)):
                raise ConnectionError("the node has closed a connection")
            received += size
        # To wake for each response would take the core that the loops are to find.
        time.sleep(SAMPLE_SECONDS)
        sampler.sample(began)
    return received


def jump(bench, row, topic):
    request = wire.end_offsets_request(topic, range(TOPIC.partitions))
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(wire.connect(bench.broker.port)) for _ in range(CONNECTIONS)]
        for client in clients:
            response_bytes = len(client.exchange(request)) + 8
            client.socket.setblocking(False)
        time.sleep(bench.chosen.seconds or IDLE_SECONDS)
        sampler = stack.enter_context(Sampler(bench.broker.pid))
        own = time.process_time()
        received = flood([client.socket for client in clients], request, sampler)
        own = time.process_time() - own
        samples = sampler.of_loops()
    bench.add(row, SECOND_THREAD, seconds_until(samples, has_second_thread) * 1000)
    bench.add(row, BOTH, seconds_until(samples, lambda cores: sum(cores) >= BOTH_CORES) * 1000)
    bench.add(row, CORES, sum(cores_between(samples[0], samples[-1])))
    bench.add(row, RATE, received / response_bytes / samples[-1].at)
    bench.add(row, "client and sampling, % of a core", own / samples[-1].at * 100)


def measure(bench, row):
    topic = bench.create_topic(TOPIC)
    while True:
        yield
        try:
            jump(bench, row, topic)
        except (OSError, wire.WireError) as error:
            raise bench.broker.error(f"the load has failed: {error}") from None


ROWS = [
    FeatureRow("jump", "from idle to saturation", measure, moldau_alone=True,
               targets=(Target(SECOND_THREAD, at_most=100, by_kafka=False),)),
]
