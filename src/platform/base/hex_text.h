// Decodes bytes that are written as two hexadecimal digits: in a row, or after a percent sign in a
// URL.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::base {

[[nodiscard]] std::optional<std::string> bytes_of_hex(std::string_view digits);

enum class Plus : std::uint8_t { kStays, kIsSpace };

struct PercentDecoded {
  std::string text;         // A percent sign without two digits stands for itself.
  bool well_formed = true;  // False if a percent sign lacked its two digits.
};

[[nodiscard]] PercentDecoded percent_decode(std::string_view text, Plus plus = Plus::kStays);

}  // namespace moldau::base
