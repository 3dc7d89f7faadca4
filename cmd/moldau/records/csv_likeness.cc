#include "cmd/moldau/records/csv_likeness.h"

#include <algorithm>

#include "base/text.h"
#include "cmd/moldau/records/csv_layout.h"
#include "cmd/moldau/records/csv_row.h"

namespace moldau::cmd::csv {

Likeness::Likeness(Input input)
    : is_named_csv_(base::lower(input.path).ends_with(".csv")), lines_left_(kTitleRowsMax) {
  if (input.key_separator.size() == 1 && kSeparators.contains(input.key_separator)) {
    separator_ = input.key_separator;
  }
}

bool Likeness::shows_in(std::string_view line) {
  // Keys in JSON have quotes too, and mostly stand before a tab or a bar.
  const bool quotes_count = separator_ == "," || separator_ == ";";
  if (separator_.empty() || (lines_left_ == 0 && !quotes_count)) return false;
  const std::size_t at = line.find(separator_[0]);
  const bool is_split = at != std::string_view::npos;
  const std::string_view value = is_split ? base::trim(line.substr(at + 1), kCsvPadding) : "";
  if (value.starts_with('{') || value.starts_with('[')) {
    lines_left_ = 0;
    return false;
  }
  if (is_split && quotes_count && (line.starts_with('"') || value.starts_with('"'))) return true;
  if (lines_left_ == 0) return false;
  --lines_left_;
  return is_named_csv_ || declared_separator(line).has_value() ||
         forms_table(line, is_split ? std::string_view(separator_) : kSeparators);
}

// Keys and values may show one of these signs by chance, so it takes two.
bool Likeness::forms_table(std::string_view line, std::string_view separators) {
  Row row;
  const Split split = split_row({.bytes = line, .is_complete = true}, separators, row);
  if (split != Split::kRow || row.fields.size() < 2 || row.is_empty()) return false;
  const bool has_number = std::ranges::any_of(row.fields, looks_numeric);
  if (++rows_ == 1) {
    width_ = row.fields.size();
    has_header_ = !has_number;
    return false;
  }
  if (row.fields.size() != width_) {
    lines_left_ = 0;
    return false;
  }
  has_header_ = has_header_ && has_number;
  const bool is_wide = width_ > 2;
  const bool is_long = rows_ > 2;
  return has_header_ ? is_wide || is_long : is_wide && is_long;
}

}  // namespace moldau::cmd::csv
