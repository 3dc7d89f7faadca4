#include "client/list_offsets.h"

#include <utility>

#include "base/result.h"
#include "client/internal/refusal.h"
#include "rt/call_all.h"
#include "wire/list_offsets_request.h"
#include "wire/list_offsets_response.h"
#include "wire/topic_entry.h"

namespace moldau::client {
namespace {

// From ListOffsets 10 on the request carries a timeout that only remote tiers need.
constexpr std::int16_t kListOffsetsVersionMax = 9;

wire::ListOffsetsRequest offsets_request(const OffsetQueries& queries, bool read_committed) {
  wire::ListOffsetsRequest request;
  request.replica_id = base::kNoBroker;
  request.isolation_level = read_committed ? 1 : 0;
  for (const OffsetQuery& query : queries) {
    auto& topic = wire::entry_of_topic(request.topics, query.partition.topic);
    topic.partitions.push_back({.partition_index = query.partition.partition,
                                .current_leader_epoch = query.leader_epoch,
                                .timestamp = query.timestamp});
  }
  return request;
}

ClientResult<ListedOffsets> listed_in(const ClientResult<wire::ListOffsetsResponse>& response) {
  if (!response) return std::unexpected(response.error());
  ListedOffsets listed;
  for (const auto& topic : response->topics) {
    for (const auto& said : topic.partitions) {
      const base::TopicPartition id{.topic = topic.name, .partition = said.partition_index};
      if (said.error_code == wire::ErrorCode::kNone) {
        listed[id] = ListedOffset{.offset = said.offset, .leader_epoch = said.leader_epoch};
      } else {
        listed[id] = std::unexpected(internal::refusal(id.to_string(), said.error_code));
      }
    }
  }
  return listed;
}

}  // namespace

rt::Task<ClientResult<ListedOffsets>> list_offsets(Channel* channel, OffsetQueries queries,
                                                   bool read_committed, base::Instant deadline) {
  const auto response = co_await channel->call<wire::ListOffsetsResponse>(
      offsets_request(queries, read_committed), wire::ListOffsetsRequest::kStableVersion, deadline);
  co_return listed_in(response);
}

rt::Task<ClientResult<ListedOffsets>> list_offsets(Cluster* cluster, base::BrokerId leader,
                                                   OffsetQueries queries, bool read_committed) {
  const auto response = co_await cluster->call_broker<wire::ListOffsetsResponse>(
      leader, offsets_request(queries, read_committed), kListOffsetsVersionMax);
  co_return listed_in(response);
}

rt::Task<ListedOffsets> list_offsets(Cluster* cluster, QueriesByLeader queries,
                                     bool read_committed) {
  rt::CallAll<ClientResult<wire::ListOffsetsResponse>> calls(cluster->loop());
  for (const auto& [leader, led] : queries) {
    calls.add(cluster->loop(), cluster->call_broker<wire::ListOffsetsResponse>(
                                   leader, offsets_request(led, read_committed)));
  }
  ListedOffsets listed;
  for (const auto& response : co_await calls) {
    if (auto some = listed_in(response)) listed.merge(*some);
  }
  co_return listed;
}

rt::Task<ClientResult<base::Offset>> list_offset(Cluster* cluster, base::BrokerId leader,
                                                 OffsetQuery query, bool read_committed) {
  const ListedOffsets listed =
      CO_TRY(co_await list_offsets(cluster, leader, OffsetQueries(1, query), read_committed));
  const auto found = listed.find(query.partition);
  if (found == listed.end()) {
    co_return fail(ClientErrorKind::kMalformed, "ListOffsets: no partition in it");
  }
  if (!found->second) co_return std::unexpected(found->second.error());
  co_return found->second->offset;
}

}  // namespace moldau::client
