#include "coord/internal/offsets.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/planted.h"
#include "coord/internal/groups.h"
#include "coord/internal/memory.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/shard.h"
#include "coord/internal/utf16.h"
#include "coord/offset_fetch_forms.h"
#include "coord/refusal.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// From version 9 a group that does not exist is said to be so (KIP-848).
constexpr std::int16_t kCommitNotFoundVersion = 9;

bool names_member(const wire::OffsetCommitRequest& request) {
  return request.generation_id_or_member_epoch >= 0 || !request.member_id.empty() ||
         request.group_instance_id.has_value();
}

ErrorCode check_member(const ClassicGroup* group, const wire::OffsetCommitRequest& request) {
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
  if (group->is(GroupState::kCompletingRebalance)) return ErrorCode::kRebalanceInProgress;
  if (base::planted(base::PlantedBug::kStableCannotCommit) && group->is(GroupState::kStable)) {
    return ErrorCode::kCoordinatorLoadInProgress;
  }
  return ErrorCode::kNone;
}

ErrorCode check_commit(const StoredGroup* stored, const ClassicGroup* group, const Caller& caller,
                       const wire::OffsetCommitRequest& request) {
  if (stored != nullptr) return check_member(group, request);
  if (request.generation_id_or_member_epoch < 0) return ErrorCode::kNone;
  return caller.version >= kCommitNotFoundVersion ? ErrorCode::kGroupIdNotFound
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

void refuse_commit(Step& step, const Caller& caller, const wire::OffsetCommitRequest& request,
                   ErrorCode error) {
  step.answers.push_back(
      {.token = caller.token, .response = refusal(request, caller.version, error)});
}

ErrorCode check_commit_size(const Shard& shard, const Caller& caller,
                            const wire::OffsetCommitRequest& request) {
  constexpr std::size_t kRecordBytes = 64;
  const base::GroupId& group = request.group_id;
  std::size_t written = 0;
  std::size_t growth = shard.durable.group(group) == nullptr ? group.view().size() : 0;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const std::size_t metadata =
          partition.committed_metadata ? partition.committed_metadata->size() : 0;
      written += kRecordBytes + group.view().size() + topic.name.view().size() + metadata;
      if (written > kCommitBytesMax) return ErrorCode::kInvalidCommitOffsetSize;
      const auto* now = shard.durable.offsets(group, topic.name, partition.partition_index);
      if (now == nullptr || !now->committed) {
        growth += kOffsetOverheadBytes + metadata;
      } else if (metadata > std::max(now->committed->metadata.size(), kOffsetMetadataBytesAlways)) {
        growth += metadata - now->committed->metadata.size();
      }
    }
  }
  return growth > caller.bytes_left ? ErrorCode::kCoordinatorNotAvailable : ErrorCode::kNone;
}

// --- fetch ---

using ResponseTopic = wire::OffsetFetchResponse::OffsetFetchResponseTopics;
using ResponsePartition = wire::OffsetFetchResponse::OffsetFetchResponsePartitions;

ResponsePartition answer_of(base::PartitionIndex partition, const PartitionOffsets* offsets,
                            const base::TopicId& topic_id, View view) {
  if (offsets == nullptr) return no_offset(partition);
  if (view == View::kLatest && !offsets->transactional.empty()) {
    return no_offset(partition, ErrorCode::kUnstableOffsetCommit);
  }
  if (!offsets->committed) return no_offset(partition);
  const CommittedOffset& committed = *offsets->committed;
  // The topic was deleted, and one of its name created, since.
  const bool both_known = !committed.topic_id.is_zero() && !topic_id.is_zero();
  if (both_known && committed.topic_id != topic_id) return no_offset(partition);
  ResponsePartition response;
  response.partition_index = partition;
  response.committed_offset = committed.offset;
  response.committed_leader_epoch = committed.leader_epoch;
  response.metadata = committed.metadata;
  return response;
}

const PartitionOffsets* at(const Timeline<PartitionOffsets>& timeline, View view) {
  return view == View::kCommitted ? timeline.committed() : timeline.latest();
}

void fetch_all(const GroupEntry& entry, View view, OffsetFetchResponseGroup& response) {
  for (const auto& [name, partitions] : entry.topics) {
    ResponseTopic topic;
    topic.name = name;
    for (const auto& [partition, timeline] : partitions) {
      const PartitionOffsets* offsets = at(timeline, view);
      if (offsets == nullptr || !offsets->committed) continue;
      topic.partitions.push_back(answer_of(partition, offsets, {}, view));
    }
    if (!topic.partitions.empty()) response.topics.push_back(std::move(topic));
  }
}

}  // namespace

void commit_offsets(Shard& shard, Step& step, const Caller& caller,
                    const wire::OffsetCommitRequest& request) {
  const StoredGroup* stored = shard.durable.group(request.group_id);
  ClassicGroup* group = shard.live.find(request.group_id);
  const ErrorCode error = check_commit(stored, group, caller, request);
  if (error != ErrorCode::kNone) return refuse_commit(step, caller, request, error);
  if (stored == nullptr && caller.groups_full) {
    step.group_refused = true;
    return refuse_commit(step, caller, request, ErrorCode::kCoordinatorNotAvailable);
  }
  if (const ErrorCode size = check_commit_size(shard, caller, request); size != ErrorCode::kNone) {
    step.group_refused = size == ErrorCode::kCoordinatorNotAvailable;
    return refuse_commit(step, caller, request, size);
  }
  // A commit is as good as a heartbeat.
  Member* member = group == nullptr ? nullptr : group->find(request.member_id);
  if (member != nullptr) restart_session(step, *group, *member);

  wire::OffsetCommitResponse response;
  const base::Timestamp expires = expire_timestamp(request, step.moment.wall);
  const auto metadata_max = static_cast<std::size_t>(shard.settings.offset_metadata_max);
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    answers.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = partition.partition_index;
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
                                           .unknown_tags = {}}});
    }
  }
  shard.totals.offset_commits += step.records.size();
  if (stored == nullptr && !step.records.empty()) {
    step.sequels.push_back(GroupCreated{.group = request.group_id});
  }
  step.held_back.push_back({.token = caller.token, .response = std::move(response)});
}

void delete_offsets(Shard& shard, Step& step, const Caller& caller,
                    const wire::OffsetDeleteRequest& request) {
  wire::OffsetDeleteResponse response;
  const GroupStatus status = status_of(shard, request.group_id);
  if (request.group_id.empty()) {
    response.error_code = ErrorCode::kInvalidGroupId;
  } else if (!status.exists) {
    response.error_code = ErrorCode::kGroupIdNotFound;
  } else if (!status.is_empty() && status.protocol_type != kConsumerProtocolType) {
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

OffsetFetchResponseGroup fetch_offsets(const DurableState& durable,
                                       const OffsetFetchRequestGroup& request, View view) {
  OffsetFetchResponseGroup response;
  response.group_id = request.group_id;
  const GroupEntry* entry = durable.entry(request.group_id);
  if (entry != nullptr) {
    const auto* group = view == View::kCommitted ? entry->group.committed() : entry->group.latest();
    if (group == nullptr) entry = nullptr;
  }
  if (!request.topics) {
    if (entry != nullptr) fetch_all(*entry, view, response);
    return response;
  }
  for (const auto& topic : *request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    answers.topic_id = topic.topic_id;
    answers.partitions.reserve(topic.partition_indexes.size());
    const GroupEntry::Partitions* partitions = nullptr;
    if (entry != nullptr) {
      const auto found = entry->topics.find(topic.name);
      if (found != entry->topics.end()) partitions = &found->second;
    }
    for (const base::PartitionIndex partition : topic.partition_indexes) {
      const PartitionOffsets* offsets = nullptr;
      if (partitions != nullptr) {
        const auto found = partitions->find(partition);
        if (found != partitions->end()) offsets = at(found->second, view);
      }
      answers.partitions.push_back(answer_of(partition, offsets, topic.topic_id, view));
    }
  }
  return response;
}

std::vector<ListedOffset> list_offsets(const DurableState& durable, std::size_t count_max) {
  std::vector<ListedOffset> listed;
  for (const auto& [group, entry] : durable.groups()) {
    for (const auto& [topic, partitions] : entry.topics) {
      for (const auto& [partition, timeline] : partitions) {
        const PartitionOffsets* offsets = timeline.committed();
        if (offsets == nullptr || !offsets->committed) continue;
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
