// What links ask the controller to store. Values; any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/change_links_request.h"

namespace moldau::links {

using Change = wire::ChangeLinksRequest::Change;

// Nothing removes the key. A topic's moldau.link.* go through topic_state.h.
inline void set(Change& change, std::string_view key, std::optional<std::string_view> value) {
  std::erase_if(change.settings, [&](const auto& earlier) { return earlier.name == key; });
  auto& setting = change.settings.emplace_back();
  setting.name = key;
  setting.value = value ? std::optional(std::string(*value)) : std::nullopt;
}

// The change holds only while the key has this value. An empty value stands for none.
inline void expect_setting(Change& change, std::string_view key, std::string_view value) {
  change.expected.push_back({.name = std::string(key), .value = std::string(value)});
}

}  // namespace moldau::links
