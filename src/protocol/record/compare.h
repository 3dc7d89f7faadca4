// Whether two logs have the same records. Compaction leaves each log with other records of a batch,
// and damage takes whole batches, so a comparison may prove nothing: each caller says what it does
// with kUnknown. Leader epochs never count, since a copy may have its own. Pure; any loop, but the
// functions that take whole batches may decompress them, which belongs on rt::Work.
#pragma once

#include <cstdint>
#include <span>

#include "record/batch.h"

namespace moldau::record {

enum class Match : std::uint8_t { kUnknown, kSame, kDifferent };

// Compaction changes a batch only to take records out of it, or to give it a delete horizon.
[[nodiscard]] bool is_as_written(const BatchHeader& header);

// kUnknown if the batches share no offset, if one is a placeholder, or if compaction may explain
// why their checksums differ.
[[nodiscard]] Match compare(const BatchHeader& a, const BatchHeader& b);
// Where the headers leave it open, the records decide. A damaged batch gives kUnknown.
[[nodiscard]] Match compare(const BatchView& a, const BatchView& b);

// Keys and values always count.
struct ComparedFields {
  bool timestamps = true;
  bool headers = true;
};

// Compares the records at the offsets that both batches have, however those were batched.
[[nodiscard]] Match compare_records(const BatchView& a, const BatchView& b, ComparedFields fields);

struct Comparison {
  Match match = Match::kUnknown;
  // The end of the batch that has decided. With kUnknown, where both logs have to be read on.
  base::Offset end{0};
  bool damaged = false;  // a read has a placeholder, or a batch with a wrong checksum
};

// Compares reads of two logs from the same offset. The first pair of batches that proves anything
// decides. Batches that end above `upto` do not count, and an empty read means that none is left.
[[nodiscard]] Comparison compare_reads(std::span<const BatchView> a, std::span<const BatchView> b,
                                       base::Offset upto);

}  // namespace moldau::record
