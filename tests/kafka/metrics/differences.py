"""Where a metric may differ from Kafka's, and why. The first entry that matches counts."""

import enum
import typing


class Judge(enum.Enum):
    NEAR = "a counter gains about as much; a gauge is about as high, and moves the same way"
    LEVEL = "it is about as high"
    DIRECTION = "it moves the same way"
    ZERO = "it is zero where Kafka's is"
    NONE = "only the nodes that have it are compared"


class Difference(typing.NamedTuple):
    series: str  # a pattern for the start of `type:name{label=value,...}`
    judge: Judge
    reason: str
    steps: str = ".*"


# Series that we lack, of names that we have. The manual says so.
LACKING = "error=NONE|topic=__cluster_metadata"
UNTIL_A_FAULT = "morning|traffic|bad_requests|move_.*|leader_changes"
REQUESTS = r"RequestMetrics:\w+{request="

DIFFERENCES = [
    Difference(".*(quantile=|Idle|-rate|latency|linux-disk|QueueSize)", Judge.NONE,
               "It depends on the speed of the machine."),
    Difference(f"{REQUESTS}Fetch(Follower)?}}|raft-channel-metrics|.*-creation-total", Judge.ZERO,
               "It grows with time."),
    Difference("BrokerTopicMetrics:TotalFetch", Judge.DIRECTION,
               "Kafka counts each partition of each follower's fetch, also an idle one.",
               "traffic"),
    Difference("BrokerTopicMetrics:TotalFetch", Judge.NONE, "Likewise."),
    Difference(f"{REQUESTS}(?!(Produce|FetchConsumer|OffsetCommit|JoinGroup|SyncGroup)}})",
               Judge.NONE, "The nodes and the day's waits send as many as they need. Our "
               "controller counts a forwarded request as Envelope, and Kafka's as what it holds."),
    Difference("RequestMetrics:Errors(?!.*(request=Produce|OFFSET_OUT_OF_RANGE))", Judge.NONE,
               "Nodes and waits get errors while they look for a leader."),
    Difference(".*:(connection-count|NumIncrementalFetchSessions)", Judge.ZERO,
               "Nodes have as many connections to each other as their design needs.",
               UNTIL_A_FAULT),
    Difference(".*:(connection-(count|close)|NumIncrementalFetchSessions)", Judge.NONE,
               "Each product ends idle ones at its own time."),
    Difference("raft-metrics:current-vote", Judge.NONE, "Either controller may win."),
    Difference("raft-metrics:(current-(leader|epoch)|high-watermark|log-end)", Judge.ZERO,
               "Either controller may win, and Kafka appends an empty record twice a second."),
    Difference("ControllerStats:Unclean", Judge.DIRECTION,
               "Kafka's standby counts it too. Ours would count old ones at each start."),
    Difference("ReplicaManager:Isr", Judge.NONE,
               "Kafka misses a change if the metadata arrives before the controller's response. "
               "Our leader may drop a dead follower before the controller does.",
               "move_ends|slow_follower|dead_broker"),
    Difference("GroupMetadataManager:NumGroups", Judge.LEVEL,
               "Kafka counts its groups when it loads them, and then once a minute.",
               "slow_follower|deletion"),
    Difference("GroupMetadataManager:NumGroups", Judge.NONE, "Likewise."),
    Difference("GroupMetadataManager:NumOffsets", Judge.NONE,
               "Kafka leaves out the offsets that a new coordinator has loaded.",
               "leader_changes|slow_follower|dead_broker|unclean_election|deletion"),
    Difference("BrokerTopicMetrics:ReplicationBytes|Log:.*partition=0,topic=orders", Judge.LEVEL,
               "The throttled replica copies while time passes."),
]
