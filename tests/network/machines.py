"""Machines on a private network: their addresses, firewalls, names and disks.

All of it lives in the namespaces that run.py makes for one trial, and the kernel removes it when
the trial's process ends. So nothing here cleans up.
"""

import itertools
import os
import re
import signal
import subprocess

from tests.lib.balancers import Process
from tests.lib.harness import expect
from tests.network.name_server import NameServer

SUBNET = "192.0.2"
# The address of the trial's own process: of the clients, the name server and the load balancer.
CLIENTS = f"{SUBNET}.1"
FIREWALL = """table ip faults {
  chain input { type filter hook input priority filter; iif lo accept; }
  chain output { type filter hook output priority filter; oif lo accept; }
}
"""


def run(*command, text=""):
    done = subprocess.run(list(map(str, command)), input=text, capture_output=True, text=True,
                          check=False)
    expect(done.returncode == 0, f"{' '.join(done.args)}: {done.stderr or done.stdout}")
    return done.stdout


class Network:
    """A bridge without a route to anywhere else, and a name server on it."""

    def __init__(self, folder):
        expect(os.getpid() == 1 and not run("ip", "-oneline", "address"),
               "this process has no namespaces of its own: start it with tests/network/run.py")
        self.folder, self.numbers = folder, itertools.count(11)
        run("ip", "link", "set", "lo", "up")
        # A bridge without a MAC address of its own changes it when a machine joins.
        run("ip", "link", "add", "switch", "up", "address", "02:4d:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", f"{CLIENTS}/24", "dev", "switch")
        for name, text in (("resolv.conf", f"nameserver {CLIENTS}\noptions timeout:15\n"),
                           ("nsswitch.conf", "hosts: files dns\n")):
            (folder / name).write_text(text)
            run("mount", "--no-mtab", "--bind", folder / name, f"/etc/{name}")
        self.names = NameServer(folder, CLIENTS)

    def new_machine(self, kind=None):
        return (kind or Machine)(self.folder, next(self.numbers))


class Machine:
    """A network namespace with one address. `prefix` runs a command in it."""

    def __init__(self, folder, number):
        self.address = f"{SUBNET}.{number}"
        namespace = folder / f"machine-{number}"
        namespace.touch()
        run("unshare", f"--net={namespace}", "ip", "link", "set", "lo", "up")
        self.prefix = ["nsenter", f"--net={namespace}"]
        port = f"port{number}"
        self.lay_cable(port, namespace)
        run(*self.prefix, "ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        run("ip", "link", "set", port, "up", "master", "switch")
        self.reconnect()

    def lay_cable(self, port, _namespace):
        run(*self.prefix, "ip", "link", "add", "eth0", "up", "type", "veth", "peer", "name", port,
            "netns", os.getpid())

    def drop(self, match, chain="input"):
        """Silently drops the packets that an nftables expression matches."""
        run(*self.prefix, "nft", f"add rule ip faults {chain} {match} drop")

    def disconnect(self):
        self.drop("", "input")
        self.drop("", "output")

    def reconnect(self):
        run(*self.prefix, "nft", "-f", "-",
            text=f"add table ip faults\ndelete table ip faults\n{FIREWALL}")

    def busy_connections(self, port):
        """(own port, peer address) of its connections to that port of other machines, if they
        have sent something within two seconds."""
        found = []
        for line in run(*self.prefix, "ss", "-HOtni", "state", "established",
                        f"dport = :{port}").splitlines():
            (_, own_port), (peer, _) = re.findall(r"(\d+\.\d+\.\d+\.\d+)\]?:(\d+)", line)
            idle = re.search(r"lastsnd:(\d+)", line)
            if peer != self.address and (not idle or int(idle[1]) < 2000):
                found.append((int(own_port), peer))
        return found


class MemoryDisk:
    def __init__(self, folder):
        folder.mkdir()
        run("mount", "--no-mtab", "-t", "tmpfs", "-o", "size=1g", "disk", folder)


class HangingDisk(Process):
    """A FUSE mount, which hangs while its daemon is stopped. A frozen file system would outlive a
    test that is killed; this one ends with the daemon."""

    def __init__(self, folder):
        super().__init__(folder.with_suffix(".log"))
        backing = folder.with_suffix(".backing")
        MemoryDisk(backing)
        folder.mkdir()
        self.launch(["bindfs", "-f", "--no-allow-other", backing, folder])
        self.wait("the disk is mounted", folder.is_mount)

    def hang(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)


class RealDisk:
    """ext4 in a deleted file beside the logs, so that a sync takes as long as the hardware does."""

    def __init__(self, folder):
        folder.mkdir()
        image = folder.with_suffix(".image")
        try:
            run("mkfs.ext4", "-q", "-E", "lazy_journal_init", image, "3G")
            run("mount", "--no-mtab", "-o", "loop", image, folder)
        finally:
            image.unlink(missing_ok=True)
