#include "metrics/recent_load.h"

#include <chrono>

namespace moldau::console {
namespace {

constexpr base::Duration kPeriod = std::chrono::minutes(1);

}  // namespace

Load RecentLoad::look(const broker::NodeSnapshot& node, base::Instant now) {
  Totals totals{.at = now, .requests = {}};
  for (const broker::ShardSnapshot& shard : node.shards) {
    totals.requests += shard.requests;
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
  const base::Duration passed = totals.uptime - since.uptime;
  if (passed.count() > 0) {
    load.idle = 1 - static_cast<double>((totals.busy - since.busy).count()) /
                        static_cast<double>(passed.count());
  }
  return load;
}

}  // namespace moldau::console
