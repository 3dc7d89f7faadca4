"""Ten thousand connections that mean no good, and one client beside them that does.

The node has to keep its memory, its descriptors and its log within bounds, to go on serving the
good client, and to be as before when the others have left. The good client's p99 is judged beside
that of another, which has a node of its own on the same machine at the same time: so what else the
machine does counts for both. One slow sync of the disk is enough to move the p99 of three seconds,
so a bad one is measured again.
"""

import contextlib
import json
import math
import random
import re
import resource
import shutil
import socket
import struct
import subprocess
import threading
import time

from tests.lib.node import MOLDAU, Node

CONNECTIONS = 10_000
# Half of what the budgets of requests and answers allow on so many cores.
MEMORY_MB_MAX = 450
CORES = 2
# Beside these budgets, while connections only wait; a third have begun a request: 8 KiB each.
# Answers that nobody reads take more than their budget counts.
CONNECTION_KB_MAX = 8  # what a connection is charged in a container
WAITING = ("silent ones", "half frames")
# When the node is quiet the allocator keeps up to 16 MB of free pages, and its caches.
MEMORY_MB_KEPT = 40
LOG_LINES_MAX = 200
LOG_BYTES_MAX = 40_000
DESCRIPTORS_BESIDE = 200  # files of the node, and its own connections
SETTLE_SECONDS_MAX = 30
# The good client's p99: at most so many times that of the other one, or so many milliseconds.
SLOWER_MAX = 3
P99_MS_ALLOWED = 50
TRIES_MAX = 4
# So that no SYN is dropped, which costs its sender a second.
OVERRIDES = ["queued.max.request.bytes=134217728", "socket.listen.backlog.size=4096",
             f"moldau.cores={CORES}"]

FETCH, API_VERSIONS = 1, 18
LARGE_TOPIC = "large"
LARGE_MB = 100


def frame(key, version, body=b""):
    header = struct.pack(">hhih", key, version, 7, -1)
    return struct.pack(">i", len(header) + len(body)) + header + body


def fetch_all():
    """A fetch (version 4) of as much of the large topic as one may ask for."""
    topic = LARGE_TOPIC.encode()
    return frame(FETCH, 4, struct.pack(">iiiib", -1, 500, 1, 0x7FFFFFFF, 0)
                 + struct.pack(">ih", 1, len(topic)) + topic
                 + struct.pack(">iiqi", 1, 0, 0, 0x7FFFFFFF))


class Attack:
    """Sockets of one process; what the node closes is let go."""

    def __init__(self, port):
        self.port = port
        self.open = []
        self.refused = 0
        self.chance = random.Random(7)
        self.slow = None
        self.over = threading.Event()

    def connect(self, first=b""):
        try:
            peer = socket.create_connection(("127.0.0.1", self.port), 10)
            peer.setblocking(False)
            self.open.append(peer)
            if first:
                peer.send(first)
            return peer
        except OSError:
            self.refused += 1
            return None

    def say_nothing(self, count):
        for _ in range(count):
            self.connect()

    def send_half_frames(self, count, size):
        """Each claims a megabyte and stops."""
        half = struct.pack(">i", 1 << 20) + bytes(size)
        for _ in range(count):
            self.connect(half)

    def send_huge_lengths(self, count):
        for i in range(count):
            self.connect(struct.pack(">i", (0x7FFFFFFF, -1, -0x80000000, 104857601)[i % 4]))

    def send_garbage(self, count):
        """Random bytes, and frames with a good size around them."""
        for i in range(count):
            noise = self.chance.randbytes(self.chance.randrange(1, 2000))
            self.connect(noise if i % 2 else struct.pack(">i", len(noise)) + noise)

    def never_read(self, count):
        """Ask for much, again and again, and take nothing."""
        for _ in range(count):
            self.connect(fetch_all() * 4)

    def write_slowly(self, count):
        """Good requests, a byte at a time, until all leave."""
        writers = [writer for writer in (self.connect() for _ in range(count)) if writer]
        self.slow = threading.Thread(target=self.keep_writing, args=(writers,), daemon=True)
        self.slow.start()

    def keep_writing(self, writers):
        request = frame(API_VERSIONS, 0)
        at = 0
        while not self.over.wait(0.2):
            for writer in writers:
                with contextlib.suppress(OSError):
                    writer.send(request[at % len(request):][:1])
            at += 1

    def leave(self):
        self.over.set()
        self.slow.join()
        for peer in self.open:
            peer.close()
        self.open.clear()


def p99s(nodes):
    """Of one `moldau bench latency` for each node, all at the same time, in ms: it produces
    at a steady rate, and reads at once. Without an end for a client that is not served."""
    clients = [subprocess.Popen([MOLDAU, "bench", "latency", "-b", node.bootstrap, "--rate", "500",
                                 "--seconds", "3", "--warmup", "0.5", "--json"],
                                stdout=subprocess.PIPE, text=True) for node in nodes]
    told = [client.communicate()[0] for client in clients]
    return [json.loads(text)["latency_ms"]["p99"] if client.returncode == 0 else math.inf
            for client, text in zip(clients, told)]


def judge_good_client(node, calm, checks, when):
    """The calm node is the one that nobody abuses."""
    tries = []
    while len(tries) < TRIES_MAX:
        here, there = p99s([node, calm])
        tries.append(f"{here:.0f} ({there:.0f}) ms")
        good = here <= max(SLOWER_MAX * there, P99_MS_ALLOWED) and there != math.inf
        if good:
            break
    checks.check(f"a good client {when} waits as one of a calm node: p99 {', '.join(tries)}", good)


def memory_beside_budgets_mb(node):
    """What the node occupies, without requests, answers and recent batches: these have limits."""
    _, text = node.get("/metrics")
    held = re.findall(r'^moldau_memory_bytes\{.*owner="(?:requests|answers|tail_cache)"\} (\S+)$',
                      text, re.MULTILINE)
    return node.resident_mb() - sum(map(float, held)) / (1 << 20)


def log_size(node):
    text = node.log.read_bytes()
    return text.count(b"\n"), len(text)


def attack(node, calm, checks, connections):
    """One after the other; the connections of each stay if the node lets them."""
    attacker = Attack(int(node.bootstrap.rsplit(":", 1)[1]))
    part = connections // 10
    memory_mb = memory_beside_budgets_mb(node)
    for name, phase in {
            "those who send huge lengths": lambda: attacker.send_huge_lengths(part),
            "those who send garbage": lambda: attacker.send_garbage(part),
            "silent ones": lambda: attacker.say_nothing(6 * part),
            "half frames": lambda: attacker.send_half_frames(2 * part, 200),
            "larger halves": lambda: attacker.send_half_frames(part, 100_000),
            "those who never read": lambda: attacker.never_read(part // 10),
            "slow writers": lambda: attacker.write_slowly(part - part // 10)}.items():
        started = time.monotonic()
        phase()
        node.check_alive()
        print(f"     {name}: came in {time.monotonic() - started:.1f} s", flush=True)
        judge_good_client(node, calm, checks, f"beside {name}")
        resident_mb, descriptors = node.resident_mb(), node.descriptors()
        kb = (memory_beside_budgets_mb(node) - memory_mb) * 1024 / connections
        checks.check(f"the node has {resident_mb:.0f} MB", resident_mb < MEMORY_MB_MAX)
        if name in WAITING:
            checks.check(f"beside requests and answers {kb:.1f} KB a connection",
                         kb < CONNECTION_KB_MAX)
        checks.check(f"and {descriptors} descriptors",
                     descriptors < connections + DESCRIPTORS_BESIDE)
    return attacker


def settles(look, most):
    until = time.monotonic() + SETTLE_SECONDS_MAX
    while look() > most and time.monotonic() < until:
        time.sleep(0.1)
    return look() <= most


def run_abuse(node, checks):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    connections = min(CONNECTIONS, hard // 2)  # the node gives them three quarters of as many
    node.start()
    calm = Node(node.data.parent / "calm", "calm")
    calm.start()
    fill = subprocess.run([MOLDAU, "bench", "produce", "-b", node.bootstrap, "-t", LARGE_TOPIC,
                           "--records", str(LARGE_MB * 1024), "--size", "1024", "--keep"],
                          capture_output=True, text=True, check=False)
    checks.check("a large topic is filled", fill.returncode == 0, fill.stderr)
    judge_good_client(node, calm, checks, "before all")
    descriptors, memory_mb = node.descriptors(), node.resident_mb()
    lines_before, bytes_before = log_size(node)
    attacker = attack(node, calm, checks, connections)
    lines, size = log_size(node)
    lines, size = lines - lines_before, size - bytes_before
    checks.check("everybody could connect", attacker.refused == 0, attacker.refused)
    checks.check(f"the log has {lines} lines more, {size} bytes",
                 lines < LOG_LINES_MAX and size < LOG_BYTES_MAX)
    attacker.leave()
    checks.check("when they leave their descriptors are free",
                 settles(node.descriptors, descriptors + 10),
                 f"{node.descriptors()}, {descriptors} before")
    checks.check("and their memory, too", settles(node.resident_mb, memory_mb + MEMORY_MB_KEPT),
                 f"{node.resident_mb():.0f} MB, {memory_mb:.0f} MB before")
    judge_good_client(node, calm, checks, "afterwards")
    calm.stop()
    shutil.rmtree(calm.data)
