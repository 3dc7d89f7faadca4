// DeleteRecords: moves the log starts of partitions up, each on its own loop, all at the same time.
// Answered when the new start is durable, so that what was deleted stays away after a crash. Order
// of checks as in KafkaApis.scala, ReplicaManager.scala and Partition.scala (4.4).
#include <map>
#include <string>

#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/may.h"
#include "apis/on_partition.h"
#include "controller_server/admin_changes.h"
#include "metadata/reserved_topics.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"

namespace moldau::broker {
namespace {

// In place of an offset: everything that consumers may read.
constexpr base::Offset kToHighWatermark{-1};

using Deleted = wire::DeleteRecordsResponse::DeleteRecordsPartitionResult;

Deleted deleted_none(base::PartitionIndex partition, wire::ErrorCode error) {
  Deleted deleted;
  deleted.partition_index = partition;
  deleted.low_watermark = base::kNoOffset;
  deleted.error_code = error;
  return deleted;
}

struct Deletion {
  Deleted answer;
  bool start_moved = false;
};

// Else a follower that becomes the leader would serve the deleted records again.
rt::Task<wire::ErrorCode> wait_for_followers(rt::Loop* loop, Partition* partition,
                                             base::Offset start, base::Instant deadline) {
  for (;;) {
    if (const auto error = partition->check_read(base::kNoLeaderEpoch);
        error != wire::ErrorCode::kNone) {
      co_return error;
    }
    if (partition->replica()->low_watermark() >= start) co_return wire::ErrorCode::kNone;
    if (loop->now() >= deadline) co_return wire::ErrorCode::kRequestTimedOut;
    rt::TimedEvent moved(*loop, deadline);
    FetchWatch watch(moved);
    partition->watch(watch);
    co_await moved.wait();
  }
}

rt::Task<Deletion> delete_here(ApiContext& shard, base::TopicIdPartition id, base::Offset offset,
                               base::Instant deadline) {
  const auto ready = co_await prepared_partition(shard, id, base::kNoLeaderEpoch);
  if (!ready) co_return Deletion{.answer = deleted_none(id.partition, ready.error())};
  Partition& partition = **ready;
  const Partition::Use use(partition);
  // A hold may have come while the partition was loaded, or to this loop before the connection's.
  const ImagePtr image = shard.image();
  if ((partition.config().cleanup_compact && !partition.config().cleanup_delete) ||
      metadata::check_removal(*image, partition.topic().view(),
                              {metadata::TopicUse::Kind::kTrim})) {
    co_return Deletion{.answer = deleted_none(id.partition, wire::ErrorCode::kPolicyViolation)};
  }
  if (offset == kToHighWatermark) offset = partition.replica()->high_watermark();
  const base::Offset before = partition.log()->log_start_offset();
  const auto start = co_await partition.log()->delete_records_to(offset, storage::Remover::kTrim);
  if (!start) co_return Deletion{.answer = deleted_none(id.partition, error_of(start.error()))};
  Deletion deletion{.answer = {}, .start_moved = *start > before};
  deletion.answer.partition_index = id.partition;
  deletion.answer.low_watermark = *start;
  if (partition.is_leader() && partition.replica()->is_sole()) co_return deletion;
  const wire::ErrorCode error =
      co_await wait_for_followers(&shard.loop(), &partition, offset, deadline);
  if (error != wire::ErrorCode::kNone) deletion.answer = deleted_none(id.partition, error);
  co_return deletion;
}

std::string deletion_text(const base::TopicName& topic, const Deleted& deleted) {
  return "deleted the records of " + topic.value() + "-" +
         std::to_string(deleted.partition_index.value()) + " below offset " +
         std::to_string(deleted.low_watermark.value());
}

// Each partition once, with the offset that was named last.
using Wanted = std::map<base::TopicName, std::map<base::PartitionIndex, base::Offset>>;

Wanted wanted_of(const wire::DeleteRecordsRequest& request) {
  Wanted wanted;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      wanted[topic.name][partition.partition_index] = partition.offset;
    }
  }
  return wanted;
}

}  // namespace

rt::Task<wire::DeleteRecordsResponse> handle_delete_records(ApiContext& shard,
                                                            RequestContext context,
                                                            wire::DeleteRecordsRequest request) {
  const Wanted wanted = wanted_of(request);
  const ImagePtr image = shard.image();
  wire::DeleteRecordsResponse response;
  rt::CallAll<Deletion> calls(shard.loop());
  for (const auto& [name, partitions] : wanted) {
    auto& answered = response.topics.emplace_back();
    answered.name = name;
    const bool allowed = may(shard, context, Operation::kDelete, name);
    const FoundTopic found = find_topic(*image, name, {}, false);
    const auto refusal =
        metadata::check_removal(*image, name.view(), {metadata::TopicUse::Kind::kTrim});
    for (const auto& [index, offset] : partitions) {
      const auto located = locate(shard, found.topic, found.error, index);
      wire::ErrorCode error = located ? wire::ErrorCode::kNone : located.error();
      if (!allowed) {
        error = wire::ErrorCode::kTopicAuthorizationFailed;
      } else if (refusal && error != wire::ErrorCode::kUnknownTopicOrPartition) {
        error = refusal->code;
        if (name.view() == kAuditTopic || error == wire::ErrorCode::kPolicyViolation) {
          shard.audit().topic_refusal(context, "delete", name.view(), refusal->message);
        }
      }
      answered.partitions.push_back(deleted_none(index, error));
      if (error != wire::ErrorCode::kNone) continue;
      calls.add(located->shard->loop(), delete_here(*located->shard, located->id, offset,
                                                    shard.loop().now() + request.timeout_ms));
    }
  }
  auto deletions = co_await calls;
  auto next = deletions.begin();
  AdminChanges changes;
  for (auto& topic : response.topics) {
    for (Deleted& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone) continue;  // not asked
      partition = std::move(next->answer);
      if (next->start_moved) changes.add(deletion_text(topic.name, partition));
      ++next;
    }
  }
  tell(shard.purge_log(), context, changes);
  co_return response;
}

}  // namespace moldau::broker
