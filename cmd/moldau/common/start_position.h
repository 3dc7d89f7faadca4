// Where in a partition to begin, as commands take it: beginning, end, an offset, -N for the last N
// records, @MILLISECONDS or a time like 2026-01-31T12:00:00Z.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/consumer.h"

namespace moldau::cmd {

inline constexpr std::string_view kStartForms =
    "write beginning, end, an offset, -N for the last N records, @MILLISECONDS or a time like "
    "2026-01-31T12:00:00Z";

[[nodiscard]] std::optional<std::int64_t> parse_number(std::string_view text);
[[nodiscard]] std::optional<client::StartAt> parse_start(const std::string& text);

}  // namespace moldau::cmd
