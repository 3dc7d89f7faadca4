#include "survey/group_lag.h"

#include <algorithm>
#include <limits>
#include <map>

#include "client/settings_admin.h"
#include "config/share_settings.h"
#include "survey/first_unread.h"

namespace moldau::survey {
namespace {

// So few may be nothing but the markers of transactions.
constexpr std::int64_t kFewUnreadOffsets = 8;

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

rt::Task<client::ClientResult<void>> add_ages(client::Cluster& cluster, Lags& lags, bool of_all) {
  UnreadByPartition unread;
  for (const auto& [id, lag] : lags) {
    const std::int64_t offsets = lag.records().value_or(0);
    if (offsets == 0 || (!of_all && offsets > kFewUnreadOffsets)) continue;
    unread[id].offset = std::max(*lag.committed, lag.offsets->earliest);
  }
  CO_TRY(co_await find_first_unread(&cluster, &unread));
  for (const auto& [id, first] : unread) {
    lags[id].first_unread = first.offset;
    lags[id].unread_since = first.time;
  }
  co_return {};
}

// A record that waits for its share group's delay is not late. Whoever may not see the group's
// settings gets the whole age.
rt::Task<> pass_delay(client::Cluster& cluster, base::GroupId group, Lags& lags) {
  const auto has_age = [](const auto& one) { return one.second.unread_since.has_value(); };
  if (std::ranges::none_of(lags, has_age)) co_return;
  client::SettingsAdmin admin(cluster);
  const auto settings = co_await admin.describe_one(client::ConfigResource::kGroup, group.value());
  if (!settings) co_return;
  config::Values values;
  for (const auto& setting : settings->configs) {
    if (setting.value) values[setting.name] = *setting.value;
  }
  const auto delay = config::resolve_share_group({}, values).delay;
  if (!delay) co_return;
  const base::Timestamp last(std::numeric_limits<std::int64_t>::max() - delay->count());
  for (auto& [id, lag] : lags) {
    if (lag.unread_since) lag.unread_since = std::min(*lag.unread_since, last) + delay->count();
  }
}

}  // namespace

std::optional<std::int64_t> PartitionLag::records() const {
  if (!committed || !offsets) return std::nullopt;
  // The log may have lost its beginning, or its end, since.
  const base::Offset from = std::max(first_unread.value_or(*committed), offsets->earliest);
  const std::int64_t left = std::max<std::int64_t>(0, offsets->latest.value() - from.value());
  return std::min(left, unfinished.value_or(left));
}

rt::Task<client::ClientResult<GroupLag>> group_lag(client::Cluster& cluster, base::GroupId group,
                                                   bool with_ages) {
  client::GroupAdmin admin(cluster);
  GroupLag result{.group = CO_TRY(co_await admin.describe(group)), .partitions = {}};
  Lags lags;
  const client::OffsetKind kind = client::offset_kind_of(result.group.type);
  for (const client::CommittedOffset& said : CO_TRY(co_await admin.committed(group, kind))) {
    lags[said.partition].committed = said.offset;
    lags[said.partition].unfinished = said.unfinished;
    lags[said.partition].waits = said.waits;
  }
  for (std::size_t i = 0; i < result.group.members.size(); ++i) {
    for (const base::TopicPartition& partition : result.group.members[i].assigned) {
      lags[partition].members.push_back(i);
    }
  }
  CO_TRY(co_await add_ends(cluster, lags));
  CO_TRY(co_await add_ages(cluster, lags, with_ages));
  if (with_ages && result.group.type == "share") co_await pass_delay(cluster, group, lags);
  for (auto& [partition, lag] : lags) {
    lag.partition = partition;
    result.partitions.push_back(lag);
  }
  co_return result;
}

}  // namespace moldau::survey
