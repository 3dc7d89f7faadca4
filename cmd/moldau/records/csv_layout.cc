#include "cmd/moldau/records/csv_layout.h"

#include <algorithm>
#include <cctype>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/text.h"

namespace moldau::cmd::csv {
namespace {

// One row, as one separator splits it.
struct Trial {
  std::string separator;
  Split split = Split::kEnd;
  Row row;
  bool next_row_agrees = false;  // It has as many fields.

  [[nodiscard]] bool has_separator() const { return row.fields.size() > 1; }
  [[nodiscard]] std::tuple<bool, bool, bool, bool, std::size_t> rank() const {
    return {has_separator(), split == Split::kRow, next_row_agrees, !row.has_stray_quote,
            row.fields.size()};
  }
};

// The fields of the first row that is not empty, if there is one. Nothing if more input is needed.
std::optional<std::vector<std::string>> first_fields(Text text, std::string_view separator) {
  Row row;
  for (std::size_t rows = 0, bytes = 0; rows < kTitleRowsMax && bytes <= kTitleBytesMax; ++rows) {
    const Split split = split_row(text.after(bytes), separator, row);
    if (split == Split::kMore) return std::nullopt;
    if (split != Split::kRow) break;
    if (!row.is_empty()) return std::move(row.fields);
    bytes += row.bytes;
  }
  return std::vector<std::string>();
}

// The likeliest comes first. Empty if more input is needed.
std::vector<Trial> ranked_trials(Text text, std::string_view candidates) {
  std::vector<Trial> trials;
  for (const char separator : candidates) {
    Trial& trial = trials.emplace_back();
    trial.separator = separator;
    trial.split = split_row(text, trial.separator, trial.row);
    if (trial.split == Split::kMore) return {};
  }
  const bool is_contested = std::ranges::count_if(trials, &Trial::has_separator) > 1;
  for (Trial& trial : trials) {
    if (!is_contested || !trial.has_separator() || trial.split != Split::kRow) continue;
    const auto next = first_fields(text.after(trial.row.bytes), trial.separator);
    if (!next) return {};
    trial.next_row_agrees = next->size() == trial.row.fields.size();
  }
  std::ranges::sort(trials, std::greater<>(), &Trial::rank);
  return trials;
}

// "#id,name" and "#,name" are headers.
bool is_comment(Text text) { return text.bytes.starts_with("# ") || text.bytes.starts_with("##"); }

// A spreadsheet pads a title with separators to the width of the table.
bool has_several_values(const Row& row) {
  return std::any_of(row.fields.begin() + 1, row.fields.end(),
                     [](const std::string& field) { return !field.empty(); });
}

// Empty unless two separators fit equally well.
std::string tie_in(std::span<const Trial> trials) {
  if (trials.size() < 2 || trials[1].rank() != trials[0].rank()) return "";
  return fmt::format("the separator may be {} or {}; name it in a first line like sep=;",
                     cited(std::min(trials[0].separator, trials[1].separator)),
                     cited(std::max(trials[0].separator, trials[1].separator)));
}

// As "Smith, Ann" is, where a semicolon would separate columns. Nothing if more input is needed.
std::optional<bool> is_one_value(Text text, const Trial& best) {
  if (best.separator != "," || !best.row.has_padding || best.row.given[0] == Given::kQuoted) {
    return false;
  }
  const auto below = first_fields(text.after(best.row.bytes), best.separator);
  if (!below) return std::nullopt;
  return !reads_as_names(best.row.fields, *below);
}

}  // namespace

bool reads_as_names(std::span<const std::string> row, std::span<const std::string> below) {
  const auto is_data = [](std::string_view field) {
    return looks_numeric(base::trim(field, kCsvPadding)) || field.contains('@');
  };
  const auto is_identifier = [](std::string_view field) {
    return field.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789") == field.npos;
  };
  if (row.size() != below.size()) return false;
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (!is_data(row[i]) && is_data(below[i])) return true;
  }
  return std::ranges::all_of(row, is_identifier) && !std::ranges::all_of(below, is_identifier);
}

std::optional<Layout> find_separator(Text text, std::string_view candidates) {
  const std::vector<Trial> trials = ranked_trials(text, candidates);
  if (trials.empty()) return std::nullopt;
  Layout found{.error = cause_of(trials[0].split, trials[0].row)};
  if (!found.error.empty() || !trials[0].has_separator()) return found;
  return Layout{.separators = trials[0].separator, .error = tie_in(trials)};
}

std::optional<Layout> find_layout(Text text, std::string_view candidates) {
  Layout here{.separators = std::string(candidates)};
  std::optional<Layout> one_column;
  for (std::size_t rows = 0; rows <= kTitleRowsMax && here.bytes <= kTitleBytesMax; ++rows) {
    const Text rest = text.after(here.bytes);
    const std::vector<Trial> trials = ranked_trials(rest, candidates);
    if (trials.empty()) return std::nullopt;
    const Trial& best = trials[0];
    if (best.split == Split::kEnd) break;
    Layout found = here;
    if (best.has_separator()) found.separators = best.separator;
    found.error = cause_of(best.split, best.row);
    if (!found.error.empty()) return found;
    if (!is_comment(rest) && has_several_values(best.row)) {
      if (one_column && one_column->separators.size() > 1) {
        const std::optional<bool> is_value = is_one_value(rest, best);
        if (!is_value) return std::nullopt;
        std::erase(one_column->separators, ',');
        if (*is_value) return one_column;
      }
      found.error = tie_in(trials);
      return found;
    }
    if (!one_column && !is_comment(rest) && !best.row.is_empty()) one_column = std::move(found);
    here.bytes += best.row.bytes;
    here.lines += best.row.line_ends;
  }
  if (one_column) return one_column;
  return Layout{.error =
                    "the input begins with comments, and no header was found below them; "
                    "remove them, or put a name that begins with # in quotes"};
}

std::optional<char> declared_separator(std::string_view line) {
  line = base::trim(line, "\r\n ");
  if (line.starts_with('"') && line.ends_with('"')) line = base::trim(line, "\"");
  if (line.size() != 5 || base::lower(line.substr(0, 4)) != "sep=") return std::nullopt;
  const char separator = line[4];
  const bool is_sign = std::ispunct(static_cast<unsigned char>(separator)) != 0 && separator != '"';
  if (!is_sign && separator != '\t') return std::nullopt;
  return separator;
}

}  // namespace moldau::cmd::csv
