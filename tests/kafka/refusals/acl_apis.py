"""CreateAcls, DescribeAcls and DeleteAcls themselves, asked by a super user: what is refused, and
what each kind of filter selects."""

import contextlib
import itertools

from tests.kafka.refusals.cases import ALLOW, CLUSTER, GROUP, LITERAL, TOPIC
from tests.kafka.refusals.walk import ADMIN, PASSWORD, until_done
from tests.lib.messages import Connection

ANY, MATCH, PREFIXED, DENY, ALL, READ = 1, 2, 4, 2, 2, 3
USUAL = {"resource_type": TOPIC, "resource_name": "pay-eu", "resource_pattern_type": LITERAL,
         "principal": "User:alice", "host": "*", "operation": READ, "permission_type": ALLOW}
EVERYTHING = {"resource_type_filter": ANY, "pattern_type_filter": ANY, "operation": ANY,
              "permission_type": ANY}
# What differs from the usual ACL.
CREATIONS = [
    {}, {}, {"resource_name": "*"}, {"resource_name": "pay", "resource_pattern_type": PREFIXED},
    {"resource_name": "*", "resource_pattern_type": PREFIXED}, {"resource_name": "pay"},
    {"resource_type": GROUP}, {"resource_type": CLUSTER, "resource_name": "kafka-cluster"},
    {"resource_type": 6}, {"resource_type": 7, "resource_name": "User:bob", "operation": 13},
    {"principal": "User:*"}, {"principal": "Group:ops"}, {"principal": "User:"},
    {"host": "10.0.0.7"}, {"host": "a-name"}, {"operation": ALL}, {"permission_type": DENY},
    {"resource_type": CLUSTER}, {"resource_name": ""}, {"principal": "alice"}, {"principal": ""},
    {"host": ""}, {"host": "10.0.0.0/8"}, {"resource_type": ANY}, {"operation": ANY},
    {"permission_type": ANY}, {"resource_pattern_type": ANY}, {"resource_pattern_type": MATCH},
]
FILTERS = [
    *({"resource_type_filter": kind, "pattern_type_filter": pattern, "resource_name_filter": name}
      for kind, pattern, name in itertools.product(
          (ANY, TOPIC), (ANY, MATCH, LITERAL, PREFIXED), ("pay-eu", "pay", "*", "", None))),
    {"principal_filter": "User:alice"}, {"principal_filter": "User:*"}, {"principal_filter": ""},
    {"host_filter": "*"}, {"host_filter": "10.0.0.7"}, {"operation": ALL}, {"operation": 8},
    {"permission_type": DENY},
]
DELETIONS = [
    [{"resource_name_filter": "nothing"}],
    [{"permission_type": DENY}, {"permission_type": DENY}, {"host_filter": "10.0.0.7"}],
    [{"resource_type_filter": TOPIC, "pattern_type_filter": MATCH, "resource_name_filter": "pay2"}],
    [{}],
]


def unordered(value):
    """Without messages, and with ACLs in one order."""
    if isinstance(value, dict):
        return {name: sorted(map(unordered, each), key=str) if name.endswith(("acls", "resources"))
                else unordered(each) for name, each in value.items() if name != "error_message"}
    return [unordered(each) for each in value] if isinstance(value, list) else value


def ask_all(port):
    """The responses by (API, what was asked). No ACL is left."""
    responses = {}
    with contextlib.closing(Connection(port, ADMIN, PASSWORD)) as admin:
        def wait_for(count):
            def described():
                response = admin.ask("DescribeAcls", 3, resource_name_filter="last", **EVERYTHING)
                return response if len(response["resources"]) == count else None
            until_done(described)

        for number, creation in enumerate([*CREATIONS, {"resource_name": "last"}]):
            responses["CreateAcls", f"{number} {creation}"] = admin.ask(
                "CreateAcls", 1 + number % 3, **USUAL | creation)
        wait_for(1)
        for number, selected in enumerate(FILTERS):
            responses["DescribeAcls", str(selected)] = admin.ask(
                "DescribeAcls", 1 + number % 3, **EVERYTHING | selected)
        for number, filters in enumerate(DELETIONS):
            responses["DeleteAcls", str(filters)] = admin.ask(
                "DeleteAcls", 1 + number % 3, filters=filters, **EVERYTHING)
        wait_for(0)
    return {asked: unordered(response) for asked, response in responses.items()}
