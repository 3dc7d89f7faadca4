// The rows of the key table about groups and client metrics. Facts from Kafka 4.4, texts our own.
#include "config/internal/rows.h"

namespace moldau::config::internal {
namespace {

constexpr Key kOtherRows[] = {
    {"consumer.session.timeout.ms", Type::kInt, "45000", at_least(1), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Session of a member."},
    {"consumer.heartbeat.interval.ms", Type::kInt, "5000", at_least(1), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Heartbeat interval of a member."},
    {"consumer.assignment.interval.ms", Type::kInt, "1000", at_least(0), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Shortest time between two assignments."},
    {"consumer.assignor.offload.enable", Type::kBoolean, "true", any(), Importance::kMedium,
     Update::kClusterWide, kAssignsInPlace, "Whether assignments are computed in the background.",
     true},
    {"share.session.timeout.ms", Type::kInt, "45000", at_least(1), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Session of a member."},
    {"share.heartbeat.interval.ms", Type::kInt, "5000", at_least(1), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Heartbeat interval of a member."},
    {"share.record.lock.duration.ms", Type::kInt, "30000", at_least(1000), Importance::kMedium,
     Update::kClusterWide, kHonoured, "How long a consumer may hold a record."},
    {"share.delivery.count.limit", Type::kInt, "5", at_least(2), Importance::kMedium,
     Update::kClusterWide, kHonoured, "How often a record is delivered before it is archived."},
    {"share.partition.max.record.locks", Type::kInt, "2000", at_least(100), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Most records of a partition that are held at a time."},
    {"share.auto.offset.reset", Type::kString, "latest", auto_offset_reset(), Importance::kMedium,
     Update::kClusterWide, kHonoured,
     "Where a new share group begins: earliest, latest or by_duration:<ISO 8601 duration>."},
    {"share.isolation.level", Type::kString, "read_uncommitted",
     one_of("read_committed,read_uncommitted"), Importance::kMedium, Update::kClusterWide,
     kHonoured, "Whether records of open and aborted transactions are delivered."},
    {"share.renew.acknowledge.enable", Type::kBoolean, "true", any(), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Whether a consumer may ask for more time with a record."},
    {"share.assignment.interval.ms", Type::kInt, "1000", at_least(0), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Shortest time between two assignments."},
    {"share.assignor.offload.enable", Type::kBoolean, "true", any(), Importance::kMedium,
     Update::kClusterWide, kAssignsInPlace, "Whether assignments are computed in the background.",
     true},
    {"streams.session.timeout.ms", Type::kInt, "45000", at_least(1), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Session of a member."},
    {"streams.heartbeat.interval.ms", Type::kInt, "5000", at_least(1), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Heartbeat interval of a member."},
    {"streams.num.standby.replicas", Type::kInt, "0", at_least(0), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Standby copies of a task."},
    {"streams.initial.rebalance.delay.ms", Type::kInt, "3000", at_least(0), Importance::kMedium,
     Update::kClusterWide, kHonoured, "How long a new group waits for more members."},
    {"streams.assignment.interval.ms", Type::kInt, "1000", at_least(0), Importance::kMedium,
     Update::kClusterWide, kHonoured, "Shortest time between two assignments."},
    {"streams.assignor.offload.enable", Type::kBoolean, "true", any(), Importance::kMedium,
     Update::kClusterWide, kAssignsInPlace, "Whether assignments are computed in the background.",
     true},
    {"streams.task.offset.interval.ms", Type::kInt, "60000", at_least(1), Importance::kMedium,
     Update::kClusterWide, kHonoured, "How often members report the offsets of their tasks.", true},
    {"streams.num.warmup.replicas", Type::kInt, "2", at_least(0), Importance::kMedium,
     Update::kClusterWide, kNoWarmups, "Copies that warm up at a time.", true},
    {"streams.rack.aware.assignment.tags", Type::kList, "", words(), Importance::kLow,
     Update::kClusterWide, kHonoured,
     "Client tags that a member is told to set. As in Kafka 4.4, they do not place standbys."},
    {"streams.acceptable.recovery.lag", Type::kLong, "10000", at_least(0), Importance::kMedium,
     Update::kClusterWide, kHonoured,
     "Lag below which a copy counts as caught up; members are told it.", true},
    {"streams.assignor.name", Type::kString, kNull, any(), Importance::kMedium,
     Update::kClusterWide, kOnlySticky,
     "Assignor of the group; the broker's first one when it is not set."},
    {"errors.deadletterqueue.topic.name", Type::kString, "", any(), Importance::kMedium,
     Update::kClusterWide, kHonoured,
     "Topic for records that the group archived. When it is empty, __moldau_dead_letters names "
     "those that reach the delivery limit."},
    {"errors.deadletterqueue.copy.record.enable", Type::kBoolean, "false", any(),
     Importance::kMedium, Update::kClusterWide, kHonoured,
     "Whether that topic gets the whole record or only where it was."},
    {"moldau.share.backoff.ms", Type::kInt, "0", between(0, 3600000), Importance::kMedium,
     Update::kClusterWide, kHonoured,
     "How long a record waits after its first failed delivery. The wait doubles "
     "with each further one."},
    {"moldau.share.backoff.max.ms", Type::kInt, "300000", between(0, 3600000), Importance::kMedium,
     Update::kClusterWide, kHonoured,
     "The longest wait after a failed delivery. It is at least moldau.share.backoff.ms, also when "
     "it is not set."},
    {"moldau.share.order", Type::kString, "none", one_of("none,key"), Importance::kMedium,
     Update::kClusterWide, kHonoured,
     "With key, the group gets one record of a key at a time, in the order of its "
     "partition."},
    {"moldau.share.delay.ms", Type::kLong, "-1", at_least(-1), Importance::kMedium,
     Update::kClusterWide, kHonoured,
     "No record is delivered before its timestamp plus this; -1 for no delay. For unfinished "
     "records, retention.ms counts from then."},
};

constexpr Key kMetricsRows[] = {
    {"metrics", Type::kList, "", words(), Importance::kMedium, Update::kClusterWide, kHonoured,
     "Prefixes of metrics that clients send; * for all."},
    {"interval.ms", Type::kInt, "300000", between(100, 3600000), Importance::kMedium,
     Update::kClusterWide, kHonoured, "How often clients send them."},
    {"match", Type::kList, "", words(), Importance::kMedium, Update::kClusterWide, kHonoured,
     "Which clients: name=pattern,... over id, software and address."},
};

}  // namespace

std::span<const Key> group_key_rows() { return kOtherRows; }
std::span<const Key> metrics_rows() { return kMetricsRows; }

}  // namespace moldau::config::internal
