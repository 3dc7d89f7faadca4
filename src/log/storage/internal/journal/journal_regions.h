// The live regions of a journal, read for a replay: in order, a few ahead of who goes through them,
// parsed off the loop. Entries that are not whole are left out. Only the first reader of a region
// looks at the bodies for that, and says where it ends. Errors: a region that the disk cannot read.
// One use each, on the journal's loop; join() before it goes.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/journal/journal.h"
#include "storage/internal/journal/journal_format.h"

namespace moldau::storage::internal {

struct JournalRegion {
  RegionHeader header;
  std::size_t slot = 0;
  // Behind its last one that counts; unknown until the bodies have been checked once.
  std::optional<std::uint64_t> end_entry;
};

struct ReadRegion {
  base::SharedBytes bytes;
  std::vector<ParsedEntry> entries;  // body_at: in these bytes
  std::uint64_t end_entry = 0;       // behind the last one that counts
};

[[nodiscard]] rt::Task<Result<base::SharedBytes>> read_slot(const Journal& journal,
                                                            std::size_t slot, std::size_t size);

// `next`: the first entry of the region behind it, if there is one.
[[nodiscard]] ReadRegion parse_region(base::SharedBytes bytes, const JournalRegion& region,
                                      std::optional<std::uint64_t> next);

class RegionReader {
 public:
  // Both outlive it.
  RegionReader(const Journal& journal, std::span<const JournalRegion> regions);

  // The region behind the one before; there must be one.
  [[nodiscard]] rt::Task<Result<ReadRegion>> next();
  [[nodiscard]] rt::Task<> join() { co_await reading_.join(); }

 private:
  [[nodiscard]] rt::Task<> read(std::size_t index);

  const Journal* journal_;
  std::span<const JournalRegion> regions_;
  std::vector<std::optional<Result<ReadRegion>>> read_;  // of each region, until it is taken
  std::size_t started_ = 0;
  std::size_t taken_ = 0;
  rt::Signal changed_;
  rt::Scope reading_;
};

}  // namespace moldau::storage::internal
