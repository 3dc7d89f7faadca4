"""The namespaces that machines.py needs, and whether this machine allows them."""

import os
import subprocess
import tempfile

from tests.network.machines import HangingDisk, MemoryDisk, RealDisk

# When this program ends, in whatever way, the kernel kills unshare, then process 1 of the
# namespaces, then all others. The mounts and the network go with the last of them.
ISOLATED = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork",
            "--kill-child", "--mount-proc", *(["--map-root-user"] if os.getuid() else [])]
PROBE = ('mount -n -t tmpfs probe "$0" && cd "$0" && mkdir a b && ip link add p0 type bridge && '
         "ip link add p1 type veth peer name p2 && nft add table ip probe")
DISK_PROBES = {MemoryDisk: "true", HangingDisk: "bindfs --no-allow-other a b",
               RealDisk: "mkfs.ext4 -q image 8M && mount -n -o loop image a"}


def why_forbidden(disk, probe="true"):
    """None if the machine allows a trial with this kind of disk, and the further probe."""
    done = subprocess.run(
        [*ISOLATED, "sh", "-c", f"{PROBE} && {DISK_PROBES[disk]} && {probe}",
         tempfile.gettempdir()],
        capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return None
    return f"this machine forbids a namespace or a mount: {' '.join(done.stderr.split())}"
