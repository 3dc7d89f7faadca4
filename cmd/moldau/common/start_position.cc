#include "cmd/moldau/common/start_position.h"

#include <charconv>

#include "cmd/moldau/common/output.h"

namespace moldau::cmd {

std::optional<std::int64_t> parse_number(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool whole = error == std::errc() && end == text.data() + text.size();
  return whole ? std::optional(number) : std::nullopt;
}

std::optional<client::StartAt> parse_start(const std::string& text) {
  using Kind = client::StartAt::Kind;
  if (text == "beginning" || text == "earliest") return client::StartAt{.kind = Kind::kEarliest};
  if (text == "end" || text == "latest") return client::StartAt{.kind = Kind::kLatest};
  if (text.starts_with('@')) {
    const auto at = parse_number(std::string_view(text).substr(1));
    if (!at || *at < 0) return std::nullopt;
    return client::StartAt{.kind = Kind::kTimestamp, .value = *at};
  }
  if (const auto number = parse_number(text)) {
    if (text.starts_with('-')) return client::StartAt{.kind = Kind::kBeforeEnd, .value = -*number};
    return client::StartAt{.kind = Kind::kOffset, .value = *number};
  }
  const auto time = parse_iso_time(text);
  if (!time) return std::nullopt;
  return client::StartAt{.kind = Kind::kTimestamp, .value = time->value()};
}

}  // namespace moldau::cmd
