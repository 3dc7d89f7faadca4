"""Who asks, and what: each API as its types fill it, with the values that some need."""

from tests.lib.batches import batch

TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = 2, 3, 4, 5
RESOURCES = {"topic": TOPIC, "group": GROUP, "cluster": CLUSTER, "txn": TRANSACTIONAL_ID}
OPERATIONS = {name: number for number, name in enumerate(
    ["read", "write", "create", "delete", "alter", "describe", "action", "describeconfigs",
     "alterconfigs", "idempotent"], 3)}
LITERAL, ALLOW = 3, 3
ERRORS = {29: "TOPIC_AUTHORIZATION_FAILED", 30: "GROUP_AUTHORIZATION_FAILED",
          31: "CLUSTER_AUTHORIZATION_FAILED", 53: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
          65: "DELEGATION_TOKEN_AUTHORIZATION_FAILED"}

NOBODY = "nobody"
# A user's name says what ACLs it has, on a topic, a group and a transactional id of its own.
USERS = [NOBODY, *"""
    topic_read topic_write topic_create topic_delete topic_alter topic_describe
    topic_describeconfigs topic_alterconfigs topic_create_topic_describeconfigs
    group_read group_delete group_describe group_describeconfigs group_alterconfigs
    txn_write txn_describe
    cluster_create cluster_delete cluster_alter cluster_describe cluster_action
    cluster_describeconfigs cluster_alterconfigs cluster_idempotent
    group_read_topic_describe group_read_topic_read group_describe_topic_describe
    group_delete_topic_describe group_delete_topic_read txn_describe_topic_describe
    txn_write_topic_write txn_write_group_read txn_write_group_read_topic_read
    """.split()]

# What a user without ACLs is not refused, and why not.
OPEN = {
    "ApiVersions": "clients ask before they log in",
    "SaslHandshake": "the login",
    "SaslAuthenticate": "the login",
    "DescribeCluster broker": "it tells what Metadata tells",
    "RenewDelegationToken": "the token says who may",
    "ExpireDelegationToken": "the token says who may",
    "DescribeDelegationToken": "a list of what the user may see",
    "ListGroups": "a list of what the user may see",
    "ListTransactions": "a list of what the user may see",
    "Metadata, all": "a list of what the user may see",
    "DescribeTopicPartitions, all": "a list of what the user may see",
}
# Earlier versions have no place for the error, and get an empty response.
ERROR_SINCE = {"DescribeLogDirs": 3}
# The others would find nothing after these.
LAST = ("OffsetDelete", "DeleteGroups", "DeleteTopics")


def rights_of(user):
    words = [] if user == NOBODY else user.split("_")
    return [(RESOURCES[resource], OPERATIONS[operation])
            for resource, operation in zip(words[::2], words[1::2], strict=True)]


def topic(names):
    return names.topic_name


def group(names):
    return names.group_id


def txn(names):
    return names.transactional_id


def coordinator_of(name, key_type):
    return {"key": name, "coordinator_keys": lambda names: [name(names)], "key_type": key_type}


def settings(kind, name):
    return {"resource_type": kind, "resource_name": name, "configs": [], "validate_only": True,
            "configuration_keys": ["retention.ms"]}


OF_SETTINGS = {"": settings(2, topic), "broker": settings(4, "1"), "all brokers": settings(4, ""),
               "logger": settings(8, "1"), "client metrics": settings(16, "some"),
               "group": settings(32, group)}
NO_ID = bytes(16)
ACL = {"resource_type": TOPIC, "resource_name": "other", "principal": "User:other", "host": "*",
       "resource_type_filter": TOPIC, "resource_name_filter": "other", "operation": 3,
       "permission_type": ALLOW}
CONSUMER = {"member_id": "member", "rebalance_timeout_ms": 10_000, "topic_partitions": [],
            "subscribed_topic_names": lambda names: [names.topic_name]}
STREAMS = {"member_id": "member", "process_id": "process", "rebalance_timeout_ms": 10_000,
           "active_tasks": [], "standby_tasks": [], "warmup_tasks": [], "topology": {},
           "state_changelog_topics": [], "repartition_sink_topics": [],
           "repartition_source_topics": [], "copartition_groups": []}
OF_THE_LOG = {"topic_name": "__cluster_metadata"}
FETCH = {"max_wait_ms": 0, "forgotten_topics_data": [], "partition_max_bytes": 1000}

# For each API the values of its fields, by the name of the variant; "" is the usual request.
VARIANTS = {
    "AlterClientQuotas": {"": {"entity_type": "user", "entity_name": "other", "value": 1e9,
                               "key": "producer_byte_rate", "validate_only": True}},
    "AlterConfigs": {name: each for name, each in OF_SETTINGS.items() if name != "logger"},
    "AlterUserScramCredentials": {"": {"upsertions": [], "mechanism": 1}},
    "ApiVersions": {"": {"client_software_name": "test", "client_software_version": "1"}},
    "ConsumerGroupHeartbeat": {"": CONSUMER},
    "CreateAcls": {"": ACL},
    "CreateDelegationToken": {"": {"owner_principal_type": "User", "owner_principal_name": "other",
                                   "renewers": [], "max_lifetime_ms": -1}},
    "CreatePartitions": {"": {"count": 2, "assignments": None, "validate_only": True}},
    "CreateTopics": {"": {"name": lambda names: names.topic_name + "-new", "num_partitions": 1,
                          "replication_factor": 1, "assignments": [], "configs": [],
                          "validate_only": True}},
    "DeleteAcls": {"": ACL},
    "DeleteTopics": {"by id": {"name": None}, "": {"name": topic, "topic_id": NO_ID}},
    "DescribeAcls": {"": ACL},
    "DescribeClientQuotas": {"": {"components": []}},
    "DescribeCluster": {"": {}, "controllers": {"endpoint_type": 2}},
    "DescribeConfigs": OF_SETTINGS,
    "DescribeDelegationToken": {"": {"owners": None}},
    "DescribeQuorum": {"": OF_THE_LOG},
    "DescribeShareGroupOffsets": {"": {}, "all": {"groups": [{"topics": None}]}},
    "DescribeTopicPartitions": {"": {}, "all": {"topics": []}},
    "Fetch": {"": FETCH, "follower": {**FETCH, "replica_id": 77, "replica_state": {}}},
    "FindCoordinator": {"": coordinator_of(group, 0), "transaction": coordinator_of(txn, 1),
                        "share": coordinator_of(group, 2)},
    "IncrementalAlterConfigs": OF_SETTINGS,
    "InitProducerId": {"": {"transactional_id": None}, "transactional": {}},
    "ListOffsets": {"": {"replica_id": -1, "timestamp": -1}},
    "Metadata": {"": {"topic_id": NO_ID}, "by id": {"name": None}, "all": {"topics": None}},
    "OffsetFetch": {"": {}, "all": {"topics": None, "groups": [{"topics": None}]}},
    "Produce": {"": {"acks": -1, "records": batch(b"x", timestamp=1)},
                "transactional": {"acks": -1, "transactional_id": txn, "records": batch(
                    b"x", timestamp=1, producer=(0, 0, 0), transactional=True)}},
    "ShareAcknowledge": {"": {"group_id": group, "member_id": "m", "share_session_epoch": 1}},
    "ShareFetch": {"": {"group_id": group, "member_id": "m", "acknowledgement_batches": [],
                        "forgotten_topics_data": [], "max_records": 1, "batch_size": 1,
                        "max_wait_ms": 0}},
    "ShareGroupHeartbeat": {"": CONSUMER},
    "StreamsGroupHeartbeat": {"": STREAMS},
    "SyncGroup": {"": {"protocol_type": "consumer", "protocol_name": "range"}},
    "UpdateFeatures": {"": {"feature_updates": [], "validate_only": True}},
}
# The first version that can say a variant.
SINCE = {"CreateDelegationToken": 3, "DeleteTopics, by id": 6, "DescribeCluster, controllers": 1,
         "FindCoordinator, share": 6,
         "FindCoordinator, transaction": 1, "Metadata, by id": 12, "OffsetFetch, all": 2}
# Nobody may dial an address that a request names.
EVERYWHERE = {"listeners": [], "leader_endpoints": []}


def cases_of(api):
    """(name, first version, values)"""
    for variant, values in VARIANTS.get(api, {"": {}}).items():
        name = f"{api}, {variant}" if variant else api
        yield name, SINCE.get(name, 0), EVERYWHERE | values
