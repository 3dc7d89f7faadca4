// RecentBytes sizes one loop's tail cache by the load of its node. The loops together keep a fixed
// amount of the node's newest batches, and more only while those are younger than kAge. So the same
// load takes the same memory on any number of loops, a loop's part follows its traffic, and a node
// whose loops are all busy fills all caches. One loop.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/time.h"

namespace moldau::storage::internal {

class RecentBytes {
 public:
  // Any loop.
  struct OfNode {
    std::size_t kept_bytes = 0;  // at any age
    std::atomic<std::uint64_t> added_bytes = 0;
  };

  static constexpr base::Duration kAge = std::chrono::milliseconds(500);

  // `bytes_max` is the limit of one loop.
  RecentBytes(OfNode& node, std::size_t bytes_max) : node_(&node), bytes_max_(bytes_max) {}

  void add(std::size_t bytes) { uncounted_ += bytes; }
  // How much of what this loop has added is recent, up to its limit.
  [[nodiscard]] std::size_t budget(base::Instant now);

 private:
  // Loops count in steps, so that small batches write to no memory that the loops share.
  static constexpr std::size_t kStepsInLimit = 256;

  struct Step {
    std::size_t bytes;
    std::uint64_t of_node;  // with these
    base::Instant at;
  };

  [[nodiscard]] bool is_recent(const Step& step, base::Instant now) const;

  OfNode* node_;
  std::size_t bytes_max_;
  std::size_t uncounted_ = 0;
  std::size_t bytes_ = 0;  // of steps_
  std::deque<Step> steps_;
};

}  // namespace moldau::storage::internal
