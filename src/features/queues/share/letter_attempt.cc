#include "share/letter_attempt.h"

#include <algorithm>
#include <utility>

namespace moldau::share {

std::optional<LetterAttempt> next_attempt(LetterAttempt attempt, const RefusedLetters& refused) {
  using enum wire::ErrorCode;
  switch (refused.error) {
    case kInvalidTimestamp:
      if (std::exchange(attempt.undated, true)) return std::nullopt;
      return attempt;
    case kMessageTooLarge:
    case kRecordListTooLarge:
      if (!std::exchange(attempt.compressed, true)) return attempt;
      break;
    case kInvalidRecord:
    case kCorruptMessage:
      if (!std::exchange(attempt.keyed, true)) return attempt;
      attempt.keyed = false;  // A schema check may refuse the key that we have made.
      break;
    default:
      return std::nullopt;
  }
  if (refused.count > 1) {
    attempt.letters_max = refused.count / 2;
    return attempt;
  }
  if (!refused.has_copies) return std::nullopt;
  attempt.letters_max = 1;
  attempt.without_copy = refused.first;
  attempt.copy_refused_with = refused.error;
  return attempt;
}

LetterAttempt attempt_after_success(const LetterAttempt& attempt) {
  return {.letters_max = std::min(2 * attempt.letters_max, kLettersInBatchMax)};
}

}  // namespace moldau::share
