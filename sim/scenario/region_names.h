// The three regions of the worlds with links.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

namespace moldau::sim {

inline constexpr std::size_t kRegions = 3;
inline constexpr std::array<std::string_view, kRegions> kRegionNames = {"eu", "uk", "us"};

}  // namespace moldau::sim
