// Decides what a share partition's leader tries next when the dead-letter topic has rejected a
// batch for its content. A "letter" is a record of that topic, and may include a copy of the failed
// record. The steps sacrifice as little as they can, and that copy last. Pure.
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
  // The source offset whose letter omits the copy of the record.
  base::Offset without_copy = base::kNoOffset;
  // The error that this letter gives as the reason.
  wire::ErrorCode copy_refused_with = wire::ErrorCode::kNone;

  friend bool operator==(const LetterAttempt&, const LetterAttempt&) = default;
};

struct RefusedLetters {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::int32_t count = 0;
  base::Offset first = base::kNoOffset;
  bool has_copies = false;
};

// Returns how to build the next batch, or nullopt if no other batch would do better. The letters
// then wait until the cause has ended.
[[nodiscard]] std::optional<LetterAttempt> next_attempt(LetterAttempt attempt,
                                                        const RefusedLetters& refused);
// Returns the first attempt for the letters that follow a batch that `attempt` has written.
[[nodiscard]] LetterAttempt attempt_after_success(const LetterAttempt& attempt);

}  // namespace moldau::share
