// Where a writer has lost records, its copies may have the old ones or the new ones at the same
// offsets. Those offsets are disputed. A merge without compaction cannot tell by them what it has
// already, so it looks for each such batch in its own log. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

#include "link_state/disputed_range.h"
#include "link_state/linked_topic.h"
#include "links/batches.h"

namespace moldau::links {

// Of one partition, besides those of one fetch. For more, the log is read again.
inline constexpr std::size_t kHeldBatchesMax = 50'000;

// Adds the losses for which the link has stopped.
void note_disputes(TopicState& next, const LocalTopic& topic, std::string_view link);

// The disputed batches that a log has, as its own or as imports from anywhere.
class HeldBatches {
 public:
  // Whether a scan from scanned_to() on finds all of these batches of a source that the log has.
  // They ascend, and there is at least one.
  [[nodiscard]] bool covers(const Batches& wanted) const;
  // Forgets all. Yields the time from whose first record on the log has to be scanned.
  [[nodiscard]] base::Timestamp begin(const Batches& wanted, base::Offset upto);
  // `batches`: the committed ones of the log, up to `upto`.
  void scan(const Batches& batches, base::Offset upto, const Batches& wanted);

  [[nodiscard]] base::Offset scanned_to() const { return scanned_to_; }
  [[nodiscard]] bool has(const record::BatchView& batch) const;

 private:
  struct Print {
    base::Offset end;  // where it was written first
    base::Timestamp time;
    std::uint32_t checksum = 0;

    [[nodiscard]] static Print of(const record::BatchView& batch);
    friend auto operator<=>(const Print&, const Print&) = default;
  };

  // It knows the batches of this time or later that end above `from_`, and not above `upto_`.
  base::Timestamp since_{INT64_MIN};
  base::Offset from_{0};
  base::Offset upto_{0};
  base::Offset scanned_to_{0};
  std::set<Print> prints_;
};

}  // namespace moldau::links
