// The settings of a group that order dead letters. Pure; any loop.
#pragma once

#include <string_view>

namespace moldau::config {

inline constexpr std::string_view kLetterTopicKey = "errors.deadletterqueue.topic.name";
inline constexpr std::string_view kLetterCopyKey = "errors.deadletterqueue.copy.record.enable";
// "PRINCIPAL@ADDRESS" of whoever has last set one of those (frozen).
inline constexpr std::string_view kLettersOrderedByKey = "moldau.deadletterqueue.ordered.by";

[[nodiscard]] constexpr bool orders_letters(std::string_view key) {
  return key == kLetterTopicKey || key == kLetterCopyKey;
}

}  // namespace moldau::config
