// The topics that a classic consumer subscribes to, from the metadata that it joins with. Version 0
// is the beginning of every later version, and all that is read. Pure; any loop. Source:
// ConsumerProtocol.java, ClassicGroup.java, computeSubscribedTopics() (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace moldau::coord {

inline constexpr std::size_t kClassicTopicsMax = 200'000;

// Of all members. It is packed, because only their metadata counts against moldau.groups.bytes.
class ClassicTopics {
 public:
  // Nothing when one is no subscription, or beyond kClassicTopicsMax.
  [[nodiscard]] static std::optional<ClassicTopics> read(
      std::span<const base::SharedBytes> metadata);

  // Sorted.
  [[nodiscard]] auto names() const {
    return std::views::iota(std::size_t{1}, bounds_.size()) |
           std::views::transform([this](std::size_t i) {
             return std::string_view(text_).substr(bounds_[i - 1], bounds_[i] - bounds_[i - 1]);
           });
  }
  [[nodiscard]] bool contains(std::string_view topic) const;

 private:
  std::string text_;
  std::vector<std::uint32_t> bounds_{0};
};

}  // namespace moldau::coord
