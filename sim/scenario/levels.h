// Levels keeps the sizes of a cluster's tables, files and memory over time, and finds those that
// grow under a steady load. Called from outside the loops.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/scenario/quiet_rule.h"

namespace moldau::sim {

class Levels {
 public:
  using Sample = std::map<std::string, std::uint64_t>;

  // Sums over the nodes, which all serve. Memory is what they count, since the heap is the world's.
  [[nodiscard]] static Sample measure(const ClusterNodes& nodes);

  // At even intervals. A size that a sample lacks is 0.
  void add(Sample sample) { samples_.push_back(std::move(sample)); }
  // A sentence for each size that stays, for all of the last sixth of the time, more than a quarter
  // above its peak in the first third. For one that rises in over three of four samples, any amount
  // above that peak counts.
  [[nodiscard]] std::vector<std::string> growing() const;

 private:
  std::vector<Sample> samples_;
};

}  // namespace moldau::sim
