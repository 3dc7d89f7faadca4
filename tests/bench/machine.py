"""What the comparison runs on, and what else kept it busy meanwhile."""

import collections
import contextlib
import os
import pathlib
import platform
import shutil
import time

TICKS = os.sysconf("SC_CLK_TCK")
QUIET_PERCENT = 5  # of a core, that others and the host may take
RETURNED_KIB = pathlib.Path("/sys/module/page_reporting/parameters/reported_kib")
KERNEL_THREADS = 2  # the process whose children are the kernel's own threads


def describe(folder):
    """One line about what it runs on."""
    memory = pathlib.Path("/proc/meminfo").read_text("ascii").split()[1]
    cores = len(os.sched_getaffinity(0))
    space = shutil.disk_usage(folder)
    return (f"{platform.system()} {platform.release()} {platform.machine()}, {cores} cores "
            f"({processor()}), {int(memory) / 2**20:.1f} GiB memory, {file_system(folder)} "
            f"of {space.total / 2**30:.0f} GiB")


def processor():
    for line in pathlib.Path("/proc/cpuinfo").read_text("utf-8").splitlines():
        if line.startswith("model name"):
            return " ".join(line.partition(":")[2].split())
    return "unknown processor"


def file_system(folder):
    """The file system and device that hold a folder."""
    best = ("", "unknown file system", "")
    where = str(pathlib.Path(folder).resolve())
    for line in pathlib.Path("/proc/mounts").read_text("utf-8").splitlines():
        device, point, kind = line.split()[:3]
        inside = where == point or where.startswith(point.rstrip("/") + "/")
        if inside and len(point) >= len(best[0]):
            best = (point, kind, device)
    return f"{best[1]} on {best[2]}"


def process_fields(text):
    """The fields of a /proc/<pid>/stat behind the name, which may hold anything."""
    return text.rpartition(")")[2].split()


def kernel_seconds():
    """CPU of each of the kernel's threads: writeback of what either system wrote, mostly."""
    threads = {}
    for entry in os.listdir("/proc"):
        if not entry.isdigit():
            continue
        try:
            text = pathlib.Path(f"/proc/{entry}/stat").read_text("utf-8", errors="replace")
        except OSError:
            continue
        fields = process_fields(text)
        if int(fields[1]) == KERNEL_THREADS:
            threads[entry] = (int(fields[11]) + int(fields[12])) / TICKS
    return threads


def threads_of(pid):
    return list(pathlib.Path(f"/proc/{pid}/task").iterdir())


def context_switches(pids):
    """By thread, because a sum would fall by all those of a thread that ends."""
    switches = collections.Counter()
    for thread in (each for pid in pids for each in threads_of(pid)):
        with contextlib.suppress(OSError):  # It has ended meanwhile.
            lines = (thread / "status").read_bytes().splitlines()
            switches[thread] = sum(int(line.split()[1]) for line in lines
                                   if b"voluntary_ctxt_switches:" in line)
    return switches


def returned_mb():
    """Free memory that a virtual machine has given back to its host; 0 unless its kernel tells."""
    try:
        return int(RETURNED_KIB.read_text("ascii")) / 1024
    except OSError:
        return 0


def disk_writes(folder):
    """The writes and the bytes that the folder's block device has taken; zeros without one."""
    device = os.stat(folder).st_dev
    path = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not path.exists():
        return 0, 0
    fields = path.read_text("ascii").split()
    return int(fields[4]), int(fields[6]) * 512


class Activity:
    """What the whole machine did since its making: how quiet it was beside broker and client."""

    def __init__(self):
        self.started = self.sample()

    @staticmethod
    def sample():
        fields = pathlib.Path("/proc/stat").read_text("ascii").split("\n", 1)[0].split()[1:]
        user, nice, system = (int(field) for field in fields[:3])
        own = os.times()
        return {"wall": time.monotonic(), "busy": (user + nice + system) / TICKS,
                "steal": int(fields[7]) / TICKS, "kernel": kernel_seconds(),
                "own": own.user + own.system, "returned": returned_mb()}

    def ended(self, measured_seconds):
        """Seconds of wall time; of a core, in percent: kernel threads, all others and steal; MB
        returned to the host."""
        now = self.sample()
        gone = {name: now[name] - self.started[name] for name in now if name != "kernel"}
        # One by one: a thread that has ended takes along what it had used before the start.
        gone["kernel"] = sum(seconds - self.started["kernel"].get(thread, 0)
                             for thread, seconds in now["kernel"].items())
        others = gone["busy"] - gone["kernel"] - gone["own"] - measured_seconds
        percent = 100 / gone["wall"]
        return {"wall": gone["wall"], "kernel": gone["kernel"] * percent,
                "disturbed": (max(0.0, others) + gone["steal"]) * percent,
                "returned": gone["returned"]}
