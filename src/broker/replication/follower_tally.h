// FollowerTally counts what FollowerMonitor needs to know of a broker's partitions. It goes from
// image to image by their difference: a walk over all partitions for each change would keep loop 0
// busy for as long as a large cluster changes. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "metadata/image.h"
#include "replica/reachability.h"

namespace moldau::broker {

class FollowerTally {
 public:
  // Updates the counts to this image. Returns how many partitions it had to examine.
  std::size_t follow(const metadata::Image& image, const metadata::BrokerRegistration& self);
  // Sets the round's `followers` (only those among `round.brokers`), `isrs_without_self` and
  // `dropped_by`.
  void fill(replica::ReachabilityRound& round) const;

 private:
  // Adds a partition to the counts if `by` is 1, and removes it if `by` is -1.
  void count(const metadata::BrokerRegistration& self, const metadata::Partition& partition,
             std::int64_t by);

  metadata::Image image_;
  std::vector<base::DirectoryId> log_dirs_;
  std::map<base::BrokerId, std::int64_t> followers_;
  std::map<base::BrokerId, std::int64_t> dropped_by_;
  std::int64_t isrs_without_self_ = 0;
};

}  // namespace moldau::broker
