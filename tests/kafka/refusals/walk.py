"""Sends all that a node advertises, as each user, and keeps the responses."""

import collections
import contextlib
import dataclasses
import time

from tests.kafka.refusals import cases
from tests.lib.messages import Connection, Names, leaves

ADMIN, PASSWORD = "admin", "of-the-test"
AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
JAAS = " ".join([
    f'org.apache.kafka.common.security.plain.PlainLoginModule required username="{ADMIN}"',
    f'password="{PASSWORD}"', *(f'user_{user}="{PASSWORD}"' for user in (ADMIN, *cases.USERS))])
# The listeners keep the names that ../start.sh gives them.
PROPERTIES = [
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "inter.broker.listener.name=PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    "sasl.mechanism.controller.protocol=PLAIN",
    f"listener.name.plaintext.plain.sasl.jaas.config={JAAS};",
    f"listener.name.controller.plain.sasl.jaas.config={JAAS};",
    "connection.failed.authentication.delay.ms=0",
    "delegation.token.secret.key=of-the-test",
    "transaction.state.log.num.partitions=3",
    f"authorizer.class.name={AUTHORIZER}",
    f"super.users=User:{ADMIN}",
]
CLIENT_PROPERTIES = ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                     f"sasl.jaas.config={JAAS};\n")
# Owns resources that no user has an ACL for.
STRANGER = "stranger"
BEFORE_LOGIN = "before the login"
# The user without ACLs, who asks for names that do not exist.
GUESSING = "guessing"
READY_SECONDS_MAX = 60

Asked = collections.namedtuple("Asked", "case listener version user")


def names_of(owner):
    return Names(f"t-{owner}.", f"g-{owner}.", f"x-{owner}.")


def errors_in(response):
    return {value for path, value in leaves(response) if path.endswith("error_code")} - {0}


def until_done(ask):
    """Coordinators and leaders take a moment to come."""
    deadline = time.monotonic() + READY_SECONDS_MAX
    while (response := ask()) is None or errors_in(response):
        if time.monotonic() > deadline:
            raise ConnectionError(f"the node cannot be prepared: {response}")
        time.sleep(0.05)
    return response


def make_resources(admin, served):
    """A topic, a group with an offset, and a transactional id for each user."""
    owners = (*cases.USERS, STRANGER)
    made = until_done(lambda: admin.ask(
        "CreateTopics", 7, topics=[{"name": names_of(owner).topic_name} for owner in owners],
        num_partitions=1, replication_factor=1, assignments=[], configs=[]))
    ids = {topic["name"]: topic["topic_id"] for topic in made["topics"]}
    owned = {}
    for owner in owners:
        names = names_of(owner)
        owned[owner] = dataclasses.replace(names, topic_id=ids[names.topic_name])
        steps = [("FindCoordinator", 3, {"key": names.group_id}),
                 ("OffsetCommit", 8, {"member_id": ""})]
        if "EndTxn" in served:
            steps += [("FindCoordinator", 3, {"key": names.transactional_id, "key_type": 1}),
                      ("InitProducerId", 4, {})]
        for api, version, given in steps:
            until_done(lambda a=api, v=version, n=names, g=given: admin.ask(a, v, n, **g))
    return owned


def make_acls(admin):
    """Those of the users, and no others."""
    until_done(lambda: admin.ask("DeleteAcls", 3, filters=[{}], resource_type_filter=1,
                                 pattern_type_filter=1, operation=1, permission_type=1))
    creations = []
    for user in cases.USERS:
        names = names_of(user)
        by_type = {cases.TOPIC: names.topic_name, cases.GROUP: names.group_id,
                   cases.TRANSACTIONAL_ID: names.transactional_id}
        # Prefixes, so that they cover the topic that the user tries to create.
        creations += [{"resource_type": kind, "resource_name": by_type.get(kind, "kafka-cluster"),
                       "resource_pattern_type": cases.LITERAL + (kind in by_type),
                       "principal": f"User:{user}", "operation": operation}
                      for kind, operation in cases.rights_of(user)]
    until_done(lambda: admin.ask("CreateAcls", 3, creations=creations, host="*",
                                 permission_type=cases.ALLOW))

    def described():
        response = admin.ask("DescribeAcls", 3, resource_type_filter=1, pattern_type_filter=1,
                             operation=1, permission_type=1)
        count = sum(len(resource["acls"]) for resource in response["resources"])
        return response if count == len(creations) else None

    until_done(described)


def comparable(value, port, names):
    """Without what the node has named by itself."""
    if isinstance(value, dict):
        return {name: each - port if name == "port" and each > 0 else comparable(each, port, names)
                for name, each in value.items()}
    if isinstance(value, list):
        return [comparable(each, port, names) for each in value]
    return "the topic's id" if value == names.topic_id != bytes(16) else value


def walk(port):
    """The responses by what was asked. The controller listens on the next port."""
    ports = {"broker": port, "controller": port + 1}
    served = {}
    for listener, at in ports.items():
        with contextlib.closing(Connection(at)) as connection:
            served[listener] = connection.served()
    with contextlib.closing(Connection(port, ADMIN, PASSWORD)) as admin:
        owned = make_resources(admin, served["broker"])
        make_acls(admin)
    owned[GUESSING] = dataclasses.replace(names_of(GUESSING), topic_id=owned[STRANGER].topic_id)
    owned[BEFORE_LOGIN] = owned[STRANGER]
    apis = sorted({*served["broker"], *served["controller"]},
                  key=lambda api: (cases.LAST.index(api) if api in cases.LAST else -1, api))
    responses = {}
    for user in (BEFORE_LOGIN, GUESSING, *cases.USERS):
        login = {BEFORE_LOGIN: None, GUESSING: cases.NOBODY}.get(user, user)
        connections = {listener: Connection(at, login, PASSWORD) for listener, at in ports.items()}
        for api in apis:
            for listener, connection in connections.items():
                for case, since, given in cases.cases_of(api):
                    versions = [each for each in served[listener].get(api, ()) if each >= since]
                    # Those with rights change things, so they ask once.
                    for version in versions if login in (None, cases.NOBODY) else versions[-1:]:
                        response = connection.ask(api, version, owned[user], **given)
                        responses[Asked(case, listener, version, user)] = comparable(
                            response, port, owned[user])
                        if login is None or api.startswith("Sasl"):
                            connection.close()
        for connection in connections.values():
            connection.close()
    return responses
