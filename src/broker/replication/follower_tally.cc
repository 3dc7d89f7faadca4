#include "replication/follower_tally.h"

#include "metadata/replica_status.h"

namespace moldau::broker {
namespace {

// Calls visit(before, after) for each entry that the maps do not share; null where one lacks it.
template <class Map, class Visit>
void for_each_unshared(const Map& before, const Map& after, Visit visit) {
  if (before.same_as(after)) return;
  auto old = before.begin();
  auto now = after.begin();
  const auto end = after.end();
  while (old != end || now != end) {
    const bool has_old = old != end && (now == end || (*old).key <= (*now).key);
    const bool has_now = now != end && (old == end || (*now).key <= (*old).key);
    const auto* from = has_old ? &(*old).value : nullptr;
    const auto* to = has_now ? &(*now).value : nullptr;
    if (from != to) visit(from, to);
    if (has_old) ++old;
    if (has_now) ++now;
  }
}

}  // namespace

std::size_t FollowerTally::follow(const metadata::Image& image,
                                  const metadata::BrokerRegistration& self) {
  if (self.log_dirs != log_dirs_) {
    *this = {};
    log_dirs_ = self.log_dirs;
  }
  std::size_t counted = 0;
  const auto count_change = [&](const metadata::Partition* from, const metadata::Partition* to) {
    if (from != nullptr) count(self, *from, -1);
    if (to != nullptr) count(self, *to, 1);
    ++counted;
  };
  const decltype(metadata::Topic::partitions) none;
  for_each_unshared(image_.topics(), image.topics(), [&](const auto* from, const auto* to) {
    for_each_unshared(from == nullptr ? none : (*from)->partitions,
                      to == nullptr ? none : (*to)->partitions, count_change);
  });
  image_ = image;
  return counted;
}

void FollowerTally::count(const metadata::BrokerRegistration& self,
                          const metadata::Partition& partition, std::int64_t by) {
  if (!partition.replicas.contains(self.id)) return;
  // A replica that has handed over is offline, and has to learn when it is reached again.
  if (partition.leader == self.id || metadata::is_offline(self, partition)) {
    for (const base::BrokerId id : partition.replicas) followers_[id] += by;
  } else if (partition.isr.size() > 1 && !partition.isr.contains(self.id) &&
             !partition.adding_replicas.contains(self.id)) {
    isrs_without_self_ += by;
    if (partition.leader < self.id) dropped_by_[partition.leader] += by;
  }
}

void FollowerTally::fill(replica::ReachabilityRound& round) const {
  round.followers.clear();
  for (const auto& [id, partitions] : followers_) {
    if (partitions > 0 && round.brokers.contains(id)) round.followers.insert(id);
  }
  round.isrs_without_self = static_cast<std::size_t>(isrs_without_self_);
  round.dropped_by.clear();
  for (const auto& [id, partitions] : dropped_by_) {
    if (partitions > 0) round.dropped_by.emplace(id, static_cast<std::size_t>(partitions));
  }
}

}  // namespace moldau::broker
