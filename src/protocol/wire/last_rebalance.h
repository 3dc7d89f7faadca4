// A tagged field of our own in DescribeGroups and ConsumerGroupDescribe: a request that carries it
// gets, in each group of the response, when and why the group last began to rebalance. Kafka
// numbers its own fields from 0 and ignores this one. Pure; any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/number_text.h"
#include "base/time.h"
#include "wire/group_tags.h"

namespace moldau::wire {

// Reasons name members, whose ids their clients choose.
inline constexpr std::size_t kRebalanceReasonBytesMax = 512;

struct LastRebalance {
  LastRebalance(base::Timestamp when, std::string_view why)
      : at(when), reason(why.substr(0, kRebalanceReasonBytesMax)) {}

  base::Timestamp at;
  std::string reason;

  friend bool operator==(const LastRebalance&, const LastRebalance&) = default;
};

// For a request.
[[nodiscard]] inline UnknownTag last_rebalance_wish() {
  return {.tag = kLastRebalanceTag, .bytes = {}};
}

[[nodiscard]] inline bool asks_for_last_rebalance(const UnknownTags& tags) {
  return has_tag(tags, kLastRebalanceTag);
}

[[nodiscard]] inline UnknownTag to_tag(const LastRebalance& last) {
  return {.tag = kLastRebalanceTag,
          .bytes = base::SharedBytes::copy_of(std::to_string(last.at.value()) + " " + last.reason)};
}

[[nodiscard]] inline std::optional<LastRebalance> last_rebalance_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kLastRebalanceTag);
  const std::string_view text = content.text();
  const std::size_t blank = text.find(' ');
  const auto at = base::leading_integer(text);
  if (blank == std::string_view::npos || !at) return std::nullopt;
  return LastRebalance(base::Timestamp(*at), text.substr(blank + 1));
}

}  // namespace moldau::wire
