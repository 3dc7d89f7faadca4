// Unpacks a body with Content-Encoding: gzip. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace moldau::console {

enum class GunzipError : std::uint8_t { kDamaged, kTooLarge };

// Several members in a row are one content. The input is below 4 GiB.
[[nodiscard]] std::expected<std::string, GunzipError> gunzip(std::string_view packed,
                                                             std::size_t bytes_max);

}  // namespace moldau::console
