// The rows of a query as text: a table for people, CSV, or a line of JSON each. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "sql/query.h"

namespace moldau::cmd {

class ResultText {
 public:
  enum class Form : std::uint8_t { kTable, kCsv, kJson };
  // A table takes the widths of its columns from its first rows, and then keeps no more.
  static constexpr std::size_t kMeasuredRowsMax = 1000;
  static constexpr std::size_t kMeasuredBytesMax = std::size_t{4} << 20;

  ResultText(Form form, std::vector<std::string> columns, bool for_terminal);

  void add(std::span<const sql::Value> row, std::string& out);
  // Gives the rows that a table has held back, if any.
  void release(std::string& out);
  // After the last row. Without any, there is still the row of names.
  void finish(std::string& out);

 private:
  void add_csv(std::span<const sql::Value> row, std::string& out) const;
  void add_json(std::span<const sql::Value> row, std::string& out) const;
  void add_table_line(const std::vector<std::string>& cells, std::string& out) const;
  void add_head(std::string& out);

  Form form_;
  std::vector<std::string> columns_;
  bool for_terminal_;
  bool head_written_ = false;
  std::vector<std::size_t> widths_;
  std::vector<bool> has_text_;  // other columns are aligned to the right
  std::vector<std::vector<std::string>> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace moldau::cmd
