// The settings with which a share group sends undeliverable records to a dead-letter topic. Pure;
// any loop.
#pragma once

#include <string_view>

namespace moldau::config {

inline constexpr std::string_view kDeadLetterTopicKey = "errors.deadletterqueue.topic.name";
inline constexpr std::string_view kDeadLetterCopyKey = "errors.deadletterqueue.copy.record.enable";
// Takes the letters of groups without a topic of their own, and those about deleted records. None
// of them has a copy.
inline constexpr std::string_view kDefaultLetterTopic = "__moldau_dead_letters";

[[nodiscard]] constexpr bool is_dead_letter_key(std::string_view key) {
  return key == kDeadLetterTopicKey || key == kDeadLetterCopyKey;
}

}  // namespace moldau::config
