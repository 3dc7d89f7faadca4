#include "cmd/moldau/records/csv_row.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <fmt/core.h>

#include "base/text.h"
#include "base/utf8.h"

namespace moldau::cmd::csv {
namespace {

bool is_line_end(char letter) { return letter == '\n' || letter == '\r'; }

void skip_line_end(std::string_view& rest) { rest.remove_prefix(rest.starts_with("\r\n") ? 2 : 1); }

void skip_blanks(std::string_view& rest, std::string_view blanks) {
  rest.remove_prefix(std::min(rest.find_first_not_of(blanks), rest.size()));
}

template <class IsEnd>
std::string_view take_until(std::string_view& rest, IsEnd is_end) {
  const std::string_view taken(rest.begin(), std::ranges::find_if(rest, is_end));
  rest.remove_prefix(taken.size());
  return taken;
}

std::uint64_t line_ends_in(std::string_view text) {
  auto count = static_cast<std::uint64_t>(std::ranges::count(text, '\n'));
  for (std::size_t at = text.find('\r'); at != text.npos; at = text.find('\r', at + 1)) {
    if (!text.substr(at).starts_with("\r\n")) ++count;
  }
  return count;
}

// Appends to `field` up to the first end that is not escaped.
template <class IsEnd>
void take_escaped(std::string_view& rest, IsEnd is_end, std::string& field) {
  constexpr std::string_view kNamed = "0bnrtZ";
  constexpr std::string_view kMeant{"\0\b\n\r\t\x1a", kNamed.size()};
  for (;;) {
    field += take_until(rest, [is_end](char letter) { return letter == '\\' || is_end(letter); });
    if (!rest.starts_with('\\')) return;
    rest.remove_prefix(1);
    if (rest.empty()) return;
    const std::size_t named = kNamed.find(rest[0]);
    field += named != kNamed.npos ? kMeant[named] : rest[0];
    rest.remove_prefix(1);
  }
}

// False if the text ends before the closing quote.
bool take_quoted(std::string_view& rest, Syntax syntax, std::string& field) {
  const auto is_quote = [](char letter) { return letter == '"'; };
  rest.remove_prefix(1);
  for (;;) {
    if (syntax.has_escapes) {
      take_escaped(rest, is_quote, field);
    } else {
      field += take_until(rest, is_quote);
    }
    if (rest.empty()) return false;
    rest.remove_prefix(1);
    if (!rest.starts_with('"')) return true;
    rest.remove_prefix(1);
    field += '"';
  }
}

// Fills the row's last field, which has no quotes around it.
template <class IsEnd>
void take_bare(std::string_view& rest, IsEnd is_end, Syntax syntax, Row& row) {
  std::string& field = row.fields.back();
  const std::string_view before = rest;
  if (syntax.has_escapes) {
    take_escaped(rest, is_end, field);
  } else {
    field = take_until(rest, is_end);
  }
  if (before.substr(0, before.size() - rest.size()) == "\\N") row.given.back() = Given::kNull;
  if (field.contains('"')) row.has_stray_quote = true;
  const auto is_blank = [](char letter) { return letter == ' ' || letter == '\t'; };
  if (field.empty() || (!is_blank(field.front()) && !is_blank(field.back()))) return;
  row.has_padding = true;
  if (!syntax.keeps_blanks) field = std::string(base::trim(field, kCsvPadding));
}

Split split_fields(Text text, std::string_view separators, Syntax syntax, Row& row) {
  const std::string_view blanks = separators.contains('\t') ? " " : " \t";
  std::array<bool, 256> ends{};
  for (const char letter : separators) ends.at(static_cast<unsigned char>(letter)) = true;
  ends['\n'] = true;
  ends['\r'] = syntax.cr_ends_row;
  const auto ends_field = [&ends](char letter) { return ends[static_cast<unsigned char>(letter)]; };
  std::string_view rest = text.bytes;
  // Files that were joined with `cat` have a byte order mark each.
  if (rest.starts_with("\xef\xbb\xbf")) rest.remove_prefix(3);
  for (;; rest.remove_prefix(1)) {
    if (row.fields.size() == kColumnsMax) return Split::kTooWide;
    std::string& field = row.fields.emplace_back();
    std::string_view inner = rest;
    if (!syntax.has_escapes) skip_blanks(inner, blanks);
    const bool has_quotes = syntax.has_quotes && inner.starts_with('"');
    row.given.push_back(has_quotes ? Given::kQuoted : Given::kBare);
    if (has_quotes) {
      if (inner.size() < rest.size()) row.has_padding = true;
      rest = inner;
      if (!take_quoted(rest, syntax, field)) {
        return text.is_complete ? Split::kUnclosedQuote : Split::kMore;
      }
      skip_blanks(rest, blanks);
    } else {
      take_bare(rest, ends_field, syntax, row);
    }
    // An LF may follow the CR.
    if (!text.is_complete && (rest.empty() || rest == "\r")) return Split::kMore;
    row.may_be_cut = rest.empty() && !has_quotes;
    if (rest.empty() || is_line_end(rest[0])) break;
    if (!ends_field(rest[0])) return Split::kTextAfterQuote;
  }
  if (!rest.empty()) skip_line_end(rest);
  row.bytes = text.bytes.size() - rest.size();
  row.line_ends = line_ends_in(text.bytes.substr(0, row.bytes));
  return Split::kRow;
}

}  // namespace

bool Row::is_empty() const {
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (!(given[i] == Given::kQuoted ? fields[i] : base::trim(fields[i], kCsvPadding)).empty())
      return false;
  }
  return true;
}

Split split_row(Text text, std::string_view separators, Row& row, Syntax syntax) {
  row.fields.clear();
  row.given.clear();
  row.has_padding = false;
  row.bytes = 0;
  row.line_ends = 0;
  row.has_stray_quote = false;
  row.may_be_cut = false;
  if (text.bytes.empty()) return text.is_complete ? Split::kEnd : Split::kMore;
  if (text.bytes.size() <= kRowBytesMax) return split_fields(text, separators, syntax, row);
  const Split split =
      split_fields({.bytes = text.bytes.substr(0, kRowBytesMax)}, separators, syntax, row);
  return split == Split::kMore ? Split::kTooLong : split;
}

std::string cause_of(Split split, const Row& row) {
  switch (split) {
    case Split::kUnclosedQuote:
      return fmt::format(
          "the quote that opens field {} is never closed; close it, or check whether the input "
          "was cut off",
          row.fields.size());
    case Split::kTextAfterQuote:
      return fmt::format(
          "text follows the closing quote of field {}; put the whole field in quotes, and double "
          "each quote inside it",
          row.fields.size());
    case Split::kTooLong:
      return fmt::format(
          "the row has more than {} bytes, which is the limit; check whether field {} lacks its "
          "closing quote",
          kRowBytesMax, row.fields.size());
    case Split::kTooWide:
      return fmt::format("the row has more than {} fields, which is the limit", kColumnsMax);
    default:
      return "";
  }
}

bool looks_numeric(std::string_view field) {
  const auto is_digit = [](char letter) { return letter >= '0' && letter <= '9'; };
  if (field.starts_with('-') || field.starts_with('+')) field.remove_prefix(1);
  return !field.empty() && is_digit(field.front()) &&
         (is_digit(field.back()) || (field.back() == 'Z' && field.contains(':'))) &&
         field.find_first_not_of("0123456789+-.,:/ ETZe") == std::string_view::npos;
}

bool needs_formula_guard(std::string_view text) {
  skip_blanks(text, "'");
  if (text.starts_with('\t') || text.starts_with('\r')) return true;
  skip_blanks(text, " \n");
  if (text.empty() || !std::string_view("=+-@").contains(text[0])) return false;
  // A number with a sign is only a number.
  double number = 0;
  const bool numeric = text[0] == '-' &&
                       std::from_chars(text.begin(), text.end(), number).ptr == text.end() &&
                       std::isfinite(number);
  return !numeric;
}

std::string cited(std::string_view field) {
  constexpr std::size_t kCitedBytesMax = 60;
  return fmt::format("\"{}{}\"", base::utf8_prefix(field, kCitedBytesMax),
                     field.size() > kCitedBytesMax ? "..." : "");
}

}  // namespace moldau::cmd::csv
