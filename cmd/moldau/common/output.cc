#include "cmd/moldau/common/output.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <unistd.h>

#include <fmt/core.h>

#include "base/iso_text.h"
#include "base/utf8.h"
#include "cmd/moldau/common/text_escape.h"

namespace moldau::cmd {
namespace {

constexpr std::string_view kPlain = "\x1b[0m";

std::string padded(const std::string& text, std::size_t width, bool right) {
  const std::string space(width - std::min(width, base::utf8_length(text)), ' ');
  return right ? space + text : text + space;
}

void append_json(const boost::json::value& value, std::string& text) {
  if (const double* number = value.if_double()) {
    text += std::isfinite(*number) ? fmt::format("{}", *number) : "null";
  } else if (const auto* array = value.if_array()) {
    text += '[';
    for (const auto& element : *array) {
      if (text.back() != '[') text += ',';
      append_json(element, text);
    }
    text += ']';
  } else if (const auto* object = value.if_object()) {
    text += '{';
    for (const auto& [name, member] : *object) {
      if (text.back() != '{') text += ',';
      append_json_string(name, text);
      text += ':';
      append_json(member, text);
    }
    text += '}';
  } else if (const auto* string = value.if_string()) {
    append_json_string(*string, text);
  } else {
    text += boost::json::serialize(value);
  }
}

}  // namespace

bool is_terminal(int descriptor) { return isatty(descriptor) == 1; }

std::string coloured(std::string_view text, Colour colour) {
  constexpr std::array<std::string_view, 5> kCodes{"\x1b[1m", "\x1b[31m", "\x1b[33m", "\x1b[32m",
                                                   "\x1b[34m"};
  static const bool wanted = is_terminal(STDOUT_FILENO) && std::getenv("NO_COLOR") == nullptr;
  if (!wanted) return std::string(text);
  return std::string(kCodes[static_cast<std::size_t>(colour)]) + std::string(text) +
         std::string(kPlain);
}

Table::Table(std::vector<std::string> heads) : heads_(std::move(heads)) {
  for (std::string& head : heads_) {
    right_.push_back(head.starts_with('>'));
    if (right_.back()) head.erase(0, 1);
  }
}

void Table::add(std::vector<std::string> row) {
  row.resize(heads_.size());
  for (std::string& cell : row) cell = printable(cell);
  rows_.push_back(std::move(row));
}

void Table::print() const {
  std::vector<std::size_t> widths;
  for (const std::string& head : heads_) widths.push_back(head.size());
  for (const auto& row : rows_) {
    for (std::size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], base::utf8_length(row[i]));
  }
  const auto line = [&](const std::vector<std::string>& cells) {
    std::string text;
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (i > 0) text += "  ";
      text += padded(cells[i], widths[i], right_[i]);
    }
    text.erase(text.find_last_not_of(' ') + 1);
    return text;
  };
  std::cout << coloured(line(heads_), Colour::kBold) << "\n";
  for (const auto& row : rows_) std::cout << line(row) << "\n";
  std::cout.flush();
}

std::string json_text(const boost::json::value& document) {
  std::string text;
  append_json(document, text);
  return text;
}

void print_json(const boost::json::value& document) {
  std::cout << json_text(document) << "\n";
  std::cout.flush();
}

void print_error(std::string_view message, std::string_view further_lines) {
  std::cout.flush();
  std::string line = "moldau: ";
  append_escaped(message, Escape::kLine, line);
  if (!further_lines.empty()) line += '\n';
  append_escaped(further_lines, Escape::kTerminal, line);
  std::cerr << line << "\n";
}

std::string iso_time(base::Timestamp time) { return base::iso_text(time); }

}  // namespace moldau::cmd
