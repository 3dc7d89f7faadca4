#include "cmd/moldau/group/offsets_file.h"

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <optional>
#include <vector>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"

namespace moldau::cmd {
namespace {

using CsvRow = std::vector<std::string_view>;

constexpr std::string_view kCsvSeparators = ",;\t";
constexpr std::size_t kOffsetColumns = 3;

struct OffsetColumns {
  std::size_t topic = 0;
  std::size_t partition = 1;
  std::size_t offset = 2;
  std::optional<std::size_t> group;
  std::size_t count = kOffsetColumns;
  // Only with further columns, which may hold any text. A topic's name has no separator or quote,
  // so without them any separator ends a field.
  std::optional<char> separator;
};

std::string with_line_feeds(std::string_view text) {
  std::string lines;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (!text.substr(at).starts_with("\r\n")) lines += text[at] == '\r' ? '\n' : text[at];
  }
  return lines;
}

// Zero if the field at the start of the text has no quotes around it.
std::size_t csv_quoted_length(std::string_view text, char separator) {
  std::size_t at = text.find_first_not_of(' ');
  if (at == std::string_view::npos || text[at] != '"') return 0;
  while (text.substr(at).starts_with('"')) {
    at = text.find('"', at + 1);
    if (at++ == std::string_view::npos) return 0;
  }
  const std::size_t next = text.find_first_not_of(' ', at);
  return next == std::string_view::npos || text[next] == separator || text[next] == '\n' ? at : 0;
}

CsvRow take_csv_row(std::string_view& text, std::optional<char> separator) {
  constexpr std::string_view kPadding = " \"";
  const std::string ends =
      (separator ? std::string(1, *separator) : std::string(kCsvSeparators)) + '\n';
  CsvRow fields;
  for (bool last = false; !last;) {
    const std::size_t quoted = separator ? csv_quoted_length(text, *separator) : 0;
    const std::string_view field = text.substr(0, text.find_first_of(ends, quoted));
    last = field.size() == text.size() || text[field.size()] == '\n';
    text.remove_prefix(std::min(field.size() + 1, text.size()));
    fields.push_back(base::trim(field, kPadding));
  }
  while (!separator && !fields.empty() && fields.back().empty()) fields.pop_back();
  return fields;
}

// Also 12.0 and 1.234E+03, which have all their digits.
template <class Number>
std::expected<Number, std::string> csv_number(std::string_view what, std::string_view field) {
  const std::string_view mantissa = field.substr(0, field.find_first_of("eE"));
  const std::string_view whole = mantissa.substr(0, mantissa.find('.'));
  const std::string_view fraction = mantissa.substr(std::min(whole.size() + 1, mantissa.size()));
  std::string_view exponent = mantissa == field ? "0" : field.substr(mantissa.size() + 1);
  if (exponent.starts_with('+')) exponent.remove_prefix(1);
  const auto shift = base::parse_integer<std::size_t>(exponent);
  const auto number = base::parse_integer<Number>(
      std::string(whole).append(fraction.substr(0, shift.value_or(0))), 0);
  if (number && shift && *shift > fraction.size()) {
    return std::unexpected(fmt::format(
        "the {} {} lacks its last digits, so a spreadsheet may have rounded it; write all digits",
        what, field));
  }
  // In many countries 1.000 is a thousand.
  const bool may_be_grouped = mantissa == field && fraction.size() == 3;
  if (number && shift && !may_be_grouped &&
      fraction.find_first_not_of('0', *shift) == std::string_view::npos) {
    return *number;
  }
  return std::unexpected(fmt::format(
      "the {} is \"{}\"; write a whole number from 0 on, with plain digits", what, field));
}

// Case, spaces and punctuation do not count.
std::vector<std::size_t> columns_named(const CsvRow& header,
                                       std::initializer_list<std::string_view> names) {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < header.size(); ++i) {
    std::string name;
    for (const char letter : header[i]) {
      if (std::isalnum(static_cast<unsigned char>(letter)) != 0) name += base::lower(letter);
    }
    if (std::ranges::count(names, name) > 0) found.push_back(i);
  }
  return found;
}

std::vector<std::size_t> partition_columns(const CsvRow& header) {
  return columns_named(header, {"partition", "partitionid"});
}

// A topic may be called "partition" too.
bool is_offsets_header(const CsvRow& row) {
  const auto named = partition_columns(row);
  return !named.empty() &&
         (named.back() > 0 || (row.size() > 1 && !base::parse_integer<int>(row[1], 0)));
}

std::expected<OffsetColumns, std::string> take_offsets_header(std::string_view& text) {
  const auto peek = [text](std::optional<char> separator) {
    std::string_view rest = text;
    return take_csv_row(rest, separator);
  };
  OffsetColumns columns;
  if (peek(std::nullopt).size() > kOffsetColumns) {
    for (const char separator : kCsvSeparators) {
      if (is_offsets_header(peek(separator))) columns.separator = separator;
    }
  }
  const CsvRow header = take_csv_row(text, columns.separator);
  const auto topics = columns_named(header, {"topic", "topicname"});
  const auto partitions = partition_columns(header);
  auto offsets = columns_named(header, {"offset", "newoffset"});
  if (offsets.empty()) {
    offsets = columns_named(header, {"currentoffset", "committed", "committedoffset"});
  }
  if (topics.size() == 1 && partitions.size() == 1 && offsets.size() == 1) {
    columns.topic = topics[0];
    columns.partition = partitions[0];
    columns.offset = offsets[0];
    columns.count = header.size();
    for (const std::size_t at : columns_named(header, {"group", "groupid"})) columns.group = at;
    return columns;
  }
  // The usual order needs no known names for the topic and the offset.
  if (header.size() == kOffsetColumns && std::ranges::count(partitions, 1U) == 1) return columns;
  return std::unexpected("the header must name each of topic, partition and offset once");
}

struct OffsetRows {
  OffsetColumns columns;
  std::optional<std::string_view> group;
  std::map<base::TopicPartition, base::Offset> offsets;

  std::expected<void, std::string> take(std::string_view& text) {
    if (std::string_view rest = text;
        offsets.empty() && !columns.separator && is_offsets_header(take_csv_row(rest, {}))) {
      columns = TRY(take_offsets_header(text));
      return {};
    }
    const CsvRow row = take_csv_row(text, columns.separator);
    if (std::ranges::all_of(row, [](std::string_view field) { return field.empty(); })) return {};
    // A field more or less would move another number into the offset's column.
    if (row.size() != columns.count) {
      return std::unexpected(
          fmt::format("the row has {}, not {}; write TOPIC,PARTITION,OFFSET with plain digits, or "
                      "begin the file with a header that names all columns",
                      base::counted(row.size(), "field"), columns.count));
    }
    return add(row);
  }

  std::expected<void, std::string> add(const CsvRow& row) {
    if (row[columns.topic].empty()) return std::unexpected("the topic is empty");
    const auto partition = TRY(csv_number<std::int32_t>("partition", row[columns.partition]));
    const base::Offset offset(TRY(csv_number<std::int64_t>("offset", row[columns.offset])));
    if (columns.group) {
      const std::string_view own = row[*columns.group];
      if (group.value_or(own) != own) {
        return std::unexpected("the file has several groups; keep the rows of one");
      }
      group = own;
    }
    const base::TopicPartition id{base::TopicName(row[columns.topic]),
                                  base::PartitionIndex(partition)};
    // The last row counts, as in Kafka, unless a further column may tell the rows apart.
    if (columns.count > kOffsetColumns && offsets.contains(id) && offsets[id] != offset) {
      return std::unexpected("an earlier row has another offset for " + id.to_string());
    }
    offsets[id] = offset;
    return {};
  }
};

}  // namespace

std::expected<std::map<base::TopicPartition, base::Offset>, std::string> parse_offsets_file(
    std::string_view bytes) {
  const auto decoded = base::decode_text_file(bytes);
  if (!decoded) return std::unexpected(" " + decoded.error());
  const std::string lines = with_line_feeds(*decoded);
  OffsetRows rows;
  for (std::string_view text = lines; !text.empty();) {
    const std::string_view before(lines.data(), text.data());
    if (const auto taken = rows.take(text); !taken) {
      return std::unexpected(
          fmt::format(", line {}: {}", std::ranges::count(before, '\n') + 1, taken.error()));
    }
  }
  if (rows.offsets.empty()) return std::unexpected(" names no offset");
  return std::move(rows.offsets);
}

}  // namespace moldau::cmd
