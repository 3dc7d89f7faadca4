"""A broker and a controller whose files differ from each other, and from what is stored."""

import hashlib
import signal
import time

from tests.lib.harness import guards
from tests.lib.node import ports
from tests.sasl.place import PLAIN_USERS, expect, format_node, refusal, until
from tests.sasl.raw import Connection
from tests.sasl.test_cluster import accepts, start_all
from tests.sasl.test_doors import edge_of, lets_in
from tests.sasl.test_rights import (
    ACLS, DENIED, ask, at_controller, by_token, errors_in, jaas_key, paused, store,
)

CUT_OFF = "new logins are checked again"
DOUBTED_SECONDS = 5  # before a node notices that it is cut off
WITH_DAN = f'{PLAIN_USERS[:-1]} user_dan="dan-secret";'


def check_super_users(broker, _):
    """alice is one at the broker, and bob at the controller."""
    for user, runs_commands, sets in (("alice", True, False), ("bob", False, True),
                                      ("dan", False, False)):
        door = broker.connect().plain(user, f"{user}-secret")
        errors = store(door, broker, "log.retention.ms", "3600000")
        expect(errors == (set() if sets else {31}), f"a setting of {user}: {errors}")
        for api, given in (("ManageLink", {}), ("ManageTier", {"command": 4})):
            told = ask(door, api, **given)
            expect(runs_commands != (31 in errors_in(told)), f"{api} of {user}: {told}")


def check_tokens(broker, controller):
    """Only the broker's file has dan."""
    _, *token = broker.connect().plain("dan", "dan-secret").create_token()
    admin = broker.connect().plain("node", "node-secret")
    expect(admin.create_token_for("User", "dan") == 0, "no token for dan")
    kept = admin.create_token()[1]
    until(lambda: token[0] in at_controller(controller).tokens(), "the token is known")
    by_token(Connection(controller.controller), *token)
    broker.stop()
    by_token(Connection(controller.controller), *token)
    broker.overrides.append(f"{jaas_key('sasl')}={PLAIN_USERS}")
    broker.start()
    refusal(by_token, broker.connect(), *token)
    until(lambda: list(at_controller(controller).tokens()) == [kept], "dan's tokens are revoked")


def check_former_password(broker, _):
    before = broker.connect().plain("bob", "bob-secret")
    store(Connection(broker.open), broker, jaas_key("sasl"), PLAIN_USERS.replace("bob-", "new-"))
    expect(before.create_token()[0] in DENIED, "a replaced PLAIN password makes a token")


def check_cut_off_broker(broker, controller):
    """The controller takes a new password at an address that the broker does not know."""
    with edge_of(broker, broker.log.parent) as (edge, _):
        before = Connection(edge).scram("carol", "carol-secret")
        expect(before.create_token()[0] == 0, "the edge lets no token be made")
        time.sleep(DOUBTED_SECONDS + 1)
        told = broker.log.read_text().count(CUT_OFF)
        doors = (broker.bootstrap, edge)
        controller.process.send_signal(signal.SIGSTOP)
        # The broker has not noticed yet.
        stale = [Connection(door).scram("erin", "erin-secret") for door in doors]
        valid = [Connection(door).scram("frank", "frank-secret") for door in doors]
        controller.kill()
        aside = f"127.0.0.1:{ports.free_ports(1)[0]}"
        controller.overrides += [f"listeners=CONTROLLER://{aside}",
                                 f"controller.quorum.voters=2@{aside}"]
        controller.start()
        for user in ("carol", "erin"):
            salted = hashlib.pbkdf2_hmac("sha256", b"new-secret", b"salt", 4096)
            expect(not errors_in(ask(
                Connection(aside).plain("node", "node-secret"), "AlterUserScramCredentials",
                name=user, mechanism=1, iterations=4096, salt=b"salt", salted_password=salted,
                deletions=[])), "the password stays")
        controller.stop()
        del controller.overrides[-2:]
        until(lambda: broker.log.read_text().count(CUT_OFF) > told, "the broker is cut off")
        stale += [Connection(door).scram("erin", "erin-secret") for door in doors]
        valid += [Connection(door).scram("frank", "frank-secret") for door in doors]
        controller.start()
        until(lambda: lets_in(lambda: Connection(edge), "erin", "new-secret"), "the news is there")
        served = [each.is_served() for each in (*stale, *valid, before)]
        expect(served == [False] * 4 + [True] * 5, f"served: {served}")
        refusal(before.create_token)


def check_removed_listener(broker, controller):
    """The second value is one that the broker cannot use."""
    for more in ("", f",UNMAPPED://{broker.mutual}"):
        expect(not store(at_controller(controller), broker, "listeners",
                         f"SASL://{broker.bootstrap},SECURE://{broker.secure}{more}"), "refused")
        broker.stop()
        with paused([controller]):
            broker.launch()
            until(lambda: accepts(broker.open), "the broker has bound the ports of its file")
            early = Connection(broker.open)
        expect(ask(early, "ApiVersions", 0) is None, "a removed listener serves after a restart")
        until(broker.is_ready, "the broker is ready")
        expect(broker.connect().plain("alice", "alice-secret").is_served(), "SASL is gone")
        expect(accepts(broker.secure) and not accepts(broker.open), "the wrong ports are open")


def start_pair(place):
    broker, controller = nodes = [place.node(f"unequal-{role}", [
        ACLS[0], f"{ACLS[1]};User:{user}", f"node.id={number}", f"process.roles={role}",
        "moldau.cores=1", "moldau.audit.enable=false", "controller.quorum.bootstrap.servers=",
        "listener.name.controller.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256"])
        for number, role, user in ((1, "broker", "alice"), (2, "controller", "bob"))]
    broker.id, broker.edges = 1, broker.mutual
    broker.overrides += [
        f"listeners=SASL://{broker.bootstrap},SECURE://{broker.secure},OPEN://{broker.open},"
        f"EDGES://{broker.edges}", "listener.name.edges.sasl.enabled.mechanisms=SCRAM-SHA-512",
        "listener.security.protocol.map=SASL:SASL_PLAINTEXT,SECURE:SASL_SSL,OPEN:PLAINTEXT,"
        "EDGES:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        f"{jaas_key('sasl')}={WITH_DAN}", "listener.name.edges.moldau.edge.principals=User:bob"]
    controller.overrides.append(f"listeners=CONTROLLER://{controller.controller}")
    for node in nodes:
        node.overrides.append(f"controller.quorum.voters=2@{controller.controller}")
        format_node(node, ("bob", "carol", "erin", "frank"))
    start_all(nodes)
    return nodes


@guards("access")
def test_nodes_with_unequal_files_serve_their_users_and_nobody_else(place):
    nodes = start_pair(place)
    try:
        for check in (check_super_users, check_tokens, check_former_password,
                      check_cut_off_broker, check_removed_listener):
            check(*nodes)
    finally:
        for node in nodes:
            node.destroy()
