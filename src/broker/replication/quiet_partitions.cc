// QuietPartitions: a consumer lives on another loop, so its slices go when its bell has expired.
#include "replication/quiet_partitions.h"

namespace moldau::broker {

void QuietSlice::Watch::woken() {
  if (const std::shared_ptr<PartitionBell> bell = slice->bell_.lock()) bell->ring(*id);
}

void QuietSlice::watch(Partition& partition) {
  auto& [id, watch] = *watches_.try_emplace(partition.id()).first;
  watch.slice = this;
  watch.id = &id;
  watch.leave();
  partition.watch(watch);
}

QuietSlice& QuietPartitions::slice_of(const std::shared_ptr<PartitionBell>& bell) {
  if (const auto found = slices_.find(bell); found != slices_.end()) return found->second;
  // Not for each new consumer, or many of them would cost the square of their number.
  if (slices_.size() >= after_sweep_ + after_sweep_ / 8) {
    std::erase_if(slices_, [](const auto& slice) { return slice.first.expired(); });
    after_sweep_ = slices_.size();
  }
  return slices_.try_emplace(bell, bell).first->second;
}

}  // namespace moldau::broker
