// Where in a partition to begin, as commands take it: beginning, end, an offset, -N for the last N
// records, @MILLISECONDS or a time (time_text.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/consumer.h"

namespace moldau::cmd {

inline constexpr std::string_view kStartForms =
    "write beginning, end, an offset, -N for the last N records, @MILLISECONDS, a time like "
    "2026-01-31T12:00:00Z, or one like -1h";

[[nodiscard]] std::optional<std::int64_t> parse_number(std::string_view text);

// The error names the option, and says `forms` when the text is in none of them.
[[nodiscard]] client::ClientResult<client::StartAt> parse_start(
    std::string_view option, const std::string& text, base::Timestamp now,
    std::string_view forms = kStartForms);

// Fails for an offset that reads as a time and is beyond the end of every partition of the topics.
// Commands would take it for the end: `topic trim` would delete everything.
[[nodiscard]] rt::Task<client::ClientResult<void>> reject_time_as_offset(
    client::Cluster* cluster, client::StartAt start, std::vector<base::TopicName> topics);

}  // namespace moldau::cmd
