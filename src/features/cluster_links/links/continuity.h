// Whether a source still has what a link last copied from it. A link asks that whenever it resumes,
// since a source may have lost records and grown again in the meantime. Pure; any loop.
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

// So that no sum of two stored numbers overflows.
inline constexpr std::int64_t kStoredNumberMax = std::numeric_limits<std::int64_t>::max() / 2;

// How far a source's partition is copied, and what identifies the batch that ends there. All but
// `end` may be unknown.
struct Mark {
  base::Offset end{0};
  base::LeaderEpoch epoch{-1};  // at the source
  std::int64_t span = 0;        // the offsets that the batch takes
  std::int64_t maker = 0;       // a hash of its producer, epoch and sequence
  // Compaction may change these two.
  std::int64_t checksum = -1;
  base::Timestamp time{-1};

  // Of a batch as the source has it.
  [[nodiscard]] static Mark of(const record::BatchHeader& header);
  // Of a batch that the source's clients wrote, by what its import into a merged topic has kept.
  [[nodiscard]] static Mark of_import(base::Offset end, std::int64_t span, base::Timestamp time);
  // The same from the header of the import.
  [[nodiscard]] static Mark of_import(const record::BatchHeader& header);

  // Whether the source can be held against it.
  [[nodiscard]] bool identifies() const;

  // The form in which it is stored (frozen). Numbers that are missing count as unknown.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Mark from(std::span<const std::int64_t> numbers);

  friend bool operator==(const Mark&, const Mark&) = default;
};

// Whole numbers from -1 on, with colons between. Empty for any other text.
[[nodiscard]] std::vector<std::int64_t> numbers_in(std::string_view text);
[[nodiscard]] std::string numbers_text(std::initializer_list<std::int64_t> numbers);

// What a source has told of one partition; -1 where it has not.
struct Shown {
  // The first batch of a fetch from the mark's last offset.
  std::optional<record::BatchHeader> batch;
  base::Offset start{-1};
  base::Offset end{-1};
  base::LeaderEpoch leader_epoch{-1};
  base::Offset epoch_end{-1};           // where the mark's epoch ends there
  SourcePast past = SourcePast::kKept;  // of its metadata, since the mark's epoch was copied
};

enum class Continuity : std::uint8_t {
  kUnknown,    // the source has to tell more
  kSameBatch,  // it has that very batch
  kSameEpoch,  // it has compacted or deleted the batch, and nothing speaks against its log
  kUntested,   // neither the batch nor its epoch can be compared
  kGap,        // it has deleted records that follow the mark
  kLost,       // it has lost records that were copied, or has gone back and cannot show them
};

[[nodiscard]] Continuity judge_continuity(const Mark& last, const Shown& shown);

// From where the link has to copy again after a loss, if the logs have no batch in common. In doubt
// that is too early, which repeats records.
[[nodiscard]] Mark presumed_divergence(const Mark& last, const Shown& shown);

}  // namespace moldau::links
