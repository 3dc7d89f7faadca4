#include "survey/units.h"

#include <charconv>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>

namespace moldau::survey {
namespace {

struct Unit {
  std::string_view name;
  std::int64_t size;
};

// The largest first.
constexpr Unit kTimes[] = {{.name = "d", .size = 86'400'000},
                           {.name = "h", .size = 3'600'000},
                           {.name = "m", .size = 60'000},
                           {.name = "s", .size = 1000},
                           {.name = "ms", .size = 1}};
constexpr Unit kSizes[] = {{.name = "TiB", .size = std::int64_t{1} << 40},
                           {.name = "GiB", .size = 1 << 30},
                           {.name = "MiB", .size = 1 << 20},
                           {.name = "KiB", .size = 1 << 10},
                           {.name = "TB", .size = 1'000'000'000'000},
                           {.name = "GB", .size = 1'000'000'000},
                           {.name = "MB", .size = 1'000'000},
                           {.name = "kB", .size = 1000},
                           {.name = "B", .size = 1}};

std::span<const Unit> units_of(std::string_view key) {
  if (key.ends_with(".ms")) return kTimes;
  const bool bytes = key.ends_with("bytes") || key.ends_with("byte_rate") ||
                     key.ends_with("bytes.per.second") || key.ends_with(".buffer.size");
  return bytes ? std::span<const Unit>(kSizes) : std::span<const Unit>();
}

// The number at the start; `rest` is what follows it.
std::optional<std::int64_t> number_of(std::string_view text, std::string_view& rest) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  rest = text.substr(static_cast<std::size_t>(end - text.data()));
  return number;
}

}  // namespace

std::string plain_value(std::string_view key, const std::string& value) {
  std::string_view unit_name;
  const auto number = number_of(value, unit_name);
  if (!number || unit_name.empty()) return value;
  for (const Unit& unit : units_of(key)) {
    std::int64_t product = 0;
    if (unit.name != unit_name || __builtin_mul_overflow(*number, unit.size, &product)) continue;
    return std::to_string(product);
  }
  return value;
}

std::string spoken_value(std::string_view key, const std::string& value) {
  std::string_view rest;
  const auto number = number_of(value, rest);
  const auto units = units_of(key);
  if (!number || !rest.empty() || units.empty()) return "";
  if (*number == std::numeric_limits<std::int64_t>::max()) return "no limit";
  for (const Unit& unit : units) {
    if (unit.size == 1 || *number <= 0 || *number % unit.size != 0) continue;
    return std::to_string(*number / unit.size) + std::string(unit.name);
  }
  return "";
}

std::string explained_value(std::string_view key, const std::string& value) {
  const std::string spoken = spoken_value(key, value);
  return spoken.empty() ? value : value + " (" + spoken + ")";
}

}  // namespace moldau::survey
