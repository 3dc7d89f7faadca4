// Doubts holds back errors that only the true leader may give. A client may have used a new leader
// through one entry, and then land on an entry that still takes the old one for the leader. That
// one lacks the newest records: its OFFSET_OUT_OF_RANGE would make a consumer reset itself, and its
// OUT_OF_ORDER_SEQUENCE_NUMBER would end a producer. One for each connection and kind of error.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <tuple>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::broker::gateway {

class Doubts {
 public:
  // By then an entry has newer metadata, or has handed the connection back.
  static constexpr base::Duration kDoubtFor = std::chrono::seconds(8);
  static constexpr std::size_t kPartitionsMax = 10'000;

  using Partition = std::tuple<base::TopicName, base::TopicId, base::PartitionIndex>;

  // Whether the client should try again instead. The time starts anew with another `offset`.
  [[nodiscard]] bool doubts(const Partition& partition, base::Offset offset, base::Instant now) {
    if (first_.size() >= kPartitionsMax && !first_.contains(partition)) return false;
    First& first = first_.try_emplace(partition, offset, now).first->second;
    if (first.offset != offset) first = {.offset = offset, .time = now};
    return now < first.time + kDoubtFor;
  }
  // The leader has served the partition.
  void forget(const Partition& partition) { first_.erase(partition); }
  [[nodiscard]] bool empty() const { return first_.empty(); }

 private:
  struct First {
    base::Offset offset;
    base::Instant time;
  };
  std::map<Partition, First> first_;
};

}  // namespace moldau::broker::gateway
