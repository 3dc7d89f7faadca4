#include "cmd/moldau/records/csv_reader.h"

#include <algorithm>
#include <initializer_list>
#include <span>

#include <fmt/core.h>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "cmd/moldau/records/csv_layout.h"

namespace moldau::cmd::csv {
namespace {

constexpr std::size_t kListedNamesMax = 10;

bool is_any_word(std::string_view field, std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(words, [field](std::string_view word) {
    return field.size() == word.size() && base::lower(field) == word;
  });
}

// Years are usual names of columns.
bool is_unlikely_name(std::string_view name) {
  const bool is_year = name.size() == 4 && (name.starts_with("19") || name.starts_with("20")) &&
                       name.find_first_not_of("0123456789") == std::string_view::npos;
  return (looks_numeric(name) && !is_year) || name == "\\N";
}

bool looks_like_total(std::span<const std::string> fields) {
  return is_any_word(fields[0], {"total", "totals", "subtotal", "grand total", "sum"}) &&
         std::ranges::any_of(fields, looks_numeric) &&
         std::ranges::all_of(fields.subspan(1), [](const std::string& field) {
           return field.empty() || looks_numeric(field);
         });
}

// A row of units or of further names has no number, and has words where the next row has numbers.
bool looks_like_second_header(std::span<const std::string> row, std::span<const std::string> next) {
  if (std::ranges::any_of(row, looks_numeric)) return false;
  for (std::size_t i = 0; i < row.size(); ++i) {
    const bool is_missing = is_any_word(
        row[i], {"", "n/a", "na", "nan", "null", "none", "inf", "-inf", "infinity", "-infinity"});
    if (!is_missing && looks_numeric(next[i])) return true;
  }
  return false;
}

std::string listed_names(std::span<const std::string> names) {
  const std::string list =
      base::join(names.first(std::min(names.size(), kListedNamesMax)), ", ", cited);
  return names.size() > kListedNamesMax ? list + " and more" : list;
}

}  // namespace

void Reader::append(std::string_view text) {
  text_.erase(0, std::exchange(at_, 0));
  if (text.contains('\n') || text.contains('\r') || text_.ends_with('\r') ||
      text_.size() + text.size() > kRowBytesMax) {
    lacks_line_end_ = false;
  }
  text_ += text;
}

std::expected<std::optional<Record>, std::string> Reader::next() {
  if (lacks_line_end_) return std::nullopt;
  const std::optional<Record> record = TRY(read_record());
  lacks_line_end_ = !record;
  return record;
}

Reader::Result<std::optional<Record>> Reader::read_record() {
  if (header_line_ == 0) {
    const bool found = TRY(pass_titles());
    if (!found) return std::nullopt;
  }
  for (;;) {
    const Split split = split_row(rest(), separators_, row_, conventions_.syntax());
    if (split == Split::kEnd) TRY(check_end());
    if (split == Split::kEnd || split == Split::kMore) return std::nullopt;
    line_ = next_line_;
    if (split != Split::kRow) return fail(cause_of(split, row_) + escape_advice());
    const std::string_view written = rest().bytes.substr(0, row_.bytes);
    pass_row();
    if (row_.is_empty() && skips_empty_row()) continue;
    if (header_.empty()) {
      conventions_.learn(row_, written, separators_);
      TRY(take_header());
      continue;
    }
    for (std::string& text : conventions_.interpret(row_)) {
      warnings_.push_back({.place = place(), .text = std::move(text)});
    }
    const bool is_header = TRY(repeats_header());
    if (is_header) continue;
    TRY(take_fields());
    const Record record = TRY(make_record());
    warn_of_fields();
    return record;
  }
}

std::string Reader::place_of(std::uint64_t line) const {
  return fmt::format("{}, line {}", options_.name, line);
}

std::unexpected<std::string> Reader::fail(std::string_view why) const {
  return std::unexpected(fmt::format("{}: {}", place(), why));
}

void Reader::warn(WarningKind kind, std::uint64_t line, std::string text) {
  if (!warned_.insert(kind).second) return;
  warnings_.push_back({.place = place_of(line), .text = std::move(text)});
}

void Reader::pass_row() {
  at_ += row_.bytes;
  next_line_ += row_.line_ends;
}

// For an error in the row that was split last.
std::string Reader::escape_advice() const {
  const auto has_backslash = [](const std::string& field) { return field.contains('\\'); };
  if (!guesses() || std::ranges::none_of(row_.fields, has_backslash)) return "";
  return ". If MySQL wrote the backslashes, give --dialect mysql";
}

// A spreadsheet saves rows that only look used, and a database writes a row of nulls alike.
bool Reader::skips_empty_row() {
  if (row_.fields.size() != header_.size()) return true;
  if (!guesses() || (!key_at_ && conventions_.has_empty_string(row_))) return false;
  warn(WarningKind::kEmptyRow, line_,
       "rows without any value are skipped; if they are rows of nulls, name the program that "
       "wrote them with --dialect");
  return true;
}

// Moves to the header, and chooses the separator. False if more input is needed.
Reader::Result<bool> Reader::pass_titles() {
  for (;; pass_row()) {
    line_ = next_line_;
    const Split split = split_row(rest(), separators_, row_);
    if (split == Split::kMore) return false;
    if (split == Split::kEnd) return fail("the input is empty, and CSV begins with a header");
    if (split != Split::kRow) break;
    if (const auto declared = declared_separator(rest().bytes.substr(0, row_.bytes))) {
      separators_ = *declared;
      has_declared_separator_ = true;
    } else if (!row_.is_empty()) {
      break;
    }
  }
  if (rest().bytes.starts_with("```")) {
    return fail("the table stands in a code fence of Markdown; remove both lines of the fence");
  }
  std::optional<Layout> layout =
      guesses() ? find_layout(rest(), separators_) : find_separator(rest(), separators_);
  if (!layout) return false;
  const std::uint64_t title_line = next_line_;
  at_ += layout->bytes;
  next_line_ += layout->lines;
  line_ = next_line_;
  if (!layout->error.empty()) return fail(layout->error);
  separators_ = std::move(layout->separators);
  header_line_ = line_;
  if (layout->bytes > 0) {
    warn(WarningKind::kTitle, title_line,
         fmt::format("the text above line {} is skipped as a title, and that line is the header; "
                     "for a table of one column, name another separator in a first line like sep=;",
                     header_line_));
  }
  return true;
}

Reader::Result<void> Reader::take_header() {
  for (const std::string& field : row_.fields) {
    const std::string& name = header_.emplace_back(base::trim(field, kCsvPadding));
    if (name.empty()) continue;
    if (!known_names_.insert(name).second) {
      return fail(fmt::format("the header has the name {} twice; rename one column", cited(name)));
    }
    if (name == options_.key_column) key_at_ = names_.size();
    names_.push_back(name);
  }
  TRY(check_header());
  fields_.resize(names_.size());
  given_.resize(names_.size());
  if (key_at_ && options_.key.schema != nullptr) {
    key_writer_ = JsonWriter::of_key(names_[*key_at_], options_.key);
  }
  const auto checked = value_writer_.emplace(names_, options_.value).check_names();
  if (!checked) return fail(checked.error());
  return {};
}

Reader::Result<void> Reader::check_header() {
  if (names_.empty()) return fail("the header names no column; write a name into each field");
  // A row that has the key column's name is surely the header.
  if (key_at_) return {};
  if (options_.key_column) {
    return fail(fmt::format("the header has no column {} for --key-column; it has {}",
                            cited(*options_.key_column), listed_names(names_)));
  }
  if (const auto odd = std::ranges::find_if(names_, is_unlikely_name); odd != names_.end()) {
    return fail(fmt::format(
        "the header has {}, which looks like a value; put a row of column names above the data, "
        "or confirm this header by naming one of its columns with --key-column",
        cited(*odd)));
  }
  if (names_.size() > 1 || has_declared_separator_ || !guesses()) return {};
  if (names_[0].find_first_of(kSeparators) != std::string::npos) {
    return fail(fmt::format(
        "the header is the one field {}, which holds a separator; save the table with a cell for "
        "each value, or confirm one column with a first line sep=,",
        cited(names_[0])));
  }
  // Neither a title nor a missing header would show in any other way.
  warn(WarningKind::kOneColumn, line_,
       fmt::format("the table has one column, and {} is taken for its name", cited(names_[0])));
  return {};
}

// Files that were joined with `cat` have a header each.
Reader::Result<bool> Reader::repeats_header() {
  const auto is_name = [this](const std::string& field) {
    return field.empty() || known_names_.contains(base::trim(field, kCsvPadding));
  };
  if (!std::ranges::all_of(row_.fields, is_name)) return false;
  std::vector<std::string> names;
  for (const std::string& field : row_.fields) {
    if (!field.empty()) names.emplace_back(base::trim(field, kCsvPadding));
  }
  if (names == names_) {
    warn(WarningKind::kRepeatedHeader, line_, "the row repeats the header; such rows are skipped");
    return true;
  }
  std::ranges::sort(names);
  if (!std::ranges::equal(names, known_names_)) return false;
  return fail("the row repeats the header in another order; give each table as a file of its own");
}

// Even an empty field too many is an error: a separator in a value may have shifted the others.
Reader::Result<void> Reader::take_fields() {
  if (row_.fields.size() != header_.size()) {
    const char* advice = "give each row all fields, also the empty ones";
    if (row_.may_be_cut) advice = "check whether the input was cut off";
    if (row_.fields.size() > header_.size()) {
      advice = row_.fields.back().empty()
                   ? "put a value that holds a separator in quotes, or remove the last separator"
                   : "put a value that holds a separator in quotes";
    }
    return fail(fmt::format(
        "the row has {}, and the header in line {} has {}; {}{}{}",
        base::counted(row_.fields.size(), "field"), header_line_, header_.size(), advice,
        records_ == 0 ? ", and remove any title above the header" : "", escape_advice()));
  }
  for (std::size_t i = 0, named = 0; i < header_.size(); ++i) {
    if (!header_[i].empty()) {
      given_[named] = row_.given[i];
      fields_[named++].swap(row_.fields[i]);
    } else if (!base::trim(row_.fields[i], kCsvPadding).empty()) {
      return fail(fmt::format(
          "column {} has the value {}, but no name in the header in line {}; name the column, or "
          "{}",
          i + 1, cited(row_.fields[i]), header_line_,
          i == 0 ? "save the table without its index: index=False in pandas, row.names=FALSE in R"
                 : "remove that line if it is a title"));
    }
  }
  return {};
}

Reader::Result<Record> Reader::make_record() {
  Record record;
  if (key_at_) {
    std::string& key = fields_[*key_at_];
    const Given given = given_[*key_at_];
    if (given == Given::kNull || (guesses() && key.empty())) {
      return fail(fmt::format("the key column {} is empty; fill it in, or remove the row",
                              cited(names_[*key_at_])));
    }
    if (key_writer_) {
      const auto json = key_writer_->write({&key, 1}, {&given, 1});
      if (!json) return fail("for the key, " + json.error());
      record.key = *json;
      warn_of_doubts(*key_writer_);
    }
  }
  ASSERT(value_writer_.has_value());
  const auto json = value_writer_->write(fields_, given_);
  if (!json) return fail(json.error());
  record.value = *json;
  if (key_at_ && !key_writer_) record.key = fields_[*key_at_];
  warn_of_doubts(*value_writer_);
  return record;
}

void Reader::warn_of_doubts(const JsonWriter& writer) {
  const auto tell = [this](WarningKind kind, const std::string& field, std::string_view rest) {
    if (!field.empty() && !warned_.contains(kind)) warn(kind, line_, field + std::string(rest));
  };
  const JsonWriter::Doubts& doubts = writer.doubts();
  // Spreadsheets save with semicolons where the comma is the decimal sign.
  if (separators_ == ";") {
    tell(WarningKind::kThousands, doubts.thousands,
         " is read with a decimal point; remove points that separate thousands");
  }
  tell(WarningKind::kRounded, doubts.rounded,
       " is stored as an integer, but a spreadsheet may have rounded it or grouped its thousands; "
       "write all digits, and nothing else");
  tell(WarningKind::kZoneless, doubts.zoneless,
       " has no zone, and the schema needs one; such times are taken for UTC");
}

// These rows may be data, so they become records.
void Reader::warn_of_fields() {
  ++records_;
  if (row_.may_be_cut) {
    warn(WarningKind::kCutOff, line_,
         "the last row has no line end; it becomes a record, but may have been cut off");
  }
  // A schema or the key's column confirms the names, and only MySQL writes no header by itself.
  if (records_ == 1 && names_.size() > 1 && !key_at_ && options_.value.schema == nullptr &&
      (guesses() || options_.dialect == Dialect::kMysql) && !reads_as_names(names_, fields_)) {
    warn(WarningKind::kNoHeader, header_line_,
         fmt::format("{} are taken for the names of the columns, but look like the next row; if "
                     "they are values, put a row of names above them",
                     listed_names(names_)));
  }
  if (!guesses()) return;
  if (records_ == 1) {
    first_fields_ = fields_;
    first_line_ = line_;
  } else if (records_ == 2 && looks_like_second_header(std::exchange(first_fields_, {}), fields_)) {
    warn(WarningKind::kSecondHeader, first_line_,
         "the row became a record, but may hold units or further column names");
  }
  if (records_ > 1 && looks_like_total(fields_)) {
    warn(WarningKind::kTotal, line_,
         "the row becomes a record, but may hold the totals of other rows");
  }
}

Reader::Result<void> Reader::check_end() {
  if (records_ > 0) return {};
  if (warned_.contains(WarningKind::kTitle)) {
    line_ = header_line_;
    return fail(
        "no row follows this line, which was taken for the header; in a table of one column, put "
        "a value that holds a separator in quotes");
  }
  warn(WarningKind::kNoRows, header_line_, "no row follows the header");
  return {};
}

}  // namespace moldau::cmd::csv
