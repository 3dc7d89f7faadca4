"""Two places with a long way between them: each IP packet arrives half a round trip late.

A TCP relay would acknowledge at once, and so hide the size of a socket's buffer. The way limits no
bandwidth and loses nothing. All of it ends with the namespaces that the caller runs in.
"""

import collections
import contextlib
import dataclasses
import fcntl
import multiprocessing
import os
import pathlib
import random
import select
import struct
import subprocess
import time

TUNSETIFF, IFF_TUN, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0001, 0x0002, 0x1000
PACKET_BYTES_MAX = 65536
QUEUED_PACKETS_MAX = 10_000


@dataclasses.dataclass(frozen=True)
class Place:
    """`prefix` runs a command there."""

    address: str
    prefix: tuple[str, ...] = ()

    def ip(self, line):
        subprocess.run([*self.prefix, "ip", *line.split()], check=True)


def open_device(name, kind=IFF_TUN):
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), kind | IFF_NO_PI))
    return device


def carry(one, other, delay, loss=0):
    opposite = {one: other, other: one}
    under_way = collections.deque()
    while True:
        wait = max(0, under_way[0][0] - time.monotonic()) if under_way else None
        for device in select.select([one, other], [], [], wait)[0]:
            due = time.monotonic() + delay
            with contextlib.suppress(BlockingIOError):
                for _ in range(64):
                    under_way.append((due, opposite[device], os.read(device, PACKET_BYTES_MAX)))
        now = time.monotonic()
        while under_way and under_way[0][0] <= now:
            _, device, packet = under_way.popleft()
            if random.random() >= loss:
                os.write(device, packet)


class FarNetwork:
    """This process is at `here`."""

    def __init__(self, folder, round_trip_seconds, mtu):
        namespace = folder / "there"
        namespace.touch()
        subprocess.run(["unshare", f"--net={namespace}", "true"], check=True)
        self.here = Place("192.0.2.1")
        self.there = Place("192.0.2.2", ("nsenter", f"--net={namespace}"))
        devices = open_device("here"), open_device("there")
        self.here.ip(f"link set there netns {namespace}")
        for place, name in ((self.here, "here"), (self.there, "there")):
            place.ip("link set lo up")
            place.ip(f"address add {place.address}/24 dev {name}")
            place.ip(f"link set {name} mtu {mtu} txqueuelen {QUEUED_PACKETS_MAX} up")
        multiprocessing.get_context("fork").Process(
            target=carry, args=(*devices, round_trip_seconds / 2), daemon=True).start()

    @staticmethod
    def bytes():
        """Of all IP packets so far, both ways."""
        for line in pathlib.Path("/proc/self/net/dev").read_text("ascii").splitlines():
            name, _, counts = line.partition(":")
            if name.strip() == "here":
                return int(counts.split()[0]) + int(counts.split()[8])
        raise LookupError("the device is gone")
