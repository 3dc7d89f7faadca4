"""A single node, which does not test its disks, while one of them does not report its space."""

import contextlib
import socket
import subprocess

from tests.lib.harness import Cluster, expect

# While the file exists, the process that preloads this waits for the space of the second disk.
HANGING = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
#include <unistd.h>
int statvfs(const char* path, void* space) {
  while (strstr(path, "/second") && access(SWITCH, F_OK) == 0) usleep(10000);
  return ((int (*)(const char*, void*))dlsym(RTLD_NEXT, "statvfs"))(path, space);
}
"""


def test_scrapes_do_not_pile_up_behind_a_disk(folder):
    switch, library = folder / "hangs", folder / "hanging.so"
    with Cluster(folder, 1, start=False) as cluster, contextlib.ExitStack() as scrapes:
        subprocess.run(["clang-19", "-shared", "-fPIC", f'-DSWITCH="{switch}"', "-xc", "-", "-o",
                        library], input=HANGING, text=True, check=True)
        node = cluster[1]
        node.settings["log.dirs"] = f"{node.data},{folder / 'second'}"
        node.environment = {**node.environment, "LD_PRELOAD": str(library),
                            "ASAN_OPTIONS": "verify_asan_link_order=0"}
        cluster.format()
        cluster.start()
        switch.touch()
        answered = 0
        for _ in range(20):
            scrape = scrapes.enter_context(socket.create_connection(("127.0.0.1", node.http), 1))
            scrape.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
            with contextlib.suppress(TimeoutError):
                answered += scrape.recv(100).startswith(b"HTTP/1.1 200")
        expect(answered > 0, "each scrape waits for the disk")
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="taken\n")
