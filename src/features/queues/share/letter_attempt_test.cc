// The forms in which refused dead letters are tried, against topics that refuse by a rule.
#include "share/letter_attempt.h"

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::share {
namespace {

using enum wire::ErrorCode;
using LetterRule = std::function<wire::ErrorCode(const LetterAttempt&, std::int32_t count)>;

// The form in which the topic takes the first of 100 letters.
std::string taken_form(const LetterRule& rule) {
  const base::Offset first(7);
  std::optional<LetterAttempt> attempt = LetterAttempt{};
  for (int tries = 0; attempt && tries < 30; ++tries) {
    const std::int32_t count = std::min(attempt->letters_max, 100);
    const bool copies = count > 1 || attempt->without_copy != first;
    const wire::ErrorCode error = rule(*attempt, count);
    if (error == kNone) {
      return std::to_string(count) + (attempt->compressed ? " compressed" : "") +
             (attempt->keyed ? " keyed" : "") + (attempt->undated ? " undated" : "") +
             (copies ? "" : " without a copy");
    }
    attempt = next_attempt(*attempt, {error, count, first, copies});
  }
  return attempt ? "no end" : "waits";
}

TEST(LetterAttempts, GiveUpAsLittleAsTheTopicDemands) {
  const auto copies = [](const LetterAttempt& a) { return a.without_copy == base::kNoOffset; };
  const std::vector<std::pair<std::string, LetterRule>> table{
      {"100 compressed", [](auto& a, int) { return a.compressed ? kNone : kMessageTooLarge; }},
      {"6 compressed", [](auto&, int count) { return count < 10 ? kNone : kRecordListTooLarge; }},
      {"1 compressed without a copy",
       [&](auto& a, int) { return copies(a) ? kMessageTooLarge : kNone; }},
      {"100 keyed", [](auto& a, int) { return a.keyed ? kNone : kInvalidRecord; }},
      {"100 undated", [](auto& a, int) { return a.undated ? kNone : kInvalidTimestamp; }},
      {"1 without a copy",
       [&](auto& a, int) { return copies(a) || a.keyed ? kInvalidRecord : kNone; }},
      {"1 compressed keyed without a copy",
       [&](auto& a, int) {
         if (copies(a)) return kMessageTooLarge;
         return a.keyed ? kNone : kInvalidRecord;
       }},
  };
  for (const auto& [form, rule] : table) EXPECT_EQ(taken_form(rule), form);
  for (const auto error : {kMessageTooLarge, kInvalidRecord, kInvalidTimestamp, kPolicyViolation,
                           kTopicAuthorizationFailed, kNotEnoughReplicas}) {
    EXPECT_EQ(taken_form([error](auto&, int) { return error; }), "waits");
  }
}

TEST(LetterAttempts, TheNextLettersHaveTheirCopiesAgain) {
  EXPECT_EQ(attempt_after_success(
                {.letters_max = 1, .compressed = true, .without_copy = base::Offset(7)}),
            LetterAttempt{.letters_max = 2});
  EXPECT_EQ(attempt_after_success({}), LetterAttempt{});
}

}  // namespace
}  // namespace moldau::share
