#include "cmd/moldau/group/offsets_file.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <optional>
#include <vector>

#include <fmt/core.h>

#include "base/text_file.h"

namespace moldau::cmd {
namespace {

// A topic's name has no separator, quote or space, so no field needs its quotes.
std::vector<std::string_view> csv_fields(std::string_view line) {
  constexpr std::string_view kPadding = " \"\r";
  std::vector<std::string_view> fields;
  while (!line.empty()) {
    std::string_view field = line.substr(0, line.find_first_of(",;\t"));
    line.remove_prefix(std::min(field.size() + 1, line.size()));
    field.remove_prefix(std::min(field.find_first_not_of(kPadding), field.size()));
    fields.push_back(field.substr(0, field.find_last_not_of(kPadding) + 1));
  }
  while (!fields.empty() && fields.back().empty()) fields.pop_back();
  return fields;
}

template <class Number>
std::optional<Number> csv_number(std::string_view field) {
  Number number = 0;
  const auto [end, error] = std::from_chars(field.data(), field.data() + field.size(), number);
  if (error != std::errc() || end != field.data() + field.size() || number < 0) return std::nullopt;
  return number;
}

bool is_heading_row(const std::vector<std::string_view>& fields) {
  const auto lower = [](char letter) { return std::tolower(static_cast<unsigned char>(letter)); };
  return fields.size() == 3 &&
         std::ranges::equal(fields[1], std::string_view("partition"), {}, lower);
}

}  // namespace

std::expected<std::map<base::TopicPartition, base::Offset>, std::string> parse_offsets_file(
    std::string_view bytes) {
  const auto decoded = base::decode_text_file(bytes);
  if (!decoded) return std::unexpected(" " + decoded.error());
  std::map<base::TopicPartition, base::Offset> offsets;
  std::string_view text = *decoded;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::vector<std::string_view> fields = csv_fields(line);
    if (fields.empty() || (offsets.empty() && is_heading_row(fields))) continue;
    const bool complete = fields.size() == 3 && !fields[0].empty();
    const auto partition = complete ? csv_number<std::int32_t>(fields[1]) : std::nullopt;
    const auto offset = complete ? csv_number<std::int64_t>(fields[2]) : std::nullopt;
    if (!partition || !offset) {
      return std::unexpected(
          fmt::format(", line {}: write TOPIC,PARTITION,OFFSET, with plain digits", number));
    }
    offsets[{base::TopicName(fields[0]), base::PartitionIndex(*partition)}] = base::Offset(*offset);
  }
  if (offsets.empty()) return std::unexpected(" names no offset");
  return offsets;
}

}  // namespace moldau::cmd
