// SegmentBuilder makes a segment's two objects from batches, and follows their producers and leader
// epochs. Pure; one owner.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "logstate/producer_state.h"
#include "record/batch.h"
#include "tier/manifest.h"

namespace moldau::tier {

struct BuiltSegment {
  Segment segment;
  base::ByteChain batches;
  base::SharedBytes index;

  void set_index(const Index& content);
};

// The producers at the end of the segment that has this index.
[[nodiscard]] std::expected<logstate::ProducerState, std::string> producers_of(const Index& index,
                                                                               base::Offset end);

// Appends the chunk, or joins it to the last one while that is smaller than `chunk_bytes`.
void add_chunk(std::vector<Chunk>& chunks, const Chunk& next, std::size_t chunk_bytes);
// In the order of their markers, each once. It drops an entry that reaches beyond an abort marker
// of its producer: a restore or a fork has ended that transaction sooner than its source did.
void sort_aborted(std::vector<logstate::AbortedTxn>& aborted);

class SegmentBuilder {
 public:
  // It goes on at the manifest's end, where `producers` stand. Both must outlive it, and change
  // with each call: after a failure they are of no use. With the first own batch of `fork` the
  // producers change as they do in the log.
  SegmentBuilder(Manifest& manifest, logstate::ProducerState& producers, logstate::ForkEpochs fork,
                 std::size_t chunk_bytes);

  // Whole batches that end above end().
  [[nodiscard]] std::expected<void, std::string> add(const base::SharedBytes& batches);
  [[nodiscard]] std::size_t bytes() const { return batches_.size(); }
  [[nodiscard]] base::Offset end() const { return end_; }

  // Appends the segment to the manifest. `aborted`: all that overlap it. Only after a batch.
  [[nodiscard]] BuiltSegment finish(ObjectId id, std::vector<logstate::AbortedTxn> aborted,
                                    base::Timestamp now);

 private:
  [[nodiscard]] std::expected<void, std::string> replay(const record::BatchView& batch);

  Manifest* manifest_;
  logstate::ProducerState* producers_;
  logstate::ForkEpochs fork_;
  std::size_t chunk_bytes_;
  base::Offset end_;
  std::vector<Chunk> chunks_;
  base::ByteChain batches_;
};

}  // namespace moldau::tier
