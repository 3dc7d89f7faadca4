// GroupCoordinator decides for the groups of one partition of __consumer_offsets: members,
// epochs and assignments of classic and consumer groups, and committed offsets. What must survive
// is in records and changes only when one is replayed, in live traffic as on load. Who waits for a
// JoinGroup or SyncGroup, sessions and timers are soft state, lost with the leadership. It owns no
// clock, log, socket or thread. One owner: the loop of the partition. Errors are Kafka's codes.
//
// Invariants: each request gets exactly one answer, named by its token, here or in a later output;
// an answer that rests on records is held back until they are committed. A group's generation does
// not fall while it is led. OffsetFetch sees committed records only; with require_stable it sees
// all and is answered when they are committed. A group is listed and described once its first
// record is committed, and then as it is now.
//
// The driver's part:
//   elected   make a new object; replay() each record of the log in order, replay_marker() each
//             transaction marker; activate() once all are committed. Until then answer refusal(..,
//             kCoordinatorLoadInProgress) (coord/refusal.h). An error of replay() ends the load:
//             with a record missing, clients would go back to old offsets.
//   request   authorize; resolve topic ids and names; split by partition_of_group(); step().
//   output    give `answers`; append `append->records` as one batch with its place in the order of
//             `batch`, acks=-1. Report committed(batch) when the high watermark has passed it, or
//             append_refused(batch) when it was not written: then drop the later appends that are
//             not yet written, they are undone too. Appends that follow each other may share a
//             batch of the log. How long a commit may take is watched here.
//   timer     at wake_at(), at once if that has passed: step(Tick).
//   metadata  set_image() before the load, for each image, and before each request: an offset of a
//             topic that the image lacks is void. A topic was deleted: sweep(kDeletedTopics).
//   resigned  resign(), give its answers, drop the object.
//
// Sources, in group-coordinator (4.4): GroupMetadataManager.java,
// OffsetMetadataManager.java, GroupCoordinatorService.java; KIP-134, 211, 345, 394, 447, 800, 814,
// 848, 1071, 1251.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <expected>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/rng.h"
#include "base/time.h"
#include "coord/coordinator_core.h"
#include "coord/copied_topic.h"
#include "coord/share_requests.h"
#include "coord/streams_settings.h"
#include "wire/consumer_group_describe_request.h"
#include "wire/consumer_group_describe_response.h"
#include "wire/consumer_group_heartbeat_request.h"
#include "wire/consumer_group_heartbeat_response.h"
#include "wire/delete_groups_request.h"
#include "wire/delete_groups_response.h"
#include "wire/describe_groups_request.h"
#include "wire/describe_groups_response.h"
#include "wire/error_code.h"
#include "wire/heartbeat_request.h"
#include "wire/heartbeat_response.h"
#include "wire/join_group_request.h"
#include "wire/join_group_response.h"
#include "wire/leave_group_request.h"
#include "wire/leave_group_response.h"
#include "wire/list_groups_request.h"
#include "wire/list_groups_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"
#include "wire/offset_commit_value.h"
#include "wire/offset_delete_request.h"
#include "wire/offset_delete_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/share_group_describe_request.h"
#include "wire/share_group_describe_response.h"
#include "wire/streams_group_describe_request.h"
#include "wire/streams_group_describe_response.h"
#include "wire/streams_group_heartbeat_request.h"
#include "wire/streams_group_heartbeat_response.h"
#include "wire/sync_group_request.h"
#include "wire/sync_group_response.h"
#include "wire/txn_offset_commit_request.h"
#include "wire/txn_offset_commit_response.h"

namespace moldau::metadata {
class Image;
}  // namespace moldau::metadata

namespace moldau::coord {

// Batches that are not yet committed. Requests that may write are refused with
// kCoordinatorNotAvailable while there are so many.
inline constexpr std::size_t kBatchesInFlightMax = 10'000;
// Members of a group that got their id and have not joined with it; more get
// kCoordinatorNotAvailable.
inline constexpr std::size_t kPendingMembersMax = 10'000;
// Of the records of one OffsetCommit, each of which repeats the group's id. A larger one gets
// kInvalidCommitOffsetSize.
inline constexpr std::size_t kCommitBytesMax = std::size_t{16} << 20;
// Groups whose timers one Tick handles.
inline constexpr std::size_t kGroupsInTickMax = 100;
// Late members of one consumer group that it removes, and after how many records it takes no
// further group. The rest follows in the next, at once.
inline constexpr std::size_t kMembersInTickMax = 500;
inline constexpr std::size_t kRecordsInTickMax = 1'000;
// Offsets that one Tick looks at for expiration and deleted topics, and how many tombstones it
// writes: about 100 KiB. The rest follows in the next, at once.
inline constexpr std::size_t kOffsetsInTickMax = 10'000;
inline constexpr std::size_t kTombstonesInTickMax = 1'000;
// For the JoinGroup of a new member; Kafka has no key for it.
inline constexpr base::Milliseconds32 kNewMemberJoinTimeout{300'000};

// Of the topics that a member of a consumer group names, and of those that a regular expression
// matches, as charged_bytes() counts: their record must fit into a batch. More get kInvalidRequest.
inline constexpr std::size_t kSubscribedBytesMax = std::size_t{1} << 20;

// The broker's value, and the bounds of a group's own.
struct BoundedTime {
  base::Milliseconds32 value;
  base::Milliseconds32 min;
  base::Milliseconds32 max;
};

// group.consumer.*
struct ConsumerSettings {
  using Ms = base::Milliseconds32;
  BoundedTime session_timeout{.value = Ms(45'000), .min = Ms(45'000), .max = Ms(60'000)};
  BoundedTime heartbeat_interval{.value = Ms(5'000), .min = Ms(5'000), .max = Ms(15'000)};
  BoundedTime assignment_interval{.value = Ms(1'000), .min = Ms(0), .max = Ms(15'000)};
  base::Milliseconds32 regex_refresh{600'000};
  std::int32_t size_max = std::numeric_limits<std::int32_t>::max();
  std::vector<std::string> assignors{"uniform", "range"};  // not empty; the first is the default
  bool upgrades = true;                                    // migration.policy
  bool downgrades = true;
  base::BrokerId broker{-1};  // whose settings in the image count
};

// group.share.*
struct ShareSettings {
  using Ms = base::Milliseconds32;
  BoundedTime session_timeout{.value = Ms(45'000), .min = Ms(45'000), .max = Ms(60'000)};
  BoundedTime heartbeat_interval{.value = Ms(5'000), .min = Ms(5'000), .max = Ms(15'000)};
  BoundedTime assignment_interval{.value = Ms(1'000), .min = Ms(0), .max = Ms(15'000)};
  Ms initialize_retry_interval{30'000};
  std::int32_t size_max = 200;
};

struct GroupSettings {
  base::Milliseconds32 session_timeout_min{6'000};      // group.min.session.timeout.ms
  base::Milliseconds32 session_timeout_max{1'800'000};  // group.max.session.timeout.ms
  base::Milliseconds32 initial_rebalance_delay{3'000};  // group.initial.rebalance.delay.ms
  std::int32_t group_size_max = std::numeric_limits<std::int32_t>::max();  // group.max.size
  std::int32_t offset_metadata_max = 4'096;                // offset.metadata.max.bytes
  base::Milliseconds64 offsets_retention{604'800'000};     // offsets.retention.minutes
  base::Milliseconds64 retention_check_interval{600'000};  // offsets.retention.check.interval.ms
  base::Milliseconds32 commit_timeout{5'000};              // offsets.commit.timeout.ms
  // How long the idle offsets of a topic stay, if that is longer than `offsets_retention`. May be
  // null.
  std::function<base::Milliseconds64(const metadata::Image&, std::string_view topic)>
      longer_retention;
  ConsumerSettings consumers;
  ShareSettings shares;
  StreamsSettings streams;
  CopiedTopicReader copied_topic = [](const config::Values&) { return CopiedTopic(); };
};

struct Caller {
  Token token = 0;
  std::int16_t version = 0;  // of the request
  std::string_view client_id;
  std::string_view client_host;  // as Kafka writes it into records: "/127.0.0.1"
  bool groups_full = false;      // the node has as many groups as it may: no new one for this
  // Of the node's memory for groups. A request that needs more gets kCoordinatorNotAvailable.
  std::size_t bytes_left = std::numeric_limits<std::size_t>::max() / 2;
  // Beyond that, for what members that are in already need to go on.
  std::size_t reserve_bytes = 0;
  // What members of groups that exist may take, however much offsets have.
  std::size_t assured_bytes = 0;

  [[nodiscard]] std::size_t bytes_left_to_join(bool group_exists) const {
    return group_exists ? std::max(bytes_left, assured_bytes) : bytes_left;
  }
  [[nodiscard]] std::size_t bytes_left_for_members() const {
    return std::max(bytes_left + reserve_bytes, assured_bytes);
  }
};

// Ascending, and only those that the member may describe; or what is wrong with the expression.
using MatchedNames = std::expected<std::vector<base::TopicName>, std::string>;

// Matching may take long, so the driver does it. A heartbeat that needs it changes no record and
// sets `regex` and `image`. The driver then drops the response, sets `topics` and steps again.
struct RegexMatch {
  std::string regex;
  std::shared_ptr<const metadata::Image> image;  // null: nothing is asked
  std::optional<MatchedNames> topics;
};

struct MarkerResponse {
  wire::ErrorCode error_code = wire::ErrorCode::kNone;
};

using OffsetFetchRequestGroup = wire::OffsetFetchRequest::OffsetFetchRequestGroup;
using OffsetFetchResponseGroup = wire::OffsetFetchResponse::OffsetFetchResponseGroup;

using Response =
    std::variant<wire::JoinGroupResponse, wire::SyncGroupResponse, wire::HeartbeatResponse,
                 wire::LeaveGroupResponse, wire::OffsetCommitResponse, OffsetFetchResponseGroup,
                 wire::OffsetDeleteResponse, wire::DeleteGroupsResponse,
                 wire::ConsumerGroupHeartbeatResponse, wire::TxnOffsetCommitResponse,
                 wire::StreamsGroupHeartbeatResponse, MarkerResponse, ShareOutcome>;

struct Answer {
  Token token = 0;
  Response response;
};

struct Output {
  std::vector<Answer> answers;
  std::optional<Append> append;
  std::vector<std::string> notes;  // for the log: rebalances, members that failed, and why
  bool group_refused = false;      // because of Caller::groups_full or bytes_left
};

// What a pass over the groups removes.
enum class Sweep : std::uint8_t {
  kExpired,         // the regular check; it also removes the offsets of deleted topics
  kDeletedTopics,   // their offsets
  kFinishedGroups,  // those with neither members nor offsets nor the state of a share partition
};

struct ListedOffset {
  base::GroupId group;
  base::TopicPartition partition;
  base::TopicId topic_id;  // zero in records of older versions
  base::Offset offset;
};

struct GroupSize {
  base::GroupId group;
  std::size_t members = 0;
};

// A committed offset. It points into the coordinator.
struct VisitedOffset {
  const base::GroupId* group = nullptr;
  const base::TopicName* topic = nullptr;
  base::TopicId topic_id;  // zero in records of older versions
  base::PartitionIndex partition;
  base::Offset offset;
  std::string_view metadata;
  base::ProducerId producer_id;        // kNoProducerId unless a transaction has committed it
  base::ProducerEpoch producer_epoch;  // the same, of a transaction of this cluster
};
using OffsetVisitor = std::function<void(const VisitedOffset&)>;

// Offsets of a group that lie in the wrong partition, because the topic has got more partitions
// since they were committed. At most kOffsetsInMoveMax, so that their records fit into a batch.
inline constexpr std::size_t kOffsetsInMoveMax = 100;
struct MovedOffsets {
  base::GroupId group;
  std::vector<std::pair<base::TopicPartition, wire::OffsetCommitValue>> offsets;
};
enum class MoveStep : std::uint8_t {
  kAdopt,   // in the right partition: store those that are newer than what is there
  kForget,  // then in the wrong one: remove them, and the group with its last offset
};

struct GroupMetrics {
  // Gauges.
  std::uint64_t groups = 0;
  std::uint64_t groups_empty = 0;  // this and the next three: classic groups
  std::uint64_t groups_preparing_rebalance = 0;
  std::uint64_t groups_completing_rebalance = 0;
  std::uint64_t groups_stable = 0;
  std::uint64_t consumer_groups_empty = 0;
  std::uint64_t consumer_groups_assigning = 0;
  std::uint64_t consumer_groups_reconciling = 0;
  std::uint64_t consumer_groups_stable = 0;
  std::uint64_t share_groups_empty = 0;
  std::uint64_t share_groups_stable = 0;
  std::array<std::uint64_t, kStreamsGroupStates> streams_groups{};  // by StreamsGroupState
  std::uint64_t members = 0;
  std::uint64_t offsets = 0;
  std::uint64_t batches_in_flight = 0;
  std::uint64_t memory_bytes = 0;  // of groups and offsets, estimated
  // Counters since activate().
  std::uint64_t rebalances_completed = 0;
  std::uint64_t consumer_rebalances = 0;  // group epochs
  std::uint64_t share_rebalances = 0;     // likewise
  std::uint64_t streams_rebalances = 0;   // likewise
  std::uint64_t offset_commits = 0;       // by partition, as the next two
  std::uint64_t offset_expirations = 0;
  std::uint64_t offset_deletions = 0;
};

struct Shard;

class GroupCoordinator {
 public:
  // `chance` makes member ids.
  GroupCoordinator(const GroupSettings& settings, base::Rng chance);
  GroupCoordinator(const GroupCoordinator&) = delete;
  GroupCoordinator& operator=(const GroupCoordinator&) = delete;
  ~GroupCoordinator();

  // --- load: only before activate() ---
  // The error names the record. Records of types that we do not know are passed over.
  [[nodiscard]] std::expected<void, std::string> replay(const LoadedRecord& loaded);
  void replay_marker(base::ProducerId producer_id, bool commit);
  void activate(const Moment& moment);
  // Answers everything that waits with kNotCoordinator.
  [[nodiscard]] Output resign();

  // --- requests: only while active ---
  [[nodiscard]] Output step(const Caller& caller, const wire::JoinGroupRequest& request,
                            const Moment& moment);
  [[nodiscard]] Output step(const Caller& caller, const wire::SyncGroupRequest& request,
                            const Moment& moment);
  [[nodiscard]] Output step(const Caller& caller, const wire::HeartbeatRequest& request,
                            const Moment& moment);
  [[nodiscard]] Output step(const Caller& caller, const wire::LeaveGroupRequest& request,
                            const Moment& moment);
  // `match` is used only during the call.
  [[nodiscard]] Output step(const Caller& caller,
                            const wire::ConsumerGroupHeartbeatRequest& request, RegexMatch* match,
                            const Moment& moment);
  // The driver does the outcome's work, and steps again with ShareWorkDone.
  [[nodiscard]] Output step(const Caller& caller, const ShareRequest& request,
                            const Moment& moment);
  // It sets `missing` during the call. They count only if the response has no error.
  [[nodiscard]] Output step(const Caller& caller, const wire::StreamsGroupHeartbeatRequest& request,
                            MissingTopics* missing, const Moment& moment);
  // Topics that do not exist, or may not be read, are the driver's to refuse; the others carry
  // their name and their id in all versions.
  [[nodiscard]] Output step(const Caller& caller, const wire::OffsetCommitRequest& request,
                            const Moment& moment);
  // Likewise. The offsets count when the transaction's marker says so. `guard`: see TxnProducer.
  [[nodiscard]] Output step(const Caller& caller, const wire::TxnOffsetCommitRequest& request,
                            std::uint64_t guard, const Moment& moment);
  [[nodiscard]] Output step(const Caller& caller, const TxnMarker& marker, const Moment& moment);
  [[nodiscard]] Output step(const Caller& caller, const wire::OffsetDeleteRequest& request,
                            const Moment& moment);
  // Only the groups of this partition.
  [[nodiscard]] Output step(const Caller& caller, const wire::DeleteGroupsRequest& request,
                            const Moment& moment);
  // One group of an OffsetFetch; groups_of() and response_of() (coord/offset_fetch_forms.h) know
  // the forms of all versions. Topics carry their names.
  [[nodiscard]] Output step(const Caller& caller, const OffsetFetchRequestGroup& request,
                            bool require_stable, const Moment& moment);

  // The response is a DeleteGroupsResponse with one result.
  [[nodiscard]] Output move(Token token, const MovedOffsets& moved, MoveStep move_step,
                            const Moment& moment);

  // --- what became of an append ---
  // The batch and all before it.
  [[nodiscard]] Output committed(std::uint64_t batch, const Moment& moment);
  // The batch was not written, nor will those after it be; `error` is the log's.
  [[nodiscard]] Output append_refused(std::uint64_t batch, wire::ErrorCode error,
                                      const Moment& moment);

  // --- time and metadata ---
  [[nodiscard]] Output step(Tick tick, const Moment& moment);
  [[nodiscard]] base::Instant wake_at() const;  // kNever: nothing waits for time
  // Also before activate(). A group looks at it on its next heartbeat.
  void set_image(std::shared_ptr<const metadata::Image> image);
  // The next Ticks do it, without waiting for the regular check.
  void sweep(Sweep what);

  // --- queries: committed state, without the offsets of deleted topics ---
  [[nodiscard]] OffsetFetchResponseGroup committed_offsets(
      const OffsetFetchRequestGroup& request) const;
  // Of all groups, `count_max` at most. Costs what it lists.
  [[nodiscard]] std::vector<ListedOffset> list_offsets(std::size_t count_max) const;
  [[nodiscard]] std::vector<GroupSize> list_sizes(std::size_t count_max) const;
  // In the order of group, topic and partition.
  void visit_offsets(const OffsetVisitor& visit) const;
  [[nodiscard]] wire::ListGroupsResponse list_groups(const wire::ListGroupsRequest& request) const;
  // Only the groups of this partition.
  [[nodiscard]] wire::DescribeGroupsResponse describe_groups(
      const wire::DescribeGroupsRequest& request, std::int16_t version) const;
  [[nodiscard]] wire::ConsumerGroupDescribeResponse describe_consumer_groups(
      const wire::ConsumerGroupDescribeRequest& request) const;
  [[nodiscard]] wire::ShareGroupDescribeResponse describe_share_groups(
      const wire::ShareGroupDescribeRequest& request) const;
  // Those that have state; nothing unless it is a share group.
  [[nodiscard]] std::optional<std::vector<base::TopicIdPartition>> share_partitions(
      const base::GroupId& id) const;
  [[nodiscard]] wire::StreamsGroupDescribeResponse describe_streams_groups(
      const wire::StreamsGroupDescribeRequest& request) const;
  // Of the groups that do not belong to partition `own` of so many. Looks at every group.
  [[nodiscard]] std::vector<MovedOffsets> misplaced(base::PartitionIndex own,
                                                    std::int32_t partitions) const;
  [[nodiscard]] GroupMetrics metrics() const;
  // Those it keeps in memory, uncommitted ones too. Costs nothing.
  [[nodiscard]] std::size_t group_count() const;
  // Of its groups, members and offsets, estimated. Costs nothing.
  [[nodiscard]] std::size_t memory_bytes() const;
  // The part of that which members and their assignments take. Costs nothing.
  [[nodiscard]] std::size_t member_bytes() const;
  // Those of deleted topics count until they are removed. Costs nothing.
  [[nodiscard]] std::uint64_t offset_count() const;
  // Of all that records have said, uncommitted ones too: equal for coordinators that have replayed
  // the same log. Looks at everything; for checkers.
  [[nodiscard]] std::uint64_t digest() const;

 private:
  std::unique_ptr<Shard> shard_;
};

}  // namespace moldau::coord
