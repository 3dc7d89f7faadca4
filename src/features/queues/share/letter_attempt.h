// What a leader tries next when the topic for dead letters has refused a batch for its content. The
// steps give up as little as they can, and the copy of a record last. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "wire/error_code.h"

namespace moldau::share {

inline constexpr std::int32_t kLettersInBatchMax = 1000;

struct LetterAttempt {
  std::int32_t letters_max = kLettersInBatchMax;
  bool compressed = false;  // otherwise the batch has the codec of the records that it copies
  bool keyed = false;       // each letter has a key and a value, as a compacted topic needs
  bool undated = false;     // no timestamp, which passes every bound of message.timestamp.*.max.ms
  base::Offset without_copy = base::kNoOffset;                 // the letter of this offset has none
  wire::ErrorCode copy_refused_with = wire::ErrorCode::kNone;  // and names this error

  friend bool operator==(const LetterAttempt&, const LetterAttempt&) = default;
};

struct RefusedLetters {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::int32_t count = 0;
  base::Offset first = base::kNoOffset;
  bool has_copies = false;
};

// Nothing when no other batch would do better. The letters then wait until the cause has ended.
[[nodiscard]] std::optional<LetterAttempt> next_attempt(LetterAttempt attempt,
                                                        const RefusedLetters& refused);
// For the letters behind those that the attempt has written.
[[nodiscard]] LetterAttempt attempt_after_success(const LetterAttempt& attempt);

}  // namespace moldau::share
