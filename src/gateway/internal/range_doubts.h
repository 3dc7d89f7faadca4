// RangeDoubts holds back OFFSET_OUT_OF_RANGE on a routed listener. A consumer may have read from a
// new leader through one entry, and then land on an entry that still takes the old one for the
// leader. That one lacks the newest records, and its error would make the consumer reset itself.
// One for each connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <tuple>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::broker::gateway {

class RangeDoubts {
 public:
  // By then an entry has newer metadata, or has handed the connection back.
  static constexpr base::Duration kDoubtFor = std::chrono::seconds(8);
  static constexpr std::size_t kPartitionsMax = 10'000;

  using Partition = std::tuple<base::TopicName, base::TopicId, base::PartitionIndex>;

  // Whether the client should try again instead of hearing that `offset` is out of range.
  [[nodiscard]] bool doubts(const Partition& partition, base::Offset offset, base::Instant now) {
    if (first_.size() >= kPartitionsMax && !first_.contains(partition)) return false;
    First& first = first_.try_emplace(partition, offset, now).first->second;
    if (first.offset != offset) first = {.offset = offset, .time = now};
    return now < first.time + kDoubtFor;
  }

 private:
  struct First {
    base::Offset offset;
    base::Instant time;
  };
  std::map<Partition, First> first_;
};

}  // namespace moldau::broker::gateway
