// Cells and lines of the three forms of a result.
#include "cmd/moldau/sql/result_text.h"

#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/core.h>

#include "base/base64.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/records/csv_row.h"

namespace moldau::cmd {
namespace {

using CellType = sql::Value::Type;

// A wider cell does not widen the other rows of its column.
constexpr std::size_t kPaddedWidthMax = 120;

// With a point even when it is whole: programs that guess types go by the first rows.
std::string with_point(std::string digits) {
  if (digits.find_first_not_of("-0123456789") == std::string::npos) digits += ".0";
  return digits;
}

bool is_spelled(const sql::Value& value) {
  return value.type == CellType::kText || value.type == CellType::kJson;
}

std::string blob_literal(std::string_view bytes) {
  return "x'" + base::to_hex(base::as_bytes(bytes)) + "'";
}

std::string table_cell(const sql::Value& value) {
  switch (value.type) {
    case CellType::kNull:
      return "NULL";
    case CellType::kInteger:
      return std::to_string(value.integer);
    case CellType::kReal:
      return with_point(fmt::format("{}", value.real));
    case CellType::kDecimal:
    case CellType::kJson:
    case CellType::kText:
      return printable(value.bytes);
    case CellType::kBlob:
      break;
  }
  return blob_literal(value.bytes);
}

void append_csv_text(std::string_view text, bool for_terminal, std::string& out) {
  std::string cleaned;
  if (for_terminal || !base::is_valid_utf8(text)) {
    append_escaped(text, Escape::kTerminal, cleaned);
    text = cleaned;
  }
  const bool formula = csv::needs_formula_guard(text);
  // Quotes tell a text from the spellings of NULL, keep its blanks, and hide each usual separator.
  const bool quoted = formula || text.empty() || text == "NULL" || text == "\\N" ||
                      base::trim(text, csv::kCsvPadding).size() < text.size() ||
                      text.starts_with("\xef\xbb\xbf") ||
                      text.find_first_of("\",;|\t\r\n") != text.npos;
  if (!quoted) {
    out += text;
    return;
  }
  out += formula ? "\"'" : "\"";
  for (const char letter : text) out.append(letter == '"' ? 2 : 1, letter);
  out += '"';
}

}  // namespace

ResultText::ResultText(Form form, std::vector<std::string> columns, bool for_terminal)
    : form_(form),
      columns_(std::move(columns)),
      for_terminal_(for_terminal),
      has_text_(columns_.size()) {
  std::set<std::string> taken;
  for (std::string& name : columns_) {
    if (form_ == Form::kTable) name = printable(name);
    widths_.push_back(std::min(base::utf8_length(name), kPaddedWidthMax));
    if (form_ != Form::kJson) continue;
    // Readers of JSON keep only one member of a name.
    const std::string wanted = base::with_valid_utf8(name);
    name = wanted;
    for (int i = 2; !taken.insert(name).second; ++i) name = wanted + "_" + std::to_string(i);
    std::string quoted;
    append_json_string(name, quoted);
    name = quoted.substr(0, quoted.size() - 1);  // open, for _base64
  }
}

void ResultText::add(std::span<const sql::Value> row, std::string& out) {
  if (form_ == Form::kJson) return add_json(row, out);
  if (form_ == Form::kCsv) {
    add_head(out);
    return add_csv(row, out);
  }
  std::vector<std::string> cells;
  for (const sql::Value& value : row) cells.push_back(table_cell(value));
  if (head_written_) return add_table_line(cells, out);
  for (std::size_t i = 0; i < cells.size(); ++i) {
    widths_[i] = std::max(widths_[i], std::min(base::utf8_length(cells[i]), kPaddedWidthMax));
    if (is_spelled(row[i]) || row[i].type == CellType::kBlob) has_text_[i] = true;
    held_bytes_ += cells[i].size();
  }
  held_.push_back(std::move(cells));
  if (held_.size() >= kMeasuredRowsMax || held_bytes_ >= kMeasuredBytesMax) release(out);
}

void ResultText::release(std::string& out) {
  if (held_.empty()) return;
  add_head(out);
  for (const std::vector<std::string>& cells : held_) add_table_line(cells, out);
  held_.clear();
}

void ResultText::finish(std::string& out) {
  release(out);
  add_head(out);
}

void ResultText::add_head(std::string& out) {
  if (std::exchange(head_written_, true) || form_ == Form::kJson) return;
  if (form_ == Form::kCsv) {
    std::vector<sql::Value> names;
    for (const std::string& name : columns_)
      names.push_back({.type = CellType::kText, .bytes = name});
    return add_csv(names, out);
  }
  std::string line;
  add_table_line(columns_, line);
  line.pop_back();
  out += (for_terminal_ ? coloured(line, Colour::kBold) : line) + "\n";
}

void ResultText::add_table_line(const std::vector<std::string>& cells, std::string& out) const {
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const std::size_t space = widths_[i] - std::min(widths_[i], base::utf8_length(cells[i]));
    if (i > 0) out += "  ";
    if (!has_text_[i]) out.append(space, ' ');
    out += cells[i];
    if (has_text_[i] && i + 1 < cells.size()) out.append(space, ' ');
  }
  out += '\n';
}

void ResultText::add_csv(std::span<const sql::Value> row, std::string& out) const {
  for (const sql::Value& value : row) {
    if (&value != row.data()) out += ',';
    if (value.type == CellType::kInteger) out += std::to_string(value.integer);
    if (value.type == CellType::kReal) out += with_point(fmt::format("{}", value.real));
    if (value.type == CellType::kDecimal) out += value.bytes;
    if (is_spelled(value)) append_csv_text(value.bytes, for_terminal_, out);
    if (value.type == CellType::kBlob) out += blob_literal(value.bytes);
  }
  out += '\n';
}

void ResultText::add_json(std::span<const sql::Value> row, std::string& out) const {
  for (std::size_t i = 0; i < row.size(); ++i) {
    const sql::Value& value = row[i];
    out += i == 0 ? '{' : ',';
    out += columns_[i];
    const bool text = is_spelled(value) && base::is_valid_utf8(value.bytes);
    if (!text && (is_spelled(value) || value.type == CellType::kBlob)) {
      out += "_base64\":\"" + base::to_base64(value.bytes) + '"';
      continue;
    }
    out += "\":";
    if (value.type == CellType::kDecimal || value.type == CellType::kJson) {
      out += value.bytes;
    } else if (text) {
      append_json_string(value.bytes, out);
    } else if (value.type == CellType::kInteger) {
      out += std::to_string(value.integer);
    } else if (value.type == CellType::kReal && std::isfinite(value.real)) {
      out += with_point(fmt::format("{}", value.real));
    } else {
      out += "null";
    }
  }
  out += "}\n";
}

}  // namespace moldau::cmd
