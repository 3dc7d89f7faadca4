// CommittedOffsets are groups without members that commit again and again, each for one partition,
// and hold what the node says later against what it acknowledged: the last offset of each, unless
// the node has told that records of the groups' log are lost. Then it may be an earlier one, or
// none. Called from outside the loops.
#pragma once

#include <vector>

#include "base/ids.h"
#include "rt/task.h"
#include "sim/scenario/ledger.h"
#include "sim_runtime/node.h"

namespace moldau::sim {

class CommittedOffsets {
 public:
  CommittedOffsets(Node& node, Problems& problems) : node_(&node), problems_(&problems) {}

  // Each group goes on by some.
  void commit_all();
  void check_all();
  // Until the next check.
  void lose() { lost_ = true; }

 private:
  static constexpr std::size_t kGroups = 3;
  [[nodiscard]] rt::Task<> commit();
  [[nodiscard]] rt::Task<> check();

  Node* node_;
  Problems* problems_;
  std::vector<base::Offset> last_ = std::vector<base::Offset>(kGroups, base::kNoOffset);
  bool lost_ = false;
};

}  // namespace moldau::sim
