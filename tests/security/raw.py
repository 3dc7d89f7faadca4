"""Kafka requests that no moldau command sends, in versions without tagged fields."""

import socket
import struct

from tests.lib.harness import WAIT_SECONDS_MAX, expect


def text(value):
    data = value.encode()
    return struct.pack(">h", len(data)) + data


def blob(data):
    return struct.pack(">i", len(data)) + data


def array(items):
    items = list(items)
    return struct.pack(">i", len(items)) + b"".join(items)


class Connection:
    def __init__(self, address, client="raw", login=None):
        """`login`: the user and password of PLAIN."""
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=WAIT_SECONDS_MAX)
        self.stream, self.client = self.socket.makefile("rb"), client
        if login:
            self.ask(17, 1, text("PLAIN"))
            response = self.ask(36, 0, blob("\0{}\0{}".format(*login).encode()))
            expect(response[:2] == b"\0\0", response)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stream.close()
        self.socket.close()

    def ask(self, key, version, body):
        """The body of the response."""
        self.socket.sendall(blob(struct.pack(">hhi", key, version, 1) + text(self.client) + body))
        return self.stream.read(int.from_bytes(self.stream.read(4), "big"))[4:]

    def served_apis(self):
        """The keys, with Moldau's own: those are listed only to software of that name."""
        response = self.ask(18, 3, b"\0\7moldau\0021\0")
        count, start = response[2] - 1, 3
        expect(count < 127, "the count has a second byte")
        return {int.from_bytes(response[start + 7 * n:][:2], "big") for n in range(count)}

    def create_topics(self, names, settings=None, timeout_ms=60_000):
        configs = array(text(key) + text(value) for key, value in (settings or {}).items())
        topics = array(text(name) + struct.pack(">ih", 1, 1) + array([]) + configs
                       for name in names)
        return self.ask(19, 2, topics + struct.pack(">i?", timeout_ms, False))

    def alter_configs(self, kind, name, settings):
        configs = array(text(key) + text(value) for key, value in settings.items())
        return self.ask(33, 0, array([bytes([kind]) + text(name) + configs]) + b"\0")

    def commit(self, group, topic, offset):
        """As a consumer that has assigned itself partition 0."""
        partition = struct.pack(">iq", 0, offset) + text("")
        response = self.ask(8, 5, text(group) + struct.pack(">i", -1) + text("")
                            + array([text(topic) + array([partition])]))
        return response[-2:] == b"\0\0"

    def abort_transaction(self, topics):
        """WriteTxnMarkers has only versions with tagged fields."""
        def compact(count):
            count += 1
            groups = [count >> shift & 127 for shift in range(0, count.bit_length(), 7)]
            return bytes([group | 128 for group in groups[:-1]] + groups[-1:])

        named = b"".join(compact(len(name)) + name.encode() + b"\2\0\0\0\0\0" for name in topics)
        marker = struct.pack(">qh?", 7, 0, False) + compact(len(topics)) + named + b"\0\0\0\0\0"
        return self.ask(27, 1, b"\0\2" + marker + b"\0")

    def create_token(self):
        """Its id and its HMAC."""
        response = self.ask(38, 1, array([]) + struct.pack(">q", -1))
        expect(response[:2] == b"\0\0", response)
        return response[-94:-72].decode(), response[-68:-4]
