#include "storage/internal/dirs/checkpoint_file.h"

#include "base/crc32c.h"
#include "storage/internal/text.h"

namespace moldau::storage::internal {

namespace {

// What the line of the checksum begins with: no topic has such a name.
constexpr std::string_view kChecksumKey = "#crc32c 0 ";

std::string checksum_of(std::string_view text) {
  return std::to_string(base::crc32c(base::as_bytes(text)));
}

}  // namespace

std::string encode_checkpoint(const OffsetCheckpoint& entries) {
  if (entries.empty()) return "0\n0\n";
  std::string text = "0\n" + std::to_string(entries.size() + 1) + "\n";
  for (const auto& [partition, offset] : entries) {
    text.append(partition.topic.view()).append(" ");
    text.append(std::to_string(partition.partition.value())).append(" ");
    text.append(std::to_string(offset.value())).append("\n");
  }
  const std::string checksum = checksum_of(text);
  return text.append(kChecksumKey).append(checksum).append("\n");
}

namespace {

// A line's three words.
std::expected<void, std::string> add_line(std::string_view line, OffsetCheckpoint& into) {
  const auto bad = [&] { return std::unexpected("malformed line \"" + std::string(line) + "\""); };
  const std::size_t first = line.find(' ');
  if (first == std::string_view::npos || first == 0) return bad();
  const std::size_t second = line.find(' ', first + 1);
  if (second == std::string_view::npos) return bad();
  const auto partition = parse_number<std::int32_t>(line.substr(first + 1, second - first - 1));
  const auto offset = parse_number<std::int64_t>(line.substr(second + 1));
  if (!partition.has_value() || !offset.has_value()) return bad();
  into[{base::TopicName(line.substr(0, first)), base::PartitionIndex(*partition)}] =
      base::Offset(*offset);
  return {};
}

}  // namespace

std::expected<OffsetCheckpoint, std::string> decode_checkpoint(std::string_view text) {
  OffsetCheckpoint entries;
  if (text.empty()) return entries;
  const std::string_view whole = text;
  const auto version = parse_number<std::int32_t>(take_line(text));
  if (version != 0) return std::unexpected(std::string("the version is not 0"));
  const auto count = parse_number<std::int64_t>(take_line(text));
  if (!count.has_value() || *count < 0) return std::unexpected(std::string("the count is missing"));
  std::int64_t lines = 0;
  while (!text.empty()) {
    const std::string_view before = whole.substr(0, whole.size() - text.size());
    const std::string_view line = take_line(text);
    ++lines;
    if (!line.starts_with(kChecksumKey)) {
      const auto added = add_line(line, entries);
      if (!added) return std::unexpected(added.error());
    } else if (line.substr(kChecksumKey.size()) != checksum_of(before) || !text.empty()) {
      return std::unexpected(std::string("its checksum is wrong"));
    }
  }
  if (lines != *count) {
    return std::unexpected("it announces " + std::to_string(*count) + " entries and has " +
                           std::to_string(lines));
  }
  return entries;
}

bool is_own_checkpoint(std::string_view text) {
  return text.find("\n" + std::string(kChecksumKey)) != std::string_view::npos;
}

std::optional<base::Offset> find_offset_in(std::string_view text,
                                           const base::TopicPartition& partition) {
  const std::string line = "\n" + std::string(partition.topic.view()) + " " +
                           std::to_string(partition.partition.value()) + " ";
  const std::size_t at = text.find(line);
  if (at == std::string_view::npos) return std::nullopt;
  text.remove_prefix(at + line.size());
  const auto offset = parse_number<std::int64_t>(take_line(text));
  return offset.has_value() ? std::optional(base::Offset(*offset)) : std::nullopt;
}

}  // namespace moldau::storage::internal
