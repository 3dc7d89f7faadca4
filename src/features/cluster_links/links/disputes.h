// If the cluster that writes a topic has lost records and reused their offsets, copies of the topic
// may have either the old or the new records there. Those offsets are called disputed. A link that
// merges a topic without compaction cannot tell from such an offset whether it already has a batch,
// so it searches the local log for the batch. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

#include "link_state/disputed_range.h"
#include "link_state/linked_topic.h"
#include "links/batches.h"

namespace moldau::links {

// The most batches of one partition that HeldBatches remembers, in addition to those of the current
// fetch. For more, the log is scanned again.
inline constexpr std::size_t kHeldBatchesMax = 50'000;

// For each partition in which the link has stopped because its source lost records, records the
// lost range in `next` as disputed: copies of the topic may have different records at those
// offsets.
void note_disputes(TopicState& next, const LocalTopic& topic, std::string_view link);

// An index of the local log's batches that were first written at disputed offsets, which the source
// has lost and may have reused. It covers both batches that local clients wrote and batches that a
// link has merged from any cluster.
class HeldBatches {
 public:
  // Reports whether continuing the scan at scanned_to() will find every batch of `wanted` that the
  // local log has. `wanted` are batches of the source in offset order, and there must be at least
  // one.
  [[nodiscard]] bool covers(const Batches& wanted) const;
  // Clears the index, and sets it up for the source's batches from the first of `wanted` up to
  // offset `upto`. Returns a timestamp; the caller must scan the local log from the first record at
  // or after it.
  [[nodiscard]] base::Timestamp begin(const Batches& wanted, base::Offset upto);
  // Adds `batches` to the index. They are the local log's next committed batches, up to offset
  // `upto`.
  void scan(const Batches& batches, base::Offset upto, const Batches& wanted);

  [[nodiscard]] base::Offset scanned_to() const { return scanned_to_; }
  [[nodiscard]] bool has(const record::BatchView& batch) const;

 private:
  struct Print {
    // The batch's end offset in the log to which it was first written.
    base::Offset end;
    base::Timestamp time;
    std::uint32_t checksum = 0;

    [[nodiscard]] static Print of(const record::BatchView& batch);
    friend auto operator<=>(const Print&, const Print&) = default;
  };

  // The index covers the batches with a timestamp of `since_` or later whose original end offset is
  // above `from_` and at most `upto_`.
  base::Timestamp since_{INT64_MIN};
  base::Offset from_{0};
  base::Offset upto_{0};
  base::Offset scanned_to_{0};
  std::set<Print> prints_;
};

}  // namespace moldau::links
