#include "base/trace.h"

#include <cmath>

#include <fmt/format.h>

#include "base/assert.h"

namespace moldau::base {
namespace {

constexpr std::string_view kNameLetters = "abcdefghijklmnopqrstuvwxyz_";

}  // namespace

std::string_view to_string(LogLevel level) {
  switch (level) {
    case LogLevel::kTrace:
      return "TRACE";
    case LogLevel::kDebug:
      return "DEBUG";
    case LogLevel::kInfo:
      return "INFO";
    case LogLevel::kWarn:
      return "WARN";
    case LogLevel::kError:
      return "ERROR";
  }
  UNREACHABLE();
}

void LogValue::append_to(std::string& line) const {
  switch (kind_) {
    case Kind::kSigned:
      line += fmt::to_string(signed_);
      return;
    case Kind::kUnsigned:
      line += fmt::to_string(unsigned_);
      return;
    case Kind::kReal:
      line += fmt::to_string(real_);
      return;
    case Kind::kText:
      line += text_;
      return;
  }
  UNREACHABLE();
}

bool LogValue::is_number() const {
  return kind_ != Kind::kText && (kind_ != Kind::kReal || std::isfinite(real_));
}

LogLine::LogLine(std::string_view format, std::initializer_list<LogValue> values) {
  auto value = values.begin();
  while (value != values.end()) {
    const std::size_t opens = format.find('{');
    if (opens == std::string_view::npos) break;
    const std::size_t closes = format.find_first_not_of(kNameLetters, opens + 1);
    text += format.substr(0, opens);
    if (closes == std::string_view::npos || format[closes] != '}') {
      text += '{';
      format.remove_prefix(opens + 1);
      continue;
    }
    const std::string_view name = format.substr(opens + 1, closes - opens - 1);
    const std::size_t from = text.size();
    value->append_to(text);
    if (!name.empty()) {
      fields.push_back({.name = name,
                        .from = from,
                        .length = text.size() - from,
                        .is_number = value->is_number()});
    }
    ++value;
    format.remove_prefix(closes + 1);
  }
  text += format;
}

void Logger::write(LogLevel level, std::string_view module, std::string_view format,
                   std::initializer_list<LogValue> values) {
  sink_->write(level, module, LogLine(format, values));
}

}  // namespace moldau::base
