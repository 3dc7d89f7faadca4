#include "io/internal/kernel.h"

#include <array>
#include <charconv>
#include <cstddef>

namespace moldau::io::internal {

namespace {

using Numbers = std::array<int, 3>;

constexpr std::string_view kDebian = " Debian ";
constexpr Numbers kMended = {6, 7, 0};
constexpr Numbers kMendedLongTerm = {6, 1, 69};

// Numbers with dots between them at the beginning of a text; those that it lacks are 0.
Numbers numbers_of(std::string_view text) {
  Numbers numbers{};
  for (int& number : numbers) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc{}) break;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    if (!text.starts_with('.')) break;
    text.remove_prefix(1);
  }
  return numbers;
}

}  // namespace

bool kernel_syncs_sizes(std::string_view release, std::string_view version) {
  const std::size_t debian = version.find(kDebian);
  const Numbers numbers = numbers_of(
      debian == std::string_view::npos ? release : version.substr(debian + kDebian.size()));
  if (numbers >= kMended) return true;
  return numbers[0] == kMendedLongTerm[0] && numbers[1] == kMendedLongTerm[1] &&
         numbers >= kMendedLongTerm;
}

}  // namespace moldau::io::internal
