// An orphan is an object in the store that no manifest names. Only committed batches are uploaded,
// so an orphan may be the last copy of acknowledged records. These functions find out whether it
// is, by comparing its batches with those of the objects that a manifest names. One loop.
#pragma once

#include <optional>
#include <vector>

#include "record/batch.h"
#include "tiering/archive.h"

namespace moldau::tiering {

struct Orphan {
  tier::ObjectId id;
  // The intact batches, in the order of their offsets.
  std::vector<record::BatchView> batches;
  // The positions in `batches` of those batches that follow a damaged one.
  std::vector<std::size_t> breaks;
  bool is_damaged = false;

  [[nodiscard]] base::Offset end() const {
    return batches.empty() ? id.base : batches.back().header().next_offset();
  }
};

// Returns the object ids of those keys that name a segment's batches (`.log`). Each id has its
// key's prefix in ObjectId::home.
[[nodiscard]] std::vector<tier::ObjectId> segments_among(const std::vector<std::string>& keys);

// Downloads and parses an orphan. If the object is gone, the result has no batches.
[[nodiscard]] rt::Task<Result<Orphan>> read_orphan(const Archive* archive, tier::ObjectId id);

// Returns the first offset from `from` on at which the orphan has a batch that cannot be read from
// the manifest's objects, or nullopt. Batches that compaction has removed from those objects do not
// count. By `cleaned_upto` the caller says that batches missing below it were removed by
// compaction.
[[nodiscard]] rt::Task<Result<std::optional<base::Offset>>> first_lacking(
    const Archive* archive, const tier::Manifest* manifest, const Orphan* orphan, base::Offset from,
    base::Offset cleaned_upto = base::Offset(0));

// Returns whether the manifest's objects have exactly the batches that the orphan has between
// `from` and the manifest's end. The manifest may belong to any log.
[[nodiscard]] rt::Task<Result<bool>> has_copies(const Archive* archive,
                                                const tier::Manifest* manifest,
                                                const Orphan* orphan, base::Offset from);

}  // namespace moldau::tiering
