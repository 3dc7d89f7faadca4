// Decides what a share partition's leader tries next when the dead-letter topic has rejected a
// batch for its content. A "letter" is a record of that topic, and may include a copy of the failed
// record. Each new attempt gives up as little of the letters' content as it can, and omits that
// copy only as a last resort. The code does no I/O.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "wire/error_code.h"

namespace moldau::share {

inline constexpr std::int32_t kLettersInBatchMax = 1000;

struct LetterAttempt {
  std::int32_t letters_max = kLettersInBatchMax;
  // Compress the batch; otherwise it has the codec of the records that it copies.
  bool compressed = false;
  bool keyed = false;    // each letter has a key and a value, as a compacted topic needs
  bool undated = false;  // no timestamp, which passes every bound of message.timestamp.*.max.ms
  // The offset of the failed record whose letter (its record in the dead-letter topic) is to omit
  // the copy of it, or kNoOffset.
  base::Offset without_copy = base::kNoOffset;
  // The error that the letter for `without_copy` gives as the reason for omitting the copy.
  wire::ErrorCode copy_refused_with = wire::ErrorCode::kNone;

  friend bool operator==(const LetterAttempt&, const LetterAttempt&) = default;
};

struct RefusedLetters {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::int32_t count = 0;
  base::Offset first = base::kNoOffset;
  bool has_copies = false;
};

// Returns how to build the next batch for the dead-letter topic, or nullopt if no other batch would
// do better. The records then wait until the cause of the rejection is gone.
[[nodiscard]] std::optional<LetterAttempt> next_attempt(LetterAttempt attempt,
                                                        const RefusedLetters& refused);
// Returns how to build the next batch for the dead-letter topic after `attempt` has succeeded:
// without any workaround, and with twice the limit on records, up to kLettersInBatchMax.
[[nodiscard]] LetterAttempt attempt_after_success(const LetterAttempt& attempt);

}  // namespace moldau::share
