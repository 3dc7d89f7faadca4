// An orphan is an object that no manifest names. Only committed batches are uploaded, so it may be
// the last copy of acknowledged records. These calls tell by its batches. One loop.
#pragma once

#include <optional>
#include <vector>

#include "record/batch.h"
#include "tiering/archive.h"

namespace moldau::tiering {

struct Orphan {
  tier::ObjectId id;
  std::vector<record::BatchView> batches;  // the intact ones, ascending
  std::vector<std::size_t> breaks;         // the places of those that follow a damaged one
  bool is_damaged = false;

  [[nodiscard]] base::Offset end() const {
    return batches.empty() ? id.base : batches.back().header().next_offset();
  }
};

// Of the keys, those of batches, each with its home.
[[nodiscard]] std::vector<tier::ObjectId> segments_among(const std::vector<std::string>& keys);

// One that is gone has no batches.
[[nodiscard]] rt::Task<Result<Orphan>> read_orphan(const Archive* archive, tier::ObjectId id);

// The first offset from `from` on at which the orphan has a batch that the manifest's objects do
// not yield. What compaction has removed from them does not count; below `cleaned_upto` the caller
// knows that to be the cause.
[[nodiscard]] rt::Task<Result<std::optional<base::Offset>>> first_lacking(
    const Archive* archive, const tier::Manifest* manifest, const Orphan* orphan, base::Offset from,
    base::Offset cleaned_upto = base::Offset(0));

// Whether the manifest's objects have the very batches that the orphan has from `from` to the
// manifest's end. The manifest may be of any log.
[[nodiscard]] rt::Task<Result<bool>> has_copies(const Archive* archive,
                                                const tier::Manifest* manifest,
                                                const Orphan* orphan, base::Offset from);

}  // namespace moldau::tiering
