// Checks whether a source partition still has the batch that a link last copied from it. A link
// checks that whenever it resumes, since the source may have lost records and grown again in the
// meantime. The code does no I/O and runs on any loop.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "links/access_mark.h"
#include "record/batch.h"

namespace moldau::links {

// The largest number that numbers_text() stores in a setting, chosen so that the sum of two cannot
// overflow.
inline constexpr std::int64_t kStoredNumberMax = std::numeric_limits<std::int64_t>::max() / 2;

// The offset up to which a source partition is copied, with the properties that identify the batch
// that ends there. Every field but `end` may have its default value, which means unknown.
struct BatchFingerprint {
  base::Offset end{0};
  // The batch's partition leader epoch at the source.
  base::LeaderEpoch epoch{-1};
  // The number of offsets that the batch covers.
  std::int64_t span = 0;
  // A hash of the batch's producer id, producer epoch and base sequence.
  std::int64_t maker = 0;
  // The batch's CRC and its maximum timestamp. Compaction may change both.
  std::int64_t checksum = -1;
  base::Timestamp time{-1};

  // Returns the fingerprint of a batch, given its header as the source stores it.
  [[nodiscard]] static BatchFingerprint of(const record::BatchHeader& header);
  // Returns the fingerprint of a batch that the source's clients wrote, from the few properties
  // that are kept when a link appends (imports) the batch to a merged topic.
  [[nodiscard]] static BatchFingerprint of_import(base::Offset end, std::int64_t span,
                                                  base::Timestamp time);
  // Returns the fingerprint of the source's original batch, given the header of the copy that a
  // link has appended to a merged topic.
  [[nodiscard]] static BatchFingerprint of_import(const record::BatchHeader& header);

  // Reports whether the fingerprint has more than an offset, so that it can be compared with the
  // source's log.
  [[nodiscard]] bool identifies() const;

  // These two convert to and from the stored form, which must not change. from() treats missing
  // numbers as unknown.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static BatchFingerprint from(std::span<const std::int64_t> numbers);

  friend bool operator==(const BatchFingerprint&, const BatchFingerprint&) = default;
};

// Parses colon-separated integers from -1 to kStoredNumberMax. Returns an empty list for any other
// text.
[[nodiscard]] std::vector<std::int64_t> numbers_in(std::string_view text);
[[nodiscard]] std::string numbers_text(std::initializer_list<std::int64_t> numbers);

// What the source's responses have said about one partition. An offset or epoch is -1 if they have
// not said it.
struct SourcePartitionInfo {
  // The first batch that a fetch at the last copied offset has returned.
  std::optional<record::BatchHeader> batch;
  base::Offset start{-1};
  base::Offset end{-1};
  base::LeaderEpoch leader_epoch{-1};
  // The offset at which the last copied batch's leader epoch ends at the source.
  base::Offset epoch_end{-1};
  // Whether the source's metadata was rolled back since the link copied batches of the last copied
  // batch's leader epoch.
  SourcePast past = SourcePast::kKept;
};

enum class Continuity : std::uint8_t {
  // More information from the source is needed.
  kUnknown,
  // The source has exactly the last copied batch.
  kSameBatch,
  // The source has compacted or deleted that batch, but its leader epochs match the copy's.
  kSameEpoch,
  // Neither the batch nor its leader epoch can be compared.
  kUntested,
  // The source has deleted records that the link has not copied yet.
  kGap,
  // The source has lost records that were copied, or its metadata was rolled back and it cannot
  // show that it still has them.
  kLost,
};

[[nodiscard]] Continuity judge_continuity(const BatchFingerprint& last,
                                          const SourcePartitionInfo& shown);

// Returns the offset from which the link has to copy again after the source has lost records, if
// the two logs have no batch in common. When unsure it chooses too low an offset, which repeats
// records.
[[nodiscard]] BatchFingerprint presumed_divergence(const BatchFingerprint& last,
                                                   const SourcePartitionInfo& shown);

}  // namespace moldau::links
