"""Rights come first, and whoever commits a thing checks it against the state at that moment."""

import base64
import concurrent.futures
import contextlib
import os
import re
import shutil
import signal
import ssl

from tests.lib import messages
from tests.lib.harness import guards
from tests.sasl.place import PLAIN, PLAIN_USERS, SCRAM, expect, format_node, moldau, refusal, until
from tests.sasl.raw import Connection
from tests.sasl.test_cluster import accepts, start_all
from tests.sasl.test_doors import Visitor, basic

ACLS = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:node;User:ANONYMOUS"]
TOPIC, BROKER = 2, 4
DENIED = {29, 31, 64, 65}
KAFKA = {each.api: each for each in messages.kafka_requests().values()}
NAMES = messages.Names(topic_name="kept")
SETTING = {"resource_type": TOPIC, "resource_name": "kept", "name": "retention.ms", "value": "1"}
# Every request that a broker forwards, and those that it commits in its own name.
COMMITS = {api: {} for api, message in KAFKA.items()
           if message.forwardable and api not in ("AllocateProducerIds", "DescribeQuorum")} | {
    "AlterConfigs": SETTING, "IncrementalAlterConfigs": SETTING,
    "CreateDelegationToken": {"owner_principal_type": "User", "owner_principal_name": "other",
                              "renewers": []},
    "DeleteTopics": {"name": "kept"}, "ManageLink": {}, "ManageTier": {"command": 4}}
TRUST = "listener.name.mutual.ssl.truststore.location"
NEED_NO_ACL = ("RenewDelegationToken", "ExpireDelegationToken")


def jaas_key(listener):
    return f"listener.name.{listener}.plain.sasl.jaas.config"


def ask(connection, api, version=None, **given):
    if version is None:
        version = KAFKA[api].versions[1] if api in KAFKA else 0
    return connection.ask(api, version, NAMES, **given)


def errors_in(response):
    return set(messages.errors_in(response)) - {0}


def at_controller(node):
    return Connection(node.controller).plain("node", "node-secret")


def store(connection, node, key, value):
    return errors_in(ask(connection, "IncrementalAlterConfigs", resource_type=BROKER,
                         resource_name=str(node.id), name=key, value=value))


def quorum(connection):
    told = ask(connection, "DescribeQuorum", topic_name="__cluster_metadata")
    return told["topics"][0]["partitions"][0]


def by_token(connection, name, mac):
    return connection.scram(name, base64.b64encode(mac).decode(), extension=",tokenauth=true")


def by_http(node, user, method):
    return Visitor(node, basic(user, f"{user}-secret")).status(method, "/v1/topics/kept")


def shakes_hands(node, tls):
    with contextlib.suppress(OSError), tls.wrap_socket(Connection(node.mutual).socket,
                                                       server_hostname="127.0.0.1"):
        return True
    return False


@contextlib.contextmanager
def paused(nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
        # The other threads run on until the one that takes the signal has had a core.
        os.waitid(os.P_PID, node.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
    try:
        yield
    finally:
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)


def check_commits(leader, followers):
    """No node has applied the revocations when the requests come: they are not committed yet."""
    admin = ("-b", leader.open)
    moldau("topic", "create", "kept", *admin)
    for user in ("gone", "demoted", "bob", "alice"):
        moldau("acl", "allow", user, "all", "cluster", "topic:kept", "user:User:other", *admin)
    owner = Connection(leader.controller).scram("alice", "alice-secret")
    _, *token = owner.create_token()
    until(lambda: token[0] in owner.tokens(), "the token is known")
    logins = {"a deleted user": lambda door: door.scram("gone", "gone-secret"),
              "a revoked ACL": lambda door: door.scram("demoted", "demoted-secret"),
              "a removed PLAIN user": lambda door: door.plain("bob", "bob-secret"),
              "an expired token": lambda door: by_token(door, *token)}
    callers = {(who, door, api): log_in(Connection(getattr(leader, door)))
               for who, log_in in logins.items() for door in ("bootstrap", "controller")
               for api in COMMITS if (api in KAFKA or door == "bootstrap")
               and not (who == "a revoked ACL" and api in NEED_NO_ACL)}
    revocations = [
        *(lambda bits=bits: ask(at_controller(leader), "AlterUserScramCredentials", name="gone",
                                mechanism=bits, upsertions=[]) for bits in (1, 2)),
        lambda: ask(at_controller(leader), "DeleteAcls", resource_type_filter=1, operation=1,
                    pattern_type_filter=1, principal_filter="User:demoted", permission_type=1),
        *(lambda door=door: store(at_controller(leader), leader, jaas_key(door),
                                  PLAIN_USERS.replace("bob", "carol"))
          for door in ("sasl", "secure", "controller")),
        lambda: ask(owner, "ExpireDelegationToken", hmac=token[1], expiry_time_period_ms=-1)]
    visitors = ("gone", "demoted", "bob")
    expect({by_http(leader, user, "GET") for user in visitors} == {200}, "HTTP lets nobody in")
    watcher = at_controller(leader)

    def log_end():
        return max(voter["log_end_offset"] for voter in quorum(watcher)["current_voters"])

    with concurrent.futures.ThreadPoolExecutor(len([*callers, *revocations, *visitors])) as pool:
        with paused(followers):
            for revoke in revocations:
                before = log_end()
                pool.submit(revoke)
                until(lambda before=before: log_end() > before, "the revocation is decided")
            asked = {case: pool.submit(ask, connection, case[2], timeout_ms=60_000,
                                       **COMMITS[case[2]]) for case, connection in callers.items()}
            deleted = [pool.submit(by_http, leader, user, "DELETE") for user in visitors]
            # A request that comes later finds its connection closed, which passes too.
            concurrent.futures.wait(asked.values(), 0.5)
        served = {case: errors_in(told.result()) for case, told in asked.items()
                  if told.result() is not None and not errors_in(told.result()) & DENIED}
    expect(not served, f"{len(served)} of {len(asked)} requests were not denied: {served}")
    statuses = {told.result() for told in deleted}
    expect(statuses <= {401, 403}, f"a deletion by HTTP is not denied: {statuses}")


def check_tokens(leader, _):
    admin = ("-b", leader.open)
    store(Connection(leader.open), leader, jaas_key("sasl"), PLAIN_USERS.replace("bob", "dan"))
    _, *token = leader.connect().plain("dan", "dan-secret").create_token()
    worker = by_token(leader.connect(), *token)
    store(Connection(leader.open), leader, jaas_key("sasl"), PLAIN_USERS)
    refusal(by_token, leader.connect(), *token)
    expect(not worker.is_served(), "a token outlives its PLAIN user")
    before = leader.connect().scram("alice", "alice-secret")
    moldau("user", "set", "alice", *admin, given="new-secret\n")
    expect(before.create_token()[0] in DENIED, "a replaced password makes a token")


def check_settings(leader, followers):
    key, other = jaas_key("sasl"), followers[0]
    foreign = f'{SCRAM} user_carol="carol-secret";'
    for name, value in ((key, PLAIN_USERS[:-1]), (key, foreign),
                        ("listener.name.sasl.sasl.enabled.mechanisms", "PLAIN,GSSAPI"),
                        (TRUST, "/absent")):
        for door in (Connection(leader.open), at_controller(leader)):
            expect(store(door, leader, name, value), f"{name}={value} is stored untried")
    expect(store(at_controller(leader), other, key, PLAIN_USERS[:-1]), "it cannot be parsed")
    # Only that node can tell that it cannot use this one.
    expect(not store(at_controller(leader), other, key, foreign), "the value is refused")
    until(lambda: "cannot serve logins" in other.log.read_text(), "the node has the value")
    refusal(other.connect().plain, "bob", "bob-secret")
    other.connect().scram("first", "first-secret")
    tls = ssl.create_default_context(cafile=other.authority.ca)
    tls.load_cert_chain(other.authority.alice.with_suffix(".pem"))
    expect(shakes_hands(other, tls), "a trusted certificate is refused")
    store(at_controller(leader), other, TRUST, "/absent")
    until(lambda: not shakes_hands(other, tls), "the former trust store counts no more")
    store(at_controller(leader), other, TRUST, str(other.authority.ca))
    until(lambda: shakes_hands(other, tls), "the listener serves again")
    expect(not store(other.connect().plain("node", "node-secret"), other, key, PLAIN_USERS),
           "the node's own user cannot mend the setting")


def check_early_logins(leader, followers):
    """A controller with a new disk knows only the passwords that it was formatted with."""
    emptied, other = followers
    moldau("user", "set", "first", "-b", leader.open, given="second-secret\n")
    store(at_controller(leader), emptied, jaas_key("controller"),
          f'{PLAIN} user_node="node-secret" user_bob="second-secret";')
    emptied.kill()
    shutil.rmtree(emptied.data)
    format_node(emptied, ("first",))
    with paused([leader, other]):
        emptied.launch()
        until(lambda: accepts(emptied.controller), "the controller listens")
        valid = at_controller(emptied)
        early = {"SCRAM": Connection(emptied.controller).scram("first", "first-secret"),
                 "PLAIN": Connection(emptied.controller).plain("bob", "bob-secret")}
    until(lambda: len(re.findall(r"loaded \d+ ACLs", emptied.log.read_text())) == 2,
          "it has caught up")
    for mechanism, connection in early.items():
        expect(ask(connection, "ApiVersions", 0) is None, f"an old {mechanism} password is served")
    expect(ask(valid, "ApiVersions", 0), "a login that is still valid has ended")


@guards("access")
def test_rights_are_checked_where_things_are_committed(place):
    nodes = [place.node(f"rights{number}", [
        *ACLS, f"node.id={number}", "moldau.cores=1", "moldau.audit.enable=false",
        "listener.name.controller.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        "controller.quorum.fetch.timeout.ms=60000", "broker.session.timeout.ms=60000",
        "metadata.max.idle.interval.ms=0", "moldau.http.tls=true"]) for number in (1, 2, 3)]
    voters = ",".join(f"{i + 1}@{node.controller}" for i, node in enumerate(nodes))
    try:
        for number, node in enumerate(nodes, 1):
            node.id, node.authority = number, place.authority
            node.tls = ssl.create_default_context(cafile=place.authority.ca)
            node.is_ready = lambda node=node: "Kafka Server started" in node.log.read_text()
            node.overrides += [f"controller.quorum.voters={voters}",
                               "controller.quorum.bootstrap.servers="]
            format_node(node, ("alice", "gone", "demoted", "first"))
        start_all(nodes)
        leader = nodes[quorum(Connection(nodes[0].open))["leader_id"] - 1]
        for check in (check_commits, check_tokens, check_settings, check_early_logins):
            check(leader, [node for node in nodes if node is not leader])
    finally:
        for node in nodes:
            node.destroy()
