// OwnerLedger checks that a partition never has two owners in a group. A member has a partition
// from when it is told so. A commit that the coordinator takes proves that the member still had it
// when it sent the commit. Two such spans of one partition must not overlap. The rule needs no
// clock, and a deposed coordinator cannot break it, since it cannot commit. Outside the seam.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "sim/scenario/ledger.h"

namespace moldau::sim {

class OwnerLedger {
 public:
  // The order of what happened.
  using Moment = std::uint64_t;
  // One member's time with one partition, among those of that partition.
  using Tenure = std::size_t;

  OwnerLedger(std::string group, Problems& problems)
      : name_(std::move(group)), problems_(&problems) {}

  Moment next_moment() { return ++now_; }
  [[nodiscard]] Tenure given(const std::string& owner, base::PartitionIndex partition);
  void commit_taken(base::PartitionIndex partition, Tenure tenure, Moment sent);

  // Commits that were taken, counted by partition.
  [[nodiscard]] std::uint64_t taken() const { return taken_; }
  [[nodiscard]] bool has_commit_after(base::PartitionIndex partition, Moment moment) const;

 private:
  struct Span {
    std::string owner;
    Moment from = 0;
    Moment until = 0;  // 0: no commit has proved it
  };

  std::string name_;
  Problems* problems_;
  Moment now_ = 0;
  std::map<base::PartitionIndex, std::vector<Span>> spans_;
  std::uint64_t taken_ = 0;
};

}  // namespace moldau::sim
