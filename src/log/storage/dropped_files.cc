#include "storage/dropped_files.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/crc32c.h"
#include "storage/internal/text.h"

namespace moldau::storage {
namespace {

constexpr std::size_t kDroppedNameBytesMax = 255;
// Compaction may have removed whole epochs behind the last batch of a segment.
constexpr std::int64_t kEpochsBehindBatchMax = 1000;

// Removes the last separator from `text`, and yields what followed it.
std::string_view take_last_field(std::string_view& text, char separator) {
  const std::size_t at = text.rfind(separator);
  if (at == std::string_view::npos) return text = {};
  const std::string_view field = text.substr(at + 1);
  text = text.substr(0, at);
  return field;
}

}  // namespace

std::uint32_t dropped_history(const base::TopicId& topic, base::LeaderEpoch epoch,
                              std::uint64_t bytes) {
  const std::string history = fmt::format("{} {} {}", topic.to_string(), epoch.value(), bytes);
  return base::crc32c(base::as_bytes(history));
}

bool is_dropped_from(std::string_view name, const base::TopicId& topic, base::LeaderEpoch epoch,
                     std::uint64_t bytes) {
  take_last_field(name, '.');
  const std::string_view history = take_last_field(name, '.');
  for (std::int64_t later = 0; later < kEpochsBehindBatchMax; ++later) {
    const base::LeaderEpoch last(static_cast<std::int32_t>(epoch.value() + later));
    if (history == fmt::format("{:08x}", dropped_history(topic, last, bytes))) return true;
  }
  return false;
}

std::string dropped_file_name(const DroppedRecords& records, std::uint32_t history) {
  std::string_view topic = records.partition;
  const std::string_view index = take_last_field(topic, '-');
  const std::string tail =
      fmt::format("-{}.{}-{}.{:08x}{}", index, records.first.value(), records.last.value(), history,
                  records.keep == Keep::kCommitted ? kDroppedSuffix : kUnconfirmedSuffix);
  return std::string(topic.substr(0, kDroppedNameBytesMax - tail.size())) + tail;
}

std::optional<DroppedRecords> parse_dropped_file_name(std::string_view name) {
  const bool committed = name.ends_with(kDroppedSuffix);
  if (!committed && !name.ends_with(kUnconfirmedSuffix)) return std::nullopt;
  take_last_field(name, '.');
  take_last_field(name, '.');
  const auto last = internal::parse_number<std::int64_t>(take_last_field(name, '-'));
  const auto first = internal::parse_number<std::int64_t>(take_last_field(name, '.'));
  if (!first || !last || name.empty()) return std::nullopt;
  return DroppedRecords{.partition = std::string(name),
                        .first = base::Offset(*first),
                        .last = base::Offset(*last),
                        .keep = committed ? Keep::kCommitted : Keep::kUnconfirmed};
}

}  // namespace moldau::storage
