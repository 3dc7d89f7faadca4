// QuietPartitions: a session lives on another loop, so its slices go when its lease has expired.
#include "replication/quiet_partitions.h"

namespace moldau::broker {

void QuietSlice::Watch::woken() {
  changed = true;
  slice->changed_.push_back(place);
  if (slice->waiting_ != nullptr) slice->waiting_->set();
}

void QuietSlice::watch(const SessionPlace& place, Partition* partition) {
  auto& [known, watch] = *watches_.try_emplace(place).first;
  if (watch.changed) return;
  watch.slice = this;
  watch.place = &known;
  watch.leave();
  if (partition == nullptr) return watch.woken();
  partition->watch(watch);
}

std::vector<SessionPlace> QuietSlice::take_changed() {
  std::vector<SessionPlace> places;
  for (const SessionPlace* place : changed_) {
    places.push_back(*place);
    watches_.erase(places.back());
  }
  changed_.clear();
  return places;
}

QuietSlice& QuietPartitions::slice_of(const QuietLease& lease) {
  if (const auto found = slices_.find(lease); found != slices_.end()) return found->second;
  std::erase_if(slices_, [](const auto& leased) { return leased.first.expired(); });
  return slices_[lease];
}

}  // namespace moldau::broker
