// ListOffsets and OffsetForLeaderEpoch: questions about one partition's log, each asked on the
// partition's loop.
#include <map>
#include <set>
#include <vector>

#include "apis/api_context.h"
#include "apis/ask_partitions.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/on_partition.h"
#include "apis/share/share_waits.h"
#include "replication/read_policy.h"
#include "replication/topic_lookup.h"
#include "wire/special_values.h"
#include "wire/tag_content.h"
#include "wire/waits_tags.h"

namespace moldau::broker {
namespace {

constexpr base::BrokerId kConsumer{-1};
constexpr std::int16_t kOffsetNotAvailableVersion = 5;
constexpr std::int16_t kLeaderEpochVersion = 4;
constexpr std::int16_t kEpochEndReplicaVersion = 3;

using ListedOffset = wire::ListOffsetsResponse::ListOffsetsPartitionResponse;

// The version that brought a special timestamp; asking earlier is an error.
bool is_supported(base::Timestamp timestamp, std::int16_t version) {
  if (timestamp >= wire::kEarliestTimestamp) return true;
  if (timestamp == wire::kMaxTimestamp) return version >= 7;
  if (timestamp == wire::kEarliestLocalTimestamp) return version >= 8;
  if (timestamp == wire::kLatestTieredTimestamp) return version >= 9;
  if (timestamp == wire::kEarliestPendingUploadTimestamp) return version >= 11;
  return false;
}

struct ListTerms {
  base::Timestamp timestamp;
  base::LeaderEpoch current_leader_epoch;
  base::BrokerId replica;
  bool committed = false;
  std::int16_t version = 0;
};

base::Offset visible_end(const Partition& partition, const ListTerms& terms) {
  if (terms.replica != kConsumer) return partition.log()->end_offset();
  return partition.readable_end(terms.committed);
}

void set(ListedOffset& listed, const storage::FoundOffset& found) {
  listed.offset = found.offset;
  listed.timestamp = found.timestamp;
  listed.leader_epoch = found.leader_epoch;
}

// The last offset in the store, or the first one that is not; -1 when there is none, or it is not
// known yet.
base::Offset tiered_offset(const Partition& partition, base::Timestamp which) {
  if (partition.remote_log() == nullptr) return base::kNoOffset;
  const RemoteLog::Extent extent = partition.remote_log()->extent();
  if (which == wire::kLatestTieredTimestamp) {
    return extent.copied_upto > extent.log_start ? extent.copied_upto - 1 : base::kNoOffset;
  }
  const bool known =
      extent.copied_upto != base::kNoOffset || extent.local_start == extent.log_start;
  return known ? std::max(extent.copied_upto, extent.log_start) : base::kNoOffset;
}

// A new leader may have committed records beyond its high watermark, so it cannot tell where the
// log ends, or that no record is as late as some time.
wire::ErrorCode doubt_about_end(const Partition& partition, const ListTerms& terms) {
  using enum wire::ErrorCode;
  if (terms.replica != kConsumer || !partition.replica()->high_watermark_lags()) return kNone;
  return terms.version >= kOffsetNotAvailableVersion ? kOffsetNotAvailable : kLeaderNotAvailable;
}

rt::Task<> look_up(Partition& partition, const ListTerms terms, ListedOffset& listed) {
  storage::Log& log = *partition.log();
  const base::Offset end = visible_end(partition, terms);
  const wire::ErrorCode doubt = doubt_about_end(partition, terms);
  if (terms.timestamp == wire::kLatestTimestamp) {
    listed.error_code = doubt;
    if (doubt != wire::ErrorCode::kNone) co_return;
    set(listed, {.offset = end, .leader_epoch = log.latest_epoch().value_or(base::kNoLeaderEpoch)});
    co_return;
  }
  if (terms.timestamp == wire::kEarliestTimestamp ||
      terms.timestamp == wire::kEarliestLocalTimestamp) {
    const base::Offset start = terms.timestamp == wire::kEarliestTimestamp
                                   ? log.log_start_offset()
                                   : log.local_log_start_offset();
    set(listed, {.offset = start,
                 .leader_epoch = log.epoch_for_offset(start).value_or(base::kNoLeaderEpoch)});
    co_return;
  }
  if (terms.timestamp < wire::kMaxTimestamp) {
    const base::Offset offset = tiered_offset(partition, terms.timestamp);
    if (offset == base::kNoOffset) co_return;
    set(listed, {.offset = offset,
                 .leader_epoch = log.epoch_for_offset(offset).value_or(base::kNoLeaderEpoch)});
    co_return;
  }
  const base::LeaderEpoch epoch = partition.replica()->leader_epoch();
  const auto found = terms.timestamp == wire::kMaxTimestamp
                         ? co_await log.offset_for_max_timestamp()
                         : co_await log.offset_for_timestamp(terms.timestamp, end);
  if (!found) {
    listed.error_code = error_of(found.error());
  } else if (partition.check_read(epoch, false) != wire::ErrorCode::kNone) {
    // The search may have met damage, and passed records that the next leader has.
    listed.error_code = wire::ErrorCode::kNotLeaderOrFollower;
  } else if (*found && (*found)->offset < end) {
    set(listed, **found);
  } else {
    listed.error_code = doubt;
  }
}

rt::Task<ListedOffset> list_here(ApiContext& shard, base::TopicIdPartition id, ListTerms terms) {
  ListedOffset listed;
  listed.partition_index = id.partition;
  auto ready = co_await prepared_partition(shard, id, terms.current_leader_epoch,
                                           terms.replica != kDebuggingReplica);
  if (!ready) {
    listed.error_code = ready.error();
    co_return listed;
  }
  const Partition::Use use(**ready);
  co_await look_up(**ready, terms, listed);
  if (terms.version < kLeaderEpochVersion) listed.leader_epoch = base::kNoLeaderEpoch;
  co_return listed;
}

using EpochEnd = wire::OffsetForLeaderEpochResponse::EpochEndOffset;

struct EpochTerms {
  base::LeaderEpoch current;
  base::LeaderEpoch requested;
  bool of_consumer = false;
  bool of_this_log = false;  // the epoch cannot come from another cluster
};

rt::Task<EpochEnd> epoch_end_here(ApiContext& shard, base::TopicIdPartition id, EpochTerms terms) {
  EpochEnd end;
  end.partition = id.partition;
  auto ready = co_await prepared_partition(shard, id, terms.current);
  if (!ready) {
    end.error_code = ready.error();
    // LeaderCheck takes this error as proof that the broker never led in that epoch. A replica
    // that has taken no role since the start knows no epoch at all.
    if (end.error_code == wire::ErrorCode::kUnknownLeaderEpoch) {
      const ImagePtr image = shard.image();
      const metadata::Partition* known = image->partition(id);
      if (known == nullptr || known->leader_epoch >= terms.current) {
        end.error_code = wire::ErrorCode::kNotLeaderOrFollower;
      }
    }
    co_return end;
  }
  if ((*ready)->replica()->may_yield()) {
    end.error_code = wire::ErrorCode::kOffsetNotAvailable;
    co_return end;
  }
  if (terms.of_consumer && !terms.of_this_log) {
    const auto told = shard.replicas().read_policy().end_of_epoch(**ready, terms.requested);
    if (!told) {
      end.error_code = told.error();
      co_return end;
    }
    if (const std::optional<base::Offset> by_terms = *told) {
      end.leader_epoch = terms.requested;
      end.end_offset = *by_terms;
      co_return end;
    }
  }
  const auto found =
      terms.of_consumer
          ? (*ready)->recovery().claims.end_for_consumer(terms.requested)
          : (*ready)->replica()->end_offset_for(terms.requested, (*ready)->log()->epochs());
  end.leader_epoch = found.epoch;
  end.end_offset = found.end_offset;
  co_return end;
}

// Each partition that the request names once, and those that it names again.
struct Named {
  explicit Named(const wire::ListOffsetsRequest& request) {
    for (const auto& topic : request.topics) {
      for (const auto& asked : topic.partitions) {
        const base::TopicPartition partition{topic.name, asked.partition_index};
        if (!once.insert(partition).second) again.insert(partition);
      }
    }
  }
  std::set<base::TopicPartition> once;
  std::set<base::TopicPartition> again;
};

// The broker that describes a share group has checked its client's rights.
rt::Task<> add_share_waits(ApiContext* shard, const RequestContext* context, base::GroupId group,
                           std::vector<PartitionQuestion<ListedOffset, ListTerms>>* questions) {
  if (!shard->authorizer().allows(*context, Operation::kClusterAction, ResourceType::kCluster,
                                  kClusterResource)) {
    co_return;
  }
  ShareWaitTags waits;
  for (const auto& question : *questions) waits.try_emplace(question.at.id);
  co_await find_share_waits(shard, std::move(group), &waits);
  for (auto& question : *questions) question.answer.unknown_tags = waits[question.at.id];
}

}  // namespace

rt::Task<wire::ListOffsetsResponse> handle_list_offsets(ApiContext& shard, RequestContext context,
                                                        wire::ListOffsetsRequest request) {
  wire::ListOffsetsResponse response;
  const ImagePtr image = shard.image();
  Named named(request);
  std::map<base::TopicName, std::size_t> places;  // of topics in the response
  std::vector<PartitionQuestion<ListedOffset, ListTerms>> questions;
  for (const auto& topic : request.topics) {
    const auto [place, first] = places.try_emplace(topic.name, response.topics.size());
    auto& answered = first ? response.topics.emplace_back() : response.topics[place->second];
    answered.name = topic.name;
    const FoundTopic found = find_topic(*image, topic.name, {}, false);
    const bool allowed = shard.authorizer().authorize(context, Operation::kDescribe,
                                                      ResourceType::kTopic, topic.name.view());
    for (const auto& asked : topic.partitions) {
      const base::TopicPartition partition{topic.name, asked.partition_index};
      if (named.once.erase(partition) == 0) continue;  // It has its answer.
      auto& listed = answered.partitions.emplace_back();
      listed.partition_index = asked.partition_index;
      const auto located = locate(shard, found.topic, found.error, asked.partition_index);
      if (!allowed) {
        listed.error_code = wire::ErrorCode::kTopicAuthorizationFailed;
      } else if (named.again.contains(partition)) {
        listed.error_code = wire::ErrorCode::kInvalidRequest;
      } else if (!is_supported(asked.timestamp, context.api_version)) {
        listed.error_code = wire::ErrorCode::kUnsupportedVersion;
      } else if (!located) {
        listed.error_code = located.error();
      } else {
        questions.push_back({.at = *located,
                             .terms = {.timestamp = asked.timestamp,
                                       .current_leader_epoch = asked.current_leader_epoch,
                                       .replica = request.replica_id,
                                       .committed = request.isolation_level == kReadCommitted,
                                       .version = context.api_version},
                             .topic = place->second,
                             .partition = answered.partitions.size() - 1,
                             .answer = {}});
      }
    }
  }
  questions = co_await ask_partitions(shard, std::move(questions), &list_here);
  if (const auto group = wire::tag_content(request.unknown_tags, wire::kShareWaitsOfTag);
      !group.empty()) {
    co_await add_share_waits(&shard, &context,
                             base::GroupId(std::string(base::as_text(group.span()))), &questions);
  }
  for (auto& question : questions) {
    response.topics[question.topic].partitions[question.partition] = std::move(question.answer);
  }
  co_return response;
}

rt::Task<wire::OffsetForLeaderEpochResponse> handle_offset_for_leader_epoch(
    ApiContext& shard, RequestContext context, wire::OffsetForLeaderEpochRequest request) {
  wire::OffsetForLeaderEpochResponse response;
  // Followers ask for all topics.
  const bool for_brokers = shard.authorizer().allows(context, Operation::kClusterAction,
                                                     ResourceType::kCluster, kClusterResource);
  const ImagePtr image = shard.image();
  const bool of_this_log =
      shard.replicas().read_policy().copies_log(context.client_id) ||
      (context.api_version >= kEpochEndReplicaVersion && request.replica_id == kDebuggingReplica);
  std::vector<PartitionQuestion<EpochEnd, EpochTerms>> questions;
  for (const auto& topic : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.topic = topic.topic;
    const FoundTopic found = find_topic(*image, topic.topic, {}, false);
    const bool allowed =
        for_brokers || shard.authorizer().authorize(context, Operation::kDescribe,
                                                    ResourceType::kTopic, topic.topic.view());
    for (const auto& asked : topic.partitions) {
      auto& end = answered.partitions.emplace_back();
      end.partition = asked.partition;
      const auto located = locate(shard, found.topic, found.error, asked.partition);
      if (!allowed) {
        end.error_code = wire::ErrorCode::kTopicAuthorizationFailed;
      } else if (!located) {
        end.error_code = located.error();
      } else {
        questions.push_back({.at = *located,
                             .terms = {.current = asked.current_leader_epoch,
                                       .requested = asked.leader_epoch,
                                       .of_consumer = request.replica_id < base::BrokerId(0),
                                       .of_this_log = of_this_log},
                             .topic = response.topics.size() - 1,
                             .partition = answered.partitions.size() - 1,
                             .answer = {}});
      }
    }
  }
  questions = co_await ask_partitions(shard, std::move(questions), &epoch_end_here);
  for (auto& question : questions) {
    response.topics[question.topic].partitions[question.partition] = std::move(question.answer);
  }
  co_return response;
}

}  // namespace moldau::broker
