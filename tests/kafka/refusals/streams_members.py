"""Members of a streams group that do as they are told, over a plain connection.

Their application counts a topic: subtopology 0 writes a repartition topic, and subtopology 1 reads
that and keeps its state in a changelog.
"""

import time

ROLES = ("active_tasks", "standby_tasks", "warmup_tasks")
# COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
NOT_YET = (14, 15, 16)
SECONDS_MAX = 60


def counting(group, source, **of_changelog):
    """The topology; `of_changelog` are fields of its changelog topic."""
    def internal(name, **fields):
        return {"name": f"{group}-{name}", "partitions": 0, "replication_factor": 0,
                "topic_configs": [], **fields}

    nothing = {"source_topics": [], "source_topic_regex": [], "state_changelog_topics": [],
               "repartition_sink_topics": [], "repartition_source_topics": [],
               "copartition_groups": []}
    compacted = {"topic_configs": [{"key": "cleanup.policy", "value": "compact"}]}
    return {"epoch": 0, "subtopologies": [
        {**nothing, "subtopology_id": "0", "source_topics": [source],
         "repartition_sink_topics": [f"{group}-repartition"]},
        {**nothing, "subtopology_id": "1", "repartition_source_topics": [internal("repartition")],
         "state_changelog_topics": [internal("changelog", **{**compacted, **of_changelog})]}]}


def when_loaded(connection, group, ask):
    """The first response of ask() that comes from a coordinator that has loaded the group."""
    until = time.monotonic() + SECONDS_MAX
    while (response := ask())["error_code"] in NOT_YET and time.monotonic() < until:
        connection.ask("FindCoordinator", 4, key_type=0, coordinator_keys=[group])
        time.sleep(0.05)
    return response


def describe(connection, group):
    return when_loaded(connection, group, lambda: connection.ask(
        "StreamsGroupDescribe", 1, group_ids=[group], include_authorized_operations=False,
        include_topology_description=False)["groups"][0])


class Member:
    """Its process is the first letter of its id. `joining` are further fields of its join."""

    def __init__(self, group, member_id, topology, instance=None, **joining):
        self.group, self.id, self.instance = group, member_id, instance
        self.joining = {"topology": topology, "process_id": member_id[0],
                        "rebalance_timeout_ms": 300_000, **joining}
        self.epoch, self.endpoints_epoch = 0, 0
        self.tasks = {role: [] for role in ROLES}

    def beat(self, connection, **fields):
        request = {"group_id": self.group, "member_id": self.id, "member_epoch": self.epoch,
                   "instance_id": self.instance, "endpoint_information_epoch": self.endpoints_epoch,
                   **self.tasks, **(self.joining if self.epoch == 0 else {}), **fields}
        response = when_loaded(connection, self.group,
                               lambda: connection.ask("StreamsGroupHeartbeat", 1, **request))
        if response["error_code"] == 0:
            self.epoch = response["member_epoch"]
            self.endpoints_epoch = response["endpoint_information_epoch"]
            if response["active_tasks"] is not None:
                self.tasks = {role: sorted(response[role], key=lambda each: each["subtopology_id"])
                              for role in ROLES}
        return response

    def names(self, role):
        """Such as 1_0."""
        return [f"{each['subtopology_id']}_{partition}" for each in self.tasks[role]
                for partition in each["partitions"]]


def converge(connection, members):
    """Heartbeats until the group is stable; False if it does not get there."""
    until = time.monotonic() + SECONDS_MAX
    while time.monotonic() < until:
        if any(member.beat(connection)["error_code"] != 0 for member in members):
            return False
        if describe(connection, members[0].group)["group_state"] == "Stable":
            return True
        time.sleep(0.05)
    return False
