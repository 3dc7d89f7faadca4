#include "coord/internal/offsets.h"

#include <algorithm>
#include <limits>
#include <type_traits>
#include <utility>

#include "base/planted.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/groups.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/memory.h"
#include "coord/internal/present_topic.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/returning_topics.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_groups.h"
#include "coord/internal/streams_requests.h"
#include "coord/internal/streams_step.h"
#include "coord/internal/utf16.h"
#include "coord/offset_fetch_forms.h"
#include "coord/refusal.h"
#include "wire/copied_offsets.h"
#include "wire/group_tags.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// From these versions a commit knows the errors of the consumer protocol (KIP-848, KIP-1319).
constexpr std::int16_t kCommitEpochVersion = 9;
constexpr std::int16_t kTxnCommitEpochVersion = 6;
// Open transactions that may have an offset of one partition when the memory is used up.
constexpr std::size_t kOpenOffsetsAlways = 4;

template <class Request>
constexpr bool kInTransaction = std::is_same_v<Request, wire::TxnOffsetCommitRequest>;

template <class Request>
bool knows_epochs(const Caller& caller) {
  return caller.version >= (kInTransaction<Request> ? kTxnCommitEpochVersion : kCommitEpochVersion);
}

template <class Request>
bool names_member(const Request& request) {
  return request.generation_id_or_member_epoch >= 0 || !request.member_id.empty() ||
         request.group_instance_id.has_value();
}

template <class Request>
bool is_copy(const Request& request) {
  return !kInTransaction<Request> && !names_member(request) &&
         wire::marks_copied_offsets(request.unknown_tags);
}

bool may_read(const GroupStatus& status, const base::TopicName& topic) {
  if (!status.exists || status.is_empty()) return false;
  return !status.knows_topics() || status.is_subscribed_to(topic);
}

// A copy that comes late must not replace the offsets with which a promotion has ended.
template <class Request>
bool is_late_copy(const Shard& shard, const Request& request, const base::TopicName& topic) {
  using enum CopiedTopic::Takes;
  const CopiedTopic::Takes takes = shard.copied(topic.view()).takes;
  return takes == kNoCopy ||
         (takes == kLastCopy && !wire::has_tag(request.unknown_tags, wire::kLastCopyTag));
}

// A job's members would go on from older offsets, so the link has to remove them first.
bool passes_members(const Shard& shard, const base::GroupId& group, const base::TopicName& topic,
                    const auto& partition) {
  return !wire::has_tag(partition.unknown_tags, wire::kTransactionalOffsetTag) &&
         returns_with_topic(shard, group, {topic, partition.partition_index},
                            partition.committed_offset);
}

template <class Request>
ErrorCode check_member(const ClassicGroup* group, const Request& request) {
  const bool empty = group == nullptr || group->is(GroupState::kEmpty);
  // Administrators, and consumers that manage their partitions themselves.
  if (request.generation_id_or_member_epoch < 0 && empty) return ErrorCode::kNone;
  if (!names_member(request) || group == nullptr) return ErrorCode::kUnknownMemberId;
  const ErrorCode error = group->check_member(request.member_id, request.group_instance_id);
  if (error != ErrorCode::kNone) return error;
  if (request.generation_id_or_member_epoch != group->generation() &&
      !base::planted(base::PlantedBug::kOldGenerationCommits)) {
    return ErrorCode::kIllegalGeneration;
  }
  // It knows the generation but not yet its assignment.
  if (group->is(GroupState::kCompletingRebalance) && !kInTransaction<Request>) {
    return ErrorCode::kRebalanceInProgress;
  }
  if (base::planted(base::PlantedBug::kStableCannotCommit) && group->is(GroupState::kStable)) {
    return ErrorCode::kCoordinatorLoadInProgress;
  }
  return ErrorCode::kNone;
}

// A commit may cross a heartbeat. An older epoch is good for partitions that the member has had
// since then without a break (KIP-1251).
template <class Request>
bool has_held_since(const CurrentAssignment& current, const Request& request) {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const base::TopicIdPartition place{.topic_id = topic.topic_id,
                                         .partition = partition.partition_index};
      const Holding* held = find_holding(current.assigned, place);
      if (held == nullptr) held = find_holding(current.revoking, place);
      if (held == nullptr || held->since_epoch > request.generation_id_or_member_epoch)
        return false;
    }
  }
  return true;
}

template <class Request>
ErrorCode check_consumer(const ConsumerGroup& group, const Caller& caller, const Request& request) {
  const std::int32_t epoch = request.generation_id_or_member_epoch;
  if (epoch < 0 && group.members().empty()) return ErrorCode::kNone;
  const ConsumerMember* member = group.find(request.member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  const bool classic = member->classic() != nullptr;
  if (!classic && !kInTransaction<Request> && !knows_epochs<Request>(caller)) {
    return ErrorCode::kUnsupportedVersion;
  }
  const CurrentAssignment& current = member->current();
  if (epoch == current.epoch || (epoch < current.epoch && has_held_since(current, request))) {
    return ErrorCode::kNone;
  }
  return classic || !knows_epochs<Request>(caller) ? ErrorCode::kIllegalGeneration
                                                   : ErrorCode::kStaleMemberEpoch;
}

template <class Request>
ErrorCode check_streams_member(const StreamsGroup& group, const Caller& caller,
                               const Request& request) {
  const std::int32_t epoch = request.generation_id_or_member_epoch;
  if (epoch < 0 && group.members().empty()) return ErrorCode::kNone;
  const StreamsMember* member = group.find(request.member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  const bool current = knows_epochs<Request>(caller);
  if (!kInTransaction<Request> && !current) return ErrorCode::kUnsupportedVersion;
  const HeldTasks& held = member->held();
  if (epoch == held.epoch || (epoch < held.epoch && has_run_since(group, held, request))) {
    return ErrorCode::kNone;
  }
  return current ? ErrorCode::kStaleMemberEpoch : ErrorCode::kIllegalGeneration;
}

template <class Request>
ErrorCode check_commit(Shard& shard, const Caller& caller, const Request& request) {
  if constexpr (kInTransaction<Request>) {
    // Without verification nobody else has looked, and such offsets would count at once.
    if (request.producer_id.value() < 0 || request.producer_epoch.value() < 0)
      return ErrorCode::kInvalidProducerIdMapping;
    // A consumer that has never joined may still name its group.instance.id.
    if (request.generation_id_or_member_epoch < 0 && !shard.copy_readers.admit(shard, request)) {
      return ErrorCode::kUnknownMemberId;
    }
  }
  if (share_group(shard, request.group_id) != nullptr) return ErrorCode::kGroupIdNotFound;
  // Producers before Kafka 2.5 name no member, and are fenced by their transactional id alone.
  if (kInTransaction<Request> && !names_member(request)) return ErrorCode::kNone;
  if (is_copy(request)) return ErrorCode::kNone;  // each topic is checked by itself
  const GroupStatus status = status_of(shard, request.group_id);
  if (status.consumers != nullptr) return check_consumer(*status.consumers, caller, request);
  if (status.streams != nullptr) return check_streams_member(*status.streams, caller, request);
  if (status.exists) return check_member(status.live, request);
  if (request.generation_id_or_member_epoch < 0) return ErrorCode::kNone;
  return knows_epochs<Request>(caller) ? ErrorCode::kUnknownMemberId
                                       : ErrorCode::kIllegalGeneration;
}

// When the offset ends, if the client has asked for a time of its own (versions 2 to 4).
base::Timestamp expire_timestamp(const wire::OffsetCommitRequest& request, base::Timestamp now) {
  const std::int64_t retention = request.retention_time_ms.count();
  if (retention == -1) return base::kNoTimestamp;
  std::int64_t end = 0;
  if (__builtin_add_overflow(now.value(), retention, &end)) {
    end = std::numeric_limits<std::int64_t>::max();
  }
  return base::Timestamp(end);
}

template <class Request>
ErrorCode check_commit_size(const Shard& shard, const Caller& caller, const Request& request) {
  constexpr std::size_t kRecordBytes = 64;
  const base::GroupId& group = request.group_id;
  std::size_t written = 0;
  std::size_t members_growth = 0;  // of offsets that are there
  std::size_t growth = shard.durable.group(group) == nullptr ? group.view().size() : 0;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const std::size_t metadata =
          partition.committed_metadata ? partition.committed_metadata->size() : 0;
      written += kRecordBytes + group.view().size() + topic.name.view().size() + metadata;
      if (written > kCommitBytesMax) return ErrorCode::kInvalidCommitOffsetSize;
      const auto* now = shard.durable.offsets(group, topic.name, partition.partition_index);
      if (now == nullptr || !now->committed ||
          (kInTransaction<Request> && now->transactional.size() >= kOpenOffsetsAlways)) {
        growth += kOffsetOverheadBytes + topic.name.view().size() + metadata;
      } else if (metadata > std::max(now->committed->metadata.size(), kOffsetMetadataBytesAlways)) {
        members_growth += metadata - now->committed->metadata.size();
      }
    }
  }
  const bool fits = growth <= caller.bytes_left &&
                    growth + members_growth <= caller.bytes_left + caller.reserve_bytes;
  return fits ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable;
}

wire::UnknownTags commit_tags(Upkeep& upkeep, const Moment& moment, bool copied,
                              base::Timestamp expires) {
  // The only version of the record that has such a time has no tagged fields.
  if (expires != base::kNoTimestamp) return {};
  wire::UnknownTags tags = wire::copied_offset_tags(copied);
  if (!moment.confirmed) {
    tags.push_back({.tag = wire::kUnconfirmedCommitTag, .bytes = {}});
    upkeep.confirmed_since.reset();
  }
  return tags;
}

wire::UnknownTags tags_of(const auto& partition, wire::UnknownTags tags) {
  if (wire::marks_copied_offsets(tags) &&
      wire::has_tag(partition.unknown_tags, wire::kTransactionalOffsetTag)) {
    tags.push_back({.tag = wire::kTransactionalOffsetTag, .bytes = {}});
    std::ranges::sort(tags, {}, &wire::UnknownTag::tag);
  }
  return tags;
}

// Whether the commit was taken. `expires`: kNoTimestamp for the broker's retention.
template <class Request>
bool take_commit(Shard& shard, Step& step, const Caller& caller, const Request& request,
                 base::Timestamp expires) {
  const bool exists = shard.durable.group(request.group_id) != nullptr;
  ErrorCode error = check_commit(shard, caller, request);
  if (error == ErrorCode::kNone) {
    error = !exists && caller.groups_full ? ErrorCode::kCoordinatorNotAvailable
                                          : check_commit_size(shard, caller, request);
    step.group_refused = error == ErrorCode::kCoordinatorNotAvailable;
  }
  if (error != ErrorCode::kNone) {
    step.answers.push_back(
        {.token = caller.token, .response = refusal(request, caller.version, error)});
    return false;
  }
  decltype(refusal(request, caller.version, error)) response;
  const auto metadata_max = static_cast<std::size_t>(shard.settings.offset_metadata_max);
  const bool copied = is_copy(request);
  const wire::UnknownTags tags = commit_tags(shard.upkeep, step.moment, copied, expires);
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    answers.topic_id = topic.topic_id;
    // A commit that was slow must not replace the offset of a new topic with the same name.
    const bool deleted = !PresentTopic(shard, topic.name).is(topic.topic_id);
    const bool late = copied && is_late_copy(shard, request, topic.name);
    const bool read_here = copied && may_read(status_of(shard, request.group_id), topic.name);
    for (const auto& partition : topic.partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = partition.partition_index;
      if (deleted) {
        answer.error_code = ErrorCode::kUnknownTopicOrPartition;
        continue;
      }
      if (late || (read_here && !passes_members(shard, request.group_id, topic.name, partition))) {
        answer.error_code =
            late ? ErrorCode::kUnstableOffsetCommit : ErrorCode::kGroupSubscribedToTopic;
        continue;
      }
      if (read_here) doubt_members(shard, request.group_id, step.moment.now);
      const std::string metadata = partition.committed_metadata.value_or("");
      if (metadata.size() > metadata_max && utf16_length(metadata) > metadata_max) {
        answer.error_code = ErrorCode::kOffsetMetadataTooLarge;
        continue;
      }
      step.records.push_back(OffsetRecord{
          .key = {.group = request.group_id,
                  .topic = topic.name,
                  .partition = partition.partition_index},
          .value = wire::OffsetCommitValue{.offset = partition.committed_offset,
                                           .leader_epoch = partition.committed_leader_epoch,
                                           .metadata = metadata,
                                           .commit_timestamp = step.moment.wall,
                                           .expire_timestamp = expires,
                                           .topic_id = topic.topic_id,
                                           .unknown_tags = tags_of(partition, tags)}});
    }
  }
  shard.totals.offset_commits += step.records.size();
  if (!exists && !step.records.empty()) {
    step.sequels.push_back(GroupCreated{.group = request.group_id});
  }
  step.held_back.push_back({.token = caller.token, .response = std::move(response)});
  return true;
}

// --- fetch ---

using ResponseTopic = wire::OffsetFetchResponse::OffsetFetchResponseTopics;
using ResponsePartition = wire::OffsetFetchResponse::OffsetFetchResponsePartitions;

struct AskedTags {
  bool origin = false;
  bool transactional = false;
};

ResponsePartition answer_of(base::PartitionIndex partition, const PartitionOffsets* offsets,
                            const PresentTopic& present, View view, AskedTags asked) {
  if (offsets == nullptr) return no_offset(partition);
  if (view == View::kLatest && present.in_transaction(*offsets)) {
    return no_offset(partition, ErrorCode::kUnstableOffsetCommit);
  }
  if (present.committed(offsets) == nullptr) return no_offset(partition);
  const CommittedOffset& committed = *offsets->committed;
  ResponsePartition response;
  response.partition_index = partition;
  response.committed_offset = committed.offset;
  response.committed_leader_epoch = committed.leader_epoch;
  response.metadata = committed.metadata;
  if (asked.origin) {
    response.unknown_tags.push_back(wire::offset_origin_tag(
        {.committed_at = committed.commit_timestamp, .copied = committed.copied}));
  }
  if (asked.transactional && committed.producer_id != base::kNoProducerId) {
    response.unknown_tags.push_back({.tag = wire::kTransactionalOffsetTag, .bytes = {}});
  }
  return response;
}

const PartitionOffsets* at(const Timeline<PartitionOffsets>& timeline, View view) {
  return view == View::kCommitted ? timeline.committed() : timeline.latest();
}

void fetch_all(const Shard& shard, const GroupEntry& entry, View view, AskedTags asked,
               OffsetFetchResponseGroup& response) {
  for (const auto& [name, partitions] : entry.topics) {
    ResponseTopic topic;
    topic.name = name;
    const PresentTopic present(shard, name);
    for (const auto& [partition, timeline] : partitions) {
      const PartitionOffsets* offsets = at(timeline, view);
      if (present.committed(offsets) == nullptr) continue;
      topic.partitions.push_back(answer_of(partition, offsets, present, view, asked));
    }
    if (!topic.partitions.empty()) response.topics.push_back(std::move(topic));
  }
}

}  // namespace

void commit_offsets(Shard& shard, Step& step, const Caller& caller,
                    const wire::OffsetCommitRequest& request) {
  if (!take_commit(shard, step, caller, request, expire_timestamp(request, step.moment.wall)))
    return;
  // In a classic group a commit is as good as a heartbeat.
  ClassicGroup* group = shard.live.find(request.group_id);
  Member* member = group == nullptr ? nullptr : group->find(request.member_id);
  if (member != nullptr) restart_session(step, *group, *member);
}

void commit_in_transaction(Shard& shard, Step& step, const Caller& caller,
                           const wire::TxnOffsetCommitRequest& request) {
  take_commit(shard, step, caller, request, base::kNoTimestamp);
}

ErrorCode check_fetching_member(const Shard& shard, const OffsetFetchRequestGroup& request) {
  if (!request.member_id && request.member_epoch < 0) return ErrorCode::kNone;
  if (const StreamsGroup* streams = streams_group(shard, request.group_id)) {
    const StreamsMember* member = request.member_id ? streams->find(*request.member_id) : nullptr;
    if (member == nullptr) return ErrorCode::kUnknownMemberId;
    const bool current = member->held().epoch == request.member_epoch;
    return current ? ErrorCode::kNone : ErrorCode::kStaleMemberEpoch;
  }
  const ConsumerGroup* group = consumer_group(shard, request.group_id);
  if (group == nullptr) return ErrorCode::kNone;
  const ConsumerMember* member = request.member_id ? group->find(*request.member_id) : nullptr;
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (member->current().epoch == request.member_epoch) return ErrorCode::kNone;
  return member->classic() != nullptr ? ErrorCode::kIllegalGeneration
                                      : ErrorCode::kStaleMemberEpoch;
}

void delete_offsets(Shard& shard, Step& step, const Caller& caller,
                    const wire::OffsetDeleteRequest& request) {
  wire::OffsetDeleteResponse response;
  const GroupStatus status = status_of(shard, request.group_id);
  if (request.group_id.empty()) {
    response.error_code = ErrorCode::kInvalidGroupId;
  } else if (!status.exists || status.shares != nullptr) {
    response.error_code = ErrorCode::kGroupIdNotFound;
  } else if (!status.is_empty() && !status.knows_topics()) {
    response.error_code = ErrorCode::kNonEmptyGroup;
  }
  if (response.error_code != ErrorCode::kNone) {
    return step.held_back.push_back({.token = caller.token, .response = std::move(response)});
  }
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    const bool subscribed = status.is_subscribed_to(topic.name);
    for (const auto& asked : topic.partitions) {
      const base::PartitionIndex partition = asked.partition_index;
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = partition;
      if (subscribed) {
        answer.error_code = ErrorCode::kGroupSubscribedToTopic;
      } else if (shard.durable.offsets(request.group_id, topic.name, partition) != nullptr) {
        step.records.push_back(offset_tombstone(request.group_id, topic.name, partition));
      }
    }
  }
  shard.totals.offset_deletions += step.records.size();
  step.held_back.push_back({.token = caller.token, .response = std::move(response)});
}

OffsetFetchResponseGroup fetch_offsets(const Shard& shard, const OffsetFetchRequestGroup& request,
                                       View view) {
  OffsetFetchResponseGroup response;
  response.group_id = request.group_id;
  const GroupEntry* entry = shard.durable.entry(request.group_id);
  if (entry != nullptr) {
    const auto* group = view == View::kCommitted ? entry->group.committed() : entry->group.latest();
    if (group == nullptr) entry = nullptr;
  }
  const AskedTags asked{wire::asks_offset_origins(request.unknown_tags),
                        wire::has_tag(request.unknown_tags, wire::kTransactionalOffsetTag)};
  if (!request.topics) {
    if (entry != nullptr) fetch_all(shard, *entry, view, asked, response);
    return response;
  }
  for (const auto& topic : *request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    answers.topic_id = topic.topic_id;
    answers.partitions.reserve(topic.partition_indexes.size());
    const GroupEntry::Partitions* partitions = nullptr;
    const PresentTopic present(shard, topic.name);
    if (entry != nullptr && (topic.topic_id.is_zero() || present.is(topic.topic_id))) {
      const auto found = entry->topics.find(topic.name);
      if (found != entry->topics.end()) partitions = &found->second;
    }
    for (const base::PartitionIndex partition : topic.partition_indexes) {
      const PartitionOffsets* offsets = nullptr;
      if (partitions != nullptr) {
        const auto found = partitions->find(partition);
        if (found != partitions->end()) offsets = at(found->second, view);
      }
      answers.partitions.push_back(answer_of(partition, offsets, present, view, asked));
    }
  }
  return response;
}

std::vector<ListedOffset> list_offsets(const Shard& shard, std::size_t count_max) {
  std::vector<ListedOffset> listed;
  for (const auto& [group, entry] : shard.durable.groups()) {
    for (const auto& [topic, partitions] : entry.topics) {
      const PresentTopic present(shard, topic);
      for (const auto& [partition, timeline] : partitions) {
        const PartitionOffsets* offsets = timeline.committed();
        if (present.committed(offsets) == nullptr) continue;
        if (listed.size() == count_max) return listed;
        listed.push_back({.group = group,
                          .partition = {.topic = topic, .partition = partition},
                          .topic_id = offsets->committed->topic_id,
                          .offset = offsets->committed->offset});
      }
    }
  }
  return listed;
}

OffsetRecord offset_tombstone(const base::GroupId& group, const base::TopicName& topic,
                              base::PartitionIndex partition) {
  return {.key = {.group = group, .topic = topic, .partition = partition}, .value = {}};
}

}  // namespace moldau::coord
