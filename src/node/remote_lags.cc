#include "node/remote_lags.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <utility>

#include "client/list_offsets.h"
#include "node/broker.h"
#include "peers/peer_dialer.h"
#include "record/batch.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {
namespace {

using LeaderOffsets = std::map<base::TopicPartition, base::Offset>;

// A group that has read everything older than this is on time.
constexpr std::chrono::milliseconds kLateAfter = std::chrono::minutes(1);

rt::Task<LeaderOffsets> list_leader_offsets(client::Channel* channel,
                                            std::set<base::TopicPartition> partitions,
                                            base::Timestamp which, base::Instant deadline) {
  client::OffsetQueries queries;
  for (const base::TopicPartition& named : partitions) {
    queries.push_back({.partition = named, .timestamp = which});
  }
  const auto listed = co_await client::list_offsets(channel, std::move(queries), false, deadline);
  LeaderOffsets offsets;
  if (!listed) co_return offsets;
  for (const auto& [named, found] : *listed) {
    if (found) offsets[named] = found->offset;
  }
  co_return offsets;
}

struct FetchedBatch {
  record::BatchHeader header;
  bool aborted = false;
};

// The batch that holds the offset, if the isolation level shows it.
rt::Task<std::optional<FetchedBatch>> fetch_one_batch(client::Channel* channel,
                                                      base::TopicPartition named,
                                                      base::Offset offset, bool committed,
                                                      base::Instant deadline) {
  wire::FetchRequest request;
  request.max_wait_ms = {};
  request.max_bytes = 1;
  request.isolation_level = committed ? 1 : 0;
  auto& topic = request.topics.emplace_back();
  topic.topic = named.topic;
  auto& asked = topic.partitions.emplace_back();
  asked.partition = named.partition;
  asked.fetch_offset = offset;
  asked.partition_max_bytes = 1;
  const auto response = co_await channel->call<wire::FetchResponse>(
      std::move(request), wire::kFetchByNameVersion, deadline);
  if (!response || response->responses.empty() || response->responses[0].partitions.empty()) {
    co_return std::nullopt;
  }
  const auto& records = response->responses[0].partitions[0].records;
  if (!records) co_return std::nullopt;
  record::BatchIterator batches(records->flatten());
  const auto next = batches.next();
  if (!next) co_return std::nullopt;
  const auto& batch = *next;
  if (!batch) co_return std::nullopt;
  const record::BatchHeader& header = batch->header();
  const auto& aborts = response->responses[0].partitions[0].aborted_transactions;
  const bool aborted =
      aborts && std::ranges::any_of(*aborts, [&](const auto& txn) {
        return txn.producer_id == header.producer_id && txn.first_offset <= header.last_offset();
      });
  co_return FetchedBatch{.header = header, .aborted = aborted};
}

// As Log::time_at() has it.
std::optional<base::Timestamp> time_of_batch(const record::BatchHeader& header) {
  const bool only_largest =
      header.delete_horizon().has_value() ||
      header.attributes.timestamp_type() == record::TimestampType::kLogAppendTime;
  const base::Timestamp time = only_largest ? header.max_timestamp : header.base_timestamp;
  return time < base::Timestamp(0) ? std::nullopt : std::optional(time);
}

// Moves `from` past markers and aborted records, and learns the time of the record there.
rt::Task<> fetch_oldest(client::Channel* channel, base::TopicPartition named, LagPosition* one,
                        std::size_t* fetches, base::Instant deadline) {
  while (one->from < one->end && ++*fetches <= kRemoteLagFetchesMax) {
    auto batch = co_await fetch_one_batch(channel, named, one->from, true, deadline);
    one->settled = batch.has_value();
    if (!batch) batch = co_await fetch_one_batch(channel, named, one->from, false, deadline);
    if (!batch) break;
    const record::BatchHeader& header = batch->header;
    if (!batch->aborted && !header.attributes.control() && header.record_count > 0) {
      one->time = time_of_batch(header);
      break;
    }
    one->from = std::min(header.next_offset(), one->end);
  }
  one->oldest = one->from < one->end ? std::optional(one->from) : std::nullopt;
}

struct UnknownTime {
  base::TopicPartition named;
  LagPosition* position = nullptr;
  bool on_time = false;
  std::size_t rank = 0;  // among those of its group
};

// Busy groups need new fetches in each scrape, and would use them all up. So the late positions
// come first, and of these one of each group. One request tells which they are.
rt::Task<> put_late_first(client::Channel* channel, std::vector<UnknownTime>* unknown,
                          base::Instant deadline) {
  std::set<base::TopicPartition> partitions;
  for (const UnknownTime& one : *unknown) partitions.insert(one.named);
  const base::Timestamp since(channel->loop()->wall_now().value() - kLateAfter.count());
  const LeaderOffsets recent =
      co_await list_leader_offsets(channel, std::move(partitions), since, deadline);
  for (UnknownTime& one : *unknown) {
    const auto first = recent.find(one.named);
    one.on_time = first != recent.end() && first->second != base::kNoOffset &&
                  one.position->from >= first->second;
  }
  const auto order = [](const UnknownTime& one) {
    return std::tuple(one.on_time, one.rank, one.position->from - one.position->end,
                      one.position->number);
  };
  std::ranges::sort(*unknown, {}, order);
  std::map<std::size_t, std::size_t> of_group;
  for (UnknownTime& one : *unknown) one.rank = of_group[one.position->group]++;
  std::ranges::sort(*unknown, {}, order);
}

}  // namespace

rt::Task<std::vector<LagPosition>> look_at_leader(Broker* broker, base::BrokerId leader,
                                                  std::vector<LagPosition> standings,
                                                  LeaderChannels* kept) {
  const ImagePtr image = broker->image();
  const std::optional<Peer> peer =
      locate_broker(*image, leader, broker->config().network.inter_broker_listener);
  if (!peer) co_return standings;
  std::erase_if(standings,
                [&](const LagPosition& one) { return image->partition(one.id) == nullptr; });
  const auto name_of = [&image](const LagPosition& one) {
    return base::TopicPartition{.topic = image->topic(one.id.topic_id)->name,
                                .partition = one.id.partition};
  };
  PeerDialer dialer(broker->loop0(),
                    {PeerPurpose::kMetrics, broker->shard(0).replicas().brokers().settings()});
  const base::Instant deadline = broker->loop0().now() + dialer.timeouts().silence.max;
  const rt::StopToken token = kept == nullptr ? rt::StopToken() : kept->token;
  std::unique_ptr<client::Channel> own;
  std::unique_ptr<client::Channel>& held = kept == nullptr ? own : kept->by_leader[leader];
  if (held == nullptr || held->closed()) {
    if (held != nullptr) co_await held->close_and_join();
    auto connected = co_await dialer.connect(*peer, token);
    if (!connected) co_return standings;
    held = std::move(*connected);
  }
  client::Channel* channel = held.get();
  const rt::CloseOnStop closing(*channel, token);
  std::set<base::TopicPartition> partitions;
  for (const LagPosition& one : standings) partitions.insert(name_of(one));
  const auto starts =
      co_await list_leader_offsets(channel, partitions, wire::kEarliestTimestamp, deadline);
  const auto ends =
      co_await list_leader_offsets(channel, partitions, wire::kLatestTimestamp, deadline);
  LeaderOffsets local_starts;
  if (std::ranges::any_of(standings, &LagPosition::unasked)) {
    local_starts =
        co_await list_leader_offsets(channel, partitions, wire::kEarliestLocalTimestamp, deadline);
  }
  std::vector<UnknownTime> unknown;
  for (LagPosition& one : standings) {
    const base::TopicPartition named = name_of(one);
    if (!starts.contains(named) || !ends.contains(named)) continue;
    one.start = starts.at(named);
    one.end = ends.at(named);
    one.from = std::max(one.from, starts.at(named));
    if (one.oldest != one.from) one.time.reset();
    one.settled = one.time.has_value();
    const bool may_fetch =
        !one.unasked || (local_starts.contains(named) && one.from >= local_starts.at(named));
    one.oldest = one.from < one.end ? std::optional(one.from) : std::nullopt;
    if (one.oldest && !one.time && may_fetch) unknown.push_back({.named = named, .position = &one});
  }
  if (unknown.size() > kRemoteLagFetchesMax) co_await put_late_first(channel, &unknown, deadline);
  std::size_t fetches = 0;
  for (const UnknownTime& one : unknown) {
    co_await fetch_oldest(channel, one.named, one.position, &fetches, deadline);
  }
  if (kept == nullptr) co_await channel->close_and_join();
  co_return standings;
}

}  // namespace moldau::broker
