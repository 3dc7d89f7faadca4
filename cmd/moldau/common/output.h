// How commands speak to people and programs: tables with aligned columns, bold heads on a terminal
// only; one JSON document per answer with --json; numbers with their units.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json.hpp>

#include "base/bytes.h"
#include "base/time.h"
#include "survey/human_text.h"

namespace moldau::cmd {

[[nodiscard]] bool is_terminal(int descriptor);

enum class Colour : std::uint8_t { kBold, kRed, kYellow, kGreen, kBlue };
// The text in this colour when standard output is a terminal and NO_COLOR is not set.
[[nodiscard]] std::string coloured(std::string_view text, Colour colour);

class Table {
 public:
  // A head that starts with '>' makes a column of numbers: aligned to the right.
  explicit Table(std::vector<std::string> heads);
  // Control characters and what is not UTF-8 are escaped.
  void add(std::vector<std::string> row);
  // To standard output.
  void print() const;

 private:
  std::vector<std::string> heads_;
  std::vector<bool> right_;
  std::vector<std::vector<std::string>> rows_;
};

// On one line and always UTF-8; numbers as people write them, 17.5 and not 1.75E1.
[[nodiscard]] std::string json_text(const boost::json::value& document);
void print_json(const boost::json::value& document);
// "moldau: <message>" on standard error, with control characters and line ends escaped. Our own
// `further_lines` follow it.
void print_error(std::string_view message, std::string_view further_lines = {});

using survey::human_bytes;
using survey::human_count;
using survey::human_duration;
// "2026-01-31T12:00:00.123Z"; empty for none.
[[nodiscard]] std::string iso_time(base::Timestamp time);

}  // namespace moldau::cmd
