#include "cmd/moldau/records/record_filter.h"

#include <algorithm>

namespace moldau::cmd {

// After a mismatch the last star takes one byte more; earlier stars never need to.
bool matches_pattern(std::string_view pattern, std::string_view text) {
  std::size_t at = 0;
  std::size_t in_text = 0;
  std::optional<std::size_t> behind_star;
  std::size_t star_text = 0;
  while (in_text < text.size() || at < pattern.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      behind_star = ++at;
      star_text = in_text;
      continue;
    }
    const bool quoted = pattern.substr(at).starts_with("\\*");
    const std::size_t letter = at + (quoted ? 1 : 0);
    if (letter < pattern.size() && in_text < text.size() && pattern[letter] == text[in_text]) {
      at = letter + 1;
      ++in_text;
      continue;
    }
    if (!behind_star || star_text == text.size()) return false;
    at = *behind_star;
    in_text = ++star_text;
  }
  return true;
}

std::expected<RecordFilter, std::string> RecordFilter::parse(
    const std::vector<std::string>& keys, const std::vector<std::string>& headers) {
  RecordFilter filter;
  filter.keys_ = keys;
  for (const std::string& text : headers) {
    const std::size_t equals = text.find('=');
    if (text.empty() || equals == 0) {
      return std::unexpected("--header " + text + ": write NAME or NAME=PATTERN");
    }
    Header& header = filter.headers_.emplace_back();
    header.name = text.substr(0, equals);
    if (equals != std::string::npos) header.value = text.substr(equals + 1);
  }
  return filter;
}

bool RecordFilter::has_key(const record::RecordView& record) const {
  if (keys_.empty()) return true;
  if (!record.key) return false;
  const std::string_view key = base::as_text(*record.key);
  return std::ranges::any_of(keys_,
                             [&](const auto& wanted) { return matches_pattern(wanted, key); });
}

bool RecordFilter::has_headers(const record::RecordView& record) const {
  if (headers_.empty()) return true;
  if (record.header_count == 0) return false;
  const std::vector<record::HeaderView> there = record.headers();
  return std::ranges::all_of(headers_, [&](const Header& wanted) {
    return std::ranges::any_of(there, [&](const record::HeaderView& header) {
      if (header.key != wanted.name) return false;
      if (!wanted.value) return true;
      return header.value && matches_pattern(*wanted.value, base::as_text(*header.value));
    });
  });
}

}  // namespace moldau::cmd
