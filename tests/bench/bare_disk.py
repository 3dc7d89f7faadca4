"""What the disk does without a broker: its rates, and the time of a small write with its sync."""

import concurrent.futures
import contextlib
import ctypes
import mmap
import os
import tempfile
import threading
import time

STREAMS, BLOCK_BYTES = 4, 4 << 20
PAGE_BYTES, PAGES = 4096, 256
LARGE_PAGE_BYTES = 2 << 20
SYNC_INTERVAL_SECONDS = 0.01


def random_block():
    """In large pages where the kernel has them, as the buffers of Moldau's direct writes.

    Small pages lie scattered, so the disk gets a block as a thousand pieces in several requests.
    That can halve its rate.
    """
    memory = mmap.mmap(-1, BLOCK_BYTES + LARGE_PAGE_BYTES, flags=mmap.MAP_PRIVATE)
    with contextlib.suppress(OSError):
        memory.madvise(mmap.MADV_HUGEPAGE)
    begin = -ctypes.addressof(ctypes.c_char.from_buffer(memory)) % LARGE_PAGE_BYTES
    block = memoryview(memory)[begin:begin + BLOCK_BYTES]
    block[:] = os.urandom(BLOCK_BYTES)
    return block


def rates(folder, seconds):
    """MB/s of direct writes into new files, with their sync, and of reading those files."""
    blocks = [random_block() for _ in range(STREAMS)]

    def write(file, block, until):
        size = 0
        while size == 0 or time.monotonic() < until:
            size += os.pwrite(file, block, size)
        os.fdatasync(file)
        return size

    def read(file, into, until):
        size = 0
        while (size == 0 or time.monotonic() < until) and (count := os.preadv(file, [into], size)):
            size += count
        return size

    def timed(action, files, limit):
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(STREAMS) as pool:
            size = sum(pool.map(action, files, blocks, [began + limit] * STREAMS))
        return size / 1e6 / (time.monotonic() - began)

    with contextlib.ExitStack() as ending:
        scratch = ending.enter_context(tempfile.TemporaryDirectory(dir=folder))
        files = []
        for number in range(STREAMS):
            files.append(os.open(f"{scratch}/{number}", os.O_RDWR | os.O_CREAT | os.O_DIRECT))
            ending.callback(os.close, files[-1])
        found = timed(write, files, seconds), timed(read, files, seconds / 2)
    os.sync()
    return found


@contextlib.contextmanager
def syncing(folder):
    """Overwrites a page and syncs it, every 10 ms. Yields a function that gives the p99 in ms.

    Each counts from the time at which it was due, as the records of a load do.
    """
    times, over = [], threading.Event()

    def sync(file):
        began = time.monotonic()
        while not over.wait((due := began + len(times) * SYNC_INTERVAL_SECONDS) - time.monotonic()):
            os.pwrite(file, os.urandom(PAGE_BYTES), len(times) % PAGES * PAGE_BYTES)
            os.fdatasync(file)
            times.append(time.monotonic() - due)

    with (tempfile.TemporaryFile(dir=folder, buffering=0) as file,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        file.write(os.urandom(PAGES * PAGE_BYTES))
        os.fsync(file.fileno())
        running = pool.submit(sync, file.fileno())
        try:
            yield lambda: sorted(times)[len(times) * 99 // 100] * 1000
        finally:
            over.set()
        running.result()
