// The settings with which a share group sends undeliverable records to a dead-letter topic. Pure;
// any loop.
#pragma once

#include <string_view>

namespace moldau::config {

inline constexpr std::string_view kLetterTopicKey = "errors.deadletterqueue.topic.name";
inline constexpr std::string_view kLetterCopyKey = "errors.deadletterqueue.copy.record.enable";

[[nodiscard]] constexpr bool orders_letters(std::string_view key) {
  return key == kLetterTopicKey || key == kLetterCopyKey;
}

}  // namespace moldau::config
