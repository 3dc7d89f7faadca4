#include "metrics/metrics_text.h"

#include <array>
#include <charconv>
#include <cmath>

#include <fmt/core.h>

#include "base/utf8.h"

namespace moldau::console {
namespace {

constexpr std::string_view kHexDigits = "0123456789ABCDEF";

// Whether the text begins as the form of a byte that is not UTF-8 does.
bool looks_replaced(std::string_view text) {
  const std::size_t mark = base::kUtf8Replacement.size();
  return text.starts_with(base::kUtf8Replacement) && text.size() >= mark + 2 &&
         kHexDigits.contains(text[mark]) && kHexDigits.contains(text[mark + 1]);
}

// Prometheus refuses the whole page for one byte that is not UTF-8, and drops a series that comes
// twice. Such a byte becomes U+FFFD and its two digits, so that different names stay different.
void append_escaped(std::string& out, std::string_view value) {
  while (!value.empty()) {
    const char c = value.front();
    const std::size_t bytes = looks_replaced(value) ? 0 : base::utf8_character_bytes(value);
    if (bytes == 0) {
      const unsigned byte = static_cast<unsigned char>(c);
      out.append(base::kUtf8Replacement).append(fmt::format("{:02X}", byte));
    } else if (c == '\n') {
      out += "\\n";
    } else {
      if (c == '\\' || c == '"') out += '\\';
      out += value.substr(0, bytes);
    }
    value.remove_prefix(bytes == 0 ? 1 : bytes);
  }
}

// Whole numbers are written out, whatever their size.
void append_number(std::string& out, double number) {
  constexpr double kExactMax = 9007199254740992;  // 2^53
  if (std::isnan(number)) {
    out += "NaN";
    return;
  }
  std::array<char, 32> digits{};
  char* const end = digits.data() + digits.size();
  const bool whole = std::abs(number) <= kExactMax && std::trunc(number) == number;
  const auto written = whole ? std::to_chars(digits.data(), end, static_cast<std::int64_t>(number))
                             : std::to_chars(digits.data(), end, number);
  out.append(digits.data(), written.ptr);
}

std::string_view label_text(const LabelValue& value) { return value.text(); }
std::string_view label_text(const std::string& value) { return value; }

void append_sample(std::string& out, std::string_view name, const auto& labels, double number) {
  out += name;
  char separator = '{';
  for (const auto& [label, value] : labels) {
    out += separator;
    out.append(label).append("=\"");
    append_escaped(out, label_text(value));
    out += '"';
    separator = ',';
  }
  out += labels.size() > 0 ? "} " : " ";
  append_number(out, number);
  out += '\n';
}

}  // namespace

void MetricsText::describe(std::string_view name, std::string_view type, std::string_view help) {
  out_.append("# HELP ").append(name).append(" ").append(help);
  out_.append("\n# TYPE ").append(name).append(" ").append(type).append("\n");
}

void MetricsText::value(std::string_view name, Labels labels, double number) {
  append_sample(out_, name, labels, number);
}

void MetricsText::family(const broker::MetricFamily& family) {
  describe(family.name, family.name.ends_with("_total") ? "counter" : "gauge", family.help);
  for (const auto& sample : family.samples) {
    append_sample(out_, family.name, sample.labels, sample.value);
  }
}

void MetricsText::single(std::string_view name, std::string_view type, std::string_view help,
                         double number) {
  describe(name, type, help);
  value(name, {}, number);
}

}  // namespace moldau::console
