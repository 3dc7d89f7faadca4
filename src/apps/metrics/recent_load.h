// RecentLoad keeps totals of the last minutes, so that /metrics can tell percentiles and shares of
// the time that has just passed: those since the start of a node would hardly move any more. At
// most two copies of the totals. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/admin.h"

namespace moldau::console {

struct ConnectionRates {
  double accepted = 0;  // a second
  double closed = 0;
};

// What happened in the last one to two minutes, or since the last look when that was earlier.
struct Load {
  broker::RequestStats requests;
  double idle = 1;  // share of their time in which the loops waited
  std::vector<std::map<std::string, ConnectionRates, std::less<>>> connections = {};  // by loop
  // Of the metadata log.
  double appended_rate = 0;
  double fetched_rate = 0;
  std::optional<base::Duration> commit_time = std::nullopt;  // the mean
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
    std::vector<broker::StatsByListener> listeners = {};  // by loop
    broker::QuorumStats quorum = {};
  };
  static void add_rates(Totals since, const Totals& now, Load& load);

  std::optional<Totals> older_;
  std::optional<Totals> newer_;
};

}  // namespace moldau::console
