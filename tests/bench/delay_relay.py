"""A TCP relay that stands in for a long distance: every byte arrives half a round trip late, and a
new connection costs one round trip. It counts the bytes, and limits no bandwidth."""

import contextlib
import queue
import socket
import threading
import time


class DelayRelay(contextlib.AbstractContextManager):
    def __init__(self, port, to_port, round_trip_seconds):
        self.to_port, self.round_trip = to_port, round_trip_seconds
        self.listener = socket.create_server(("127.0.0.1", port))
        self.bytes = 0
        self.counting = threading.Lock()
        self.beside(self.accept)

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    @staticmethod
    def beside(function, *arguments):
        def run():
            with contextlib.suppress(OSError):
                function(*arguments)

        threading.Thread(target=run, daemon=True).start()

    def accept(self):
        while True:
            self.beside(self.carry, self.listener.accept()[0])

    def carry(self, near):
        time.sleep(self.round_trip)
        far = socket.create_connection(("127.0.0.1", self.to_port))
        for source, sink in ((near, far), (far, near)):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            under_way = queue.SimpleQueue()
            self.beside(self.take, source, under_way)
            self.beside(self.deliver, under_way, sink)

    def take(self, source, under_way):
        try:
            while piece := source.recv(1 << 20):
                with self.counting:
                    self.bytes += len(piece)
                under_way.put((time.monotonic() + self.round_trip / 2, piece))
        finally:
            under_way.put(None)

    @staticmethod
    def deliver(under_way, sink):
        for due, piece in iter(under_way.get, None):
            time.sleep(max(0, due - time.monotonic()))
            sink.sendall(piece)
        sink.shutdown(socket.SHUT_WR)
