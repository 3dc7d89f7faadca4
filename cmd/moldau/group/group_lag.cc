#include "cmd/moldau/group/group_lag.h"

#include <algorithm>
#include <map>

#include "client/consumer.h"

namespace moldau::cmd {
namespace {

// How long to wait for the first unread records; ages that did not come are left out.
constexpr auto kAgesTime = std::chrono::seconds(3);

using Lags = std::map<base::TopicPartition, PartitionLag>;

rt::Task<client::ClientResult<void>> add_ends(client::Cluster& cluster, Lags& lags) {
  std::vector<base::TopicName> names;
  for (const auto& [id, lag] : lags) {
    if (names.empty() || names.back() != id.topic) names.push_back(id.topic);
  }
  client::Admin admin(cluster);
  if (names.empty()) co_return {};
  for (const auto& topic : CO_TRY(co_await admin.describe_topics(names))) {
    if (!topic.info) continue;  // deleted since
    const auto ranges = co_await admin.offsets(*topic.info);
    for (auto& [id, lag] : lags) {
      const auto index = static_cast<std::size_t>(id.partition.value());
      const bool told = id.topic == topic.name && index < ranges.size() && ranges[index];
      if (told) lag.offsets = *ranges[index];
    }
  }
  co_return {};
}

rt::Task<client::ClientResult<void>> read_ages(client::Cluster& cluster, client::Consumer& consumer,
                                               Lags& lags) {
  std::size_t missing = 0;
  for (auto& [id, lag] : lags) {
    if (lag.records().value_or(0) == 0) continue;
    const base::Offset from = std::max(*lag.committed, lag.offsets->earliest);
    CO_TRY(co_await consumer.assign(
        id.topic, {id.partition}, {.kind = client::StartAt::Kind::kOffset, .value = from.value()}));
    ++missing;
  }
  const base::Instant deadline = cluster.loop().now() + kAgesTime;
  while (missing > 0) {
    auto batch = CO_TRY(co_await consumer.poll(deadline));
    if (!batch) break;
    PartitionLag& lag = lags.at(batch->partition());
    record::RecordView record;
    if (lag.unread_since || !CO_TRY(batch->next(record))) continue;
    lag.unread_since = record.timestamp;
    --missing;
  }
  co_return {};
}

rt::Task<client::ClientResult<void>> add_ages(client::Cluster& cluster, Lags& lags) {
  // Small answers: one batch of each partition is enough.
  client::Consumer consumer(cluster, {.wait_max = std::chrono::milliseconds(100),
                                      .partition_bytes_max = 1,
                                      .out_of_range = client::OutOfRange::kEarliest});
  const auto read = co_await read_ages(cluster, consumer, lags);
  co_await consumer.close();
  co_return read;
}

}  // namespace

std::optional<std::int64_t> PartitionLag::records() const {
  if (!committed || !offsets) return std::nullopt;
  // The log may have lost its beginning, or its end, since.
  const base::Offset from = std::max(*committed, offsets->earliest);
  return std::max<std::int64_t>(0, offsets->latest.value() - from.value());
}

rt::Task<client::ClientResult<GroupLag>> group_lag(client::Cluster& cluster, base::GroupId group,
                                                   bool with_ages) {
  client::GroupAdmin admin(cluster);
  GroupLag result{.group = CO_TRY(co_await admin.describe(group)), .partitions = {}};
  Lags lags;
  for (const auto& [partition, offset] : CO_TRY(co_await admin.committed(group))) {
    lags[partition].committed = offset;
  }
  for (std::size_t i = 0; i < result.group.members.size(); ++i) {
    for (const base::TopicPartition& partition : result.group.members[i].assigned) {
      lags[partition].member = i;
    }
  }
  CO_TRY(co_await add_ends(cluster, lags));
  if (with_ages) CO_TRY(co_await add_ages(cluster, lags));
  for (auto& [partition, lag] : lags) {
    lag.partition = partition;
    result.partitions.push_back(lag);
  }
  co_return result;
}

}  // namespace moldau::cmd
