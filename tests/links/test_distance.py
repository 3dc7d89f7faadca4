"""What matters over a long distance: the bytes of an idle link, its limit, and socket buffers.
tests/bench/distance measures the rates."""

import pathlib
import socket
import time

from tests.bench.delay_relay import DelayRelay
from tests.lib import balancers
from tests.lib.client import fetch_fields
from tests.lib.harness import expect, guards
from tests.lib.messages import request
from tests.lib.ports import free_ports
from tests.lib.regions import Region


def wait_until_quiet(region, relay, bytes_a_second):
    """A busy machine only makes a link quieter."""
    def probe():
        before, began = relay.bytes, time.monotonic()
        time.sleep(2.5)
        return relay.bytes - before < bytes_a_second * (time.monotonic() - began)

    region.wait(f"the link moves less than {bytes_a_second} bytes a second", probe, 30)


def setting(region, topic, key):
    return region.run("config", "describe", "topic", topic).stdout.partition(key)[2].split("\n")[0]


def test_an_idle_link_is_quiet_and_still_hears_of_every_change(folder):
    port = free_ports(1)[0]
    names = [f"t{number}" for number in range(60)]
    eu = Region(folder, "eu", settings={"advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}"})
    own_port = int(eu[1].bootstrap.rpartition(":")[2])
    with DelayRelay(port, own_port, 0) as relay, eu, Region(folder, "us") as us:
        eu.run("topic", "create", *names, "--partitions", 3)
        eu.run("group", "reset", "readers", "--to", "beginning", "--execute",
               *(f"--topic={name}" for name in names))
        us.link_from(eu, "t.*", address=f"127.0.0.1:{port}")
        us.wait_for_no_lag("eu", *names)
        wait_until_quiet(us, relay, 3000)
        # This lag is known only while partitions without news count as heard of.
        us.wait("no lag", lambda: us.query("link", "list")[0]["lag_records"] == 0)

        eu.write("t7", ["news"], "-p", 0)
        eu.run("group", "reset", "readers", "--to", "end", "--execute", "-t", "t7")
        eu.run("topic", "create", "t-new")
        eu.run("topic", "alter", "t1", "--partitions", 4)
        eu.run("config", "set", "topic", "t2", "max.message.bytes=7654321")
        eu.run("config", "set", "broker", "all", "log.retention.bytes=87654321987")
        eu.run("config", "set", "topic", "t3", "moldau.residency=eu,us")
        eu.run("topic", "delete", "t4")
        us.wait_for_no_lag("eu", "t7", "t-new")
        expect(us.values("t7") == ["news"], us.values("t7"))
        us.wait("the offset", lambda: us.committed("readers").get(("t7", 0)) == 1)
        us.wait("the partition", lambda: len(us.partitions("t1")) == 4)
        us.wait("the setting", lambda: "7654321" in setting(us, "t2", "max.message.bytes"))
        us.wait("the default", lambda: "87654321987" in setting(us, "t5", "retention.bytes"))
        us.wait("the rule", lambda: "eu,us" in setting(us, "t3", "moldau.residency"))
        us.wait_for_state("eu", "t4", "stopped")


@guards("links", "access", "residency")
def test_an_idle_link_hears_of_its_rights_and_of_its_region(folder):
    (folder / "password").write_text("secret")
    with (Region(folder, "eu", start=False, settings={
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS"}) as eu, Region(folder, "us") as us):
        (port,) = balancers.add_listener(eu, "WAN", "SASL_PLAINTEXT", settings={
            "sasl.enabled.mechanisms": "SCRAM-SHA-512"}).values()
        eu.format()
        eu.start()
        eu.run("user", "set", "alice", text="secret")
        eu.create_topic("hidden", 1)
        eu.create_topic("orders", 20, "--config", "moldau.residency=eu,us")
        eu.run("acl", "allow", "alice", "describe", "topic:orders")
        us.link_from(eu, ".*", "--source-sasl-user", "alice", "--source-sasl-password-file",
                     folder / "password", address=f"127.0.0.1:{port}")
        us.wait_for_state("eu", "orders", "refused", "lacks Read")
        eu.run("acl", "allow", "alice", "read", "topic:orders")
        us.wait_for_state("eu", "orders", "refused", "bind its principal")
        eu.run("config", "set", "broker", "all", "moldau.residency.principals=User:alice=us")
        us.wait_for_state("eu", "orders", "refused", "lacks DescribeConfigs")
        eu.run("acl", "allow", "alice", "describe-configs", "topic:orders")
        us.wait_for_no_lag("eu", "orders")
        expect([each["name"] for each in us.link("eu")["topics"]] == ["orders"], us.link("eu"))
        eu.run("acl", "deny", "alice", "read", "topic:orders")
        us.wait_for_state("eu", "orders", "refused", "lacks Read")


@guards("links")
def test_a_link_copies_from_a_source_that_has_no_session_for_it(folder):
    with (Region(folder, "eu", settings={"max.incremental.fetch.session.cache.slots": 0}) as eu,
          Region(folder, "us") as us):
        eu.create_topic("orders", 20)
        us.link_from(eu, "orders")
        for count in (1, 2):
            eu.write("orders", ["x"], "-p", 3)
            us.wait_for_no_lag("eu", "orders")
            expect(len(us.values("orders")) == count, us.values("orders"))


def test_a_link_keeps_its_limit_passes_a_large_batch_and_takes_a_new_limit(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 4)
        for number in range(12):
            eu.write("orders", ["x" * 100_000], "-p", number % 4)
        began = time.monotonic()
        us.link_from(eu, "orders", "--bytes-per-second", 300_000)
        us.wait_for_no_lag("eu", "orders")
        # One second's worth is free, and so is the last fetch of each of up to four loops.
        expect(time.monotonic() - began > (1_200_000 - 300_000 - 4 * 150_000) / 300_000, "too fast")

        # At this rate each of these batches costs more than any test waits.
        us.run("link", "alter", "eu", "--bytes-per-second", 100)
        for _ in range(4):
            eu.write("orders", ["y" * 500_000], "-p", 0)
        us.wait("a large batch", lambda: len(us.values("orders")) > 12)
        expect(us.link("eu")["lag_records"] > 0, us.link("eu"))
        us.run("link", "alter", "eu", "--bytes-per-second", 100_000_000)
        us.wait_for_no_lag("eu", "orders")
        expect(len(us.values("orders")) == 16, "records are missing")


def unsent_bytes(peer_port):
    """Of the socket whose peer has this port."""
    for table in ("tcp", "tcp6"):
        for line in pathlib.Path("/proc/net", table).read_text("ascii").splitlines()[1:]:
            fields = line.split()
            if fields[2].endswith(f":{peer_port:04X}") and fields[3] == "01":
                return int(fields[4].partition(":")[0], 16)
    return 0


def test_a_client_that_does_not_read_takes_little_memory_of_the_kernel(folder):
    with Region(folder, "eu") as eu, socket.socket() as reader:
        eu.create_topic("t", 1)
        eu.write("t", ["x" * 500_000] * 4)
        reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        reader.connect(("127.0.0.1", int(eu[1].bootstrap.rpartition(":")[2])))
        reader.sendall(request("Fetch", 4, **fetch_fields("t", [(0, 0)], 1 << 24)))
        port = reader.getsockname()[1]
        eu.wait("the response waits", lambda: unsent_bytes(port))
        eu.partitions("t")
        expect(unsent_bytes(port) < 400_000, f"the kernel holds {unsent_bytes(port)} bytes")
