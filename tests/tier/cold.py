"""Topics whose first records are only in the store, and the requests that no command sends."""

import contextlib
import json
import pathlib
import subprocess
import tempfile
import time

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect
from tests.lib.messages import ask, errors_in
from tests.tier.sites import Site
from tests.tier.stores import Proxy, S3Server, s3_error

SETTINGS = ["retention.ms=-1", "local.retention.bytes=1", "segment.bytes=1048576",
            "file.delete.delay.ms=100"]
COUNT = 300  # three segments
ALL = list(range(COUNT))
NOW = int(time.time() * 1000)


def time_of(number):
    """Each record is a minute later than the one before, and ALL ends about now."""
    return NOW - (COUNT - number) * 60_000


def write(site, topic, numbers=ALL, partition=0, words=lambda _: "accept"):
    site.write(topic, [json.dumps({"key": f"k{number}", "partition": partition,
                                   "value": f"{number} {words(number)} ".ljust(10_000, "."),
                                   "timestamp": time_of(number)}) for number in numbers],
               "--json-lines")


def fill(site, topic, *settings, partitions=1, **options):
    site.tiered(topic, partitions, *SETTINGS, *settings)
    for partition in range(partitions):
        write(site, topic, partition=partition, **options)
    site.tier("sync")
    for partition in range(partitions):
        site.wait_until_cold(topic, partition)


def numbers_in(text):
    return [int(line.split()[0]) for line in text.splitlines()]


def read(site, topic, *options):
    return numbers_in(site.run("consume", topic, "--from", "beginning", "--exit", *options).stdout)


def restart(site):
    """Empties the caches."""
    for node in site:
        node.stop()
    site.start()


@contextlib.contextmanager
def far_site(folder, nodes=1, settings=None):
    """A site on an S3 server, and the proxy before that."""
    with S3Server(folder) as s3, Proxy(s3) as proxy:
        with Site(folder, "site", nodes, {**s3.settings(proxy), **(settings or {})}) as site:
            yield site, proxy


def is_download(request):
    return request.method == "GET" and request.target.endswith((".log", ".idx"))


def downloads(proxy):
    return sum(map(is_download, proxy.requests))


def for_segments(proxy, rule):
    """A rule of the proxy that leaves all but the downloads of records and indexes alone."""
    return lambda request: (rule if is_download(request) else proxy.forward)(request)


def refusing(proxy):
    """Unlike a 503, which a broker tries again for half a minute, this fails a read at once."""
    return for_segments(proxy, lambda _: s3_error(403, "AccessDenied"))


def point_to(link, target):
    link.with_name("next").symlink_to(target)
    link.with_name("next").replace(link)


def mount(folder):
    """Makes the store of the folder's sites one that unmounted() can take away."""
    point_to(folder / "store", tempfile.mkdtemp(dir=folder))


@contextlib.contextmanager
def unmounted(store):
    """What is written to its place meanwhile is hidden afterwards."""
    mounted = store.resolve()
    bare = pathlib.Path(tempfile.mkdtemp(dir=store.parent))
    point_to(store, bare)
    yield bare
    point_to(store, mounted)


def slowly(proxy):
    """Each download takes longer than a Fetch waits for it."""
    return for_segments(proxy, lambda request: time.sleep(1.2) or proxy.forward(request))


@contextlib.contextmanager
def running(site, *arguments):
    with subprocess.Popen([MOLDAU, *map(str, arguments), "-b", site.bootstrap], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def output_of(process):
    output, errors = process.communicate(timeout=WAIT_SECONDS_MAX)
    expect(process.returncode == 0, f"{process.args}: {errors[-1000:]}")
    return output


def move_to_directory(node, topic, path):
    """Of partition 0."""
    response = ask(node, "AlterReplicaLogDirs", 1, path=str(path), name=topic)
    expect(errors_in(response) == [0], response)


def list_offset(node, topic, which, replica=-1):
    """ListOffsets 11, for partition 0: the error, the offset and the leader epoch."""
    found = ask(node, "ListOffsets", 11, replica_id=replica, name=topic, timestamp=which,
                timeout_ms=30_000)["topics"][0]["partitions"][0]
    return found["error_code"], found["offset"], found["leader_epoch"]
