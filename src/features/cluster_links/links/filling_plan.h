// A mirror is filling while it makes its initial copy and may lack keys (config/link_filling.h).
// This file decides when the copy is complete: each partition's high watermark has reached a recent
// end offset of a source that was complete itself. The code does no I/O and runs on any loop.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// Flags a new mirror as filling if its source is compacted or has key lookups. Other topics need no
// flag, because any prefix of their log is correct.
void mark_if_table(TopicState& next, const SourceTopic& source);

// If the mirror `topic` is still making its initial copy (is filling), records in `next` whether
// its source is a filling mirror too. The end offsets of such a source say nothing about when the
// mirror is complete.
void note_source_filling(TopicState& next, const LocalTopic& topic, const SourceTopic& source);

// Returns the mirrors that are still making their initial copy (are filling), that a link is
// copying into, and whose source is not filling itself.
[[nodiscard]] std::vector<LocalTopic> filling_mirrors(const metadata::Image& image
                                                      [[clang::lifetimebound]]);

// Tracks the source end offsets that filling mirrors have to reach. The object may be discarded at
// any time; a new one just waits for later end offsets.
class FillingGoals {
 public:
  // Returns the changes that clear the filling flag of the mirrors that are complete. `topics` must
  // be all filling mirrors. `now` must be a time before the reports were requested.
  [[nodiscard]] std::vector<Change> plan(const std::vector<LocalTopic>& topics,
                                         const Reports& reports, base::Instant now);

 private:
  struct End {
    // The end offset to reach, or -1 until the source has reported one.
    base::Offset offset{-1};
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
