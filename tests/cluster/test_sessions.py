"""Brokers keep their sessions while they live, and lose their ids for good."""

import contextlib
import socket
import threading
import time

from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards

ROLES = ["controller", "broker", "broker", "broker"]


class Proxy:
    """Forwards a port on loopback to a broker. It keeps the port while it refuses connections."""

    def __init__(self, node):
        host, port = node.bootstrap.split(":")
        self.target, self.sockets = (host, int(port)), []
        self.holder = socket.socket()
        self.holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        self.holder.bind((host, 0))
        node.settings["advertised.listeners"] = f"PLAINTEXT://{host}:{self.holder.getsockname()[1]}"
        self.open()

    def open(self):
        self.sockets = [socket.create_server(self.holder.getsockname(), reuse_port=True)]
        threading.Thread(target=self.accept, args=(self.sockets[0],), daemon=True).start()

    def close(self):
        for each in self.sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                near, far = listener.accept()[0], socket.create_connection(self.target)
                self.sockets += [near, far]
                for ends in (near, far), (far, near):
                    threading.Thread(target=self.copy, args=ends, daemon=True).start()

    @staticmethod
    def copy(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)


@guards("slow-nodes")
def test_a_proxy_that_restarts_fences_nobody(folder):
    with Cluster(folder, ROLES, {"broker.session.timeout.ms": 3_600_000}, start=False) as cluster:
        proxies = [Proxy(cluster[number]) for number in (2, 3, 4)]
        cluster.format()
        cluster.start()
        cluster.create_topic("orders")
        before = cluster.partitions("orders")
        for proxy in proxies:
            proxy.close()
        time.sleep(0.5)  # The length of the fault.
        for proxy in proxies:
            proxy.open()
        cluster.wait_for_full_isr("orders")
        after = cluster.partitions("orders")
        expect(after == before, f"{before} became {after}")
        cluster[4].kill()
        proxies[2].close()
        cluster.wait_until_out_of_isr(cluster[4], "orders")


@guards("replaced-process", short=True)
def test_a_replaced_broker_ends_and_its_old_disk_costs_no_record(folder):
    with Cluster(folder, ROLES) as cluster:
        old = cluster[2]
        cluster.create_topic("orders", 1)
        cluster.run("produce", "orders", text="first\n")
        old.pause()
        cluster.wait_until_out_of_isr(old, "orders")
        new = cluster.add_node("broker")
        new.id = new.settings["node.id"] = old.id
        new.format()
        cluster.start(new)
        cluster.wait_for_full_isr("orders")
        cluster.run("produce", "orders", text="second\n")

        old.resume()
        status = old.process.wait(WAIT_SECONDS_MAX)
        old.process = None
        expect(status == 1, f"the replaced process ended with status {status}")

        new.stop()
        cluster.start(old)
        cluster.wait_for_full_isr("orders")
        cluster.wait_for_equal_replicas("orders")
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(read == "first\nsecond\n", read)
