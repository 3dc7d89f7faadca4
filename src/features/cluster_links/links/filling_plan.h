// When a mirror that is filling (config/link_filling.h) is whole: each partition has committed a
// recent end of its source, which was whole itself. Pure; any loop.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// For a new mirror. Only a table needs the mark: a stream is right at any end.
void mark_if_table(TopicState& next, const SourceTopic& source);

// The ends of a source that is not whole mean nothing, so the mark says whether it is.
void note_source_filling(TopicState& next, const LocalTopic& topic, const SourceTopic& source);

// Those that are marked, copy, and have a whole source.
[[nodiscard]] std::vector<LocalTopic> filling_mirrors(const metadata::Image& image
                                                      [[clang::lifetimebound]]);

// It may be forgotten at any time: a successor waits for later ends.
class FillingGoals {
 public:
  // Of all filling mirrors. Yields the changes that take the mark from those that are whole.
  // `now`: before the reports were asked for.
  [[nodiscard]] std::vector<Change> plan(const std::vector<LocalTopic>& topics,
                                         const Reports& reports, base::Instant now);

 private:
  struct End {
    base::Offset offset{-1};  // until the source has told one
    base::Instant heard_at;
    bool reached = false;
  };
  struct Goal {
    std::int64_t step = -1;
    base::Instant since;
    std::vector<End> ends;
  };

  static bool reaches(End& end, const LocalTopic& topic, const PartitionReport* report,
                      base::Instant since, base::Instant now);

  std::map<base::TopicId, Goal> goals_;
};

}  // namespace moldau::links
