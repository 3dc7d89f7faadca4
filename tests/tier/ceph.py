"""Ceph's gateway from Debian's packages, with one monitor and one OSD in memory, on loopback."""

import atexit
import subprocess
import uuid

from tests.lib import ports
from tests.lib.harness import WAIT_SECONDS_MAX

SETTINGS = """[global]
fsid = {fsid}
mon host = {monitor}
public addr = 127.0.0.1
cluster addr = 127.0.0.1
ms bind msgr1 = false
ms bind port min = {first_port}
ms bind port max = {last_port}
ms mon client mode = crc
auth cluster required = none
auth service required = none
auth client required = none
rgw frontends = beast endpoint=127.0.0.1:{gateway_port}

run dir = {data}
crash dir = {data}
mon data = {data}/mon
osd data = {data}/osd
rgw data = {data}/rgw
log file = {data}/$name.log
mon cluster log file = {data}/cluster.log
admin socket = ""
mon data avail crit = 0

# One of everything, for a quick start.
osd objectstore = memstore
osd crush chooseleaf type = 0
osd pool default size = 1
mon allow pool size one = true
osd pool default pg num = 1
osd pool default pgp num = 1
osd pool default pg autoscale mode = off
paxos propose interval = 0.05
paxos min wait = 0.01
rgw thread pool size = 16
rgw gc max objs = 1
rgw lc max objs = 1
rgw reshard num logs = 1
rgw data log num shards = 1
rgw md log max shards = 1
rgw num control oids = 1
"""


def start_cluster(data, gateway_port, access_key, secret_key):
    """Starts all but the gateway. The daemons end with this process."""
    monitor_port, *others = ports.free_ports(12)
    fsid, osd, monitor = str(uuid.uuid4()), str(uuid.uuid4()), f"[v2:127.0.0.1:{monitor_port}]"
    (data / "ceph.conf").write_text(SETTINGS.format(
        fsid=fsid, monitor=monitor, first_port=others[0], last_port=others[-1], data=data,
        gateway_port=gateway_port))
    for name in ("mon", "osd", "rgw"):
        (data / name).mkdir()

    def start(program, *arguments):
        with open(data.parent / "server.log", "ab") as log:
            process = subprocess.Popen([program, "-c", data / "ceph.conf", *arguments], cwd=data,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        atexit.register(process.kill)
        return process

    def run(*command):
        if start(*command).wait(5 * WAIT_SECONDS_MAX) != 0:
            raise RuntimeError(f"{command[0]} has failed: see {data.parent}/server.log")

    run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", monitor, "monmap")
    run("ceph-mon", "--mkfs", "-i", "a", "--monmap", "monmap")
    start("ceph-mon", "-f", "-i", "a", "--public-addrv", monitor)
    run("ceph", "osd", "new", osd)
    run("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", osd)
    start("ceph-osd", "-f", "-i", "0")
    run("radosgw-admin", "user", "create", "--uid", "tester", "--display-name", "tester",
        "--access-key", access_key, "--secret", secret_key)
