// Which of some words was meant by one that is none of them, as far as it can be a typing error:
// a few letters lost, added or changed. Pure.
#pragma once

#include <optional>
#include <span>
#include <string_view>

namespace moldau::base {

// Of several that are equally near the first.
[[nodiscard]] std::optional<std::string_view> nearest_word(std::string_view typed,
                                                           std::span<const std::string_view> known);

}  // namespace moldau::base
