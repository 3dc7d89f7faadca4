#include "metrics/metrics_text.h"

#include <algorithm>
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

// The labels that name what ACLs hide, and those that mean nothing without such a name.
constexpr std::array<std::string_view, 7> kNamingLabels{
    "topic", "group", "consumergroup", "link", "holder", "partition", "producer_id"};

bool is_hidden(const broker::VisibleNames& visible, std::string_view label,
               std::string_view value) {
  if (visible.all) return false;
  if (label == "topic") return !visible.has(metadata::AclResource::kTopic, value);
  if (label == "group" || label == "consumergroup") {
    return !visible.has(metadata::AclResource::kGroup, value);
  }
  return label == "link" || (label == "holder" && value.starts_with("link "));
}

// How the values without a name become one.
enum class Fold : std::uint8_t { kNone, kSum, kHighest, kLowest };

Fold fold_of(std::string_view name) {
  // Most of Kafka's metrics have a total already, or are offsets. These three have common alerts.
  if (name == "kafka_consumergroup_lag" || name == "kafka_consumergroup_lag_sum" ||
      name == "kafka_topic_partition_under_replicated_partition") {
    return Fold::kHighest;
  }
  // A sum of counters would fall when a topic is deleted, which a rate takes for a restart.
  if (name.starts_with("kafka_") || name.ends_with("_total")) return Fold::kNone;
  if (name.ends_with("_expiry_time_seconds")) return Fold::kLowest;
  return name.ends_with("_seconds") || name.ends_with("_failing") ? Fold::kHighest : Fold::kSum;
}

void append_series(std::string& out, std::string_view name, const auto& labels, bool with_names) {
  out += name;
  char separator = '{';
  for (const auto& [label, value] : labels) {
    if (!with_names && std::ranges::count(kNamingLabels, label) > 0) continue;
    out += std::exchange(separator, ',');
    out.append(label).append("=\"");
    append_escaped(out, label_text(value));
    out += '"';
  }
  out += separator == ',' ? "} " : " ";
}

}  // namespace

void MetricsText::add(std::string_view name, const auto& labels, double number) {
  const bool hidden = std::ranges::any_of(labels, [this](const auto& label) {
    return is_hidden(visible_, label.first, label_text(label.second));
  });
  if (hidden) {
    std::string series;
    append_series(series, name, labels, false);
    add_nameless(name, std::move(series), number);
    return;
  }
  append_series(out_, name, labels, true);
  append_number(out_, number);
  out_ += '\n';
}

void MetricsText::add_nameless(std::string_view name, std::string series, double number) {
  const Fold fold = fold_of(name);
  if (fold == Fold::kNone) return;
  const auto [entry, is_new] = nameless_.try_emplace(std::move(series), number);
  if (is_new) return;
  double& all = entry->second;
  if (fold == Fold::kSum) all += number;
  if (fold == Fold::kHighest) all = std::max(all, number);
  if (fold == Fold::kLowest) all = std::min(all, number);
}

void MetricsText::end_family() {
  for (const auto& [series, number] : std::exchange(nameless_, {})) {
    out_ += series;
    append_number(out_, number);
    out_ += '\n';
  }
}

std::string MetricsText::take() {
  end_family();
  return std::move(out_);
}

void MetricsText::describe(std::string_view name, std::string_view type, std::string_view help) {
  end_family();
  out_.append("# HELP ").append(name).append(" ").append(help);
  out_.append("\n# TYPE ").append(name).append(" ").append(type).append("\n");
}

void MetricsText::value(std::string_view name, Labels labels, double number) {
  add(name, labels, number);
}

void MetricsText::nameless_value(std::string_view name, double number) {
  add_nameless(name, std::string(name) + " ", number);
}

void MetricsText::family(const broker::MetricFamily& family) {
  describe(family.name, family.name.ends_with("_total") ? "counter" : "gauge", family.help);
  for (const auto& sample : family.samples) add(family.name, sample.labels, sample.value);
}

void MetricsText::single(std::string_view name, std::string_view type, std::string_view help,
                         double number) {
  describe(name, type, help);
  value(name, {}, number);
}

}  // namespace moldau::console
