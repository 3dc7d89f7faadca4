#include "metrics/recent_load.h"

#include <chrono>
#include <cstdint>
#include <utility>

namespace moldau::console {
namespace {

constexpr base::Duration kPeriod = std::chrono::minutes(1);

}  // namespace

void RecentLoad::add_rates(Totals since, const Totals& now, Load& load) {
  const std::size_t loops = now.listeners.size();
  const double passed = std::chrono::duration<double>(now.uptime - since.uptime).count();
  const auto rate = [&](std::uint64_t count) {
    return passed > 0 ? static_cast<double>(count * loops) / passed : 0;
  };
  since.listeners.resize(loops);
  load.connections.resize(loops);
  for (std::size_t i = 0; i < loops; ++i) {
    for (const auto& [name, stats] : now.listeners[i]) {
      const broker::ListenerStats& before = since.listeners[i][name];
      load.connections[i][name] = {.accepted = rate(stats.accepted - before.accepted),
                                   .closed = rate(stats.closed - before.closed)};
    }
  }
  load.appended_rate = rate(now.quorum.appended_records - since.quorum.appended_records);
  load.fetched_rate = rate(now.quorum.fetched_records - since.quorum.fetched_records);
  if (const auto commits = static_cast<std::int64_t>(now.quorum.commits - since.quorum.commits)) {
    load.commit_time = (now.quorum.commit_time - since.quorum.commit_time) / commits;
  }
}

Load RecentLoad::look(const broker::NodeSnapshot& node, base::Instant now) {
  Totals totals{.at = now, .requests = {}, .quorum = node.quorum};
  for (const broker::ShardSnapshot& shard : node.shards) {
    totals.requests += shard.requests;
    totals.listeners.push_back(shard.listeners);
    totals.busy += shard.loop.busy;
    totals.uptime += shard.loop.uptime;
  }
  const Totals since = older_.value_or(Totals{});
  if (!newer_ || now - newer_->at >= kPeriod) {
    older_ = std::move(newer_);
    newer_ = totals;
  }
  Load load{.requests = std::move(totals.requests)};
  load.requests -= since.requests;
  add_rates(since, totals, load);
  const base::Duration passed = totals.uptime - since.uptime;
  if (passed.count() > 0) {
    load.idle = 1 - static_cast<double>((totals.busy - since.busy).count()) /
                        static_cast<double>(passed.count());
  }
  return load;
}

}  // namespace moldau::console
