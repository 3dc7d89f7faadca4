"""The name server of a private network.

It is a process of its own. As a thread of a trial it would wait for the interpreter's lock behind
the clients, and on a busy machine its responses would come after HAProxy has given them up.
"""

import contextlib
import json
import pathlib
import socket
import struct
import subprocess
import sys
import threading

HEADER = struct.Struct(">6H")
FOUND, NO_SUCH_NAME = 0x8480, 0x8483
TYPE_A_CLASS_IN = b"\0\1\0\1"


class NameServer:
    """Each query reads the file of names, so a change holds as soon as its call returns."""

    def __init__(self, folder, address):
        self.file, self.addresses = folder / "names.json", {}
        self.set_fault()
        with socket.socket(type=socket.SOCK_DGRAM) as listener:
            listener.bind((address, 53))
            self.process = subprocess.Popen([sys.executable, "-IS", __file__, self.file],
                                            stdin=listener, start_new_session=True)

    def assign(self, name, address):
        self.addresses[name] = address
        self.publish()

    def set_fault(self, stale=None, delay=0, down=False):
        """Nodes get `stale` in preference, wait `delay` seconds, and get nothing while it is
        `down`. Clients, which have its own address, are spared: the figures show the cluster."""
        self.fault = {"stale": stale or {}, "delay": delay, "down": down}
        self.publish()

    def publish(self):
        draft = self.file.with_suffix(".new")
        draft.write_text(json.dumps({"addresses": self.addresses, **self.fault}))
        draft.replace(self.file)


def response_to(query, known):
    end, labels = HEADER.size, []
    while length := query[end]:
        labels.append(query[end + 1:end + 1 + length].decode().lower())
        end += 1 + length
    question, address = query[HEADER.size:end + 5], known.get(".".join(labels))
    records = []
    if address and question.endswith(TYPE_A_CLASS_IN):
        records.append(question + struct.pack(">IH4s", 0, 4, socket.inet_aton(address)))
    header = HEADER.pack(int.from_bytes(query[:2]), FOUND if address else NO_SUCH_NAME,
                         1, len(records), 0, 0)
    return b"".join([header, question, *records])


def serve(listener, file):
    def send(response, peer):
        # A machine that is cut off must neither end the server nor hold it up.
        with contextlib.suppress(OSError):
            listener.sendto(response, socket.MSG_DONTWAIT, peer)

    while True:
        query, peer = listener.recvfrom(4096)
        state = json.loads(file.read_text())
        if peer[0] == listener.getsockname()[0]:
            send(response_to(query, state["addresses"]), peer)
        elif not state["down"]:
            response = response_to(query, state["addresses"] | state["stale"])
            if state["delay"]:
                threading.Timer(state["delay"], send, (response, peer)).start()
            else:
                send(response, peer)


if __name__ == "__main__":
    serve(socket.socket(fileno=0), pathlib.Path(sys.argv[1]))
