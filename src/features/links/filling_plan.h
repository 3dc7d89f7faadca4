// When a mirror that is filling (config/link_filling.h) is whole: each partition has committed an
// end that its source had after the filling began. Pure; any loop.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// For the change that creates a mirror. Only a table needs the mark: a stream is right at any end.
void mark_if_table(Change& change, const SourceTopic& source);

// Those that are marked, and copy.
[[nodiscard]] std::vector<LocalTopic> filling_mirrors(const metadata::Image& image
                                                      [[clang::lifetimebound]]);

// It may be forgotten at any time: a successor waits for later ends.
class FillingGoals {
 public:
  // Of all filling mirrors. Yields the changes that take the mark from those that are whole.
  [[nodiscard]] std::vector<Change> plan(const std::vector<LocalTopic>& topics,
                                         const Reports& reports);

 private:
  struct Goal {
    std::int64_t step = -1;
    Offsets ends;  // -1 until the source has told one
  };

  std::map<base::TopicId, Goal> goals_;
};

}  // namespace moldau::links
