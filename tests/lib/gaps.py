"""A consumer waits where a leader has lost records that another replica may still have."""

import subprocess

READ_SECONDS = 2


def read_for_a_moment(cluster, node, topic):
    """Returns the values that a consumer prints before it ends, or is killed while it waits."""
    try:
        return subprocess.run([cluster.binary, "consume", topic, "--from", "beginning", "--exit",
                               "-b", node.bootstrap], capture_output=True, timeout=READ_SECONDS,
                              check=False).stdout.decode().split()
    except subprocess.TimeoutExpired as waits:
        return (waits.stdout or b"").decode().split()


def wait_at_gap(cluster, leader, topic, before):
    """The leader finds its damage when it is read, and then serves only the values `before` it."""
    def is_waiting():
        asks = any((leader.data / f"{topic}-0").glob("*.wanted"))
        return read_for_a_moment(cluster, leader, topic) == before and asks

    cluster.wait("consumers wait at the gap", is_waiting)
