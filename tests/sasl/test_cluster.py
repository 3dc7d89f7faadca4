"""Three nodes that log in to each other: controllers with SCRAM, brokers with brief tokens."""

import time

from tests.lib.harness import guards
from tests.lib.node import NodeError
from tests.sasl.place import BEARER, SCRAM, expect, format_node, moldau, refusal, until
from tests.sasl.raw import Connection

# A node logs in again at 85 % of a session. A stall must be shorter than the rest.
SESSION_SECONDS = 35


def start_all(nodes):
    for node in nodes:
        node.launch()
    try:
        until(lambda: all(node.is_ready() for node in nodes), "three nodes are ready")
    except AssertionError as error:
        raise NodeError(f"{error}\n{nodes[0].tail()}") from None


def controller_login(user, password):
    return ("listener.name.controller.scram-sha-512.sasl.jaas.config="
            f'{SCRAM} username="{user}" password="{password}";')


@guards("access")
def test_nodes_log_in_to_each_other(place):
    place.provider.lifetime = SESSION_SECONDS
    nodes = [place.node(f"node{number}", [
        f"node.id={number}", "moldau.cores=1", controller_login("first", "first-secret"),
        "listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-512",
        f"listener.name.controller.connections.max.reauth.ms={SESSION_SECONDS * 1000}",
        "sasl.mechanism.controller.protocol=SCRAM-SHA-512",
        "sasl.mechanism.inter.broker.protocol=OAUTHBEARER", "inter.broker.listener.name=SECURE",
        f"sasl.oauthbearer.token.endpoint.url={place.provider.url}/token",
        f"listener.name.secure.oauthbearer.sasl.jaas.config={BEARER} {place.trust} "
        'clientId="node" clientSecret="node-secret";']) for number in (1, 2, 3)]
    voters = ",".join(f"{i + 1}@{node.controller}" for i, node in enumerate(nodes))
    for node in nodes:
        node.overrides += [f"controller.quorum.voters={voters}",
                           "controller.quorum.bootstrap.servers="]
        format_node(node, ("first", "node", "former"))
    start_all(nodes)
    where = ("-b", nodes[0].open)
    moldau("topic", "create", "kept", "--partitions", "3", "--replication-factor", "3",
           "--config", "min.insync.replicas=3", *where)
    sent, end = 0, time.monotonic() + SESSION_SECONDS + 3
    while time.monotonic() < end:
        moldau("produce", "kept", *where, given="record\n")
        sent += 1
        time.sleep(1)
    for node in nodes:
        log = node.log.read_text(encoding="utf-8")
        expect("has not logged in again" not in log, f"a session has ended: {node.log}")

    # No quorum is there to say what is committed, and yet the new password holds. The running
    # nodes log in as another user, because a change of theirs would lock them out.
    moldau("user", "set", "node", *where, given="new-secret\n")
    moldau("user", "delete", "former", *where)
    for node in nodes:
        until(lambda n=node: "former" not in moldau("user", "list", "-b", n.open), "it is deleted")
    for node in nodes:
        node.kill()
        node.overrides.append(controller_login("node", "new-secret"))
    nodes[0].launch()
    until(lambda: accepts(nodes[0].controller), "the controller listens")
    Connection(nodes[0].controller).scram("node", "new-secret", 512)
    for user in ("node", "former"):
        refusal(Connection(nodes[0].controller).scram, user, f"{user}-secret", 512)
    nodes[0].kill()
    start_all(nodes)
    read = moldau("consume", "kept", "--from", "beginning", "--exit", *where)
    expect(read.count("record\n") == sent, f"{sent} were sent: {read}")
    for node in nodes:
        node.kill()
    place.provider.lifetime = 3600


def accepts(address):
    try:
        Connection(address)
    except OSError:
        return False
    return True
