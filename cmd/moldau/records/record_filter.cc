#include "cmd/moldau/records/record_filter.h"

#include <algorithm>

#include <fmt/core.h>

#include "logformat/field_syntax.h"

namespace moldau::cmd {

std::expected<RecordFilter, std::string> RecordFilter::parse(
    const std::vector<std::string>& keys, const std::vector<std::string>& headers) {
  RecordFilter filter;
  constexpr auto kStars = logformat::WholeMatch::Stars::kStandForAnything;
  for (const std::string& key : keys) filter.keys_.emplace_back(key, kStars);
  for (const std::string& text : headers) {
    const std::size_t equals = text.find('=');
    if (text.empty() || equals == 0) {
      return std::unexpected("--header " + text + ": write NAME or NAME=PATTERN");
    }
    Header& header = filter.headers_.emplace_back();
    header.name = text.substr(0, equals);
    if (equals != std::string::npos) header.value.emplace(text.substr(equals + 1), kStars);
  }
  return filter;
}

bool RecordFilter::has_key(const record::RecordView& record) const {
  if (keys_.empty()) return true;
  if (!record.key) return false;
  const std::string_view key = base::as_text(*record.key);
  return std::ranges::any_of(keys_, [&](const auto& wanted) { return wanted.matches(key); });
}

bool RecordFilter::has_headers(const record::RecordView& record) const {
  if (headers_.empty()) return true;
  if (record.header_count == 0) return false;
  const std::vector<record::HeaderView> there = record.headers();
  return std::ranges::all_of(headers_, [&](const Header& wanted) {
    return std::ranges::any_of(there, [&](const record::HeaderView& header) {
      if (header.key != wanted.name) return false;
      if (!wanted.value) return true;
      return header.value && wanted.value->matches(base::as_text(*header.value));
    });
  });
}

std::optional<std::string> header_filter_warning(std::string_view text) {
  const std::string_view name = text.substr(0, text.find('='));
  const std::string_view value = text.substr(std::min(text.size(), name.size() + 1));
  const auto tests = logformat::parse_field_tests(text);
  // Double quotes may be those of a header that is JSON.
  const bool plain =
      tests && tests->size() == 1 && tests->front().name == name && value.find_first_of("='") != 0;
  if (plain) return std::nullopt;
  return fmt::format(
      "--header takes only NAME or NAME=PATTERN, so it looks for the header \"{}\"{}; repeat it "
      "for several headers, or use `moldau sql` for other conditions",
      name, name == text ? "" : fmt::format(" with the value \"{}\"", value));
}

}  // namespace moldau::cmd
