// RecentLoad keeps totals of the last minutes, so that /metrics can tell percentiles and shares of
// the time that has just passed: those since the start of a node would hardly move any more. At
// most two copies of the totals. Pure.
#pragma once

#include <optional>

#include "base/time.h"
#include "node/admin.h"

namespace moldau::console {

// What happened in the last one to two minutes, or since the last look when that was earlier.
struct Load {
  broker::RequestStats requests;
  double idle = 1;  // share of their time in which the loops waited
};

class RecentLoad {
 public:
  [[nodiscard]] Load look(const broker::NodeSnapshot& node, base::Instant now);

 private:
  struct Totals {
    base::Instant at;
    broker::RequestStats requests;
    base::Duration busy{0};
    base::Duration uptime{0};
  };
  std::optional<Totals> older_;
  std::optional<Totals> newer_;
};

}  // namespace moldau::console
