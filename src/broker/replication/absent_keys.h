// The keys of records that another log lacks. Compaction explains such a record only if that log
// has a later one with its key, or if its transaction was aborted. Pure; compressed batches belong
// on rt::Work.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "record/batch.h"
#include "record/compression.h"

namespace moldau::broker {

class AbsentKeys {
 public:
  // In the order of their offsets: the batches that the other log lacks, and all markers.
  void add(const record::BatchView& own, base::Offset purged_upto);
  // In the order of their offsets: the other log's markers, and what its compaction has passed.
  void explain_by(const record::BatchView& theirs);

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] bool awaits_marker() const;
  // Of the records that are not explained; kNoOffset if there is none.
  [[nodiscard]] base::Offset last_offset() const;

 private:
  using Offsets = std::map<std::uint64_t, base::Offset>;  // the last one, by the hash of the key

  void end_transaction(const record::BatchView& control);

  // Each open transaction has its own, and kNoProducerId has all other records.
  std::map<base::ProducerId, Offsets> keys_;
  // A bit for each hash that was added. It spares most lookups, which miss the CPU's caches.
  std::vector<bool> filter_;
  record::CodecContexts contexts_;
};

}  // namespace moldau::broker
