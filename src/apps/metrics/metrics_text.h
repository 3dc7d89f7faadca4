// MetricsText writes Prometheus' text exposition format (0.0.4): a family of metrics is described
// first, then come its values. Every value passes through here, so this is where the names that the
// caller may not see are left out. One scrape.
#pragma once

#include <concepts>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "apis/metric_family.h"
#include "base/strong.h"
#include "base/time.h"
#include "node/admin.h"

namespace moldau::console {

// The value of a label; numbers as text.
class LabelValue {
 public:
  LabelValue(std::string_view text) : text_(text) {}
  LabelValue(const char* text) : text_(text) {}
  LabelValue(const std::string& text) : text_(text) {}
  LabelValue(std::integral auto number) : text_(std::to_string(number)) {}
  template <class Tag, class Rep>
  LabelValue(base::Strong<Tag, Rep> number) : text_(std::to_string(number.value())) {}
  template <class Tag>
  LabelValue(const base::StrongString<Tag>& text) : text_(text.view()) {}
  [[nodiscard]] std::string_view text() const { return text_; }

 private:
  std::string text_;
};
using Labels = std::initializer_list<std::pair<std::string_view, LabelValue>>;

class MetricsText {
 public:
  explicit MetricsText(broker::VisibleNames visible = {}) : visible_(std::move(visible)) {}

  void describe(std::string_view name, std::string_view type, std::string_view help);
  void value(std::string_view name, Labels labels, double number);
  // For a value that gets no series of its own. So that an alert still fires, it counts in one
  // series of its metric that has no names.
  void nameless_value(std::string_view name, double number);
  // One value without labels, described.
  void single(std::string_view name, std::string_view type, std::string_view help, double number);
  void family(const broker::MetricFamily& family);
  [[nodiscard]] std::string take();

 private:
  void add(std::string_view name, const auto& labels, double number);
  void add_nameless(std::string_view name, std::string series, double number);
  void end_family();

  broker::VisibleNames visible_;
  std::map<std::string, double> nameless_;  // of the current family, by series
  std::string out_;
};

[[nodiscard]] inline double seconds(base::Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

}  // namespace moldau::console
