"""Free ports for servers that tests start, kill and start again on the same ports.

As a program, `ports.py COUNT COMMAND...` runs the command with the first of so many ports as its
last argument.
"""

import os
import socket
import subprocess
import sys
import threading

FIRST, SPAN, TRIED_MAX = 20000, 10000, 2000
# Programs begin to look at different places, so that they seldom meet.
STRETCH = 97
# A server that is down keeps nobody from taking its port. So this process holds a name for each
# port that it was given, until it ends. Abstract names belong to a network namespace, as ports do.
claims = []
asking = threading.Lock()


def is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def claim(port):
    name = socket.socket(socket.AF_UNIX)
    try:
        name.bind(f"\0moldau-test-port-{port}")
    except OSError:
        name.close()
        return False
    claims.append(name)
    return is_free(port)


def free_ports(count):
    """Neighbours that no running test was given, below the ephemeral range: from that no client's
    own port can collide with them while a server is down."""
    first = FIRST + os.getpid() * STRETCH % SPAN
    with asking:
        held = len(claims)
        for port in range(first, first + TRIED_MAX):
            wanted = range(port, port + count)
            if all(claim(each) for each in wanted):
                return list(wanted)
            while len(claims) > held:
                claims.pop().close()
    raise RuntimeError(f"no {count} free ports from {first} on")


if __name__ == "__main__":
    sys.exit(subprocess.call([*sys.argv[2:], str(free_ports(int(sys.argv[1]))[0])]))
