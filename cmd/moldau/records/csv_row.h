// Splits one row off the start of a CSV text, as in RFC 4180 or as MySQL writes it. What stands in
// quotes is kept byte by byte. The result does not depend on how much text follows the row. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::cmd::csv {

// The size limit of one row. Without it, a quote that is never closed would keep the rest of the
// input in memory.
inline constexpr std::size_t kRowBytesMax = std::size_t{8} << 20;
// The most fields that a row may have. It is the number of columns that a spreadsheet has.
inline constexpr std::size_t kColumnsMax = 16'384;
// The separators that are recognized without a line like "sep=;".
inline constexpr std::string_view kSeparators = ",;\t|";

struct Text {
  std::string_view bytes;
  bool is_complete = false;  // The input ends with these bytes.

  [[nodiscard]] Text after(std::size_t count) const { return {bytes.substr(count), is_complete}; }
};

struct Syntax {
  bool keeps_blanks = false;  // those at either end of a field without quotes
  bool has_quotes = true;
  bool has_escapes = false;  // MySQL's, which begin with a backslash
  bool cr_ends_row = true;   // LF always does
};

// How the input spells a field.
enum class Given : std::uint8_t {
  kBare,
  kQuoted,
  kNull,  // as \N
};

struct Row {
  std::vector<std::string> fields;  // After an error, the last one is the faulty one.
  std::vector<Given> given;         // for each field
  std::size_t bytes = 0;            // the row's size, including its line end
  std::uint64_t line_ends = 0;      // how many line ends the row has, including those inside quotes
  bool has_stray_quote = false;     // A field holds a quote and does not begin with one.
  bool has_padding = false;         // Blanks stand outside quotes at an end of a field.
  bool may_be_cut = false;          // Neither a line end nor a quote closes the last field.

  // Blanks outside quotes count as nothing.
  [[nodiscard]] bool is_empty() const;
};

enum class Split : std::uint8_t {
  kRow,
  kMore,  // The text ends before the row does, and is not complete.
  kEnd,
  kUnclosedQuote,
  kTextAfterQuote,
  kTooLong,
  kTooWide,
};

// Parses the first row of `text` into `row`. Each character of `separators` ends a field.
[[nodiscard]] Split split_row(Text text, std::string_view separators, Row& row, Syntax syntax = {});
// Returns a message that says what is wrong with the row and what to do. It is empty if `split` is
// not an error.
[[nodiscard]] std::string cause_of(Split split, const Row& row);

// What may pad a field.
inline constexpr std::string_view kCsvPadding = " \t";

// Whether the field is a number, a date or a time in some country's spelling.
[[nodiscard]] bool looks_numeric(std::string_view field);
// Whether a spreadsheet would run the text, or would without the apostrophes at its start. `sql
// --csv` puts an apostrophe before such a text, and the reader takes it away.
[[nodiscard]] bool needs_formula_guard(std::string_view text);
// Formats a field for a message: in quotes, and shortened if it is long.
[[nodiscard]] std::string cited(std::string_view field);

}  // namespace moldau::cmd::csv
