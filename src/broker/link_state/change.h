// A Change is a conditional update of a topic's or a link's settings, which a cluster link asks the
// controller to store. These are plain values, usable on any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/change_links_request.h"

namespace moldau::links {

using Change = wire::ChangeLinksRequest::Change;

// Makes the change set `key` to `value`; std::nullopt removes the key. A topic's moldau.link.*
// settings are written through topic_state.h instead.
inline void set(Change& change, std::string_view key, std::optional<std::string_view> value) {
  std::erase_if(change.settings, [&](const auto& earlier) { return earlier.name == key; });
  auto& setting = change.settings.emplace_back();
  setting.name = key;
  setting.value = value ? std::optional(std::string(*value)) : std::nullopt;
}

// Makes the controller apply the change only if `key` still has this value. An empty `value` means
// that the key must be unset.
inline void expect_setting(Change& change, std::string_view key, std::string_view value) {
  change.expected.push_back({.name = std::string(key), .value = std::string(value)});
}

}  // namespace moldau::links
