// SegmentBuilder makes a segment's two objects (batches and index) from a log's batches, and tracks
// their producer state and leader epochs. Pure; one owner.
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

// Returns the producer state at `end`, the end of the segment that has this index.
[[nodiscard]] std::expected<logstate::ProducerState, std::string> producers_of(const Index& index,
                                                                               base::Offset end);

// Appends the chunk, or joins it to the last one while that is smaller than `chunk_bytes`.
void add_chunk(std::vector<Chunk>& chunks, const Chunk& next, std::size_t chunk_bytes);
// Sorts the transactions by the offsets of their abort markers, and removes duplicates. It also
// drops an entry that reaches beyond another abort marker of its producer: a restore or a fork has
// ended that transaction sooner than its source topic did.
void sort_aborted(std::vector<logstate::AbortedTxn>& aborted);

class SegmentBuilder {
 public:
  // Starts a segment at the manifest's end. `producers` is the producer state at that offset. Both
  // must outlive the builder. Each call changes them, so they are unusable after a failure. For a
  // topic that began with another topic's records, `fork` gives the leader epoch at which its own
  // batches begin. At the first of them, the builder changes the producer state as the log does
  // (ProducerState::begin_fork()).
  SegmentBuilder(Manifest& manifest, logstate::ProducerState& producers, logstate::ForkEpochs fork,
                 std::size_t chunk_bytes);

  // Adds complete batches, each of which must end above end().
  [[nodiscard]] std::expected<void, std::string> add(const base::SharedBytes& batches);
  [[nodiscard]] std::size_t bytes() const { return batches_.size(); }
  [[nodiscard]] base::Offset end() const { return end_; }

  // Appends the segment to the manifest and returns its objects. `aborted` must list all aborted
  // transactions that overlap the segment. At least one batch must have been added.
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
