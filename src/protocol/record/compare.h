// Compares the records of two logs. Compaction may leave each log with different records of a
// batch, and disk damage removes whole batches (a "placeholder" batch stands in their place), so a
// comparison may prove nothing: each caller decides what kUnknown means for it. Leader epochs are
// never compared, since a copy may have its own. Pure; any loop, but the functions that take whole
// batches may decompress them, which belongs on rt::Work.
#pragma once

#include <cstdint>
#include <span>

#include "record/batch.h"

namespace moldau::record {

enum class Match : std::uint8_t { kUnknown, kSame, kDifferent };

// Whether the header shows that compaction has not changed the batch. Compaction changes a batch
// only to remove records from it, or to give it a delete horizon.
[[nodiscard]] bool is_as_written(const BatchHeader& header);

// Compares two batches by their headers. Returns kUnknown if they share no offset, if one is a
// placeholder, or if compaction may explain why their checksums differ.
[[nodiscard]] Match compare(const BatchHeader& a, const BatchHeader& b);
// Compares two batches by their headers, and by their records if the headers prove nothing. A
// damaged batch gives kUnknown.
[[nodiscard]] Match compare(const BatchView& a, const BatchView& b);

// Which optional parts of records are compared. Keys and values always are.
struct ComparedFields {
  bool timestamps = true;
  bool headers = true;
};

// Compares the records at the offsets that both batches have, however those were batched.
[[nodiscard]] Match compare_records(const BatchView& a, const BatchView& b, ComparedFields fields);

struct Comparison {
  Match match = Match::kUnknown;
  // The end offset of the batch that decided. With kUnknown, the offset from which to read both
  // logs next.
  base::Offset end{0};
  // True if one of the reads has a batch with a wrong checksum, or a placeholder (a batch that
  // stands where damaged records were).
  bool damaged = false;
};

// Compares reads of two logs from the same offset. The first pair of batches that proves anything
// decides. Batches that end above `upto` do not count, and an empty read means that none is left.
[[nodiscard]] Comparison compare_reads(std::span<const BatchView> a, std::span<const BatchView> b,
                                       base::Offset upto);

}  // namespace moldau::record
