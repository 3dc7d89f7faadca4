"""The tokens of PLAIN users whom only one node or one edge has."""

import contextlib

from tests.lib.harness import guards
from tests.sasl.place import PLAIN_USERS, SCRAM, expect, format_node, refusal, until
from tests.sasl.raw import Connection, RefusedError
from tests.sasl.test_cluster import accepts, start_all
from tests.sasl.test_doors import edge_of, node_with_all_doors
from tests.sasl.test_rights import ask, at_controller, by_token, errors_in, jaas_key, quorum, store


def users_at(listener, *more):
    added = "".join(f' user_{user}="secret"' for user in more)
    return f"{jaas_key(listener)}={PLAIN_USERS[:-1]}{added};"


def tokens_at(node):
    return at_controller(node).tokens()


def token_of(user, address, witness):
    _, *token = Connection(address).plain(user, "secret").create_token()
    until(lambda: token[0] in tokens_at(witness), "the token is known")
    return token


def takes_plain(node, user):
    with contextlib.suppress(RefusedError):
        return bool(node.connect().plain(user, "secret"))
    return False


def store_untried(voters, third, key, value):
    until(lambda: any(not store(at_controller(voter), third, key, value) for voter in voters),
          f"{key} is stored")


def restart_without_dan(voters, third):
    token = token_of("dan", third.bootstrap, voters[0])
    third.stop()
    third.overrides.append(users_at("sasl"))
    third.start()
    until(lambda: token[0] not in tokens_at(voters[0]), "dan's token is revoked")
    third.stop()
    third.overrides.pop()
    third.start()


def check_hidden_listener(voters, third):
    """After a start from a snapshot, the node knows no stored listeners that it can use."""
    usable = f"{third.listeners},EXTRA://{third.mutual}"
    store_untried(voters, third, "listeners", usable)
    until(lambda: accepts(third.mutual), "the listener is open")
    token = token_of("erin", third.mutual, voters[0])
    store_untried(voters, third, "listeners", f"{usable},UNMAPPED://127.0.0.1:1")
    end = quorum(Connection(voters[0].open))["high_watermark"]
    until(lambda: any(int(path.name[:20]) >= end for path in third.data.rglob("0*.checkpoint")),
          "a snapshot has the value")
    restart_without_dan(voters, third)
    store_untried(voters, third, "listeners", usable)
    until(lambda: accepts(third.mutual), "the listener is open again")
    by_token(Connection(third.mutual), *token)


def check_other_unusable_listener(voters, third):
    store_untried(voters, third, jaas_key("secure"), f'{SCRAM} user_carol="secret";')
    restart_without_dan(voters, third)


def check_unusable_users(voters, third):
    """The values have the wrong login module. Only the second has lost a user."""
    key = jaas_key("sasl")
    store_untried(voters, third, key, users_at("sasl", "dan", "fay").partition("=")[2])
    until(lambda: takes_plain(third, "fay"), "the node has the user")
    kept, gone = (token_of(user, third.bootstrap, voters[0]) for user in ("dan", "fay"))
    for users in ('user_dan="secret" user_fay="secret"', 'user_dan="secret"'):
        store_untried(voters, third, key, f"{SCRAM} {users};")
    until(lambda: gone[0] not in tokens_at(voters[0]), "fay's token is revoked")
    store_untried(voters, third, key, users_at("sasl", "dan").partition("=")[2])
    until(lambda: takes_plain(third, "dan"), "the value is mended")
    by_token(third.connect(), *kept)


def check_unregistered_broker(voters, third):
    token = token_of("dan", third.bootstrap, voters[0])
    by_token(voters[0].connect(), *token)
    third.stop()
    told = ask(Connection(voters[0].open), "UnregisterBroker", broker_id=third.id)
    expect(not errors_in(told), told)
    refusal(by_token, voters[0].connect(), *token)


def start_three(place):
    nodes = [place.node(f"tokens{number}", [
        f"node.id={number}", "moldau.cores=1", "moldau.audit.enable=false",
        "controller.quorum.fetch.timeout.ms=60000",  # A stall must not elect the third.
        "controller.quorum.bootstrap.servers="]) for number in (1, 2, 3)]
    third = nodes[2]
    third.id = 3
    third.listeners = (f"SASL://{third.bootstrap},SECURE://{third.secure},OPEN://{third.open},"
                       f"CONTROLLER://{third.controller}")
    third.overrides += [
        f"listeners={third.listeners}", users_at("sasl", "dan"), users_at("extra", "erin"),
        "listener.security.protocol.map=SASL:SASL_PLAINTEXT,SECURE:SASL_SSL,OPEN:PLAINTEXT,"
        "EXTRA:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "listener.name.extra.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        "metadata.log.max.record.bytes.between.snapshots=1"]
    voters = ",".join(f"{i + 1}@{node.controller}" for i, node in enumerate(nodes))
    for node in nodes:
        node.overrides.append(f"controller.quorum.voters={voters}")
        format_node(node, ())
    # The third must not lead: it would try the values out, and refuse them.
    start_all(nodes[:2])
    third.start()
    return nodes


@guards("access")
def test_a_plain_token_ends_with_its_user_and_no_sooner(place):
    nodes = start_three(place)
    try:
        for check in (check_hidden_listener, check_other_unusable_listener, check_unusable_users,
                      check_unregistered_broker):
            check(nodes[:2], nodes[2])
    finally:
        for node in nodes:
            node.destroy()


def unbound_token_for(node, user):
    """Nobody has that user yet, so the token is stored as releases before 0.11.0 store theirs."""
    before = set(tokens_at(node))
    expect(node.connect().scram("carol", "carol-secret").create_token_for("User", user) == 0, user)
    until(lambda: set(tokens_at(node)) - before, "the token is known")
    return (set(tokens_at(node)) - before).pop()


def wait_until_bound(node, token):
    until(lambda: f"{token} now ends with" in node.log.read_text(), "the token is bound")


@guards("access")
def test_an_older_token_and_one_of_an_edge_end_with_their_plain_users(place):
    node = node_with_all_doors(place, "bound")

    def edge_with(*users, address=None):
        return edge_of(node, place.folder, users_at("sasl_plaintext", *users),
                       "listener.name.sasl_plaintext.sasl.enabled.mechanisms=PLAIN",
                       address=address)

    of_node, of_edge, of_nobody = (unbound_token_for(node, user) for user in ("fay", "gil", "hal"))
    with edge_with("dan", "erin") as (edge, _):
        gone, kept = (token_of(user, edge, node) for user in ("dan", "erin"))
    worker = by_token(node.connect(), *gone)
    with edge_with("erin", address=edge):
        until(lambda: gone[0] not in tokens_at(node), "dan's token is revoked")
    expect(not worker.is_served(), "a connection outlives its token")
    with edge_with("gil") as (other, _):
        wait_until_bound(node, of_edge)
    with edge_with(address=other):
        until(lambda: of_edge not in tokens_at(node), "gil's token is revoked")
    node.stop()
    node.overrides.append(users_at("sasl", "fay"))
    node.start()
    wait_until_bound(node, of_node)
    node.stop()
    node.overrides.pop()
    node.start()
    until(lambda: "of User:fay: its PLAIN user was removed" in node.log.read_text(), "fay is gone")
    until(lambda: set(tokens_at(node)) == {kept[0], of_nobody}, "only the other tokens are left")
    node.stop()
