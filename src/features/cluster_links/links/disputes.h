// A merge without compaction gets each batch by several links, so it has to know which batches the
// local log has. A batch's origin and offset do not always tell: a link may have passed over a
// range that another one still brings, and a cluster that has lost records reuses their offsets,
// which are then called disputed. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/disputed_range.h"
#include "link_state/linked_topic.h"
#include "links/batches.h"
#include "record/compression.h"

namespace moldau::links {

// The most batches of one partition that HeldBatches remembers, in addition to those of the current
// fetch. For more, the log is scanned again.
inline constexpr std::size_t kHeldBatchesMax = 50'000;

// For each partition in which the link has stopped because its source lost records, records the
// lost range in `next` as disputed: copies of the topic may have different records at those
// offsets.
void note_disputes(TopicState& next, const LocalTopic& topic, std::string_view link);

// An index of the local log's batches of one origin. It moves along with a link's fetches, which
// bring the origin's batches in about the order in which the log has them.
class HeldBatches {
 public:
  // Prepares the search for `wanted`, which must not be empty, and drops the entries below them.
  // With base::kNoProducerId for `origin`, a batch of any origin counts.
  void look_for(const Batches& wanted, base::ProducerId origin);
  // Moves the scan on to `offset`. No batch before it may have the time `time` or a later one.
  void skip_to(base::Offset offset, base::Timestamp time);
  // Starts the scan again at the log's start, and returns true, if it has skipped a range in which
  // a batch of `wanted` could be.
  [[nodiscard]] bool rewind_for(const Batches& wanted);
  // Adds `batches` to the index. They are the local log's next ones, up to offset `upto`.
  void scan(const Batches& batches, base::Offset upto, base::ProducerId own_origin);

  [[nodiscard]] base::Offset scanned_to() const { return scanned_to_; }
  [[nodiscard]] bool has(const record::BatchView& batch) const;
  // Returns the batch without the records that the log has. A log has a part of a batch if it got
  // that from a region that was trimmed inside the batch. The error is a sentence for the operator.
  [[nodiscard]] std::expected<record::BatchView, std::string> lacking_part(
      const record::BatchView& batch, record::CodecContexts& contexts) const;

 private:
  struct Print {
    // The batch's end offset in the log to which it was first written, and its last offset delta.
    base::Offset end;
    std::int32_t span = 0;
    // -1 for a part of a batch.
    std::int64_t checksum = -1;
    // The offset deltas of its first and its last record.
    std::int64_t first = 0;
    std::int64_t last = 0;

    [[nodiscard]] static Print of(const record::BatchView& batch);
    friend auto operator<=>(const Print&, const Print&) = default;
  };

  // Those with the end and the span of `batch`: the parts in their order, and then whole batches.
  [[nodiscard]] std::vector<Print> namesakes(const record::BatchView& batch) const;

  base::ProducerId origin_{-1};
  // Below scanned_to(), the index has the batches with a timestamp of `since_` or later whose
  // original end offset is at least `from_` and at most `upto_`.
  base::Timestamp since_{INT64_MIN};
  base::Offset from_{INT64_MAX};
  base::Offset upto_{INT64_MAX};
  // The highest end offset that is being looked for.
  base::Offset wanted_upto_{0};
  base::Offset scanned_to_{0};
  std::set<Print> prints_;
};

}  // namespace moldau::links
