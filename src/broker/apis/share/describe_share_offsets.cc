// DescribeShareGroupOffsets: the start offsets from the share coordinators, and for the lag the
// ends from the leaders. Order of checks as in KafkaApis.scala, GroupCoordinatorService.java (4.4).
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "apis/append.h"
#include "apis/ask_coordinator.h"
#include "apis/share/share_offsets.h"
#include "apis/share/share_waits.h"
#include "apis/share/share_work.h"
#include "rt/call_all.h"
#include "wire/list_offsets_request.h"
#include "wire/list_offsets_response.h"
#include "wire/lists_tags.h"
#include "wire/share_tags.h"
#include "wire/special_values.h"
#include "wire/tag_content.h"
#include "wire/topic_entry.h"
#include "wire/waits_tags.h"

namespace moldau::broker {
namespace {

using ShareOffsetsAsked =
    wire::DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestGroup;
using ShareOffsetsTold =
    wire::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup;
using SharePlaces = std::vector<base::TopicIdPartition>;
using ShareSummaries = std::map<base::TopicIdPartition, ShareStateResult>;
struct PartitionEnd {
  std::expected<base::Offset, wire::ErrorCode> offset;
  wire::UnknownTags waits{};
};
using PartitionEnds = std::map<base::TopicIdPartition, PartitionEnd>;

// Metrics do without a share coordinator that takes longer.
constexpr base::Duration kStartsPatience = std::chrono::seconds(1);

rt::Task<std::expected<SharePlaces, wire::ErrorCode>> share_places_here(
    ApiContext* shard, base::TopicIdPartition coordinator, base::GroupId group) {
  const GroupDriver* driver = shard->groups().find(coordinator);
  if (driver == nullptr) co_return std::unexpected(wire::ErrorCode::kNotCoordinator);
  const coord::GroupCoordinator* reader = CO_TRY(driver->reader());
  co_return reader->share_partitions(group).value_or(SharePlaces());
}

rt::Task<ShareSummaries> summarize_shares(ApiContext* shard, base::GroupId group,
                                          SharePlaces places) {
  ShareSummaries summaries;
  for (std::size_t from = 0; from < places.size(); from += kSharePartitionsAtOnceMax) {
    const std::size_t end = std::min(places.size(), from + kSharePartitionsAtOnceMax);
    rt::CallAll<ShareStateResult> calls(shard->loop());
    for (std::size_t i = from; i < end; ++i) {
      calls.add(shard->loop(), shard->share_states().summarize({.group = group,
                                                                .topic = places[i].topic_id,
                                                                .partition = places[i].partition}));
    }
    std::vector<ShareStateResult> results = co_await calls;
    for (std::size_t i = from; i < end; ++i) summaries[places[i]] = std::move(results[i - from]);
  }
  co_return summaries;
}

rt::Task<PartitionEnds> end_of_own(ApiContext* shard, base::TopicIdPartition place) {
  const auto ready = co_await prepared_partition(*shard, place, base::kNoLeaderEpoch);
  if (!ready) co_return PartitionEnds{{place, {std::unexpected(ready.error())}}};
  co_return PartitionEnds{{place, {(*ready)->readable_end(false)}}};
}

// `places` ascend.
rt::Task<PartitionEnds> ends_at_leader(ApiContext* shard, ImagePtr image, base::BrokerId leader,
                                       SharePlaces places, const base::GroupId* waits_of) {
  wire::ListOffsetsRequest request;
  if (waits_of != nullptr) {
    request.unknown_tags.push_back(
        {.tag = wire::kShareWaitsOfTag,
         .bytes = base::SharedBytes::copy_of(base::as_bytes(waits_of->view()))});
  }
  request.replica_id = base::kNoBroker;
  request.timeout_ms = std::chrono::seconds(10);
  for (const base::TopicIdPartition& place : places) {
    const base::TopicName& topic = image->topic(place.topic_id)->name;
    auto& partition = wire::entry_of_topic(request.topics, topic).partitions.emplace_back();
    partition.partition_index = place.partition;
    partition.timestamp = wire::kLatestTimestamp;
  }
  const auto response = co_await shard->replicas().brokers().call<wire::ListOffsetsResponse>(
      leader, std::move(request));
  PartitionEnds ends;
  if (!response) co_return ends;
  for (const auto& topic : response->topics) {
    const metadata::Topic* known = image->topic(topic.name.view());
    if (known == nullptr) continue;
    for (const auto& partition : topic.partitions) {
      auto& end = ends[{.topic_id = known->id, .partition = partition.partition_index}];
      end.offset = partition.offset;
      if (const auto waits = wire::share_waits_in(partition.unknown_tags)) {
        end.waits = {wire::share_waits_tag(*waits)};
      }
      if (partition.error_code != wire::ErrorCode::kNone)
        end.offset = std::unexpected(partition.error_code);
    }
  }
  co_return ends;
}

// A leader has chosen the start offset 0, and has written nothing since.
bool is_unread_share(const ShareState& state) {
  return state.start_offset.value() == 0 && state.delivery_complete_count < 0;
}

bool has_share_lag(const ShareStateResult& summary) {
  return summary.error == wire::ErrorCode::kNone && summary.state.start_offset.value() >= 0 &&
         (summary.state.delivery_complete_count >= 0 || is_unread_share(summary.state));
}

// Without those whose leader does not respond. `waits_of`: the group, if the client asks for that.
rt::Task<PartitionEnds> ends_for_lag(ApiContext* shard, const ShareSummaries* summaries,
                                     const base::GroupId* waits_of) {
  const ImagePtr image = shard->image();
  std::map<base::BrokerId, SharePlaces> by_leader;
  ShareWaitTags own_waits;
  rt::CallAll<PartitionEnds> calls(shard->loop());
  for (const auto& [place, summary] : *summaries) {
    const metadata::Partition* partition = image->partition(place);
    if (!has_share_lag(summary) || partition == nullptr || !partition->has_leader()) continue;
    if (partition->leader != shard->node_id()) {
      by_leader[partition->leader].push_back(place);
    } else if (const auto at = locate(*shard, image->topic(place.topic_id),
                                      wire::ErrorCode::kUnknownTopicId, place.partition)) {
      calls.add(at->shard->loop(), end_of_own(at->shard, place));
      own_waits.try_emplace(place);
    }
  }
  for (auto& [leader, places] : by_leader) {
    calls.add(shard->loop(), ends_at_leader(shard, image, leader, std::move(places), waits_of));
  }
  PartitionEnds ends;
  for (PartitionEnds& some : co_await calls) ends.merge(some);
  if (waits_of == nullptr) co_return ends;
  co_await find_share_waits(shard, *waits_of, &own_waits);
  for (auto& [place, waits] : own_waits) ends[place].waits = std::move(waits);
  co_return ends;
}

void add_share_offset(ShareOffsetsTold& told, const base::TopicName& topic,
                      const base::TopicIdPartition& place, wire::ErrorCode error) {
  auto& partition =
      wire::entry_of_topic(told.topics, topic, place.topic_id).partitions.emplace_back();
  partition.partition_index = place.partition;
  partition.start_offset = base::kNoOffset;
  partition.error_code = error;
  if (error != wire::ErrorCode::kNone) partition.error_message = share_error_text(error);
}

// Partitions that do not exist or may not be seen go into the response at once.
void list_named_shares(ApiContext& shard, const RequestContext& context,
                       const metadata::Image& image, const ShareOffsetsAsked& asked,
                       ShareOffsetsTold& told, std::set<base::TopicIdPartition>& places) {
  ASSERT(asked.topics.has_value());
  for (const auto& topic : *asked.topics) {
    const bool allowed = may(shard, context, Operation::kDescribe, topic.topic_name);
    const metadata::Topic* known = allowed ? image.topic(topic.topic_name.view()) : nullptr;
    for (const base::PartitionIndex index : topic.partitions) {
      if (known != nullptr) {
        places.insert({.topic_id = known->id, .partition = index});
        continue;
      }
      add_share_offset(
          told, topic.topic_name, {.topic_id = {}, .partition = index},
          allowed ? wire::ErrorCode::kNone : wire::ErrorCode::kTopicAuthorizationFailed);
    }
  }
}

// `image` has the topics of all summaries.
void add_share_lags(const metadata::Image& image, const ShareSummaries& summaries,
                    const PartitionEnds& ends, bool all_starts, ShareOffsetsTold& told) {
  for (const auto& [place, summary] : summaries) {
    // Kafka says "no offset" for any error, and so hides a share coordinator that is away.
    const bool absent = summary.error == wire::ErrorCode::kUnknownTopicOrPartition ||
                        summary.error == wire::ErrorCode::kInvalidRequest;
    wire::ErrorCode error = absent ? wire::ErrorCode::kNone : summary.error;
    std::int64_t lag = -1;
    if (has_share_lag(summary)) {
      const auto end = ends.find(place);
      if (end == ends.end() || !end->second.offset) {
        error =
            end == ends.end() ? wire::ErrorCode::kLeaderNotAvailable : end->second.offset.error();
      } else {
        const std::int64_t above = end->second.offset->value() - summary.state.start_offset.value();
        lag = std::max<std::int64_t>(
            std::max<std::int64_t>(above, 0) - std::max(summary.state.delivery_complete_count, 0),
            0);
      }
    }
    add_share_offset(told, image.topic(place.topic_id)->name, place, error);
    if (summary.error != wire::ErrorCode::kNone) continue;
    auto& partition = told.topics.back().partitions.back();
    partition.leader_epoch = summary.state.leader_epoch;
    // Kafka has no start offset before the first acknowledgement. We keep ours back only while the
    // partition is empty, so that no lag is hidden.
    if (!all_starts && lag == 0 && is_unread_share(summary.state)) continue;
    partition.start_offset = summary.state.start_offset;
    partition.lag = lag;
    if (lag <= 0) continue;
    // A leader learns of a reset only with its next summary, and has the old numbers until then.
    const auto waits = wire::share_waits_in(ends.at(place).waits);
    if (waits && waits->backoff + waits->delay + waits->key <= lag) {
      partition.unknown_tags = ends.at(place).waits;
    }
  }
}

rt::Task<ShareOffsetsTold> describe_share_offsets(ApiContext* shard, const RequestContext* context,
                                                  ShareOffsetsAsked asked) {
  ShareOffsetsTold told;
  told.group_id = asked.group_id;
  if (!why_no_share_groups(*shard).empty()) {
    told.error_code = wire::ErrorCode::kUnsupportedVersion;
  } else if (!may(*shard, *context, Operation::kDescribe, asked.group_id)) {
    told.error_code = wire::ErrorCode::kGroupAuthorizationFailed;
  }
  if (told.error_code != wire::ErrorCode::kNone) co_return told;
  const ImagePtr image = shard->image();
  ShareOffsetsTold refused;
  SharePlaces places;
  if (asked.topics) {
    std::set<base::TopicIdPartition> named;
    list_named_shares(*shard, *context, *image, asked, refused, named);
    places.assign(named.begin(), named.end());
  } else {
    std::expected<SharePlaces, wire::ErrorCode> all =
        std::unexpected(wire::ErrorCode::kNotCoordinator);
    if (const auto at = locate_coordinator(*shard, asked.group_id)) {
      all = co_await rt::call(shard->loop(), at->shard->loop(),
                              share_places_here(at->shard, at->id, asked.group_id));
    }
    if (!all) {
      told.error_code = all.error();
      co_return told;
    }
    places = std::move(*all);
    std::erase_if(places,
                  [&](const auto& place) { return image->topic(place.topic_id) == nullptr; });
    const std::size_t hidden = std::erase_if(places, [&](const base::TopicIdPartition& place) {
      return !may_see(*shard, *context, image->topic(place.topic_id)->name);
    });
    if (hidden > 0 && wire::has_tag(asked.unknown_tags, wire::kLeftOutTag))
      told.unknown_tags.push_back({.tag = wire::kLeftOutTag, .bytes = {}});
  }
  const ShareSummaries summaries =
      co_await summarize_shares(shard, asked.group_id, std::move(places));
  const bool asks_waits = wire::has_tag(asked.unknown_tags, wire::kShareWaitsTag);
  const PartitionEnds ends =
      co_await ends_for_lag(shard, &summaries, asks_waits ? &asked.group_id : nullptr);
  add_share_lags(*image, summaries, ends, wire::asks_all_share_starts(asked.unknown_tags), told);
  append(told.topics, std::move(refused.topics));
  co_return told;
}

}  // namespace

rt::Task<std::vector<ShareGroupStart>> share_group_starts(ApiContext* shard,
                                                          std::size_t count_max) {
  wire::ListGroupsRequest of_shares;
  of_shares.types_filter = {"share"};
  std::vector<SharePartitionKey> keys;
  shard->groups().for_each([&](const GroupDriver& driver) {
    const auto reader = driver.reader();
    if (!reader) return;
    for (const auto& group : (*reader)->list_groups(of_shares).groups) {
      for (const auto& place :
           (*reader)->share_partitions(group.group_id).value_or(SharePlaces())) {
        if (keys.size() == count_max) return;
        keys.push_back(
            {.group = group.group_id, .topic = place.topic_id, .partition = place.partition});
      }
    }
  });
  rt::CallAll<ShareStateResult> calls(shard->loop());
  for (const SharePartitionKey& key : keys) {
    calls.add(shard->loop(), shard->share_states().summarize(key, kStartsPatience));
  }
  const std::vector<ShareStateResult> summaries = co_await calls;
  std::vector<ShareGroupStart> starts;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const ShareState& state = summaries[i].state;
    if (summaries[i].error != wire::ErrorCode::kNone || state.start_offset.value() < 0) continue;
    starts.push_back({.key = std::move(keys[i]),
                      .start_offset = state.start_offset,
                      .delivery_complete_count = state.delivery_complete_count});
  }
  co_return starts;
}

rt::Task<wire::DescribeShareGroupOffsetsResponse> handle_describe_share_offsets(
    ApiContext* shard, RequestContext context, wire::DescribeShareGroupOffsetsRequest request) {
  wire::DescribeShareGroupOffsetsResponse response;
  std::set<base::GroupId> whole;  // all offsets of a group are many, so they are given once
  for (ShareOffsetsAsked& asked : request.groups) {
    if (!asked.topics && !whole.insert(asked.group_id).second) continue;
    response.groups.push_back(co_await describe_share_offsets(shard, &context, std::move(asked)));
  }
  co_return response;
}

}  // namespace moldau::broker
