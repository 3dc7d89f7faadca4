#include "cmd/moldau/records/csv_dialect.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/text.h"

namespace moldau::cmd::csv {
namespace {

bool has_guard(std::string_view field, Given given) {
  return given == Given::kQuoted && field.starts_with('\'') && needs_formula_guard(field);
}

// Whether a backslash stands before one of these letters.
bool escapes_one_of(std::string_view field, std::string_view letters) {
  for (std::size_t at = field.find('\\'); at < field.size() - 1; at = field.find('\\', at + 1)) {
    if (letters.contains(field[at + 1])) return true;
  }
  return false;
}

}  // namespace

void Conventions::learn(Row& header, std::string_view written, std::string_view separators) {
  has_tabs_ = separators == "\t";
  quotes_names_ = std::ranges::count(header.given, Given::kBare) == 0;
  pads_names_ = header.has_padding;
  syntax_.keeps_blanks = dialect_ != Dialect::kUnknown;
  if (dialect_ == Dialect::kMysql || dialect_ == Dialect::kMysqlBatch) {
    syntax_.has_escapes = true;
    // Without ENCLOSED BY a quote is a letter like any other, and so is a CR that ends no line.
    syntax_.has_quotes = dialect_ == Dialect::kMysql && (quotes_names_ || !has_tabs_);
    syntax_.cr_ends_row = written.ends_with("\r\n") || written.ends_with('\r');
  }
  if (dialect_ != Dialect::kUnknown && dialect_ != Dialect::kMoldau) return;
  for (std::size_t i = 0; i < header.fields.size(); ++i) {
    if (has_guard(header.fields[i], header.given[i])) read_plain(header.fields[i], header.given[i]);
  }
}

std::vector<std::string> Conventions::interpret(Row& row) {
  for (std::size_t i = 0; i < row.fields.size(); ++i) {
    if (syntax_.has_escapes) {
      read_mysql(row.fields[i], row.given[i]);
    } else {
      read_plain(row.fields[i], row.given[i]);
    }
    if (row.given[i] == Given::kNull) row.fields[i].clear();
  }
  // People who put blanks beside the separators do so in the header too.
  if (!syntax_.keeps_blanks && row.has_padding && !pads_names_ &&
      warned_.insert(Guess::kBlanks).second) {
    warnings_.emplace_back(
        "blanks at the ends of a field without quotes are dropped; if a database wrote them, name "
        "it with --dialect");
  }
  if (dialect_ == Dialect::kMysql && !syntax_.cr_ends_row && row.given.back() == Given::kBare &&
      row.fields.back().ends_with('\r')) {
    warn(Guess::kCr, base::trim(row.fields.back(), "\r"),
         "keeps the CR at its end, because the header's line ends without one");
  }
  return std::exchange(warnings_, {});
}

bool Conventions::has_empty_string(const Row& row) const {
  return std::ranges::count(row.given, Given::kQuoted) > 0 &&
         (!quotes_names_ || row.given.size() == 1);
}

void Conventions::read_mysql(std::string& field, Given& given) {
  if (given == Given::kQuoted && !quotes_names_) {
    warn(Guess::kQuotes, field,
         "loses the quotes around it, as for ENCLOSED BY; quotes around the header's names confirm "
         "that");
  }
  if (dialect_ != Dialect::kMysqlBatch || field != "NULL") return;
  warn(Guess::kNullWord, field,
       "is taken for null; mysql --batch prints the text NULL alike, and INTO OUTFILE does not");
  given = Given::kNull;
}

void Conventions::read_plain(std::string& field, Given& given) {
  if (dialect_ == Dialect::kUnknown) guess(field, given);
  if (dialect_ != Dialect::kUnknown && given == Given::kNull) given = Given::kBare;
  if (field.empty() && given == Given::kBare) given = Given::kNull;
  if (dialect_ != Dialect::kPlain && has_guard(field, given)) field.erase(0, 1);
}

void Conventions::guess(std::string_view field, Given given) {
  if (given == Given::kNull) {
    warn(Guess::kNull, field, "is taken for null, as MySQL writes it; --dialect names the program");
  } else if (field.empty()) {
    if (given == Given::kBare || !quotes_names_) return;
    warn(Guess::kQuotes, field,
         "is taken for the empty string wherever the column takes text, but a program that quotes "
         "every field may write null so; --dialect names the program");
  } else if (given == Given::kBare && field == "NULL") {
    warn(Guess::kNullWord, field,
         "stays text wherever the column takes text; for the output of mysql --batch, give "
         "--dialect mysql-batch");
  } else if (has_guard(field, given)) {
    warn(Guess::kGuard, field,
         "loses its first apostrophe, which moldau sql --csv puts before a formula; --dialect "
         "names the program");
  } else if (escapes_one_of(field, has_tabs_ ? "\\0nt" : "\\0\"\r\n")) {
    warn(Guess::kEscape, field,
         "keeps its backslashes; if MySQL wrote them, give --dialect mysql or mysql-batch");
  }
}

void Conventions::warn(Guess kind, std::string_view field, std::string_view rest) {
  if (warned_.insert(kind).second) warnings_.push_back(fmt::format("{} {}", cited(field), rest));
}

}  // namespace moldau::cmd::csv
